"""Home fits what the node does, and each screen leads to its guide."""

import re
import shlex
import subprocess
from typing import Any

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person
from tests.test_documents import anchors_of

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

SCREENS = (
    "home", "zones", "zones/a.test.", "zones/a.test./text", "zones/a.test./dnssec",
    "zones/a.test./check", "zones/a.test./settings", "views", "pools", "activity",
    "activity/queries", "blocking", "resolver", "cluster", "access", "settings",
)  # fmt: skip


@pytest.mark.needs("dig")
def test_a_node_without_queries_offers_one_and_then_counts_it(person: Person, api: Ask) -> None:
    page = person.page
    quiet = api("GET", "/v1/statistics")
    quiet["history"]["sum"]["queries"] = 0
    page.route("**/v1/statistics?*", lambda route: route.fulfill(json=quiet))
    page.reload()
    command = page.locator(".first-query pre", has_text="a.test").inner_text()
    assert not page.get_by_role("group", name="Queries").count()
    assert not person.find_barriers()
    reply = subprocess.run(shlex.split(command), capture_output=True, text=True, check=True)
    assert "NOERROR" in reply.stdout and " aa" in reply.stdout

    def counts() -> list[int]:
        points = api("GET", "/v1/statistics")["history"]["points"]
        return [point["counts"]["results"]["noerror"] for point in points if point["counts"]]

    eventually(lambda: any(counts()), 30, "the query to be counted")
    page.unroute_all(behavior="wait")
    page.goto("about:blank")  # Otherwise the next response could be one to the old page's polling.
    with page.expect_response("**/v1/statistics?*") as shown:
        person.open()
    points = shown.value.json()["history"]["points"]
    plot = page.get_by_role("group", name="Queries")
    for point in reversed(points):
        plot.press("ArrowLeft")
        if answered := point["counts"] and point["counts"]["results"]["noerror"]:
            break
    assert plot.locator(".readout .noerror b").inner_text() == str(answered)
    scale = page.locator(".graph", has=plot).locator(".scale small").all_inner_texts()
    assert all(number.isdigit() for number in scale)
    assert not page.get_by_role("group", name=re.compile("Blocked|Cache")).count()
    assert not person.find_barriers()


def test_home_lists_the_zones_that_changed_last_without_reading_all(person: Person) -> None:
    page, requests = person.page, []
    for letter in "bcdefgzy":
        person.cluster.done(0, "REPLACE", f"www.{letter}.test", "A", "192.0.2.1")
    person.cluster.done(0, "ZONE", "drop", "y.test")
    page.route(
        "**/v1/zones?*", lambda route: (requests.append(route.request.url), route.continue_())
    )
    page.reload()
    rows = page.locator(".recent-zones > div")
    rows.first.filter(has_text="z.test").wait_for()
    assert rows.count() < 8 and not rows.filter(has_text="y.test").count()
    person.cluster.done(0, "ADD", "www.c.test", "A", "192.0.2.2", "reason=moved")
    rows.first.filter(has_text="c.test").filter(has_text="moved").wait_for()
    # Any other order than by name makes the node read all zones.
    assert requests and not any("sort=" in url for url in requests)
    page.set_viewport_size({"width": 320, "height": 568})
    assert page.locator("html").evaluate("it => it.scrollWidth <= it.clientWidth")
    assert page.locator("main").evaluate("it => it.scrollWidth <= it.clientWidth")
    person.click(rows.first.get_by_role("link").first)
    page.get_by_role("heading", name="c.test").wait_for()


def test_a_viewer_sees_the_zones_and_is_offered_no_change(
    person: Person, browser: Any, cluster: tuple[Cluster, list[int]]
) -> None:
    person.cluster.done(0, "ACCOUNT", "add", "watcher", "allow", "read")
    viewer, refused = Person(browser, *cluster, account="watcher"), []
    viewer.page.on("response", lambda reply: reply.status == 403 and refused.append(reply.url))
    viewer.page.reload()
    viewer.page.locator(".recent-zones").wait_for()
    viewer.wait_loaded()
    assert not viewer.page.get_by_role("button", name=re.compile("Undo|backup|setup")).count()
    viewer.page.evaluate("location.hash = '#/activity/queries'")
    viewer.page.get_by_role("heading", name="Activity").wait_for()
    viewer.wait_loaded()
    assert not viewer.page.get_by_role("link", name="Queries", exact=True).count()
    assert not refused
    viewer.context.close()


def test_each_screen_links_to_a_guide_of_its_own(person: Person) -> None:
    link = person.page.get_by_role("link", name="Help")
    address = ""
    for screen in SCREENS[::-1]:
        person.open(screen)
        address = link.and_(person.page.locator(f'a:not([href="{address}"])')).get_attribute("href")
        name, _, anchor = address.removeprefix("manual/").partition("#")
        source = (ROOT / "docs" / name).with_suffix(".md")
        assert address.startswith("manual/") and name.endswith(".html") and source.exists(), screen
        assert not anchor or anchor in anchors_of(source), screen
