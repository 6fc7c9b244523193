"""Integrity check: read a whole store, and compare its rows with their checksums and with the
stored digests and counts.

LMDB may crash the process that reads a damaged file, so a node audits in a child process
(`audit_process`).
"""

import struct
from collections.abc import Callable, Iterator, Sequence
from typing import Final

import msgspec

from dns_node.diagnostics.errors import DamageError
from dns_node.dns.dnssec.nsec3 import LIST_BIT
from dns_node.dns.zone import node_row
from dns_node.dns.zone.snapshot import Tally, ZoneHeader
from dns_node.store import layout
from dns_node.store.checksums import BAD_PAGE, Row
from dns_node.store.lmdb_snapshot import TABLES, LmdbSnapshot
from dns_node.store.tallies import TallyBuilder, tally_of
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial

DIGESTED = "zones", "files", "members", "tokens", "secrets"
"""The digest of the store is the sum over the rows of these tables and of the snapshot's
`key_tables` (see `store.transaction`)."""

SLICE_ROWS: Final = 2000
"""Number of rows between two pauses."""

_UNREADABLE: Final = (
    AssertionError, IndexError, ValueError, struct.error, msgspec.MsgspecError, DamageError,
    *BAD_PAGE,
)  # fmt: skip


class Finding(msgspec.Struct, frozen=True):
    """One fault in a store. *apex* names the zone whose answers may be wrong, if there is one."""

    text: str
    apex: WireName | None = None


def audit(snapshot: LmdbSnapshot) -> list[str]:
    """Return one line for each fault in the store that *snapshot* sees, or [] if there is none."""
    return [finding.text for finding in Audit(snapshot, may_be_forged=True).findings()]


def compute_digest(snapshot: LmdbSnapshot) -> str:
    """Return the digest of the store, computed from its rows: 64 hexadecimal digits."""
    return _digest(snapshot, snapshot.rows_of)


def zone_ids(header: ZoneHeader) -> list[int]:
    """Return the ids under which the zone with *header* and its overlays have records."""
    pairs = ((overlay.zone_id, overlay.published_id) for overlay in header.overlays)
    return [header.zone_id, *(zone_id for pair in pairs for zone_id in pair)]


def _digest(snapshot: LmdbSnapshot, rows_of: Callable[[str], Iterator[Row]]) -> str:
    total = 0
    for table in (*DIGESTED, *snapshot.key_tables()):
        for key, value in rows_of(table):
            total += layout.store_row_hash(table.encode(), key, value)
    return (total % node_row.DIGEST_MODULUS).to_bytes(32, "big").hex()


