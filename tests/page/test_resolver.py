"""The resolver on the web page: its upstreams, its block lists, and the queries of its clients."""

import datetime
import json
import socketserver
import subprocess
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import dns.message
import dns.query
import dns.rrset
import dns.xfr
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

TABLET = "127.0.0.77"


class Upstream(socketserver.BaseRequestHandler):
    """Answers every name with its own address."""

    def handle(self) -> None:
        octets, socket = self.request
        reply = dns.message.make_response(dns.message.from_wire(octets), recursion_available=True)
        if reply.question[0].rdtype == 1:
            name, address = reply.question[0].name, socket.getsockname()[0]
            reply.answer = [dns.rrset.from_text(name, 300, "IN", "A", address)]
        elif reply.question[0].rdtype == 28:
            reply.answer = [dns.rrset.from_text(reply.question[0].name, 300, "IN", "AAAA", "::1")]
        socket.sendto(reply.to_wire(), self.client_address)


@pytest.fixture(scope="module")
def upstreams() -> Iterator[list[str]]:
    """Two servers that answer, and one that is silent."""
    servers = [socketserver.UDPServer((f"127.0.0.{n}", 0), Upstream) for n in (1, 2, 3)]
    for server in servers[:2]:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    yield ["{}:{}".format(*server.server_address) for server in servers]
    for server in servers[:2]:
        server.shutdown()
    for server in servers:
        server.server_close()


