"""Secondary zones: their state in the lists and on their screen, and the dialog for primaries."""

import socketserver
from collections.abc import Iterator
from typing import Any

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rrset
import dns.tsig
import pytest

from tests.page.browser import Ask, Person
from tests.page.test_home import serve

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

SECRET = "6vJQ0gBT9U3qKHpZ0xcTtHtFZ8nVCWyJmR5n4yq0s2c="  # noqa: S105
CLOSED = "127.0.0.1:9"


class Primary(socketserver.BaseRequestHandler):
    """Sends any zone, but signed.test only with the key. The zone catalog.test lists
    member.test, and short.test expires within seconds."""

    refused: set[str] = set()  # noqa: RUF012

    def handle(self) -> None:
        key = dns.tsig.Key("ns2.", SECRET)
        try:
            query, _ = dns.query.receive_tcp(self.request, keyring={key.name: key})
        except dns.tsig.BadSignature:
            return
        reply, apex = dns.message.make_response(query), query.question[0].name.to_text()
        timers = "1 1 4" if apex == "short.test." else "600 600 9999"
        soa = dns.rrset.from_text(apex, 300, "IN", "SOA", f"ns.test. h.test. 42 {timers} 60")
        records = [dns.rrset.from_text(apex, 300, "IN", "NS", "ns.test.")]
        if apex == "catalog.test.":
            records.append(dns.rrset.from_text(f"version.{apex}", 0, "IN", "TXT", "2"))
            records.append(dns.rrset.from_text(f"a.zones.{apex}", 0, "IN", "PTR", "member.test."))
        reply.flags |= dns.flags.AA
        if apex in self.refused or (apex == "signed.test." and not query.had_tsig):
            reply.set_rcode(dns.rcode.REFUSED)
        elif query.question[0].rdtype == soa.rdtype:
            reply.answer = [soa]
        else:
            reply.answer = [soa, *records, soa]
        dns.query.send_tcp(self.request, reply)


@pytest.fixture(scope="module")
def primary() -> Iterator[str]:
    """The address of a `Primary`."""
    yield from serve(socketserver.TCPServer(("127.0.0.1", 0), Primary))


def state_of(person: Person) -> Any:
    return person.page.get_by_role("region", name="Transfers")


def offered(person: Person) -> set[str]:
    """Return the labels of the buttons and tabs on the screen."""
    return set(person.page.locator("main :is(button, .tabs a)").all_inner_texts())


def create(person: Person, zone: str, primary: str) -> None:
    person.open("zones")
    person.click("New zone")
    person.page.get_by_role("radio", name="Secondary").check()
    person.page.get_by_label("Name", exact=True).fill(zone)
    person.page.get_by_label("Primary servers").fill(primary)
    person.click("Create")


def enter_key(person: Person, secret: str) -> None:
    person.page.get_by_label("TSIG key").select_option(" new")
    person.page.get_by_label("Key name").fill("ns2")
    person.page.get_by_label("Secret").fill(secret)


def save(person: Person) -> None:
    person.click("Save")
    person.page.locator("dialog").wait_for(state="detached")


def test_a_new_secondary_zone_shows_why_its_transfer_fails_and_can_be_corrected(
    person: Person, primary: str
) -> None:
    create(person, " signed.test ", primary)
    state_of(person).get_by_text("REFUSED").wait_for()
    assert not person.find_barriers()

    person.click("Change primaries")
    enter_key(person, SECRET.replace("6", "7"))
    assert not person.find_barriers()
    save(person)
    state_of(person).get_by_text("ns2").wait_for()
    person.click("Change primaries")
    enter_key(person, SECRET)
    person.click("Save")
    person.answer()
    person.row("@", "NS").wait_for()
    state_of(person).locator(".warning").wait_for(state="detached")
    assert person.cluster.values(0, "signed.test", "NS") == ["ns.test."]


def test_a_zone_without_a_transfer_is_listed_and_found_and_can_be_deleted(
    person: Person, api: Ask
) -> None:
    page = person.page
    person.open("zones")
    person.wait_loaded()
    api("PUT", "/v1/zones/never.test/primaries", {"primaries": [CLOSED]})
    page.locator(".zone-row", has_text="never.test").locator(".failure").wait_for()
    page.keyboard.press("/")
    page.locator("dialog .big").fill("never")
    person.click(page.locator("dialog .result:has(.failure)"))
    state_of(person).locator("code", has_text=CLOSED).wait_for()
    person.click(page.locator(".tabs").get_by_text("Settings"))
    page.get_by_role("button", name="Delete zone").wait_for()
    assert offered(person) == {"Records", "History", "Settings", "Change primaries", "Delete zone"}
    person.click("Delete zone")
    person.answer()
    page.get_by_role("heading", name="Zones").wait_for()
    assert not api("GET", "/v1/zones?search=never")["zones"]


def test_a_new_zone_does_not_replace_one_that_awaits_its_transfer(person: Person, api: Ask) -> None:
    api("PUT", "/v1/zones/twice.test/primaries", {"primaries": [CLOSED]})
    create(person, "twice.test", "127.0.0.2:9")
    person.page.locator("dialog .problems").wait_for()
    assert api("GET", "/v1/zones/twice.test")["secondary"]["primaries"] == [CLOSED]


