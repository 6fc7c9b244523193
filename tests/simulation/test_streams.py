"""In a steady stream of changes, followers get and apply them in groups, unless somebody waits."""

from collections import Counter

import pytest

from dns_node.cluster.replication.raft_messages import (
    AppendEntries,
    RequestVote,
    parse_envelope,
    parse_message,
)
from tests.simulation.streaming import SOON_S, TURN_S, change, changes_at, streaming


def until_equal(cluster):
    """Return how long it takes until all nodes have applied the same."""
    began_s = cluster.now_s
    while len({replica.applier.applied_index for replica in cluster.replicas.values()}) > 1:
        cluster.turn(TURN_S)
    return cluster.now_s - began_s


def count_messages(cluster, monkeypatch):
    """Return how many messages with or without entries each node gets from now on, by any way."""
    counts, send = Counter(), cluster.network.send
    cluster.express.sent = counts

    def counted(source, target, octets):
        envelope = parse_envelope(octets)
        if envelope.kind == "raft" and isinstance(parse_message(envelope.body), AppendEntries):
            counts[target] += 1
        return send(source, target, octets)

    monkeypatch.setattr(cluster.network, "send", counted)
    return counts


def move_away(cluster, leader, follower, delay_s_max):
    cluster.network.connections[frozenset((leader, follower))].delays[leader, follower] = (
        delay_s_max
    )
    if line := cluster.express.lines.get((leader, follower)):
        line.delay_s_max = delay_s_max


@pytest.mark.parametrize("size", [3, 4, 5])
def test_a_change_in_a_stream_needs_only_messages_to_a_majority(new_cluster, monkeypatch, size):
    cluster, leader, _ = streaming(new_cluster, 30, size)
    counts = count_messages(cluster, monkeypatch)
    times_s = changes_at(cluster, leader, 100, 100)
    assert 100 <= counts.total() / (size // 2) <= 130
    assert max(times_s) <= SOON_S


def test_followers_apply_a_stream_in_groups(new_cluster):
    cluster, leader, _ = streaming(new_cluster, 30)
    counts = Counter()
    for node, replica in cluster.replicas.items():
        replica.on_applied = lambda *_, node=node: counts.update([node])
    changes_at(cluster, leader, 100, 100)
    assert counts.pop(leader) == 100
    assert len(counts) == 2 and max(counts.values()) <= 25


def test_a_follower_that_hangs_holds_up_one_change_of_a_stream(new_cluster, monkeypatch):
    cluster, leader, _ = streaming(new_cluster, 30)
    counts = count_messages(cluster, monkeypatch)
    changes_at(cluster, leader, 100, 10)
    cluster.pause(counts.most_common(1)[0][0], 5)
    *others, longest_s = sorted(changes_at(cluster, leader, 200, 100))
    assert longest_s <= 0.03 and max(others) <= SOON_S


def test_a_stream_goes_to_the_follower_that_is_nearest(new_cluster, monkeypatch):
    cluster, leader, _ = streaming(new_cluster, 30)
    counts = count_messages(cluster, monkeypatch)
    changes_at(cluster, leader, 100, 10)
    far = counts.most_common(1)[0][0]
    move_away(cluster, leader, far, 0.01)
    changes_at(cluster, leader, 200, 30)
    assert max(changes_at(cluster, leader, 300, 100)) <= 4 * TURN_S


def test_no_follower_falls_far_behind_a_stream(new_cluster):
    cluster, leader, _ = streaming(new_cluster, 30)
    made = []
    for number in range(100, 300):
        change(cluster, leader, number)
        made.append((cluster.now_s, cluster.replicas[leader].applier.applied_index))
        due = max((index for made_s, index in made if cluster.now_s - made_s > 0.05), default=0)
        assert all(each.applier.applied_index >= due for each in cluster.replicas.values())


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


@pytest.mark.parametrize("which", [0, 1])
@pytest.mark.parametrize("changes", range(60, 63))
def test_any_voter_can_take_over_in_the_midst_of_a_stream(new_cluster, changes, which):
    cluster, leader, _ = streaming(new_cluster, changes)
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


def test_changes_go_on_when_the_heir_hangs(new_cluster):
    cluster, leader, heir = streaming(new_cluster, 60)
    cluster.pause(heir, 60)
    assert cluster.replicas[leader].transfer_leadership(heir)
    cluster.run(0.3)
    assert cluster.replicas[leader].transfer_leadership(heir)
    assert change(cluster, leader, 1000) <= 0.3
    changes_at(cluster, leader, 2000, 300)
    assert not cluster.replicas[leader].transfer_leadership(heir)


@pytest.mark.parametrize("changes", range(60, 63))
def test_a_stream_survives_the_leader_although_one_follower_lacks_its_end(new_cluster, changes):
    cluster, leader, follower = streaming(new_cluster, changes)
    made = cluster.applied(leader)
    cluster.crash(leader, is_power_lost=True)
    cluster.run_until(lambda: cluster.leader() not in (None, leader))
    change(cluster, follower, 1000)
    assert len(made) == changes and cluster.applied(follower)[:changes] == made
