"""Pools on the web page."""

import re
import socket

import pytest

from tests.page.browser import Ask, Person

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
            second.get_by_role("button").wait_for(state="detached")  # One member must remain.
            person.click(f"Resume {FIRST}")
        second.locator(".nodes li", has_text="refused").nth(1).wait_for()
        wait_answer(FIRST)
        assert not person.find_barriers()
        person.click(f"Pause {FIRST}")
        assert SECOND in person.answer()
        wait_answer(SECOND)
        person.click(f"Resume {FIRST}")
        wait_answer(FIRST)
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


def test_replacing_an_address_covers_pools_in_the_same_revision(person: Person, api: Ask) -> None:
    old, new, other = "2001:db8::10", "2001:db8::20", "2001:db8::30"
    page = person.page
    api("PUT", "/v1/pools/web.a.test", {"members": [{"address": old, "weight": 2}]})
    standby = [{"address": other}, {"address": old, "priority": 2}]
    api("PUT", "/v1/pools/standby.a.test", {"members": standby})
    person.cluster.done(0, "ADD", "plain.a.test", "AAAA", old)
    page.get_by_role("link", name="Pools").wait_for()
    before = api("GET", "/v1/status")["revision"]
    page.keyboard.press("/")
    page.locator("dialog .big").fill("2001:0db8:0:0:0:0:0:10")
    page.locator("dialog .result", has_text="plain.a.test").wait_for()
    assert page.locator("dialog .result").count() == 3
    person.click(page.get_by_label("Select all shown"))
    page.get_by_label("Replace the value with").fill(new)
    page.locator("dialog form [role=status]").wait_for()
    person.click("Add to pending changes")
    page.reload()
    person.open("zones", "a.test.")
    web = page.locator(".record-row.changed", has_text="web")
    web.get_by_text(new).wait_for()
    assert old not in web.inner_text()
    page.locator(".record-row.changed", has_text="standby").get_by_title(new).wait_for()
    said = person.publish()
    assert all(re.search(f"{name}.a.test.*{old}", said) for name in ("web", "standby")), said
    assert api("GET", "/v1/status")["revision"] == before + 1
    for name in ("web", "plain"):
        assert person.cluster.values(0, f"{name}.a.test", "AAAA") == [new]
    members = api("GET", "/v1/pools/standby.a.test")["pool"]["members"]
    assert [(each["address"], each["priority"]) for each in members] == [(other, 1), (new, 2)]
