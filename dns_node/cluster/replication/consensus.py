"""Drives the Raft core (pysyncobj): handles incoming messages and ticks, and sends messages.
Messages pass through the safety filter in `guard`, and the log is kept in `journal`.

Everything runs in the reactor and nothing blocks. Messages that depend on durable data wait in an
outbox until the journal is flushed; they are dropped if the term changes meanwhile.
"""

from collections import deque
from collections.abc import Callable
from pathlib import Path

from dns_node.cluster.replication.disk_watch import SLOW_S, STALL_S
from dns_node.cluster.replication.guard import (
    Campaign,
    Deliver,
    Distrust,
    Forked,
    Guard,
    GuardAction,
    NeedSnapshot,
    PostponeElection,
    SendMessage,
)
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.raft import (
    ELECTION_MIN_S,
    SLACK_ROUND_TRIPS,
    SLACK_S_MAX,
    RaftCore,
)
from dns_node.cluster.replication.raft_messages import (
    ALIVE,
    Ack,
    AppendEntries,
    Quiet,
    RaftMessage,
    RequestPreVote,
    TimeoutNow,
)
from dns_node.cluster.replication.round_trips import RoundTrips

QUORUM_CONTACT_S = 1.0
ALIVE_EVERY_S = 0.25
REPEAT_S = 0.05
"""An identical ack is suppressed within this interval, because a message that only advances the
commit index needs no ack."""
NON_VOTER_ACK_S = 0.25
"""Minimum interval between the acks of a node without a vote, since no commit waits for them."""

LEADER_CHANGED = "the leader has changed; check the member list before trying again"
NOT_LEADING = "this node is not the leader"


