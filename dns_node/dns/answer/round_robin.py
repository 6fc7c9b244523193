"""Round robin: rotates the addresses in a finished reply, so that clients spread over them.

The first address is chosen by a hash of the time, the client's port and the message ID. The ID
alone is not enough, because it is always 0 over HTTPS and QUIC. A counter would give a client that
alternates between two questions the same address every time.
"""

import struct
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.compression import POINTER_OFFSET_MAX, skip_name
from dns_node.wire.rrtypes import AAAA, A

_TYPE_AND_LENGTH: Final = struct.Struct("!H6xH")
"""The fixed fields of a record, skipping the class and the TTL."""

_MULTIPLIERS: Final = (0xFF51_AFD7_ED55_8CCD, 0xC4CE_B9FE_1A85_EC53)
"""The constants of MurmurHash3's 64-bit finalizer."""


class _Record(msgspec.Struct, frozen=True, gc=False):
    """The type of a record, and the offsets of its parts in the message."""

    rrtype: int
    start: int
    owner_end: int
    rdata_start: int
    end: int


class Addresses(msgspec.Struct, frozen=True, gc=False):
    """The place of the *count* addresses of one RRset in a message. The first is at *start*, and
    each further one *stride* octets later; the same *gap* octets stand between all of them."""

    start: int
    count: int
    stride: int
    gap: int

    def rotate(self, reply: bytes, port: int, now_s: float) -> bytes:
        """Return *reply*, a message for a client at *port*, with these addresses rotated.

        Only the addresses move, so compression pointers stay valid. Signatures don't depend on the
        order (RFC 4034 section 6.3).
        """
        steps = _draw(self.count, reply[0] << 8 | reply[1], port, now_s)
        if not steps:
            return reply
        start, split = self.start, self.start + steps * self.stride
        gap_start, end = split - self.gap, start + self.count * self.stride - self.gap
        moved = reply[split:end], reply[gap_start:split], reply[start:gap_start]
        return b"".join((reply[:start], *moved, reply[end:]))


def rotate_addresses(reply: bytes, port: int, now_s: float) -> bytes:
    """Return *reply*, a well-formed message for a client at *port*, with the first A or AAAA RRset
    of its answer section rotated."""
    answers = reply[6] << 8 | reply[7]
    if answers < 2:
        return reply
    addresses = find_addresses(reply, skip_name(reply, HEADER_SIZE_OCTETS) + 4, answers)
    return reply if addresses is None else addresses.rotate(reply, port, now_s)


def find_addresses(message: bytes, start: int, records_left: int) -> Addresses | None:
    """Return the first A or AAAA RRset among the *records_left* records at *start* in *message*, or
    None unless it has several addresses."""
    first = _parse_record(message, start)
    while first.rrtype not in (A, AAAA):
        records_left -= 1
        if records_left < 2:
            return None
        first = _parse_record(message, first.end)
    second = _parse_record(message, first.end)
    if not _is_same_rrset(message, first, second):
        return None
    # The same owner name and fixed fields stand between all addresses of an RRset.
    separator, stride = message[second.start : second.rdata_start], second.end - second.start
    count, end = 2, second.end
    while count < records_left and message.startswith(separator, end):
        count += 1
        end += stride
    return Addresses(first.rdata_start, count, stride, len(separator))


def _parse_record(reply: bytes, start: int) -> _Record:
    owner_end = start + 2 if reply[start] >= 0xC0 else skip_name(reply, start)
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
    bits = _bits_of(now_s) ^ port << 48 ^ message_id << 32
    for multiplier in _MULTIPLIERS:
        bits = (bits ^ bits >> 33) * multiplier & 0xFFFF_FFFF_FFFF_FFFF
    return (bits >> 32) * count >> 32


@lru_cache(1)
def _bits_of(now_s: float) -> int:
    return int.from_bytes(struct.pack("!d", now_s))
