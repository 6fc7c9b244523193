"""Copies the rows of a damaged store that are sound, or that can be recovered exactly.

The table `checksums` lists every row. So it identifies the right value among the copies on free
pages and in backups, and names the rows that are lost. A row without a checksum is kept if it can
be parsed. The digests and counts in the copy are still those of the damaged store.
"""

import struct
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple
from zlib import crc32

import msgspec

from dns_node.diagnostics.errors import DamageError
from dns_node.dns.dnssec.nsec3 import LIST_BIT
from dns_node.dns.zone import node_row
from dns_node.store import checksums, layout, rows
from dns_node.store.checksums import Row, checksum_of
from dns_node.store.history import parse_history
from dns_node.store.key_history import parse_key_history
from dns_node.store.lmdb_pages import Pages, Table
from dns_node.store.lmdb_snapshot import CHECKSUM_TAGS, Tables
from dns_node.store.zone_totals import KEY as TOTALS

MALFORMED: Final = (AssertionError, LookupError, ValueError, struct.error, msgspec.MsgspecError)
"""The errors of parsing damaged octets."""
_TABLE_OF_TAG: Final = {tag: table for table, tag in CHECKSUM_TAGS.items()}
_STRAYS_MAX: Final = 8
_CRC_POLYNOMIAL: Final = 0xEDB88320
_CORRECTED_OCTETS_MAX: Final = 1 << 17
"""In a longer value, other damage would too often look like one flipped bit."""

CountEntries = Callable[[tuple[int, int]], int]
"""Returns how many sound entries the log has after an (index, term)."""


@dataclass(slots=True)
class RowLosses:
    """The rows that a copy lacks. Rows are named by (table, key)."""

    lost: dict[tuple[str, bytes], set[bytes]] = field(default_factory=dict)
    """The lost rows, each with the other versions of it that were found."""
    unverified: set[tuple[str, bytes]] = field(default_factory=set)
    """The tables with rows that had no checksum; for `names`, with the prefix of the zone id."""
    incomplete: set[str] = field(default_factory=set)
    """The tables that have fewer rows than they should."""
    moved: list[tuple[str, bytes, bytes, bytes]] = field(default_factory=list)
    """(table, key, other key, value) for a few lost rows whose checksum matches a value under
    another key. The other key is empty if that row was not copied."""
    unlisted_rows: int = 0
    """The number of rows of `names` that are lost together with their checksums."""
    may_be_outdated: bool = False
    """Whether the tables were found without the help of a meta page."""
    latest_index: int = 0
    """The last log entry that is known to have changed the damaged store."""

    def keys(self, table: str) -> list[bytes]:
        """Return the keys of the lost rows of *table*."""
        return sorted(key for each, key in self.lost if each == table)


class _Version(NamedTuple):
    tables: defaultdict[str, Table]
    state: bytes
    is_committed: bool

    @property
    def meta(self) -> rows.Meta:
        """The decoded *state*."""
        return rows.Meta(*layout.parse_state(self.state), "")


def copy_sound_rows(
    source: Path, target: Tables, backups: Iterable[Path], count_entries: CountEntries
) -> RowLosses:
    """Fill the empty store *target* from the file *source*, with the help of *backups*.

    The copy may be of an earlier, less damaged transaction, if the entries in the log bring it
    up to date. Raises DamageError if nothing can be saved, OSError and lmdb.Error.
    """
    with open(source, "rb") as file:
        pages = Pages(file)
        versions = _find_versions(pages)
        latest = max((each.meta for each in versions), key=_position)
        version = min(versions, key=lambda each: _rank(pages, each, latest, count_entries))
        target.map.expect(2 * pages.size_octets)
        with target.map.write() as transaction:
            copy = _Copy(target, transaction)
            copy.take_tables(pages, version)
            for path in (source, *backups):
                with suppress(OSError), open(path, "rb") as other:
                    copy.take_missing(Pages(other).all_rows())
            losses = copy.finish(version)
    if version.meta.revision < latest.revision:
        losses.latest_index = latest.applied_index
    losses.may_be_outdated = not any(each.is_committed for each in versions)
    return losses


def _position(meta: rows.Meta) -> tuple[int, int]:
    return meta.applied_index, meta.revision


def _find_versions(pages: Pages) -> list[_Version]:
    found = list(_with_state(pages, pages.committed_versions(), is_committed=True))
    if len(found) < 2:  # The latest transaction may only have lost its meta page.
        known = _position(found[0].meta) if found else (0, 0)
        others = _with_state(pages, pages.all_versions(), is_committed=False)
        found += [each for each in others if _position(each.meta) > known]
    if not found:
        raise DamageError("its tables can't be found")
    return found


