"""The page shows the node's warnings and problems once, and in its own terms."""

import re
from datetime import datetime

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

HAS_COLOUR_OF_ERRORS = """element => {
    const error = Object.assign(document.createElement("span"), {className: "problems"});
    element.append(error);
    return getComputedStyle(element).color === getComputedStyle(error).color;
}"""


def test_a_form_that_ignores_its_reply_still_shows_the_warning(person: Person) -> None:
    person.open("resolver")
    person.click("Add local name")
    dialog = person.page.get_by_role("dialog")
    dialog.locator("[name=name]").fill("files.lan")
    dialog.get_by_label("Value").fill("nas")
    with person.page.expect_response(lambda reply: reply.request.method == "POST") as sent:
        person.click(dialog.get_by_role("button", name="Save"))
    [warning] = sent.value.json()["messages"]
    assert person.wait_live().count(warning["text"]) == 1


def test_a_warning_is_a_question_before_publishing_and_a_result_after(person: Person) -> None:
    page = person.page
    person.cluster.done(0, "ADD", "sub.a.test", "NS", "ns.example.net.")
    person.open("zones", "a.test.")
    person.add("hidden.sub", "192.0.2.9")
    person.click("Publish")
    page.wait_for_selector("dialog[aria-label*=warnings]")
    assert not page.locator(".tray.result").count()
    with page.expect_response("**/v1/changes") as sent:
        person.answer()
    [warning] = (each for each in sent.value.json()["messages"] if each["severity"] == "warning")
    assert person.wait_live().count(warning["text"]) == 1
    assert not page.locator(".tray.result").evaluate(HAS_COLOUR_OF_ERRORS)
    assert not person.find_barriers("color-contrast")


def test_a_problem_has_the_wording_for_the_page(person: Person) -> None:
    page = person.page
    person.open("blocking")
    person.click("Add list")
    person.click(page.get_by_role("radio", name="Address"))
    field = page.locator("input[placeholder^=https]")
    field.fill("*.ads.example")
    with page.expect_response("**/v1/blocking/lists") as sent:
        field.press("Enter")
    [problem] = sent.value.json()["problems"]
    shown = page.get_by_role("alert").inner_text()
    assert shown == problem["message"]["text"] and problem["cure"] not in shown


def test_the_history_has_the_end_of_a_pause_in_words(person: Person, api: Ask) -> None:
    api("PUT", "/v1/settings/recursion.policy.paused_until", {"value": "2090-01-02T03:04:05Z"})
    person.open("activity")
    end = datetime.fromisoformat("2090-01-02T03:04:05Z").astimezone()
    row = person.page.locator(".revision", has_text=f"{end.day} Jan 2090, {end:%H:%M}")
    row.get_by_role("button", name="Undo").wait_for()


@pytest.mark.parametrize("width", [1280, 390])
def test_names_are_in_unicode_unless_they_imitate_others(person: Person, width: int) -> None:
    page, imitation = person.page, "xn--pple-43d.lan"  # Its first letter is Cyrillic.
    page.set_viewport_size({"width": width, "height": 800})
    person.cluster.done(0, "ADD", f"grün{width}.test", "A", "192.0.2.1")
    person.cluster.done(0, "ZONE", "remove", f"grün{width}.test", "force")
    person.cluster.done(0, "LOCAL", "add", f"küche{width}.lan", "büro.example.net")
    person.cluster.done(0, "LOCAL", "add", imitation, "192.0.2.1")
    person.open("zones")
    person.click(page.get_by_text("Deleted"))
    page.locator(".zones [type=search]").fill("Grün")
    page.locator(".deleted-row", has_text=f"grün{width}.test").wait_for()
    person.open("resolver")
    row = page.locator("tr", has_text=f"küche{width}.lan")
    row.get_by_text("büro.example.net").wait_for()
    assert page.locator("tr", has_text=imitation).count() == 1
    person.choose("Edit", row)
    page.get_by_role("heading", name=f"küche{width}.lan").wait_for()
    page.get_by_label("Value").fill("bäcker.example.net")
    person.click(page.get_by_role("dialog").get_by_role("button", name="Save"))
    row.get_by_text("bäcker.example.net").wait_for()


def test_a_signed_zone_has_plain_text_and_a_rollover_needs_a_yes(person: Person, api: Ask) -> None:
    page, path = person.page, "/v1/zones/signed.test./dnssec"
    person.cluster.done(0, "ADD", "www.signed.test", "A", "192.0.2.1")
    api("POST", path, {"order": "on"})
    person.open("zones", "signed.test.", "text")
    assert not re.search("RRSIG|NSEC|DNSKEY", page.locator(".text-editor textarea").input_value())
    person.open("zones", "signed.test.", "dnssec")
    person.click("Replace the key")
    person.answer(is_meant=False)
    assert not api("GET", path).get("step")
    person.click("Replace the key")
    with page.expect_response(lambda reply: reply.request.method == "POST" and path in reply.url):
        person.answer()
    assert api("GET", path)["step"]


def test_the_only_node_cannot_be_removed(person: Person) -> None:
    person.open("cluster")
    row = person.page.locator("tr", has=person.page.locator(".version"))
    row.wait_for()
    assert not row.get_by_role("button").count()


def test_a_token_is_copied_without_the_clipboard_api(person: Person, api: Ask) -> None:
    page = person.page
    page.evaluate("""() => {
        window.clipboard = navigator.clipboard;
        Object.defineProperty(navigator, "clipboard", {value: undefined});
    }""")
    person.open("access")
    person.click("New account")
    page.get_by_role("dialog").get_by_label("Name", exact=True).fill("certbot")
    page.get_by_role("dialog").get_by_label("Zone", exact=True).fill("a.test")
    page.keyboard.press("Enter")
    person.click("Copy")
    page.get_by_role("button", name="Copied", exact=True).wait_for()
    assert page.evaluate("clipboard.readText()") == page.locator("dialog pre").inner_text()


def test_the_password_form_blames_the_password_and_forgets_the_new_one(person: Person) -> None:
    page = person.page
    person.open("access", "mine")
    new = page.locator("main [name=new]")
    new.fill("the first password")
    new.press("Enter")
    page.get_by_label("Current password").fill("not the password")
    page.wait_for_function("!document.querySelector('main [name=new]').value")
    new.fill("the second password")
    new.press("Enter")
    assert not re.search("name|one-time", page.get_by_role("alert").inner_text())
