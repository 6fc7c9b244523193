"""The store thread: applies committed log entries to the store in order, each exactly once.

Entries are applied in groups, one transaction per group. The reactor passes a few small, recent
entries in memory. The thread reads all other entries from the journal on disk, so no queue grows in
memory. Its only state is the applied index in the store: applied entries are never read again.
"""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

from dns_node.cluster.operations.codec import parse_payload
from dns_node.cluster.operations.command import Outcome, is_intact
from dns_node.cluster.replication.executor import Executor
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.journal_disk import JournalDamageError
from dns_node.cluster.replication.raft_messages import LogEntry
from dns_node.cluster.replication.trial import Trial
from dns_node.diagnostics.errors import DamageError

GROUP_OCTETS = 1 << 20
SYNC_EVERY_S = 0.2

HANDED_MAX = 64
HANDED_OCTETS_MAX = 16 * 1024
"""Limits for entries passed to the store thread in memory: at most `HANDED_MAX` queued entries, and
at most `HANDED_OCTETS_MAX` octets added at a time."""

Outcomes = list[tuple[bytes, Outcome]]


class StateMachine(Protocol):
    """The Raft state machine: the replica's interface to the store. Unless stated otherwise, the
    methods run in the store thread, and raise StoreError on disk failure."""

    concerns_cluster: bool
    """Whether the entries applied last have changed members or settings."""

    def applied(self) -> tuple[int, int]:
        """Return (index, term) of the last entry applied, (0, 0) for a new store."""
        ...

    def revision(self) -> int:
        """Return the store's revision."""
        ...

    def changed_at_ms(self) -> int | None:
        """Return the time of the last change, or None if that is unknown."""
        ...

    def apply(self, entries: list[tuple[int, int, bytes | None]]) -> Outcomes:
        """Apply (index, term, payload) entries in one transaction and return the outcome of each
        command.  A payload of None only advances the applied index."""
        ...

    def run_trial[Result](self, work: Callable[[Trial], Result]) -> Result:
        """Return the result of *work* on a trial, which leaves the store unchanged."""
        ...

    def digests(self) -> list[tuple[int, bytes]]:
        """Return (index, digest of the store after it) for the entries applied last, or for the
        last entry applied before the store was opened."""
        ...

    def sync(self) -> None:
        """Return once everything applied would survive a power failure."""
        ...

    def collect_garbage(self) -> bool:
        """Delete some of the rows that no reader needs any more; return whether there are more."""
        ...

    def find_outcome(self, operation_id: bytes) -> Outcome | None:
        """Return the outcome of the operation if it was applied (called in the reactor)."""
        ...

    def members(self) -> dict[str, tuple[str, str]]:
        """Return {node: (fingerprint, role)} (called in the reactor)."""
        ...

    def damage(self) -> str:
        """Return the damage that was found in the store, or '' (called in the reactor)."""
        ...

    def flushes(self) -> int:
        """Return a number that grows while a long job makes progress (called in the reactor)."""
        ...

    def close(self) -> None:
        """Close the store."""
        ...


@dataclass(frozen=True, slots=True)
class AppliedProgress:
    """Progress report from the store thread: the store has applied the entries up to *index* and is
    at *revision*.

    *digests* are the store's digests after the latest entries. *concerns_cluster* means that these
    entries changed members, settings or secrets.
    """

    index: int
    term: int
    revision: int
    outcomes: Outcomes
    digests: tuple[tuple[int, bytes], ...] = ()
    concerns_cluster: bool = True


