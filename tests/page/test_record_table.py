"""The record table publishes exactly what was entered, and nothing else."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

_numbers = itertools.count()


@dataclass
class Zone:
    """A zone that belongs to one test, and the person who works in it."""

    person: Person
    api: Ask
    name: str

    def put(self, name: str, rrtype: str, *records: str, ttl: int = 3600) -> None:
        """Replace records over HTTP, as a colleague would."""
        edit = {"name": f"{name}.{self.name}", "type": rrtype, "records": records, "ttl": ttl}
        self.api("POST", "/v1/changes", {"changes": [{"do": "replace", **edit}], "wait": "all"})

    def show(self) -> Any:
        """Open the table, and return the page."""
        self.person.open("zones", f"{self.name}.")
        self.person.page.get_by_role("heading", name=self.name).wait_for()
        self.person.row("@", "SOA").wait_for()
        return self.person.page

    def ask(self, name: str, rrtype: str = "A") -> tuple[int | None, list[str]]:
        """Return the TTL and the records that DNS answers."""
        answer = self.person.cluster.ask(0, f"{name}.{self.name}".lstrip("."), rrtype).answer
        if not answer:
            return None, []
        return answer[0].ttl, sorted(record.to_text() for record in answer[0])


@pytest.fixture
def zone(admin: Person, api: Ask) -> Iterator[Zone]:
    admin.start_afresh()
    found = Zone(admin, api, f"z{next(_numbers)}.test")
    found.put("www", "A", "192.0.2.1")
    yield found
    assert not admin.faults


def hold_readings(page: Any) -> list[Any]:
    """Keep the node's readings of records from the page until `release` is called."""
    held: list[Any] = []
    page.route("**/read/records", lambda route: held.append(route))
    return held


def release(page: Any, held: list[Any]) -> None:
    """Let the *held* requests go on, the last one first."""
    page.route("**/read/records", lambda route: route.continue_())
    for route in reversed(held):
        route.continue_()


def paste(zone: Zone, text: str) -> str:
    """Add pasted lines; return the preview."""
    zone.person.click("Paste lines")
    zone.person.page.locator("dialog textarea").fill(text)
    preview: str = zone.person.page.locator(".understood").inner_text()
    zone.person.click("Add to pending changes")
    return preview


def test_no_key_is_lost_while_the_node_is_slow(zone: Zone) -> None:
    page = zone.show()
    held = hold_readings(page)
    page.get_by_placeholder("New name").focus()
    page.keyboard.type("fast\n192.0.2.9\nfast\n192.0.2.10\nlast\n192.0.2.11")
    page.keyboard.press("Control+Enter")
    release(page, held)
    zone.person.wait_live()
    assert zone.ask("fast")[1] == ["192.0.2.10", "192.0.2.9"]
    assert zone.ask("last")[1] == ["192.0.2.11"]


def test_a_record_with_a_typo_stays_until_it_is_corrected(zone: Zone) -> None:
    page, person = zone.show(), zone.person
    person.add("two", "192.0.2.300")
    person.add("three", "192.0.2.3")
    person.click("Publish")
    person.cluster.wait_answer(0, f"three.{zone.name}", "A", ["192.0.2.3"])
    page.reload()
    value = page.locator(".refused [name=value]")
    assert value.input_value() == "192.0.2.300"
    assert page.locator("[aria-invalid=true]").count() == 1
    assert value.get_attribute("aria-invalid") == "true"
    assert not person.find_barriers()
    value.fill("192.0.2.2")
    value.press("Enter")
    person.click("Publish")
    person.cluster.wait_answer(0, f"two.{zone.name}", "A", ["192.0.2.2"])


def test_an_empty_ttl_is_that_of_the_other_records_or_the_nodes_default(zone: Zone) -> None:
    person = zone.person
    person.cluster.done(0, "SETTINGS", "default_ttl_s", "120")
    zone.show()
    person.add("new", "192.0.2.2")
    person.add("www", "192.0.2.2")
    person.add("timed", "192.0.2.2", ttl="2h")
    person.publish()
    person.cluster.done(0, "SETTINGS", "default_ttl_s", "default")
    assert [zone.ask(name)[0] for name in ("new", "www", "timed")] == [120, 3600, 7200]
    assert zone.ask("www")[1] == ["192.0.2.1", "192.0.2.2"]


def test_untouched_values_stay_as_they_are(zone: Zone) -> None:
    given = sorted(['"txtvers=1" "rp=ipp/print"', '""', r'"\"x\""', r'" \255\010 "', '"a;b" ""'])
    zone.put("many", "TXT", *given)
    zone.show()
    editor = zone.person.edit("many", "TXT")
    editor.get_by_label("TTL").fill("300")
    zone.person.click("+ Another value")
    zone.person.wait_focus(".editor input")
    zone.person.page.keyboard.type("v=DMARC1; p=reject")
    assert not zone.person.find_barriers()
    zone.person.publish()
    assert zone.ask("many", "TXT") == (300, sorted([*given, '"v=DMARC1; p=reject"']))


