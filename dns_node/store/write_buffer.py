"""A write-back cache for LMDB: each row is read at most once, and changes are written in key order
at commit."""

from collections import defaultdict
from typing import Any, Final

import lmdb
import msgspec

from dns_node.diagnostics.errors import StoreError
from dns_node.store.key_history import KeyHistory
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.row_cache import ROW_OCTETS, RowCache
from dns_node.store.rows import Meta
from dns_node.store.zone_totals import ZoneTotals

CACHE_OCTETS_MAX: Final = 1 << 20
"""Maximum size of the row cache; enough for a few thousand small changes."""

TableRows = list[tuple[Any, dict[bytes, bytes | None]]]
"""Rows to write, as (table handle, {key: value}) pairs; a value of None deletes the row."""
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
        super().__init__()

    def _forget(self) -> None:
        super()._forget()
        self._changed: defaultdict[Any, dict[bytes, bytes | None]] = defaultdict(dict)
        """The cached rows that have not been written to LMDB yet."""

    def begin(self) -> None:
        """Begin a transaction."""
        try:
            self._transaction = self.tables.map.write()
        except lmdb.Error as error:
            raise failure(self.tables, error) from error

    def put(self, key: bytes, value: bytes | None, table: Any) -> None:
        """Write a row, or delete it (None)."""
        self._known[table][key] = self._changed[table][key] = value
        self._octets += ROW_OCTETS + len(value or b"")
        if self._octets > CACHE_OCTETS_MAX:
            self._flush()

    def put_all(self, tables: TableRows, octets: int) -> None:
        """Write or delete rows of several *tables*; *octets* is the size of their values."""
        for table, rows in tables:
            self._known[table] |= rows
            self._changed[table] |= rows
            octets += ROW_OCTETS * len(rows)
        self._octets += octets
        if self._octets > CACHE_OCTETS_MAX:
            self._flush()

    def put_new(self, rows: list[tuple[bytes, bytes]], table: Any) -> None:
        """Bulk-insert *rows* into *table*. The keys must be sorted and must not exist yet."""
        self._write(table)
        self._known.pop(table, None)
        try:
            with self._transaction.cursor(table) as cursor:
                cursor.putmulti(rows)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error

    def cursor(self, table: Any) -> Any:
        """Return a cursor over the rows of *table* as they are now."""
        self._write(table)
        return self._transaction.cursor(table)

    def commit(self) -> None:
        """Flush the buffered rows and commit the LMDB transaction."""
        self._flush()
        try:
            self._transaction.commit()
        except lmdb.Error as error:
            raise failure(self.tables, error) from error
        self._transaction = None

    def abort(self) -> None:
        """Discard everything since `begin`."""
        self._forget()
        self._transaction.abort()
        self._transaction = None

    def _flush(self) -> None:
        self._write(*self._changed)
        if self._octets > CACHE_OCTETS_MAX:
            self._forget()

    def _write(self, *tables: Any) -> None:
        take, put = self._changed.pop, self._transaction.put
        try:
            for table in tables:
                for key, value in sorted(take(table, _NO_ROWS).items()):
                    if value is None:
                        self._transaction.delete(key, b"", table)
                    else:
                        put(key, value, True, True, False, table)
        except lmdb.Error as error:
            raise failure(self.tables, error) from error


def failure(tables: Tables, error: lmdb.Error) -> StoreError:
    """Translate the LMDB write *error* into a StoreError that says that nothing was changed, with a
    hint. If the map was full, the next transaction gets a larger one."""
    tables.map.note_failure(error)
    text = str(error)
    hint = "Free some space so that it can accept changes again."
    if isinstance(error, lmdb.MapFullError):
        what = "its address space is full"
        hint = (
            "It reserves more and tries again; if this goes on, raise the limit of address space "
            "(ulimit -v, LimitAS=)."
        )
    elif isinstance(error, lmdb.DiskError) or "No space" in text or "File too large" in text:
        what = "the disk is full"
    elif "Input/output error" in text:
        # LMDB reports this when the disk has taken only part of a write.
        what = "the disk is full, or broken"
    else:
        what = text
    return StoreError(
        f"cannot write the store {tables.path}: {what}. Nothing was changed; the node keeps "
        f"answering DNS queries. {hint}"
    )
