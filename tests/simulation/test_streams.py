"""While changes stream in, all followers keep up, and the leadership can change."""

import pytest

from dns_node.cluster.replication.raft_messages import RequestVote, parse_envelope, parse_message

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


def streaming(new_cluster, changes, size=3):
    """Return a cluster that has just made *changes* one after the other, its leader and another."""
    cluster = new_cluster(size)
    leader = cluster.elect()
    cluster.run(1)
    changes_at(cluster, leader, 0, changes)
    return cluster, leader, next(node for node in cluster.replicas if node != leader)


def move_away(cluster, leader, follower, delay_s_max):
    cluster.network.connections[frozenset((leader, follower))].delays[leader, follower] = (
        delay_s_max
    )


def changes_at(cluster, node, first, count):
    return [change(cluster, node, number) for number in range(first, first + count)]


@pytest.mark.parametrize("size", [3, 5])
def test_every_change_reaches_all_nodes_at_once(new_cluster, size):
    cluster, leader, _ = streaming(new_cluster, 30, size)
    for number in range(100, 130):
        assert change(cluster, leader, number) <= SOON_S
        assert until_equal(cluster) <= SOON_S


@pytest.mark.parametrize("which", [0, 1])
def test_a_follower_that_hangs_holds_up_no_change(new_cluster, which):
    cluster, leader, _ = streaming(new_cluster, 30)
    cluster.pause(sorted(set(cluster.replicas) - {leader})[which], 5)
    assert max(changes_at(cluster, leader, 100, 100)) <= SOON_S


def test_a_stream_does_not_hold_up_a_change_at_a_follower(new_cluster):
    cluster, _, follower = streaming(new_cluster, 60)
    assert change(cluster, follower, 1000) <= SOON_S


def test_a_stream_does_not_hold_up_a_wait_for_all_nodes(new_cluster):
    cluster, leader, _ = streaming(new_cluster, 60)
    replica, began_s, seen = cluster.replicas[leader], cluster.now_s, []
    replica.wait_visible(replica.applier.revision, "all", 5).addCallback(seen.append)
    while not seen:
        cluster.turn(TURN_S)
    assert len(seen[0][0]) == 3 and cluster.now_s - began_s <= SOON_S


@pytest.mark.parametrize("which", [0, 1])
@pytest.mark.long
def test_any_voter_can_take_over_in_the_midst_of_a_stream(new_cluster, which):
    cluster, leader, _ = streaming(new_cluster, 60)
    heir = sorted(set(cluster.replicas) - {leader})[which]
    move_away(cluster, leader, heir, 0.03)
    assert cluster.replicas[leader].transfer_leadership(heir)
    assert max(changes_at(cluster, leader, 1000, 20)) <= 0.3
    assert cluster.leader() == heir


def test_the_old_leader_does_not_stand_against_a_slow_heir(new_cluster, monkeypatch):
    cluster, leader, heir = streaming(new_cluster, 5)
    cluster.run(3)
    held, send = [], cluster.network.send

    def hold_requests(source, target, octets):
        envelope = parse_envelope(octets)
        is_raft = source == heir and envelope.kind == "raft"
        if is_raft and isinstance(parse_message(envelope.body), RequestVote):
            held.append((source, target, octets))
            return True
        return send(source, target, octets)

    monkeypatch.setattr(cluster.network, "send", hold_requests)
    assert cluster.replicas[leader].transfer_leadership(heir)
    cluster.run(0.3)  # The answer to a heartbeat tells the old leader of the new term.
    for each in held:
        send(*each)
    cluster.run(0.1)
    assert held and cluster.leader() == heir


@pytest.mark.long
def test_changes_go_on_when_the_heir_hangs(new_cluster):
    cluster, leader, heir = streaming(new_cluster, 60)
    cluster.pause(heir, 60)
    assert cluster.replicas[leader].transfer_leadership(heir)
    cluster.run(0.3)
    assert cluster.replicas[leader].transfer_leadership(heir)
    assert change(cluster, leader, 1000) <= 0.3
    changes_at(cluster, leader, 2000, 300)
    assert not cluster.replicas[leader].transfer_leadership(heir)


def test_the_last_change_of_a_stream_survives_the_leader(new_cluster):
    changes = 60
    cluster, leader, follower = streaming(new_cluster, changes)
    made = cluster.applied(leader)
    cluster.crash(leader, is_power_lost=True)
    cluster.run_until(lambda: cluster.leader() not in (None, leader))
    change(cluster, follower, 1000)
    assert len(made) == changes and cluster.applied(follower)[:changes] == made
