"""Work on zones: by keyboard, with comments, as text, and after mistakes."""

import pytest

from tests.end_to_end.cluster import eventually
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def test_a_record_is_found_and_gets_a_comment_by_keyboard(person: Person, api: Ask) -> None:
    keyboard = person.page.keyboard
    person.page.locator(".bar nav").wait_for()
    keyboard.press("/")
    person.page.locator("dialog .big").fill("A 192.0.2.1")
    person.page.locator("dialog .result").wait_for()
    keyboard.press("ArrowDown")
    person.wait_focus(".result a")
    keyboard.press("Enter")
    for key, focus in (("Enter", ".editor input"), ("Escape", ".record-row"), ("Enter", "input")):
        person.wait_focus(".record-row, .editor input")
        keyboard.press(key)
        person.wait_focus(focus)
    person.page.get_by_label("Comment").fill("the <b>shop</b>")
    person.page.locator("#publish").wait_for()
    keyboard.press("Control+Enter")
    person.wait_live()
    person.wait_focus(".record-row, .tray")
    assert api("GET", "/v1/rrsets/www.a.test/A")["comment"] == "the <b>shop</b>"
    assert "the <b>shop</b>" in person.row("www", "A").inner_text()
    assert "A: the <b>shop</b>" in person.cluster.done(1, "EXPORT", "a.test").out


def test_the_text_is_read_as_a_zone_file(person: Person, api: Ask) -> None:
    person.open("zones", "a.test.", "text")
    text = person.page.locator(".text-editor textarea")
    more = "$TTL 2h\n$ORIGIN lab.a.test.\n; comment lab MX: new\n@ MX ( 10 ; first\n  mail )\n"
    text.fill(text.input_value() + more)
    person.click("Add to pending changes")
    person.click("Publish")
    person.wait_live()
    found = api("GET", "/v1/rrsets/lab.a.test/MX")
    assert (found["ttl"], found["records"]) == (7200, ["10 mail.lab.a.test."])
    assert found["comment"] == "new"


def test_a_record_that_will_not_be_answered_is_not_called_live(person: Person) -> None:
    person.cluster.done(0, "ADD:", "away.a.test", "NS", "ns.example.net.")
    person.open("zones", "a.test.", "text")
    text = person.page.locator(".text-editor textarea")
    text.fill(text.input_value() + "lost.away.a.test. 60 A 192.0.2.1\n")
    person.click("Add to pending changes")
    person.click("Publish")
    result = person.wait_live()
    assert "lost.away.a.test" in result and "Live" not in result


def test_mistakes_keep_nothing_else_from_being_published(person: Person) -> None:
    page = person.page
    person.open("zones", "a.test.")
    person.add("half", "192.0.")
    person.add("good", "192.0.2.8")
    person.edit("www").get_by_label("IPv4 address").fill("192.0.2.300")
    page.keyboard.press("Enter")
    person.click("Publish")
    unfinished = page.locator(".unfinished", has_text="www.a.test. A").first
    person.click(unfinished.locator("button"))
    person.click("Publish")
    person.cluster.wait_answer(1, "good.a.test", "A", ["192.0.2.8"])
    assert person.cluster.values(1, "www.a.test") == ["192.0.2.1"]


def test_the_first_zone_gets_name_servers_and_a_late_node_is_noticed(person: Person) -> None:
    person.open("zones")
    person.click("New zone")
    person.page.get_by_label("Name", exact=True).fill("first.test")
    person.page.get_by_label("Name servers").fill("ns1.example.net\nns2.example.net")
    person.click("Create")
    person.page.wait_for_selector(".add")
    assert person.cluster.values(2, "first.test", "NS") == ["ns1.example.net.", "ns2.example.net."]
    person.cluster.down(2)
    person.open("zones", "a.test.")
    person.click(person.row("www", "A"))
    person.page.get_by_label("IPv4 address").fill("192.0.2.9")
    person.click("Publish")
    assert "2 of 3" in person.wait_live()
    person.cluster.restart(2)
    eventually(lambda: "3 of 3" in person.wait_live(), 60, "the page to notice")


def test_a_signed_zone_is_loaded_from_its_export_with_its_comments(
    person: Person, tmp_path
) -> None:
    cluster = person.cluster
    cluster.done(0, "ADD", "www.noted.test", "A", "192.0.2.1")
    cluster.done(0, "COMMENT", "www.noted.test", "A", "Zoë’s “shop”; (new")
    export = cluster.done(0, "EXPORT", "noted.test").out
    cluster.done_with_keys(0, "DNSSEC", "noted.test", "on")
    cluster.done(0, "REMOVE", "www.noted.test", "A")
    assert "Zoë" in cluster.done(0, "HISTORY", "noted.test", "1").out
    (tmp_path / "noted.test.zone").write_text(export)
    cluster.done(0, "LOAD", str(tmp_path / "noted.test.zone"), "replace", "wait=all")
    assert "A: Zoë’s “shop”; (new" in cluster.done(1, "SHOW", "www.noted.test").out
    person.open("zones")
    person.page.locator(".zone-row", has_text="noted.test").locator(".signed").wait_for()
