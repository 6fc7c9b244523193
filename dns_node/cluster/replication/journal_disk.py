"""The journal on disk: an LMDB environment, and a write-ahead file for the latest groups of writes.

Table ``log`` maps the index (8 octets, big-endian) to term (8 octets) + command; table ``meta``
holds the format, term and vote, commit index, base voters and the placeholder's index (msgpack).

A small group is appended to the write-ahead file as one record. If a group is large, truncates the
log or doesn't fit in the file, it is committed to LMDB together with all pending records and the
sequence number reached. The format is 2 while the file may hold pending records, so that an older
release that would ignore the file refuses to open the journal; `settle` resets the format to 1.
"""

import struct
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import lmdb
import msgspec

from dns_node.cluster.operations.codec import MEMBERSHIP_TYPE
from dns_node.cluster.replication.raft_messages import LogEntry
from dns_node.cluster.replication.write_ahead import DamageError, WriteAhead
from dns_node.diagnostics.errors import StoreError
from dns_node.store.cut_file import FILE_NAME, is_cut
from dns_node.store.growing_map import GrowingMap, first_map_octets
from dns_node.store.private_files import FILE_MODE, make_directory, sync_directory

FORMAT = 2
SETTLED_FORMAT = 1
RECORD_OCTETS_MAX = 128 << 10
"""Maximum size of a group in the write-ahead file. Larger groups go directly to LMDB, to avoid
writing them twice."""

AWAY = "Move the data directory away and let the node join again."

_DAMAGE = (
    lmdb.CorruptedError, lmdb.InvalidError, lmdb.PageNotFoundError, lmdb.PanicError,
    msgspec.DecodeError, struct.error,
)  # fmt: skip

