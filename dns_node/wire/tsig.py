"""TSIG: signing and verifying messages with a shared secret (RFC 8945).  Callers pass the time."""

import hashlib
import hmac
from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import (
    ANY_CLASS,
    BADKEY,
    BADSIG,
    BADTIME,
    BADTRUNC,
    HEADER_SIZE_OCTETS,
    NOERROR,
    NOTAUTH,
)
from dns_node.wire.compression import NameReader, skip_name
from dns_node.wire.names import NAME_OCTETS_MAX, end_of_name, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TSIG

FUDGE_S: Final = 300
"""Maximum clock skew between the two sides (RFC 8945 section 10)."""

MAC_SIZE_OCTETS_MIN: Final = 10
SIGNATURE_OCTETS_MAX: Final = 400
"""Upper bound on the size of the TSIG records that we generate, for any key name."""

ALGORITHMS: Final = {
    parse_name(f"hmac-{digest}."): digest
    for digest in ("sha1", "sha224", "sha256", "sha384", "sha512")
}

PEER_ERRORS: Final = {
    BADKEY: "it does not know the TSIG key, or knows it with another algorithm",
    BADSIG: "it has a different secret for the TSIG key",
    BADTIME: "its clock differs from that of this machine by minutes",
    BADTRUNC: "it rejects the TSIG signature as too short",
}
"""Explanations of the TSIG errors in another server's reply (RFC 8945 section 5.4)."""

_CLASS_AND_TTL: Final = (ANY_CLASS << 32).to_bytes(6, "big")


class TsigKey(msgspec.Struct, frozen=True):
    """A shared secret.  *algorithm* is one of `ALGORITHMS`."""

    name: WireName
    algorithm: WireName
    secret: bytes

    @property
    def signature_octets(self) -> int:
        """The size of the TSIG record that `sign` adds to a message without an error."""
        mac = bytes(hashlib.new(ALGORITHMS[self.algorithm]).digest_size)
        return len(compose_tsig(Tsig(self.name, self.algorithm, 0, 0, mac, 0)))


class Tsig(msgspec.Struct, frozen=True, gc=False):
    """The fields of a TSIG record (RFC 8945 section 4.2).  *error* is 0, BADSIG, BADKEY, BADTIME or
    BADTRUNC.  With BADTIME, *other* is the server's time."""

    key_name: WireName
    algorithm: WireName
    signed_at_s: int
    fudge_s: int
    mac: bytes
    original_id: int
    error: int = NOERROR
    other: bytes = b""


class TsigError(WireError):
    """TSIG verification failed.  *error* is the code for the reply's TSIG record; the reply's rcode
    is NOTAUTH."""

    def __init__(self, what: str, error: int):
        super().__init__(what, NOTAUTH)
        self.error = error


def parse_tsig(key_name: WireName, rdata: bytes) -> Tsig:
    """Parse the *rdata* of a TSIG record whose owner is *key_name*. Raises WireError if it is
    malformed."""
    at = end_of_name(rdata)
    sized = at + 10
    mac_end = sized + int.from_bytes(rdata[at + 8 : sized], "big")
    other = mac_end + 6
    if not at or other + int.from_bytes(rdata[other - 2 : other], "big") != len(rdata):
        raise WireError("the TSIG record is malformed")
    return Tsig(
        key_name,
        rdata[:at].lower(),
        int.from_bytes(rdata[at : at + 6], "big"),
        int.from_bytes(rdata[at + 6 : at + 8], "big"),
        rdata[sized:mac_end],
        int.from_bytes(rdata[mac_end : mac_end + 2], "big"),
        int.from_bytes(rdata[mac_end + 2 : mac_end + 4], "big"),
        rdata[other:],
    )


def find_tsig(octets: bytes) -> Tsig:
    """Return the TSIG record at the end of the message *octets*, whose records must all be
    complete.  Raises WireError if the TSIG record is malformed."""
    try:
        key_name, at = NameReader(octets, NAME_OCTETS_MAX).read_name(_signed_size_octets(octets))
    except IndexError:
        raise WireError("the name of the TSIG key is malformed") from None
    if octets[at + 2 : at + 8] != _CLASS_AND_TTL:
        raise WireError("TSIG needs class ANY and TTL 0 (RFC 8945 section 4.2)")
    return parse_tsig(key_name.lower(), octets[at + 10 :])


def append_tsig(octets: bytes, tsig: Tsig) -> bytes:
    """Return the message *octets* with the record *tsig* at its end."""
    records = int.from_bytes(octets[10:12], "big") + 1
    return octets[:10] + records.to_bytes(2, "big") + octets[12:] + compose_tsig(tsig)