class Applier:
    """Applies committed entries to *machine* in *executor*.

    Call `advance` in the reactor. *on_applied(AppliedProgress)* and *on_failure(Exception)* are
    called in the reactor, through *call_from_thread*.
    """

    def __init__(
        self,
        machine: StateMachine,
        journal: Journal,
        executor: Executor,
        call_from_thread: Callable[..., Any],
        on_applied: Callable[[AppliedProgress], None],
        on_failure: Callable[[Exception], None],
    ):
        self._machine, self._journal, self._executor = machine, journal, executor
        self._call_from_thread = call_from_thread
        self._on_applied, self._on_failure = on_applied, on_failure
        self._lock = threading.Lock()
        self._is_running = self._is_failed = self._is_syncing = self._is_collecting = False
        self.has_met_damage = False
        """Whether the next entry needs a damaged row. That stops the store, but not the log."""
        self._has_garbage = True
        self.has_garbage_backlog = False
        """Whether the last collection has left garbage behind."""
        self._handed: list[LogEntry] = []
        """Entries passed in memory by the reactor, in order, ending at the target index."""
        # Used in the executor:
        self._index, self._term = machine.applied()
        self._target = self._index
        # Used in the reactor:
        self._is_installing = False
        self.is_paused = False
        """Set this to keep the store at its present entry."""
        self.applied_index = self.durable_index = self._index
        self.applied_term = self._term
        self.revision = machine.revision()

    @property
    def is_applying(self) -> bool:
        """Whether the store is on its way to a later entry."""
        return self.applied_index < self._target

    def retry_after_damage(self) -> None:
        """Apply entries again, because the store is no longer damaged."""
        self.has_met_damage = False

    def advance(self, index: int) -> None:
        """Apply up to *index*, which is committed and durable in the journal."""
        if self._is_installing:
            return  # The journal may still hold the log that the snapshot replaces.
        with self._lock:
            if index <= self._target or self._is_failed or self.is_paused or self.has_met_damage:
                return
            self._hand_over(index)
            self._target = index
            is_due, self._is_running = not self._is_running, True
        if is_due:
            self._executor.submit(self._work)

    def _hand_over(self, index: int) -> None:
        """Pass the newly committed entries, up to *index*, to the executor in memory if they are
        few and small. Reading them from the journal on disk would make the executor release and
        reacquire the GIL several times."""
        if self._handed and self._handed[-1][1] != self._target:
            self._handed = []
        first, start = self._journal.first_index, self._target + 1
        if index - start + len(self._handed) >= HANDED_MAX or start < first:
            return
        entries = self._journal[start - first : index + 1 - first]
        if sum(len(command) for command, *_ in entries) <= HANDED_OCTETS_MAX:
            self._handed += entries

    def sync(self) -> None:
        """Start flushing applied entries to disk if necessary; `durable_index` is updated when that
        completes."""
        if self.durable_index < self.applied_index and not self._is_syncing:
            self._is_syncing = True
            self._executor.submit(self._sync)

    def collect_garbage(self) -> None:
        """Delete some of the store's rows that no reader needs any more, unless there are entries
        to apply."""
        if self._has_garbage and not self._is_running and not self._is_collecting:
            self._is_collecting = True
            self._executor.submit(self._collect)

    def install(self, swap: Callable[[], tuple[int, int]], on_end: Callable[[], None]) -> None:
        """Install a snapshot by running *swap* in the executor.

        *swap* durably replaces the contents of the store and returns their applied (index, term).
        *on_end* is then called in the reactor and must reset the journal to continue from that
        index. No entries are applied until it has returned.
        """
        self._is_installing = True

        def job() -> None:
            try:
                self._index, self._term = swap()
                with self._lock:
                    self._target, self._handed = self._index, []
                revision = self._machine.revision()
            except Exception as error:
                self._fail(error)
                return
            self._call_from_thread(self._installed, self._index, self._term, revision, on_end)

        self._executor.submit(job)

    def run(self, job: Callable[[], None]) -> None:
        """Run *job* in the executor, between two transactions; if it fails, replication stops."""

        def guarded() -> None:
            try:
                job()
            except Exception as error:
                self._fail(error)

        self._executor.submit(guarded)

    def run_trial[Result](
        self, work: Callable[[Trial], Result], on_end: Callable[[Result], None]
    ) -> None:
        """Run *work* in the executor on a trial, then call *on_end* with its result in the reactor.
        If *work* raises, replication stops."""
        self.run(lambda: self._call_from_thread(on_end, self._machine.run_trial(work)))

    def close(self) -> None:
        """Finish the submitted jobs, stop the executor and close the store."""
        with self._lock:
            self._is_failed = True
        self._executor.stop()
        self._machine.close()
        # The last results are still on their way to the reactor, which would look them up in the
        # store.
        self._on_applied = lambda applied: None

    def _work(self) -> None:
        try:
            with self._lock:
                target = self._target
                entries, self._handed = self._handed, []
                if self._is_failed:
                    return
                if self._index >= target:  # A snapshot already covers the target.
                    self._is_running = False
                    return
            if not entries or entries[0][1] != self._index + 1:
                entries = self._journal.read(self._index + 1, target, GROUP_OCTETS)
            group = [(index, term, parse_payload(command)) for command, index, term in entries]
            for index, _, payload in group:
                if payload and not is_intact(payload):
                    raise JournalDamageError(f"entry {index} does not match its checksum")
            outcomes = self._machine.apply(group)
            self._index, self._term = group[-1][0], group[-1][1]
            revision = self._machine.revision()
            digests = tuple(self._machine.digests())
        except DamageError:
            with self._lock:
                self.has_met_damage, self._is_running = True, False
                self._target, self._handed = self._index, []
            return
        except Exception as error:  # Stop at any exception: skipping an entry is never allowed.
            self._fail(error)
            return
        applied = AppliedProgress(
            self._index, self._term, revision, outcomes, digests, self._machine.concerns_cluster
        )
        self._call_from_thread(self._publish, applied)
        with self._lock:
            self._is_running = is_more = self._index < self._target
        if is_more:
            self._executor.submit(self._work)

    def _sync(self) -> None:
        index = self._index
        try:
            self._machine.sync()
        except Exception as error:
            self._fail(error)
            return
        self._call_from_thread(self._synced, index)

    def _collect(self) -> None:
        if self._is_failed:
            return
        try:
            has_more = self._machine.collect_garbage()
        except Exception as error:
            self._fail(error)
            return
        self._call_from_thread(self._collected, has_more)

    def _collected(self, has_more: bool) -> None:
        self._is_collecting = False
        self._has_garbage = self.has_garbage_backlog = has_more

    def _fail(self, error: Exception) -> None:
        with self._lock:
            self._is_failed = True
        self._call_from_thread(self._on_failure, error)

    def _publish(self, applied: AppliedProgress) -> None:
        self.applied_index, self.applied_term = applied.index, applied.term
        self.revision = applied.revision
        self._has_garbage = True
        self._on_applied(applied)

    def _synced(self, index: int) -> None:
        self._is_syncing = False
        self.durable_index = max(self.durable_index, index)

    def _installed(self, index: int, term: int, revision: int, on_end: Callable[[], None]) -> None:
        self.applied_index = self.durable_index = index
        self.applied_term, self.revision = term, revision
        on_end()
        self._is_installing = False
