"""Proposes commands to the log and reports their outcomes: batching, forwarding to the leader, and
deadlines.

The leader appends a command to the log. The outcome comes from this node's own store thread and is
matched by operation id. When the leader or the connection changes, the command is forwarded again,
which is safe because an operation id is applied only once. The outcome is Applied, Rejected or
NotTaken (certainly not applied), or Unknown (the command was forwarded and the deadline passed).
"""

from collections.abc import Callable
from dataclasses import dataclass, field

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred, succeed

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError
from dns_node.cluster.operations.command import (
    ENTRY_SIZE_OCTETS_MAX,
    Command,
    Forgotten,
    NotTaken,
    Outcome,
    ProposalOutcome,
    Unknown,
    compose_command,
    compose_entry,
    find_malformed_value,
    needed_schema,
    parse_command,
)
from dns_node.cluster.operations.evaluate import TOO_OLD
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.replication.fair_queue import ACTORS_PART, FairQueue
from dns_node.cluster.replication.reachability import Reachability
from dns_node.cluster.replication.slice_window import SliceWindow
from dns_node.cluster.replication.staging import is_slice, propose_staged
from dns_node.diagnostics.stored_messages import Reason
from dns_node.store.layout import OLDEST_SCHEMA

DEADLINE_S = 5.0
LEADERLESS_S = 3.0
CUT_OFF_TICKS = 5
"""Number of consecutive `Proposer.tick` calls without a reachable majority before a node refuses
changes. The delay lets a node that was itself paused read its peers' frames first."""
RETRY_S = 1.0
"""A command that the leader has refused is forwarded again after this time at the latest."""
PENDING_MAX = 4096
PENDING_OCTETS_MAX = 64 << 20
COMMAND_OCTETS_MAX = ENTRY_SIZE_OCTETS_MAX - 64
"""Maximum size of a command in one log entry. A larger command is split over several entries
(`dns_node.cluster.replication.staging`)."""

ENTRY_LOAD_OCTETS_MAX = 2 * ENTRY_SIZE_OCTETS_MAX
"""Maximum total cost of a log entry with more than one command. It keeps expensive commands in
separate entries, because a change from another member has to wait for all entries in flight."""


TOO_BUSY = "TOO BUSY: too many changes are waiting"
OUTCOME_UNKNOWN_HINT = (
    "The change was submitted and may still be made; retry with the same operation id to find out."
)


class Forward(msgspec.Struct, frozen=True, array_like=True):
    """A command that a follower forwards to the leader."""

    attempt: int
    command: bytes


class Refusal(msgspec.Struct, frozen=True, array_like=True):
    """The leader's rejection of the command forwarded in *attempt*. *is_final* means that an
    immediate retry would fail too."""

    attempt: int
    operation_id: bytes
    reason: str
    is_final: bool = False


@dataclass(slots=True, eq=False)
class _Pending:
    command: Command
    octets: bytes
    timeout_s: float
    deadline_s: float
    answers: list[Deferred[ProposalOutcome]]
    route: tuple[str, int] | None = None
    routed_s: float = 0.0
    attempt: int = 0
    """The number of the latest attempt."""
    attempts: set[int] = field(default_factory=set)
    refusal: str = ""
    queued: _Queued | None = None


@dataclass(slots=True, eq=False)
class _Queued:
    operation_id: bytes
    octets: bytes
    load_octets: int
    node: str
    actor: str
    attempt: int
    pending: _Pending | None = None
    is_withdrawn: bool = False
    arrival: int = 0


def _parse[Frame](body: bytes, kind: type[Frame]) -> Frame:
    try:
        return msgspec.msgpack.decode(body, type=kind)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed {kind.__name__.lower()}: {error}") from error


@dataclass(frozen=True, slots=True)
class StoreQueries:
    """The lookups in this node's store that a proposer needs to check commands."""

    schema: Callable[[], int]
    """Returns the cluster's current store schema (format version)."""
    missing_right: Callable[[Command], str]
    """Returns why the member that submitted a command is not authorized to make it, or ''."""
    cost_octets: Callable[[Command, int], int]
    """Returns the cost of applying a command that has the given size in the log."""