def test_an_open_editor_does_not_overwrite_a_colleague(zone: Zone) -> None:
    page = zone.show()
    editor = zone.person.edit("www")
    zone.put("www", "A", "192.0.2.1", "192.0.2.2")
    zone.put("marker", "A", "192.0.2.3")
    zone.person.row("marker", "A").wait_for()
    editor.get_by_label("TTL").fill("300")
    zone.person.click("Publish")
    page.wait_for_selector(".conflict")
    assert zone.ask("www") == (3600, ["192.0.2.1", "192.0.2.2"])


def test_correcting_the_editor_keeps_a_record_that_was_added_meanwhile(zone: Zone) -> None:
    page = zone.show()
    field = zone.person.edit("www").get_by_label("IPv4 address").first
    field.fill("192.0.2.")
    page.wait_for_selector(".editor .problems")
    zone.person.add("www", "192.0.2.7")
    zone.person.row("www", "A").get_by_text("192.0.2.7").wait_for()
    field.fill("192.0.2.8")
    zone.person.publish()
    assert zone.ask("www")[1] == ["192.0.2.7", "192.0.2.8"]


def test_pasted_lines_are_shown_as_understood_and_do_not_depend_on_each_other(zone: Zone) -> None:
    zone.show()
    assert "p=reject" in paste(zone, "_dmarc\tTXT\tv=DMARC1; p=reject\n")
    paste(zone, "a CNAME web.eu\n")
    paste(zone, "$TTL 300\nb CNAME web.eu\n")
    zone.person.publish()
    assert zone.ask("_dmarc", "TXT")[1] == ['"v=DMARC1; p=reject"']
    assert zone.ask("a", "CNAME")[1] == zone.ask("b", "CNAME")[1] != []


def test_pasted_lines_with_a_mistake_are_kept(zone: Zone) -> None:
    page, text = zone.show(), "good A 192.0.2.1\nbad A 192.0.2"
    zone.person.click("Paste lines")
    page.locator("dialog textarea").fill(text)
    page.wait_for_selector("dialog .problems")
    assert not zone.person.find_barriers()
    page.reload()
    assert page.locator("dialog textarea").input_value() == text


@pytest.mark.parametrize("width", [1280, 390])
def test_valid_lines_are_added_and_the_others_corrected_in_place(zone: Zone, width: int) -> None:
    person, page = zone.person, zone.show()
    page.set_viewport_size({"width": width, "height": 844})
    person.click("Paste lines")
    rows = [f"pc{n}\t192.0.2.{n}" for n in range(1, 24)]
    page.locator("dialog textarea").fill("\n".join([*rows, "bad\t192.0.2", "six,2001:db8::6"]))
    assert page.get_by_label("Line 24").input_value() == "bad\t192.0.2"
    assert page.locator("dialog").evaluate("it => it.scrollWidth <= it.clientWidth")
    person.click("Add 24 valid records")
    line = page.get_by_label("Line 1", exact=True)
    line.press("End")
    line.press_sequentially(".9")
    page.locator(".refused-lines [aria-invalid=false]").wait_for()
    page.keyboard.type("9")
    page.locator(".understood", has_text="192.0.2.99").wait_for()
    person.click("Add to pending changes")
    person.publish()
    assert zone.ask("pc23")[1] + zone.ask("bad")[1] == ["192.0.2.23", "192.0.2.99"]
    assert zone.ask("six", "AAAA")[1] == ["2001:db8::6"]


def test_a_record_below_a_hosted_child_zone_gets_a_warning(zone: Zone) -> None:
    zone.api("POST", "/v1/zones", {"name": f"lab.{zone.name}"})
    page = zone.show()
    zone.person.add("x.lab", "192.0.2.66")
    page.locator(".adding .cautions", has_text=f"lab.{zone.name}").wait_for()


def test_records_are_renamed_disabled_enabled_and_deleted(zone: Zone) -> None:
    page, person = zone.show(), zone.person
    person.choose("Rename", "www A")
    person.wait_focus("dialog input")
    page.keyboard.type("bücher\n")
    person.row("bücher", "A").wait_for()
    person.publish()
    assert zone.ask("www")[1] == [] and zone.ask("xn--bcher-kva") == (3600, ["192.0.2.1"])
    for action, answer in (("Disable", []), ("Enable", ["192.0.2.1"]), ("Delete", [])):
        page.reload()
        person.choose(action, "bücher A")
        person.publish()
        assert zone.ask("xn--bcher-kva")[1] == answer
    person.row("bücher", "A").wait_for(state="detached")