@pytest.fixture(scope="module")
def cluster(
    tmp_path_factory: pytest.TempPathFactory, upstreams: list[str]
) -> Iterator[tuple[Cluster, list[int]]]:
    """One node that writes a query log."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    folder, ports = tmp_path_factory.mktemp("resolver"), free_ports(1)
    recursion = {"mode": "forwarding", "upstreams": upstreams[:1], "fallback": False}
    settings = {
        "recursion": recursion | {"validation": False},
        "access": {"recursion": ["127.0.0.0/8"]},
        "logging": {"query_log": str(folder / "queries")},
    }
    http = {0: {"http_loc": f"127.0.0.1:{ports[0]}"}}
    cluster = Cluster(folder, 1, settings=settings, node_settings=http)
    try:
        yield cluster.start_all(zones=False), ports
    finally:
        cluster.stop()


def wait_answer(person: Person, name: str, *addresses: str, client: str = "127.0.0.1") -> None:
    def is_answered() -> bool:
        query = dns.message.make_query(name, "A")
        reply = dns.query.udp(query, "127.0.0.1", 2, person.cluster.ports[0], source=client)
        return dns_client.values(reply) == list(addresses)

    eventually(is_answered, 30, f"{addresses} for {name}", ignore=dns_client.NOT_YET)


def test_servers_are_tried_before_they_are_saved(person: Person, upstreams: list[str]) -> None:
    page = person.page
    person.open("resolver")
    page.get_by_label("How names are resolved").select_option("forwarding")
    page.get_by_label("Upstreams, one address or URL per line").fill(
        f"{upstreams[0]}\n{upstreams[2]}"
    )
    person.click("Add route")
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Domain").fill("corp.example.net")
    dialog.locator("[name=servers]").fill(upstreams[1])
    person.click("Try the servers")
    assert dialog.locator(".trial .badge").inner_text() == "works"
    wait_answer(person, "before.corp.example.net", "127.0.0.1")
    person.click(dialog.get_by_role("button", name="Save"))
    wait_answer(person, "before.corp.example.net", "127.0.0.2")
    # The table of name servers lists it too, once it has been refreshed.
    page.get_by_role("region", name="Routes").get_by_role("cell", name=upstreams[1]).wait_for()
    person.click("Try them")
    page.wait_for_selector(".trial")
    assert page.locator(".trial .badge").all_inner_texts() == ["works", "fails", "works"]
    assert upstreams[2] not in person.cluster.done(0, "SETTINGS", "recursion.upstreams").out
    person.click("Save")
    with page.expect_response(lambda response: response.url.endswith("/changes") and response.ok):
        assert "recursion.upstreams" in person.answer()  # The node's file has that key too.
    assert upstreams[2] in person.cluster.done(0, "SETTINGS", "recursion.upstreams").out


def test_saving_keeps_the_kinds_and_options_of_routes(person, upstreams):
    routes = [
        {"suffix": "@short-names", "servers": upstreams[:1]},
        {"suffix": "@far", "servers": upstreams[:1], "validation": False},
        {"suffix": "dnsbl.example", "kind": "recursive"},
    ]
    person.cluster.done(0, "SETTINGS", "recursion.routes", json.dumps(routes))
    person.cluster.done(0, "ROUTE include @far far.example")
    expected = person.cluster.document(0, "ROUTE list")
    expected["routes"][1]["servers"] = [upstreams[1]]
    person.open("resolver")
    person.choose("Edit", "@far")
    person.page.locator("[name=servers]").fill(upstreams[1])
    person.click(person.page.get_by_role("dialog").get_by_role("button", name="Save"))
    wait_answer(person, "www.far.example", "127.0.0.2")
    assert person.cluster.document(0, "ROUTE list") == expected


def correct(person: Person, fields: dict[str, str], label: str, text: str) -> None:
    """Save *fields* in the dialog, see that only *label* is refused, and save *text* there."""
    dialog = person.page.get_by_role("dialog")
    for name, typed in fields.items():
        dialog.get_by_label(name, exact=True).fill(typed)
    person.click(dialog.get_by_role("button", name="Save"))
    field = dialog.get_by_label(label, exact=True)
    field.and_(dialog.locator(":focus[aria-invalid=true]")).wait_for()
    assert dialog.locator("[aria-invalid=true]").count() == 1
    assert not person.find_barriers()
    field.fill(text)
    person.click(dialog.get_by_role("button", name="Save"))
    dialog.wait_for(state="detached")


def test_a_route_is_corrected_at_its_field_and_removed_alone(
    person: Person, upstreams: list[str]
) -> None:
    other = [{"suffix": "kept.example.net", "servers": [upstreams[1]]}]
    person.cluster.done(0, "SETTINGS", "recursion.routes", json.dumps(other))
    person.page.set_viewport_size({"width": 390, "height": 844})
    person.open("resolver")
    person.click("Add route")
    correct(person, {"Domain": "lab.example.net", "Servers": "router"}, "Servers", upstreams[1])
    wait_answer(person, "a.lab.example.net", "127.0.0.2")
    person.choose("Remove", "lab.example.net")
    wait_answer(person, "a.lab.example.net", "127.0.0.1")
    wait_answer(person, "a.kept.example.net", "127.0.0.2")


def test_a_secondary_server_is_added_edited_and_removed(
    person: Person, api: Ask, upstreams: list[str]
) -> None:
    def stored() -> list[str]:
        settings = api("GET", "/v1/settings")["settings"]
        return next(each["value"] for each in settings if each["name"] == "transfers.notify")

    def transferred() -> set[str]:
        found = set()
        for zone in ("a.test", "b.test"):
            with suppress(dns.xfr.TransferError):
                port = person.cluster.ports[0]
                next(dns.query.xfr("127.0.0.1", zone, port=port, source="127.0.0.3", timeout=20))
                found.add(zone)
        return found

    page, server = person.page, upstreams[2]
    person.cluster.done(0, "ADD", "www.b.test", "A", "192.0.2.1")
    assert not transferred()
    person.open("cluster")
    person.click("Add secondary")
    correct(person, {"IP address": "ns2.example", "Zones": "a.test"}, "IP address", server)
    assert stored() == [f"{server} on a.test"]
    eventually(lambda: transferred() == {"a.test"}, 20, "the transfer of one zone")
    rows = page.get_by_role("region", name="Secondary servers").locator("tbody tr")
    rows.get_by_text("notified by node 0").wait_for()
    assert rows.count() == 1
    person.choose("Edit", rows)
    page.get_by_label("Zones", exact=True).fill("")
    person.click("Save")
    eventually(lambda: len(transferred()) == 2, 20, "the transfer of all zones")
    person.choose("Remove", server)
    assert stored() == [server]
    person.answer()
    eventually(lambda: not stored() and not transferred(), 20, "the removal")


def test_secondary_servers_with_one_address_share_a_rule(person: Person, api: Ask) -> None:
    def stored(name: str) -> list[str]:
        settings = api("GET", "/v1/settings")["settings"]
        return next(each["value"] for each in settings if each["name"] == f"transfers.{name}")

    def wait_for_servers(*servers: str) -> None:
        eventually(lambda: sorted(stored("notify")) == sorted(servers), 20, "the change")

    rule, other_rule = (f"allow transfer from 127.0.0.{host}" for host in (8, 9))
    first, second, third = (f"127.0.0.8:{port}" for port in (5301, 5302, 5303))
    person.cluster.done(0, "SETTINGS", "transfers.rules", json.dumps([rule]))
    person.cluster.done(0, "SETTINGS", "transfers.notify", json.dumps([first, second, third]))
    person.open("cluster")
    person.choose("Remove", first)
    person.answer()
    wait_for_servers(second, third)
    assert stored("rules") == [rule]
    person.choose("Edit", second)
    person.page.get_by_label("IP address").fill("127.0.0.9")
    person.click("Save")
    wait_for_servers("127.0.0.9", third)
    assert stored("rules") == [rule, other_rule]
    person.choose("Remove", third)
    person.answer()
    wait_for_servers("127.0.0.9")
    assert stored("rules") == [other_rule]
    for name in ("notify", "rules"):
        person.cluster.done(0, "SETTINGS", f"transfers.{name}", "[]")


def test_an_unchecked_secondary_server_is_not_up_to_date(person: Person) -> None:
    states = [
        {"server": "127.0.0.6:53", "zones": 2, "behind": 0, "unchecked": 1},
        {"server": "127.0.0.7:53", "zones": 2, "behind": 0, "unchecked": 0},
    ]
    person.page.route("**/v1/secondaries", lambda way: way.fulfill(json={"secondaries": states}))
    person.open("cluster")
    rows = person.page.get_by_role("region", name="Secondary servers").locator("tbody tr")
    rows.filter(has_text="127.0.0.7").get_by_text("up to date").wait_for()
    assert "up to date" not in rows.filter(has_text="127.0.0.6").inner_text()
    person.page.unroute("**/v1/secondaries")


def test_a_local_name_is_added_and_removed(person: Person) -> None:
    person.open("resolver")
    part = person.page.get_by_role("region", name="Local names")
    person.click("Add local name")
    correct(person, {"Name": "*.apps.example.net", "Value": "10.0.0.900"}, "Value", "10.0.0.9")
    wait_answer(person, "tv.apps.example.net", "10.0.0.9")
    person.choose("Remove", part)
    wait_answer(person, "tv.apps.example.net", "127.0.0.1")


def test_the_log_has_names_in_unicode(person: Person, api: Ask) -> None:
    wait_answer(person, "bücher.example.net", "127.0.0.1")
    filters = "since=2020-01-01T00:00Z&name=bcher"
    eventually(lambda: api("GET", f"/v1/queries?{filters}")["queries"], 20, "the line")
    person.open("activity", f"queries?{filters}")
    person.click(person.page.locator(".query-row", has_text="bücher.example.net").first)
    person.page.locator(".opened > p.dim", has_text="bücher.example.net").wait_for()


def test_a_past_query_is_found_blocked_and_allowed_again(person: Person, api: Ask) -> None:
    def open_newest(filters: str) -> None:
        eventually(lambda: api("GET", f"/v1/queries?{filters}")["queries"], 20, "the line")
        person.open("activity", f"queries?{filters}")
        person.click(person.page.locator(".query-row", has_text="shop.example.net").first)

    wait_answer(person, "shop.example.net", "127.0.0.1")
    open_newest("since=2020-01-01T00:00Z&name=shop&client=127.0.0.1")
    person.click("Block for everybody")
    wait_answer(person, "shop.example.net")
    person.open("blocking")
    person.page.get_by_role("button", name="Actions for shop.example.net").wait_for()
    open_newest("since=2020-01-01T00:00Z&result=blocked")
    newest = api("GET", "/v1/queries?stored=true&result=blocked")["queries"][0]
    assert newest["blocked_by"] == "blocked-names."
    assert person.page.locator(".opened b").first.inner_text() == newest["reason"]
    person.click("Always allow")
    wait_answer(person, "shop.example.net", "127.0.0.1")


def test_a_household_is_set_up_on_the_blocking_screen(person: Person, api: Ask) -> None:
    page = person.page
    person.cluster.done(0, "ADD", "ads.example.net.ads.rpz", "CNAME", ".")
    person.cluster.done(0, "SETTINGS", "views", f'[{{"name": "kids", "networks": ["{TABLET}"]}}]')
    # The real catalog would make the node download a list from the Internet.
    known = api("GET", "/v1/blocking/catalog")["lists"][0] | {"url": "ads.rpz", "title": "Few ads"}
    page.route("**/v1/blocking/catalog", lambda route: route.fulfill(json={"lists": [known]}))
    person.open("blocking")
    person.click("Add list")
    page.get_by_role("checkbox", name="Few ads").check()
    assert not person.find_barriers()
    person.click("Save")
    wait_answer(person, "ads.example.net")
    page.locator("tr", has_text="Few ads").get_by_text("active").wait_for()

    person.click("Pause for 5 minutes")
    wait_answer(person, "ads.example.net", "127.0.0.1")
    person.click("Resume")
    wait_answer(person, "ads.example.net")

    def enter(name: str, button: str) -> None:
        person.click("Add site")
        page.get_by_label("Name", exact=True).fill(name)
        person.click(button)
        page.get_by_role("button", name=f"Actions for {name}").wait_for()

    enter("games.example.net", "Block")
    enter("ads.example.net", "Allow")
    wait_answer(person, "www.games.example.net")
    wait_answer(person, "ads.example.net", "127.0.0.1")

    person.click("kids")
    page.get_by_role("heading", name="Schedule").wait_for()
    page.get_by_label("Safe search").select_option("on")

    def is_safe() -> bool:
        query = dns.message.make_query("www.bing.com", "A")
        reply = dns.query.udp(query, "127.0.0.1", 2, person.cluster.ports[0], source=TABLET)
        return "strict.bing.com" in reply.to_text()

    eventually(is_safe, 30, "safe search", ignore=dns_client.NOT_YET)
    enter("school.example.net", "Allow")
    person.click("Add a bedtime")
    for label, hours in {"From": -1, "To": 1}.items():
        time = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=hours)
        page.get_by_label(label, exact=True).fill(f"{time:%H:%M}")
    page.get_by_label("Time zone").fill("UTC")
    person.click("Add to the schedule")
    page.get_by_role("status").get_by_text("bedtime").wait_for()
    wait_answer(person, "video.example.net", client=TABLET)
    wait_answer(person, "school.example.net", "127.0.0.1", client=TABLET)
    wait_answer(person, "video.example.net", "127.0.0.1")
    assert not person.find_barriers()


def test_a_device_is_named_and_put_into_a_view_from_its_query(person: Person, api: Ask) -> None:
    page, tv = person.page, "127.0.0.78"
    person.cluster.done(0, "SETTINGS", "views", "add", '{"name": "screens", "devices": []}')
    wait_answer(person, "films.example.net", "127.0.0.1", client=tv)
    filters = "since=2020-01-01T00:00Z&name=films"
    eventually(lambda: api("GET", f"/v1/queries?{filters}")["queries"], 20, "the line")
    page.set_viewport_size({"width": 360, "height": 740})
    person.open("activity", f"queries?{filters}")
    person.click(page.locator(".query-row").get_by_text(tv).first)
    person.click("Name this device")
    page.locator("dialog [name=name]").fill("<b>TV")
    page.locator("dialog select").select_option("screens")
    assert not person.find_barriers()
    person.click("Save")
    page.locator(".query-row").get_by_text("<b>TV").first.wait_for()
    page.locator(".explanation", has_text="view screens").wait_for()
    person.click("Queries from this client")
    page.locator(".query-row", has_text="films.example.net").first.wait_for()
    device = api("GET", "/v1/devices")["devices"][-1]
    assert (device["name"], device["addresses"], device["view"]) == ("<b>TV", [tv], "screens")
    person.click(page.locator(".query-row", has_text="films.example.net").first)
    person.click("Bedtime and blocking for this device")
    page.get_by_role("heading", name="<b>TV", level=1).wait_for()


def test_a_parent_starts_at_the_device(
    browser: Any, cluster: tuple[Cluster, list[int]], api: Ask, tmp_path: Path
) -> None:
    phone, zone, source = "127.0.0.79", "Asia/Tokyo", tmp_path / "services.json"
    services = [
        {"id": name, "name": name.title(), "rules": [f"||{name}.example.net^"]}
        for name in ("chat", "clips")
    ]
    source.write_text(json.dumps({"blocked_services": services}))
    api("POST", "/v1/blocking/services/source", {"url": source.as_uri()})
    api("POST", "/v1/blocking/block", {"names": ["banner.example.net"]})
    api("PUT", "/v1/settings/views", {"value": []})
    api("PUT", "/v1/settings/recursion.policy.time_zone", {"value": None})
    person = Person(browser, *cluster, timezone_id=zone, viewport={"width": 390, "height": 844})
    page = person.page
    # Clients on loopback have no MAC address.
    neighbour = {"mac": "02:00:00:00:00:20", "addresses": ["192.0.2.20"], "name": "tablet.lan"}
    page.route("**/v1/lan", lambda route: route.fulfill(json={"clients": [neighbour]}))
    # A node that really has no source would download the default one from the Internet.
    unsubscribed = {"url": source.as_uri(), "is_subscribed": False, "services": []}
    services_path = "**/v1/blocking/services"
    page.route(services_path, lambda route: route.fulfill(json=unsubscribed))

    def subscribe(route: Any) -> None:
        page.unroute(services_path)
        route.continue_()

    page.route(f"{services_path}/source*", subscribe)

    def schedule_for_now() -> None:
        for label, hours in {"From": -1, "To": 1}.items():
            time = datetime.datetime.now(ZoneInfo(zone)) + datetime.timedelta(hours=hours)
            page.get_by_label(label, exact=True).fill(f"{time:%H:%M}")
        person.click("Add to the schedule")
        page.locator("dialog").wait_for(state="detached")

    def is_seen() -> bool:
        wait_answer(person, "news.example.net", "127.0.0.1", client=phone)
        return phone in str(api("GET", "/v1/statistics")["history"]["top"])

    eventually(is_seen, 30, "the client in the statistics")
    person.click("Choose a device")
    person.click(page.get_by_role("button", name=phone))
    page.get_by_label("Name of the device").fill("Kid's phone")
    person.click("Continue")
    person.click("Add a bedtime")
    schedule_for_now()
    person.click("Block services")
    person.click("Download the list of services")
    person.click(page.get_by_role("checkbox", name="Clips"))
    person.click("Done")
    assert person.clicks <= 9
    wait_answer(person, "news.example.net", client=phone)
    person.click("Block at certain hours")
    page.get_by_role("checkbox", name="Chat").check()
    page.get_by_label("Sites", exact=True).fill("quiz.example.net")
    assert not person.find_barriers()
    schedule_for_now()
    assert "view" not in page.locator("main").inner_text().lower()
    assert page.locator("main").evaluate("main => main.scrollWidth <= main.clientWidth")

    person.open("home")
    person.click(page.locator(".home").get_by_role("button", name="30 more minutes"))
    wait_answer(person, "news.example.net", "127.0.0.1", client=phone)
    for name in ("clips", "chat", "quiz"):
        wait_answer(person, f"{name}.example.net", client=phone)
        wait_answer(person, f"{name}.example.net", "127.0.0.1")
    person.click("End extra time for Kid's phone")
    wait_answer(person, "news.example.net", client=phone)

    person.open("resolver")
    form = page.locator("form", has_text="Explain")
    form.get_by_label("Name").fill("news.example.net")
    form.get_by_label("As this client").fill(phone)
    person.click("Explain")
    person.click("Always allow on Kid's phone")
    wait_answer(person, "news.example.net", "127.0.0.1", client=phone)

    person.open("home")
    person.click("Choose a device")
    person.click(page.get_by_role("button", name="tablet.lan"))
    person.click("Continue")
    page.get_by_label("Safe search").select_option("withoutYoutube")
    eventually(lambda: len(api("GET", "/v1/blocking")["devices"]) == 2, 20, "the second device")
    overview = api("GET", "/v1/blocking")
    assert not overview["views"]
    (rules,) = (each for each in overview["devices"] if each["device"] == "tablet.lan")
    assert (rules["safe_search"], rules["safe_search_youtube"]) == (True, False)
    assert not person.faults
    person.context.close()


def test_a_list_is_updated_and_switched_and_answers_in_the_chosen_mode(
    person: Person, api: Ask, tmp_path: Path
) -> None:
    page, source = person.page, tmp_path / "hosts.txt"
    source.write_text("one.example.net\n")
    api("POST", "/v1/blocking/lists", {"add": [source.as_uri()]})
    wait_answer(person, "one.example.net")
    person.open("blocking")
    source.write_text("one.example.net\ntwo.example.net\n")
    with page.expect_response("**/lists/update") as update:
        person.choose("Update now", source.name)
    assert update.value.ok
    wait_answer(person, "two.example.net")
    switch = page.get_by_role("switch", name="hosts.txt")
    person.click(switch)
    wait_answer(person, "two.example.net", "127.0.0.1")
    page.locator("tr", has=switch).get_by_text("off", exact=True).wait_for()
    person.click(switch)
    page.get_by_label("Answer to blocked queries").select_option("address")
    page.get_by_label("IPv4 and IPv6 addresses").fill("192.0.2.9")
    person.click("Save")
    wait_answer(person, "two.example.net", "192.0.2.9")
    assert not person.find_barriers()
    page.get_by_label("Answer to blocked queries").select_option("null")
    wait_answer(person, "two.example.net", "0.0.0.0")
    api("POST", "/v1/blocking/mode", {"mode": "nxdomain"})


def test_the_switch_starts_a_log_that_is_followed_and_exported(person: Person) -> None:
    page = person.page
    person.open("activity", "queries?name=kept")
    person.click(page.get_by_role("switch"))
    page.get_by_role("heading", name="Query log").wait_for()
    row = page.locator(".query-row", has_text="kept.example.net")
    eventually(lambda: person.cluster.ask(0, "kept.example.net") and row.count(), 20, "the row")
    with page.expect_download() as saved:
        person.click("Export as CSV")
    rows = saved.value.path().read_text().splitlines()[1:]
    assert rows and all("kept.example.net" in row for row in rows)
    person.click(page.get_by_role("switch"))
    person.answer()
    page.get_by_role("heading", name="Now").wait_for()
