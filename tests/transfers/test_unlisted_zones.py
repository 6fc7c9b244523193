"""Secondary zones whose entries come and go, in whole clusters."""

import json

import pytest

from tests.driver.lone_node import COPY, DAY_S, Primary, on_lone_node
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import always, eventually
from tests.simulator.namespace import FOLDER
from tests.simulator.running import simulation

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


def serials(cluster):
    """Return the serials of the zone on all nodes; None for a node that does not serve it."""
    answers = (cluster.ask(n, COPY, "SOA").answer for n in cluster.processes)
    return {answer[0][0].serial if answer else None for answer in answers}


@on_lone_node
def test_an_unlisted_zone_returns_with_its_entry_and_is_promoted_without_a_gap(site):
    primary, cluster = site.follow_primary(), site.cluster
    assert "ZONE primaries" in cluster.done(0, f"SETTINGS transfers.secondaries remove {COPY}").out
    eventually(lambda: serials(cluster) == {None}, 5, "the suspension")
    primary.is_down = True
    site.do(f"ZONE add-secondary {COPY} {primary.address}")
    eventually(lambda: serials(cluster) == {primary.serial}, 5, "the stored version")
    site.do(f"ZONE primaries {COPY} none", f"ADD: www.{COPY} A 192.0.2.1")
    always(lambda: cluster.values(0, f"www.{COPY}") == ["192.0.2.1"], 3, "the zone is served")
    assert COPY not in cluster.done(0, "SETTINGS transfers.secondaries").out


class OwnFiles(Cluster):
    def config_file_of(self, n):
        return self.folder / "own.json" if n == 0 else self.config_file

    def list_on_first_node(self, *entries):
        own = self.config | {"transfers": {"secondaries": entries}}
        self.config_file_of(0).write_text(json.dumps(own))


@on_lone_node
def test_an_entry_in_the_file_of_one_node_counts_whichever_node_leads(site):
    site.cluster.stop()
    primary, cluster = Primary("203.0.113.11"), OwnFiles(FOLDER / "three")
    cluster.list_on_first_node({"zone": COPY, "primaries": [primary.address]})
    cluster.start_all(zones=False)
    cluster.done(1, "ZONE add-secondary other.example 203.0.113.12 force")
    cluster.done(0, f"RETRANSFER {COPY}")
    cluster.say(1, "MOVE-LEADER 1")
    assert cluster.status(1)["leader"] == "1"
    eventually(lambda: serials(cluster) == {7}, 60, "the first transfer")
    cluster.down(0)
    always(lambda: serials(cluster) == {7}, 12, "the zone is served")
    cluster.start(0, zones=[])
    cluster.wait_ready(0)
    primary.serial = 8
    simulation().skip(4 * DAY_S)
    eventually(lambda: serials(cluster) == {8}, 60, "the refresh")
    cluster.list_on_first_node()
    cluster.done(0, "RELOAD")
    eventually(lambda: serials(cluster) == {None}, 60, "the suspension")