class Proposer:
    """Tracks this node's pending commands and, on the leader, batches commands into log entries.

    *send(node, kind, body)* sends a frame to a member. *find_outcome(operation_id)* looks up an
    outcome in this node's store. *reach()* returns which voters are reachable. *seconds* is the
    `DeadlineClock`. *window* limits the slices of large changes that are on their way.
    """

    def __init__(
        self,
        node: str,
        seconds: Callable[[], float],
        send: Callable[[str, str, bytes], bool],
        find_outcome: Callable[[bytes], Outcome | None],
        reach: Callable[[], Reachability],
        kick: Callable[[], None],
        store: StoreQueries,
        window: SliceWindow,
    ):
        self.node = node
        self._seconds, self._send, self._find_outcome = seconds, send, find_outcome
        self._reach, self._kick, self._store = reach, kick, store
        self._window = window
        self._pending: dict[bytes, _Pending] = {}
        self._queue: FairQueue[_Queued] = FairQueue()
        self._pending_octets = 0
        self._attempt = self._arrivals = 0
        self._leader: str | None = None
        self._term = 0
        self._leaderless_s = seconds()
        self._cut_off_ticks = 0
        self.stopped = ""
        """The reason why this node can't accept any change now, or ''."""
        self.paused = ""
        """The reason why this node can't apply changes, and so accepts no new ones, or ''."""
        self.reserve = ""
        """The reason why only essential cluster commands are accepted (low disk space), or ''."""

    # The client's side

    def propose(
        self, command: Command, deadline_s: float = DEADLINE_S, *, is_new: bool = False
    ) -> Deferred[ProposalOutcome]:
        """Propose *command* and return a Deferred of its outcome, which never fails.

        A command larger than a log entry is staged in pieces, and *deadline_s* then applies to each
        piece. *is_new* means that the command was never proposed before, so the store is not
        searched for an earlier outcome.
        """
        octets = compose_command(command)
        if why := self.stopped or self.paused:
            return succeed(NotTaken((f"{why} The change was not made.",)))
        if why := self.rejection_reason(command):
            return succeed(NotTaken((why,)))
        outcome = None if is_new else self._find_outcome(command.operation_id)
        if outcome is not None:
            return succeed(answer_of(outcome, command.operation_id))
        if len(octets) > COMMAND_OCTETS_MAX:
            return ensureDeferred(
                propose_staged(command, octets, lambda piece: self.propose(piece, deadline_s))
            )
        earlier = self._pending.get(command.operation_id)
        answer: Deferred[ProposalOutcome] = Deferred()
        if earlier is not None:
            earlier.answers.append(answer)
            return answer
        why = self._why_not(command, len(octets))
        if why:
            return succeed(NotTaken((f"{why} The change was not made; try again.",)))
        self._pending_octets += len(octets)
        now_s = self._seconds()
        pending = _Pending(command, octets, deadline_s, now_s + deadline_s, [answer])
        self._pending[command.operation_id] = pending
        self._route(pending, now_s)
        self._check(pending, now_s)
        return answer

    def rejection_reason(self, command: Command) -> str:
        """Return an error message if *command* needs a newer schema than the cluster's, otherwise
        ''."""
        needed = needed_schema(command)
        if needed <= OLDEST_SCHEMA or needed <= (schema := self._store.schema()):
            return ""
        return Reason.TOO_NEW.line(needed, schema)

    def find_obstacle(self) -> str:
        """Return a sentence explaining why even a small change would be refused now, or ''."""
        return self.stopped or self.paused or self.reserve or self._overload_reason("", 0)

    def _why_not(self, command: Command, size_octets: int) -> str:
        """Return a sentence explaining why *command* is refused, or ''."""
        if self.reserve and not self._is_essential(command):
            return self.reserve
        return self._overload_reason(command.actor, size_octets)

    def _overload_reason(self, actor: str, size_octets: int) -> str:
        """Return a sentence explaining why the queues have no room for a command of *actor* with
        this size, or ''."""
        if self._is_full_for(actor, size_octets):
            return (
                f"{TOO_BUSY} ({len(self._pending)}, {self._pending_octets >> 10} KiB; at most "
                f"{PENDING_MAX}, {PENDING_OCTETS_MAX >> 10} KiB)."
            )
        if self._leader == self.node and self._queue.is_full_for(self.node, actor):
            return f"{TOO_BUSY} for the log ({self._queue.octets >> 10} KiB)."
        return ""

    def _is_full_for(self, actor: str, size_octets: int) -> bool:
        """Return whether too many commands are pending to accept another from *actor*. When one
        actor has reached the limits, each other actor still gets a small share."""
        number, octets = len(self._pending), self._pending_octets + size_octets
        if number < PENDING_MAX and octets <= PENDING_OCTETS_MAX:
            return False
        own = [each for each in self._pending.values() if each.command.actor == actor]
        own_octets = sum(len(each.octets) for each in own) + size_octets
        return (
            len(own) >= PENDING_MAX // ACTORS_PART
            or own_octets > PENDING_OCTETS_MAX // ACTORS_PART
            or number >= 2 * PENDING_MAX
            or octets > 2 * PENDING_OCTETS_MAX
        )

    def _is_essential(self, command: Command) -> bool:
        """Return whether *command* is accepted even when the disk is nearly full.

        This depends only on the command's operations, not on the interface that it claims to come
        from, which a compromised member could forge. Unauthorized commands don't qualify, because
        even a rejected command uses space in the log and the store.
        """
        is_own = all(each.is_essential for each in command.operations)
        return is_own and bool(command.operations) and not self._store.missing_right(command)

    def on_outcomes(self, outcomes: list[tuple[bytes, Outcome]]) -> None:
        """Resolve the pending commands that this node's store has just applied."""
        for operation_id, outcome in outcomes:
            pending = self._pending.get(operation_id)
            if pending is not None:
                if is_slice(pending.command):
                    self._advance_slices(pending)
                self._answer(pending, outcome)

    def _advance_slices(self, applied: _Pending) -> None:
        """Send the oldest slices that the window has room for after the slice *applied*. The
        deadlines of all slices start again, because their turn has come closer."""
        self._window.release(applied.command.operation_id)
        now_s = self._seconds()
        for pending in list(self._pending.values()):
            if pending is not applied and is_slice(pending.command):
                pending.deadline_s = now_s + pending.timeout_s
                self._route(pending, now_s)

    def on_disconnected(self, node: str) -> None:
        """Have the commands that were sent on the lost connection to *node* forwarded again."""
        for pending in self._pending.values():
            if pending.route is not None and pending.route[0] == node:
                pending.route = None

    def look_up(self) -> None:
        """Resolve the pending commands whose outcome is already in the store; call after installing
        a snapshot."""
        for pending in list(self._pending.values()):
            outcome = self._find_outcome(pending.command.operation_id)
            if outcome is not None:
                self._answer(pending, outcome)

    def on_leader(self, leader: str | None, term: int) -> None:
        """Record the new *leader* (None if there is none) and *term*, and send the pending commands
        to that leader."""
        now_s = self._seconds()
        if leader is None and self._leader is not None:
            self._leaderless_s = now_s
        self._leader, self._term = leader, term
        if leader != self.node:
            self._drop_queue("the leader has changed")
        for pending in list(self._pending.values()):
            self._route(pending, now_s)

    @property
    def route(self) -> tuple[str, int] | None:
        """The leader and its term, if there is one."""
        return None if self._leader is None else (self._leader, self._term)

    def should_fail_fast(self) -> bool:
        """Return whether this node has been without a leader or a majority for so long that a
        client should not wait for one. The same applies while the node is `paused`."""
        if self.paused:
            return True
        return self._leaderless_duration_s() >= LEADERLESS_S or self._cut_off_ticks >= CUT_OFF_TICKS

    @property
    def is_cut_off(self) -> bool:
        """Whether this node works and is not excluded, but reaches no leader and no majority."""
        if self.stopped or (reach := self._reach()).exclusion:
            return False
        return reach.is_cut_off(self._leader)

    def explain(self, refusal: str) -> tuple[str, str]:
        """Return a sentence explaining why no leader answers, and a hint on what to do. *refusal*
        is the reason that the leader gave, if any."""
        if self.paused:
            return self.paused, "Try again, or ask another node."
        reach = self._reach()
        if reach.exclusion:
            return f"{reach.exclusion}.", "Ask another node."
        why, hint = reach.explain(self._leader, self._leaderless_duration_s(), refusal)
        return f"NOT LEADER YET: {why}", hint

    def _leaderless_duration_s(self) -> float:
        return self._seconds() - self._leaderless_s if self._leader is None else 0.0

    @property
    def has_pending(self) -> bool:
        """Whether any command is waiting for its outcome, or is queued to be appended to the
        log."""
        return bool(self._pending or self.waiting)

    def tick(self) -> None:
        """Time out the commands that are past their deadline, and forward those that the leader
        does not have."""
        now_s = self._seconds()
        is_cut_off = self._reach().is_cut_off(self._leader)
        self._cut_off_ticks = self._cut_off_ticks + 1 if is_cut_off else 0
        for pending in list(self._pending.values()):
            if not pending.attempt and is_slice(pending.command) and self._window.waits_for_voter():
                pending.deadline_s = now_s + pending.timeout_s
            self._check(pending, now_s)
            if pending.command.operation_id not in self._pending:
                continue  # Never forward a command that may already have been reported as refused.
            is_refused = self._leader != self.node and pending.attempt not in pending.attempts
            if is_refused and now_s - pending.routed_s > RETRY_S:
                pending.route = None
            self._route(pending, now_s)

    def stop(self, why: str) -> None:
        """Resolve all pending commands and refuse new ones, with the reason *why*."""
        self.stopped = why
        self._drop_queue(why)
        for pending in list(self._pending.values()):
            self._give_up(pending, why)

    # The leader's side

    @property
    def waiting(self) -> int:
        """The size of the backlog for the next log entry: the number of queued commands or their
        cost in KiB, whichever is greater."""
        return max(self._queue.count, self._queue.octets >> 10)

    def next_entry(self) -> bytes | None:
        """Return the payload of the next log entry, with as many queued commands as fit; None if
        there are none. Within the entry, the commands are in arrival order."""
        taken: dict[int, msgspec.Raw] = {}
        octets, load_octets = 16, 0
        for _ in range(len(self._queue)):
            queued = self._queue.first()
            load_octets += queued.load_octets
            if octets + len(queued.octets) > ENTRY_SIZE_OCTETS_MAX:
                break
            if taken and load_octets > ENTRY_LOAD_OCTETS_MAX:
                break
            self._queue.take()
            if queued.is_withdrawn:
                continue
            octets += len(queued.octets)
            taken[queued.arrival] = msgspec.Raw(queued.octets)
            if queued.pending is not None:
                queued.pending.attempts.add(queued.attempt)
                queued.pending.queued = None
        commands = tuple(map(taken.__getitem__, sorted(taken)))
        return compose_entry(commands, self._store.schema()) if commands else None

    def on_forward(self, node: str, body: bytes) -> None:
        """Queue a command forwarded by the member *node*, or send a refusal if this node can't
        accept it. Raises CodecError if the frame is malformed or the command names another member
        as its source."""
        forward = _parse(body, Forward)
        try:
            command = parse_command(forward.command)
        except UnknownSchemaError:
            return  # From a newer release; the sender reports "unknown" at the deadline.
        if command.node != node:
            raise CodecError(f"a change in the name of node {command.node!r}")
        reason, is_final = "", True
        if self.stopped or self._leader != self.node:
            reason, is_final = "not the leader", False
        elif self.reserve and not self._is_essential(command):
            reason = self.reserve
        elif reason := self.rejection_reason(command):
            is_final = False  # Retry: this node's store lags behind the sender's.
        elif (
            self._queue.is_full_for(node, command.actor)
            or len(forward.command) > COMMAND_OCTETS_MAX
        ):
            reason = f"{TOO_BUSY} at the leader."
        elif wrong := find_malformed_value(command):
            reason = f"{wrong}."
        if reason:
            self._refuse(node, forward.attempt, command.operation_id, reason, is_final)
            return
        # Re-encode the command. Parsing skips unknown fields, which could be nested so deeply that
        # another member's store thread could not read the entry.
        octets = compose_command(command)
        load = self._store.cost_octets(command, len(octets))
        self._enqueue(
            _Queued(command.operation_id, octets, load, node, command.actor, forward.attempt)
        )

    def on_refusal(self, node: str, body: bytes) -> None:
        """Handle the leader's refusal of a forwarded command; that attempt then counts as never
        made. Raises CodecError if *body* is malformed."""
        refusal = _parse(body, Refusal)
        pending = self._pending.get(refusal.operation_id)
        if pending is not None:
            pending.attempts.discard(refusal.attempt)
            pending.refusal = refusal.reason
            if refusal.is_final and not pending.attempts:
                text = f"node {node} leads: {refusal.reason} The change was not made; try again."
                self._answer(pending, NotTaken((text,)))
            elif not pending.attempts and pending.route is not None and pending.route[0] == node:
                pending.route = None  # The next tick tries again: it may have just been elected.

    def _enqueue(self, queued: _Queued) -> None:
        queued.arrival = self._arrivals = self._arrivals + 1
        self._queue.put(queued)
        self._kick()

    def _drop_queue(self, reason: str) -> None:
        while self._queue:
            queued = self._queue.take()
            if queued.pending is not None:
                queued.pending.queued = queued.pending.route = None
            else:
                self._refuse(queued.node, queued.attempt, queued.operation_id, reason)

    def _refuse(
        self, node: str, attempt: int, operation_id: bytes, reason: str, is_final: bool = False
    ) -> None:
        refusal = Refusal(attempt, operation_id, reason, is_final)
        self._send(node, "refusal", msgspec.msgpack.encode(refusal))

    def _route(self, pending: _Pending, now_s: float) -> None:
        """Send *pending* to the current leader, unless there is none or it already has the
        command."""
        if (route := self.route) is None or pending.route == route:
            return
        if is_slice(pending.command) and not self._window.admit(pending.command.operation_id):
            return
        self._attempt += 1
        if self._leader == self.node:
            command, octets = pending.command, pending.octets
            if self._queue.is_full_for(self.node, command.actor):
                return
            load = self._store.cost_octets(command, len(octets))
            pending.queued = _Queued(
                command.operation_id, octets, load, self.node, command.actor, self._attempt, pending
            )
            self._enqueue(pending.queued)
        else:
            forward = msgspec.msgpack.encode(Forward(self._attempt, pending.octets))
            if not self._send(route[0], "forward", forward):
                return
            pending.attempts.add(self._attempt)
        pending.route, pending.routed_s, pending.attempt = route, now_s, self._attempt

    def _check(self, pending: _Pending, now_s: float) -> None:
        if now_s >= pending.deadline_s or (not pending.attempts and self.should_fail_fast()):
            self._give_up(pending, *self.explain(pending.refusal))

    def _give_up(self, pending: _Pending, why: str, hint: str = "Try again.") -> None:
        outcome = self._find_outcome(pending.command.operation_id)
        if outcome is not None:
            self._answer(pending, outcome)
        elif pending.attempts:
            self._answer(
                pending, Unknown(pending.command.operation_id, f"{why} {OUTCOME_UNKNOWN_HINT}")
            )
        else:
            self._answer(pending, NotTaken((f"{why} The change was not made. {hint}",)))

    def _answer(self, pending: _Pending, answer: ProposalOutcome) -> None:
        del self._pending[pending.command.operation_id]
        self._pending_octets -= len(pending.octets)
        self._window.release(pending.command.operation_id)
        if pending.queued is not None:
            pending.queued.is_withdrawn = True
        for waiting in pending.answers:
            waiting.callback(answer_of(answer, pending.command.operation_id))


def answer_of(answer: ProposalOutcome, operation_id: bytes) -> ProposalOutcome:
    """Return the outcome to report to the client for *answer*.

    A rejection because the operation id is too old (`TOO_OLD`) becomes Forgotten, since the
    operation may have been applied earlier. Any other answer is returned unchanged.
    """
    return Forgotten(operation_id, TOO_OLD.reasons[0]) if answer == TOO_OLD else answer
