"""Dispatches frames from other members, after checking that the sender's role permits them."""

from collections.abc import Callable
from traceback import walk_tb
from types import FrameType

from msgspec.structs import replace

from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.operations.guarded_snapshot import FAULTS
from dns_node.cluster.replication import storage_health
from dns_node.cluster.replication.deadline_clock import DeadlineClock
from dns_node.cluster.replication.memory import have_diverged, parse_reminder
from dns_node.cluster.replication.participants import Participants
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.cluster.replication.progress_questions import QUESTION
from dns_node.cluster.replication.proposer import Proposer
from dns_node.cluster.replication.raft_messages import (
    AppendEntries,
    Envelope,
    Quiet,
    RequestVote,
    TimeoutNow,
    decompress_body,
    is_entry_intact,
    parse_envelope,
    parse_message,
)
from dns_node.cluster.replication.reports import GREETING
from dns_node.cluster.replication.round_trips import RoundTrips

RECEIVING = "receiving"
"""The kind of a frame that tells a peer that its data is still arriving."""
RECEIVING_EVERY_S = 0.25
PURE = ("dns_node.cluster.operations.", "dns_node.wire.", "dns_node.dns.zone.")
READS_THE_STORE = "dns_node.store.lmdb_snapshot"


class Incoming:
    """Handles the frames that a replica receives.

    *on_frame(node, kind, body)* receives the frames that are not meant for replication.
    *on_expel(node, why)* is called when *node* must be disconnected, and *on_fork(node)* when this
    node's applied entries differ from those of its leader *node*. *send(node, kind, body)* sends a
    frame.
    """

    def __init__(
        self,
        parts: Parts,
        participants: Participants,
        proposer: Proposer,
        faults: PeerFaults,
        seconds: Callable[[], float],
        round_trips: RoundTrips,
        deadlines: DeadlineClock,
        send: Callable[[str, str, bytes], bool],
        on_frame: Callable[[str, str, bytes], None],
        on_expel: Callable[[str, str], None],
        on_fork: Callable[[str], None],
    ):
        self._parts, self._participants = parts, participants
        self._permissions = parts.permissions
        self._proposer, self._faults, self._seconds = proposer, faults, seconds
        self._on_frame, self._on_expel, self._on_fork = on_frame, on_expel, on_fork
        self._round_trips, self._deadlines, self._send = round_trips, deadlines, send
        self._next_notice_s: dict[str, float] = {}
        self._arriving: set[str] = set()
        """The peers whose current frame is known to be incomplete."""

    def take(self, node: str, octets: bytes) -> bool:
        """Handle a frame from the peer that is connected as *node*; return whether the core needs a
        tick now."""
        self._arriving.discard(node)
        try:
            return self._take(node, parse_envelope(octets))
        except CodecError as error:
            self._faults.report("bad_frames", f"node {node}", f"sent {error}")
            self._on_expel(node, "sent a malformed frame")
            return False

    def take_part(self, node: str) -> None:
        """Count a part of a frame from *node* as a sign of life, and as progress if the link is
        slow: the frame was already arriving at the last notice, or frames wait in a queue."""
        now_s = self._seconds()
        if now_s < self._next_notice_s.get(node, 0.0) or not self._permissions.is_bound(node):
            return
        self._next_notice_s[node] = now_s + RECEIVING_EVERY_S
        self._parts.progress.hear_part(node)
        self._parts.consensus.receive_part(node)
        if node in self._arriving or self._round_trips.latest_s(node) > RECEIVING_EVERY_S:
            self._note_transfer(node)
            self._send(node, RECEIVING, b"")
        self._arriving.add(node)

    def _note_transfer(self, node: str) -> None:
        """Extend the deadlines of changes if they depend on the link to *node*."""
        leadership = self._parts.leadership
        if node == leadership.other or (leadership.is_leading and self._permissions.is_voter(node)):
            self._deadlines.note_progress()

    def _take(self, node: str, envelope: Envelope) -> bool:
        if self._permissions.is_bound(node):
            self._hear(node, envelope)
        if envelope.kind == "raft":
            return self._take_message(node, envelope)
        if not self._permissions.may_send(node, envelope.kind):
            self._drop(node, envelope.kind)
            return False
        try:
            self._take_body(node, envelope)
        except Exception as error:
            # The peer sent invalid values; this node's own state is intact.
            if fault := _describe_value_fault(error):
                raise CodecError(f"invalid values in a {envelope.kind} frame ({fault})") from error
            raise
        if envelope.kind == QUESTION:
            return self._parts.reports.is_table_awaited()  # The step makes the replica busy.
        return envelope.kind in ("memory", storage_health.KIND)  # They may affect who leads.

    def _hear(self, node: str, envelope: Envelope) -> None:
        """Record the applied index and clock that *node* reports in every frame."""
        parts, leadership = self._parts, self._parts.leadership
        parts.progress.hear(node, envelope.applied, envelope.durable_applied)
        round_trip_s = self._round_trips.hear(node, envelope.sent_ms, envelope.echo_ms)
        parts.progress.clocks.hear(node, envelope.clock_ms, round_trip_s)
        if envelope.table is not None and node == leadership.other:
            parts.progress.learn(node, envelope.table)
        if parts.journal.gap is not None and envelope.term:
            parts.journal.gap.terms.setdefault(node, envelope.term)
        mark = envelope.applied_term, envelope.applied
        if self._permissions.is_voter(node):
            parts.memory.hear(node, envelope.term, mark, self._seconds())
        # After a fork, this node's table may not have the leader as a voter.
        if node == leadership.heard == leadership.leader and envelope.applied_term:
            own = parts.applier.applied_term, parts.applier.applied_index
            if have_diverged(mark, own):
                self._on_fork(node)  # The leader's log may be too compacted to reveal the fork.

    def _take_message(self, node: str, envelope: Envelope) -> bool:
        journal, consensus = self._parts.journal, self._parts.consensus
        sent, term = parse_message(envelope.body), journal.getCurrentTerm()
        message = self._permissions.hear(node, sent)
        if message is None:
            self._drop(node, type(sent).__name__)
            return False
        if envelope.term > term and self._role(node) == "edge":
            # An edge never stood for election, so it waits until the leader of the new term
            # contacts it.  A learner may have been a voter, and follows again once the others reach
            # its term.
            return False
        if isinstance(message, AppendEntries) and not all(map(is_entry_intact, message.entries)):
            raise CodecError("a log entry that does not match its checksum")
        if (gap := journal.gap) is not None:
            others = journal.voters() - {consensus.node}
            if not gap.admits(message, envelope.term, others):
                return False
        if isinstance(message, RequestVote | TimeoutNow):
            memory, now_s = self._parts.memory, self._seconds()
            message = memory.limit(message, journal, term, journal.voters(), now_s)
            if message is None:
                return False
        consensus.receive(node, envelope.term, message)
        core = consensus.core
        if isinstance(message, AppendEntries | Quiet) and core and core.leader() == node:
            self._parts.leadership.heard = node
        self._participants.expect()
        return core is None or core.has_work

    def _take_body(self, node: str, envelope: Envelope) -> None:
        parts, kind, body = self._parts, envelope.kind, envelope.body
        if envelope.is_compressed:
            body = decompress_body(body)
        match kind:
            case "roster":
                self._permissions.take_roster(node, body, envelope.applied_term)
            case "memory":
                parts.reports.resend(node, storage_health.KIND)
                reminder = parse_reminder(body)
                if parts.journal.gap is not None:  # The loss is known, and is not a rollback.
                    reminder = replace(reminder, term=0, index=0)
                parts.memory.take_reminder(node, reminder, parts.journal)
            case "status":
                parts.reports.take(node, body)
            case storage_health.KIND:
                report = storage_health.parse_report(body)
                parts.progress.storage.note(node, report, self._seconds())
            case "forward":
                self._proposer.on_forward(node, body)
            case "refusal":
                self._proposer.on_refusal(node, body)
            case _ if kind == GREETING:
                parts.reports.resend(node, "memory", "status", storage_health.KIND)
            case _ if kind == RECEIVING:
                self._note_transfer(node)
            case _ if kind == QUESTION:
                parts.reports.take_question(node, body, parts.applier.applied_index)
            case _:
                self._on_frame(node, kind, body)

    def _drop(self, node: str, kind: str) -> None:
        """Drop a frame of a *kind* that *node* may not send.

        If *node* is an edge, also disconnect it, since an edge can never become a voter. Any other
        node may have a new role that this node's member table does not show yet.
        """
        if self._permissions.is_voter(node):
            self._faults.counts["unconfirmed_frames"] += 1  # most voters have sent no roster yet
            return
        if not self._permissions.table:
            self._faults.counts["unconfirmed_frames"] += 1  # This founder awaits its welcome.
            return
        role = self._role(node)
        if role == "learner" and kind in ("roster", "memory"):
            return  # Only those of voters count. The sender may have been promoted just now.
        what = f"{f'has the role {role}' if role else 'is not'} in this node's member table"
        self._faults.report("unbound_frames", f"node {node}", f"{what}; {kind} dropped")
        if role == "edge":
            self._on_expel(node, f"{what}, and sent {kind}")

    def _role(self, node: str) -> str:
        return self._permissions.members.get(node, ("", ""))[1]


def _describe_value_fault(error: Exception) -> str:
    """Return "<exception type> in <function>" if the evaluation code (the modules in `PURE`) raised
    *error* because of a command's values. Return '' if the cause is corrupt data in the store, or
    if the error comes from other code."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    is_pure = any(str(frame.f_globals.get("__name__")).startswith(PURE) for frame in frames)
    if not isinstance(error, FAULTS) or not is_pure or _is_damage(frames):
        return ""
    return f"{type(error).__name__} in {frames[-1].f_code.co_name}"


def _is_damage(frames: list[FrameType]) -> bool:
    """Return whether the traceback *frames* point to corrupt data in the store. An error while
    composing a lookup key does not count, because keys are built from the command's own values."""
    is_reading = any(frame.f_globals.get("__name__") == READS_THE_STORE for frame in frames)
    return is_reading and not any(frame.f_code.co_name.startswith("compose_") for frame in frames)
