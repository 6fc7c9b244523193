"""Protection against disk rollback: voters remember how far each other voter has confirmed the log.

A disk can roll back, for example when a virtual machine is restored from a snapshot or the disk
loses writes that it has confirmed. The node can't detect that by itself. So every frame carries the
sender's last applied entry. The other voters persist that position (a *mark*) in their journals,
and send it back in a *reminder* when the node connects. The code refers to the rules by name:

- M1: A voter votes only for candidates whose log includes every entry that the voter knows to be
  committed, even if its own disk has lost that entry.
- M2: A voter does not stand for election while its own log lacks such an entry.
- M3: After a start, a voter votes only once it has heard from all other voters, or after `START_S`.
  It never votes in a term that began before the start, because it may already have voted in it. It
  does adopt that term, so that candidates learn of it.
- M4: An acknowledgement counts only until its connection ends (`RaftCore.set_down`).
- M5: New terms are derived from the time, so two histories of one cluster never share a term, and
  the later history wins (`raft.next_election_term`).
- M6: A node whose applied entries differ from its leader's fetches a snapshot (`guard.Forked`).
"""

from collections.abc import Iterable, Mapping
from typing import Protocol

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError
from dns_node.cluster.replication.guard import TERM_LEAP_MAX
from dns_node.cluster.replication.raft_messages import (
    Number,
    RaftMessage,
    RequestVote,
    TimeoutNow,
)
from dns_node.diagnostics.alarm_text import AlarmText

START_S = 1.0
SHOWN_S = 3600.0
"""Time for which a disk rollback is still shown after its node has caught up."""

Mark = tuple[int, int]
"""(term, index) of a log entry. Tuple comparison matches Raft's "more up-to-date" order."""

NOTHING: Mark = (0, 0)

Remembered = tuple[str, int, int, int, int]
"""The persisted state for one other voter: the fingerprint of its key, the term and index that it
has confirmed, and the term and index that it says this node has confirmed."""


class Log(Protocol):
    """The part of the journal's interface that is needed to check whether the log contains a given
    entry."""

    first_index: int
    last_index: int
    placeholder_index: int

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at *index*, None when it is not held."""
        ...


class DiskRollback(msgspec.Struct, frozen=True, array_like=True):
    """Describes a node whose disk has reverted to an earlier state.

    The node had confirmed the log up to index *confirmed*, but restarted with a log that ends at
    *found*. It does not count towards a majority until it has caught up (*is_whole*).
    """

    confirmed: Number
    found: Number
    is_whole: bool = False


class LostRevisions(msgspec.Struct, frozen=True, array_like=True):
    """Changes that the cluster has lost: the revisions *first* to *last*, which the sender had
    applied and has saved in the backup *file*."""

    first: Number
    last: Number
    file: str


class Reminder(msgspec.Struct, frozen=True, array_like=True):
    """The message in which a node tells a peer how much of the log that peer has confirmed, so that
    the peer can detect a rollback of its disk. It is sent in a frame of kind ``memory``.

    *term* and *index* identify the last entry that the receiver has confirmed, according to the
    sender. *rollback* and *losses* report on the sender's own disk.
    """

    term: Number
    index: Number
    rollback: DiskRollback | None = None
    losses: tuple[LostRevisions, ...] = ()


_encoder = msgspec.msgpack.Encoder()
_reminders = msgspec.msgpack.Decoder(Reminder)


def parse_reminder(octets: bytes) -> Reminder:
    """Decode a peer's record of what this node has acknowledged; raises CodecError."""
    try:
        return _reminders.decode(octets)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed reminder: {error}") from error


def find_end(log: Log) -> Mark:
    """Return the (term, index) of the last entry in *log*."""
    return log.term_at(log.last_index) or 0, log.last_index


def is_held(mark: Mark, log: Log) -> bool:
    """Return whether *log* contains the committed entry *mark*, or did before it was compacted."""
    term, index = mark
    if index <= max(log.first_index, log.placeholder_index):
        return True
    return log.term_at(index) == term


def have_diverged(one: Mark, other: Mark) -> bool:
    """Return whether two committed entries must belong to different histories. Within one history,
    terms never decrease as the index grows."""
    (term, index), (other_term, other_index) = (one, other) if one < other else (other, one)
    return index > other_index or (index == other_index and term != other_term)


