"""The Raft log, term and vote, both in memory and on disk.

pysyncobj uses this class as its `Journal`, in the reactor, and never blocks on it. Changes are
queued in order, and the journal's executor writes them in groups, each atomically and durably.
`durable_index` and `durable_sequence` then tell the reactor what is durable; the guard holds
messages back until then.
"""

import threading
from bisect import bisect_right
from collections import deque
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

from twisted.logger import Logger

from dns_node.cluster.operations.codec import MEMBERSHIP_TYPE, NO_OP, change_voters
from dns_node.cluster.replication.executor import Executor
from dns_node.cluster.replication.journal_disk import (
    DropBefore,
    DropFrom,
    JournalDamageError,
    JournalDisk,
    JournalWrite,
    PutMeta,
)
from dns_node.cluster.replication.log_gap import LogGap
from dns_node.cluster.replication.memory import Remembered
from dns_node.cluster.replication.raft_messages import LogEntry
from dns_node.diagnostics.errors import StoreError
from dns_node.store.space import is_worth_compacting

SLICE_OCTETS = 1 << 20
GROUP_OCTETS_MAX = 8 << 20
CACHE_OCTETS = 8 << 20
SHRUNK_OCTETS_MAX = 1 << 20
"""A longer log is not copied into a smaller file, because writes wait meanwhile."""

log = Logger(namespace="dns_node.cluster")


