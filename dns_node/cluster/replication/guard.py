"""The guard: a filter that decides which messages the Raft core (pysyncobj) receives, which it may
send, and when.

Unmodified pysyncobj can lose acknowledged writes in several ways; each rule below prevents one of
them, or a needless election or transfer. The guard does no I/O: it is given the core's state, the
log and the time, and returns actions. The code refers to the rules by name:

- G1: An ack counts only in the term in which it was made.
- G2: A node has one vote per term, and only members vote.
- G3: A node that has recently heard from its leader ignores candidates.
- G4: Entries that the log already holds are never truncated, and committed ones never replaced.
- G5: The commit index advances only over entries that were checked against this leader's log.
- G6: The core never sends or receives its own snapshot format (a dump).
- G7: A failed log check is always answered with "continue after my commit index".
- G8: A stale leader or candidate is told the current term.
- G9: A voter stands for election only after a majority has said that it would vote for it
  (pre-vote, section 9.6 of Ongaro's dissertation). The leader and those who hear it don't say so.
  A node that says so postpones its own election, so that distant voters don't split the vote.
- G10: Arriving octets are a sign of life, even if their message is not complete yet.
- G11: No entry is sent twice on one connection, unless the follower has failed a log check since.
- D1: Acks and votes are sent only once they are durable.
- D2: A follower's ack reaches the core only once the entries are durable on the leader too.
- D3: The commit index never exceeds this node's own durable index, even if the leader's is higher.
- D4: A leader's messages are sent only once its term is durable. (Without other voters, the core is
  elected and commits its no-op in one step, before either is on disk.)
"""

import math
from collections import defaultdict, deque
from collections.abc import Callable, Set
from dataclasses import dataclass
from typing import Protocol

import msgspec

from dns_node.cluster.replication.raft_messages import (
    ALIVE,
    Ack,
    AppendEntries,
    PreVote,
    Quiet,
    RaftMessage,
    RequestPreVote,
    RequestVote,
    ResponseVote,
    Snapshot,
    TimeoutNow,
)

TRANSFER_S = 1.0

UNCHECKED_OCTETS_MAX = 16 * 1024
"""A message with more entries than this waits until the follower has answered a log check."""
ECHO_ERROR_S = 0.01
"""A frame may seem to have been sent this much later than it was: timestamps are rounded, and the
echo includes the time that the follower takes to answer."""

TERM_LEAP_MAX = 1 << 32
"""Largest accepted increase of the term in one message. No election raises the term this far, and
without a limit a faulty node could soon exhaust the range of terms."""


