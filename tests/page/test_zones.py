"""Work on zones: by keyboard, with comments, as text, and after mistakes."""

import pytest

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
    assert "A: the <b>shop</b>" in person.cluster.done(0, "EXPORT", "a.test").out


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
    person.cluster.wait_answer(0, "good.a.test", "A", ["192.0.2.8"])
    assert person.cluster.values(0, "www.a.test") == ["192.0.2.1"]
