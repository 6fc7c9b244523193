"""What the web page does when something is in the way: other people, lost nodes, markup."""

import functools
from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 3

SCREENS = (
    "home", "zones", "zones/a.test./records", "zones/a.test./text", "zones/a.test./history",
    "zones/a.test./settings", "activity", "activity/queries", "resolver", "cluster", "access",
    "blocking", "settings",
)  # fmt: skip
COLOR_RULES = ("color-contrast", "link-in-text-block")
"""The rules of axe whose results depend on the colour scheme."""


def test_an_address_is_changed_with_two_clicks_and_taken_back_with_one(person: Person) -> None:
    person.open("zones", "a.test.")
    person.edit("www")
    person.page.get_by_label("IPv4 address").fill("192.0.2.300")
    person.page.wait_for_selector(".editor .problems")
    person.page.get_by_label("IPv4 address").fill("192.0.2.30")
    person.page.wait_for_selector(".editor .problems", state="detached")
    person.click("Publish")
    assert "Live on 3 of 3" in person.wait_live() and person.clicks == 2
    assert person.cluster.values(1, "www.a.test") == ["192.0.2.30"]
    person.open("home")
    person.click("Undo")
    person.cluster.wait_answer(1, "www.a.test", "A", ["192.0.2.1"])


def test_a_record_can_be_changed_again_as_soon_as_it_is_published(person: Person) -> None:
    person.open("zones", "a.test.")
    person.edit("www")
    person.page.get_by_label("IPv4 address").fill("192.0.2.31")
    # From now on, the list is as it was before the change.
    person.page.route("**/rrsets?*", lambda route: route.abort())
    person.click("Publish")
    person.wait_live()
    assert "192.0.2.31" in person.row("www", "A").inner_text()
    person.page.locator(".editor").wait_for(state="detached")
    person.edit("www")
    person.page.get_by_label("IPv4 address").fill("192.0.2.32")
    person.click("Publish")
    person.cluster.wait_answer(1, "www.a.test", "A", ["192.0.2.32"])


def test_the_search_goes_on_where_the_node_has_stopped(person: Person) -> None:
    def stop_early(route: Any) -> None:
        if "after=" in route.request.url:
            route.continue_(url=route.request.url.partition("&after=")[0])
        else:
            route.fulfill(json={"rrsets": [], "next": "here"})

    person.page.route("**/v1/records?*", stop_early)
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("www.a.test")
    person.page.locator("dialog .result", has_text="www.a.test").wait_for()


def test_two_people_see_what_was_theirs_and_yours(
    person: Person, browser: Any, cluster: tuple[Cluster, list[int]]
) -> None:
    other = Person(browser, *cluster, n=1)
    for who, address in ((person, "192.0.2.10"), (other, "192.0.2.20")):
        who.open("zones", "a.test.")
        who.edit("www")
        who.page.get_by_label("IPv4 address").fill(address)
    other.click("Publish")
    other.wait_live()
    person.click("Publish")
    person.page.wait_for_selector(".conflict")
    shown = person.page.locator(".conflict").inner_text()
    assert all(f"192.0.2.{last}" in shown for last in (1, 10, 20))
    person.click("Keep mine")
    person.click("Publish")
    person.wait_live()
    assert person.cluster.values(2, "www.a.test") == ["192.0.2.10"]
    other.context.close()


def test_a_change_is_made_once_although_the_leader_dies_before_it_answers(
    browser: Any, cluster: tuple[Cluster, list[int]]
) -> None:
    running, ports = cluster
    running.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.1")
    leader = int(running.status(0)["leader"])
    person = Person(browser, *cluster, n=(leader + 1) % 3)
    sent = []

    def lose_leader(route: Any) -> None:
        if route.request.post_data_json.get("dry_run"):
            route.continue_()
            return
        sent.append(route.request.headers["idempotency-key"])
        if len(sent) == 1:
            running.down(leader)
        route.continue_()

    person.open("zones", "a.test.")
    person.edit("www")
    person.page.get_by_label("IPv4 address").fill("192.0.2.99")
    person.page.keyboard.press("Enter")
    person.page.get_by_role("button", name="1 pending change").wait_for()
    person.page.route("**/v1/changes", lose_leader)
    person.click("Publish")
    person.wait_live()
    assert len(set(sent)) == 1
    running.restart(leader)
    for n in range(3):
        running.wait_answer(n, "www.a.test", "A", ["192.0.2.99"])
    person.context.close()


def test_markup_in_records_is_text(person: Person) -> None:
    text = "<img src=x onerror=document.title=1>"
    person.cluster.done(0, "REPLACE", "www.a.test", "TXT", f'"{text}"', f'reason="{text}"')
    for screen in ("home", "zones/a.test.", "activity"):
        person.open(screen)
        person.page.get_by_text("onerror").first.wait_for(state="attached")
        assert person.page.title() == "dns-node" and not person.page.locator("img").count()