def _with_state(
    pages: Pages, versions: list[dict[bytes, Table]], *, is_committed: bool
) -> Iterator[_Version]:
    """Yield those *versions* whose row ``state`` can be read or inferred."""
    for each in versions:
        tables = defaultdict(Table, {name.decode("latin-1"): each[name] for name in each})
        state = dict(pages.rows(tables["meta"])).get(b"state", b"")
        for key, checksum in pages.rows(tables[checksums.TABLE]) if state else ():
            if key == CHECKSUM_TAGS["meta"] + b"state":
                state = _corrected(state, checksum) or b""
                break
        if not state and is_committed and tables[checksums.TABLE].rows:
            state = _infer_state(pages, tables)
        if _is_well_formed("meta", b"state", state):
            yield _Version(tables, state, is_committed)


def _infer_state(pages: Pages, tables: dict[str, Table]) -> bytes:
    """Return a state without a digest that fits the other tables of a store with checksums."""

    def numbers(table: str, size: int) -> set[int]:
        tag, listed = CHECKSUM_TAGS[table], pages.rows(tables[checksums.TABLE])
        keys = [key[1:] for key, _ in listed if key[:1] == tag]
        keys += (key for key, _ in pages.rows(tables[table]))
        return {int.from_bytes(key[:size]) for key in keys} or {0}

    revisions, index = numbers("history", 8), max(numbers("recorded", 8))
    last_id = max(each & ~LIST_BIT for each in numbers("names", 4) | numbers("dead", 4))
    # The id after the last one may be that of an overlay without published rows.
    return layout.compose_state(
        max(revisions), index, 0, last_id + 2, min(revisions), 0, bytes(32), layout.CHECKSUMS_SINCE
    )


def _rank(
    pages: Pages, version: _Version, latest: rows.Meta, count_entries: CountEntries
) -> tuple[int, ...]:
    """Return a sort key that is lowest for the version from which most can be saved."""
    missing, sums = Counter[str](), Counter[str]()
    for name in (*CHECKSUM_TAGS, checksums.TABLE):
        number_of: Callable[[bytes], int] = crc32 if name in CHECKSUM_TAGS else int.from_bytes
        numbers = [number_of(value) for _, value in pages.rows(version.tables[name])]
        missing[name] = abs(version.tables[name].rows - len(numbers))
        sums[name] = sum(numbers)
    meta = version.meta
    needed = latest.applied_index - meta.applied_index
    applied = meta.applied_index, meta.applied_term
    is_behind = meta.revision < latest.revision and not 0 < needed <= count_entries(applied)
    untraceable = min(missing["names"], missing[checksums.TABLE])
    has_wrong_values = sums.pop(checksums.TABLE) != sums.total()
    return untraceable, is_behind, missing.total(), has_wrong_values, needed


class _Copy:
    """Writes rows in the LMDB *transaction* of *target*. Until `finish`, its table of checksums
    lists the rows that are still missing."""

    def __init__(self, target: Tables, transaction: Any):
        self._target, self._transaction = target, transaction
        self._losses = RowLosses()
        self._has_all_checksums = False
        self._rejected: set[bytes] = set()
        self._strays: dict[bytes, Row] = {}
        """The first rows that matched no checksum, by their own checksums."""

    def take_tables(self, pages: Pages, version: _Version) -> None:
        """Copy the rows that the tables of *version* still lead to."""
        transaction, sums = self._transaction, self._target.checksums
        transaction.cursor(sums).putmulti(pages.rows(version.tables[checksums.TABLE]))
        count = transaction.stat(sums)["entries"]
        self._has_all_checksums = count == version.tables[checksums.TABLE].rows
        for table, tag in CHECKSUM_TAGS.items():
            for key, value in pages.rows(version.tables[table]):
                checksum = transaction.get(tag + key, b"", sums)
                if len(checksum) != 4:
                    self._take_unverified(table, key, value)
                elif (sound := _corrected(value, checksum)) is not None:
                    self._put(table, key, sound)
                else:
                    self._rejected.add(value)
                    self._note_stray(b"", value)

    def _take_unverified(self, table: str, key: bytes, value: bytes) -> None:
        if self._transaction.get(key, None, getattr(self._target, table)) is not None:
            self._note_stray(b"", value)  # A damaged key has become that of another row.
        elif _is_well_formed(table, key, value):
            self._put(table, key, value)
            self._losses.unverified.add((table, key[:4] if table == "names" else b""))
            self._note_stray(key, value)
        else:
            self._losses.lost[table, key] = set()
            self._note_stray(b"", value)

    def _note_stray(self, key: bytes, value: bytes) -> None:
        if value and len(self._strays) < _STRAYS_MAX:
            self._strays[checksum_of(value)] = key, value

    def take_missing(self, candidates: Iterable[Row]) -> None:
        """Copy the missing rows that are among the *candidates*."""
        # Keys are compared without the zone id, since a zone file's import repeats the records.
        wanted = defaultdict(list)
        for tagged, checksum in self._transaction.cursor(self._target.checksums):
            if (table := _TABLE_OF_TAG.get(tagged[:1])) and (key := tagged[1:]):
                wanted[key[4:]].append((table, key, checksum))
                self._losses.lost.setdefault((table, key), set())
                if checksum in self._strays and self._has_all_checksums:
                    self._losses.moved.append((table, key, *self._strays.pop(checksum)))
        for found, value in candidates if wanted else ():
            for table, key, checksum in wanted.get(found[4:], ()):
                if (others := self._losses.lost.get((table, key))) is None:
                    continue
                if checksum_of(value) == checksum and (found == key or table == "names"):
                    self._put(table, key, value)
                elif found == key and value not in self._rejected:
                    others.update([value] if _is_well_formed(table, key, value) else ())

    def finish(self, version: _Version) -> RowLosses:
        """Give the copied rows new checksums, and return what is missing."""
        transaction, target = self._transaction, self._target
        self._put("meta", b"state", version.state)
        for table in CHECKSUM_TAGS:
            found = transaction.stat(getattr(target, table))["entries"]
            if (missing := version.tables[table].rows - found) > 0:
                self._losses.incomplete.add(table)
                if table == "names" and not self._has_all_checksums:
                    self._losses.unlisted_rows = max(0, missing - len(self._losses.keys(table)))
        transaction.drop(target.checksums, delete=False)
        transaction.delete(TOTALS, db=target.meta)
        if version.meta.schema >= layout.CHECKSUMS_SINCE:
            for table in CHECKSUM_TAGS:
                target.verified(transaction).add_checksums(getattr(target, table))
        return self._losses

    def _put(self, table: str, key: bytes, value: bytes) -> None:
        self._transaction.put(key, value, db=getattr(self._target, table))
        self._transaction.delete(CHECKSUM_TAGS[table] + key, db=self._target.checksums)
        self._losses.lost.pop((table, key), None)