class Audit:
    """One pass over the store that *snapshot* sees.

    *pause()* is called after each slice of rows, and may move *snapshot* to a newer revision. A
    digest that changes while its rows are being read is then not compared. Their checksums are.
    If the store *may_be_forged*, right digests prove little, so its records are also parsed.
    """

    def __init__(
        self,
        snapshot: LmdbSnapshot,
        pause: Callable[[], None] = lambda: None,
        *,
        may_be_forged: bool = False,
    ):
        self._snapshot, self._pause, self._may_be_forged = snapshot, pause, may_be_forged
        self._rows_left = SLICE_ROWS
        self._table = "meta"
        """The table that is being read."""
        self._read_ids: set[int] = set()

    def findings(self, only_tables: Sequence[str] = ()) -> Iterator[Finding]:
        """Yield the faults as they are found. With *only_tables*, just read the rows of those."""
        try:
            if only_tables:
                for table in only_tables:
                    _exhaust(self._rows(table))
                return
            yield from self.zone_findings()
            yield from self._check_digest()
            if self._snapshot.has_checksums:
                self._read_other_rows()
        except _UNREADABLE as error:
            yield Finding(f"table {self._table}: {_describe(error)}")

    def zone_findings(self) -> Iterator[Finding]:
        """Yield the faults in the zones that are being served."""
        start = b""
        while True:
            apex = None
            try:
                if not (key := self._next_key("zones", start)):
                    return
                start, apex = key + b"\0", layout.parse_zone_key(key)
                fault = self._check_zone(apex)
            except _UNREADABLE as error:
                fault = _describe(error)
                self._pause()  # A malformed page makes LMDB give up the snapshot.
            if apex is None:
                yield Finding(f"table zones: {fault}")
                return
            if fault:
                yield Finding(f"zone {name_text(apex)}: {fault}", apex)

    def _check_zone(self, apex: WireName) -> str:
        snapshot = self._snapshot
        if (header := snapshot.zone(apex)) is None:
            return "its header can't be found"
        if self._may_be_forged:
            soa = (snapshot.node(header.zone_id, apex) or {}).get(SOA)
            if soa is None or soa_serial(soa.rdatas[0]) != header.serial:
                return f"it has serial {header.serial} in its header, but not in its SOA record"
        versions: list[ZoneHeader | None] = []

        def note_version() -> None:
            versions.append(snapshot.zone(apex))

        counted = [self._count(zone_id, note_version) for zone_id in zone_ids(header)]
        expected = [tally_of(header)]
        for overlay in header.overlays:
            expected += overlay.edited, overlay.published
        if counted != expected and all(each == header for each in versions):
            return "its records do not match the digest and the counts in its header"
        return ""

    def _count(self, zone_id: int, after_pause: Callable[[], None]) -> Tally:
        self._read_ids |= {zone_id, zone_id | LIST_BIT}
        is_parsed = self._may_be_forged or not self._snapshot.has_checksums
        tallying = TallyBuilder(Tally())
        for key, row in self._rows("names", layout.zone_id_prefix(zone_id), after_pause):
            if is_parsed:
                node_row.parse_node(row)
            tallying.put(key, row)
        _exhaust(self._rows("names", layout.zone_id_prefix(zone_id | LIST_BIT), after_pause))
        return tallying.result()

    def _check_digest(self) -> Iterator[Finding]:
        snapshot, self._table = self._snapshot, "meta"
        stored = {snapshot.digest()}

        def rows_of(table: str) -> Iterator[Row]:
            return self._rows(table, b"", lambda: stored.add(snapshot.digest()))

        if _digest(snapshot, rows_of) not in stored and len(stored) == 1:
            yield Finding("the rows of the store do not match its stored digest")

    def _read_other_rows(self) -> None:
        """Read the rows that no digest covers, which verifies their checksums."""
        for table in TABLES:
            if table not in ("names", *DIGESTED, *self._snapshot.key_tables()):
                _exhaust(self._rows(table))
        start, self._table = b"", "names"
        while prefix := self._next_key("names", start)[:4]:
            if int.from_bytes(prefix) not in self._read_ids:
                _exhaust(self._rows("names", prefix))
            start = layout.zone_id_prefix(int.from_bytes(prefix) + 1)

    def _next_key(self, table: str, start: bytes) -> bytes:
        """Return the first key from *start* on, even if its row is damaged; b'' at the end."""
        try:
            return next(self._snapshot.rows_of(table, start), (b"", b""))[0]
        except DamageError as error:
            if not error.key or error.key < start:
                raise
            return error.key

    def _rows(
        self, table: str, prefix: bytes = b"", after_pause: Callable[[], None] = lambda: None
    ) -> Iterator[Row]:
        """Yield the rows of *table* whose keys have *prefix*, with pauses."""
        start, self._table = prefix, table
        while True:
            for key, value in self._snapshot.rows_of(table, start, prefix):
                if not self._rows_left:
                    start = key
                    break
                self._rows_left -= 1
                yield key, value
            else:
                return
            self._rows_left = SLICE_ROWS
            self._pause()
            after_pause()


def _exhaust(rows: Iterator[Row]) -> None:
    for _ in rows:
        pass


def _describe(error: Exception) -> str:
    return error.what if isinstance(error, DamageError) else f"a row can't be read: {error!r}"
