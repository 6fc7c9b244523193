"""The journal on disk: an LMDB environment, and a write-ahead file for the latest groups of writes.

Table ``log`` maps the index (8 octets, big-endian) to term (8 octets) + command; table ``meta``
holds the format, term and vote, commit index, base voters and the placeholder's index (msgpack).

A small group is appended to the write-ahead file as one record. If a group is large, truncates the
log or doesn't fit in the file, it is committed to LMDB together with all pending records and the
sequence number reached. The format is 2 while the file may hold pending records, so that an older
release that would ignore the file refuses to open the journal; `settle` resets the format to 1.

Table ``checksums`` covers both tables (`store.checksums`). An older release does not maintain it,
so it counts only if it names the last LMDB transaction.
"""

import shutil
import struct
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import chain, starmap, takewhile
from pathlib import Path
from random import Random
from typing import Any

import lmdb
import msgspec

from dns_node.cluster.operations.codec import MEMBERSHIP_TYPE
from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.raft_messages import LogEntry
from dns_node.cluster.replication.write_ahead import WriteAhead, WriteAheadDamageError
from dns_node.diagnostics.errors import StoreError
from dns_node.store import checksums
from dns_node.store.checksums import BAD_PAGE, Checksums, VerifiedTransaction
from dns_node.store.cut_file import FILE_NAME, is_cut
from dns_node.store.growing_map import GrowingMap, first_map_octets
from dns_node.store.lmdb_pages import has_damaged_header
from dns_node.store.private_files import FILE_MODE, make_directory, sync_directory
from dns_node.store.write_buffer import CHECK_DISK

FORMAT = 2
SETTLED_FORMAT = 1
RECORD_OCTETS_MAX = 128 << 10
"""Maximum size of a group in the write-ahead file. Larger groups go directly to LMDB, to avoid
writing them twice."""

END = b"end"
"""The key in ``meta`` of the last entry's (term, index), which survives damage to the entry."""

AWAY = (
    "If the other voters have a leader, move the data directory away and let the node join again. "
    "If not, or if there are none, run dns-node recover --force-new-cluster with the options of "
    "the voter that has the highest revision."
)

_DAMAGE = (*BAD_PAGE, lmdb.NotFoundError, lmdb.PanicError, msgspec.DecodeError, struct.error)
_COPY = "compacted"
_TRANSACTION = b"t"
"""The key in ``checksums`` of the id of the last transaction that has maintained them."""
_number = struct.Struct(">Q")
_record = msgspec.msgpack.Decoder(tuple[dict[int, tuple[bytes, int, int]], dict[bytes, Any], int])
"""Decoder for a write-ahead record: entries by index, meta values by key, and the index before
which all entries are dropped."""


class JournalDamageError(StoreError):
    """The journal does not contain what was written to it; *what* describes the fault. Unless it
    *is_readable*, any attempt to read it may crash the process."""

    def __init__(self, what: object, *, is_readable: bool = True):
        super().__init__(f"the journal is damaged: {what}. {AWAY}")
        self.what, self.is_readable = str(what), is_readable


class DropFrom(msgspec.Struct, frozen=True):
    """Delete the entries from *index* on."""

    index: int


class DropBefore(msgspec.Struct, frozen=True):
    """A journal write that deletes the entries before *index*, which must be in the log."""

    index: int


class PutMeta(msgspec.Struct, frozen=True):
    """Set a value in the table ``meta``."""

    key: bytes
    value: Any


JournalWrite = LogEntry | DropFrom | DropBefore | PutMeta
"""One write operation on the journal; a `LogEntry` means "append this entry"."""


