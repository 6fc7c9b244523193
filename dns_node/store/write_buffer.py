"""A write-back cache for LMDB: each row is read at most once, and changes are written in key order
at commit."""

import errno
import os
import resource
import shutil
import weakref
from collections import defaultdict
from collections.abc import Set
from typing import Any, Final

import lmdb
import msgspec

from dns_node.diagnostics.errors import StoreError
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.key_history import KeyHistory
from dns_node.store.lmdb_snapshot import CHECKSUM_TAGS, Tables
from dns_node.store.row_cache import ROW_OCTETS, RowCache
from dns_node.store.rows import Meta
from dns_node.store.zone_totals import ZoneTotals

CACHE_OCTETS_MAX: Final = 1 << 20
"""Maximum size of the row cache; enough for a few thousand small changes."""

FULL_OCTETS: Final = 1 << 20
"""A disk with less free space than this counts as full."""
CHECK_DISK: Final = "Check the disk and its file system; the kernel's log (dmesg) may say more."

TableRows = list[tuple[Any, dict[bytes, bytes | None]]]
"""Rows to write, as (table handle, {key: value}) pairs; a value of None deletes the row."""
_NO_SPACE: Final = tuple(map(os.strerror, (errno.ENOSPC, errno.EFBIG, errno.EDQUOT)))
_NO_ROWS: Final[dict[bytes, bytes | None]] = {}


class Summary(msgspec.Struct, frozen=True):
    """The cached rows of the table `meta`.

    *recorded* is the number of operation outcomes ever recorded (None: not looked up yet).
    *is_swept* means that garbage collection has nothing left to delete: no trimmed history, no
    expired outcomes, and no contents of deleted or replaced zones.
    """

    meta: Meta
    totals: ZoneTotals | None
    key_history: KeyHistory
    recorded: int | None = None
    is_swept: bool = False


