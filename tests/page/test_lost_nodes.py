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
    lead = page.get_by_role("menuitem", name="Make leader")
    person.click("Actions for Node 2")
    lead.wait_for()
    page.locator(".availability:not(.reduced, .stopped)").wait_for()

    cluster.down(2)
    page.locator(".availability.reduced").wait_for()
    assert page.get_by_role("menuitem").all_inner_texts() == ["Remove"]
    page.keyboard.press("Escape")
    person.click("Actions for Node 1")
    lead.wait_for()
    cluster.done(0, "ADD", "www.a.test", "A", "192.0.2.2")

    cluster.down(1)
    page.locator(".availability.stopped").wait_for()
    lead.wait_for(state="detached")
    assert not person.find_barriers()
