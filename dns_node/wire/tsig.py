"""TSIG: signing and verifying messages with a shared secret (RFC 8945).  Callers pass the time."""

import hashlib
import hmac
import struct
from typing import Final, Protocol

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
from dns_node.wire.names import NAME_OCTETS_MAX, end_of_name, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TSIG

FUDGE_S: Final = 300
"""Maximum clock skew between the two sides (RFC 8945 section 10)."""

MAC_SIZE_OCTETS_MIN: Final = 10
SIGNATURE_OCTETS_MAX: Final = 400
"""Upper bound on the size of the TSIG records that we generate, for any key name."""

HMAC_MD5: Final = parse_name("hmac-md5.sig-alg.reg.int.")
ALGORITHMS: Final = {
    parse_name(f"hmac-{digest}."): digest
    for digest in ("sha1", "sha224", "sha256", "sha384", "sha512")
} | {HMAC_MD5: "md5"}

GSS_ALGORITHMS: Final = (parse_name("gss-tsig."), parse_name("gss.microsoft.com."))
"""The algorithm of keys that are negotiated with Kerberos (RFC 3645), and its older name."""

PEER_ERRORS: Final = {
    BADKEY: "it does not know the TSIG key, or knows it with another algorithm",
    BADSIG: "it has a different secret for the TSIG key",
    BADTIME: "its clock differs from that of this machine by minutes",
    BADTRUNC: "it rejects the TSIG signature as too short",
}
"""Explanations of the TSIG errors in another server's reply (RFC 8945 section 5.4)."""

_CLASS_AND_TTL: Final = (ANY_CLASS << 32).to_bytes(6, "big")


def parse_algorithm(text: str) -> WireName | None:
    """Return the member of `ALGORITHMS` whose short or full name is *text*, or None."""
    wanted = text.lower().removesuffix(".")
    found = (each for each in ALGORITHMS if wanted in (algorithm_text(each), name_text(each)[:-1]))
    return next(found, None)


def algorithm_text(algorithm: WireName) -> str:
    """Return *algorithm* as configuration files write it, such as ``hmac-md5``."""
    return "hmac-md5" if algorithm == HMAC_MD5 else name_text(algorithm)[:-1]


class Key(Protocol):
    """A key that signs messages: a shared secret, or a context that was negotiated with TKEY."""

    @property
    def name(self) -> WireName:
        """The owner of its TSIG records."""

    @property
    def algorithm(self) -> WireName:
        """The algorithm in its TSIG records."""

    @property
    def signature_octets(self) -> int:
        """The room that the TSIG record of a reply without an error needs."""

    def compute_mac(self, octets: bytes) -> bytes:
        """Return the MAC for *octets*."""

    def check_mac(self, octets: bytes, mac: bytes) -> bool:
        """Raise WireError unless *mac* is right for *octets*. Return False if it is truncated."""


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

    def compute_mac(self, octets: bytes) -> bytes:
        """Return the HMAC of *octets*."""
        return hmac.digest(self.secret, octets, ALGORITHMS[self.algorithm])

    def check_mac(self, octets: bytes, mac: bytes) -> bool:
        """Raise WireError unless *mac* is right for *octets*. Return False if it is truncated."""
        whole, size = self.compute_mac(octets), len(mac)
        if size > len(whole) or size < max(MAC_SIZE_OCTETS_MIN, len(whole) // 2):
            raise WireError("the MAC has the wrong size")
        if not hmac.compare_digest(whole[:size], mac):
            raise TsigError("the signature is wrong", BADSIG)
        return size == len(whole)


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

    @property
    def is_gss(self) -> bool:
        """Whether the key was negotiated with Kerberos."""
        return self.algorithm in GSS_ALGORITHMS

    @property
    def account_key(self) -> WireName | None:
        """The name of the key if it is that of an account. The client chooses the name of a
        negotiated key, so that name must select neither rights nor a view."""
        return None if self.is_gss else self.key_name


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
    key: Key,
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
    mac = key.compute_mac(_covered(octets, unsigned, earlier_mac, is_continuation))
    return append_tsig(octets, msgspec.structs.replace(unsigned, mac=mac)), mac


def check(
    octets: bytes,
    tsig: Tsig,
    key: Key | None,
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
    if key is None or key.name != tsig.key_name:
        raise TsigError("the key is not known", BADKEY)
    if key.algorithm != tsig.algorithm:
        used, own = algorithm_text(tsig.algorithm), algorithm_text(key.algorithm)
        what = f"the message is signed with {used}, but the key's algorithm is {own}"
        raise TsigError(f"{what}; choose the same algorithm on both sides", BADKEY)
    covered = _covered(
        unsigned + without_signature(octets, tsig), tsig, earlier_mac, is_continuation
    )
    is_whole = key.check_mac(covered, tsig.mac)
    # Windows allows ten hours, far longer than a repeated update is recognized.
    fudge_s = min(tsig.fudge_s, FUDGE_S) if tsig.is_gss else tsig.fudge_s
    if abs(now_s - tsig.signed_at_s) > fudge_s:
        raise TsigError("the clocks are too far apart", BADTIME)
    if not is_whole:
        raise TsigError("the signature is truncated", BADTRUNC)


def signed_form(octets: bytes, tsig: Tsig) -> bytes:
    """Return the message *octets* with only what its signature *tsig* covers. All copies of a
    signed message have the same form, even if somebody has changed their id."""
    return append_tsig(without_signature(octets, tsig), msgspec.structs.replace(tsig, mac=b""))


def without_signature(octets: bytes, tsig: Tsig) -> bytes:
    """Return the message *octets* with its original id, and without its record *tsig*."""
    records = int.from_bytes(octets[10:12], "big") - 1
    header = tsig.original_id.to_bytes(2, "big") + octets[2:10] + records.to_bytes(2, "big")
    return header + octets[12 : _signed_size_octets(octets)]


def _covered(octets: bytes, tsig: Tsig, earlier_mac: bytes, is_continuation: bool) -> bytes:
    """Return the input of the MAC: the fields listed in RFC 8945 section 4.3."""
    parts = [len(earlier_mac).to_bytes(2, "big"), earlier_mac] if earlier_mac else []
    parts.append(octets)
    if is_continuation:
        parts.append(_times(tsig))
    else:
        parts += tsig.key_name, _CLASS_AND_TTL, tsig.algorithm, _times(tsig), _error(tsig)
    return b"".join(parts)


def _times(tsig: Tsig) -> bytes:
    return tsig.signed_at_s.to_bytes(6, "big") + tsig.fudge_s.to_bytes(2, "big")


def _error(tsig: Tsig) -> bytes:
    return tsig.error.to_bytes(2, "big") + len(tsig.other).to_bytes(2, "big") + tsig.other


def _signed_size_octets(octets: bytes) -> int:
    """Return where the last record of a well-formed message begins."""
    questions, *counts = struct.unpack_from(">4H", octets, 4)
    offset = start = HEADER_SIZE_OCTETS
    for _ in range(questions):
        offset = skip_name(octets, offset) + 4
    for _ in range(sum(counts)):
        start = offset
        offset = skip_name(octets, offset) + 10
        offset += int.from_bytes(octets[offset - 2 : offset], "big")
    return start