class Journal:
    """Holds the log entries ``[first_index, last_index]``.

    The first two entries, called the base, have already been applied to this node's store (in a new
    journal, the base is entry 1 alone). *call_from_thread* schedules a call in the reactor;
    *on_durable()* and *on_failure(StoreError)* are called there. Raises StoreError when *path*
    can't be opened or has a newer format.
    """

    def __init__(
        self,
        path: Path,
        rng: Random,
        executor: Executor,
        call_from_thread: Callable[..., Any],
        on_durable: Callable[[], None] = lambda: None,
        on_failure: Callable[[StoreError], None] = lambda error: None,
        cache_octets: int = CACHE_OCTETS,
    ):
        self._executor = executor
        self._call_from_thread = call_from_thread
        self.on_durable = on_durable
        self.on_failure = on_failure
        self._cache_octets = cache_octets
        self.is_whole = False
        """Whether slices of the log are exempt from the limit `SLICE_OCTETS`. It is set while the
        Raft core rolls back conflicting entries, because the core must see all of them."""
        self.retain_from = 0
        self.violation = ""
        """A description of the invalid operation that the Raft core has requested, or '' if there
        was none. The node stops once this is set."""
        self._lock = threading.Lock()
        self._queue: deque[JournalWrite] = deque()
        self._is_flush_due = False
        self._is_failed = False
        self.sequence = self.durable_sequence = self._term_sequence = 0
        self._undurable: deque[tuple[int, int]] = deque()  # (sequence, index) of queued entries
        self._waiting: tuple[int, Callable[[], None]] | None = None
        self._disk = JournalDisk(path, rng)
        try:
            self._load()
        except BaseException:
            self._disk.close()
            raise

    def _load(self) -> None:
        self.is_new = self._disk.is_new
        self._term: int
        self._vote: str | None
        self._term, self._vote = self._disk.get(b"term") or (0, None)
        self._commit_index = self._commit_written = self._disk.get(b"commit") or 1
        self.base_voters: frozenset[str] = frozenset(self._disk.get(b"voters") or ())
        self.announced_voters = frozenset[str](self._disk.get(b"announced") or ())
        """The voters in the snapshot that this node last began to install."""
        self.is_given_up = bool(self._disk.get(b"given up"))
        """Whether the snapshot that this node last began to install replaces a forked log, one with
        entries that the cluster does not have."""
        self.marks: dict[str, Remembered] = {
            node: tuple(row) for node, row in (self._disk.get(b"memory") or {}).items()
        }
        """The last log position that each other voter has confirmed (see `memory`). It is persisted
        lazily, like the commit index."""
        self._marks_written = self.marks
        self.placeholder_index: int = self._disk.get(b"placeholder") or 0
        end = self._disk.get(b"gap")
        self.gap = None if end is None else LogGap(tuple(end) or None)
        """Set while the log lacks entries that it has lost to damage (`journal_repair`)."""
        self.are_voters_guessed = bool(self._disk.get(b"guessed voters"))
        """Whether a repair has taken `base_voters` from the member table, which may lag."""
        self._scan()

    def _scan(self) -> None:
        """Read indexes, terms, sizes and membership changes; fill the cache with the last
        entries."""
        self._sizes: deque[int] = deque()
        self._terms: list[tuple[int, int]] = []  # (first index, term), ascending
        self._changes: list[tuple[int, bytes]] = []  # entries that change the membership
        self.octets = 0
        self.first_index, self.last_index = 1, 0
        for index, term, size_octets, change in self._disk.scan():
            if not self._sizes:
                self.first_index, self.last_index = index, index - 1
            if index != self.last_index + 1:
                raise JournalDamageError(f"it has no entry {self.last_index + 1}")
            self._note(index, term, size_octets, change)
        self._recent: list[LogEntry] = []
        self._recent_first = self.last_index + 1
        self._recent_octets = 0
        self.durable_index = self.last_index
        self._base: list[LogEntry] = []
        self._base = list(map(self._read, range(self.first_index, self.last_index + 1)[:2]))

    def _note(self, index: int, term: int, size_octets: int, change: bytes) -> None:
        if not self._terms or self._terms[-1][1] != term:
            self._terms.append((index, term))
        if change:
            self._changes.append((index, change))
        self._sizes.append(size_octets)
        self.octets += size_octets
        self.last_index = index

    # Called by the guard and the store

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at *index*, None when the log does not hold it."""
        if not self.first_index <= index <= self.last_index:
            return None
        since, term = self._terms[-1]
        if index >= since:
            return term
        return self._terms[bisect_right(self._terms, index, key=lambda run: run[0]) - 1][1]

    def voters(self, index: int = 1 << 62) -> frozenset[str]:
        """Return the voters as of the log entry *index*, or as of the last entry if *index* is not
        given. A membership change takes effect as soon as it is appended (Raft section 6)."""
        voters = self.base_voters
        for at, command in self._changes:
            if at <= index:
                voters = change_voters(voters, command)
        return voters

    def changes_after(self, index: int) -> list[bytes]:
        """Return the commands after *index* that change the membership."""
        return [command for at, command in self._changes if at > index]

    @property
    def is_durable(self) -> bool:
        """Return whether every queued change is on disk."""
        return self.durable_sequence == self.sequence

    @property
    def is_term_durable(self) -> bool:
        """Whether the current term is on disk."""
        return self.durable_sequence >= self._term_sequence

    def read(self, first_index: int, last_index: int, size_octets: int) -> list[LogEntry]:
        """Return durable entries from *first_index* on: at least one, with about *size_octets* of
        commands at most.  Safe in any thread.  Raises StoreError."""
        return self._disk.read(first_index, last_index, size_octets)

    # Called by the core (pysyncobj.journal.Journal)

    def add(self, command: bytes, idx: int, term: int) -> None:
        """Append an entry."""
        if not self._sizes:
            self.first_index = self._recent_first = idx
        elif idx != self.last_index + 1:
            self.violation = f"entry {idx} does not follow entry {self.last_index}"
            return
        size_octets = len(command)
        self._note(idx, term, size_octets, command if command[0] == MEMBERSHIP_TYPE else b"")
        entry = (command, idx, term)
        self._recent.append(entry)
        self._recent_octets += size_octets
        if len(self._base) < 2:
            self._base.append(entry)
        self._undurable.append((self.sequence + 1, idx))
        self._enqueue(entry)
        if self._recent_octets > self._cache_octets:
            self._evict()

    def clear(self) -> None:
        """Leave the log intact and make the node stop, because a correct Raft core never asks to
        clear its log."""
        self.violation = "the raft core wanted to clear the journal"

    def deleteEntriesFrom(self, entryFrom: int) -> None:  # noqa: N802, N803
        """Remove the entries from position *entryFrom* on."""
        index = self.first_index + entryFrom
        if index > self.last_index:
            return
        while self.last_index >= index:
            self.octets -= self._sizes.pop()
            self.last_index -= 1
        while self._terms and self._terms[-1][0] >= index:
            self._terms.pop()
        while self._changes and self._changes[-1][0] >= index:
            self._changes.pop()
        while self._undurable and self._undurable[-1][1] >= index:
            self._undurable.pop()
        if index <= self._recent_first:
            self._recent, self._recent_octets, self._recent_first = [], 0, index
        else:
            self._recent_octets -= sum(
                len(e[0]) for e in self._recent[index - self._recent_first :]
            )
            del self._recent[index - self._recent_first :]
        del self._base[max(0, index - self.first_index) :]
        self.durable_index = min(self.durable_index, index - 1)
        self._enqueue(DropFrom(index))

    def deleteEntriesTo(self, entryTo: int) -> None:  # noqa: N802, N803
        """Compact the log before position *entryTo*, keeping entries that members still need."""
        self.trim(min(self.retain_from, self.first_index + entryTo + 1))

    def __len__(self) -> int:
        return len(self._sizes)

    def __getitem__(self, item: int | slice) -> Any:
        # The core asks for the last and the first entry dozens of times for each change.
        if item == -1 and self._recent:
            return self._recent[-1]
        if item == 0 and self._base:
            return self._base[0]
        if isinstance(item, slice):
            start, stop, _ = item.indices(len(self._sizes))
            offset = self.first_index - self._recent_first
            if start + offset >= 0 and stop >= start and (
                stop - start <= 2 or self._recent_octets < SLICE_OCTETS
            ):  # fmt: skip
                return self._recent[start + offset : stop + offset]
            return self._slice(self.first_index + start, self.first_index + stop - 1)
        index = item + (self.last_index + 1 if item < 0 else self.first_index)
        if not self.first_index <= index <= self.last_index:
            raise IndexError(item)
        return self._read(index)

    def setRaftCommitIndex(self, raftCommitIndex: int) -> None:  # noqa: N802, N803
        """Record the commit index. It reaches the disk with the next batch of writes, or within a
        second."""
        self._commit_index = raftCommitIndex

    def getRaftCommitIndex(self) -> int:  # noqa: N802
        """Return the remembered commit index, never beyond the log."""
        return min(self._commit_index, self.last_index) if self._sizes else self._commit_index

    def setCurrentTerm(self, term: int, votedForNodeId: str | None) -> None:  # noqa: N802, N803
        """Remember term and vote; messages that reveal them wait until they are durable."""
        self._term, self._vote = term, votedForNodeId
        self._enqueue(PutMeta(b"term", (term, votedForNodeId)))
        self._term_sequence = self.sequence

    def getCurrentTerm(self) -> int:  # noqa: N802
        """Return the current term."""
        return self._term

    def getVotedForNodeId(self) -> str | None:  # noqa: N802
        """Return the node that got this node's vote in the current term."""
        return self._vote

    def onOneSecondTimer(self) -> None:  # noqa: N802
        """Do nothing: `save_positions` is called at a moment when other writes are due too."""

    def _destroy(self) -> None:
        """Do nothing when pysyncobj shuts down, because the next Raft core reuses this journal.
        Only `close` closes it."""

    # Called by the replica

    def save_positions(self) -> None:
        """Queue a write if the commit index or `marks` has changed since the last write."""
        is_saved = self._commit_index == self._commit_written and self.marks == self._marks_written
        if not is_saved and not self._queue:
            self._enqueue(PutMeta(b"commit", self._commit_index))

    def set_base_voters(self, voters: frozenset[str]) -> None:
        """Set the voters before the first entry (when a cluster is formed or joined)."""
        self.base_voters = voters
        self._enqueue(PutMeta(b"voters", sorted(voters)))

    def correct_base_voters(self, voters: frozenset[str], *, is_certain: bool) -> None:
        """Improve on the guessed voters before the first entry."""
        self.set_base_voters(voters)
        self.are_voters_guessed = not is_certain
        self._enqueue(PutMeta(b"guessed voters", not is_certain))

    def close_gap(self) -> None:
        """Record that the log has regained the entries that it had lost."""
        self.gap = None
        self._enqueue(PutMeta(b"gap", None))

    def flushes(self) -> int:
        """Return a number that grows while a long write makes progress."""
        return self._disk.flushes

    def trim(self, base_index: int) -> bool:
        """Compact the log by dropping its oldest entries, so that it starts at *base_index* - 1. At
        least two entries are always kept. Return whether any were dropped."""
        first = min(base_index, self.last_index) - 1
        if first <= self.first_index:
            return False
        base = [self._read(first), self._read(first + 1)]
        while self._changes and self._changes[0][0] <= first + 1:
            self.base_voters = change_voters(self.base_voters, self._changes.pop(0)[1])
        start = bisect_right(self._terms, first, key=lambda run: run[0]) - 1
        del self._terms[:start]
        for _ in range(first - self.first_index):
            self.octets -= self._sizes.popleft()
        self.first_index, self._base = first, base
        if self._recent_first < first and self.durable_index >= first:
            self._forget(first - self._recent_first)
        # Write the voters first: replaying a membership change is harmless, losing one is not.
        self._enqueue(PutMeta(b"voters", sorted(self.base_voters)), DropBefore(first))
        return True

    def shrink(self) -> bool:
        """Start to replace the journal's file with a smaller one, if the log is short and much of
        the file is free. Return whether that is so. Raises OSError."""
        free_octets = self._disk.file_octets() - self.octets
        if self.octets > SHRUNK_OCTETS_MAX or not is_worth_compacting(self.octets, free_octets):
            return False
        self._executor.submit(self._shrink)
        return True

    def _shrink(self) -> None:
        try:
            if not self._is_failed and (why := self._disk.shrink()):
                log.warn("the journal keeps its size, because it can't be copied: {why}", why=why)
        except StoreError as error:
            self._is_failed = True
            self._call_from_thread(self.on_failure, error)

    def announce(
        self, voters: frozenset[str], on_durable: Callable[[], None], *, is_given_up: bool = False
    ) -> None:
        """Record the *voters* of a snapshot that is about to be installed. *is_given_up* means that
        this log has forked and will be discarded. *on_durable()* is called once the record is on
        disk, and installs the snapshot."""
        self.announced_voters = voters
        self._enqueue(PutMeta(b"announced", sorted(voters)))
        self._give_up(is_given_up)
        self._waiting = self.sequence, on_durable

    def _give_up(self, is_given_up: bool) -> None:
        if is_given_up != self.is_given_up:
            self.is_given_up = is_given_up
            self._enqueue(PutMeta(b"given up", is_given_up))

    def adopt(self, index: int, term: int, voters: frozenset[str]) -> None:
        """Align the log with a store that has applied entry *index* of *term*.

        If the log contains that entry, later entries are kept, because they may have been
        acknowledged; otherwise the log is reset (Raft section 7). *voters* are the voters at
        *index*.
        """
        is_base_applied = self.first_index == 1 or self.first_index + 1 <= index
        if not (is_base_applied and self.term_at(index) == term):
            self.reset(index, term, voters)
        self._give_up(False)
        self.setRaftCommitIndex(max(self.getRaftCommitIndex(), index))

    def reset(self, index: int, term: int, voters: frozenset[str]) -> None:
        """Discard the log and restart it at *index*, the store's applied index, with two
        placeholder entries. Placeholders are never sent, because their commands differ from the
        real entries on other nodes."""
        self._sizes.clear()
        self._terms.clear()
        self._changes.clear()
        self._undurable.clear()
        self._recent, self._recent_octets, self._base = [], 0, []
        self.octets = 0
        self.durable_index = self.last_index = index - 2
        self.base_voters, self.placeholder_index = voters, index
        self._commit_index = index
        self._enqueue(
            PutMeta(b"voters", sorted(voters)),
            PutMeta(b"placeholder", index),
            DropFrom(0),
        )
        self.add(NO_OP, index - 1, 0)
        self.add(NO_OP, index, term)
        self._give_up(False)

    def close(self) -> None:
        """Write the queued changes, stop the executor, merge the write-ahead file into LMDB, and
        close the files."""
        self._waiting = None
        self._executor.stop()
        try:
            if not self._is_failed:
                self._disk.settle()
        except JournalDamageError:
            pass  # It is repaired when it is opened again.
        except StoreError as error:
            log.warn("{error} Nothing is lost, but older releases can't open it.", error=error)
        self._disk.close()

    # Cache and disk

    def _read(self, index: int) -> LogEntry:
        if 0 <= index - self.first_index < len(self._base):
            return self._base[index - self.first_index]
        if index >= self._recent_first:
            return self._recent[index - self._recent_first]
        return self.read(index, index, 1)[0]

    def _slice(self, first: int, last: int) -> list[LogEntry]:
        """Return entries up to *last*: at least two, and about `SLICE_OCTETS` at most."""
        if first > last:
            return []
        limit = 1 << 62 if self.is_whole else SLICE_OCTETS
        entries: list[LogEntry] = []
        octets = 0
        if first < self._recent_first:
            entries = self.read(first, min(last, self._recent_first - 1), limit)
            octets = sum(len(entry[0]) + 8 for entry in entries)
            first = entries[-1][1] + 1
        while first <= last and (octets < limit or len(entries) < 2):
            entry = self._read(first)
            entries.append(entry)
            octets += len(entry[0])
            first += 1
        return entries

    def _evict(self) -> None:
        octets, count = self._recent_octets, 0
        while octets > self._cache_octets * 3 // 4 and count < len(self._recent):
            if self._recent[count][1] > self.durable_index:
                break
            octets -= len(self._recent[count][0])
            count += 1
        self._forget(count)

    def _forget(self, count: int) -> None:
        self._recent_octets -= sum(len(entry[0]) for entry in self._recent[:count])
        del self._recent[:count]
        self._recent_first += count

    # Writing

    def _enqueue(self, *operations: JournalWrite) -> None:
        with self._lock:
            self._queue.extend(operations)
            self.sequence += len(operations)
            is_due, self._is_flush_due = not self._is_flush_due, True
        if is_due:
            self._executor.submit(self._flush)

    def _flush(self) -> None:
        """Write one batch of queued changes to disk. Runs in the executor."""
        group: list[JournalWrite] = []
        octets = 0
        with self._lock:
            while self._queue and octets < GROUP_OCTETS_MAX:
                group.append(operation := self._queue.popleft())
                if isinstance(operation, tuple):
                    octets += len(operation[0])
            self._is_flush_due = is_more = bool(self._queue)
        if self._is_failed:
            return
        count = len(group)
        # The reactor may have newer values already; a later group then writes them.
        commit_index, marks = self._commit_index, self.marks
        group.append(PutMeta(b"commit", commit_index))
        if marks != self._marks_written:
            group.append(PutMeta(b"memory", marks))
        try:
            self._disk.write(group)
        except StoreError as error:
            self._is_failed = True
            self._call_from_thread(self.on_failure, error)
            return
        self._marks_written = marks
        self._call_from_thread(self._committed, count, commit_index)
        if is_more:
            self._executor.submit(self._flush)

    def _committed(self, count: int, commit_index: int) -> None:
        """Record that a batch of *count* queued changes is on disk. Runs in the reactor."""
        self.durable_sequence += count
        self._commit_written = commit_index
        while self._undurable and self._undurable[0][0] <= self.durable_sequence:
            self.durable_index = max(self.durable_index, self._undurable.popleft()[1])
        if self._waiting is not None and self._waiting[0] <= self.durable_sequence:
            (_, on_durable), self._waiting = self._waiting, None
            on_durable()
        self.on_durable()
