"""Views on the web page: the groups of clients, their records, and their block lists."""

from collections.abc import Iterator
from typing import Any

import dns.message
import dns.query
import dns.rcode
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

OFFICE, TABLET, PARENT = "127.0.1.1", "127.0.2.1", "127.0.3.1"


def set_views(api: Ask, *views: dict[str, Any]) -> None:
    api("PUT", "/v1/settings/views?force=true&wait=all", {"value": views})


def ask(person: Person, client: str, name: str) -> dns.message.Message:
    query = dns.message.make_query(name, "A")
    return dns.query.udp(query, "127.0.0.1", 2, person.cluster.ports[0], source=client)


def wait_answer(person: Person, client: str, name: str, *addresses: str) -> None:
    def is_answered() -> bool:
        return dns_client.values(ask(person, client, name)) == list(addresses)

    eventually(is_answered, 20, f"{client} to get {addresses} for {name}")


def publish(person: Person) -> None:
    person.click("Publish")
    person.wait_live()


@pytest.fixture
def office(person: Person, api: Ask) -> Iterator[None]:
    """The view office, which has nothing of its own."""
    set_views(api, {"name": "office", "networks": ["127.0.1.0/24"]})
    yield
    person.cluster.done(0, "DROP", "a.test", "force")


def test_without_views_and_pools_the_page_has_no_screens_for_them(person: Person, api: Ask) -> None:
    set_views(api)
    person.open("zones", "a.test.")
    person.row("www", "A").wait_for()
    for name in ("Views", "Pools"):
        person.page.get_by_role("link", name=name).wait_for(state="detached")
    assert not person.page.get_by_label("View", exact=True).count()


def test_views_are_made_and_ordered_with_errors_at_their_fields(person: Person, api: Ask) -> None:
    set_views(api, {"name": "wide", "networks": ["127.0.0.0/16"]})
    page = person.page
    person.open("views")
    person.click("New view")
    page.get_by_label("Name", exact=True).fill("Office")
    page.get_by_label("Networks").fill("127.0.1.0/24")
    page.get_by_label("Countries").fill("New Zealand")
    person.click("Save")
    page.locator("[name=countries][aria-invalid=true]").wait_for()
    page.get_by_label("Countries").fill("")
    person.click("Save")
    page.locator("[name=networks][aria-invalid=true]").wait_for()
    page.get_by_label("Position").select_option("wide")
    page.get_by_label("Its own routes").check()
    for domain in ("gone.test", "corp.test"):
        person.click("Add route")
        page.get_by_label("Domain").fill(domain)
        page.get_by_label("Servers", exact=True).fill("127.0.0.1:9")
        person.click(page.get_by_role("dialog", name="Add route").get_by_text("Save"))
    person.choose("Remove", "gone.test")
    assert not person.find_barriers()
    person.click("Save")
    page.locator(".card", has_text="corp.test").wait_for()
    assert "gone.test" not in person.cluster.done(0, "SETTINGS", "views").out
    assert page.locator(".card h2").all_inner_texts() == ["office", "wide"]
    person.choose("Move up", "wide")
    page.locator(".problems", has_text="127.0.1.0/24").wait_for()
    page.get_by_label("Which view has this address?").fill(OFFICE)
    person.click("Look up")
    page.locator("main p[role=status]", has_text="office").wait_for()
    assert not person.find_barriers()


def test_an_edit_does_not_overwrite_what_another_has_changed_in_the_view(
    person: Person, api: Ask
) -> None:
    set_views(api, {"name": "office", "networks": ["127.0.1.0/24"]})
    person.open("views")
    person.choose("Edit", "office")
    set_views(api, {"name": "office", "networks": ["127.0.7.0/24"]})
    person.page.locator("[name=networks]").fill("127.0.8.0/24")
    person.click("Save")
    assert "127.0.7.0/24" in person.answer(is_meant=False)
    assert "127.0.7.0/24" in person.cluster.done(0, "SETTINGS", "views").out


def test_a_private_zone_is_marked_and_becomes_public_only_on_purpose(
    person: Person, api: Ask
) -> None:
    set_views(api, {"name": "office", "networks": ["127.0.1.0/24"], "zones": ["a.test"]})
    person.open("zones")
    person.page.locator(".zone-row", has_text="a.test.").locator(".badge").wait_for()
    person.open("views")
    person.choose("Remove", "office")
    person.answer()
    wait_answer(person, OFFICE, "www.a.test")
    for is_meant in (False, True):
        wait_answer(person, PARENT, "www.a.test")
        person.open("zones", "a.test.", "settings")
        person.click("Make public")
        person.answer(is_meant=is_meant)
    wait_answer(person, PARENT, "www.a.test", "192.0.2.1")


@pytest.mark.usefixtures("office")
def test_a_new_view_inherits_until_another_choice_is_saved(person: Person) -> None:
    person.cluster.done(0, "ADD:", "www.a.test", "A", "10.0.0.1", "view=office")
    page = person.page
    person.open("views")
    person.click("New view")
    page.get_by_label("Name", exact=True).fill("desk")
    page.get_by_label("Networks").fill(OFFICE)
    page.get_by_label("Position").select_option("office")
    person.click("Save")
    page.locator(".card", has_text="Inherits from").wait_for()
    wait_answer(person, OFFICE, "www.a.test", "10.0.0.1")
    person.choose("Edit", "desk")
    page.get_by_label("Inherits from").select_option("")
    person.click("Save")
    wait_answer(person, OFFICE, "www.a.test", "192.0.2.1")