class WriteBuffer(RowCache):
    """Runs successive write transactions on *tables* through a row cache. It offers the transaction
    interface that `LmdbSnapshot` uses.

    It must be the only writer to *tables*, because the cache is kept from one transaction to the
    next. Writing raises StoreError when LMDB fails; after that, only `abort` is allowed.
    """

    def __init__(self, tables: Tables):
        self.tables = tables
        self.summary: Summary | None = None
        """The `Summary` of the last commit, which the next transaction starts from."""
        self._changed: defaultdict[Any, dict[bytes, bytes | None]] = defaultdict(dict)
        """The rows that have not been written to LMDB yet. The cache has them too."""
        self._written: set[Any] = set()
        """The tables that this transaction has changed in LMDB."""
        self._statistics: dict[Any, dict[str, int]] = {}
        self.version = object()
        """Replaced at each commit."""
        self.captured: defaultdict[Any, dict[bytes, bytes | None]] | None = None
        """The rows written since `start_capture`; None if a write has bypassed the buffer."""
        super().__init__()

    def _forget(self) -> None:
        super()._forget()
        self.forget_decoded()

    def forget_decoded(self) -> None:
        """Empty `decoded`."""
        self.decoded: defaultdict[Any, dict[object, Any]] = defaultdict(dict)
        """Values that have been read from each table since it was last written."""
        self.decoded[self.tables.notes] = self.decoded[self.tables.kv]  # Notes can be in either.

    def begin(self) -> None:
        """Begin a transaction."""
        self._written, self._statistics = set(), {}
        try:
            self._transaction = self.tables.begin_verified(self.tables.map.write)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error

    def start_capture(self) -> None:
        """Collect the further writes of this transaction in `captured`."""
        self.captured = defaultdict(dict)

    def stat(self, table: Any) -> dict[str, int]:
        """Return LMDB's statistics of *table*, which leave out the buffered rows."""
        if table in self._written or table not in self._statistics:
            self._statistics[table] = self._transaction.stat(table)
        return self._statistics[table]

    def put(self, key: bytes, value: bytes | None, table: Any) -> None:
        """Write a row, or delete it (None)."""
        self._changed[table][key] = self._known[table][key] = value
        if outdated := self.decoded[table]:
            outdated.clear()
        if self.captured is not None:
            self.captured[table][key] = value
        self._octets += ROW_OCTETS + len(value or b"")
        if self._octets > CACHE_OCTETS_MAX:
            self._flush()

    def put_all(self, tables: TableRows, octets: int) -> None:
        """Write or delete rows of several *tables*; *octets* is the size of their values."""
        for table, rows in tables:
            self._changed[table] |= rows
            self._known[table] |= rows
            self.decoded[table].clear()
            if self.captured is not None:
                self.captured[table] |= rows
            octets += ROW_OCTETS * len(rows)
        self._octets += octets
        if self._octets > CACHE_OCTETS_MAX:
            self._flush()

    def put_new(self, rows: list[tuple[bytes, bytes]], table: Any) -> None:
        """Bulk-insert *rows* into *table*. The keys must be sorted and must not exist yet."""
        self.captured = None
        self._write(table)
        self._written.add(table)
        self._known.pop(table, None)
        self.decoded[table].clear()
        try:
            self._transaction.cursor(table).putmulti(rows)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error

    def add_checksums(self, doubtful: Set[bytes]) -> None:
        """Give every row a checksum, and verify rows from now on. The records whose zone id prefix
        is *doubtful* get none that matches."""
        self.captured = None
        self._flush()
        self._forget()
        verified = self._transaction = self.tables.verified(self._transaction)
        try:
            for table in CHECKSUM_TAGS:
                prefixes = tuple(doubtful) if table == "names" else ()
                verified.add_checksums(getattr(self.tables, table), prefixes)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error

    def cursor(self, table: Any) -> Any:
        """Return a cursor over the rows of *table* as they are now."""
        self._write(table)
        return self._transaction.cursor(table)

    def commit(self) -> None:
        """Flush the buffered rows and commit the LMDB transaction."""
        self.version, self.captured = object(), None
        self._flush()
        try:
            self._transaction.commit()
        except lmdb.Error as error:
            raise failure(self.tables, error) from error
        self._transaction = None

    def abort(self) -> None:
        """Discard everything since `begin`, and empty the cache."""
        self._forget()
        self.roll_back()

    def roll_back(self) -> None:
        """Discard everything since `begin`, but keep the cached rows that are still current."""
        self.captured = None
        for table in (*self._changed, *self._written):
            self.decoded[table].clear()
        for table, rows in self._changed.items():
            known = self._known[table]
            for key in rows.keys() & known.keys():
                del known[key]
        self._changed.clear()
        for table in self._written:
            self._known.pop(table, None)
        self._limit_cache()
        self._drop_transaction()

    def _drop_transaction(self) -> None:
        # py-lmdb's `abort` waits for a moment in which no other thread reads the store, and busy
        # readers leave none. Freeing the transaction aborts it at once, unless a cursor remains.
        remaining = weakref.ref(getattr(self._transaction, "unverified", self._transaction))
        self._transaction = None
        if (transaction := remaining()) is not None:
            transaction.abort()

    def _flush(self) -> None:
        self._write(*self._changed)
        self._limit_cache()

    def _limit_cache(self) -> None:
        if self._octets > CACHE_OCTETS_MAX:
            self._forget()

    def _write(self, *tables: Any) -> None:
        take, put = self._changed.pop, self._transaction.put
        try:
            for table in tables:
                if rows := take(table, _NO_ROWS):
                    self._written.add(table)
                for key, value in sorted(rows.items()):
                    if value is None:
                        self._transaction.delete(key, db=table)
                    else:
                        put(key, value, db=table)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error


def _is_full(tables: Tables) -> bool:
    """Return whether the store's file can't grow, for lack of space or because of a limit."""
    size_max, _ = resource.getrlimit(resource.RLIMIT_FSIZE)
    try:
        is_at_limit = 0 <= size_max <= (tables.path / FILE_NAME).stat().st_size
        return is_at_limit or shutil.disk_usage(tables.path).free < FULL_OCTETS
    except OSError:
        return False


def failure(tables: Tables, error: lmdb.Error) -> StoreError:
    """Translate the LMDB write *error* into a StoreError that says that nothing was changed, with a
    hint. If the map was full, the next transaction gets a larger one."""
    tables.map.note_failure(error)
    text = str(error)
    if isinstance(error, BAD_PAGE):
        return tables.damage.report(text)
    hint = "Free some space so that it can accept changes again."
    if isinstance(error, lmdb.MapFullError):
        what = "its address space is full"
        hint = (
            "It reserves more and tries again; if this goes on, raise the limit of address space "
            "(ulimit -v, LimitAS=)."
        )
    elif isinstance(error, lmdb.DiskError) or any(each in text for each in _NO_SPACE):
        what = "the disk is full"
    elif "Input/output error" in text and _is_full(tables):
        what = "the disk is full"  # LMDB reports a partial write as an I/O error.
    else:
        what, hint = text, CHECK_DISK
    return StoreError(
        f"cannot write the store {tables.path}: {what}. Nothing was changed; the node keeps "
        f"answering DNS queries. {hint}"
    )