def _corrected(value: bytes, checksum: bytes) -> bytes | None:
    """Return the value that *checksum* was made for, if at most one bit has flipped in either."""
    difference = crc32(value) ^ int.from_bytes(checksum)
    if difference.bit_count() <= 1:
        return value
    # A CRC is linear: the difference depends only on the distance of the bit from the end.
    effect = 1
    for bit in reversed(range(8 * len(value) if len(value) <= _CORRECTED_OCTETS_MAX else 0)):
        effect = effect >> 1 ^ (_CRC_POLYNOMIAL if effect & 1 else 0)
        if effect == difference:
            return (int.from_bytes(value, "little") ^ 1 << bit).to_bytes(len(value), "little")
    return None


def _is_well_formed(table: str, key: bytes, value: bytes) -> bool:
    try:
        return bool(_PARSERS[table](key, value))
    except MALFORMED:
        return False


def _is_node(key: bytes, value: bytes) -> bool:
    owner = node_row.parse_owner_key(key[4:])
    if int.from_bytes(key[:4]) & LIST_BIT:
        return not value
    is_canonical = key[4:] == node_row.owner_key(owner.lower())
    return is_canonical and node_row.compose_node(owner, node_row.parse_node(value)) == value


def _is_key_or_setting(key: bytes, value: bytes) -> bool:
    name, _ = key[1:].decode(), value.decode()
    return key == rows.compose_setting_key(name) or key == rows.compose_key(name)


_Parsers = dict[bytes, Callable[[bytes], object]]
_META: Final[_Parsers] = {
    b"state": layout.parse_state,
    b"cluster": bytes.decode,
    b"keys": parse_key_history,
    b"renewals": rows.parse_u64,
    b"counted": lambda value: len(value) == 8,
}
_SECRETS: Final[_Parsers] = {b"k": rows.parse_keyring, b"a": rows.parse_account, b"s": bytes.decode}
_PARSERS: Final[dict[str, Callable[[bytes, bytes], object]]] = {
    "names": _is_node,
    "zones": lambda key, value: (layout.parse_zone_key(key), layout.parse_zone(value)),
    "history": lambda key, value: parse_history(value).revision == rows.parse_u64(key),
    "meta": lambda key, value: _META[key](value),
    "kv": _is_key_or_setting,
    "notes": lambda key, value: key[0] in b"k" and (key.decode(), value.decode()),
    "secrets": lambda key, value: (key.decode(), _SECRETS[key[:1]](value)),
    "files": lambda key, value: layout.compose_source_key(layout.parse_source(value)[0]) == key,
    "members": lambda key, value: b"m" + rows.parse_member(value).node.encode() == key,
    "tokens": lambda key, value: key[0] in b"t" and rows.parse_token(value),
    "operations": lambda key, value: rows.parse_operation(value),
    "recorded": lambda key, value: (rows.parse_u64(key), rows.parse_recorded(value)),
    "retired": lambda key, value: len(value) == 4 and layout.parse_zone_key(key),
    "dead": lambda key, value: len(key) == 4 and rows.parse_dead(value),
    "stages": lambda key, value: len(key) == key[0] + 5 or rows.parse_stage(value),
}
"""For each table, a function of key and value that raises or returns False for a malformed row."""
