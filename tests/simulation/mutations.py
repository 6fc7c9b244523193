"""The rules switched off, one at a time: each must make some seed or scenario fail.

The switches are here alone; the product has none.
"""

import math
from contextlib import contextmanager
from unittest.mock import patch

import msgspec

from dns_node.cluster.operations import apply_entry
from dns_node.cluster.operations import evaluate as evaluate
from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.replication import (
    guard,
    journal,
    memory,
    proposer,
    raft,
    replica,
    sequencer,
    write_ahead,
)
from dns_node.cluster.replication.applier import Applier
from dns_node.cluster.replication.consensus import Consensus
from dns_node.cluster.replication.deadline_clock import DeadlineClock
from dns_node.cluster.replication.guard import Campaign, Deliver, Guard, SendMessage
from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.cluster.replication.leader_calls import LeaderCalls
from dns_node.cluster.replication.log_gap import LogGap
from dns_node.cluster.replication.member_progress import ProgressTracker
from dns_node.cluster.replication.participants import Participants
from dns_node.cluster.replication.peer_permissions import PeerPermissions
from dns_node.cluster.replication.raft import RaftCore
from dns_node.cluster.replication.raft_messages import (
    Ack,
    PreVote,
    RequestPreVote,
    RequestVote,
    ResponseVote,
)
from dns_node.cluster.replication.read_index import ReadIndex
from dns_node.cluster.replication.storage_monitor import StorageMonitor
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.store import transaction
from tests.simulation.unsynced import SYNCS, Mutation, method

# The guard

_receive, _send, _on_ack = Guard.receive, Guard.send, Guard._on_ack


def _any_term(self, node, envelope_term, message, facts, log):
    if isinstance(message, Ack):
        envelope_term = facts.term
    return _receive(self, node, envelope_term, message, facts, log)


def _any_vote(self, node, envelope_term, message, facts, log):
    if isinstance(message, ResponseVote):
        self._enter_term(facts)
        return [Deliver(node, message)]
    return _receive(self, node, envelope_term, message, facts, log)


def _any_candidate(self, node, vote, facts):
    return [Deliver(node, vote)]


def _truncating(self, node, append, facts, log):
    if append.term < facts.term:
        return [SendMessage(node, guard.ALIVE)]
    self._hear_leader(node, append.term, facts)
    if log.term_at(append.previous_index) != append.previous_term:
        return _on_append(self, node, append, facts, log)
    last = append.previous_index + len(append.entries)
    self._verified = max(self._verified, last)
    self._leader_commit = max(self._leader_commit, append.commit_index)
    capped = msgspec.structs.replace(append, commit_index=self._commit_index(log))
    return [Deliver(node, capped, log.last_index > append.previous_index)]


_on_append = Guard._on_append


def _unchecked_commit(self, node, append, facts, log):
    """Take the leader's commit index for what this log holds, checked or not."""
    actions = _on_append(self, node, append, facts, log)
    self._verified = max(self._verified, log.last_index)
    self._leader_commit = max(self._leader_commit, append.commit_index)
    return actions


def _no_snapshot_needed(self, node, envelope_term, ack, facts, log):
    actions = _on_ack(self, node, envelope_term, ack, facts, log)
    return [action for action in actions if not isinstance(action, guard.NeedSnapshot)]


def _core_backs_off(self, node, append, facts, log):
    if append.term >= facts.term and log.term_at(append.previous_index) != append.previous_term:
        self._hear_leader(node, append.term, facts)
        capped = min(append.commit_index, facts.commit_index)
        return [Deliver(node, msgspec.structs.replace(append, commit_index=capped))]
    return _on_append(self, node, append, facts, log)


def _silent_about_terms(self, node, append, facts, log):
    return [] if append.term < facts.term else _on_append(self, node, append, facts, log)