def compose_tsig(tsig: Tsig) -> bytes:
    """Return the TSIG record; no name in it is compressed."""
    rdata = b"".join(
        (
            tsig.algorithm,
            _times(tsig),
            len(tsig.mac).to_bytes(2, "big"),
            tsig.mac,
            tsig.original_id.to_bytes(2, "big"),
            _error(tsig),
        )
    )
    fixed = TSIG << 64 | ANY_CLASS << 48 | len(rdata)
    return tsig.key_name + fixed.to_bytes(10, "big") + rdata


def sign(
    octets: bytes,
    key: TsigKey,
    now_s: int,
    *,
    earlier_mac: bytes = b"",
    is_continuation: bool = False,
    error: int = NOERROR,
    other: bytes = b"",
) -> tuple[bytes, bytes]:
    """Return the message *octets* with a TSIG record appended, and its MAC.

    For a reply, *earlier_mac* is the MAC of the request.  For the second and later messages of a
    transfer (*is_continuation*), it is the MAC of the previous message (RFC 8945 section 5.3.1).
    """
    message_id = int.from_bytes(octets[:2], "big")
    unsigned = Tsig(key.name, key.algorithm, now_s, FUDGE_S, b"", message_id, error, other)
    mac = _mac(octets, unsigned, key, earlier_mac, is_continuation)
    return append_tsig(octets, msgspec.structs.replace(unsigned, mac=mac)), mac


def check(
    octets: bytes,
    tsig: Tsig,
    key: TsigKey | None,
    now_s: int,
    *,
    earlier_mac: bytes = b"",
    is_continuation: bool = False,
    unsigned: bytes = b"",
) -> None:
    """Verify the signature *tsig* of the message *octets* with *key*; raises TsigError on failure.

    Key, MAC, time and truncation are checked in the order of RFC 8945 section 5.2.  *earlier_mac*
    and *is_continuation* are as in `sign`.  *unsigned* holds the messages of a transfer that
    arrived without TSIG since the last signed one.
    """
    if key is None or (key.name, key.algorithm) != (tsig.key_name, tsig.algorithm):
        raise TsigError("the key is not known", BADKEY)
    signed = octets[: _signed_size_octets(octets)]
    records = int.from_bytes(octets[10:12], "big") - 1
    original = tsig.original_id.to_bytes(2, "big")
    signed = original + signed[2:10] + records.to_bytes(2, "big") + signed[12:]
    mac = _mac(unsigned + signed, tsig, key, earlier_mac, is_continuation)
    size = len(tsig.mac)
    if size > len(mac) or size < max(MAC_SIZE_OCTETS_MIN, len(mac) // 2):
        raise WireError("the MAC has the wrong size")
    if not hmac.compare_digest(mac[:size], tsig.mac):
        raise TsigError("the signature is wrong", BADSIG)
    if abs(now_s - tsig.signed_at_s) > tsig.fudge_s:
        raise TsigError("the clocks are too far apart", BADTIME)
    if size < len(mac):
        raise TsigError("the signature is truncated", BADTRUNC)


def _mac(
    octets: bytes, tsig: Tsig, key: TsigKey, earlier_mac: bytes, is_continuation: bool
) -> bytes:
    """Return the MAC over the fields listed in RFC 8945 section 4.3."""
    parts = [len(earlier_mac).to_bytes(2, "big"), earlier_mac] if earlier_mac else []
    parts.append(octets)
    if is_continuation:
        parts.append(_times(tsig))
    else:
        parts += tsig.key_name, _CLASS_AND_TTL, tsig.algorithm, _times(tsig), _error(tsig)
    digest = getattr(hashlib, ALGORITHMS[key.algorithm])
    return hmac.new(key.secret, b"".join(parts), digest).digest()


def _times(tsig: Tsig) -> bytes:
    return tsig.signed_at_s.to_bytes(6, "big") + tsig.fudge_s.to_bytes(2, "big")


def _error(tsig: Tsig) -> bytes:
    return tsig.error.to_bytes(2, "big") + len(tsig.other).to_bytes(2, "big") + tsig.other


def _signed_size_octets(octets: bytes) -> int:
    """Return where the last record of a well-formed message begins."""
    questions, *counts = (int.from_bytes(octets[at : at + 2], "big") for at in (4, 6, 8, 10))
    offset = start = HEADER_SIZE_OCTETS
    for _ in range(questions):
        offset = skip_name(octets, offset) + 4
    for _ in range(sum(counts)):
        start = offset
        offset = skip_name(octets, offset) + 10
        offset += int.from_bytes(octets[offset - 2 : offset], "big")
    return start
