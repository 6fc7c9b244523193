"""The steps of a replica: proposals go to the core, and committed entries to the store."""

from collections.abc import Callable

from dns_node.cluster.replication.consensus import QUORUM_CONTACT_S
from dns_node.cluster.replication.hand_over import HandOver
from dns_node.cluster.replication.pace import Pace, Stream
from dns_node.cluster.replication.participants import Participants
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.proposer import Proposer
from dns_node.cluster.replication.raft import RaftCore

NEWS_S = 0.002
"""While commands wait, the message that entries are committed waits so long for the next entry,
which says it as well."""
LEADER_SILENT_S = 2.0


class Steps:
    """*on_leader(leader, term)* is called when either of them is new."""

    def __init__(
        self,
        parts: Parts,
        participants: Participants,
        proposer: Proposer,
        seconds: Callable[[], float],
        on_leader: Callable[[str | None, int], None],
    ):
        self._parts, self._participants, self._proposer = parts, participants, proposer
        self._seconds, self._on_leader = seconds, on_leader
        self._pace, self._stream = Pace(), Stream()
        self.hand_over = HandOver()
        self._is_gathering = False
        """Whether work is left for the next tick, because the stream of entries is steady."""
        self._committed_s: float | None = None
        """Since when this leader has news for its followers."""

    @property
    def awaits_journal(self) -> bool:
        """Whether no step is due before this follower has written its new entries."""
        core, journal = self._parts.consensus.core, self._parts.journal
        return self._is_gathering and not journal.is_durable and not (core and core.is_leader)

    def tick(self) -> None:
        """Have the next step do what was put off."""
        self._is_gathering = False

    def hurry(self) -> bool:
        """Put nothing off for a while; return whether a step is due for that."""
        return self._stream.interrupt()

    def step(self) -> None:
        """Do everything that is due.  An exception means a fault in the program."""
        parts = self._parts
        consensus, journal = parts.consensus, parts.journal
        core = consensus.core
        if core is None:
            return
        may_stand = parts.memory.may_stand(journal)
        core.allow_to_stand(may_stand)
        core.is_thrifty = self._is_gathering
        is_open = not self.hand_over.go_on(core, self._seconds())
        if is_open and self._proposer.waiting and consensus.may_propose(QUORUM_CONTACT_S):
            self._append_proposals(core)
        consensus.step()
        if consensus.core is not core:
            return
        self._participants.expect()
        facts = core.facts()
        is_steady = self._stream.is_steady(journal.last_index, facts.now_s)
        may_wait, self._is_gathering = is_steady and self._is_gathering, is_steady
        if facts.is_leader or not may_wait:
            parts.applier.advance(min(facts.applied_index, journal.durable_index))
        if facts.is_leader and not may_wait:
            self._tell_news(core, facts.now_s)
        self._follow(self._find_leader(core, may_stand), facts.term, facts.is_leader)
        parts.reports.tell_leader()
        # A membership change is in effect once it is appended (Raft section 6).
        voters = parts.permissions.raft_voters = journal.voters()
        is_voter = core.node in voters
        if is_voter != core.is_voter:
            core.set_voter(is_voter)

    def _tell_news(self, core: RaftCore, now_s: float) -> None:
        """Tell the followers what they lack, unless the next entry will in a moment."""
        since_s, self._committed_s = self._committed_s, None
        if core.left_out:
            core.tell_news(core.left_out if self._is_gathering else ())
        elif core.has_news:
            since_s = now_s if since_s is None else since_s
            if self._proposer.waiting and now_s - since_s < NEWS_S:
                self._committed_s = since_s
            else:
                core.tell_news()

    def _append_proposals(self, core: RaftCore) -> None:
        now_s = self._seconds()
        in_flight = self._parts.journal.last_index - self._parts.applier.applied_index
        while self._pace.may_append(in_flight, self._proposer.waiting, now_s):
            payload = self._proposer.next_entry()
            if payload is None:
                break
            core.submit(payload)
            in_flight += 1

    def _find_leader(self, core: RaftCore, may_stand: bool) -> str | None:
        """Return the leader that the core believes in.  The core gives up a silent one by standing
        for election, which a node that has lost entries may not do."""
        leader = core.leader()
        if may_stand or leader is None or leader == core.node:
            return leader
        return leader if self._parts.progress.is_heard(leader, LEADER_SILENT_S) else None

    def _follow(self, leader: str | None, term: int, is_leading: bool) -> None:
        """Go on with this *leader* and *term*, if they are new."""
        parts = self._parts
        known = parts.leadership
        if (leader, term, is_leading) == (known.leader, known.term, known.is_leading):
            return
        was_leading, known.is_leading = known.is_leading, is_leading
        known.leader, known.term = leader, term
        parts.reports.is_due = True  # A new leader knows nothing about this node yet.
        parts.journal.on_writing = parts.applier.prepare if is_leading else None
        if is_leading and not was_leading:
            parts.progress.begin_leading()
        if leader == self._proposer.node and not is_leading:
            leader = None
        self._proposer.on_leader(leader, term)
        self._on_leader(leader, term)
