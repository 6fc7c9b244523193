"""Running totals of zones and records, kept in one row because counting takes seconds in a large
store."""

import msgspec

from dns_node.store import layout
from dns_node.store.lmdb_snapshot import LmdbSnapshot

KEY = b"totals"
"""The key of the totals row in the table `meta`. The row is not part of the store's digest."""


class ZoneTotals(msgspec.Struct, frozen=True, array_like=True):
    """The number of zones, and the total number of records in them."""

    zones: int = 0
    records: int = 0

    def after(self, old: bytes | None, new: bytes | None) -> ZoneTotals:
        """Return the totals after a row of table `zones` changes from *old* to *new* (None: no
        row)."""
        records = _records(new) - _records(old)
        return ZoneTotals(self.zones + bool(new) - bool(old), self.records + records)


_decoder = msgspec.msgpack.Decoder(ZoneTotals)


def _records(row: bytes | None) -> int:
    return 0 if row is None else layout.parse_zone_records(row)


def compose_totals(totals: ZoneTotals) -> bytes:
    """Encode *totals* as the value of their row in the table `meta`."""
    return msgspec.msgpack.encode(totals)


def parse_totals(value: bytes | None) -> ZoneTotals | None:
    """Decode the totals row; return None if the store has no such row."""
    return None if value is None else _decoder.decode(value)


def count_zones(snapshot: LmdbSnapshot) -> ZoneTotals:
    """Return the totals from their row or, if the store has no such row, by a slow scan of all
    zones."""
    key, value = next(snapshot.rows_of("meta", KEY), (b"", b""))
    if key == KEY:
        return _decoder.decode(value)
    headers = [header for _, header in snapshot.zones()]
    return ZoneTotals(len(headers), sum(header.records for header in headers))
