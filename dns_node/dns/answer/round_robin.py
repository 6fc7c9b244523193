"""Round robin: rotates the addresses in a finished reply, so that clients spread over them.

The first address is chosen by a hash of the time, the client's port and the message ID. The ID
alone is not enough, because it is always 0 over HTTPS and QUIC. A counter would give a client that
alternates between two questions the same address every time.
"""

import struct
from typing import Final, NamedTuple

from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.compression import POINTER_OFFSET_MAX, skip_name
from dns_node.wire.rrtypes import AAAA, A

_TYPE_AND_LENGTH: Final = struct.Struct("!H6xH")
"""The fixed fields of a record, skipping the class and the TTL."""

_MULTIPLIERS: Final = (0xFF51_AFD7_ED55_8CCD, 0xC4CE_B9FE_1A85_EC53)
"""The constants of MurmurHash3's 64-bit finalizer."""


class _Record(NamedTuple):
    """The type of a record, and the offsets of its parts in the message."""

    rrtype: int
    start: int
    owner_end: int
    rdata_start: int
    end: int


def rotate_addresses(reply: bytes, port: int, now_s: float) -> bytes:
    """Return *reply*, a well-formed message for a client at *port*, with the first A or AAAA RRset
    of its answer section rotated.

    Only the addresses move, so compression pointers stay valid. Signatures don't depend on the
    order (RFC 4034 section 6.3).
    """
    records_left = reply[6] << 8 | reply[7]
    if records_left < 2:
        return reply
    first = _parse_record(reply, skip_name(reply, HEADER_SIZE_OCTETS) + 4)
    while first.rrtype not in (A, AAAA):
        records_left -= 1
        if records_left < 2:
            return reply
        first = _parse_record(reply, first.end)
    second = _parse_record(reply, first.end)
    if not _is_same_rrset(reply, first, second):
        return reply
    # The same owner name and fixed fields stand between all addresses of an RRset.
    separator, stride = reply[second.start : second.rdata_start], second.end - second.start
    count, end = 2, second.end
    while count < records_left and reply.startswith(separator, end):
        count += 1
        end += stride
    steps = _draw(count, reply[0] << 8 | reply[1], port, now_s)
    if not steps:
        return reply
    split = first.rdata_start + steps * stride
    moved = reply[first.rdata_start : split - len(separator)]
    return b"".join((reply[: first.rdata_start], reply[split:end], separator, moved, reply[end:]))


def _parse_record(reply: bytes, start: int) -> _Record:
    owner_end = skip_name(reply, start)
    rrtype, size_octets = _TYPE_AND_LENGTH.unpack_from(reply, owner_end)
    rdata_start = owner_end + _TYPE_AND_LENGTH.size
    return _Record(rrtype, start, owner_end, rdata_start, rdata_start + size_octets)


def _is_same_rrset(reply: bytes, first: _Record, second: _Record) -> bool:
    """Return whether *second* has the fixed fields of *first*, and repeats its owner name or points
    to it."""
    if reply[first.owner_end : first.rdata_start] != reply[second.owner_end : second.rdata_start]:
        return False
    owner = reply[second.start : second.owner_end]
    if owner == reply[first.start : first.owner_end]:
        return True
    return first.start <= POINTER_OFFSET_MAX and owner == (0xC000 | first.start).to_bytes(2, "big")


def _draw(count: int, message_id: int, port: int, now_s: float) -> int:
    """Return a pseudo-random number below *count*."""
    bits = int.from_bytes(struct.pack("!d", now_s), "big") ^ port << 48 ^ message_id << 32
    for multiplier in _MULTIPLIERS:
        bits = (bits ^ bits >> 33) * multiplier & 0xFFFF_FFFF_FFFF_FFFF
    return (bits >> 32) * count >> 32
