"""Home, the header, and the buttons that block a name."""

import socketserver
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import dns.message
import dns.query
import dns.rcode
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person
from tests.page.test_resolver import Upstream

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

OWN_LISTS, NO_LISTS, NO_VIEW = "127.0.1.1", "127.0.2.1", "127.0.3.1"


def serve(server: socketserver.BaseServer) -> Iterator[str]:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield "{}:{}".format(*server.server_address)
    server.shutdown()
    server.server_close()


@pytest.fixture(scope="module")
def upstream() -> Iterator[str]:
    """A server that answers every name."""
    yield from serve(socketserver.UDPServer(("127.0.0.1", 0), Upstream))


@pytest.fixture(scope="module")
def cluster(
    tmp_path_factory: pytest.TempPathFactory, upstream: str
) -> Iterator[tuple[Cluster, list[int]]]:
    """One node without a query log."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    ports = free_ports(1)
    recursion = {"mode": "forwarding", "upstreams": [upstream], "fallback": False}
    settings = {
        "recursion": recursion | {"validation": False},
        "access": {"recursion": ["127.0.0.0/8"]},
    }
    http = {0: {"http_loc": f"127.0.0.1:{ports[0]}"}}
    cluster = Cluster(tmp_path_factory.mktemp("home"), 1, settings=settings, node_settings=http)
    try:
        yield cluster.start_all(zones=False), ports
    finally:
        cluster.stop()


def wait_blocked(person: Person, name: str, expected: dict[str, bool]) -> None:
    def is_blocked(client: str) -> bool:
        query = dns.message.make_query(name, "A")
        reply = dns.query.udp(query, "127.0.0.1", 2, person.cluster.ports[0], source=client)
        return reply.rcode() == dns.rcode.NXDOMAIN

    def is_so() -> bool:
        return {client: is_blocked(client) for client in expected} == expected

    eventually(is_so, 20, f"{name} to be blocked like {expected}", ignore=dns_client.NOT_YET)


def explain(person: Person, name: str, client: str) -> None:
    person.open("resolver")
    form = person.page.locator("form", has_text="Explain")
    form.get_by_label("Name").fill(name)
    form.get_by_label("As this client").fill(client)
    person.click("Explain")


@pytest.fixture
def views(person: Person, api: Ask) -> None:
    """A view with a list and an exception of its own, and one that blocks nothing."""
    person.cluster.done(0, "REPLACE", "games.example.net.games.rpz", "CNAME", ".")
    own = {"block_lists": ["games.rpz"], "allowed_names": ["Ads.example.net."]}
    value = [
        {"name": "own", "networks": [OWN_LISTS], **own},
        {"name": "open", "networks": [NO_LISTS], "block_lists": []},
    ]
    api("PUT", "/v1/settings/views?force=true&wait=all", {"value": value})


def test_block_for_everybody_includes_views_with_their_own_lists(
    person: Person, views: None
) -> None:
    explain(person, "ads.example.net", OWN_LISTS)
    person.page.get_by_label("Also lift").check()
    person.click("Block for everybody")
    wait_blocked(person, "ads.example.net", {OWN_LISTS: True, NO_LISTS: True, NO_VIEW: True})
    person.click("Always allow in own")
    wait_blocked(person, "ads.example.net", {OWN_LISTS: False, NO_LISTS: True, NO_VIEW: True})


def test_block_for_everybody_keeps_own_exceptions_by_default(person: Person, views: None) -> None:
    person.cluster.done(0, "ALLOW", "add", "maps.example.net", "view=own")
    explain(person, "maps.example.net", NO_VIEW)
    person.click("Block for everybody")
    wait_blocked(person, "maps.example.net", {OWN_LISTS: False, NO_LISTS: True, NO_VIEW: True})


def test_a_name_below_an_exception_can_be_blocked(person: Person, views: None) -> None:
    person.cluster.done(0, "SETTINGS", "recursion.policy.allowed_names", "add", "shop.example.net")
    explain(person, "cdn.shop.example.net", OWN_LISTS)
    person.click("Block in own")
    wait_blocked(person, "cdn.shop.example.net", {OWN_LISTS: True, NO_VIEW: False})


def test_an_alarm_names_the_list_and_leads_to_it(person: Person) -> None:
    url = f"http://127.0.0.1:{free_ports(1)[0]}/missing.txt"
    person.cluster.done(0, "SETTINGS", "recursion.policy.block_lists", "add", url)
    alarm = person.page.locator(".alarms li", has_text=url)
    assert ".list." not in alarm.inner_text()
    assert not person.find_barriers()
    person.click(alarm.get_by_role("link"))
    person.choose("Remove", "missing (127.0.0.1)")
    person.answer()
    person.page.locator(".health:not(.warning)").wait_for()


def test_a_bar_leads_to_the_queries_of_its_time(person: Person, api: Ask) -> None:
    person.cluster.ask(0, "www.a.test")
    eventually(lambda: api("GET", "/v1/statistics")["history"]["sum"]["queries"], 30, "a count")
    person.open("home", "30d")
    person.page.get_by_role("group", name="Memory").wait_for()
    plot = person.page.get_by_role("group", name="Queries per 6 hours")
    plot.press("ArrowLeft")
    plot.press("Enter")
    person.page.locator(".no-log").wait_for()
    assert "since=" in person.page.url and "until=" in person.page.url


def test_the_page_says_for_as_long_as_reads_may_be_behind(person: Person) -> None:
    def mark(route: Any) -> None:
        reply = route.fetch()
        route.fulfill(response=reply, headers=reply.headers | {"DNS-Node-Stale": "true"})

    person.page.route("**/v1/zones?*", mark)
    person.open("zones")
    person.page.locator(".notice.stale").wait_for()
    person.page.unroute_all(behavior="wait")
    person.page.locator(".notice.stale").wait_for(state="detached")


def test_the_header_is_one_row_on_a_phone_and_has_few_tab_stops(person: Person) -> None:
    page = person.page
    stops = page.locator(".bar :is(a, button):not([tabindex='-1']):visible")
    assert stops.count() <= 5
    page.locator(".skip").press("Enter")
    assert page.evaluate("document.activeElement.tagName") == "MAIN"
    page.get_by_role("link", name="Home").press("ArrowRight")
    page.keyboard.press("Enter")
    page.get_by_role("heading", name="Zones").wait_for()
    page.set_viewport_size({"width": 320, "height": 568})
    assert page.locator(".bar").bounding_box()["height"] < 56
    person.click(page.locator(".bar .menu"))
    person.click("Settings")
    page.get_by_role("heading", name="Settings").wait_for()


def test_after_a_login_link_a_password_is_offered(person: Person) -> None:
    page = person.page
    person.click("Set a password")
    page.get_by_label("New password").fill("correct horse battery")
    person.click("Save")
    page.locator(".notice").wait_for(state="detached")
    page.context.clear_cookies()
    page.reload()
    page.get_by_label("Name").fill("admin")
    page.get_by_label("Password", exact=True).fill("correct horse battery")
    person.click("Log in")
    page.wait_for_selector(".bar nav")
