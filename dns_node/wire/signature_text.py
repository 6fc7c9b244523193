"""Fast formatting of RRSIG, NSEC and NSEC3 records as master file text.

Three of four records in a signed zone have these types, and dnspython takes fifty times as long to
format one and verify the round trip.  Each function returns None if its text would not parse back
to the same octets.
"""

import struct
from base64 import b32hexencode, b64encode
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final

import dns.rdatatype

from dns_node.wire.names import end_of_name, name_text
from dns_node.wire.rrtypes import NSEC, NSEC3, RRSIG

_RRSIG_HEAD: Final = struct.Struct("!HBBIIIH")
_NSEC3_HEAD: Final = struct.Struct("!BBHB")
_WINDOW_OCTETS_MAX: Final = 32
_GROUP_CHARACTERS: Final = 32
"""A signature is written in groups of this length."""


def _rrsig_text(rdata: bytes) -> str | None:
    """Return the text of RRSIG *rdata* (RFC 4034 section 3.2)."""
    end = end_of_name(rdata, _RRSIG_HEAD.size)
    signer = rdata[_RRSIG_HEAD.size : end]
    if not 0 < end < len(rdata) or signer != signer.lower():
        return None
    covered, algorithm, labels, ttl_s, expiration_s, inception_s, tag = _RRSIG_HEAD.unpack_from(
        rdata
    )
    code = b64encode(rdata[end:]).decode()
    groups = [code[at : at + _GROUP_CHARACTERS] for at in range(0, len(code), _GROUP_CHARACTERS)]
    return (
        f"{_mnemonic(covered)} {algorithm} {labels} {ttl_s} {_time_text(expiration_s)} "
        f"{_time_text(inception_s)} {tag} {name_text(signer)} {' '.join(groups)}"
    )


def _nsec_text(rdata: bytes) -> str | None:
    """Return the text of NSEC *rdata* (RFC 4034 section 4.2)."""
    end = end_of_name(rdata)
    types = _types_text(rdata[end:]) if end else None
    return None if types is None else name_text(rdata[:end]) + types


def _nsec3_text(rdata: bytes) -> str | None:
    """Return the text of NSEC3 *rdata* (RFC 5155 section 3.3)."""
    if len(rdata) < _NSEC3_HEAD.size:
        return None
    algorithm, flags, iterations, salt_octets = _NSEC3_HEAD.unpack_from(rdata)
    salt_end = _NSEC3_HEAD.size + salt_octets
    hash_octets = rdata[salt_end] if salt_end < len(rdata) else 0
    end = salt_end + 1 + hash_octets
    types = _types_text(rdata[end:]) if hash_octets and end <= len(rdata) else None
    if types is None:
        return None
    salt = rdata[_NSEC3_HEAD.size : salt_end].hex() or "-"
    next_hash = b32hexencode(rdata[salt_end + 1 : end]).decode().lower().rstrip("=")
    return f"{algorithm} {flags} {iterations} {salt} {next_hash}{types}"


@lru_cache(maxsize=256)
def _types_text(bit_maps: bytes) -> str | None:
    """Return the types in *bit_maps* (RFC 4034 section 4.1.2), each preceded by a space."""
    types: list[int] = []
    at, last_window = 0, -1
    while at < len(bit_maps):
        window, size = bit_maps[at], int.from_bytes(bit_maps[at + 1 : at + 2])
        bits = bit_maps[at + 2 : at + 2 + size]
        is_whole = 0 < size == len(bits) <= _WINDOW_OCTETS_MAX
        if window <= last_window or not is_whole or not bits[-1]:
            return None
        number, end = int.from_bytes(bits), window * 256 + size * 8
        while number:
            types.append(end - number.bit_length())
            number ^= 1 << number.bit_length() - 1
        at, last_window = at + 2 + size, window
    return None if 0 in types else "".join([f" {_mnemonic(each)}" for each in types])


@lru_cache(maxsize=1024)
def _mnemonic(rrtype: int) -> str:
    return dns.rdatatype.to_text(dns.rdatatype.RdataType.make(rrtype))


@lru_cache(maxsize=256)
def _time_text(unix_s: int) -> str:
    return datetime.fromtimestamp(unix_s, UTC).strftime("%Y%m%d%H%M%S")


SIGNER_TEXTS: Final[Mapping[int, Callable[[bytes], str | None]]] = {
    RRSIG: _rrsig_text,
    NSEC: _nsec_text,
    NSEC3: _nsec3_text,
}
"""The formatting function for each type."""
