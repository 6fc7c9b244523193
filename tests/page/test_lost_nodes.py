"""The screen Cluster while nodes fail."""

import pytest

from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

NODES = 3


def test_cluster_says_whether_changes_work_and_offers_only_live_leaders(person: Person) -> None:
    page, cluster = person.page, person.cluster
    if cluster.document(0, "STATUS")["leader"] != "0":
        cluster.done(0, "MOVE-LEADER", "0")
    person.open("cluster")
    page.get_by_role("button", name="Make leader 2").wait_for()
    page.locator(".availability:not(.reduced, .stopped)").wait_for()

    cluster.down(2)
    page.locator(".availability.reduced").wait_for()
    assert not page.get_by_role("button", name="Make leader 2").count()
    assert page.get_by_role("button", name="Make leader 1").count()
    cluster.done(0, "ADD", "www.a.test", "A", "192.0.2.2")

    cluster.down(1)
    page.locator(".availability.stopped").wait_for()
    page.get_by_role("button", name="Make leader").wait_for(state="detached")
    assert not person.find_barriers()
