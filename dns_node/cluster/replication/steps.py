"""A replica's main loop: passes proposals to Raft, and committed entries to the store."""

from collections import deque
from collections.abc import Callable
from itertools import islice

from dns_node.cluster.replication.consensus import QUORUM_CONTACT_S
from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.cluster.replication.leadership_transfer import LeadershipTransfer
from dns_node.cluster.replication.participants import Participants
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.proposer import Proposer
from dns_node.cluster.replication.raft import RaftCore

LEADER_SILENT_S = 2.0
ENTRIES_IN_FLIGHT = 8
"""Maximum number of entries that a leader has appended but not yet applied. Without this limit,
slow commands would pile up in the log, and later commands would wait for all of them."""
BATCH_GROWTH = 4
"""Factor by which the minimum batch size grows with each entry in flight, since an entry costs as
much as ten commands. A batch must also be as large as all batches in flight together, up to
`BATCH_ENOUGH` commands."""
BATCH_ENOUGH = 64
BATCH_TIMEOUT_S = 0.03
"""Maximum delay for a batch below the minimum size. The timeout keeps the pipeline filled on slow
disks and networks."""


class BatchPolicy:
    """Decides when to append, from the sizes of recent batches and the time of the last append."""

    def __init__(self) -> None:
        self._appended_s = float("-inf")
        self._sizes: deque[int] = deque(maxlen=ENTRIES_IN_FLIGHT)
        """The number of commands that were waiting at each recent append, newest first."""

    def may_append(self, in_flight: int, waiting: int, now_s: float) -> bool:
        """Return whether the leader should append an entry at *now_s*. If so, the append is
        recorded, so the caller must make it.

        *in_flight* is the number of entries that are appended but not applied yet, and *waiting*
        the number of queued commands.
        """
        if not waiting or in_flight >= ENTRIES_IN_FLIGHT:
            return False
        needed = max(
            BATCH_GROWTH**in_flight, min(BATCH_ENOUGH, sum(islice(self._sizes, in_flight)))
        )
        if waiting < needed and now_s - self._appended_s < BATCH_TIMEOUT_S:
            return False
        self._appended_s = now_s
        self._sizes.appendleft(waiting)
        return True


class Steps:
    """Runs the main step of a replica. *on_leader(leader, term)* is called when the leader or the
    term changes. *may_campaign()* returns whether the storage is fit for leading."""

    def __init__(
        self,
        parts: Parts,
        participants: Participants,
        proposer: Proposer,
        access: LeaderAccess,
        seconds: Callable[[], float],
        on_leader: Callable[[str | None, int], None],
        may_campaign: Callable[[], bool],
        hand_over: LeadershipTransfer,
    ):
        self._may_campaign = may_campaign
        self._parts, self._participants, self._proposer = parts, participants, proposer
        self._seconds, self._on_leader = seconds, on_leader
        self._access, self._sequencer = access, access.sequencer
        self._pace = BatchPolicy()
        self._batches = 0
        """The value of `Sequencer.batches` when the proposer last had a chance to append. It lets
        the proposer and the sequencer take turns."""
        self.hand_over = hand_over

    def step(self) -> bool:
        """Advance replication: append proposals, tick the Raft core, and pass committed entries to
        the store. Return whether work is waiting, perhaps only for time to pass. Any exception
        indicates a bug."""
        parts = self._parts
        consensus, journal = parts.consensus, parts.journal
        core = consensus.core
        if core is None:
            return False
        may_campaign = parts.memory.may_campaign(journal) and self._may_campaign()
        core.allow_campaigning(may_campaign)
        is_open = not self.hand_over.go_on(core, self._seconds())
        has_work = self._proposer.waiting or self._sequencer.has_work
        may_append = bool(is_open and has_work and consensus.may_propose(QUORUM_CONTACT_S))
        if may_append:
            self._append(core)
        consensus.step()
        if consensus.core is not core:
            return False
        self._participants.expect()
        facts = core.facts()
        parts.applier.advance(min(facts.applied_index, journal.durable_index))
        self._follow(self._find_leader(core, may_campaign), facts.term, facts.is_leader)
        if may_append and self._sequencer.is_waiting and self._may_decide(core):
            self._sequencer.begin(parts.applier, consensus.round_trip_s)
        parts.reports.report_to_leader()
        # A membership change is in effect once it is appended (Raft section 6).
        voters = parts.permissions.raft_voters = journal.voters()
        is_voter = core.node in voters
        if is_voter != core.is_voter:
            core.set_voter(is_voter)
        is_waiting = bool(has_work) and (self._proposer.waiting > 0 or self._sequencer.is_waiting)
        return is_waiting or parts.reports.is_table_awaited()

    def _append(self, core: RaftCore) -> None:
        """Append pending changes to the log. Requests evaluated by the leader alternate with
        commands proposed directly, so that neither can starve the other."""
        sequencer = self._sequencer
        if sequencer.is_deciding:
            return
        if (payload := sequencer.take_entry()) is not None:
            core.submit(payload)
        if self._proposer.waiting:
            if not sequencer.is_waiting:
                self._append_proposals(core)
            elif self._batches != sequencer.batches and (payload := self._proposer.next_entry()):
                core.submit(payload)
        self._batches = sequencer.batches

    def _may_decide(self, core: RaftCore) -> bool:
        """Return whether this node is the leader, has applied an entry of its own term, and has
        applied all of its log except for the entries of the sequencer."""
        applier, last_index = self._parts.applier, self._parts.journal.last_index
        is_known = last_index - applier.applied_index == self._sequencer.entries_in_flight
        is_current = core.is_leader and applier.applied_term == core.term
        return is_known and is_current and not core.has_work

    def _append_proposals(self, core: RaftCore) -> None:
        now_s = self._seconds()
        in_flight = self._parts.journal.last_index - self._parts.applier.applied_index
        while self._pace.may_append(in_flight, self._proposer.waiting, now_s):
            payload = self._proposer.next_entry()
            if payload is None:
                break
            core.submit(payload)
            in_flight += 1

    def _find_leader(self, core: RaftCore, may_campaign: bool) -> str | None:
        """Return the leader according to the Raft core, or None if there is none.

        The core forgets a silent leader only by starting an election. So during a pre-vote, or if
        this node may not stand for election, a silent leader is reported as None here.
        """
        leader = core.leader()
        if self._parts.consensus.guard.is_pre_voting and not core.is_leader:
            return None
        if may_campaign or leader is None or leader == core.node:
            return leader
        return leader if self._parts.progress.is_heard(leader, LEADER_SILENT_S) else None

    def _follow(self, leader: str | None, term: int, is_leading: bool) -> None:
        """Record *leader* and *term* and notify the other components, if anything has changed."""
        parts = self._parts
        known = parts.leadership
        if (leader, term, is_leading) == (known.leader, known.term, known.is_leading):
            return
        was_leading, known.is_leading = known.is_leading, is_leading
        known.leader, known.term = leader, term
        parts.reports.is_due = True  # A new leader knows nothing about this node yet.
        if is_leading and not was_leading:
            parts.progress.begin_leading()
        if leader == self._proposer.node and not is_leading:
            leader = None
        self._proposer.on_leader(leader, term)
        self._access.on_leader()
        self._on_leader(leader, term)
