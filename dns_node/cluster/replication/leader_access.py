"""A replica's access to the leader: remote calls and linearizable reads. On the leader itself, this
includes the `sequencer`, which evaluates change requests one at a time."""

from collections.abc import Callable, Set
from typing import Any, Final

from dns_node.cluster.operations.command import Command, NotTaken, Unknown, new_operation_id
from dns_node.cluster.replication.consensus import QUORUM_CONTACT_S
from dns_node.cluster.replication.leader_calls import (
    CALL,
    REPLY,
    LeaderCalls,
    NotServedError,
    Route,
)
from dns_node.cluster.replication.log_compaction import REACH_S
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.proposer import DEADLINE_S, Proposer
from dns_node.cluster.replication.read_index import CONFIRMATION, PROBE, ReadIndex
from dns_node.cluster.replication.sequencer import Sequencer

_RANDOM_BITS: Final = 40


class LeaderAccess:
    """Gives the replica of *node* remote calls to the leader and linearizable reads.

    *deadline_seconds* is the `DeadlineClock`. *find_parts()* returns None while the replica is
    closed or has failed. *is_forked()* is as in `Replica`, *kick()* asks for a step, and *rng()*
    returns a random number below 1.
    """

    def __init__(
        self,
        node: str,
        reactor: Any,
        deadline_seconds: Callable[[], float],
        proposer: Proposer,
        find_parts: Callable[[], Parts | None],
        is_forked: Callable[[], bool],
        send: Callable[[str, str, bytes], bool],
        kick: Callable[[], None],
        rng: Callable[[], float],
    ):
        self.node, self._proposer, self._rng = node, proposer, rng
        self._find_parts, self._is_forked, self._send = find_parts, is_forked, send
        self.calls = LeaderCalls(self, reactor, deadline_seconds, self._draw())
        self.reads = ReadIndex(self, self.calls, reactor)
        self.sequencer = Sequencer(reactor.seconds, deadline_seconds, kick, self.reads.confirm)
        self.receivers: dict[str, Callable[[str, bytes], None]] = {
            CALL: self.calls.on_call,
            REPLY: self.calls.on_reply,
            PROBE: self.reads.on_probe,
            CONFIRMATION: self.reads.on_confirmation,
        }
        """The handler for each kind of frame."""

    def on_leader(self) -> None:
        """Notify pending calls, pending reads and the sequencer that the leader or term has
        changed, or that replication has stopped."""
        route = self._proposer.route
        is_own = route is not None and route[0] == self.node and not self._proposer.stopped
        self.sequencer.on_leader(route if is_own else None)
        self.reads.on_change()
        self.calls.on_change()

    @property
    def applied_index(self) -> int:
        """The index of the last entry applied to the local store; 0 while the store is not
        usable."""
        parts = self._find_parts()
        return 0 if parts is None or self._is_forked() else parts.applier.applied_index

    def find_route(self) -> Route | None:
        """Return the leader's id and term, or None if no leader can be reached."""
        parts, route = self._find_parts(), self._proposer.route
        if parts is None or route is None or self._proposer.stopped or self._proposer.paused:
            return None
        is_heard = route[0] == self.node or parts.progress.is_heard(route[0], REACH_S)
        return route if is_heard else None

    def find_voters(self) -> Set[str]:
        """Return the voters of the latest configuration in the log, committed or not."""
        parts = self._find_parts()
        return frozenset() if parts is None else parts.journal.voters()

    def may_confirm(self, leader: str, term: int) -> bool:
        """Return whether this node may confirm that it follows *leader* in *term*. A voter whose
        disk has lost entries must not, because it may also have forgotten a later term."""
        parts = self._find_parts()
        if parts is None or (core := parts.consensus.core) is None:
            return False
        is_whole = parts.journal.gap is None and parts.memory.may_campaign(parts.journal)
        return is_whole and (core.leader(), core.term) == (leader, term)

    def find_outage(self, refusal: str, *, is_overdue: bool) -> NotServedError | None:
        """Return an error that explains why no leader answers a call. Return None if the call is
        not overdue and waiting may still help."""
        if self._proposer.stopped:
            return NotServedError(self._proposer.stopped)
        if not is_overdue and not self._proposer.should_fail_fast():
            return None
        return NotServedError(*self._proposer.explain(refusal))

    def send(self, node: str, kind: str, body: bytes) -> bool:
        """Send a frame; return False if it was dropped. Calls are not sent to a silent leader: it
        may be partitioned, and the outcome of the call would be unknown."""
        parts = self._find_parts()
        if parts is None or (kind == CALL and not parts.progress.is_heard(node, QUORUM_CONTACT_S)):
            return False
        return self._send(node, kind, body)

    async def wait_committed(self) -> None:
        """On the leader: return when the store has all entries that are committed now, including
        those of earlier leaders.  Raises NotServedError."""
        parts = self._find_parts()
        if parts is None or (core := parts.consensus.core) is None:
            raise NotServedError("not the leader")
        index, term, applier = core.commit_index, core.term, parts.applier

        def is_applied() -> bool:
            return applier.applied_index >= index and applier.applied_term == term

        if not await self.calls.wait_for_store(is_applied, DEADLINE_S):
            raise NotServedError("its store is not making progress")

    async def pass_through_log(self, timeout_s: float) -> None:
        """Propose a no-op command and return once the local store has applied it. Raises
        NotServedError."""
        octets = b"".join(self._draw().to_bytes(_RANDOM_BITS // 8) for _ in range(2))
        operation_id = new_operation_id(self.applied_index, octets)
        command = Command(operation_id, 0, "cluster", self.node, (), node=self.node)
        outcome = await self._proposer.propose(command, timeout_s, is_new=True)
        if isinstance(outcome, NotTaken | Unknown):
            raise self.find_outage("", is_overdue=True) or AssertionError("it is overdue")

    def _draw(self) -> int:
        return int(self._rng() * (1 << _RANDOM_BITS))
