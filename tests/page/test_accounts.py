"""Logouts, tabs that change hands, and accounts that two administrators edit."""

from typing import Any

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

NODES = 2
DRAFT = "merger"
ZONE_VIEWER = ["allow read on a.test"]


def write_draft(person: Person) -> None:
    person.open("zones", "a.test.")
    person.add(DRAFT, "192.0.2.77")
    person.row(DRAFT, "A").wait_for()


def has_draft(page: Any) -> bool:
    """Return whether the draft is on the screen or in the browser's storage."""
    stored = page.evaluate("JSON.stringify([sessionStorage, localStorage])")
    return DRAFT in stored + page.content()


def log_out(page: Any, name: str = "admin") -> None:
    page.get_by_role("button", name=name, exact=True).click()
    page.get_by_role("button", name="Log out", exact=True).click()


def wait_account(page: Any, name: str) -> None:
    page.locator(".bar").get_by_role("button", name=name, exact=True).wait_for()


def link_of(person: Person, name: str) -> str:
    return person.cluster.done(0, "LOGIN", name).lines[0]


def log_in(person: Person, name: str, page: Any = None) -> None:
    page = page or person.page
    page.goto(link_of(person, name))
    page.get_by_role("button", name=f"Log in as {name}").click()
    wait_account(page, name)


def create(api: Ask, name: str, rule: str = "allow all", **more: Any) -> None:
    api("PUT", f"/v1/accounts/{name}", {"rules": [rule], **more})


def rules_of(api: Ask, name: str) -> list[str] | None:
    accounts = api("GET", "/v1/accounts")["accounts"]
    return next((each["rules"] for each in accounts if each["name"] == name), None)


def test_a_logout_ends_the_session_and_the_drafts_of_all_tabs(person: Person, api: Ask) -> None:
    write_draft(person)
    other = person.context.new_page()
    other.goto(person.base)
    log_out(other)
    for page in other, person.page:
        page.locator(".login form").wait_for()
        assert not page.get_by_role("alert").count()
        assert not has_draft(page) and "a.test" not in page.url
    other.close()
    assert "logged out" in api("GET", "/v1/history?limit=1")["revisions"][0]["text"][0]


def test_a_logout_asks_about_drafts_and_leaves_nothing_behind(person: Person, api: Ask) -> None:
    create(api, "bob", "allow read on b.test")
    write_draft(person)
    person.page.evaluate("window.isSameLoad = true")
    log_out(person.page)
    person.answer(is_meant=False)
    assert has_draft(person.page)
    log_out(person.page)
    person.answer()
    person.page.locator(".login form").wait_for()
    log_in(person, "bob")
    assert not has_draft(person.page) and not person.page.evaluate("window.isSameLoad")
    person.page.get_by_role("button", name="Set a password").wait_for()


def test_a_logout_that_does_not_reach_the_node_says_so_and_lasts(person: Person) -> None:
    page = person.page
    page.route("**/v1/**", lambda route: route.abort())
    log_out(page)
    page.locator(".login [role=alert]").wait_for()
    page.unroute_all()
    page.reload()
    page.locator(".login form").wait_for()


@pytest.mark.parametrize("is_reloaded", [False, True])
def test_after_a_session_has_ended_only_its_account_gets_the_drafts(
    person: Person, api: Ask, is_reloaded: bool
) -> None:
    page = person.page
    create(api, "carl")
    log_in(person, "carl")
    write_draft(person)
    for is_same in True, False:
        if not is_same:
            api("DELETE", "/v1/accounts/carl")
        create(api, "carl", password="this ends the sessions")
        page.locator(".login form").wait_for()
        if is_reloaded:
            page.reload()
        log_in(person, "carl")
        assert has_draft(page) == is_same


def test_a_tab_never_acts_as_the_account_of_another_tab(person: Person, api: Ask) -> None:
    create(api, "dora")
    write_draft(person)
    page, other, held = person.page, person.context.new_page(), []
    page.route("**/v1/session", lambda route: held.append(route))
    log_in(person, "dora", other)
    other.close()
    with page.expect_response("**/v1/changes") as published:
        person.click("Publish")
    assert published.value.status == 401
    page.unroute_all(behavior="ignoreErrors")
    wait_account(page, "dora")
    assert not has_draft(page)


def test_a_login_at_the_provider_gets_no_drafts_of_another(person: Person, api: Ask) -> None:
    create(api, "emil")
    write_draft(person)
    page, code = person.page, link_of(person, "emil").rpartition("/")[2]

    def admit(route: Any) -> None:
        url = f"{person.base}/v1/session/link"
        route.fulfill(response=route.fetch(url=url, method="POST", post_data={"link": code}))

    page.route("**/v1/session/openid", admit)
    page.goto(f"{person.base}/openid?state=1&code=2")
    wait_account(page, "emil")
    assert not has_draft(page)


@pytest.mark.parametrize("button", ["Login link", "Reset password", "New token", "New TSIG key"])
def test_each_button_saves_the_rights_that_the_dialog_shows(
    person: Person, api: Ask, button: str
) -> None:
    name = button.split()[-1].lower()
    create(api, name, token=False, password="correct horse battery")
    person.open("access")
    person.choose("Edit", name)
    person.page.get_by_label("Role").select_option("Records of one zone")
    person.page.get_by_label("Zone", exact=True).fill("a.test")
    person.click(button)
    person.page.locator("dialog pre").wait_for()
    assert rules_of(api, name) == ["allow read, update on a.test"]


def test_an_outdated_dialog_undoes_no_change_of_a_colleague(person: Person, api: Ask) -> None:
    dialog = person.page.locator("dialog")

    def is_refused(button: str) -> bool:
        with person.page.expect_response("**/v1/accounts/fred**") as sent:
            person.click(dialog.get_by_role("button", name=button, exact=True))
        return sent.value.status == 412

    create(api, "fred", token=False)
    person.open("access")
    person.choose("Edit", "fred")
    create(api, "fred", *ZONE_VIEWER)
    assert all(map(is_refused, ["Save", "Login link", "New token"]))
    assert rules_of(api, "fred") == ZONE_VIEWER
    person.click("Load the account again")
    assert dialog.get_by_label("Zone", exact=True).input_value() == "a.test"
    api("DELETE", "/v1/accounts/fred")
    assert is_refused("Save") and rules_of(api, "fred") is None


def test_a_namesake_of_a_removed_account_is_not_removed(person: Person, api: Ask) -> None:
    create(api, "gina")
    person.open("access")
    person.choose("Remove", "gina")
    api("DELETE", "/v1/accounts/gina")
    create(api, "gina", *ZONE_VIEWER)
    person.answer()
    person.page.get_by_role("alert").wait_for()
    assert rules_of(api, "gina") == ZONE_VIEWER


def test_a_logout_without_a_majority_says_so_and_lasts(person: Person) -> None:
    person.cluster.down(1)
    log_out(person.page)
    person.page.locator(".login [role=alert]").wait_for()
    person.page.reload()
    person.page.locator(".login form").wait_for()
