"""Members that go, and what they may do afterwards."""

import shutil
import signal

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.waiting import always, eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

REFUSED = 1
NO_LEADER_S = 4.0
"""Longer than two election timeouts."""


def members(cluster: Cluster, n: int) -> set[str]:
    """Return the ids in the member table of node *n*."""
    words = [line.split()[0] for line in cluster.done(n, "MEMBERS").lines]
    return {word for word in words if word.isdigit()}


def test_a_leader_that_is_removed_hands_over_and_says_that_it_was_removed(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    leader = int(cluster.status(0)["leader"])
    rest = sorted({0, 1, 2} - {leader})
    log = cluster.processes[rest[0]].err
    before = log.position()
    cluster.done(leader, "REMOVE-MEMBER", str(leader))
    process = cluster.processes[leader]
    process.out.wait_for(rf"REMOVED: node {leader} was removed from the cluster")
    eventually(lambda: members(cluster, rest[0]) == set(map(str, rest)), 30, "two members", 0.1)
    assert cluster.status(rest[0])["leader"] in map(str, rest)
    # It handed over: nobody had to wait for its silence, and one election was enough.
    log.wait_for("leads the cluster", before)
    lines = log.since(before)
    followed = [line for line in lines if "leads" in line or "no longer the leader" in line]
    assert len(followed) == 1
    cluster.done(rest[1], "ADD:", "after.example.com", "A", "192.0.2.9", "wait=all")

    cluster.wait_rcode(leader, "example.com", "REFUSED")
    assert not cluster.is_healthy(leader)
    answer = cluster.say(leader, "ADD:", "lost.example.com", "A", "192.0.2.9")
    assert answer.status == REFUSED, answer
    # Recovering would make a second cluster beside the one that goes on.
    assert "dns-node recover" not in answer.out and "removed" in answer.out
    cluster.kill(leader, signal.SIGTERM)
    cluster.forget(leader)
    started = cluster._spawn(leader)
    started.out.wait_for(rf"REMOVED: node {leader} was removed")
    cluster.wait_rcode(leader, "example.com", "REFUSED")
    term = int(cluster.status(rest[0])["term"])
    always(lambda: members(cluster, rest[0]) == set(map(str, rest)), 1.0, "two members")
    assert int(cluster.status(rest[0])["term"]) == term


def test_a_node_that_was_removed_while_down_learns_it_without_the_leader_and_can_recover(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    leader = int(cluster.status(0)["leader"])
    gone = min({0, 1, 2} - {leader})
    cluster.down(gone)
    cluster.done(leader, "REMOVE-MEMBER", str(gone))
    cluster.cut(gone, leader)
    cluster._spawn(gone)
    cluster.wait_answer(gone, "example.com", "A", ["1.2.3.4"])
    cluster.wait_rcode(gone, "example.com", "REFUSED", 30)

    cluster.down(gone)
    assert cluster.run(gone, "recover", "--force-new-cluster", "--yes").status == 0
    cluster._spawn(gone)
    cluster.wait_answer(gone, "example.com", "A", ["1.2.3.4"], 30)
    assert cluster.is_healthy(gone)


def test_a_node_whose_id_another_node_has_taken_stops_answering(cluster_of: ClusterOf) -> None:
    cluster = cluster_of()
    cluster.start_all()
    cluster.down(2)
    old = cluster.data_dir(2).rename(cluster.folder / "old")
    cluster._spawn(2)
    cluster.wait_answer(2, "example.com", "A", ["1.2.3.4"], 60)
    cluster.down(2)
    shutil.rmtree(cluster.data_dir(2))
    old.rename(cluster.data_dir(2))
    cluster._spawn(2)
    cluster.wait_answer(2, "example.com", "A", ["1.2.3.4"])
    cluster.wait_rcode(2, "example.com", "REFUSED", 30)


def test_an_emptied_node_has_no_vote_under_its_old_id_until_a_leader_binds_it_again(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    cluster.done(0, "ADD:", "kept.example.com", "A", "192.0.2.1", "wait=all")
    for n in cluster.ports:
        cluster.down(n)
    shutil.rmtree(cluster.data_dir(2))
    # Node 1 and a node 2 that remembers nothing: a majority of ids, and none of promises.
    cluster._spawn(1)
    cluster._spawn(2)
    cluster.wait_answer(1, "kept.example.com", "A", ["192.0.2.1"])
    eventually(lambda: cluster.status(1)["leader"] == "none", 10, "STATUS of node 1", 0.1,
               (AssertionError, KeyError))  # fmt: skip
    always(lambda: cluster.status(1)["leader"] == "none", NO_LEADER_S, "there is no leader")
    assert cluster.say(1, "ADD:", "no.example.com", "A", "192.0.2.2").status == REFUSED
    cluster._spawn(0)
    cluster.wait_answer(2, "kept.example.com", "A", ["192.0.2.1"], 60)
    eventually(lambda: cluster.done(0, "MEMBERS").out.count("voter") == 3, 30, "three voters", 0.2)
    cluster.done(2, "ADD:", "again.example.com", "A", "192.0.2.3", "wait=all")
    cluster.wait_equal()
