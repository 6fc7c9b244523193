"""What must hold at every moment, looked up on the disks themselves.

These are promises that a crash would turn into a loss later; here they are caught at once.
"""

import functools
import struct
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from dns_node.cluster.operations.codec import NO_OP
from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.raft_messages import (
    Ack,
    AppendEntries,
    RequestVote,
    ResponseVote,
    parse_envelope,
    parse_message,
)
from dns_node.store.layout import parse_state
from tests.simulation.memory_file import File
from tests.simulation.memory_lmdb import Content
from tests.simulation.oracle import Violation

_number = struct.Struct(">Q")


def durable_row(content: Content, table: bytes, key: bytes) -> bytes | None:
    """Return the row of *key* as a power loss at this moment might leave it at worst."""
    value = content.tables[table].rows.get(key)
    for transaction in content.undurable:
        for at, changed, old in transaction:
            if at is content.tables[table] and changed == key:
                return old
    return value


@functools.lru_cache(maxsize=16)
def _waiting(octets: bytes, reached: bytes) -> dict:
    """Return entries by index and values by key, as the write-ahead file *octets* has them."""
    found: dict = {}
    for payload in write_ahead.parse_records(octets, *msgspec.msgpack.decode(reached)):
        entries, values, _ = msgspec.msgpack.decode(payload)
        found |= entries | values
    return found


