"""Work on zones: by keyboard, with comments, as text, and after mistakes."""

import pytest

from dns_node.config.setting_topics import title_of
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


@pytest.mark.parametrize("width", [1280, 390])
def test_the_search_finds_screens_and_settings(person: Person, width: int) -> None:
    page = person.page
    page.set_viewport_size({"width": width, "height": 600})

    def go(text: str) -> None:
        person.click(page.locator(".bar .search"))
        page.locator("dialog .big").fill(text)
        page.keyboard.press("Enter")

    go("backup")
    page.wait_for_function(
        "it = document.activeElement, it.textContent == 'Backups'"
        " && it.getBoundingClientRect().bottom < innerHeight"
    )
    go("password")
    page.locator("input[name=new]").wait_for()
    for setting in ("default_ttl_s", "mass_delete_percent"):
        go(setting)
        page.locator(".setting:visible", has_text=setting).first.wait_for()
    person.click(page.locator(".bar .search"))
    page.locator("dialog .big").fill("backups.directory")
    result = page.locator("dialog .result[href*='backups.directory']")
    title = title_of("backups.directory")
    assert title in result.inner_text() and "backups.directory" not in result.inner_text()
    person.click(result)
    page.locator(".setting:visible b", has_text=title).wait_for()


@pytest.mark.parametrize("width", [1280, 390])
def test_uploaded_lists_have_names_and_are_no_zones(person: Person, api: Ask, width: int) -> None:
    page, names = person.page, ("реклама", "广告")
    page.set_viewport_size({"width": width, "height": 844})
    person.open("blocking")
    for name in names:
        person.upload_list(f"{name}.txt", b"ads.example\n")
        page.locator(".block-lists b", has_text=name).wait_for()
    person.open("home")
    page.locator(".recent-zones", has_text="a.test").wait_for()
    assert "rpz" not in page.locator(".recent-zones").inner_text()
    person.open("zones")
    page.locator("a.zone-row", has_text="a.test").first.wait_for()
    assert not page.locator("a.zone-row", has_text="rpz").count()
    person.open("blocking")
    for name in names:
        person.choose("Remove", f"{name}.rpz")
        person.answer()
        page.locator(".block-lists b", has_text=name).wait_for(state="detached")
    assert api("GET", "/v1/zones?source=block-list")["zones"] == []


def test_undoing_an_upload_asks_about_the_list(person: Person, api: Ask) -> None:
    page = person.page
    person.open("blocking")
    person.upload_list("trackers.txt", b"ads.example\n")
    page.locator(".block-lists b", has_text="trackers").wait_for()
    person.open("activity")
    row = page.locator("article.revision", has_text="trackers").first
    person.click(row.get_by_role("button", name="Undo"))
    question = page.locator("dialog[open]").inner_text()
    assert "trackers" in question and "zone" not in question and "CNAME" not in question
    person.answer()
    row = page.locator("article.revision", has_text="trackers")
    row.get_by_role("button", name="Undone").wait_for()
    assert api("GET", "/v1/zones?source=block-list")["zones"] == []