class JournalDisk:
    """Opens or creates the journal in *path*. Opening and closing don't modify an existing journal.
    Every method raises StoreError when the disk or LMDB fails, and JournalDamageError on damage.

    If the caller *is_salvaging*, damage to the write-ahead file is tolerated, and only `get` and
    `entry` may be used.
    """

    def __init__(self, path: Path, rng: Random, *, is_salvaging: bool = False):
        self._path, self._rng = path, rng
        self.flushes = 0
        """The number of finished steps of `write` that wait for the disk."""
        self._checksums: Checksums | None = None
        self._replacing = threading.RLock()
        """Keeps readers out while `shrink` replaces the environment."""
        self._has_lost_records = False
        self._lap = 0
        """The sequence number after which the records in the write-ahead file begin."""
        self._ahead = WriteAhead(path)
        self._is_ahead_ready = False
        # Changes that are in the write-ahead file but not yet in LMDB
        self._entries: dict[int, LogEntry] = {}
        self._values: dict[bytes, Any] = {}
        self._kept_from = 0
        try:
            with ExitStack() as opened:
                make_directory(path)
                if _is_emptied(path):
                    raise JournalDamageError("its file is empty")
                self._environment = _open_environment(path)
                opened.callback(self.close)
                if is_cut(self._environment, path / FILE_NAME):
                    raise JournalDamageError("its file is truncated")
                self._map = GrowingMap(self._environment, may_write=True)
                self._open_tables()
                self.is_current = self._checksums is not None
                """Whether `get` is certain to return the values that were written last."""
                # A process that was killed during a commit may have left data that is not on the
                # disk yet.  The directory, too, must be durable before anyone relies on a new
                # journal; the first write syncs what is in it.
                self._environment.sync(True)
                sync_directory(path.parent)
                if (path / _COPY).exists():  # The process died in `shrink`.
                    sync_directory(path)
                    shutil.rmtree(path / _COPY, ignore_errors=True)
                self._read_ahead(is_salvaging)
                self.is_new = not is_salvaging and self._is_empty()
                opened.pop_all()
        except WriteAheadDamageError as error:
            raise JournalDamageError(f"the write-ahead file {error}") from error
        except _DAMAGE as error:
            raise JournalDamageError(error) from error
        except (lmdb.Error, OSError) as error:
            if has_damaged_header(path / FILE_NAME):
                raise JournalDamageError("the header of its file is wrong") from error
            raise StoreError(f"{path}: the journal can't be opened: {error}") from error

    def _is_empty(self) -> bool:
        # Check the contents, not whether the files were just created: an earlier start that failed
        # for lack of a journal has left an empty one.
        return all(self.get(key) is None for key in (b"term", b"voters")) and not any(self.scan())

    def _open_tables(self) -> None:
        open_db, is_verified = self._environment.open_db, False
        with suppress(lmdb.NotFoundError):
            table = open_db(checksums.TABLE.encode(), create=False)
            with self._map.read(table) as transaction:
                is_verified = transaction.get(_TRANSACTION) == _number.pack(transaction.id())
        self._log = open_db(b"log", create=not is_verified)
        self._meta = open_db(b"meta", create=not is_verified)
        if is_verified:
            self._checksums = self._open_checksums()

    def _open_checksums(self) -> Checksums:
        table = self._environment.open_db(checksums.TABLE.encode())
        tags = {self._log: b"l", self._meta: b"m"}
        return Checksums(table, tags, lambda what, key: JournalDamageError(what))

    @contextmanager
    def _reading(self) -> Iterator[Any]:
        try:
            with self._replacing:
                sums = self._checksums  # The writer's thread may set it during the transaction.
                with self._map.read() as transaction:
                    yield transaction if sums is None else VerifiedTransaction(transaction, sums)
        except _DAMAGE as error:
            raise JournalDamageError(error) from error
        except lmdb.Error as error:
            raise StoreError(f"the journal can't be read: {error}") from error

    def _read_ahead(self, is_salvaging: bool) -> None:
        """Check the format, and load the pending records of the write-ahead file."""
        stored = self.get(b"format") or SETTLED_FORMAT
        if stored > FORMAT:
            raise StoreError(
                f"{self._path}: a journal of format {stored}, and this release reads {FORMAT}. A "
                "newer release wrote it; run that release or a later one."
            )
        if stored != FORMAT:
            return
        mark, self._lap = self.get(b"write-ahead")
        try:
            payloads = self._ahead.read(mark, self._lap)
        except WriteAheadDamageError:
            if not is_salvaging:
                raise
            payloads, trailer = self._ahead.salvage(mark, self._lap)
            self._has_lost_records = True
            if trailer is not None and trailer.startswith(_number.pack(self._lap)):
                payloads.append(trailer[_number.size :])
            else:
                self.is_current = False
        for payload in payloads:
            self._keep(*_record.decode(payload))
        self._is_ahead_ready = True

    def get(self, key: bytes) -> Any:
        """Return a value of the table ``meta``, None when it was never set."""
        if key in self._values:
            return self._values[key]
        with self._reading() as transaction:
            value = transaction.get(key, None, self._meta)
            return None if value is None else msgspec.msgpack.decode(value)

    def entry(self, index: int) -> LogEntry | None:
        """Return the entry at *index*, or None if it is certain that there is none."""
        if index in self._entries or index < self._kept_from:
            return self._entries.get(index)
        with self._reading() as transaction:
            key = _number.pack(index)
            if (value := transaction.get(key, None, self._log)) is not None:
                return _parse_entry(key, value)
        if self._has_lost_records:
            raise JournalDamageError(f"entry {index} may be lost")
        return None

    def scan(self) -> Iterator[tuple[int, int, int, bytes]]:
        """Yield (index, term, size of the command, the command if it changes the membership)."""
        mark = bytes((MEMBERSHIP_TYPE,))
        with self._reading() as transaction:
            stored = starmap(_parse_entry, transaction.cursor(self._log))
            for command, index, term in chain(stored, self._entries.values()):
                if index >= self._kept_from:
                    yield index, term, len(command), command if command[:1] == mark else b""

    def exercise(self) -> None:
        """Read and delete all rows in a transaction that is rolled back (`journal_check`)."""
        tables = [self._log, self._meta]
        if self._checksums is not None:
            tables.append(self._checksums.table)
        with suppress(lmdb.Error):
            transaction = self._map.write()
            for table in tables:
                for key in [key for key, _ in transaction.cursor(table)]:
                    transaction.delete(key, db=table)
            transaction.abort()

    def read(self, first_index: int, last_index: int, size_octets: int) -> list[LogEntry]:
        """Return entries from *first_index* on: at least one, with about *size_octets* of commands
        at most.  Safe in any thread."""
        entries: list[LogEntry] = []
        octets = 0
        waiting = self._entries  # The writer only adds to it, or replaces it.
        if first_index in waiting:
            for index in range(first_index, max(first_index, last_index) + 1):
                if index not in waiting or (entries and octets >= size_octets):
                    break
                entries.append(waiting[index])
                octets += len(waiting[index][0]) + 8
            return entries
        with self._reading() as transaction:
            cursor = transaction.cursor(self._log)
            for key, value in cursor if cursor.set_range(_number.pack(first_index)) else ():
                entries.append(_parse_entry(key, value))
                octets += len(value)
                if entries[-1][1] >= last_index or octets >= size_octets:
                    break
        if not entries or entries[0][1] != first_index:
            raise StoreError(f"the journal does not hold entry {first_index}")
        return entries

    def write(self, operations: list[JournalWrite], *, is_direct: bool = False) -> None:
        """Apply *operations* in order, atomically and durably; in LMDB if *is_direct*."""
        with self._writing():
            if is_direct or not self._append(operations):
                if not self._is_ahead_ready:
                    self._ahead.create(self._rng)
                    self.flushes += 1
                    sync_directory(self._path)
                    self.flushes += 1
                    self._is_ahead_ready = True
                self._commit(FORMAT, operations)
                self._ahead.rewind()
        # This repeats all that the records say, except for their entries.
        summary = msgspec.msgpack.encode(({}, self._values, self._kept_from))
        self._ahead.write_trailer(_number.pack(self._lap) + summary)

    def settle(self) -> None:
        """Move all pending records into LMDB, so that the journal is complete without the
        write-ahead file."""
        with self._writing():
            if self._is_ahead_ready:
                self._commit(SETTLED_FORMAT, [])

    def file_octets(self) -> int:
        """Return the size of LMDB's file. Raises OSError."""
        return (self._path / FILE_NAME).stat().st_size

    def shrink(self) -> str:
        """Atomically replace LMDB's file with a copy that has no free pages. If the copy can't be
        written, keep the file and return the reason."""
        self.write([], is_direct=True)  # This deletes the entries that were dropped lately.
        copy = self._path / _COPY
        with self._writing():
            try:
                self._copy_to(copy)
            except (lmdb.Error, OSError) as error:
                shutil.rmtree(copy, ignore_errors=True)
                return str(error)
            self.flushes += 1
            # Freeing a large file is slow, so it stays open until the readers can go on.
            with open(self._path / FILE_NAME, "rb"), self._replacing:
                self._environment.close()
                (copy / FILE_NAME).replace(self._path / FILE_NAME)
                self._environment = _open_environment(self._path)
                self._map = GrowingMap(self._environment, may_write=True)
                self._open_tables()
            sync_directory(self._path)
        shutil.rmtree(copy, ignore_errors=True)
        return ""

    def _copy_to(self, directory: Path) -> None:
        """Verify all rows, and write them durably into a new environment in *directory*."""
        sums = self._open_checksums().table
        with self._reading() as source:
            tables = {
                b"log": list(source.cursor(self._log)),
                b"meta": list(source.cursor(self._meta)),
                checksums.TABLE.encode(): list(source.unverified.cursor(sums)),
            }
        directory.mkdir(mode=0o700)  # This fails rather than add rows to an earlier copy.
        with _open_environment(directory) as copy, copy.begin(write=True) as target:
            tables[checksums.TABLE.encode()].append((_TRANSACTION, _number.pack(target.id())))
            for name, rows in tables.items():
                target.cursor(copy.open_db(name, target)).putmulti(rows)

    @contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            yield
        except BAD_PAGE as error:
            raise JournalDamageError(error) from error
        except (lmdb.Error, OSError) as error:
            self._map.note_failure(error)
            raise StoreError(f"the journal can't be written: {error}. {CHECK_DISK}") from error

    def close(self) -> None:
        """Close the files."""
        self._ahead.close()
        self._environment.close()

    def _append(self, operations: list[JournalWrite]) -> bool:
        """Write *operations* to the write-ahead file; return False if they must go to LMDB
        instead."""
        entries, values, kept_from, octets = {}, {}, 0, 0
        for operation in operations:
            if isinstance(operation, tuple):
                entries[operation[1]] = operation
                octets += len(operation[0])
            elif isinstance(operation, PutMeta):
                values[operation.key] = operation.value
            elif isinstance(operation, DropBefore):
                kept_from = operation.index
            else:
                return False
        if octets > RECORD_OCTETS_MAX:
            return False
        if not self._ahead.append(msgspec.msgpack.encode((entries, values, kept_from))):
            return False
        self._keep(entries, values, kept_from)
        return True

    def _keep(self, entries: dict[int, LogEntry], values: dict[bytes, Any], kept_from: int) -> None:
        """Keep the contents of a write-ahead record in memory until the next LMDB commit. Entries
        that are dropped before then never reach LMDB."""
        self._entries.update(entries)
        if entries:
            _, index, term = entries[max(entries)]
            self._values[END] = term, index
        self._values.update(values)
        if kept_from:
            self._kept_from = kept_from
            self._entries = {at: entry for at, entry in self._entries.items() if at >= kept_from}

    def _commit(self, new_format: int, operations: list[JournalWrite]) -> None:
        """Write the waiting records and then *operations* to LMDB, in one transaction."""
        reached = self._ahead.mark, self._ahead.end_lap()
        values = {**self._values, b"format": new_format, b"write-ahead": reached}
        sums = self._checksums or self._open_checksums()
        self.flushes += 1
        with self._map.write() as unverified:
            transaction = VerifiedTransaction(unverified, sums)
            if self._checksums is None:
                unverified.drop(sums.table, delete=False)
                for table in sums.tags:
                    transaction.add_checksums(table)
            for operation in (
                DropBefore(self._kept_from),
                *self._entries.values(),
                *(PutMeta(key, value) for key, value in values.items()),
                *operations,
            ):
                self._do(transaction, operation)
            last = transaction.cursor(self._log)
            _, index, term = _parse_entry(last.key(), last.value()) if last.last() else (b"", 0, 0)
            self._do(transaction, PutMeta(END, (term, index)))
            unverified.put(_TRANSACTION, _number.pack(unverified.id()), db=sums.table)
        self._checksums, self._lap = sums, reached[1]
        self._entries, self._values, self._kept_from = {}, {}, 0

    def _do(self, transaction: Any, operation: JournalWrite) -> None:
        match operation:
            case (command, index, term):
                transaction.put(_number.pack(index), _number.pack(term) + command, db=self._log)
            case PutMeta(key, value):
                transaction.put(key, msgspec.msgpack.encode(value), db=self._meta)
            case DropFrom(index):
                self._delete(transaction, index, (1 << 64) - 1)
            case DropBefore(index):
                self._delete(transaction, 0, index)

    def _delete(self, transaction: VerifiedTransaction, start_index: int, stop_index: int) -> None:
        rows = transaction.cursor(self._log).scan(_number.pack(start_index), b"")
        stop_key = _number.pack(stop_index)
        for key in [key for key, _ in takewhile(lambda row: row[0] < stop_key, rows)]:
            transaction.delete(key, self._log)


def _open_environment(path: Path) -> Any:
    map_octets = first_map_octets(path / FILE_NAME)
    return lmdb.open(str(path), mode=FILE_MODE, map_size=map_octets, max_dbs=3, lib_version=0)


def _parse_entry(key: bytes, value: bytes) -> LogEntry:
    return value[8:], _number.unpack(key)[0], _number.unpack(value[:8])[0]


def _is_emptied(path: Path) -> bool:
    """Return whether a journal that was in use has an empty file, which LMDB would take for new."""
    file = path / FILE_NAME
    return (path / write_ahead.FILE_NAME).exists() and file.exists() and not file.stat().st_size
