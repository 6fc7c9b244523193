"""A snapshot of the store over one LMDB transaction: the common base of reader and writer.

py-lmdb uses the 0.9 file format here (``lib_version=0``), so that a native reader can share the
environment.
"""

import heapq
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import chain, islice, takewhile
from pathlib import Path
from typing import Any

import lmdb
from msgspec.structs import replace

from dns_node.config.private_zones import PRIVACY, PRIVATE_PREFIX, Privacy
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.dns.zone import node_row
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey, ZoneHeader
from dns_node.store import checksums, layout, rows
from dns_node.store.checksums import BAD_PAGE, Checksums, VerifiedCursor, VerifiedTransaction
from dns_node.store.cut_file import FILE_NAME, is_cut
from dns_node.store.entry_changes import by_setting, whole_change
from dns_node.store.entry_lists import (
    LISTS,
    MARK,
    EntryList,
    entries_by_zone,
    has_rows,
    is_by_zone,
    is_row,
    recall,
    remember,
    zone_path,
)
from dns_node.store.growing_map import GrowingMap, first_map_octets
from dns_node.store.history import HistoryRow, parse_history
from dns_node.store.key_history import KeyHistory, parse_key_history
from dns_node.store.lmdb_pages import has_damaged_header
from dns_node.store.private_files import FILE_MODE
from dns_node.store.recent_changes import RecentChanges, ZoneFilter
from dns_node.store.setting_entries import ENTRY_PREFIX, LIST_NAME, find_entry
from dns_node.wire.rrset import Node, WireName

_TABLES_OF_EVERY_SCHEMA = (
    "zones", "names", "history", "kv", "files", "operations", "members", "tokens", "meta",
    "stages", "retired", "dead", "secrets", "recorded",
)  # fmt: skip
TABLES = (*_TABLES_OF_EVERY_SCHEMA, "notes")
CHECKSUM_TAGS = {
    "history": b"a", "meta": b"b", "zones": b"c", "operations": b"d", "recorded": b"e", "kv": b"f",
    "notes": b"g", "files": b"h", "members": b"i", "tokens": b"j", "secrets": b"k", "stages": b"l",
    "retired": b"m", "dead": b"n", "names": b"o",
}  # fmt: skip
"""The tag of each table in the table `checksums`. Rows that change together are neighbours there,
so that a commit writes few pages."""

SUSPECT = "suspect"
"""An empty file in a generation's directory. Any process that meets damage creates it, which makes
the node audit the store."""

_FIRST_ROWS = 8

_parse_header = lru_cache(maxsize=1024)(layout.parse_zone)
"""Cached, because each change looks up its zone several times."""
_parse_apex = lru_cache(maxsize=16)(node_row.parse_node)
_parse_neighbour = lru_cache(maxsize=256)(node_row.parse_owner_key)
"""Cached, because each negative answer reads the apex, and the names beside its wildcard."""
_parse_account = lru_cache(maxsize=64)(rows.parse_account)
_parse_member = lru_cache(maxsize=64)(rows.parse_member)
"""Cached, because each change looks up the account and the member that submit it."""


def used_octets(stat: Any) -> int:
    """Return the size of a table's pages, given its LMDB statistics *stat*."""
    pages: int = stat["branch_pages"] + stat["leaf_pages"] + stat["overflow_pages"]
    return pages * int(stat["psize"])


_recent_privacy = deque[tuple[str | None, Privacy]](maxlen=3)


def _texts(found: Iterator[tuple[bytes, bytes]], prefix: bytes) -> Iterator[tuple[str, str]]:
    """Yield the rows of *found* as (key, value) strings, until a key lacks *prefix*."""
    for key, value in found:
        if not key.startswith(prefix):
            return
        yield key[1:].decode(), value.decode()


