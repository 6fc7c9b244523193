"""The lists of changes, and the search for international names."""

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def put(name: str, *records: str, **more: object) -> dict[str, object]:
    return {"do": "replace", "name": name, "type": "A", "records": records, "ttl": 60, **more}


def test_the_history_of_a_name_shows_only_that_name_and_undo_asks(person: Person, api: Ask) -> None:
    edits = [put("www.b.test", "192.0.2.80"), put("bücher.a.test", "192.0.2.81")]
    api("POST", "/v1/changes", {"changes": edits})
    api("POST", "/v1/changes", {"changes": [put("other.a.test", "192.0.2.82")]})
    person.open("zones", "a.test.", "history")
    rows = person.page.locator("article.revision")
    assert "192.0.2.80" not in rows.filter(has_text="192.0.2.81").inner_text()
    person.page.get_by_label("Changes of one name").fill("Bücher")
    person.page.keyboard.press("Enter")
    person.page.get_by_role("heading", name="bücher.a.test").wait_for()
    assert "bücher.a.test" in rows.inner_text() and rows.count() == 1
    assert not person.find_barriers()
    person.click(rows.get_by_role("button", name="Undo"))
    assert "192.0.2.80" in person.answer(is_meant=False)


def test_the_history_is_filtered_by_author_and_time_and_downloaded(
    person: Person, api: Ask
) -> None:
    api("POST", "/v1/changes", {"changes": [put("audit.a.test", "192.0.2.83")]})
    author = api("GET", "/v1/history?limit=1")["revisions"][0]["actor"]
    person.open("zones", "a.test.", "history")
    rows = person.page.locator("article.revision", has_text="192.0.2.83")
    rows.wait_for()
    person.click("Period, author, download")
    person.page.get_by_label("Changed by").fill("nobody")
    person.click("Apply")
    rows.wait_for(state="detached")
    person.page.get_by_label("Changed by").fill(author)
    person.page.get_by_label("From", exact=True).fill("2020-01-01T00:00")
    person.click("Apply")
    rows.wait_for()
    assert not person.find_barriers()
    with person.page.expect_download() as download:
        person.click("Download CSV")
    assert "192.0.2.83" in download.value.path().read_text()


def test_settings_are_in_words_and_signing_has_no_undo(person: Person, api: Ask) -> None:
    api("POST", "/v1/changes", {"changes": [put("www.signed.test", "192.0.2.1")]})
    api("POST", "/v1/zones/signed.test/dnssec?note=signing", {"order": "on"})
    api("PUT", "/v1/settings/views", {"value": [{"name": "lab", "networks": ["10.9.0.0/16"]}]})
    for screen in ("home", "activity"):
        person.open(screen)
        rows = person.page.locator("article.revision")
        setting, signing = rows.filter(has_text="10.9.0.0/16"), rows.filter(has_text="signing")
        assert not set('{["') & set(setting.inner_text())
        assert setting.get_by_role("button", name="Undo").count() == 1
        assert (signing.count(), signing.get_by_role("button", name="Undo").count()) == (1, 0)
    with person.page.expect_request(lambda request: "automatic=true" in request.url):
        person.page.get_by_label("Show automatic changes").check()


def test_a_value_is_replaced_in_served_and_disabled_records(person: Person, api: Ask) -> None:
    edits = [put("grün.a.test", "192.0.2.90"), put("off.a.test", disabled=["192.0.2.90"])]
    api("POST", "/v1/changes", {"changes": edits})
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("GRÜN")
    person.page.locator("dialog .result", has_text="grün.a.test").wait_for()
    person.page.locator("dialog .big").fill("192.0.2.90")
    person.page.locator("dialog .result", has_text="off.a.test").wait_for()
    person.page.get_by_label("Select all shown").check()
    person.page.get_by_label("Replace the value with").fill("192.0.2.91")
    person.click("Add to pending changes")
    person.click("Publish")
    person.wait_live()
    found = api("GET", "/v1/records?disabled=true&search=192.0.2.9")["rrsets"]
    assert [(each["records"], each.get("disabled")) for each in found] == [
        ([], ["192.0.2.91"]),
        (["192.0.2.91"], None),
    ]
