"""Building blocks for parsers of other servers' journals and binary zone files."""

import struct

from dns_node.transfers.parts import Difference
from dns_node.wire.messages import Record
from dns_node.wire.names import end_of_name, lower
from dns_node.wire.rdata import canonical_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA


class Cursor:
    """Reads fields in sequence; raises ValueError if the data ends too early."""

    def __init__(self, octets: bytes, offset: int = 0):
        self.octets, self.offset = octets, offset

    @property
    def has_more(self) -> bool:
        """Whether any octets are left."""
        return self.offset < len(self.octets)

    def take(self, size_octets: int) -> bytes:
        """Return the next *size_octets* octets."""
        start, self.offset = self.offset, self.offset + size_octets
        if self.offset > len(self.octets):
            raise ValueError("it is truncated")
        return self.octets[start : self.offset]

    def numbers(self, layout: str) -> tuple[int, ...]:
        """Return the next integers, which have the `struct` format *layout*."""
        return struct.unpack(layout, self.take(struct.calcsize(layout)))

    def counted(self, layout: str) -> bytes:
        """Return the next field, which is preceded by its size in the `struct` format *layout*."""
        return self.take(*self.numbers(layout))

    def name(self) -> bytes:
        """Return the next uncompressed domain name."""
        end = end_of_name(self.octets, self.offset)
        if not end:
            raise ValueError("a name is malformed")
        return self.take(end - self.offset)


def build_record(owner: bytes, rrtype: int, rrclass: int, ttl_s: int, rdata: bytes) -> Record:
    """Return the record with these fields; raises ValueError if *rdata* is malformed."""
    canonical = canonical_rdata(rrtype, rdata)
    return Record(
        owner=lower(owner),
        rrtype=rrtype,
        rrclass=rrclass,
        ttl_s=ttl_s,
        rdata=canonical,
        spelled_owner=b"" if owner == lower(owner) else owner,
        spelled_rdata=b"" if rdata == canonical else rdata,
    )


def build_difference(records: list[Record], apex: WireName) -> Difference:
    """Return the change in *records*, which are ordered as in an IXFR; raises ValueError."""
    match [n for n, record in enumerate(records) if (record.owner, record.rrtype) == (apex, SOA)]:
        case [0, middle]:
            removed, added = tuple(records[1:middle]), tuple(records[middle + 1 :])
            return Difference(records[0], records[middle], removed, added)
    raise ValueError("a transaction lacks the SOA records of the zone")
