"""Screens follow the node's present state, and a message goes with the next change."""

import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.page.browser import Ask, Person
from tests.page.test_family import check_layout

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Cluster, list[int]]]:
    """One node whose upstreams are a setting of the cluster. No test asks it to resolve a name."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    ports = free_ports(1)
    settings = {"access": {"recursion": ["127.0.0.1"]}, "recursion": {"fallback": False}}
    http = {0: {"http_loc": f"127.0.0.1:{ports[0]}"}}
    cluster = Cluster(tmp_path_factory.mktemp("state"), 1, settings=settings, node_settings=http)
    try:
        yield cluster.start_all(zones=False), ports
    finally:
        cluster.stop()


def check_both_widths(person: Person) -> None:
    for width in (390, 1280):
        person.page.set_viewport_size({"width": width, "height": 800})
        check_layout(person)


def add_local_name(person: Person, name: str, value: str) -> None:
    person.click("Add local name")
    dialog = person.page.get_by_role("dialog")
    dialog.locator("[name=name]").fill(name)
    dialog.get_by_label("Value").fill(value)
    person.click(dialog.get_by_role("button", name="Save"))
    dialog.wait_for(state="detached")


def test_the_lack_of_upstreams_is_shown_until_one_is_saved(person: Person) -> None:
    page = person.page
    condition, bar = page.locator("main .cautions"), page.locator(".tray.result")
    person.open("resolver")
    page.get_by_label("How names are resolved").select_option("forwarding")
    person.click("Save")
    bar.wait_for()
    condition.wait_for()
    check_both_widths(person)
    page.locator("[name=upstreams]").fill("127.0.0.1:9")
    person.click("Save")
    condition.wait_for(state="detached")
    assert not bar.count()


def test_a_warning_goes_with_the_next_change(person: Person) -> None:
    bar = person.page.locator(".tray.result")
    person.open("resolver")
    add_local_name(person, "one.lan", "first")
    assert "first" in bar.inner_text()
    add_local_name(person, "two.lan", "second")
    assert "second" in bar.inner_text() and "first" not in bar.inner_text()
    add_local_name(person, "three.lan", "10.0.0.3")
    assert not bar.count()


def test_a_setting_without_effect_is_marked_as_long_as_it_has_none(
    person: Person, api: Ask
) -> None:
    page, path = person.page, "/v1/settings/recursion.cache.ttl_min_s"
    warning = page.locator(".setting .cautions")
    person.open("settings")
    person.wait_loaded()
    api("PUT", "/v1/settings/recursion.cache.ttl_max_s", {"value": 60})
    api("PUT", path, {"value": 120})
    page.locator(".setting:has(.cautions)", has_text="recursion.cache.ttl_min_s").wait_for()
    assert page.get_by_label("recursion.cache.ttl_min_s").input_value() == "120"
    api("PUT", path, {"value": None})
    warning.wait_for(state="detached")


def test_a_rule_for_a_missing_zone_is_marked_until_the_zone_exists(
    person: Person, api: Ask
) -> None:
    person.open("access")
    person.wait_loaded()
    api("PUT", "/v1/accounts/early", {"rules": ["allow read on later.example"]})
    warning = person.page.locator("tr", has_text="early").locator(".cautions")
    warning.wait_for()
    check_both_widths(person)
    person.cluster.done(0, "ADD", "www.later.example", "A", "192.0.2.1")
    warning.wait_for(state="detached")


def test_lists_follow_the_console_and_a_form_keeps_what_was_typed(person: Person, api: Ask) -> None:
    page = person.page
    person.open("resolver")
    page.get_by_label("How names are resolved").select_option("forwarding")
    typed = page.locator("[name=upstreams]")
    typed.fill("127.0.0.77")
    api("PUT", "/v1/settings/recursion.reserve_upstreams", {"value": ["127.0.0.78"]})
    person.cluster.done(0, "ROUTE add corp.example 127.0.0.79")
    person.cluster.done(0, "LOCAL add printer.lan 10.0.0.7")
    for text in ("corp.example", "printer.lan"):
        page.locator("tr", has_text=text).wait_for()
    assert typed.input_value() == "127.0.0.77"

    person.open("zones")
    person.click("Deleted zones")
    person.wait_loaded()
    person.cluster.done(0, "ADD", "www.gone.example", "A", "192.0.2.1")
    api("DELETE", "/v1/zones/gone.example?force=true")
    page.locator(".deleted-row", has_text="gone.example").wait_for()


def test_an_account_without_events_sees_changes_too(
    person: Person, api: Ask, browser: Any, cluster: Any
) -> None:
    api("PUT", "/v1/accounts/clerk", {"rules": ["allow accounts"]})
    clerk = Person(browser, *cluster, account="clerk")
    clerk.page.locator("tr", has_text="loader").first.wait_for()
    api("PUT", "/v1/accounts/newcomer", {"rules": ["allow read"]})
    clerk.page.locator("tr", has_text="newcomer").wait_for()
    assert not clerk.faults
    clerk.context.close()


@pytest.mark.parametrize("is_reply_faster", [False, True])
def test_a_double_click_undoes_once(person: Person, is_reply_faster: bool) -> None:
    page, sent = person.page, []
    address = f"192.0.2.{70 + is_reply_faster}"
    person.cluster.done(0, "ADD", "twice.a.test", "A", address)
    person.open("activity")
    undo = page.locator(".revision", has_text=address).get_by_role("button", name="Undo")
    undo.hover()
    page.on("request", note := lambda request: sent.append(request.url))
    for click_count in (1, 2):
        page.mouse.down(click_count=click_count)
        page.mouse.up(click_count=click_count)
        if is_reply_faster or click_count == 2:
            page.locator(".revision", has_text=address).nth(1).wait_for()
    page.evaluate("fetch('/health/write')")
    page.remove_listener("request", note)
    assert len([url for url in sent if "/undo?dry_run" in url]) == 1
    assert not page.get_by_role("alert").count()


def test_only_a_server_that_has_answered_is_up_to_date(person: Person) -> None:
    page = person.page
    backend = {"type": "bind", "host": "127.0.0.1", "node": "0"}
    backends = [backend | {"name": "silent", "pending": None}]
    backends.append(backend | {"name": "fed", "pending": 0})
    members = [{"id": "unseen", "role": "voter", "address": "127.0.0.1:1", "connected": None}]
    page.route("**/v1/backends", lambda route: route.fulfill(json={"backends": backends}))
    page.route("**/v1/members", lambda route: route.fulfill(json={"members": members}))
    person.open("cluster")
    current = page.locator("tr", has_text="up to date")
    current.filter(has_text="fed").wait_for()
    page.locator("tr", has_text="unseen").wait_for()
    assert current.count() == 1
    page.route("**/v1/backends", lambda route: route.abort())
    current.wait_for(state="detached")
