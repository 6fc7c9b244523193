"""Every majority is more than half of the voters: two of four are not enough, three are."""

import pytest
from twisted.internet.defer import ensureDeferred
from twisted.internet.task import Clock

from dns_node.cluster.members.membership import check_removal, may_form
from dns_node.cluster.replication.guard import Guard, RaftState
from dns_node.cluster.replication.log_compaction import Progress, find_visible
from dns_node.cluster.replication.raft import ELECTION_MAX_S, RaftCore
from dns_node.cluster.replication.raft_messages import Ack
from dns_node.cluster.replication.reachability import Reachability
from dns_node.cluster.replication.read_index import ReadIndex
from dns_node.cluster.replication.status import ReplicaStatus
from dns_node.features.members.health_rules import ClusterState
from tests.cluster.members.test_membership import fresh, member
from tests.cluster.replication.test_guard import LOG
from tests.cluster.replication.test_journal import open_journal
from tests.cluster.replication.test_peer_permissions import permissions, say
from tests.simulation.cluster import Cluster
from tests.simulation.seeds import world

VOTERS = "0123"
"""The tests run on node 0; *others* are the voters that it reaches."""

pytestmark = pytest.mark.parametrize(("others", "is_majority"), [("1", False), ("12", True)])


def test_wait_for_quorum_ends_when_a_majority_serves_the_change(others, is_majority):
    progress = [Progress(node, "voter", 9 if node in f"0{others}" else 8, 8, 0) for node in VOTERS]
    progress += [Progress("4", "learner", 9, 9, 0), Progress("5", "edge", 9, 9, 0)]
    assert find_visible("quorum", progress, 0) == (9 if is_majority else 8)


def test_a_majority_of_the_founders_forms_a_cluster(others, is_majority):
    founders = {node: f"h:{node}" for node in VOTERS}
    assert may_form("0", founders, {node: fresh(node) for node in others}) == is_majority


def test_a_voter_is_removed_if_a_majority_of_the_rest_is_connected(others, is_majority):
    members = {node: member(node) for node in f"{VOTERS}4"}
    assert (not check_removal("4", members, frozenset(f"04{others}"))) == is_majority


def test_a_voter_stands_for_election_if_it_reaches_a_majority(tmp_path, others, is_majority):
    journal = open_journal(tmp_path / "journal")
    journal.set_base_voters(frozenset(VOTERS))
    now_s = 100.0
    core = RaftCore("0", True, journal, tmp_path, lambda *_: True, lambda: now_s, lambda: 0.5)
    for node in others:
        core.set_up(node, is_readonly=False)
    for _ in range(3):
        now_s += ELECTION_MAX_S
        if core.take_election_timeout():
            core.campaign()
        core.tick()
    assert (core.term > 0) == is_majority
    core.destroy()


def test_a_leader_has_contact_while_it_hears_a_majority(others, is_majority):
    guard, peers = Guard(1.0), frozenset(VOTERS) - {"0"}
    facts = RaftState(100.0, 5, 3, 3, True, True, peers, peers)
    for node in others:
        guard.receive(node, facts.term, Ack(6, reset=False, success=True), facts, LOG)
    assert guard.has_quorum_contact(facts, 1.0) == is_majority


def test_a_peer_counts_as_a_voter_if_a_majority_says_so(others, is_majority):
    made = permissions(**{f"n{node}": "voter" for node in VOTERS})
    for node in others:
        say(made, node, 10, VOTERS)
    assert made.is_confirmed("1") == is_majority


class Leader:
    """The replica of node 0, which leads and keeps the probes that it sends."""

    node = "0"

    def __init__(self):
        self.probes = {}

    def register(self, method, handler):
        pass

    def find_route(self):
        return "0", 5

    def find_voters(self):
        return set(VOTERS)

    def send(self, node, kind, body):
        self.probes[node] = body


def test_a_read_waits_until_a_majority_confirms_the_leader(others, is_majority):
    leader, confirmed = Leader(), []
    reads = ReadIndex(leader, leader, Clock())
    ensureDeferred(reads.confirm(leader.find_route())).addCallback(confirmed.append)
    for node in others:
        reads.on_confirmation(node, leader.probes[node])
    assert bool(confirmed) == is_majority


def test_a_node_without_a_majority_is_cut_off(others, is_majority):
    missing = tuple(node for node in VOTERS if node not in f"0{others}")
    assert Reachability("0", missing, len(VOTERS)).is_cut_off(None) != is_majority


def test_the_status_names_a_leader_only_while_it_reaches_a_majority(others, is_majority):
    with world() as directory:
        cluster = Cluster(directory, len(VOTERS))
        cluster.form()
        leader = cluster.elect()
        for node in sorted(cluster.voters - {leader})[len(others) :]:
            cluster.cut(leader, node)
        assert cluster.replicas[leader].status().leader == (leader if is_majority else None)


def test_the_status_says_whether_a_majority_is_reachable(others, is_majority):
    status = ReplicaStatus("0", "follower", voters=len(VOTERS), reachable=1 + len(others))
    assert status.has_majority == is_majority


def test_the_alarms_know_whether_a_majority_is_reachable(others, is_majority):
    assert ClusterState("0", len(VOTERS), 1 + len(others), None).has_majority == is_majority
