"""The list of scheduled changes."""

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def test_a_scheduled_change_is_listed_and_can_be_cancelled(person: Person, api: Ask) -> None:
    api("PUT", "/v1/rrsets/brief.a.test/A?duration_s=86400", {"records": ["192.0.2.83"]})
    person.open("activity")
    row = person.page.locator(".entry-table tr").filter(has_text="192.0.2.83")
    row.wait_for()
    assert not person.find_barriers()
    person.choose("Cancel this change", row)
    person.answer()
    row.wait_for(state="detached")
    assert api("GET", "/v1/scheduled-changes")["changes"] == []