_number = struct.Struct(">Q")
_record = msgspec.msgpack.Decoder(tuple[dict[int, tuple[bytes, int, int]], dict[bytes, Any], int])
"""Decoder for a write-ahead record: entries by index, meta values by key, and the index before
which all entries are dropped."""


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
    Every method raises StoreError when the disk or LMDB fails."""

    def __init__(self, path: Path):
        self._path = path
        self._ahead = WriteAhead(path)
        self._is_ahead_ready = False
        # Changes that are in the write-ahead file but not yet in LMDB
        self._entries: dict[int, LogEntry] = {}
        self._values: dict[bytes, Any] = {}
        self._kept_from = 0
        try:
            with ExitStack() as opened:
                make_directory(path)
                map_octets = first_map_octets(path / FILE_NAME)
                self._environment = lmdb.open(
                    str(path), mode=FILE_MODE, map_size=map_octets, max_dbs=2, lib_version=0
                )
                opened.callback(self.close)
                if is_cut(self._environment, path / FILE_NAME):
                    raise self._damaged("its file is truncated")
                self._map = GrowingMap(self._environment, may_write=True)
                self._log = self._environment.open_db(b"log")
                self._meta = self._environment.open_db(b"meta")
                # A process that was killed during a commit may have left data that is not on the
                # disk yet.  The directory, too, must be durable before anyone relies on a new
                # journal; the first write syncs what is in it.
                self._environment.sync(True)
                sync_directory(path.parent)
                self._read_ahead()
                opened.pop_all()
        except DamageError as error:
            raise self._damaged(f"the write-ahead file {error}") from error
        except _DAMAGE as error:
            raise self._damaged(error) from error
        except (lmdb.Error, OSError) as error:
            raise StoreError(f"{path}: the journal can't be opened: {error}") from error
        # Check the contents, not whether the files were just created: an earlier start that failed
        # for lack of a journal has left an empty one.
        keys = (b"term", b"voters")
        self.is_new = all(self.get(key) is None for key in keys) and not any(self.scan())

    def _read_ahead(self) -> None:
        """Check the format, and load the pending records of the write-ahead file."""
        stored = self.get(b"format") or SETTLED_FORMAT
        if stored > FORMAT:
            raise StoreError(
                f"{self._path}: a journal of format {stored}, and this release reads {FORMAT}. A "
                "newer release wrote it; run that release or a later one."
            )
        if stored == FORMAT:
            for payload in self._ahead.read(*self.get(b"write-ahead")):
                self._keep(*_record.decode(payload))
            self._is_ahead_ready = True

    def get(self, key: bytes) -> Any:
        """Return a value of the table ``meta``, None when it was never set."""
        if key in self._values:
            return self._values[key]
        try:
            with self._map.read(self._meta) as transaction:
                value = transaction.get(key)
            return None if value is None else msgspec.msgpack.decode(value)
        except _DAMAGE as error:
            raise self._damaged(error) from error

    def scan(self) -> Iterator[tuple[int, int, int, bytes]]:
        """Yield (index, term, size of the command, the command if it changes the membership)."""
        mark = bytes((MEMBERSHIP_TYPE,))
        try:
            with self._map.read(self._log, buffers=True) as transaction:
                for key, value in transaction.cursor():
                    change = bytes(value[8:]) if value[8:9] == mark else b""
                    index, term = _number.unpack(key)[0], _number.unpack(value[:8])[0]
                    if index >= self._kept_from:
                        yield index, term, len(value) - 8, change
        except _DAMAGE as error:
            raise self._damaged(error) from error
        for command, index, term in self._entries.values():
            yield index, term, len(command), command if command[:1] == mark else b""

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
        try:
            with self._map.read(self._log) as transaction:
                cursor = transaction.cursor()
                is_found = cursor.set_key(_number.pack(first_index))
                while is_found:
                    value = cursor.value()
                    index = _number.unpack(cursor.key())[0]
                    entries.append((value[8:], index, _number.unpack(value[:8])[0]))
                    octets += len(value)
                    is_found = index < last_index and octets < size_octets and cursor.next()
        except lmdb.Error as error:
            raise StoreError(f"the journal can't be read: {error}") from error
        if not entries:
            raise StoreError(f"the journal does not hold entry {first_index}")
        return entries

    def write(self, operations: list[JournalWrite]) -> None:
        """Apply *operations* in order, atomically and durably."""
        try:
            if self._append(operations):
                return
            if not self._is_ahead_ready:
                self._ahead.create()
                sync_directory(self._path)
                self._is_ahead_ready = True
            self._commit(FORMAT, operations)
            self._ahead.rewind()
        except (lmdb.Error, OSError) as error:
            self._map.note_failure(error)
            raise StoreError(f"the journal can't be written: {error}") from error

    def settle(self) -> None:
        """Move all pending records into LMDB, so that the journal is complete without the
        write-ahead file."""
        try:
            if self._is_ahead_ready:
                self._commit(SETTLED_FORMAT, [])
        except (lmdb.Error, OSError) as error:
            self._map.note_failure(error)
            raise StoreError(f"the journal can't be written: {error}") from error

    def close(self) -> None:
        """Close the files."""
        self._ahead.close()
        self._environment.close()

    def _damaged(self, why: object) -> StoreError:
        return StoreError(f"{self._path}: the journal is damaged: {why}. {AWAY}")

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
        self._values.update(values)
        if kept_from:
            self._kept_from = kept_from
            self._entries = {at: entry for at, entry in self._entries.items() if at >= kept_from}

    def _commit(self, new_format: int, operations: list[JournalWrite]) -> None:
        """Write the waiting records and then *operations* to LMDB, in one transaction."""
        reached = self._ahead.mark, self._ahead.end_lap()
        values = {**self._values, b"format": new_format, b"write-ahead": reached}
        with self._map.write(self._log) as transaction:
            for operation in (
                DropBefore(self._kept_from),
                *self._entries.values(),
                *(PutMeta(key, value) for key, value in values.items()),
                *operations,
            ):
                self._do(transaction, operation)
        self._entries, self._values, self._kept_from = {}, {}, 0

    def _do(self, transaction: Any, operation: JournalWrite) -> None:
        match operation:
            case (command, index, term):
                transaction.put(_number.pack(index), _number.pack(term) + command)
            case PutMeta(key, value):
                transaction.put(key, msgspec.msgpack.encode(value), db=self._meta)
            case DropFrom(index):
                _delete(transaction.cursor(), index, (1 << 64) - 1)
            case DropBefore(index):
                _delete(transaction.cursor(), 0, index)


def _delete(cursor: Any, start_index: int, stop_index: int) -> None:
    stop_key = _number.pack(stop_index)
    if cursor.set_range(_number.pack(start_index)):
        while b"" < cursor.key() < stop_key:  # Past the last entry, the key is empty.
            cursor.delete()