class TermLog(Protocol):
    """The journal interface needed to validate Raft messages: indexes, terms and durability."""

    first_index: int
    last_index: int
    durable_index: int
    placeholder_index: int

    @property
    def is_term_durable(self) -> bool:
        """Whether the current term is on disk."""
        ...

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at *index*, None when it is not held."""
        ...


class RaftState(msgspec.Struct, frozen=True):
    """The current state of the core.  *voters* excludes this node; *peers* are the voters and the
    connected nodes that follow without a vote."""

    now_s: float
    term: int
    commit_index: int
    applied_index: int
    is_leader: bool
    is_voter: bool
    voters: frozenset[str]
    peers: frozenset[str]


class Deliver(msgspec.Struct, frozen=True):
    """Pass *message* to the core as coming from *node*. *is_rollback* means that it truncates
    conflicting entries."""

    node: str
    message: RaftMessage
    is_rollback: bool = False


class SendMessage(msgspec.Struct, frozen=True):
    """Send *message* to *node*; if *is_held*, only once everything given to the journal so far is
    durable."""

    node: str
    message: RaftMessage
    is_held: bool = False


class NeedSnapshot(msgspec.Struct, frozen=True):
    """*node* needs entries that this leader no longer has in its log."""

    node: str


class Distrust(msgspec.Struct, frozen=True):
    """Disconnect *node*, which sent a message that no correct leader would send. *why* is the
    explanation for the operator."""

    node: str
    why: str


class Forked(msgspec.Struct, frozen=True):
    """This node's applied entries differ from the log of its leader *node*.

    That happens when a disk has lost committed entries and a majority has continued without them.
    This node stops applying entries and fetches a snapshot (rule M6 in the module `memory`).
    """

    node: str


class Campaign(msgspec.Struct, frozen=True):
    """Let the core stand for election, because this node has won the pre-vote."""


class PostponeElection(msgspec.Struct, frozen=True):
    """Begin no election for *delay_s*, because this node has given another one its pre-vote. That
    is just long enough for the request for the vote, since the other node may never send it."""

    delay_s: float


GuardAction = Deliver | SendMessage | NeedSnapshot | Distrust | Forked | Campaign | PostponeElection


@dataclass(slots=True)
class _Stream:
    """The entries that this leader has sent on the connection to one follower."""

    sent_index: int = 0
    gap_after: int | None = None
    """The last entry before those that were not sent, because the connection's buffer was full or
    the stream was not checked yet."""
    is_checked: bool = False
    """Whether the follower has answered a log check, so that it will accept what is sent next."""
    restarted_s: float = -math.inf
    """When the stream last went back, after a failed log check."""


class Guard:
    """Filters the messages to and from the Raft core, enforcing the safety rules that the module
    docstring lists. Keeps the votes and acks of the current term, and the time of the last message
    from each node. *round_trip_s(node)* returns how long ago this node sent the frame that *node*
    has just answered. *own* is this node's id."""

    def __init__(
        self,
        election_min_s: float,
        round_trip_s: Callable[[str], float] = lambda node: 0.0,
        own: str = "",
    ):
        self._own = own
        self._pre_vote_began_s = -math.inf
        self.election_min_s = election_min_s
        self._round_trip_s = round_trip_s
        self._pre_vote_number = 0
        self._pre_votes: set[str] | None = None
        self._term = -1
        self._votes: set[str] = set()
        self._acks: dict[str, deque[int]] = {}
        self._streams: defaultdict[str, _Stream] = defaultdict(_Stream)
        self._heard_s: dict[str, float] = {}
        self._leader: str | None = None
        self.leader_heard_s = float("-inf")
        self._leader_commit = self._verified = 0
        self._transfer_until_s = float("-inf")
        self.lagging: set[str] = set()
        """Nodes that need entries which this leader no longer has."""

    def receive(
        self, node: str, envelope_term: int, message: RaftMessage, facts: RaftState, log: TermLog
    ) -> list[GuardAction]:
        """Validate an incoming Raft *message*, and return the resulting deliveries and replies."""
        self._enter_term(facts)
        term = max(envelope_term, getattr(message, "term", 0))
        if term > facts.term + TERM_LEAP_MAX and facts.term:
            return [Distrust(node, f"sent term {term}, but this node is in term {facts.term}")]
        match message:
            case Ack():
                return self._on_ack(node, envelope_term, message, facts, log)
            case ResponseVote(term):
                if node not in facts.voters or term != facts.term or node in self._votes:
                    return []  # G2
                self._votes.add(node)
                return [Deliver(node, message)]
            case RequestVote():
                return self._on_request_vote(node, message, facts)
            case RequestPreVote():
                return self._on_request_pre_vote(node, message, facts, log)
            case PreVote(number):
                is_current = number == self._pre_vote_number
                return self._count_pre_votes({node}, facts) if is_current else []
            case AppendEntries():
                return self._on_append(node, message, facts, log)
            case Quiet(term, commit_index):
                if term < facts.term:
                    return [SendMessage(node, ALIVE)]  # G8
                self._hear_leader(node, term, facts)
                commit_index = min(commit_index, facts.commit_index)  # G5
                return [Deliver(node, Quiet(term, commit_index)), SendMessage(node, ALIVE)]
            case TimeoutNow(term):
                if node != self._leader or term != facts.term:
                    return []
                self._transfer_until_s = facts.now_s + TRANSFER_S
                return [Deliver(node, message)]
        return []

    def send(
        self, node: str, message: RaftMessage, facts: RaftState, log: TermLog
    ) -> list[GuardAction]:
        """Check an outgoing Raft *message*; return what to send now or after the next flush."""
        self._enter_term(facts)
        match message:
            case RequestVote(term, index, index_term):
                is_transfer = facts.now_s < self._transfer_until_s
                vote = RequestVote(term, index, index_term, is_transfer)
                return [SendMessage(node, vote, is_held=True)]  # D1
            case ResponseVote():
                return [SendMessage(node, message, is_held=True)]  # D1
            case Ack(_, _, success):
                return [SendMessage(node, message, is_held=success)]  # D1
            case AppendEntries():
                append = self._next_append(node, message, log)
                return [SendMessage(node, append, is_held=not log.is_term_durable)]  # D4
            case Snapshot(term):
                self.lagging.add(node)
                probe = _probe(term, facts.commit_index, log)  # G6
                return [SendMessage(node, probe, is_held=not log.is_term_durable)]  # D4
        return [SendMessage(node, message)]

    def sent(self, node: str, message: RaftMessage, *, is_accepted: bool = True) -> None:
        """Record whether the connection has accepted *message*. Refused entries are sent again."""
        if isinstance(message, AppendEntries) and message.entries:
            stream = self._streams[node]
            stream.gap_after = None if is_accepted else message.previous_index
            if is_accepted:
                stream.sent_index = max(stream.sent_index, message.entries[-1][1])

    def begin_pre_vote(self, facts: RaftState, log: TermLog) -> list[GuardAction]:
        """Ask the voters for their pre-votes, because the election timeout has passed (G9)."""
        self._enter_term(facts)
        self._pre_vote_number += 1
        self._pre_votes, self._pre_vote_began_s = set(), facts.now_s
        index = log.last_index
        request = RequestPreVote(self._pre_vote_number, index, log.term_at(index) or 0)
        return self._count_pre_votes(set(), facts) or [
            SendMessage(node, request) for node in sorted(facts.voters)
        ]

    @property
    def is_pre_voting(self) -> bool:
        """Whether the election timeout has passed, and this node has neither heard from a leader
        nor won the pre-vote since."""
        return self._pre_votes is not None

    def on_partial_frame(self, node: str, facts: RaftState) -> list[GuardAction]:
        """Return what follows from the arrival of a part of a frame from *node* (G10)."""
        self._enter_term(facts)
        if facts.is_leader and node in self._heard_s and node in facts.peers:
            self._heard_s[node] = facts.now_s
            return [Deliver(node, ALIVE)]
        if not facts.is_leader and node == self._leader:
            self._hear_leader(node, facts.term, facts)
            return [Deliver(node, Quiet(facts.term, facts.commit_index)), SendMessage(node, ALIVE)]
        return []

    def on_durable(self, facts: RaftState, log: TermLog) -> list[GuardAction]:
        """Return the messages to deliver to the core now that more of the journal is durable."""
        self._enter_term(facts)
        actions: list[GuardAction] = []
        if facts.is_leader:
            for node, acks in self._acks.items():
                index = 0
                while acks and acks[0] <= log.durable_index:
                    index = acks.popleft()
                if index and node in facts.peers:
                    actions.append(Deliver(node, Ack(index + 1, reset=False, success=True)))  # D2
        elif self._leader is not None:
            commit_index = self._commit_index(log)
            if commit_index > facts.commit_index:
                actions.append(Deliver(self._leader, Quiet(facts.term, commit_index)))  # D3
        return actions

    def lose(self, node: str) -> None:
        """Forget the pending acks, the sent entries and the last contact time for *node*, which has
        just connected or disconnected."""
        self._acks.pop(node, None)
        self._streams.pop(node, None)
        self._heard_s.pop(node, None)
        self.lagging.discard(node)

    def has_quorum_contact(self, facts: RaftState, within_s: float) -> bool:
        """Return whether this leader has heard from a majority of the voters within *within_s*."""
        heard = 0
        for node, heard_s in self._heard_s.items():
            heard += node in facts.voters and facts.now_s - heard_s <= within_s
        return (heard + facts.is_voter) * 2 > len(facts.voters) + facts.is_voter

    def _enter_term(self, facts: RaftState) -> None:
        if facts.term != self._term:
            self._term = facts.term
            self._votes.clear()
            self._acks.clear()
            self._streams.clear()
            self._pre_votes = None
            self.lagging.clear()
            self._leader = None
            self._leader_commit = self._verified = 0

    def _hear_leader(self, node: str, term: int, facts: RaftState) -> None:
        if term != self._term:
            self._enter_term(
                RaftState(
                    facts.now_s, term, facts.commit_index, facts.applied_index,
                    False, facts.is_voter, facts.voters, facts.peers,
                )
            )  # fmt: skip
        self._leader = node
        self.leader_heard_s = facts.now_s
        self._pre_votes = None

    def _commit_index(self, log: TermLog) -> int:
        return min(self._leader_commit, self._verified, log.durable_index)

    def _on_ack(
        self, node: str, envelope_term: int, ack: Ack, facts: RaftState, log: TermLog
    ) -> list[GuardAction]:
        if envelope_term > facts.term:
            # G1: a vote request that can't be granted makes the core step down and adopt the term.
            return [Deliver(node, RequestVote(envelope_term, -1, -1))]
        if envelope_term < facts.term or not facts.is_leader or node not in facts.peers:
            return []
        self._heard_s[node] = facts.now_s
        alive = Deliver(node, ALIVE)
        stream = self._streams[node]
        stream.is_checked |= ack.reset or ack.success
        if ack.reset:
            if facts.now_s - self._round_trip_s(node) < stream.restarted_s + ECHO_ERROR_S:
                return [alive]  # G11: the missing entries are already on their way.
            stream.sent_index, stream.gap_after = 0, None
            if ack.next_index <= max(log.first_index, log.placeholder_index):
                # The follower's commit index is below the start of our log, but its log may still
                # overlap ours, so probe before sending a snapshot.
                is_probed = node in self.lagging
                self.lagging.add(node)
                return [alive, NeedSnapshot(node)] if is_probed else [alive]
            self.lagging.discard(node)
            stream.restarted_s = facts.now_s
            next_index = min(ack.next_index, log.last_index + 1)
            return [Deliver(node, Ack(next_index, reset=True, success=False))]
        index = ack.next_index - 1
        if not ack.success or index > log.last_index:
            return [alive]
        self.lagging.discard(node)
        actions: list[GuardAction] = []
        if index == stream.gap_after:
            actions.append(Deliver(node, Ack(index + 1, reset=True, success=False)))
        if index <= log.durable_index:
            return [Deliver(node, ack), *actions]
        acks = self._acks.setdefault(node, deque())
        if not acks or acks[-1] < index:
            acks.append(index)  # D2; bounded by the proposals in flight
        return [alive, *actions]

    def _on_request_vote(self, node: str, vote: RequestVote, facts: RaftState) -> list[GuardAction]:
        # A candidate may be a voter even if this log does not say so yet (Raft section 6); nodes
        # that are not members are rejected earlier, because of their keys.
        if not vote.is_transfer:
            if facts.is_leader and self.has_quorum_contact(facts, self._sticky_s):
                return []  # G3
            if not facts.is_leader and self._hears_leader(facts):
                return []  # G3
        if vote.term < facts.term:
            return [SendMessage(node, ALIVE)]  # G8
        return [Deliver(node, vote)]

    @property
    def _sticky_s(self) -> float:
        return 0.9 * self.election_min_s

    def _hears_leader(self, facts: RaftState) -> bool:
        return facts.now_s - self.leader_heard_s < self._sticky_s

    def _on_request_pre_vote(
        self, node: str, request: RequestPreVote, facts: RaftState, log: TermLog
    ) -> list[GuardAction]:
        # A leader that has lost its majority steps down by itself.
        if facts.is_leader or self._hears_leader(facts):
            return []  # G9
        own_end = log.term_at(log.last_index) or 0, log.last_index
        other_end = request.last_log_term, request.last_log_index
        if other_end < own_end:
            return []  # G9
        round_trip_s = min(self._round_trip_s(node), self.election_min_s / 4)
        have_crossed = facts.now_s - self._pre_vote_began_s < round_trip_s
        if have_crossed and other_end == own_end and self._own < node:
            return []  # Both have asked at the same time, and the other one gives way.
        self._pre_vote_number += 1  # Replies to this node's own request no longer count.
        return [SendMessage(node, PreVote(request.number)), PostponeElection(2 * round_trip_s)]

    def _count_pre_votes(self, nodes: Set[str], facts: RaftState) -> list[GuardAction]:
        if self._pre_votes is None:
            return []
        self._pre_votes |= nodes
        if (len(self._pre_votes & facts.voters) + 1) * 2 <= len(facts.voters) + 1:
            return []
        self._pre_votes = None
        return [Campaign()]

    def _on_append(
        self, node: str, append: AppendEntries, facts: RaftState, log: TermLog
    ) -> list[GuardAction]:
        term, previous, entries = append.term, append.previous_index, append.entries
        if term < facts.term:
            return [SendMessage(node, ALIVE)]  # G8
        if facts.is_leader and term == facts.term:
            return [Distrust(node, f"claims to lead term {term}, which this node leads")]
        self._hear_leader(node, term, facts)
        fixed_index = max(facts.commit_index, facts.applied_index)
        previous_term = log.term_at(previous)
        if previous_term != append.previous_term:
            if previous_term is not None and log.placeholder_index <= previous <= fixed_index:
                return [Deliver(node, Quiet(term, facts.commit_index)), Forked(node)]
            go_on = Ack(fixed_index + 1, reset=True, success=False)  # G7
            return [Deliver(node, Quiet(term, facts.commit_index)), SendMessage(node, go_on)]
        held = 0
        while held < len(entries) and log.term_at(previous + 1 + held) == entries[held][2]:
            held += 1
        is_conflict = held < len(entries) and previous + 1 + held <= log.last_index
        if is_conflict and previous + 1 + held <= fixed_index:
            return [Deliver(node, Quiet(term, facts.commit_index)), Forked(node)]
        self._verified = max(self._verified, previous + len(entries))
        self._leader_commit = max(self._leader_commit, append.commit_index)
        commit_index = self._commit_index(log)
        if held == len(entries):  # G4
            success = Ack(previous + held + 1, reset=False, success=True)
            quiet = Quiet(term, commit_index)
            return [Deliver(node, quiet), SendMessage(node, success, is_held=True)]
        held_term = log.term_at(previous + held)
        assert held_term is not None
        if is_conflict:
            commit_index = min(commit_index, previous + held)  # D3
        rest = AppendEntries(term, commit_index, previous + held, held_term, entries[held:])
        return [Deliver(node, rest, is_conflict)]

    def _next_append(self, node: str, append: AppendEntries, log: TermLog) -> AppendEntries:
        is_below = append.previous_index < log.placeholder_index
        if is_below or node in self.lagging:
            self.lagging.add(node)
            return _probe(append.term, append.commit_index, log)
        # G11: the core rewinds its next index on every ack. Skip the entries already sent on this
        # connection, which will arrive first anyway.
        stream = self._streams[node]
        skipped = min(max(0, stream.sent_index - append.previous_index), len(append.entries))
        previous, previous_term = append.previous_index, append.previous_term
        if skipped:
            _, previous, previous_term = append.entries[skipped - 1]
        commit_index = min(append.commit_index, log.durable_index)  # D3
        rest = append.entries[skipped:]
        if not stream.is_checked and sum(len(entry[0]) for entry in rest) > UNCHECKED_OCTETS_MAX:
            # G11: if entries were lost with the last connection, the follower would reject these.
            rest = ()
            if stream.gap_after is None:
                stream.gap_after = previous
        gap = stream.gap_after
        if gap is not None and previous > gap and (gap_term := log.term_at(gap)) is not None:
            # G11: the follower would reject whatever comes after the gap.
            return AppendEntries(append.term, commit_index, gap, gap_term, ())
        return AppendEntries(append.term, commit_index, previous, previous_term, rest)


def _probe(term: int, commit_index: int, log: TermLog) -> AppendEntries:
    """Return a heartbeat whose log check refers to the oldest entry that this leader still has. A
    follower that fails this check needs a snapshot."""
    base_index = max(log.first_index, log.placeholder_index)
    base_term = log.term_at(base_index)
    assert base_term is not None
    commit_index = min(commit_index, log.durable_index)  # D3
    return AppendEntries(term, commit_index, base_index, base_term, ())
