"""The daily jobs on a small phone, in another time zone than the node's, without a query log."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person
from tests.page.test_home import cluster, upstream, wait_blocked

__all__ = ["cluster", "upstream"]

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

ZONE = ZoneInfo("Asia/Kathmandu")
PHONE, LAPTOP = {"width": 390, "height": 664}, {"width": 1280, "height": 600}
CHILD, GUEST = "127.0.1.1", "127.0.2.1"
SHOP, GAMES, TITLE = "shop.example.net", "games.example.net", "Few <b>ads</b>"


@pytest.fixture(scope="module")
def admin(browser: Any, cluster: tuple[Cluster, list[int]]) -> Iterator[Person]:
    found = Person(browser, *cluster, timezone_id=ZONE.key, viewport=PHONE, has_touch=True)
    yield found
    found.context.close()


@pytest.fixture(scope="module")
def household(admin: Person, api: Ask, tmp_path_factory: pytest.TempPathFactory) -> None:
    """A well-known list, a list that raises an alarm, and 200 devices with a rule each."""
    source = tmp_path_factory.mktemp("lists") / "ads.txt"
    source.write_text(f"||{SHOP}^\n")
    known = api("GET", "/v1/blocking/catalog")["lists"][0]
    catalog = {"lists": [known | {"url": source.as_uri(), "title": TITLE}]}
    admin.context.route("**/v1/blocking/catalog", lambda route: route.fulfill(json=catalog))
    devices = [{"name": f"Tablet {n}", "addresses": [f"127.0.1.{n}"]} for n in range(1, 201)]
    rules = [{"device": each["name"], "blocked_names": [GAMES]} for each in devices]
    api("PUT", "/v1/settings/devices", {"value": devices})
    api("PUT", "/v1/settings/device_rules", {"value": rules})
    lists = [source.as_uri(), source.with_name("missing.txt").as_uri()]
    api("PUT", "/v1/settings/recursion.policy.block_lists", {"value": lists})
    wait_blocked(admin, SHOP, {GUEST: True})


def assert_on_screen(element: Any) -> None:
    from playwright.sync_api import expect

    expect(element).to_be_in_viewport(ratio=0.98, timeout=20_000)


def tap(person: Person, label: str, within: str = "main") -> None:
    """Tap a button that can be seen without scrolling."""
    button = person.page.locator(within).get_by_role("button", name=label).first
    assert_on_screen(button)
    button.tap()


def test_a_node_that_blocks_nothing_has_figures_but_no_pause(admin: Person) -> None:
    admin.click(admin.page.locator(".home > button").last)
    admin.page.locator(".setup").wait_for()
    assert_on_screen(admin.page.locator(".figures"))
    assert not admin.page.get_by_role("button", name="Pause").count()


def test_allowing_the_only_blocked_name_can_be_undone(person: Person, api: Ask) -> None:
    name = "only.example.net"
    api("POST", "/v1/blocking/block", {"names": [name]})
    wait_blocked(person, name, {GUEST: True})
    for label in ("Allow a site", name, "Always allow"):
        tap(person, label)
    wait_blocked(person, name, {GUEST: False})
    assert not person.find_barriers()
    tap(person, "Undo", within="dialog")
    wait_blocked(person, name, {GUEST: True})


@pytest.mark.usefixtures("household")
def test_home_begins_with_the_figures_and_a_pause_that_keeps_own_rules(
    person: Person, api: Ask
) -> None:
    page = person.page
    page.locator(".alarms").wait_for()
    page.locator(".family").wait_for()
    for size in (LAPTOP, PHONE):
        page.set_viewport_size(size)
        assert_on_screen(page.locator(".figures"))
    tap(person, "Pause")
    assert_on_screen(page.get_by_role("timer"))
    assert_on_screen(page.locator(".figures"))
    wait_blocked(person, SHOP, {GUEST: False})
    wait_blocked(person, GAMES, {CHILD: True})
    end = datetime.fromisoformat(api("GET", "/v1/blocking")["everybody"]["paused_until"])
    for part in (".daily-jobs", ".revision .sentence"):
        page.locator(part, has_text=f"{end.astimezone(ZONE):%H:%M}").wait_for()
    page.locator(".revision", has_text=TITLE).wait_for()
    tap(person, "Resume")
    wait_blocked(person, SHOP, {GUEST: True})


@pytest.mark.usefixtures("household")
@pytest.mark.parametrize(("name", "client"), [(f"cdn.{SHOP}", GUEST), (f"www.{GAMES}", CHILD)])
def test_a_site_is_allowed_in_three_taps_and_undone(person: Person, name: str, client: str) -> None:
    wait_blocked(person, name, {client: True})
    for label in ("Allow a site", name, "Always allow"):
        tap(person, label)
    wait_blocked(person, name, {client: False})
    tap(person, "Undo", within="dialog")
    wait_blocked(person, name, {client: True})


@pytest.mark.usefixtures("household")
def test_a_foreign_schedule_names_its_zone_and_records_stay_as_typed(
    person: Person, api: Ask
) -> None:
    start, end = (datetime.now(UTC) + timedelta(hours=hours) for hours in (-1, 2))
    bedtime = {"from": f"{start:%H:%M}", "to": f"{end:%H:%M}", "block_all": True}
    api("POST", "/v1/blocking/schedule?device=Tablet+2", {"add": [bedtime], "time_zone": "UTC"})
    typed = "until 2020-01-31T18:00:00Z"
    person.cluster.done(0, f'ADD note.a.test TXT "{typed}"')
    for text in (typed, f"{end:%H:%M} (UTC)"):
        person.page.locator(".revision", has_text=text).wait_for()
    person.open("blocking?device=Tablet+2")
    person.page.locator(".blocking-state", has_text=f"{end.astimezone(ZONE):%H:%M}").wait_for()


@pytest.mark.usefixtures("household")
def test_without_top_lists_the_query_log_takes_three_taps_too(person: Person, api: Ask) -> None:
    def recent_clients() -> set[str]:
        found = api("GET", "/v1/statistics/blocks")
        return {each["address"] for each in found["blocks"]}

    api("PUT", "/v1/settings/logging.keep_queries", {"value": True})
    wait_blocked(person, SHOP, {CHILD: True, GUEST: True})
    api("PUT", "/v1/settings/logging.ignored_clients", {"value": [GUEST]})
    eventually(lambda: recent_clients() == {CHILD}, 20, "the ignored client to be left out")
    api("PUT", "/v1/settings/logging.top_lists", {"value": False})
    eventually(lambda: not recent_clients(), 20, "the names to be deleted")

    def is_logged() -> bool:
        wait_blocked(person, SHOP, {CHILD: True})
        return bool(api("GET", "/v1/queries?stored=true")["queries"])

    eventually(is_logged, 20, "the query in the log")
    tap(person, "Allow a site")
    tap(person, SHOP)
    person.page.locator(".opened .warning", has_text=TITLE).wait_for()
    assert "file:" not in person.page.locator(".opened").text_content()
    tap(person, "Always allow for everybody")
    wait_blocked(person, SHOP, {CHILD: False})
    assert_on_screen(person.page.get_by_role("button", name="Undo"))


@pytest.mark.usefixtures("household")
def test_the_page_can_stop_recording_clients(person: Person, api: Ask) -> None:
    api("PUT", "/v1/settings/logging.keep_queries", {"value": True})
    page = person.page
    page.evaluate("location.hash = '#/activity/queries'")
    page.get_by_role("checkbox", name="who asked").click()
    page.get_by_role("dialog").get_by_role("button", name="delete").click()
    page.locator(".privacy-note").wait_for()

    def is_logged() -> bool:
        wait_blocked(person, GAMES, {CHILD: True})
        return page.locator("button.query-row", has_text=GAMES).count() > 0

    eventually(is_logged, 20, "the query on the page")
    page.locator("button.query-row", has_text=GAMES).first.click()
    page.locator(".opened").wait_for()
    assert CHILD not in page.locator(".queries").inner_text()
    page.get_by_role("checkbox", name="who asked").click()
    page.locator(".privacy-note").wait_for(state="detached")
