"""In a steady stream of changes, followers apply them in groups, unless somebody waits."""

from collections import Counter

import pytest

from dns_node.cluster.replication.raft_messages import AppendEntries, parse_envelope, parse_message

TURN_S = 0.0005
SOON_S = 0.006


def change(cluster, node, number):
    """Make a change at *node*; return how long that took."""
    began_s, answers = cluster.now_s, cluster.propose(node, number)
    while not answers:
        cluster.turn(TURN_S)
    return cluster.now_s - began_s


def until_equal(cluster):
    """Return how long it takes until all nodes have applied the same."""
    began_s = cluster.now_s
    while len({replica.applier.applied_index for replica in cluster.replicas.values()}) > 1:
        cluster.turn(TURN_S)
    return cluster.now_s - began_s


def streaming(new_cluster, changes):
    """Return a cluster that has just made *changes* one after the other, its leader and another."""
    cluster = new_cluster(3)
    leader = cluster.elect()
    cluster.run(1)
    for number in range(changes):
        change(cluster, leader, number)
    return cluster, leader, next(node for node in cluster.replicas if node != leader)


def test_a_change_in_a_stream_needs_one_message_to_each_follower(new_cluster, monkeypatch):
    cluster, leader, follower = streaming(new_cluster, 30)
    counts, send = Counter(), cluster.network.send

    def counted(source, target, octets):
        envelope = parse_envelope(octets)
        if envelope.kind == "raft" and isinstance(parse_message(envelope.body), AppendEntries):
            counts[target] += 1
        return send(source, target, octets)

    monkeypatch.setattr(cluster.network, "send", counted)
    cluster.replicas[follower].on_applied = lambda *_: counts.update(["transactions"])
    for number in range(100, 200):
        change(cluster, leader, number)
    assert counts[follower] == 100
    assert 0 < counts["transactions"] <= 25


@pytest.mark.parametrize(("changes", "within_s"), [(10, SOON_S), (60, 0.05)])
def test_the_last_change_reaches_all_nodes_soon(new_cluster, changes, within_s):
    cluster, _, _ = streaming(new_cluster, changes)
    assert until_equal(cluster) <= within_s


@pytest.mark.parametrize("changes", range(60, 66))
def test_a_stream_does_not_hold_up_a_change_at_a_follower(new_cluster, changes):
    cluster, _, follower = streaming(new_cluster, changes)
    assert change(cluster, follower, 1000) <= SOON_S


@pytest.mark.parametrize("changes", range(60, 66))
def test_a_stream_does_not_hold_up_a_wait_for_all_nodes(new_cluster, changes):
    cluster, leader, _ = streaming(new_cluster, changes)
    replica, began_s, seen = cluster.replicas[leader], cluster.now_s, []
    replica.wait_visible(replica.applier.revision, "all", 5).addCallback(seen.append)
    while not seen:
        cluster.turn(TURN_S)
    assert len(seen[0][0]) == 3 and cluster.now_s - began_s <= SOON_S
