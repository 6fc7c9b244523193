"""The page shows the node's warnings and problems once, and in its own terms."""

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