class DurableJournal(NamedTuple):
    """A journal as a power loss at this moment might leave it at worst."""

    content: Content
    file: File | None

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at *index*."""
        if entry := self._ahead(index):
            return entry[2]
        value = durable_row(self.content, b"log", _number.pack(index))
        return None if value is None else _number.unpack(value[:8])[0]

    def vote(self) -> tuple[int, str | None]:
        """Return the current term and the vote in it."""
        if vote := self._ahead(b"term"):
            return tuple(vote)
        value = durable_row(self.content, b"meta", b"term")
        return (0, None) if value is None else tuple(msgspec.msgpack.decode(value))

    def _ahead(self, key: int | bytes) -> Any:
        if self.file is None or durable_row(self.content, b"meta", b"format") != b"\x02":
            return None
        reached = durable_row(self.content, b"meta", b"write-ahead")
        try:
            return _waiting(self.file.durable, reached).get(key)
        except write_ahead.WriteAheadDamageError:
            return None


@functools.lru_cache(maxsize=16)
def _file_in(directory: Path) -> Path:
    return directory / "journal" / write_ahead.FILE_NAME


class Promises:
    """Looks at what the nodes of *cluster* send and commit."""

    def __init__(self, cluster):
        self._cluster = cluster
        self.sent = 0
        self._durable: dict[str, tuple[object, int]] = {}
        self.voters: dict[tuple[int, int | None], tuple[str, frozenset[str]]] = {}

    def journal_of(self, node: str) -> DurableJournal | None:
        host = self._cluster.hosts[node]
        if host.replica is None or not host.replica.is_open:
            return None
        content = host.replica.journal._disk._environment.content
        return DurableJournal(content, host.disk.files.get(_file_in(host.disk.directory)))

    def check_frame(self, node: str, target: str, octets: bytes):
        """*node* sends a frame: what it says must be on its disk already."""
        if b"raft" not in octets[:64] or self._cluster.hosts[node].had_log_damage:
            return
        envelope = parse_envelope(octets)
        if envelope.kind != "raft":
            return
        content = self.journal_of(node)
        message = parse_message(envelope.body)
        match message:
            case ResponseVote(term):
                self._check_vote(content, node, term, target)
            case RequestVote(term):
                self._check_vote(content, node, term, node)
            case Ack(next_index, _, True):
                self._check_ack(content, node, next_index - 1, envelope.term)
            case AppendEntries(term, commit_index):
                self._check_append(content, node, term, commit_index)
        self.sent += 1

    def _check_vote(self, content, node: str, term: int, candidate: str):
        on_disk = content.vote()
        if on_disk != (term, candidate):
            self._cluster.oracle.problem = (
                f"raft I1: node {node} votes for {candidate} in term {term}; its disk has {on_disk}"
            )

    def _check_append(self, content, node: str, term: int, commit_index: int):
        on_disk = content.vote()[0]
        if on_disk < term:
            self._cluster.oracle.problem = (
                f"raft I1: node {node} leads term {term}; its disk has term {on_disk}"
            )
        applied = self._cluster.hosts[node].machine.applied()[0]
        if applied < commit_index and content.term_at(commit_index) is None:
            self._cluster.oracle.problem = (
                f"raft I2: node {node} tells that entry {commit_index} is committed, which is not "
                "on its disk"
            )

    def _check_ack(self, content, node: str, index: int, term: int):
        own_term = content.term_at(index)
        machine = self._cluster.hosts[node].machine
        if own_term is None and machine.applied()[0] < index:
            self._cluster.oracle.problem = (
                f"raft I2: node {node} acknowledges entry {index}, which is not on its disk"
            )
        leader = self._cluster.oracle.leaders.get(term)
        replica = self._cluster.replicas.get(leader)
        core = replica.consensus.core if replica is not None and replica.is_open else None
        if core is None or own_term is None or core.facts().term != term:
            return
        its_term = replica.journal.term_at(index)
        is_base = index <= max(replica.journal.first_index, replica.journal.placeholder_index)
        if its_term is not None and not is_base and its_term != own_term and core.facts().is_leader:
            self._cluster.oracle.problem = (
                f"raft I4: node {node} acknowledges entry {index} of term {own_term} in term "
                f"{term}, whose leader has it of term {its_term}"
            )

    def _check_election(self, node: str, term: int, journal):
        """*node* leads *term*: a majority has voted for it, or has gone on to a later term."""
        # A change of the voters that is under way may have come before the election, or after it.
        found = [
            (self._count_votes(node, term, voters), len(voters))
            for voters in (journal.voters(), journal.voters(self._committed(node)))
            if voters != {node}  # Alone it asks nobody; what it then says waits for its disk.
        ]
        if len(found) == 2 and all(count * 2 <= of for count, of in found):
            count, of = found[0]
            raise Violation(f"node {node} leads term {term} by {count} votes of {of}")

    def _committed(self, node: str) -> int:
        return self._cluster.replicas[node].consensus.core.facts().commit_index

    def _count_votes(self, node: str, term: int, voters: frozenset[str]) -> int:
        count = 0
        for voter in voters:
            if self._cluster.hosts[voter].went_back or self._cluster.hosts[voter].had_log_damage:
                count += 1  # It has forgotten for whom it voted.
                continue
            disk = self._cluster.hosts[voter].disk
            journal = disk.directory / "journal"
            if not (journal / "data.mdb").exists():
                count += self._cluster.hosts[voter].is_wiped
                continue
            file = disk.files.get(_file_in(disk.directory))
            on_disk = DurableJournal(disk.content(journal, False), file).vote()
            is_new = self._cluster.hosts[voter].is_wiped
            count += on_disk[0] > term or on_disk == (term, node) or is_new
        return count

    def _check_durable(self, node: str, replica):
        """What counts as durably applied, so that the log is shortened by it, is on the disk."""
        applier = replica.applier
        index = applier.durable_index
        if self._durable.get(node) == (applier, index):
            return
        self._durable[node] = applier, index
        content = replica.machine.writer._tables.environment.content
        state = durable_row(content, b"meta", b"state")
        on_disk = 0 if state is None else parse_state(state)[2]
        if on_disk < index:
            raise Violation(
                f"I5: node {node} has entry {on_disk} in its store on disk, and counts {index}"
            )

    def check_node(self, node: str, replica):
        """*node* has done a step."""
        self._check_durable(node, replica)
        if (damage := replica.machine.damage()) and not self._cluster.hosts[node].had_store_damage:
            raise Violation(f"node {node} has a sound disk, and finds its store damaged: {damage}")
        core, journal = replica.consensus.core, replica.journal
        is_innocent = not self._cluster.hosts[node].went_back and not self._cluster.oracle.is_forked
        if replica.memory.rollback is not None and is_innocent:
            raise Violation(
                f"node {node} believes that its disk went back: {replica.memory.rollback}"
            )
        if core is None:
            return
        facts = core.facts()
        if facts.voters != journal.voters() - {node}:
            raise Violation(
                f"the core of node {node} counts {sorted(facts.voters)} beside itself, its log has "
                f"{sorted(journal.voters())}"
            )
        voters = journal.voters(facts.commit_index)
        other, known = node, voters
        host = self._cluster.hosts[node]
        # A repair may have to guess the voters. They are compared when everything has healed.
        if not host.is_wiped and not host.had_log_damage:
            # Who has joined begins with the voters of that day, at entry 1.
            at = facts.commit_index, None
            if self._cluster.oracle.may_fork:
                at = facts.commit_index, journal.term_at(facts.commit_index)
            other, known = self.voters.setdefault(at, (node, voters))
        if known != voters:
            raise Violation(
                f"at entry {facts.commit_index} the voters are {sorted(known)} for node {other}, "
                f"{sorted(voters)} for node {node}"
            )
        on_disk = max(journal.durable_index, replica.machine.applied()[0])
        if any(
            # A node alone counts its no-op in the step in which it begins to lead.
            journal[at - journal.first_index][0] != NO_OP
            for at in range(on_disk + 1, facts.commit_index + 1)
        ):
            raise Violation(
                f"raft I2: node {node} counts entry {facts.commit_index} as committed, and its "
                f"disk has {journal.durable_index}"
            )
        if facts.is_leader:
            if facts.term not in self._cluster.oracle.leaders:
                self._check_election(node, facts.term, journal)
            self._cluster.oracle.saw_leader(node, facts.term)
            changes = journal.changes_after(facts.commit_index)
            own = [at for at, _ in journal._changes if at > facts.commit_index]
            if len([at for at in own if journal.term_at(at) == facts.term]) > 1:
                raise Violation(f"raft I11: {len(changes)} changes of the voters are under way")
