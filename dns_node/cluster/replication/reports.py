"""Status reports that members exchange in addition to Raft messages: applied index, store digest,
disk state, and known voters."""

from collections.abc import Callable, Iterable
from functools import partial

import msgspec
from cachetools import FIFOCache

from dns_node.cluster.operations.members import VOTING
from dns_node.cluster.replication import storage_health
from dns_node.cluster.replication.leadership import Leadership
from dns_node.cluster.replication.member_progress import ProgressTracker
from dns_node.cluster.replication.memory import VoterMemory
from dns_node.cluster.replication.peer_permissions import PeerPermissions
from dns_node.cluster.replication.progress_questions import QUESTION, ProgressQuestions
from dns_node.cluster.replication.raft_messages import (
    HealthReport,
    compose_raft_frame,
    parse_health_report,
)
from dns_node.diagnostics.alarm_text import AlarmText

STATUS_EVERY_S = 0.1
"""A follower reports to the leader at most once in this interval. Changes can be much more
frequent, and each report costs both nodes about as much as a small change."""
ROSTER_EVERY_S = 1.0
POLL_EVERY_S = 2.0
GREETING = "greeting"
"""The kind of the frame that asks a peer to report its state again."""
DIGESTS_REMEMBERED = 4096

Digest = tuple[int, bytes]
"""(applied index, digest of the store after it)."""


# Check that members that have applied the same entries hold the same data. Every member remembers
# the digest of its store after each recent entry, and receives the newest digest of each other
# member. A digest for an entry that this store has not applied yet is compared later.
class Digests:
    """Compares this store's digests with those of the other members; `alarms` lists the members
    that differ."""

    def __init__(self) -> None:
        self.alarms: dict[str, str] = {}
        """Member -> description of the difference."""
        self.newest: Digest = (0, b"")
        self._own: FIFOCache[int, bytes] = FIFOCache(DIGESTS_REMEMBERED)
        self._ahead: dict[str, Digest] = {}

    def restart(self, own: Iterable[Digest]) -> None:
        """Forget all digests and mismatch alarms, and start again from the local digests *own*.
        Call this after a snapshot was installed or the store was reopened."""
        self.alarms.clear()
        self._own.clear()
        self._ahead.clear()
        self.newest = (0, b"")
        self.note(own)

    def note(self, own: Iterable[Digest]) -> None:
        """Record this store's latest digests, and compare those that have waited for them."""
        for index, digest in own:
            self._own[index] = digest
            self.newest = index, digest
        for node in [node for node, (index, _) in self._ahead.items() if index <= self.newest[0]]:
            self._compare(node, *self._ahead.pop(node))

    def hear(self, node: str, index: int, digest: bytes) -> None:
        """Compare a digest received from *node*, as soon as this store has applied *index*."""
        if index > self.newest[0]:
            self._ahead[node] = index, digest
        else:
            self._compare(node, index, digest)

    def forget(self, node: str) -> None:
        """Forget the digests of *node*."""
        self.alarms.pop(node, None)
        self._ahead.pop(node, None)

    def _compare(self, node: str, index: int, digest: bytes) -> None:
        own = self._own.get(index)
        if own is None:
            return
        if own == digest:
            self.alarms.pop(node, None)
            return
        self.alarms[node] = AlarmText(
            f"the store of node {node} differs from this one: after entry {index} its digest is "
            f"{digest.hex()[:16]}, here it is {own.hex()[:16]}. One of them is damaged: compare "
            "STATUS on all nodes, move the damaged node's data directory away and let it rejoin.",
            f"Node {node} and this node hold different data after the same changes (entry {index}),"
            " so one of them is damaged. Find the node that differs from all others, move its data "
            "directory away, and let it join again.",
        )