def _nothing_held(kinds):
    def send(self, node, message, facts, log):
        actions = _send(self, node, message, facts, log)
        return [
            msgspec.structs.replace(action, is_held=False)
            if isinstance(action, SendMessage) and isinstance(action.message, kinds)
            else action
            for action in actions
        ]

    return send


class _AsDurable:
    """A log that calls everything durable."""

    is_term_durable = True

    def __init__(self, log):
        self._log = log

    @property
    def durable_index(self):
        return self._log.last_index

    def __getattr__(self, name):
        return getattr(self._log, name)


def _ack_at_once(self, node, envelope_term, ack, facts, log):
    return _on_ack(self, node, envelope_term, ack, facts, _AsDurable(log))


def _lead_before_disk(self, node, message, facts, log):
    return _send(self, node, message, facts, _AsDurable(log))


def _commit_before_disk(self, log):
    return min(self._leader_commit, self._verified)


def _skip_lost(self, node):
    self._heard_s.pop(node, None)


def _grant_any_pre_vote(self, node, request, facts, log):
    return [SendMessage(node, PreVote(request.number))]


_sent = Guard.sent


def _restart_on_any_failed_check(self, node, envelope_term, ack, facts, log):
    self._streams[node].restarted_s = -math.inf
    return _on_ack(self, node, envelope_term, ack, facts, log)


def _ignore_refused_entries(self, node, message, *, is_accepted=True):
    if is_accepted:
        _sent(self, node, message)


# Consensus and the core


def _step_alone(self):
    core = self.core
    if core is None:
        return
    self._release()
    self._do(self.guard.on_durable(core.facts(), self.journal))
    if self.core is core:
        if core.take_election_timeout():
            self._do(self.guard.begin_pre_vote(core.facts(), self.journal))
        core.tick()


def _release_any_term(self):
    while self._outbox and self._outbox[0][0] <= self.journal.durable_sequence:
        _, _, node, message = self._outbox.popleft()
        self._send(node, message)


def _report_all(self):
    """Report every connection, a majority or not."""
    voters = {node.id for node in self._core.otherNodes} - {self.node}
    is_voter, self.is_voter = self.is_voter, True
    up, self._up = self._up, {**dict.fromkeys(voters, False), **self._up}
    try:
        _report(self)
    finally:
        self.is_voter, self._up = is_voter, up


_report = RaftCore._report


def _change_many(self, node, is_added, on_end):
    before, self._change = self._change, None
    _change_voter(self, node, is_added, on_end)
    if before is not None:
        before[1]("overtaken")


_change_voter = Consensus.change_voter


# Disks and what is kept


def _set_term_in_memory(self, term, voted_for):
    self._term, self._vote = term, voted_for


def _retain_nothing(self):
    return self.own_applied


_publish = Applier._publish


def _durable_at_once(self, applied):
    self.durable_index = applied.index
    _publish(self, applied)


def _retain_without_pins(self):
    return min([self.checkpoint, self.own_durable])


def _adopt_always_anew(self, index, term, voters):
    if index > 0:
        is_held = self.term_at(index) == term
        self.reset(index, term, self.voters(index) if is_held else voters)


def _fit_by_table(journal, machine):
    """Take the voters of a snapshot from the member table, which need not be raft's."""
    index, term = machine.applied()
    voters = frozenset(node for node, (_, role) in machine.members().items() if role == "voter")
    if index > 0:
        journal.adopt(index, term, voters)


def _install_always(self, copy, is_forked=False):
    def swap():
        self.writer.install(copy)
        with self.writer.begin() as opened:
            self._index, self._term = opened.applied()
            self._revision = opened.revision()
        return self._index, self._term

    return swap


def _forget_operations(self, operation_id):
    return None


def _evaluate_by_time(view, command):
    """Refuse what is dated long before the last revision, as if it came too late."""
    last = view.history(view.revision())
    if last is not None and command.proposed_at_ms < last.at_ms - 60_000:
        return Rejected(("the change is too late",)), Effects()
    return _evaluate(view, command)