def _scan(
    cursor: Any, start: bytes, prefix: bytes, expected: int = 0
) -> Iterator[tuple[bytes, bytes]]:
    """Yield the rows of *cursor* from *start* on, as long as their keys have *prefix*."""
    if isinstance(cursor, VerifiedCursor):
        return cursor.scan(start, prefix, expected)
    is_there = cursor.set_range(start) if start else cursor.first()
    return takewhile(lambda row: row[0].startswith(prefix), cursor if is_there else ())


def _open_error(path: Path, file: Path, error: Exception) -> StoreError:
    if has_damaged_header(file):
        return DamageError("the header of its file is wrong")
    return StoreError(f"cannot open the store {path}: {error}.")


class DamageReport:
    """Remembers the *first* damage that this process meets in the store at *path*."""

    def __init__(self, path: Path):
        self._path = path
        self.first = ""

    def report(self, what: str, key: bytes = b"") -> DamageError:
        """Record the damage, create the file `SUSPECT`, and return the error to raise."""
        if not self.first:
            self.first = what
            with suppress(OSError):
                (self._path / SUSPECT).touch(FILE_MODE, exist_ok=False)
        return DamageError(what, key)


class Tables:
    """The open environment of one store generation, and the handles of its tables. Transactions
    begin through `map`."""

    def __init__(self, path: Path, *, may_write: bool, is_file: bool = False):
        """Open the environment at *path*: a directory or, with *is_file*, a file that nobody writes
        to and that therefore needs no lock.  Raises StoreError."""
        self.path = path
        self.damage = DamageReport(path)
        self.recent_changes = RecentChanges()
        self.has_all_tables = self._is_verified = False
        self._checksums: Checksums | None = None
        self._opening = threading.Lock()
        file = path if is_file else path / FILE_NAME
        try:
            self.environment = lmdb.open(
                str(path),
                mode=FILE_MODE,
                lib_version=0,
                map_size=first_map_octets(file),
                metasync=False,
                sync=True,
                max_dbs=16,
                max_readers=512,
                subdir=not is_file,
                create=may_write,
                readonly=not may_write,
                lock=not is_file,
            )
            if may_write and not is_file and is_cut(self.environment, file):
                self.environment.close()
                raise DamageError("its file is truncated")
            self.map = GrowingMap(self.environment, may_write=may_write)
            if may_write:
                # Killed readers may have left the reader table full.
                self.environment.reader_check()
        except BAD_PAGE as error:
            raise DamageError(str(error)) from error
        except lmdb.Error as error:
            raise _open_error(path, file, error) from error
        try:
            for table in _TABLES_OF_EVERY_SCHEMA:
                handle = self.environment.open_db(table.encode(), create=may_write)
                setattr(self, table, handle)
            self.open_later_tables(may_create=may_write)
        except (*BAD_PAGE, lmdb.NotFoundError) as error:
            self.environment.close()
            raise DamageError(f"{path} lacks the tables of a store: {error}") from error
        except lmdb.Error as error:
            self.environment.close()
            raise _open_error(path, file, error) from error

    def open_later_tables(self, *, may_create: bool = False) -> None:
        """Open the tables `notes` and `checksums` if they exist, for later transactions.

        A store from an older release lacks them until a writer opens the store. Such a release
        ignores the tables, which stay empty until the schema is raised. Raises lmdb.Error.
        """
        with self._opening, self.map.read(), suppress(lmdb.NotFoundError):
            if self.has_all_tables:
                return
            self.notes = self.environment.open_db(b"notes", create=may_create)
            self.checksums = self.environment.open_db(checksums.TABLE.encode(), create=may_create)
            tags = {getattr(self, table): tag for table, tag in CHECKSUM_TAGS.items()}
            self._checksums = Checksums(self.checksums, tags, self.damage.report)
            self.has_all_tables = True

    def begin_verified(self, begin: Callable[[], Any]) -> Any:
        """Return the transaction of *begin()*, which verifies its rows if the store has checksums.
        Raises lmdb.Error and DamageError."""
        is_verified = self._is_verified  # A store never loses its checksums.
        transaction = begin()
        try:
            if is_verified or self._has_checksums(transaction):
                self._is_verified = True
                return self.verified(transaction)
        except BaseException:
            transaction.abort()
            raise
        return transaction

    def _has_checksums(self, transaction: Any) -> bool:
        """Look at both the schema and a checksum, so that one flipped bit can't end the checks."""
        state = transaction.get(b"state", b"", self.meta)
        if int.from_bytes(state[:2]) >= layout.CHECKSUMS_SINCE:
            return True
        return self.state_checksum(transaction) is not None

    def state_checksum(self, transaction: Any) -> bytes | None:
        """Return the checksum of the row that holds the schema, or None if it has none."""
        if not self.has_all_tables:
            return None
        found: bytes | None = transaction.get(CHECKSUM_TAGS["meta"] + b"state", db=self.checksums)
        return found

    def verified(self, transaction: Any) -> VerifiedTransaction:
        """Wrap the LMDB *transaction*, so that it verifies and maintains checksums."""
        if self._checksums is None:
            raise self.damage.report("its checksums are missing")
        return VerifiedTransaction(transaction, self._checksums)

    def __getattr__(self, table: str) -> Any:
        raise AttributeError(table)

    def close(self) -> None:
        """Close the environment; its snapshots must not be used afterwards."""
        self.environment.close()