class Reports:
    """Sends this node's reports to its peers, and handles the peers' status reports.

    Besides status reports, it sends *rosters*, which list the voters that this node knows, and
    *reminders*, which tell a peer how much of the log it has confirmed so that it can detect a disk
    rollback. *send(node, kind, body)* returns False when the connection could not accept the frame.

    The state of the disk is compared with what each peer was last told, and is sent if it differs.
    A node that may have missed such reports asks for them again with a *greeting*.
    """

    def __init__(
        self,
        send: Callable[[str, str, bytes], bool],
        permissions: PeerPermissions,
        progress: ProgressTracker,
        memory: VoterMemory,
        leadership: Leadership,
        seconds: Callable[[], float],
    ):
        self._send, self._seconds = send, seconds
        self._permissions, self._progress, self._memory = permissions, progress, memory
        self._leadership = leadership
        self.digests = Digests()
        self.is_due = False
        """Whether this node's status has changed since its last report to the leader."""
        self._next_s = self._next_roster_s = 0.0
        self._told: dict[str, dict[str, object]] = {}
        """The state that each peer was last sent, by the kind of the frame."""
        self._questions = ProgressQuestions(
            lambda node, body: send(node, QUESTION, body), self._answer, seconds
        )

    def applied(self, index: int, digests: tuple[Digest, ...]) -> None:
        """Record the store's *digests* after applying entry *index*, mark a status report as due,
        and answer the peers that wait for that entry."""
        self.digests.note(digests)
        self.is_due = True
        self._questions.applied(index)

    def take(self, node: str, body: bytes) -> None:
        """Handle a status report from *node*; raises CodecError when it is malformed."""
        report = parse_health_report(body)
        low_on_disk = self._progress.low_on_disk
        (low_on_disk.add if report.is_disk_low else low_on_disk.discard)(node)
        self.digests.hear(node, report.index, report.digest)
        self._questions.answered(node, is_subscribed=report.is_subscribed)
        self._progress.check_waits()
        if not report.is_subscribed:
            self.ask()

    def take_question(self, node: str, body: bytes, applied_index: int) -> None:
        """Handle a progress request from *node*; raises CodecError when it is malformed."""
        self._questions.take(node, body, applied_index)

    def ask(self) -> None:
        """Ask lagging members to report as soon as they apply the entry that clients wait for.
        The leader is asked in place of those that are not connected to this node."""
        index, members = self._progress.awaited()
        if members:
            up, leader = self._permissions.up, self._leadership.other
            asked = (node if node in up else leader for node in members)
            self._questions.ask(index, [node for node in asked if node in up])

    def is_table_awaited(self) -> bool:
        """Return whether this node leads, and a member may be waiting for the others' progress."""
        return self._leadership.is_leading and self._questions.is_entry_awaited()

    def report_to_leader(self) -> None:
        """On a follower: send the leader a status report if the status has changed."""
        now_s = self._seconds()
        if self.is_due and now_s >= self._next_s and (leader := self._leadership.other) is not None:
            self._next_s = _next_report_s(now_s)
            self.is_due = not self._tell(leader)

    def broadcast_progress(self) -> None:
        """On the leader: broadcast every member's applied index, if an update is due."""
        if self._leadership.is_leading and self._progress.is_table_new():
            for node in list(self._permissions.up):
                self._tell(node)

    def greet(self, node: str) -> None:
        """Start reporting to the member *node* from scratch, because it has just connected or this
        replica has started again."""
        self._told = {each: self._told.get(each, {}) for each in self._permissions.up} | {node: {}}
        self._remind(node)  # Send this first: the peer's disk may have rolled back.
        self._tell_roster(node)

    def resend(self, node: str, *kinds: str) -> None:
        """Schedule the reports of *kinds* to *node*, even if nothing has changed."""
        for kind in kinds:
            self._told.get(node, {}).pop(kind, None)

    def poll(self, nodes: Iterable[str]) -> None:
        """Request a status report from each of *nodes*, at most every `POLL_EVERY_S`. Only the
        leader gets them unasked, but any node that shows an alarm about a peer must see it end."""
        period = self._seconds() // POLL_EVERY_S
        for node in filter(self._permissions.up.__contains__, nodes):
            self._send_changed(node, QUESTION, period, lambda: msgspec.msgpack.encode(0))

    def tell_storage(self) -> None:
        """Send the state of this node's storage to the peers that don't know it."""
        report = self._progress.storage.of(self._leadership.node)
        compose = partial(msgspec.msgpack.encode, report)
        for node in list(self._permissions.up):
            self._send_changed(node, storage_health.KIND, report, compose)

    def renew_roster(self) -> None:
        """Schedule sending the list of voters to all peers, because the members have changed."""
        self._next_roster_s = 0.0

    def repeat(self, is_resting: bool) -> None:
        """Send each peer the reports that it lacks and, once a second, the list of voters.

        While the cluster is idle (*is_resting*), the leader and its followers don't exchange that
        list: they agree already, and heartbeats show that they are alive.
        """
        is_disk_low = bool(self._progress.disk_alarm)
        for node in list(self._permissions.up):
            self._send_changed(node, GREETING, True, bytes)
            self._remind(node)
            self._send_changed(node, "status", is_disk_low, partial(self._compose_status, node))
        self.poll(self.digests.alarms)
        now_s = self._seconds()
        if now_s >= self._next_roster_s:
            # Align to whole intervals, which is when an idle replica wakes up.
            self._next_roster_s = (now_s // ROSTER_EVERY_S + 1) * ROSTER_EVERY_S
            leadership = self._leadership
            for node in list(self._permissions.up):
                if not (is_resting and (leadership.is_leading or node == leadership.heard)):
                    self._tell_roster(node)

    def _role(self) -> str:
        return self._permissions.members.get(self._leadership.node, ("", ""))[1]

    def _send_changed(
        self, node: str, kind: str, state: object, compose: Callable[[], bytes]
    ) -> None:
        """Send *node* a frame of *kind*, unless the last one had the same *state*."""
        told = self._told.setdefault(node, {})
        if told.get(kind) != state and self._send(node, kind, compose()):
            told[kind] = state

    def _remind(self, node: str) -> None:
        """Send *node* the last entry that it has confirmed, if it lacks the state of this disk."""
        if self._role() in VOTING:
            state = self._memory.rollback, self._memory.losses[self._leadership.node]
            self._send_changed(node, "memory", state, partial(self._memory.remind, node))

    def _tell_roster(self, node: str) -> None:
        """Send *node* the voters known to this node, in case its member table is outdated."""
        if self._role() not in ("", "edge"):
            self._send(node, "roster", self._permissions.roster())

    def _answer(self, node: str) -> bool:
        """Answer a progress request. An answer to the leader also counts as the periodic report."""
        is_told = self._tell(node)
        if is_told and node == self._leadership.other:
            self._next_s, self.is_due = _next_report_s(self._seconds()), False
        return is_told

    def _tell(self, node: str) -> bool:
        return self._send(node, "status", self._compose_status(node))

    def _compose_status(self, node: str) -> bytes:
        report = HealthReport(
            *self.digests.newest,
            bool(self._progress.disk_alarm),
            self._questions.has_subscriber(node),
        )
        return compose_raft_frame(report)


def _next_report_s(now_s: float) -> float:
    """Return the beginning of the next interval, which is when a busy replica ticks."""
    return (now_s // STATUS_EVERY_S + 1) * STATUS_EVERY_S