_evaluate = evaluate._evaluate


@contextmanager
def _judging_by_time():
    with patch.object(evaluate, "_evaluate", _evaluate_by_time):
        yield


def _give_up_refused(self, pending, why, hint=""):
    outcome = self._find_outcome(pending.command.operation_id)
    self._answer(pending, outcome or Rejected((why,)))


def _answer_at_append(self):
    """Answer done when a command is appended, not when it is applied."""
    payload = _next_entry(self)
    if payload is not None:
        for command in apply_entry.parse_entry(payload):
            pending = self._pending.get(command.operation_id)
            if pending is not None:
                self._answer(pending, Applied(1, True))
    return payload


_next_entry = proposer.Proposer.next_entry


def _small_batches():
    return patch.object(raft, "APPEND_OCTETS_MAX", 64 * 1024)


def _anybody(self, node):
    return True


# What the voters remember


def _vote_for_anybody(self, candidate, term, voters, now_s):
    return _may_vote(self, max(candidate, self.known), term, voters, now_s)


_may_vote = memory.VoterMemory.may_vote


def _vote_at_once(self, candidate, term, voters, now_s):
    return candidate >= self.known


def _keep_acks(self, node):
    self._up.pop(node, None)
    self._report()


def _stay(self, leader):
    """Go on with another history than the leader's."""


# Damaged logs

_admits, _parse_records = LogGap.admits, write_ahead.parse_records


def _admit_candidates(self, message, term, others):
    return isinstance(message, RequestVote | RequestPreVote) or _admits(self, message, term, others)


def _admit_leaders(self, message, term, others):
    is_candidate = isinstance(message, RequestVote | RequestPreVote)
    return not is_candidate or _admits(self, message, term, others)


def _ignore_trailers(octets, mark, reached):
    return _parse_records(octets.replace(mark[::-1], bytes(len(mark))), mark, reached)


# Slow links

_tick, _decide = proposer.Proposer.tick, sequencer._decide
_decided = sequencer.Sequencer._decided


def _forward_again(self):
    for pending in self._pending.values():
        if self._leader != self.node and self._seconds() - pending.routed_s > proposer.RETRY_S / 10:
            pending.route = None
    _tick(self)


def _decide_without_earlier(requests, earlier, *others):
    return _decide(requests, (), *others)


def _report_at_once(self, batch, result):
    """Report a batch without an entry while earlier batches are still under way."""
    _decided(self, batch, result)
    if batch in self._under_way and not batch.commands:
        self._under_way.remove(batch)
        self._finish(batch.requests, has_entry=False)


# Reads


async def _at_once(self, *arguments):
    """Wait for nothing."""


