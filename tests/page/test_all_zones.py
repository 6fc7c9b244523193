"""Questions about all zones, and a team that may see only its own names."""

from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def test_a_network_is_searched_and_a_dangling_record_is_opened(person: Person) -> None:
    person.cluster.done(0, "ADD:", "b.test", "MX", "10", "gone.a.test.")
    person.open("zones")
    person.page.locator(".zone-row", has_text="a.test").get_by_text("≈").wait_for()
    person.click("Dangling records")
    person.click(person.page.locator("dialog .result", has_text="gone.a.test"))
    person.page.locator(".record-row", has_text="gone.a.test").wait_for()
    person.click(person.page.locator(".bar .search"))
    person.page.locator("dialog .big").fill("192.0.2.0/24")
    person.page.locator("dialog .result", has_text="www.a.test").wait_for()


def test_a_team_sees_and_edits_its_own_names(
    browser: Any, cluster: tuple[Cluster, list[int]], api: Ask
) -> None:
    for name in ("secret.acme.test", "api.pay.acme.test"):
        cluster[0].done(0, "ADD:", name, "A", "192.0.2.8")
    rule = "allow read, update on acme.test names *.pay.acme.test"
    cluster[0].done(0, "ACCOUNT", "add", "pay", rule)
    team = Person(browser, *cluster, account="pay")
    team.edit("api.pay").locator(":focus").fill("192.0.2.9")
    team.page.keyboard.press("Enter")
    team.add("db.pay", "192.0.2.10")
    team.row("db.pay", "A").wait_for()
    team.click("Publish")
    team.wait_live()
    for name, address in (("api", "192.0.2.9"), ("db", "192.0.2.10")):
        assert api("GET", f"/v1/rrsets/{name}.pay.acme.test/A")["records"] == [address]
    assert team.page.locator(".record-row").count() == 2
    assert not team.page.locator(".problems").count()
    team.click("History")
    team.page.locator("main").get_by_text("db.pay").first.wait_for()
    assert "secret" not in team.page.locator("body").inner_text() and not team.faults
    team.context.close()
