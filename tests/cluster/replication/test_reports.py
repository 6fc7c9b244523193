"""The status reports that a follower sends."""

import msgspec

from dns_node.cluster.replication.leadership import Leadership
from dns_node.cluster.replication.member_progress import ProgressTracker
from dns_node.cluster.replication.memory import VoterMemory
from dns_node.cluster.replication.peer_permissions import PeerPermissions
from dns_node.cluster.replication.raft_messages import parse_health_report
from dns_node.cluster.replication.reports import STATUS_EVERY_S, Reports

LEADER, FOLLOWER, OTHER = "012"


class Follower:
    """Records the recipient and the applied index of each report."""

    def __init__(self):
        self.now_s, self.sent = 0.0, []
        self.reports = Reports(
            self._send,
            PeerPermissions(FOLLOWER),
            ProgressTracker(FOLLOWER, lambda: self.now_s),
            VoterMemory(FOLLOWER, {}, 1, 0.0),
            Leadership(FOLLOWER, LEADER),
            lambda: self.now_s,
        )

    def _send(self, node, kind, body):
        self.sent.append((node, parse_health_report(body).index))
        return True

    def ask(self, node, index):
        self.reports.take_question(node, msgspec.msgpack.encode(index), index - 1)

    def apply(self, index):
        self.reports.applied(index, ((index, bytes(32)),))
        self.reports.report_to_leader()

    def wait(self):
        self.now_s += STATUS_EVERY_S
        self.reports.report_to_leader()


def test_an_answer_to_the_leader_replaces_the_periodic_report():
    follower = Follower()
    follower.ask(LEADER, 5)
    follower.apply(5)
    follower.wait()
    assert follower.sent == [(LEADER, 5)]


def test_an_entry_after_the_answer_is_reported_within_the_interval():
    follower = Follower()
    follower.ask(LEADER, 5)
    follower.apply(5)
    follower.apply(6)
    follower.wait()
    assert follower.sent == [(LEADER, 5), (LEADER, 6)]


def test_an_answer_to_another_follower_does_not_replace_the_report():
    follower = Follower()
    follower.ask(OTHER, 5)
    follower.apply(5)
    assert follower.sent == [(OTHER, 5), (LEADER, 5)]