class Consensus:
    """Drives the Raft core of one node.

    - *send(node, message)* returns False when the connection could not accept the message.
    - *on_stop(why)* is called when this node must stop replicating.
    - *on_need_snapshot(node)* is called when *node* needs entries that are no longer in the log.
    - *on_distrust(node, why)* is called when *node* sends a message that no correct leader would
      send.
    - *on_fork(node)* is called when this node's applied entries differ from the log of its leader
      *node*.
    """

    def __init__(
        self,
        node: str,
        directory: Path,
        journal: Journal,
        send: Callable[[str, RaftMessage], bool],
        seconds: Callable[[], float],
        rng: Callable[[], float],
        on_stop: Callable[[str], None],
        on_need_snapshot: Callable[[str], None],
        on_distrust: Callable[[str, str], None],
        on_fork: Callable[[str], None],
        now_ms: Callable[[], int],
        round_trips: RoundTrips,
    ):
        self.node, self.journal = node, journal
        self._directory, self._send = directory, send
        self._seconds, self._rng = seconds, rng
        self._on_stop, self._on_need_snapshot = on_stop, on_need_snapshot
        self._on_distrust, self._on_fork = on_distrust, on_fork
        self._now_ms = now_ms
        self._round_trips = round_trips
        self.guard = Guard(ELECTION_MIN_S, round_trips.latest_s, node)
        self.round_trip_s = 0.0
        """The round trip to a majority, or to the leader if that is longer, without queues."""
        self.is_log_stalled = False
        """Set this while the journal's disk hangs, so that entries don't pile up in memory."""
        self._vote_began_s: float | None = None
        """Since when the term or the vote has been waiting for the disk."""
        self._vote_wait_s = self._vote_factor = 0.0
        """The time to allow for an election if the last vote was slow to write, and its random
        ratio to the duration of that write."""
        self.core: RaftCore | None = None
        self._up: dict[str, bool] = {}
        self._outbox: deque[tuple[int, int, str, RaftMessage]] = deque()
        self._alive_s: dict[str, float] = {}
        """When each node was last sent an ack, or another sign of life."""
        self._acked: dict[str, tuple[Ack, int, float]] = {}
        self._change: tuple[int, Callable[[str], None]] | None = None
        """The pending voter change: the term in which it began, and its completion callback."""

    def begin(self, is_voter: bool) -> None:
        """Create the Raft core from the journal's current contents, as a voter or a non-voting
        follower."""
        self.end()
        self.core = RaftCore(
            self.node,
            is_voter,
            self.journal,
            self._directory,
            self._on_core_sends,
            self._seconds,
            self._rng,
            self._now_ms,
        )
        for node, is_readonly in self._up.items():
            self.core.set_up(node, is_readonly)

    def end(self) -> None:
        """Discard the Raft core. Incoming messages are dropped until `begin` creates a new one."""
        if self.core is not None:
            self.core.destroy()
        self.core = None
        self._outbox.clear()
        self._change_ended(LEADER_CHANGED)

    def connected(self, node: str, is_readonly: bool) -> None:
        """Note that a member has connected; *is_readonly* means that it is not a voter."""
        self.guard.lose(node)
        self._acked.pop(node, None)
        self._up[node] = is_readonly
        if self.core is not None:
            self.core.set_up(node, is_readonly)

    def disconnected(self, node: str) -> None:
        """Note that a member has disconnected."""
        self._up.pop(node, None)
        self.guard.lose(node)
        if self.core is not None:
            self.core.set_down(node)

    def receive(self, node: str, envelope_term: int, message: RaftMessage) -> None:
        """Handle a message that *node* sent while its term was *envelope_term*."""
        if self.is_log_stalled and isinstance(message, AppendEntries):
            message = Quiet(message.term, message.commit_index)
        if isinstance(message, RequestPreVote) and not self.journal.is_term_durable:
            return  # An election is still under way.
        if self.core is not None:
            facts = self.core.facts()
            self._do(self.guard.receive(node, envelope_term, message, facts, self.journal))

    def receive_part(self, node: str) -> None:
        """Note that a part of a frame from *node* has arrived."""
        if self.core is not None:
            self._do(self.guard.on_partial_frame(node, self.core.facts()))

    def measure_distance(self) -> None:
        """Update `round_trip_s`."""
        if (core := self.core) is not None:
            to_majority_s = self._round_trips.to_majority_s(core.facts().voters)
            self.round_trip_s = max(to_majority_s, self._round_trips.shortest_s(core.leader()))

    def set_timeouts(self, *, is_resting: bool) -> None:
        """Adapt the timeouts to `round_trip_s`, and to whether the cluster is idle."""
        slack_s = min(SLACK_ROUND_TRIPS * self.round_trip_s, SLACK_S_MAX)
        self.guard.election_min_s = ELECTION_MIN_S + slack_s
        if self.core is not None:
            self.core.set_timeouts(slack_s, is_resting=is_resting)

    def step(self) -> None:
        """Act on journal writes that have become durable, then tick the Raft core.

        Messages that were waiting for these writes are released: outgoing ones are sent, and
        incoming ones are delivered to the core.
        """
        core = self.core
        if core is None:
            return
        if self._outbox:
            self._release()
        facts = core.facts()
        if actions := self.guard.on_durable(facts, self.journal):
            self._do(actions)
            if self.core is not core:
                return
        # Without other voters, the core counts its own copy as the majority at once.
        if core.is_voter and not facts.voters and not self.journal.is_durable:
            return
        if facts.voters:
            self._allow_for_slow_votes(core)
        if core.take_election_timeout():
            self._do(self.guard.begin_pre_vote(facts, self.journal))
        core.tick()
        if self._change is not None and self._change[0] != core.term:
            self._change_ended(LEADER_CHANGED)
        if self.journal.violation:
            self._on_stop(self.journal.violation)

    def _allow_for_slow_votes(self, core: RaftCore) -> None:
        """Extend the election timeout while a slow disk is writing the term or the vote, because
        the others may take just as long. Equal timeouts would split the vote again and again."""
        if self.journal.is_term_durable:
            self._vote_began_s = None
        elif self._vote_began_s is None:
            self._vote_began_s = self._seconds()
            self._vote_wait_s = self._vote_factor = 0.0
        elif (delay_s := self._seconds() - self._vote_began_s) >= SLOW_S:
            self._vote_factor = self._vote_factor or 2 + self._rng()
            self._vote_wait_s = self._vote_factor * min(delay_s, STALL_S)
            core.postpone_election(self._vote_wait_s)

    def step_down(self, successor: str) -> None:
        """Stop leading at once, and tell *successor* to stand for election."""
        if self.core is not None and self.core.is_leader:
            self._send(successor, TimeoutNow(self.core.term))
            self.core.step_down()

    def may_propose(self, within_s: float) -> bool:
        """Return whether this node leads and has heard from a majority within *within_s*."""
        if self.core is None:
            return False
        facts = self.core.facts()
        return facts.is_leader and self.guard.has_quorum_contact(facts, within_s)

    def change_voter(self, node: str, is_added: bool, on_end: Callable[[str], None]) -> None:
        """Add or remove one voter. Only one change may be pending at a time, which the core does
        not enforce. *on_end* receives '' once the change is committed, otherwise the reason for the
        failure."""
        if self._change is not None:
            on_end("another membership change is in progress")
        elif self.core is None or not self.may_propose(QUORUM_CONTACT_S):
            on_end(NOT_LEADING)
        else:
            self._change = self.core.term, on_end
            self.core.change_voter(node, is_added, self._change_ended)

    def _change_ended(self, why: str) -> None:
        if self._change is not None:
            (_, on_end), self._change = self._change, None
            on_end(why)

    def _on_core_sends(self, node: str, message: RaftMessage) -> bool:
        if self.core is None:
            return False
        self._do(self.guard.send(node, message, self.core.facts(), self.journal))
        return True

    def _do(self, actions: list[GuardAction]) -> None:
        for action in actions:
            if self.core is None:
                return
            match action:
                case Deliver(node, message, is_rollback):
                    self.core.deliver(node, message, is_rollback)
                case SendMessage(node, message, is_held):
                    self._post(node, message, is_held)
                case NeedSnapshot(node):
                    self._on_need_snapshot(node)
                case Distrust(node, why):
                    self._on_distrust(node, why)
                case Forked(node):
                    self._on_fork(node)
                case Campaign():
                    self.core.campaign()
                case PostponeElection(delay_s):
                    # Wait for the candidate's disk only once, since it may never stand.
                    self.core.postpone_election(delay_s + self._vote_wait_s)
                    self._vote_wait_s = 0.0

    def _post(self, node: str, message: RaftMessage, is_held: bool) -> None:
        if not is_held or self.journal.is_durable:
            if not self._is_repeated(node, message):
                self.guard.sent(node, message, is_accepted=self._send(node, message))
            return
        assert self.core is not None
        self._outbox.append((self.journal.sequence, self.core.term, node, message))
        now_s = self._seconds()
        if isinstance(message, Ack) and now_s - self._alive_s.get(node, 0.0) > ALIVE_EVERY_S:
            # A node with a slow disk must not look dead.
            self._alive_s[node] = now_s
            self._send(node, ALIVE)

    def _release(self) -> None:
        if self.core is None:
            return
        current_term = self.core.term
        while self._outbox and self._outbox[0][0] <= self.journal.durable_sequence:
            _, term, node, message = self._outbox.popleft()
            if term == current_term and not self._is_repeated(node, message):
                self._send(node, message)

    def _is_repeated(self, node: str, message: RaftMessage) -> bool:
        """Return whether *message* is an ack that *node* does not need so soon after the last one.
        Otherwise record it as sent."""
        if not isinstance(message, Ack) or not message.success or self.core is None:
            return False
        now_s, term = self._seconds(), self.core.term
        acked, acked_term, acked_s = self._acked.get(node, (None, 0, 0.0))
        is_needless = acked == message or not self.core.is_voter
        interval_s = REPEAT_S if self.core.is_voter else NON_VOTER_ACK_S
        if is_needless and acked_term == term and now_s - acked_s < interval_s:
            return True
        self._acked[node], self._alive_s[node] = (message, term, now_s), now_s
        return False