def test_an_open_screen_follows_failure_expiry_and_recovery(
    person: Person, api: Ask, primary: str
) -> None:
    api("PUT", "/v1/zones/short.test/primaries", {"primaries": [primary]})
    person.open("zones", "short.test.")
    person.row("@", "NS").wait_for()
    Primary.refused.add("short.test.")
    person.page.locator("header .badge", has_text="expired").wait_for()
    assert "REFUSED" in state_of(person).inner_text()
    Primary.refused.clear()
    person.page.locator(".screen .warning").first.wait_for(state="detached")
    api("DELETE", "/v1/zones/short.test?force=true")


def test_a_zone_is_converted_and_undo_brings_its_records_back(person: Person, primary: str) -> None:
    page = person.page
    person.cluster.done(0, "REPLACE", "www.own.test", "300", "A", "192.0.2.1")
    person.open("zones", "own.test.", "settings")
    person.click("Make it a secondary zone")
    page.get_by_label("Primary servers", exact=True).fill(primary)
    person.click(page.locator("dialog .main"))
    person.wait_live()
    person.cluster.wait_answer(0, "own.test", "NS", ["ns.test."])
    person.open("zones", "own.test.", "text")
    person.row("@", "NS").wait_for()
    assert not offered(person) & {"Text", "Add record", "Paste lines"}

    person.click("History")
    person.click("Undo")
    if page.locator(".tray.result, .answers").first.get_attribute("role") != "status":
        person.answer()
    person.cluster.wait_answer(0, "www.own.test", "A", ["192.0.2.1"])
    page.get_by_role("link", name="Text").wait_for()


def test_a_zone_that_is_signed_here_is_not_offered_for_conversion(person: Person, api: Ask) -> None:
    person.cluster.done(0, "REPLACE", "www.ours.test", "300", "A", "192.0.2.1")
    person.open("zones", "ours.test.", "settings")
    button = person.page.get_by_role("button", name="Make it a secondary zone")
    button.wait_for()
    api("POST", "/v1/zones/ours.test/dnssec", {"order": "on"})
    person.page.locator(".card.action", has_text="signatures").wait_for()
    assert not button.count()


def test_a_secondary_zone_becomes_a_primary_zone(person: Person, api: Ask, primary: str) -> None:
    api("PUT", "/v1/zones/taken.test/primaries", {"primaries": [primary]})
    person.open("zones", "taken.test.")
    person.row("@", "NS").wait_for()
    person.click("Change primaries")
    person.click("Make it a primary zone")
    person.answer()
    state_of(person).wait_for(state="detached")
    person.add("www", "192.0.2.7")
    person.click("Publish")
    person.cluster.wait_answer(0, "www.taken.test", "A", ["192.0.2.7"])


def test_a_refused_address_is_marked_and_untouched_fields_are_kept(
    person: Person, api: Ask
) -> None:
    page, path = person.page, "/v1/zones/kept.test"
    api("PUT", "/v1/accounts/kept", {"rules": ["allow read"], "tsig": f"hmac-sha256:{SECRET}"})
    entry = {"primaries": [CLOSED], "key": "kept", "tls": "ns.example.net", "catalog": True}
    api("PUT", f"{path}/primaries", entry)
    before = api("GET", path)["secondary"]
    person.open("zones", "kept.test.")
    person.click("Change primaries")
    field = page.get_by_label("Primary servers", exact=True)
    field.fill("127.0.0.300")
    person.click("Save")
    person.wait_focus("textarea[aria-invalid=true]")
    field.fill("127.0.0.2:9")
    save(person)
    after = api("GET", path)["secondary"]
    assert after["primaries"] == ["127.0.0.2:9"]
    assert all(after[name] == before[name] for name in ("key", "tls", "is_catalog"))


def test_a_member_of_a_catalog_is_changed_only_through_its_catalog(
    person: Person, api: Ask, primary: str
) -> None:
    api("PUT", "/v1/zones/catalog.test/primaries", {"primaries": [primary], "catalog": True})
    person.cluster.wait_answer(0, "member.test", "NS", ["ns.test."])
    person.open("zones", "member.test.", "settings")
    state_of(person).wait_for()
    assert not offered(person) & {"Change primaries", "Delete zone"}
    person.click(state_of(person).get_by_role("link"))
    person.page.get_by_role("button", name="Change primaries").wait_for()


def test_an_editor_of_the_zone_sees_its_state_but_cannot_change_its_primaries(
    person: Person, browser: Any, cluster: Any, api: Ask
) -> None:
    api("PUT", "/v1/zones/theirs.test/primaries", {"primaries": [CLOSED]})
    api("PUT", "/v1/accounts/editor", {"rules": ["allow all on theirs.test"]})
    editor = Person(browser, *cluster, account="editor")
    editor.open("zones", "theirs.test.", "settings")
    state_of(editor).locator(".warning").wait_for()
    assert offered(editor) == {"Records", "History", "Settings"}
    editor.context.close()
