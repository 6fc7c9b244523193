"""An expired secondary zone stays expired, whatever a node has lost or missed."""

import re
import shutil
from contextlib import suppress

import dns.exception
import dns.rcode
import pytest

from tests.driver.lone_node import COPY, DAY_S, Primary, on_lone_node
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import always, eventually
from tests.simulator.namespace import FOLDER
from tests.simulator.running import simulation

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


def rcode(cluster, n):
    with suppress(OSError, dns.exception.Timeout):
        return cluster.ask(n, COPY, "SOA", timeout_s=0.1).rcode()
    return None


def with_expired_zone(site):
    site.cluster.stop()
    primary, cluster = Primary("203.0.113.11"), Cluster(FOLDER / "three").start_all(zones=False)
    cluster.done(0, f"ZONE add-secondary {COPY} {primary.address}")
    for n in cluster.ports:
        cluster.wait_answer(n, COPY, "SOA", None, 30)
    always(lambda: rcode(cluster, 2) == dns.rcode.NOERROR, 15, "the zone is served")
    primary.is_down = True
    simulation().skip(400 * DAY_S)
    for n in cluster.ports:
        eventually(lambda n=n: rcode(cluster, n) == dns.rcode.SERVFAIL, 60, "the expiry")
    return primary, cluster


@on_lone_node
def test_a_node_that_joins_never_serves_an_expired_zone(site):
    primary, cluster = with_expired_zone(site)
    cluster.down(2)
    shutil.rmtree(cluster.data_dir(2))
    eventually(lambda: cluster.status(0)["leader"] in ("0", "1"), 30, "a leader")
    token = re.search("[0-9a-f]{64}", cluster.done_with_keys(0, "MEMBER add").out)[0]
    cluster.variables[2] = {"DNS_NODE_JOIN_TOKEN": token}
    cluster.start(2, "--join", f"127.0.0.1:{cluster.raft_ports[0]}", zones=[])
    always(lambda: rcode(cluster, 2) != dns.rcode.NOERROR, 40, "the zone is not served")
    assert rcode(cluster, 2) == dns.rcode.SERVFAIL

    primary.is_down = False
    cluster.done(int(cluster.status(0)["leader"]), f"RETRANSFER {COPY}")
    cluster.wait_answer(2, COPY, "SOA", None, 60)


@on_lone_node
def test_a_zone_stays_expired_when_all_nodes_lose_their_saved_states(site):
    _, cluster = with_expired_zone(site)
    for n in cluster.ports:
        shutil.rmtree(cluster.data_dir(n) / "copies")
        (cluster.data_dir(n) / "expired-zones").unlink()
    always(lambda: cluster.status(0), 5, "the node runs")
    for n in cluster.ports:
        (cluster.data_dir(n) / "expired-zones").unlink()
        cluster.restart_hard(n)
    for n in cluster.ports:
        eventually(lambda n=n: rcode(cluster, n) == dns.rcode.SERVFAIL, 20, "the expiry")


@on_lone_node
def test_expiry_is_an_alarm_of_its_own_and_undo_does_not_end_it(site):
    site.follow_primary().is_down = True
    cluster = site.cluster
    always(lambda: rcode(cluster, 0) == dns.rcode.NOERROR, 3, "the zone is served")
    simulation().skip(400 * DAY_S)
    for line in f"ZONE remove {COPY} force", f"ZONE primaries {COPY} none", None:
        eventually(lambda: "copies expired" in dict(site.alarms()), 30, "the alarm")
        cluster.wait_rcode(0, COPY, "SERVFAIL")
        if line:
            revision = site.do(line)
            eventually(
                lambda: "copies expired" not in dict(site.alarms()), 30, "the end of the alarm"
            )
            site.do(f"UNDO {revision}")
