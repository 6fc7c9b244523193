"""The check of a zone on the web page. A zone below .test causes no queries."""

import pytest

from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 1


def test_a_mistake_is_shown_at_the_zone_until_it_is_corrected(person: Person) -> None:
    person.cluster.done(0, "ADD", "a.test", "300", "MX", "10", "mail.a.test.")
    person.open("zones", "a.test.", "check")
    error = person.page.locator("li:has([data-severity=error])", has_text="mail.a.test")
    error.wait_for()
    assert not person.find_barriers()
    error.get_by_role("button", name="Acknowledge").click()
    error.wait_for(state="detached")
    person.click("Withdraw")
    error.wait_for()
    person.cluster.done(0, "ADD", "mail.a.test", "300", "A", "192.0.2.25")
    person.click("Check again")
    error.wait_for(state="detached")
    person.page.locator("[data-severity=unchecked]").wait_for()
    assert not error.count()
