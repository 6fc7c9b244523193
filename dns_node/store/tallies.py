"""Incrementally update a zone's `Tally` (its counts and digest) as rows change."""

from functools import lru_cache

from dns_node.dns.zone import node_row
from dns_node.dns.zone.snapshot import Tally, ZoneHeader


@lru_cache(maxsize=8)
def _measure(key: bytes, row: bytes) -> tuple[int, int, int]:
    """Return the flags, the number of records and the hash of *row*. Cached, because each change of
    a zone replaces the apex that the previous change wrote."""
    flags, _, records = node_row.parse_node_header(row)
    return flags, records, node_row.name_row_hash(key, row)


class TallyBuilder:
    """Accumulates a zone's record counts and digest as rows are written and removed."""

    __slots__ = ("_names", "_records", "_cuts", "_dnames", "_wildcards", "_digest")

    def __init__(self, start: Tally):
        self._names = start.names
        self._records = start.records
        self._cuts = start.cuts
        self._dnames = start.dnames
        self._wildcards = start.wildcards
        self._digest = int.from_bytes(start.digest, "big")

    def take(self, key: bytes, row: bytes) -> None:
        """Subtract *row*, which is being removed from a zone, from the counts and the digest."""
        self._count(key, row, -1)

    def put(self, key: bytes, row: bytes) -> None:
        """Add *row*, which is being written to a zone, to the counts and the digest."""
        self._count(key, row, 1)

    def _count(self, key: bytes, row: bytes, sign: int) -> None:
        flags, records, row_hash = _measure(key, row)
        self._digest += sign * row_hash
        self._names += sign
        self._records += sign * records
        if flags & ~node_row.FLAG_APEX:
            self._cuts += sign * (flags & node_row.FLAG_CUT != 0)
            self._dnames += sign * (flags & node_row.FLAG_DNAME != 0)
            self._wildcards += sign * (flags & node_row.FLAG_WILDCARD != 0)

    def result(self) -> Tally:
        """Return the accumulated counts and digest."""
        assert min(self._names, self._records, self._cuts, self._dnames, self._wildcards) >= 0
        digest = (self._digest % node_row.DIGEST_MODULUS).to_bytes(32, "big")
        return Tally(self._names, self._records, self._cuts, self._dnames, self._wildcards, digest)


def tally_of(header: ZoneHeader) -> Tally:
    """Return the counts and the digest from a zone's *header* as a `Tally`."""
    return Tally(
        header.names, header.records, header.cuts, header.dnames, header.wildcards, header.digest
    )
