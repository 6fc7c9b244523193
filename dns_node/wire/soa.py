"""The numeric fields of the SOA record, and serial number arithmetic (RFC 1982)."""

import struct

import msgspec

from dns_node.wire.rrset import RRset

SOA_OCTETS_MIN = 22
_SPACE = 1 << 32
_HALF = 1 << 31


def soa_serial(rdata: bytes) -> int:
    """Return the SERIAL field of SOA rdata (RFC 1035 section 3.3.13)."""
    return int.from_bytes(rdata[-20:-16], "big")


class SoaTimers(msgspec.Struct, frozen=True, gc=False):
    """The SOA timers that control how a secondary refreshes the zone (RFC 1035 section 3.3.13)."""

    refresh_s: int
    retry_s: int
    expire_s: int


def soa_timers(rdata: bytes) -> SoaTimers:
    """Return the REFRESH, RETRY and EXPIRE fields of SOA rdata."""
    return SoaTimers(*struct.unpack("!III", rdata[-16:-4]))


def with_serial(rrset: RRset, serial: int) -> RRset:
    """Return the SOA RRset with *serial*.  Its signatures are dropped if the serial changes."""
    (rdata,) = rrset.rdatas
    if soa_serial(rdata) == serial:
        return rrset
    numbers = serial.to_bytes(4, "big") + rdata[-16:]
    spelled = tuple(each[:-20] + numbers for each in rrset.spelled_rdatas)
    fresh = (rdata[:-20] + numbers,)
    return RRset(rrset.rrtype, rrset.ttl_s, fresh, (), rrset.spelled_owner, spelled)


def negative_ttl_s(rrset: RRset) -> int:
    """Return the TTL of negative answers: the lesser of the SOA's TTL and its MINIMUM field
    (RFC 2308 section 3)."""
    return min(rrset.ttl_s, int.from_bytes(rrset.rdatas[0][-4:], "big"))


def without_serial(rrset: RRset) -> RRset:
    """Return the SOA *rrset* of a new zone with the serial 0, which leaves the choice to the store.
    A template's serial 1 would count as later than any from 2**31 + 2 on."""
    return with_serial(rrset, 0)


def is_later(serial: int, other: int) -> bool:
    """Return whether *serial* is greater than *other* (RFC 1982 section 3.2)."""
    return serial != other and (serial - other) % _SPACE < _HALF


def serial_after(serial: int, *floors: int) -> int:
    """Return the serial that follows *serial*, raised to the latest of *floors* if that is later.

    A floor of 0 is ignored. The result is never 0, since some servers read that as "none".
    """
    return serial_from((serial + 1) % _SPACE, *floors)


def serial_from(serial: int, *floors: int) -> int:
    """Return the latest of *serial* and *floors*, in serial number arithmetic. A *serial* of 0
    counts as 1, and a floor of 0 is ignored."""
    found = serial or 1
    for floor in floors:
        if floor and is_later(floor % _SPACE, found):
            found = floor % _SPACE
    return found
