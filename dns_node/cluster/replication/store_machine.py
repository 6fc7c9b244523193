"""The store as the state machine of the replica."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from dns_node.cluster.operations.apply_entry import apply_entry
from dns_node.cluster.operations.codec import parse_payload
from dns_node.cluster.operations.command import Outcome, parse_outcome
from dns_node.cluster.replication.applier import Outcomes
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.trial import EvaluatedEntry, Trial, take_evaluated
from dns_node.config.shared_settings import preparse_large
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.history import parse_outline
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.reader import LmdbReader, describe_copy, open_copy
from dns_node.store.shared_reader import SharedReader
from dns_node.store.transaction import WriteTransaction
from dns_node.store.write_buffer import WriteBuffer
from dns_node.store.writer import StoreWriter

GARBAGE_ROWS = 2000

GARBAGE_SLICE_ROWS = 1000
GARBAGE_SLICES = 10
CATCH_UP_OCTETS = 1 << 20
"""Limit on the log entries that `catch_up` applies, because changes wait meanwhile."""


class StoreMachine:
    """Implements `applier.StateMachine` on the store of *data_directory*; raises StoreError.

    *call_soon* schedules a function for the next reactor iteration; without it, `shared_snapshot`
    returns a new snapshot each time. A *writer* that is passed in belongs to the caller, and can
    still be read after `close`.
    """

    def __init__(
        self,
        data_directory: Path,
        call_soon: Callable[[Callable[[], None]], object] | None = None,
        writer: StoreWriter | None = None,
    ):
        self.writer = writer or StoreWriter(data_directory)
        self._owns_writer = writer is None
        self._reader = self.writer.reader()
        self._index, self._term = self._reader.applied()
        self._revision = self._reader.revision()
        self._digests = [(self._index, self._reader.meta().digest)]
        self.schema = self._reader.meta().schema
        """The store's current schema (format version)."""
        self._reader.reset()
        self.concerns_cluster = False
        self._expected: tuple[object, deque[EvaluatedEntry]] = None, deque()
        """A version of the store, and the evaluated entries that are expected to follow it."""
        self._call_soon = call_soon
        self._shared: tuple[int, SharedReader] | None = None
        """The applied index and the snapshot that is shared during the current reactor
        iteration."""

    def applied(self) -> tuple[int, int]:
        """Return (index, term) of the last entry applied."""
        return self._index, self._term

    def revision(self) -> int:
        """Return the store's revision."""
        return self._revision

    def apply(self, entries: list[tuple[int, int, bytes | None]]) -> Outcomes:
        """Apply the entries in one transaction."""
        outcomes: Outcomes = []
        digests = []
        expected = self._take_expected()
        with self._noting_bad_pages(), self.writer.begin() as transaction:
            for index, term, payload in entries:
                if entry := take_evaluated(expected, index, payload):
                    transaction.repeat(entry.writes)
                    transaction.put_applied(index, term)
                    outcomes += entry.outcomes
                elif payload is None:
                    transaction.put_applied(index, term)
                else:
                    outcomes += apply_entry(transaction, index, term, payload)
                digests.append((index, transaction.meta().digest))
            meta = transaction.meta()
            if transaction.concerns_cluster:
                with suppress(DamageError):  # The readers of that setting report it.
                    preparse_large(transaction.setting)
        self.concerns_cluster, self.schema = transaction.concerns_cluster, meta.schema
        self._index, self._term = entries[-1][0], entries[-1][1]
        self._revision, self._digests = meta.revision, digests
        self._expected = self.writer.version, expected
        return outcomes

    def _take_expected(self) -> deque[EvaluatedEntry]:
        """Remove and return the evaluated entries; none if anything else has changed the store."""
        version, entries = self._expected
        self._expected = None, deque()
        return entries if version is self.writer.version else deque()

    @contextmanager
    def _noting_bad_pages(self) -> Iterator[None]:
        """Report malformed pages of a store without checksums as damage too."""
        try:
            yield
        except BAD_PAGE as error:
            raise self.writer.tables.damage.report(str(error)) from error

    def damage(self) -> str:
        """Return the damage that was found in the store, or ''."""
        return self.writer.tables.damage.first

    def flushes(self) -> int:
        """Return a number that grows while a long job makes progress."""
        return self.writer.flushes

    def run_and_roll_back[Result](self, work: Callable[[WriteTransaction], Result]) -> Result:
        """Return the result of *work* on a transaction that is rolled back afterwards."""
        transaction = self.writer.begin()
        try:
            return work(transaction)
        finally:
            transaction.roll_back()

    def run_trial[Result](self, work: Callable[[Trial], Result]) -> Result:
        """Return the result of *work* on a trial, and keep the trial's entries for `apply`."""

        def run(transaction: WriteTransaction) -> Result:
            trial = Trial(transaction, self._take_expected())
            result = work(trial)
            self._expected = self.writer.version, trial.entries
            return result

        return self.run_and_roll_back(run)

    def digests(self) -> list[tuple[int, bytes]]:
        """Return (index, digest of the store after it) for the entries applied last."""
        return self._digests

    def sync(self) -> None:
        """Make all applied entries durable, then delete a bounded number of rows that are no longer
        needed."""
        self.writer.sync()
        for _ in range(GARBAGE_SLICES):
            if not self.collect_garbage(GARBAGE_SLICE_ROWS):
                return

    def collect_garbage(self, rows_max: int = GARBAGE_ROWS) -> bool:
        """Delete some of the rows that nothing refers to any more."""
        with suppress(DamageError), self._noting_bad_pages():  # Garbage can wait for the repair.
            return self.writer.collect_garbage(rows_max) > 0
        return False

    def find_outcome(self, operation_id: bytes) -> Outcome | None:
        """Return the recorded outcome of an operation, None when this store has not applied it."""
        try:
            self._reader.renew()
            row = self._reader.operation(operation_id)
        except DamageError:
            return None  # The caller proposes the operation again, which is safe.
        finally:
            self._reader.reset()
        return None if row is None else parse_outcome(row)

    def members(self) -> dict[str, tuple[str, str]]:
        """Return {node: (fingerprint, role)}; empty before the cluster is formed."""
        self._reader.renew()
        try:
            return {each.node: (each.fingerprint, each.role) for each in self._reader.members()}
        finally:
            self._reader.reset()

    def changed_at_ms(self) -> int | None:
        """Return the time of the newest history row, or None if there is none."""
        with suppress(DamageError), self.writer.reader() as snapshot:
            row = next(snapshot.stored_histories(), None)
            return None if row is None else parse_outline(row).at_ms
        return None

    def snapshot(self) -> LmdbReader:
        """Return the machine's own reader at the newest revision, for the reactor's thread.  It is
        valid until the next call of any method here."""
        self._reader.renew()
        return self._reader

    def shared_snapshot(self) -> LmdbReader:
        """Return a snapshot of the newest revision, valid only in the reactor's thread and during
        the current iteration. All callers in one iteration share it, unless the store changes
        meanwhile."""
        index = self._index  # Updated after each commit, before the commit is reported.
        if (shared := self._shared) is not None and shared[0] == index:
            return shared[1]
        snapshot = SharedReader.over(lambda: self.writer.tables)
        if self._call_soon is not None:
            if self._shared is None:
                self._call_soon(self._release_shared_snapshot)
            self._shared = index, snapshot
        return snapshot

    def _release_shared_snapshot(self) -> None:
        self._shared = None  # An idle snapshot would keep old pages in use.

    def find_lost(self, copy: Path, is_forked: bool) -> tuple[int, int] | None:
        """Return the first and the last revision that will be lost when `install` replaces this
        store with *copy*; None when there are none."""
        last = revision = 0
        # Damage ends the comparison. `install` then sets the whole store aside.
        with open_copy(copy) as other, suppress(DamageError), self.writer.reader() as own:
            if other.applied()[0] <= self._index and not is_forked:
                return None
            last = revision = own.revision()
            while (row := own.history(revision)) is not None:
                theirs = other.history(revision)
                # A row missing on the other node counts as trimmed, unless it is past that node's
                # last revision.
                if revision <= other.revision() and theirs in (row, None):
                    break
                if theirs is not None and theirs.expiry_lines and theirs.at_ms == row.at_ms:
                    break
                revision -= 1
        return (revision + 1, last) if revision < last else None

    def snapshot_index_min(self) -> int:
        """Return the lowest applied index of a snapshot that would improve this store."""
        return self._index if self.damage() else self._index + 1

    def install(self, copy: Path, is_forked: bool = False) -> Callable[[], tuple[int, int]]:
        """Return a job that installs *copy*, a verified copy of another node's store, and returns
        the resulting (applied index, term).

        If this node has applied past the copy's index during the transfer, the job leaves the store
        unchanged: the entries that the copy lacks may have been acknowledged only by this node.
        With *is_forked*, the store is always replaced. A damaged store is also replaced by a copy
        at the same index.
        """

        def swap() -> tuple[int, int]:
            if describe_copy(copy)[0] < self.snapshot_index_min() and not is_forked:
                self.writer.sync()  # Everything that the log has applied counts as durable now.
                return self._index, self._term
            self.writer.install(copy)
            self._shared = None  # After a repair, the index may be the same.
            with self.writer.begin() as transaction:
                self._index, self._term = transaction.applied()
                self._revision, self.schema = transaction.revision(), transaction.meta().schema
                self._digests = [(self._index, transaction.meta().digest)]
            return self._index, self._term

        return swap

    def catch_up(self, copy: Path, journal: Journal) -> bool:
        """Apply to *copy*, an earlier copy of this store, the entries that it lacks. Return False
        if there are too many. Raises StoreError unless the copy then equals the store."""
        with (
            closing(Tables(copy, may_write=True)) as tables,
            WriteTransaction(WriteBuffer(tables), lambda: None) as transaction,
        ):
            octets = 0
            while (first := transaction.applied()[0] + 1) <= self._index:
                entries = journal.read(first, self._index, CATCH_UP_OCTETS)
                octets += sum(len(command) for command, _, _ in entries)
                if octets >= CATCH_UP_OCTETS:
                    return False
                for command, index, term in entries:
                    if (payload := parse_payload(command)) is not None:
                        apply_entry(transaction, index, term, payload)
                    transaction.put_applied(index, term)
            meta = transaction.meta()
        with self.writer.reader() as own:
            if meta != own.meta():
                raise StoreError("the copy differs from the store, and was discarded.")
        return True

    def close(self) -> None:
        """Close the store."""
        self._shared = None
        self._reader.close()
        if self._owns_writer:
            self.writer.close()
