"""Pools on the web page."""

import socket

import pytest

from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 2

FIRST, SECOND = "127.0.4.1", "127.0.4.2"


def test_a_pool_is_made_watched_paused_edited_and_removed(person: Person) -> None:
    def wait_answer(*addresses: str) -> None:
        person.cluster.wait_answer(1, "shop.a.test", "A", list(addresses), 30)

    for address in (FIRST, SECOND):
        person.cluster.done(0, "ADD", "shop.a.test", "300", "A", address)
    page = person.page
    first, second = (page.locator(".member-row", has_text=each) for each in (FIRST, SECOND))
    with socket.create_server((FIRST, 0), backlog=1000) as server:
        port = server.getsockname()[1]
        with socket.create_server((SECOND, port), backlog=1000):
            person.open("zones", "a.test.")
            person.click(person.row("shop", "A"))
            person.click("Make a pool")
            page.get_by_label("Port").fill(str(port))
            page.get_by_label("Interval").fill("1")
            assert not person.find_barriers()
            person.click("Publish")
            assert person.clicks == 3
            first.locator(".nodes .come").nth(1).wait_for()
            person.click(f"Pause {FIRST}")
            wait_answer(SECOND)
            person.click(f"Resume {FIRST}")
        second.locator(".nodes li", has_text="refused").nth(1).wait_for()
        wait_answer(FIRST)
        assert not person.find_barriers()
        person.click("Pause shop.a.test.")
        page.get_by_role("button", name="Resume shop.a.test.").wait_for()
    person.open("zones", "a.test.")
    person.click(person.row("shop", "A"))
    person.choose("Edit", "shop.a.test.")
    page.get_by_label("Weight").first.fill("heavy")
    person.click("Publish")
    page.wait_for_selector("dialog [aria-invalid=true]")
    page.get_by_label("Weight").first.fill("3")
    person.click("Publish")
    first.get_by_text("weight 3").wait_for()
    person.choose("Remove", "shop.a.test.")
    assert FIRST in person.answer()
    first.wait_for(state="detached")
    person.open("home")
    person.click("Undo")
    person.click("Pools")
    first.get_by_text("weight 3").wait_for()
