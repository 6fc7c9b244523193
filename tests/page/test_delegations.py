"""The page offers to delegate a new zone from the zone above it."""

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 1

PATH = "/v1/zones/lab.a.test/delegation"


def test_a_new_zone_is_delegated_and_takes_the_records_it_hides(person: Person, api: Ask) -> None:
    page = person.page
    person.cluster.done(0, "ADD:", "db.lab.a.test", "A", "192.0.2.7")
    person.open("zones")
    person.click("New zone")
    page.get_by_label("Name", exact=True).fill("lab.a.test")
    page.get_by_label("Name servers").fill("ns.example.net")
    assert page.get_by_label("Delegate it from a.test.").is_checked()
    assert not person.find_barriers()
    person.click("Create")
    person.row("db", "A").wait_for()
    assert api("GET", PATH)["managed"]

    person.open("zones", "lab.a.test.", "settings")
    person.click("Change it by hand")
    page.get_by_role("button", name="Manage the delegation").wait_for()
    assert not api("GET", PATH)["managed"]
    person.click("Manage the delegation")
    page.get_by_role("button", name="Change it by hand").wait_for()
    assert api("GET", PATH)["managed"]
