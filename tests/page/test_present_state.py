"""What Home, Blocking and the resolver's screen say follows from the node's present state."""

import json
import socketserver
from collections.abc import Iterator
from pathlib import Path

import dns.message
import dns.name
import dns.rcode
import pytest

from tests.page import test_home
from tests.page.browser import Ask, Person
from tests.page.test_family import CLIENTS, LAPTOP, PHONE, TABLET, expect, row, run, submit
from tests.page.test_resolver import Upstream

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

cluster = test_home.cluster


class RefusesRoot(Upstream):
    """Answers for every name but the root."""

    def handle(self) -> None:
        octets, socket = self.request
        reply = dns.message.make_response(dns.message.from_wire(octets), recursion_available=True)
        if reply.question[0].name != dns.name.root:
            super().handle()
            return
        reply.set_rcode(dns.rcode.REFUSED)
        socket.sendto(reply.to_wire(), self.client_address)


@pytest.fixture(scope="module")
def upstream() -> Iterator[str]:
    yield from test_home.serve(socketserver.UDPServer(("127.0.0.1", 0), RefusesRoot))


def check_widths(person: Person) -> None:
    for width in (390, 1280):
        person.page.set_viewport_size({"width": width, "height": 844})
        for part in person.page.locator("main, dialog").all():
            assert part.evaluate("it => it.scrollWidth <= it.clientWidth")


def wait_state(person: Person, state: str) -> None:
    person.page.locator(f".blocking-state[data-blocking={state}]").wait_for()
    text = person.page.locator(".blocking-state").inner_text()
    assert ("Blocking is on" in text) == (state == "on")


def test_blocking_is_on_only_while_a_list_is_in_force(person: Person, tmp_path: Path) -> None:
    path = tmp_path / "ads.txt"
    run(person, f"LIST add {path.as_uri()}")
    for screen in ("blocking", "home"):
        person.open(screen)
        person.page.locator(f".screen.{screen}").wait_for()
        wait_state(person, "not_loaded")
    person.page.locator(".health.warning").wait_for()
    check_widths(person)
    path.write_text("||ads.example.net^\n")
    wait_state(person, "on")
    run(person, f"LIST disable {path.as_uri()}")
    wait_state(person, "off")
    person.open("blocking")
    person.page.locator(".screen.blocking").wait_for()
    wait_state(person, "off")


def test_a_devices_rules_are_summed_up_and_shared(person: Person, api: Ask, tmp_path: Path) -> None:
    page, path = person.page, tmp_path / "services.json"
    api("POST", "/v1/blocking/services/source", {"url": path.as_uri()})
    run(person, f"DEVICE add Tablet {TABLET}", f"DEVICE add Phone {PHONE}")
    run(person, "SERVICE add chat device=Tablet", "BLOCK add quiz.example.net for 1h device=Tablet")
    run(person, "BLOCKING schedule add 15:00-17:00 name=games.example.net device=Tablet")
    person.open("blocking?device=Tablet")
    obstacle = row(person, "chat").locator(".rule-state")
    obstacle.wait_for()
    service = {"id": "chat", "name": "Chat", "rules": ["||chat.example.net^"]}
    path.write_text(json.dumps({"blocked_services": [service]}))
    obstacle.wait_for(state="detached")
    expect(person, chat=[PHONE, LAPTOP])

    person.open("home")
    summary = page.locator(".family tr", has_text="Tablet").inner_text()
    assert "15:00" in summary and "1 service" in summary
    check_widths(person)

    person.click("Tablet")
    person.click("Share rules with other devices")
    page.get_by_label("Phone").check()
    check_widths(person)
    assert not person.find_barriers()
    submit(person, "Save", {"New or existing view": "Kids"})
    expect(person, chat=[LAPTOP], quiz=[PHONE, LAPTOP])
    row(person, "games.example.net").wait_for()
    (latest,) = api("GET", "/v1/history?limit=1&automatic=false")["revisions"]
    run(person, f"UNDO {latest['revision']}")
    expect(person, chat=[PHONE, LAPTOP])


def test_a_bedtime_of_a_whole_day_is_confirmed(person: Person, api: Ask) -> None:
    run(person, f"DEVICE add Laptop {LAPTOP}")
    person.open("blocking?device=Laptop")
    person.click("Add a bedtime")
    person.page.get_by_label("To", exact=True).fill("21:00")
    person.click("Add to the schedule")
    check_widths(person)
    person.answer(is_meant=False)
    assert not api("GET", "/v1/blocking?device=Laptop")["devices"]
    person.click("Add to the schedule")
    person.answer()
    row(person, "24 hours").wait_for()
    run(person, "BLOCKING schedule remove 21:00-21:00 device=Laptop")


def test_enter_makes_no_choice_and_a_url_stands_for_its_site(person: Person, api: Ask) -> None:
    person.open("blocking")
    person.click("Add site")
    field = person.page.get_by_placeholder("shop.example")
    field.fill("https://Shop.example.net:8443/cart?items=1,2 news.example.net/today")
    field.press("Enter")
    person.page.locator("dialog").get_by_role("alert").wait_for()
    assert not api("GET", "/v1/blocking")["everybody"]["blocked_names"]
    check_widths(person)
    assert not person.find_barriers()
    submit(person, "Block", {})
    expect(person, shop=[], news=[], other=CLIENTS)


def test_the_resolver_is_asked_anew(person: Person, upstream: str) -> None:
    page = person.page
    person.open("resolver")
    page.locator("form", has_text="Explain").get_by_label("Name").fill("maps.example.net")
    person.click("Explain")
    page.get_by_role("button", name="Block for everybody").wait_for()
    run(person, "BLOCK add maps.example.net")
    expect(person, maps=[])
    person.click("Explain")
    page.locator(".remedies").wait_for()

    page.get_by_label("How names are resolved").select_option("forwarding")
    page.get_by_label("Upstreams, one address or URL per line").fill(upstream)
    person.click("Try them")
    assert page.locator(".trial .badge").inner_text() == "works"
