"""The TKEY record, with which a client negotiates a TSIG key (RFC 2930 section 2)."""

import struct
from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import WireName

GSS_NEGOTIATION: Final = 3
KEY_DELETION: Final = 5
"""The modes of section 2.5 that RFC 3645 uses."""

BADMODE: Final = 19
BADNAME: Final = 20
BADALG: Final = 21
"""The errors that only TKEY has (section 2.6)."""

_FIXED: Final = struct.Struct(">IIHHH")


class Tkey(msgspec.Struct, frozen=True):
    """The data of a TKEY record. The times are Unix times modulo 2**32. In a GSS-API negotiation,
    *key_data* is the token."""

    algorithm: WireName
    inception_s: int
    expiration_s: int
    mode: int
    error: int = 0
    key_data: bytes = b""


def parse_tkey(rdata: bytes) -> Tkey:
    """Parse *rdata*, and ignore its field Other Data. Raises WireError if it is malformed."""
    at = end_of_name(rdata)
    start = at + _FIXED.size
    if at and start <= len(rdata):
        inception_s, expiration_s, mode, error, size_octets = _FIXED.unpack_from(rdata, at)
        end = start + size_octets
        if end + 2 + int.from_bytes(rdata[end : end + 2], "big") == len(rdata):
            algorithm = rdata[:at].lower()
            return Tkey(algorithm, inception_s, expiration_s, mode, error, rdata[start:end])
    raise WireError("the TKEY record is malformed")


def compose_tkey(tkey: Tkey) -> bytes:
    """Return the RDATA of *tkey*."""
    times = tkey.inception_s % 2**32, tkey.expiration_s % 2**32
    fixed = _FIXED.pack(*times, tkey.mode, tkey.error, len(tkey.key_data))
    return tkey.algorithm + fixed + tkey.key_data + bytes(2)
