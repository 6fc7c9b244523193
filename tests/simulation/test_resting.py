"""A cluster in which nothing happens sleeps, and reacts as soon as one that is busy."""

from itertools import pairwise

import pytest

from dns_node.cluster.replication.raft import ELECTION_MAX_S
from tests.simulation import costs


def rested(new_cluster, count):
    """Return a cluster that has had nothing to do for some seconds, and its leader."""
    cluster = new_cluster(count)
    leader = cluster.elect()
    cluster.run(5)
    return cluster, leader


@pytest.mark.parametrize(("count", "wake_ups_max"), [(1, 1), (3, 2)])
def test_a_node_at_rest_wakes_up_only_for_heartbeats(new_cluster, count, wake_ups_max):
    cluster, _ = rested(new_cluster, count)
    times = {node: set() for node in cluster.hosts}
    for _ in range(1000):
        cluster.turn(0.01)
        for node, host in cluster.hosts.items():
            times[node] |= {round(call.getTime(), 2) for call in host.reactor.getDelayedCalls()}
    assert max(map(len, times.values())) <= 10 * wake_ups_max + 2


def test_members_at_rest_hear_of_each_other_every_second(new_cluster):
    cluster, leader = rested(new_cluster, 3)
    for _ in range(200):
        cluster.run(0.05)
        for status in (replica.status() for replica in cluster.replicas.values()):
            assert (status.leader, status.obstacle) == (leader, "")
            # Followers hear of each other from the leader, whose news is one heartbeat old.
            assert max(member.silence_s for member in status.members) < 1.6


def test_a_silent_leader_is_given_up_within_the_election_timeout(new_cluster):
    cluster, leader = rested(new_cluster, 3)
    term = cluster.replicas[leader].status().term
    cluster.pause(leader, 10)
    others = [replica for node, replica in cluster.replicas.items() if node != leader]
    cluster.run_until(lambda: any(each.status().term > term for each in others), ELECTION_MAX_S)


def test_a_leader_at_rest_hands_over_at_once(new_cluster):
    cluster, leader = rested(new_cluster, 3)
    other = next(node for node in cluster.replicas if node != leader)
    assert cluster.replicas[leader].transfer_leadership(other)
    cluster.run_until(lambda: cluster.replicas[other].is_leading, 0.2)


@pytest.mark.parametrize("changes", range(1, 6))
def test_a_leader_that_falls_silent_between_changes_is_given_up_as_soon(new_cluster, changes):
    cluster = costs.form(new_cluster, edges=0)
    leader = cluster.elect()
    for number in range(changes):
        costs.change_everywhere(cluster, leader, number + 1)
        cluster.run(0.07)
    cluster.pause(leader, 10)
    cluster.run_until(lambda: cluster.leader() != leader, ELECTION_MAX_S)


def test_followers_hear_of_the_leader_often_until_they_rest(new_cluster):
    cluster = costs.form(new_cluster, edges=0)
    leader, sent_s = cluster.elect(), []
    follower = min(cluster.voters - {leader})
    for number in range(1, 12):
        costs.change_everywhere(cluster, leader, number)
        sent_s[:] = [cluster.now_s]
        cluster.on_sent = lambda *ends: (
            ends[:2] == (leader, follower) and sent_s.append(cluster.now_s)
        )
        cluster.run(0.9)
        assert max(b - a for a, b in pairwise([*sent_s, cluster.now_s])) < 0.35
        cluster.run(0.023 * number)


def test_a_single_change_lets_the_cluster_rest_within_a_second_and_a_half(new_cluster):
    cluster = costs.form(new_cluster, edges=1)
    for number in range(1, 6):
        costs.change_everywhere(cluster, cluster.elect(), number)
        began_s = cluster.now_s
        cluster.run(3.13)
        assert cluster.is_log_empty()
        assert all(each.activity.busy_s < began_s + 1.5 for each in cluster.replicas.values())