class LmdbSnapshot:
    """Read access to the store through one LMDB transaction; the base of reader and writer."""

    _tables: Tables
    _transaction: Any

    def _get(self, key: bytes, table: Any) -> bytes | None:
        value: bytes | None = self._transaction.get(key, None, table)
        return value

    @property
    def has_checksums(self) -> bool:
        """Whether this snapshot verifies each row that it reads, and raises DamageError."""
        return hasattr(self._transaction, "checksums")

    @property
    def damage(self) -> DamageReport:
        """The damage that this process has met in the store."""
        return self._tables.damage

    def _cursor(self, table: Any) -> Any:
        return self._transaction.cursor(table)

    def meta(self) -> rows.Meta:
        """Return the store's global state: its schema, revision, applied index and digest, and how
        far back history and operation outcomes are kept."""
        state = self._get(b"state", self._tables.meta)
        assert state is not None, "a store is created with its state row"
        return rows.Meta(*layout.parse_state(state), self.cluster_uuid())

    def cluster_uuid(self) -> str:
        """Return the uuid of the cluster, '' before it is formed."""
        return (self._get(b"cluster", self._tables.meta) or b"").decode()

    def revision(self) -> int:
        """Return the number of the last change."""
        return self.meta().revision

    def last_change(self, is_watched: ZoneFilter | None = None) -> int:
        """Return the revision of the last change that is structural (see `recent_changes`) or edits
        a zone whose apex *is_watched*. In doubt, the result is a later revision."""
        return self._tables.recent_changes.last(self.revision(), is_watched)

    def applied(self) -> tuple[int, int]:
        """Return (index, term) of the last applied log entry; (0, 0) in a new store."""
        meta = self.meta()
        return meta.applied_index, meta.applied_term

    def digest(self) -> str:
        """Return the digest of the store's contents as 64 hexadecimal digits. Stores that have
        applied the same entries have the same digest."""
        return self.meta().digest.hex()

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        value = self._get(layout.compose_zone_key(apex), self._tables.zones)
        return None if value is None else _parse_header(value)

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone with the longest apex that is *owner* or an ancestor of it."""
        get, zones = self._transaction.get, self._tables.zones
        key = layout.compose_zone_key(owner)
        at = 0
        while True:
            value = get(key, None, zones)
            if value is not None:
                found = owner[at:], _parse_header(value)
                return None if len(key) == 1 and self._encloses_nothing(*found) else found
            if len(key) == 1:
                return None
            at += owner[at] + 1
            # Without its last label, this is the key of the parent; the first octet is 00 as well.
            key = key[: key.rfind(b"\0", 0, -1) + 1]

    def _encloses_nothing(self, apex: WireName, header: ZoneHeader) -> bool:
        return is_root_copy(apex, header) and self.meta().schema >= layout.ROOT_COPY_SINCE

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, or None when no record is there."""
        key = layout.compose_name_key(zone_id, owner)
        if (value := self._transaction.get(key, None, self._tables.names)) is None:
            return None
        return _parse_apex(value) if value[0] & node_row.FLAG_APEX else node_row.parse_node(value)

    def node_row_octets(self, zone_id: int, owner: WireName) -> int:
        """Return the size of the row at *owner*, 0 when there is none."""
        value = self._get(layout.compose_name_key(zone_id, owner), self._tables.names)
        return 0 if value is None else len(value)

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        cursor, prefix = self._cursor(self._tables.names), zone_id.to_bytes(4)
        if (
            cursor.set_range(layout.compose_name_key(zone_id, owner) + b"\0")
            and (key := cursor.key())[:4] == prefix
        ):
            return _parse_neighbour(key[4:])
        return None

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name with records before *owner* in canonical order."""
        cursor, prefix = self._cursor(self._tables.names), zone_id.to_bytes(4)
        has_later = cursor.set_range(layout.compose_name_key(zone_id, owner))
        is_found = cursor.prev() if has_later else cursor.last()
        if is_found and (key := cursor.key())[:4] == prefix:
            return _parse_neighbour(key[4:])
        return None

    def walk(self, zone_id: int, after: WireName | None = None) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner name of the zone with its RRsets, in canonical order; only those
        *after* a name, if one is given."""
        prefix = start = layout.zone_id_prefix(zone_id)
        if after is not None:
            start = layout.compose_name_key(zone_id, after) + b"\0"
        for key, value in self.rows_of("names", start, prefix):
            yield node_row.parse_owner_key(key[4:]), node_row.parse_node(value)

    def walk_differing(
        self, zone_id: int, other_id: int, apex: WireName
    ) -> Iterator[tuple[WireName, Node]]:
        """Yield (owner, node) for each name of *zone_id* at or below *apex* whose RRsets are
        different or missing under *other_id*."""
        start, other = layout.compose_name_key(zone_id, apex), layout.zone_id_prefix(other_id)
        for key, value in self.rows_of("names", start, start):
            if self._get(other + key[4:], self._tables.names) != value:
                yield node_row.parse_owner_key(key[4:]), node_row.parse_node(value)

    def stored_rows(self, zone_id: int, at_once: int) -> Iterator[list[tuple[bytes, bytes]]]:
        """Yield (key, value) of every row of the zone, in canonical order, in lists of 1 to
        *at_once* rows."""
        prefix = layout.zone_id_prefix(zone_id)
        rows = self.rows_of("names", prefix, prefix)
        # The lists grow, because some callers need only the first rows.
        size = min(_FIRST_ROWS, at_once)
        while some := list(islice(rows, size)):
            yield some
            size = min(2 * size, at_once)

    def rows_after(self, zone_id: int, after: WireName | None) -> Iterator[tuple[bytes, bytes]]:
        """Yield the zone's encoded (owner key, row) pairs in canonical order, past *after*."""
        prefix = start = layout.zone_id_prefix(zone_id)
        if after is not None:
            start = layout.compose_name_key(zone_id, after) + b"\0"
        for key, value in self.rows_of("names", start, prefix):
            yield key[4:], value

    def rows_of_zones(self, headers: Iterable[ZoneHeader]) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of every row of the zones with *headers*. They share a cursor, and a
        small zone is read in one step."""
        cursor = self._cursor(self._tables.names)
        prefixes = [(each.zone_id.to_bytes(4), each.names) for each in headers]
        return chain.from_iterable(_scan(cursor, key, key, names) for key, names in prefixes)

    def stored_row(self, zone_id: int, key: bytes) -> bytes | None:
        """Return the row with the owner key *key* as it is stored, None if there is none."""
        return self._get(layout.zone_id_prefix(zone_id) + key, self._tables.names)

    def rows_of(
        self, table: str, start: bytes = b"", prefix: bytes = b""
    ) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of a table from *start* on, as long as the keys have *prefix*. Nothing
        may be written meanwhile."""
        return self._from(getattr(self._tables, table), start, prefix)

    def _from(
        self, table: Any, start: bytes = b"", prefix: bytes = b""
    ) -> Iterator[tuple[bytes, bytes]]:
        return _scan(self._cursor(table), start, prefix)

    def _before(self, table: Any, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) from the last row before *end* (b'': the last of all) backwards."""
        cursor = self._cursor(table)
        is_there = cursor.prev() if end and cursor.set_range(end) else cursor.last()
        return iter(cursor.iterprev() if is_there else ())

    def zones(self) -> Iterator[tuple[WireName, ZoneHeader]]:
        """Yield (apex, header) for every zone that is being served, in canonical order of the
        apexes."""
        for key, value in self._from(self._tables.zones):
            yield layout.parse_zone_key(key), layout.parse_zone(value)

    def search_zones(
        self, part: bytes, after: WireName | None = None, *, is_backwards: bool = False
    ) -> Iterator[tuple[WireName, ZoneHeader] | None]:
        """Yield (apex, header) for each zone that has *part* within a label, and None for each
        other zone, so that the caller can pause a long search.

        Iteration starts after the name *after*, if given. With *is_backwards*, it runs in reverse
        order and starts before that name.
        """
        key = b"" if after is None else layout.compose_zone_key(after)
        if is_backwards:
            found = self._before(self._tables.zones, key)
        else:
            found = self._from(self._tables.zones, key and key + b"\0")
        for key, value in found:
            is_right = part in key
            yield (layout.parse_zone_key(key), layout.parse_zone(value)) if is_right else None

    def source(self, key: SourceKey) -> SourceHeader | None:
        """Return the stored state of the last import of the zone file *key*, or None if the store
        does not track that file."""
        value = self._get(layout.compose_source_key(key), self._tables.files)
        return None if value is None else layout.parse_source(value)[1]

    def sources(self) -> Iterator[tuple[SourceKey, SourceHeader]]:
        """Yield the managed zone files with their headers."""
        for _, value in self._from(self._tables.files):
            yield layout.parse_source(value)

    def value(self, key: str) -> str | None:
        """Return the value of *key* in the key-value store or the notes; None if it is absent."""
        if len(key.encode()) > rows.KEY_OCTETS_MAX:
            return None
        value = self._get(rows.compose_key(key), getattr(self._tables, self._table_of(key)))
        return None if value is None else value.decode()

    def _table_of(self, key: str) -> str:
        return rows.notes_table(self.meta().schema) if key.startswith(rows.NOTE_PREFIX) else "kv"

    def key_tables(self) -> set[str]:
        """Return the names of the tables that hold users' keys and notes."""
        return {"kv", rows.notes_table(self.meta().schema)}

    def key_rows(self, start: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of all `key_tables` from *start* on, in the order of the keys."""
        yield from heapq.merge(*(self.rows_of(table, start) for table in self.key_tables()))

    def key_octets(self) -> int:
        """Return the approximate size of users' keys and notes together."""
        tables = (getattr(self._tables, table) for table in self.key_tables())
        return sum(used_octets(self._transaction.stat(table)) for table in tables)

    def values(self, beginning: str = "") -> Iterator[tuple[str, str]]:
        """Yield (key, value) of the users' keys and notes with the prefix *beginning*."""
        prefix = b"k" + beginning.encode()
        if beginning.startswith(rows.NOTE_PREFIX):
            return _texts(self.rows_of(self._table_of(beginning), prefix, prefix), prefix)
        return _texts(self.key_rows(prefix), prefix)

    def setting(self, name: str) -> str | None:
        """Return the value of a cluster setting as JSON, None when it has its default."""
        if name.startswith(ENTRY_PREFIX):
            return find_entry(self.setting(LIST_NAME), name)
        if self.has_entry_rows(name):
            return self.entry_list(name).text
        if len(name) > rows.KEY_OCTETS_MAX:
            return None
        value = self._get(rows.compose_setting_key(name), self._tables.kv)
        return None if value is None else value.decode()

    def settings(self) -> Iterator[tuple[str, str]]:
        """Yield (name, JSON) of the cluster settings that don't have their defaults."""
        for name, value in _texts(self.rows_of("kv", b"s"), b"s"):
            yield name, (self.setting(name) or "[]") if name in LISTS else value

    def has_entry_rows(self, name: str) -> bool:
        """Return whether this store keeps each entry of the setting *name* in a row."""
        return name in LISTS and has_rows(name, self.meta().schema)

    def entry_list(self, name: str) -> EntryList:
        """Return the list setting *name*, whose entries must be rows in this store."""
        if (version := self.setting(name + MARK)) is None:
            return EntryList(name)
        for known in recall(name):
            if known.version == version:
                return known
        # In a process that only reads, the latest revision is usually all that is missing.
        found, latest = next(recall(name), EntryList(name)), None
        with suppress(DamageError):
            latest = self.history(self.revision())
        diffs = by_setting(latest.settings if latest else ()).get(name, ())
        found = found.with_rows({each.key: each.after for each in diffs if is_row(each.key)})
        if found.version != version:
            prefix = b"e" + (name + MARK).encode()
            found = EntryList(name).with_rows(dict(_texts(self.rows_of("kv", prefix), prefix)))
        remember(found)
        return found

    def secondary_entry(self, apex: WireName) -> str | None:
        """Return the JSON of the entry in `transfers.secondaries` for the zone at *apex*."""
        if is_by_zone(SECONDARIES, self.meta().schema):
            return self.setting(SECONDARIES + MARK + zone_path(apex))
        return entries_by_zone(self.setting(SECONDARIES)).get(apex)

    def secondary_entries(self) -> Iterator[str]:
        """Yield the JSON of each entry in `transfers.secondaries`."""
        if is_by_zone(SECONDARIES, self.meta().schema):
            prefix = b"e" + (SECONDARIES + MARK).encode()
            return (text for _, text in _texts(self.rows_of("kv", prefix), prefix))
        return iter(entries_by_zone(self.setting(SECONDARIES)).values())

    def with_whole_settings(self, row: HistoryRow) -> HistoryRow:
        """Return *row* with whole lists in place of their changed rows. The entries that it did not
        change are those of this snapshot."""
        settings = (
            whole_change(self.entry_list(name), diffs) if is_row(diffs[0].key) else diffs[0]
            for name, diffs in by_setting(row.settings).items()
        )
        return replace(row, settings=tuple(settings))

    def set_rows(self) -> Iterator[tuple[str, str]]:
        """Yield (name, JSON) of the rows of `domain_sets`, which `settings` leaves out."""
        return _texts(self.rows_of("kv", b"d"), b"d")

    def access_lists(self) -> Iterator[tuple[str, str]]:
        """Yield (name, JSON) of the zones' access lists, which `settings` leaves out."""
        return _texts(self.rows_of("kv", b"z"), b"z")

    def private_rows(self) -> Iterator[tuple[str, str]]:
        """Yield (name, JSON) of the rows of private zones, which `settings` leaves out."""
        prefix = rows.compose_setting_key(PRIVATE_PREFIX)
        return _texts(self.rows_of("kv", prefix), prefix)

    def privacy(self) -> Privacy:
        """Return the names that are recorded as private; the same object until they change."""
        version = self.setting(PRIVACY)
        for known, privacy in _recent_privacy.copy():
            if known == version:
                return privacy
        privacy = Privacy().with_rows(dict(self.private_rows()))
        _recent_privacy.appendleft((version, privacy))
        return privacy

    def operation(self, operation_id: bytes) -> bytes | None:
        """Return the encoded outcome of *operation_id*, None when unknown or forgotten."""
        row = self.operation_row(operation_id)
        # Check the horizon: nodes delete garbage at different times, but must get the same result.
        is_kept = row is not None and row.index > self.count_horizon()
        return row.outcome if row is not None and is_kept else None

    def count_horizon(self) -> int:
        """Return the last log entry of which all outcomes are forgotten (see `outcomes`)."""
        value = self._get(b"counted", self._tables.meta)
        return self.meta().operations_horizon if value is None else rows.parse_u64(value)

    def operation_row(self, operation_id: bytes) -> rows.TaggedOperationRow | None:
        """Return the stored outcome of *operation_id*, or None if there is no row. Unlike
        `operation`, this also returns an outcome that has expired but has not been deleted yet."""
        value = self._get(operation_id, self._tables.operations)
        return None if value is None else rows.parse_operation(value)

    def find_operation_id(self, prefix: bytes) -> bytes | None:
        """Return the first operation id with *prefix* that has a stored outcome, or None."""
        found, _ = next(self.rows_of("operations", prefix), (b"", b""))
        return found if found.startswith(prefix) else None

    def operations_recorded(self) -> int:
        """Return the total number of command outcomes ever stored, including expired ones."""
        cursor = self._cursor(self._tables.recorded)
        return rows.parse_recorded(cursor.value()).total if cursor.last() else 0

    def history(self, revision: int) -> HistoryRow | None:
        """Return the history row of *revision*, None when trimmed or in the future."""
        if revision < self.meta().history_horizon:
            return None
        value = self.stored_history(revision)
        return None if value is None else parse_history(value)

    def stored_history(self, revision: int) -> bytes | None:
        """Return the encoded history row of *revision*, or None if there is none."""
        return self._get(rows.compose_u64(revision), self._tables.history)

    def key_history(self) -> KeyHistory:
        """Return the size and number of the history rows that change only the key-value store."""
        value = self._get(b"keys", self._tables.meta)
        return KeyHistory() if value is None else parse_key_history(value)

    def renewals_horizon(self) -> int:
        """Return the revision before which renewals of signatures may have been deleted."""
        value = self._get(b"renewals", self._tables.meta)
        return 0 if value is None else rows.parse_u64(value)

    def gapless_from(self) -> int:
        """Return the revision from which the history lacks neither key changes nor renewals."""
        return max(self.key_history().kept_from, self.renewals_horizon())

    def histories(self, before: int | None = None) -> Iterator[HistoryRow]:
        """Yield the history rows, newest first; only those *before* a revision, if one is given."""
        return map(parse_history, self.stored_histories(before))

    def stored_histories(self, before: int | None = None) -> Iterator[bytes]:
        """Like `histories`, but yield encoded rows, for searches that parse only some of them."""
        horizon = rows.compose_u64(self.meta().history_horizon)
        end = b"" if before is None else rows.compose_u64(max(before, 0))
        for key, value in self._before(self._tables.history, end):
            if key < horizon:
                return
            yield value

    def retired_serial(self, apex: WireName) -> int | None:
        """Return the last serial of the zone that used to be at *apex*."""
        value = self._get(layout.compose_zone_key(apex), self._tables.retired)
        return None if value is None else int.from_bytes(value, "big")

    def dead_zone(self, zone_id: int) -> rows.DeadZone | None:
        """Return the row that describes the deleted or replaced zone contents under *zone_id*, or
        None if they can no longer be restored."""
        value = self._get(rows.compose_u32(zone_id), self._tables.dead)
        if value is None:
            return None
        dead = rows.parse_dead(value)
        # Check the horizon: nodes delete garbage at different times, but must get the same result.
        is_kept = dead.header is not None and dead.revision >= self.meta().history_horizon
        return dead if is_kept else None

    def stage(self, stage: bytes) -> rows.StageHeader | None:
        """Return the header of the upload named *stage*, or None if there is none. A stage holds a
        command or a set of rows that is too large for one log entry."""
        value = self._get(rows.compose_stage_key(stage), self._tables.stages)
        return None if value is None else rows.parse_stage(value)

    def stages(self) -> list[tuple[bytes, rows.StageHeader]]:
        """Return (name, header) for every stage, that is, every upload that spans several log
        entries."""
        found = []
        cursor = self._cursor(self._tables.stages)
        is_there = cursor.first()
        while is_there:
            key = cursor.key()
            found.append((key[1:], rows.parse_stage(cursor.value())))
            # Skip the slices: their keys are 4 octets longer.
            is_there = cursor.set_range(key + b"\xff" * 5)
        return found

    def stage_slice(self, stage: bytes, number: int) -> bytes | None:
        """Return piece *number* of the large command that is uploaded under the name *stage*, or
        None if it is missing."""
        return self._get(rows.compose_stage_key(stage, number), self._tables.stages)

    def members(self) -> list[rows.Member]:
        """Return the members, ordered by id."""
        return [rows.parse_member(value) for _, value in self._from(self._tables.members)]

    def member(self, node: str) -> rows.Member | None:
        """Return the member with this id."""
        value = self._get(b"m" + node.encode(), self._tables.members)
        return None if value is None else _parse_member(value)

    def keyring(self) -> rows.Keyring | None:
        """Return the cluster's keyring, None before there is one."""
        value = self._get(b"k", self._tables.secrets)
        return None if value is None else rows.parse_keyring(value)

    def secret(self, name: str) -> str | None:
        """Return the secret *name* in encrypted (sealed) form, or None if there is no such
        secret."""
        value = self._get(b"s" + name.encode(), self._tables.secrets)
        return None if value is None else value.decode()

    def secrets(self, prefix: str = "", skipped: str = "") -> list[tuple[str, str]]:
        """Return (name, sealed text) of the secrets whose names have *prefix*, ordered by name.
        Those with the longer prefix *skipped* are not read."""
        start, gap = b"s" + prefix.encode(), b"s" + skipped.encode()
        found = self.rows_of("secrets", start, start)
        if skipped:
            before = takewhile(lambda row: row[0] < gap, found)
            found = chain(before, self.rows_of("secrets", gap + b"\xff", start))
        return [(key[1:].decode(), value.decode()) for key, value in found]

    def account(self, name: str) -> rows.AccountRow | None:
        """Return the account *name*, None when there is no such account."""
        value = self._get(b"a" + name.encode(), self._tables.secrets)
        return None if value is None else _parse_account(value)

    def accounts(self) -> list[tuple[str, rows.AccountRow]]:
        """Return (name, account) of all accounts, ordered by name."""
        found = []
        for key, value in self._from(self._tables.secrets, b"a"):
            if key[:1] != b"a":
                break
            found.append((key[1:].decode(), rows.parse_account(value)))
        return found

    def token(self, token: bytes) -> rows.TokenRow | None:
        """Return the row of the join token whose public key is *token*, None when it is unknown."""
        value = self._get(b"t" + token, self._tables.tokens)
        return None if value is None else rows.parse_token(value)

    def tokens(self) -> list[tuple[bytes, rows.TokenRow]]:
        """Return (public key, row) for all join tokens, ordered by public key."""
        found = self._from(self._tables.tokens)
        return [(key[1:], rows.parse_token(value)) for key, value in found]