def test_the_menu_of_a_row_works_by_keyboard(zone: Zone) -> None:
    page, person = zone.show(), zone.person

    def press(key: str, focused: str) -> None:
        page.keyboard.press(key)
        page.get_by_role("menuitem", name=focused).and_(page.locator(":focus")).wait_for()

    button = page.get_by_role("button", name="Actions for www A")
    button.focus()
    for key, focused in (("Enter", "Edit"), ("ArrowDown", "Rename"), ("End", "Delete")):
        press(key, focused)
    press("ArrowDown", "Edit")
    assert not person.find_barriers()
    page.keyboard.press("Escape")
    button.and_(page.locator(":focus[aria-expanded=false]")).wait_for()
    press("Space", "Edit")
    press("ArrowUp", "Delete")
    page.keyboard.press("Enter")
    person.publish()
    assert zone.ask("www")[1] == []


def test_the_soa_form_changes_one_field_although_the_serial_has_moved(zone: Zone) -> None:
    zone.show()
    before = zone.ask("", "SOA")[1][0].split()
    zone.person.edit("@", "SOA").get_by_label("Refresh").fill("5h")
    zone.put("other", "A", "192.0.2.2")
    zone.person.publish()
    after = zone.ask("", "SOA")[1][0].split()
    assert after[:2] + after[3:] == [*before[:2], "18000", *before[4:]]


def test_a_ptr_record_creates_a_reverse_zone_only_if_that_is_confirmed(zone: Zone) -> None:
    person, reverse = zone.person, "113.0.203.in-addr.arpa"
    zone.show()
    for last, is_meant in ((7, False), (8, True)):
        person.add(f"host{last}", f"203.0.113.{last}")
        person.click(f"Also add the PTR record {last}.{reverse}.")
        assert reverse in person.answer(is_meant=is_meant)
        person.publish()
        assert bool(zone.api("GET", f"/v1/zones?search={reverse}")["zones"]) == is_meant
    assert person.cluster.values(0, f"8.{reverse}", "PTR") == [f"host8.{zone.name}."]


def test_the_keyboard_reaches_every_row_of_a_long_table(zone: Zone) -> None:
    edits = [
        {"do": "add", "name": f"h{n:04}.{zone.name}", "type": "A", "records": ["192.0.2.1"]}
        for n in range(700)
    ]
    zone.api("POST", "/v1/changes", {"changes": edits})
    page, person = zone.show(), zone.person
    page.get_by_label("Filter by name").press("ArrowDown")
    person.wait_focus(".record-row")
    page.keyboard.press("End")
    page.wait_for_selector("[role=grid]:not([aria-rowcount='-1'])")
    for key, name in (("End", "www"), ("ArrowUp", "h0699")):
        page.keyboard.press(key)
        page.locator(".record-row:focus", has_text=name).wait_for()
    assert page.locator(".record-row").count() < 60
    # The table stays where it is when the zone changes.
    zone.put("h0698", "A", "192.0.2.98")
    page.get_by_text("192.0.2.98").wait_for()
    for key in ("ArrowRight", "Enter"):
        page.keyboard.press(key)
    person.wait_focus("[role=menuitem]")
    page.keyboard.press("Enter")
    person.wait_focus(".editor input")
    page.keyboard.type("192.0.2.99")
    page.keyboard.press("Control+Enter")
    person.wait_live()
    assert zone.ask("h0699")[1] == ["192.0.2.99"]


def test_the_clicked_value_is_edited_and_gets_the_offer_of_a_ptr_record(zone: Zone) -> None:
    zone.put("b", "A", "198.51.100.2", "198.51.100.3", "198.51.100.4")
    page, person = zone.show(), zone.person
    person.row("b", "A").get_by_text("198.51.100.3").click()
    person.wait_focus(".editor input")
    page.keyboard.type("198.51.100.9")
    offers = page.get_by_role("button", name="Also add the PTR record")
    offers.wait_for()
    assert offers.inner_text().endswith(" 9.100.51.198.in-addr.arpa.")
    person.publish()
    assert zone.ask("b")[1] == ["198.51.100.2", "198.51.100.4", "198.51.100.9"]


def test_the_paste_preview_says_that_existing_records_get_another_ttl(zone: Zone) -> None:
    page = zone.show()
    zone.person.click("Paste lines")
    page.locator("dialog textarea").fill("www 300 A 192.0.2.2")
    page.get_by_text("changes from 3600 to 300").wait_for()


def test_a_rename_clears_the_filter_and_a_reload_does_not_bring_it_back(zone: Zone) -> None:
    person, page = zone.person, zone.person.page
    person.open("zones", f"{zone.name}.", "records", f"www.{zone.name}.")
    person.choose("Rename", "www A")
    page.get_by_label("New name", exact=True).fill("web")
    page.keyboard.press("Enter")
    person.row("web", "A").wait_for()
    page.reload()
    person.row("web", "A").wait_for()
    assert page.get_by_label("Filter by name").input_value() == ""


def test_the_list_of_zones_follows_changes(zone: Zone) -> None:
    zone.person.open("zones")
    rows = zone.person.page.locator("a.zone-row")
    rows.first.wait_for()
    Zone(zone.person, zone.api, "arrived.test").put("www", "A", "192.0.2.1")
    rows.filter(has_text="arrived.test").wait_for()