@pytest.mark.usefixtures("office")
def test_a_view_gets_its_own_address_hides_it_and_goes_back(person: Person) -> None:
    def open_row(state: str) -> None:
        person.row("www", "A").locator(f".badge.{state}").wait_for()
        person.click(person.row("www", "A"))

    person.open("zones", "a.test.")
    person.page.get_by_label("View", exact=True).select_option("office")
    open_row("base")
    person.page.get_by_label("IPv4 address").fill("10.0.0.7")
    assert not person.find_barriers()
    publish(person)
    wait_answer(person, OFFICE, "www.a.test", "10.0.0.7")
    wait_answer(person, PARENT, "www.a.test", "192.0.2.1")
    person.open("zones", "a.test.")
    person.row("www", "A").locator(".badge", has_text="office").wait_for()
    person.open("zones", "a.test.", "view", "office")
    open_row("own")
    person.click("Hide")
    publish(person)
    wait_answer(person, OFFICE, "www.a.test")
    open_row("hidden")
    person.click("Use the base zone’s")
    publish(person)
    wait_answer(person, OFFICE, "www.a.test", "192.0.2.1")
    open_row("base")
    person.click("Hide the whole name")
    publish(person)
    wait_answer(person, OFFICE, "www.a.test")
    person.click("History")
    person.click(person.page.locator(".revision", has_text="office").get_by_text("Undo").first)
    wait_answer(person, OFFICE, "www.a.test", "192.0.2.1")


@pytest.mark.usefixtures("office")
def test_own_records_that_another_has_given_the_view_are_a_conflict(person: Person) -> None:
    person.open("zones", "a.test.", "view", "office")
    person.click(person.row("www", "A"))
    person.page.get_by_label("IPv4 address").fill("10.0.0.7")
    person.cluster.done(0, "ADD", "www.a.test", "300", "A", "10.0.0.8", "view=office")
    person.click("Publish")
    person.click("Keep mine")
    publish(person)
    wait_answer(person, OFFICE, "www.a.test", "10.0.0.7")


@pytest.mark.usefixtures("office")
def test_replacing_an_address_reaches_the_records_of_views(person: Person) -> None:
    person.cluster.done(0, "ADD", "wiki.a.test", "300", "A", "192.0.2.1", "view=office")
    person.page.reload()
    person.page.get_by_role("link", name="Views").wait_for()
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("192.0.2.1")
    person.page.locator("dialog .result", has_text="wiki").wait_for()
    person.page.get_by_label("Select all shown").check()
    person.page.get_by_label("Replace the value with").fill("192.0.2.2")
    person.click("Add to pending changes")
    publish(person)
    wait_answer(person, OFFICE, "wiki.a.test", "192.0.2.2")
    wait_answer(person, PARENT, "wiki.a.test")


def open_query(person: Person, client: str, name: str) -> Any:
    """Ask until the query log shows it, and open that line; return the line."""
    person.open("activity", "queries")
    pause = person.page.get_by_label("Pause")
    pause.uncheck()
    row = person.page.locator(".query-row", has_text=client).filter(has_text=name).first
    eventually(lambda: ask(person, client, name) and row.count(), 20, "the query to be shown")
    pause.check()
    person.click(row)
    person.page.wait_for_selector(".explanation", state="attached")
    return row


def test_a_list_blocks_the_tablet_but_not_the_parents_and_both_see_why(
    person: Person, api: Ask
) -> None:
    def wait_blocked(client: str, *, is_blocked: bool) -> None:
        def is_so() -> bool:
            return (
                ask(person, client, "games.example").rcode() == dns.rcode.NXDOMAIN
            ) == is_blocked

        eventually(is_so, 60, f"the list to count for {client}", ignore=dns_client.NOT_YET)

    person.cluster.done(0, "ADD", "games.example.games.rpz", "CNAME", ".")
    shared = {"recursion": True, "routes": [{"suffix": "example", "servers": ["127.0.0.1:9"]}]}
    set_views(
        api,
        {"name": "children", "networks": [TABLET], "block_lists": ["games.rpz"], **shared},
        {"name": "parents", "networks": [PARENT], **shared},
    )
    wait_blocked(TABLET, is_blocked=True)
    opened = person.page.locator(".opened")
    assert "children" in open_query(person, TABLET, "games.example").inner_text()
    assert "games.rpz" in opened.locator(".warning").inner_text()
    person.click("Allow for 1 hour in children")
    wait_blocked(TABLET, is_blocked=False)
    assert "parents" in open_query(person, PARENT, "games.example").inner_text()
    assert "parents" in opened.inner_text() and not opened.locator("p.warning").count()
    person.click("Block in parents")
    wait_blocked(PARENT, is_blocked=True)
    wait_blocked(TABLET, is_blocked=False)
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("games.example")
    person.page.get_by_label("As this client").fill(PARENT)
    person.click("Explain how games.example is answered")
    person.page.locator("dialog .warning", has_text="blocked").wait_for()


def test_a_view_keeps_its_records_when_its_name_and_networks_change(
    person: Person, api: Ask, office: None
) -> None:
    person.cluster.done(0, "ADD:", "nas.a.test", "A", "10.0.0.7", "view=office")
    person.open("views")
    person.choose("Edit", "office")
    person.page.get_by_label("Name", exact=True).fill("staff")
    person.page.get_by_label("Networks").fill("127.0.2.0/24")
    person.click("Save")
    wait_answer(person, TABLET, "nas.a.test", "10.0.0.7")