MUTATIONS = (
    *SYNCS,
    Mutation("G1", "acks count only in their own term", method(Guard, "receive", _any_term)),
    Mutation("G2", "one vote per node and term, of members", method(Guard, "receive", _any_vote)),
    Mutation("G3", "a node that hears its leader ignores candidates",
             method(Guard, "_on_request_vote", _any_candidate)),
    Mutation("G4", "entries that a node has are never truncated",
             method(Guard, "_on_append", _truncating)),
    Mutation("G5", "the commit index moves only up to checked entries",
             method(Guard, "_on_append", _unchecked_commit)),
    Mutation("G6", "a node that the log can't serve is told to take a snapshot; no dump is sent",
             method(Guard, "_on_ack", _no_snapshot_needed)),
    Mutation("G7", "a failed check is answered by the commit index",
             method(Guard, "_on_append", _core_backs_off)),
    Mutation("G8", "a stale leader or candidate is told the term",
             method(Guard, "_on_append", _silent_about_terms)),
    Mutation("G9 asking", "a voter asks for pre-votes before it stands for election",
             method(Guard, "begin_pre_vote", lambda self, facts, log: [Campaign()])),
    Mutation("G9 refusing", "a node that hears its leader grants no pre-vote",
             method(Guard, "_on_request_pre_vote", _grant_any_pre_vote)),
    Mutation("G9 granting", "a node that hears no leader grants pre-votes",
             method(Guard, "_on_request_pre_vote", lambda self, node, request, facts, log: [])),
    Mutation("G10", "a part of a frame is a sign of life",
             method(Guard, "on_partial_frame", lambda self, node, facts: [])),
    Mutation("G11", "an entry is sent once on a connection",
             method(Guard, "sent", lambda self, node, message, is_accepted=True: None)),
    Mutation("G11 failed checks", "a failed check is ignored if the entries are on their way",
             method(Guard, "_on_ack", _restart_on_any_failed_check)),
    Mutation("G11 first check", "a backlog waits for the first log check on a connection",
             method(guard, "UNCHECKED_OCTETS_MAX", math.inf)),
    Mutation("G11 full buffer", "no entries are sent after those that a full buffer has refused",
             method(Guard, "sent", _ignore_refused_entries)),
    Mutation("forwarded once", "a command is forwarded once on a connection",
             method(proposer.Proposer, "tick", _forward_again)),
    Mutation("deadlines", "the deadlines of changes stretch while data is arriving",
             method(DeadlineClock, "note_progress", lambda self: None)),
    Mutation("earlier batches", "a batch is decided after the commands of those under way",
             method(sequencer, "_decide", _decide_without_earlier)),
    Mutation("waiting refusals", "a batch without an entry waits for the batches before it",
             method(sequencer.Sequencer, "_decided", _report_at_once)),
    Mutation("entry size", "an entry is smaller than a message of the core", _small_batches),
    Mutation("D1 acks", "an ack leaves when its entries are durable",
             method(Guard, "send", _nothing_held(Ack))),
    Mutation("D1 votes", "a vote leaves when it is durable",
             method(Guard, "send", _nothing_held((ResponseVote, RequestVote)))),
    Mutation("D2", "an ack waits for the leader's own disk",
             method(Guard, "_on_ack", _ack_at_once)),
    Mutation("D3", "the commit index waits for the node's own disk",
             method(Guard, "_commit_index", _commit_before_disk)),
    Mutation("D4", "a leader's messages, and what they call committed, wait for its own disk",
             method(Guard, "send", _lead_before_disk)),
    Mutation("outbox term", "messages that waited for the disk are sent only in their own term",
             method(Consensus, "_release", _release_any_term)),
    Mutation("lost frames", "frames in flight on a lost connection are forgotten",
             method(Guard, "lose", _skip_lost),
             "tests/cluster/replication/test_guard.py "
             "test_what_was_sent_on_a_connection_is_not_sent_again (else it costs a round trip)"),
    Mutation("alone", "a node alone commits only durable entries",
             method(Consensus, "step", _step_alone)),
    Mutation("quorum report", "connections are reported while a majority is up",
             method(RaftCore, "_report", _report_all)),
    Mutation("voters of the log", "the voters are those of the whole log, applied or not",
             method(RaftCore, "_sync_voters", lambda self: None)),
    Mutation("one change", "one change of the voters at a time",
             method(Consensus, "change_voter", _change_many)),
    Mutation("binding", "a node id belongs to one key",
             method(PeerPermissions, "is_bound", _anybody)),
    Mutation("founders", "the binding holds as soon as the log names the members",
             method(Participants, "expect", lambda self: None)),
    Mutation("entries of strangers", "a new leader is followed once others name it",
             method(PeerPermissions, "is_confirmed", PeerPermissions.is_voter)),
    Mutation("confirmed leaders", "entries count once most voters name the sender as a voter",
             method(PeerPermissions, "is_confirmed", lambda self, node: True)),
    Mutation("term on disk", "term and vote are written",
             method(journal.Journal, "setCurrentTerm", _set_term_in_memory)),
    Mutation("durable applied", "an applied entry counts as durable after the store's sync",
             method(Applier, "_publish", _durable_at_once)),
    Mutation("checkpoint", "the log is kept for the members that lack it",
             method(ProgressTracker, "retained_from", _retain_nothing)),
    Mutation("pins", "the log is kept for a snapshot under way",
             method(ProgressTracker, "retained_from", _retain_without_pins)),
    Mutation("adopt", "a journal that reaches beyond the store is kept",
             method(journal.Journal, "adopt", _adopt_always_anew)),
    Mutation("voters of a snapshot", "a snapshot's voters are on disk before it is installed",
             method(replica, "reconcile_journal", _fit_by_table)),
    Mutation("overtaken", "a snapshot that the log has overtaken is not installed",
             method(StoreMachine, "install", _install_always)),
    Mutation("operation ids", "an operation id is carried out once",
             method(transaction.WriteTransaction, "operation", _forget_operations)),
    Mutation("too old", "a change is not carried out when its outcome may be forgotten",
             method(evaluate, "made_at", lambda operation_id: 1 << 47)),
    Mutation("clocks", "what is applied depends on no clock",
             _judging_by_time),
    Mutation("unknown", "a forwarded change is not reported as refused",
             method(proposer.Proposer, "_give_up", _give_up_refused)),
    Mutation("M1", "a voter refuses candidates that lack what it knows to be committed",
             method(memory.VoterMemory, "may_vote", _vote_for_anybody)),
    Mutation("M2", "a voter does not stand for election while it lacks that itself",
             method(memory.VoterMemory, "may_campaign", lambda self, log: True)),
    Mutation("M3", "a voter that starts hears the others before it votes",
             method(memory.VoterMemory, "may_vote", _vote_at_once),
             "tests/cluster/replication/test_memory.py "
             "test_m3_a_voter_that_starts_first_hears_the_others_or_waits_a_moment"),
    Mutation("marks", "what voters have confirmed is on the disks of the others",
             method(memory.VoterMemory, "table", lambda self: {})),
    Mutation("M4", "what a node has acknowledged counts until its connection ends",
             method(RaftCore, "set_down", _keep_acks)),
    Mutation("M5", "terms follow the time, so two histories never share one",
             method(raft, "next_election_term", lambda term, now_ms: term + 1)),
    Mutation("M6", "a node that has applied other entries than its leader takes a snapshot",
             method(replica.Replica, "_forked", _stay)),
    Mutation("R1", "a voter whose log has lost entries does not stand for election",
             method(StorageMonitor, "may_campaign", lambda self: True)),
    Mutation("R2", "a voter refuses candidates that lack the entries which it has lost",
             method(LogGap, "admits", _admit_candidates)),
    Mutation("R3", "a voter that has lost its term hears the others before it follows a leader",
             method(LogGap, "admits", _admit_leaders)),
    Mutation("trailer", "a damaged last record in the write-ahead file is not taken for a torn one",
             method(write_ahead, "parse_records", _ignore_trailers)),
    Mutation("own apply", "a node answers done after its own apply",
             method(proposer.Proposer, "next_entry", _answer_at_append)),
    Mutation("confirmed reads", "a leader answers a read after a majority has confirmed it",
             method(ReadIndex, "confirm", _at_once),
             "tests/simulation/test_leader_decides.py "
             "test_a_leader_that_was_replaced_without_knowing_it_answers_nothing"),
    Mutation("committed reads", "a leader answers a read after applying all committed entries",
             method(LeaderAccess, "wait_committed", _at_once),
             "tests/simulation/test_leader_decides.py "
             "test_a_new_leader_answers_no_read_before_it_knows_what_was_committed"),
    Mutation("catching up", "a call returns after the caller has applied what the leader had",
             method(LeaderCalls, "_wait_applied", _at_once)),
)  # fmt: skip
"""Every rule that can be switched off."""