class VoterMemory:
    """Tracks how far each voter has confirmed the log, and keeps the node *own* from voting or
    standing for election where a disk rollback would make that unsafe (rules M1 to M3 in the module
    docstring).

    *term* is the term on this node's disk at startup, and *now_s* the start time. *remembered* is
    the persisted result of `table`. Its row for *own* holds the last entry of the forked history
    that this node most recently discarded. When a voter is removed, its confirmed positions are
    forgotten.
    """

    def __init__(self, own: str, remembered: Mapping[str, Remembered], term: int, now_s: float):
        self._own, self._began_s = own, now_s
        self._given_up: Mark = remembered[own][1:3] if own in remembered else NOTHING
        remembered = {node: row for node, row in remembered.items() if node != own}
        self._keys = {node: row[0] for node, row in remembered.items()}
        self._marks: dict[str, Mark] = {node: row[1:3] for node, row in remembered.items()}
        self._own_marks: dict[str, Mark] = {node: row[3:5] for node, row in remembered.items()}
        """For each other voter, the last entry that it says this node has confirmed."""
        self._heard: set[str] = set()
        self.term_at_start = term
        """The latest term that had begun before this node started."""
        self.known: Mark = self._find_known()
        """The furthest entry that is known to be committed."""
        self._rollbacks: dict[str, DiskRollback] = {}
        """The rollbacks of this node's disk and of the other voters' disks."""
        self._since_s: dict[tuple[str, DiskRollback], float] = {}
        self.losses: dict[str, tuple[LostRevisions, ...]] = {own: ()}
        """The lost changes that this node and the other voters keep in backups."""

    @property
    def rollback(self) -> DiskRollback | None:
        """The rollback of this node's own disk, if there was one recently."""
        return self._rollbacks.get(self._own)

    def table(self) -> dict[str, Remembered]:
        """Return each voter's key fingerprint and confirmed log positions, for the journal to
        save."""
        own: dict[str, Remembered] = {}
        if self._given_up != NOTHING:
            own[self._own] = ("", *self._given_up, *NOTHING)
        return own | {
            node: (
                self._keys.get(node, ""),
                *self._marks.get(node, NOTHING),
                *self._own_marks.get(node, NOTHING),
            )
            for node in self._marks.keys() | self._own_marks.keys()
        }

    def hear(self, node: str, term: int, mark: Mark, now_s: float) -> None:
        """Note that the voter *node*, which is in *term*, has applied the entry *mark*."""
        if node not in self._heard:
            self._heard.add(node)
            is_start = now_s - self._began_s < START_S
            if is_start and term <= self.term_at_start + TERM_LEAP_MAX:
                self.term_at_start = max(self.term_at_start, term)
        if mark[0]:  # An entry without a term can't be compared.
            self.confirm(node, mark)

    def confirm(self, node: str, mark: Mark) -> None:
        """Note that the voter *node* has the committed entry *mark* on its disk."""
        if mark > self._marks.get(node, NOTHING):
            self._marks[node] = mark
            self.known = max(self.known, mark)

    def keep(self, voters: Mapping[str, str]) -> None:
        """Forget the log positions and the reports of nodes that were removed or have a new key.
        *voters* maps the current voters to their key fingerprints."""
        for by_node in (self._marks, self._own_marks, self._rollbacks, self.losses):
            for node in by_node.keys() - {self._own}:
                known = self._keys.get(node, "")
                if node not in voters or (known and voters[node] and known != voters[node]):
                    del by_node[node]
        self._keys = {node: key or self._keys.get(node, "") for node, key in voters.items()}
        self.known = self._find_known()

    def remind(self, node: str) -> bytes:
        """Return an encoded `Reminder` for *node*, with the last entry that *node* has confirmed
        and the state of this node's own disk."""
        mark = self._marks.get(node, NOTHING)
        return _encoder.encode(Reminder(*mark, self.rollback, self.losses[self._own]))

    def take_reminder(self, node: str, reminder: Reminder, log: Log) -> None:
        """Handle *reminder*, in which *node* reports on its disk, and on how far this node has
        confirmed the log. That may reveal a rollback of this node's disk."""
        self.losses[node] = reminder.losses
        self._rollbacks.pop(node, None)
        if reminder.rollback is not None:
            self._rollbacks[node] = reminder.rollback
        mark = reminder.term, reminder.index
        if mark <= self._given_up or is_held(mark, log):
            return
        self._own_marks[node] = max(mark, self._own_marks.get(node, NOTHING))
        self.known = max(self.known, mark)
        if self.rollback is None or self.rollback.confirmed < reminder.index:
            found = log.last_index if self.rollback is None else self.rollback.found
            self._rollbacks[self._own] = DiskRollback(reminder.index, found)

    def give_up(self, mark: Mark) -> None:
        """Record that this node discards its diverged log, which ends at *mark*. The missing
        entries are then not mistaken for a disk rollback."""
        self._given_up = mark

    def look(self, log: Log, now_s: float) -> None:
        """Note whether this node has regained all entries that its disk had lost, and forget the
        rollbacks that have been shown for `SHOWN_S`, even if their nodes are silent."""
        if self.rollback is not None and self.may_campaign(log):
            self._rollbacks[self._own] = msgspec.structs.replace(self.rollback, is_whole=True)
        self._since_s = {each: self._since_s.get(each, now_s) for each in self._rollbacks.items()}
        for (node, rollback), since_s in self._since_s.items():
            if rollback.is_whole and now_s - since_s > SHOWN_S:
                del self._rollbacks[node]

    def may_campaign(self, log: Log) -> bool:
        """Return whether this node may stand for election: *log* must include every entry known to
        be committed."""
        return self.known <= find_end(log)

    def is_lost(self, log: Log, connected: Iterable[str]) -> bool:
        """Return whether an entry known to be committed is missing both from this node's *log* and
        from all *connected* voters."""
        able = set(connected) - self.rolled_back_nodes()
        is_elsewhere = any(self._marks.get(node, NOTHING) >= self.known for node in able)
        return not self.may_campaign(log) and not is_elsewhere

    def may_vote(self, candidate: Mark, term: int, voters: Iterable[str], now_s: float) -> bool:
        """Return whether this node may vote in *term* for a node whose log ends with *candidate*.
        *voters* are all voters."""
        if candidate < self.known:
            return False  # M1
        if term <= self.term_at_start:
            return False  # M3
        is_told = self._heard.issuperset(node for node in voters if node != self._own)
        return is_told or now_s - self._began_s >= START_S  # M3

    def limit(
        self, message: RaftMessage, log: Log, term: int, voters: Iterable[str], now_s: float
    ) -> RaftMessage | None:
        """Filter an incoming *message* so that this node neither votes nor stands for election
        where a disk rollback would make that unsafe (rules M1 to M3 in the module docstring).

        *term* is this node's current term. Return the message to deliver, possibly altered, or None
        to drop it.
        """
        match message:
            case RequestVote(asked_term, last_log_index, last_log_term):
                if not self.may_vote((last_log_term, last_log_index), asked_term, voters, now_s):
                    # Refuse the vote but still adopt the term, so that candidates with very
                    # different terms converge.
                    is_entered = self.term_at_start <= term
                    entered = asked_term if is_entered else max(asked_term, self.term_at_start)
                    return RequestVote(entered, -1, -1)
            case TimeoutNow() if not self.may_campaign(log):
                return None
        return message

    def _find_known(self) -> Mark:
        return max((*self._marks.values(), *self._own_marks.values()), default=NOTHING)

    def rolled_back_nodes(self) -> frozenset[str]:
        """Return the nodes that have not recovered from a disk rollback, and so don't count towards
        a majority."""
        return frozenset(node for node, each in self._rollbacks.items() if not each.is_whole)

    def find_alarms(self) -> dict[str, str]:
        """Return alarm texts about disk rollbacks and lost changes on all voters, by subject."""
        found = {f"disk of {n}": describe_rollback(n, each) for n, each in self._rollbacks.items()}
        for node, each in self.losses.items():
            if each:
                found[f"changes of {node}"] = describe_losses(node, each)
        return found


def describe_rollback(node: str, rollback: DiskRollback) -> str:
    """Return the alarm text for a disk rollback on *node*."""
    text = (
        f"the disk of node {node} went back in time: it had confirmed entry {rollback.confirmed}, "
        f"and came back with entry {rollback.found}. "
    )
    if rollback.is_whole:
        text += "It has caught up, and counts towards a majority again. "
    else:
        text += "It does not count towards a majority until it has caught up. "
    return text + "Don't restore snapshots of single machines; if nobody did, replace the disk."


def describe_losses(node: str, losses: tuple[LostRevisions, ...]) -> str:
    """Return the alarm text that lists the lost revisions and their backup files on *node*."""
    revisions = ", ".join(f"{each.first} to {each.last}" for each in losses)
    files = ", ".join(each.file for each in losses)
    return AlarmText.labelled(
        "CHANGES LOST",
        f"node {node} had revisions {revisions}, which the other nodes lost when a disk went back "
        f"in time. They are in the backup {files} on node {node}. Make them again where they are "
        "still wanted, then delete that file.",
    )