def test_a_zone_is_suspended_and_its_ttls_are_lowered(person: Person) -> None:
    person.open("zones", "a.test.", "settings")
    person.click("Lower TTLs")
    person.click("Restore TTLs")
    person.click("Suspend zone")
    person.answer()
    person.page.locator("header .badge", has_text="suspended").wait_for()
    person.cluster.wait_rcode(1, "www.a.test", "REFUSED")
    person.click("Resume zone")
    person.cluster.wait_rcode(1, "www.a.test", "NOERROR")


def test_a_deleted_zone_and_its_earlier_records_come_back(person: Person) -> None:
    person.cluster.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.50")
    person.open("zones", "a.test.", "settings")
    person.click("Delete zone")
    person.answer()
    person.click("Deleted zones")
    person.click("Restore a.test.")
    person.page.wait_for_selector(".add")
    person.cluster.wait_answer(1, "www.a.test", "A", ["192.0.2.50"])
    person.click("History")
    # The fixture has changed the address before that.
    earlier = person.page.locator(".revision", has_text="+ www.a.test. 300 IN A 192.0.2.1").first
    person.click(earlier.get_by_role("link", name="Compare with now"))
    person.click("Restore these records")
    asked = person.answer()
    assert "- www.a.test. 300 A 192.0.2.50" in asked and "+ www.a.test. 300 A 192.0.2.1" in asked
    person.wait_live()
    assert person.cluster.values(2, "www.a.test") == ["192.0.2.1"]


def test_an_uploaded_list_reaches_the_resolver_of_every_node(person: Person) -> None:
    person.open("blocking")
    person.upload_list("Ad hosts.txt", b"0.0.0.0 ads.example\n")
    person.page.get_by_role("cell", name="ad-hosts.rpz", exact=True).wait_for()
    for n in range(3):
        policy = functools.partial(person.cluster.say, n, "POLICY")
        eventually(lambda ask=policy: "1 rules" in ask().out, 60, "the list to be followed")


def test_a_login_link_lets_somebody_else_in_as_themselves(person: Person, browser: Any) -> None:
    person.open("access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill("anna")
    person.page.get_by_label("Role").select_option("Viewer")
    person.click("Create with a login link")
    link = person.page.locator("dialog pre").inner_text()
    other = browser.new_page()
    other.goto(link)
    other.get_by_role("button", name="Cancel").click()
    assert not other.context.cookies()
    other.goto(link)
    other.get_by_role("button", name="Log in as anna").click()
    other.get_by_role("button", name="anna", exact=True).wait_for()
    assert not other.get_by_role("button", name="New zone").count()
    # The link works once. Its refusal is shown both with and without a session.
    other.goto(link)
    other.get_by_role("alert").wait_for()
    other.close()
    late = browser.new_page()
    late.goto(link)
    late.get_by_role("button", name="Log in as anna").click()
    late.get_by_role("alert").wait_for()
    late.close()


@pytest.mark.parametrize(("colors", "rules"), [("light", ()), ("dark", COLOR_RULES)])
def test_axe_finds_nothing(
    browser: Any, cluster: tuple[Cluster, list[int]], colors: str, rules: tuple[str, ...]
) -> None:
    cluster[0].done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.1")
    person = Person(browser, *cluster, color_scheme=colors)
    found = {}
    for screen in SCREENS:
        person.open(screen)
        person.wait_loaded()
        found[screen] = person.find_barriers(*rules)
    person.context.close()
    assert not any(found.values()), {name: each for name, each in found.items() if each}


def test_the_first_zone_gets_name_servers_and_a_late_node_is_noticed(person: Person) -> None:
    person.open("zones")
    person.click("New zone")
    person.page.get_by_label("Name", exact=True).fill("first.test")
    person.page.get_by_label("Name servers").fill("ns1.example.net\nns2.example.net")
    person.click("Create")
    person.page.wait_for_selector(".add")
    assert person.cluster.values(2, "first.test", "NS") == ["ns1.example.net.", "ns2.example.net."]
    person.cluster.down(2)
    person.open("zones", "a.test.")
    person.click(person.row("www", "A"))
    person.page.get_by_label("IPv4 address").fill("192.0.2.9")
    person.click("Publish")
    assert "2 of 3" in person.wait_live()
    person.cluster.restart(2)
    eventually(lambda: "3 of 3" in person.wait_live(), 60, "the page to notice")


def test_a_signed_zone_is_loaded_from_its_export_with_its_comments(
    person: Person, tmp_path
) -> None:
    cluster = person.cluster
    cluster.done(0, "ADD", "www.noted.test", "A", "192.0.2.1")
    cluster.done(0, "COMMENT", "www.noted.test", "A", "Zoë’s “shop”; (new")
    export = cluster.done(0, "EXPORT", "noted.test").out
    cluster.done_with_keys(0, "DNSSEC", "noted.test", "on")
    cluster.done(0, "REMOVE", "www.noted.test", "A")
    assert "Zoë" in cluster.done(0, "HISTORY", "noted.test", "1").out
    (tmp_path / "noted.test.zone").write_text(export)
    cluster.done(0, "LOAD", str(tmp_path / "noted.test.zone"), "replace", "wait=all")
    assert "A: Zoë’s “shop”; (new" in cluster.done(1, "SHOW", "www.noted.test").out
    person.open("zones")
    person.page.locator(".zone-row", has_text="noted.test").locator(".signed").wait_for()
