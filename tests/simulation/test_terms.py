"""Voters whose terms are far apart, as after a time with wrong clocks."""

import pytest

from dns_node.cluster.operations.key_values import PutKey

pytestmark = pytest.mark.long
DAY_MS = 86_400_000


@pytest.mark.parametrize("is_gone", [False, True])
def test_a_voter_in_a_late_term_that_can_not_lead_keeps_nobody_from_leading(new_cluster, is_gone):
    cluster = new_cluster(3)
    cluster.form()
    leader = cluster.elect()
    cluster.run_until(cluster.is_equal)
    late, other = (node for node in cluster.nodes if node != leader)
    before = cluster.replicas[late].status().term
    # It stands for election while the clocks are wrong, and nobody hears it.
    cluster.skip_pre_votes(late)
    cluster.cut(late, other)
    cluster.connect(late, other)
    for host in cluster.hosts.values():
        host.clock_ms = DAY_MS
    cluster.run(2.0)
    cluster.pause(other, 5.0)
    cluster.crash(leader)
    cluster.network.blocked[late, other] = cluster.now_s
    cluster.run(2.5)
    assert cluster.replicas[late].status().term > before + 80_000
    cluster.crash(late)
    for host in cluster.hosts.values():
        host.clock_ms = 0
    cluster.run(20.0)  # Until the wrong times are forgotten.
    cluster.boot(leader)
    cluster.do(cluster.elect(), PutKey("one", "1"))
    cluster.run_until(cluster.is_equal)
    for node in (leader, other):
        cluster.crash(node)
    for node in cluster.nodes:
        cluster.boot(node)
    cluster.heal()
    if is_gone:
        cluster.run(0.5)
        cluster.crash(late)
    cluster.do(cluster.elect(), PutKey("two", "2"))
    cluster.run_until(cluster.is_equal)
