"""Reverse records on the web page."""

import pytest

from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

POINTER = "7.113.0.203.in-addr.arpa"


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
    cluster.wait_answer(1, POINTER, "PTR", ["first.reverse.test."])
    assert not person.find_barriers()
    page.get_by_role("switch").click()
    person.click("Remove them")
    cluster.wait_rcode(1, POINTER, "NXDOMAIN")
