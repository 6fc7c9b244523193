"""The check, the delegation and the reverse records of a zone on the web page.

The check of a zone below .test causes no queries.
"""

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

PATH = "/v1/zones/lab.a.test/delegation"
POINTER = "7.113.0.203.in-addr.arpa"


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


def test_a_new_zone_is_delegated_and_takes_the_records_it_hides(person: Person, api: Ask) -> None:
    page = person.page
    person.cluster.done(0, "ADD:", "db.lab.a.test", "A", "192.0.2.7")
    person.open("zones")
    person.click("New zone")
    page.get_by_label("Name", exact=True).fill("lab.a.test")
    page.get_by_label("Name servers").fill("ns.example.net")
    offer = page.get_by_label("Delegate it from a.test.")
    assert not offer.is_checked()  # The accounts of a.test would follow the records.
    offer.check()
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


def test_reverse_records_are_turned_on_explained_and_turned_off(person: Person) -> None:
    cluster, page = person.cluster, person.page
    for name in "first", "second":
        cluster.done(0, "ADD", f"{name}.reverse.test", "A", "203.0.113.7")
    person.open("zones", "reverse.test.", "settings")
    page.get_by_role("switch").click()
    person.click("Create the reverse zone")
    page.get_by_label("Name servers").fill("ns.example.net")
    person.click("Create")
    person.row("7", "PTR").wait_for()
    page.go_back()
    page.locator(".card dd", has_text="second.reverse.test.").wait_for()
    cluster.wait_answer(0, POINTER, "PTR", ["first.reverse.test."])
    assert not person.find_barriers()
    page.get_by_role("switch").click()
    person.click("Remove them")
    cluster.wait_rcode(0, POINTER, "NXDOMAIN")
