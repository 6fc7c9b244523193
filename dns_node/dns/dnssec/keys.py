"""Public keys of zones, and signature verification.

The algorithms that validators must implement are supported (RFC 9904): RSA with SHA-256 and
SHA-512, ECDSA with P-256 and P-384, Ed25519 and Ed448.  RSA and DSA with SHA-1 are used only if
enabled (RFC 9905 section 2), for example in tests with old signatures.
"""

import hashlib
from collections.abc import Callable
from typing import Final

import msgspec
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import (
    decode_dss_signature,
    encode_dss_signature,
)

from dns_node.dns.dnssec.records import REVOKED, ZONE_KEY, DsRecord, key_tag
from dns_node.wire.dnssec_codes import (
    ALGORITHMS,
    DIGEST_TYPES,
    DSA,
    DSA_NSEC3,
    ED448,
    P384,
    RSASHA1,
    RSASHA1_NSEC3,
    RSASHA512,
    SHA1_ALGORITHMS,
    SHA256,
    SHA384,
)
from dns_node.wire.dnssec_codes import ED25519 as ED25519
from dns_node.wire.dnssec_codes import P256 as P256
from dns_node.wire.dnssec_codes import RSASHA256 as RSASHA256
from dns_node.wire.dnssec_codes import SHA1 as SHA1
from dns_node.wire.rrset import WireName

DIGESTS: Final = {SHA1: hashlib.sha1, SHA256: hashlib.sha256, SHA384: hashlib.sha384}

RSA_BITS_MAX: Final = 4096
"""Longer moduli are invalid (RFC 3110 section 2), and slow to use."""

RSA_EXPONENT_BITS_MAX: Final = 35
"""Maximum size of an RSA exponent.  Real ones have 17 bits; long ones make verifying as slow as
signing."""

CACHED_SIGNATURES_MAX: Final = 16
"""Number of verified signatures cached per key."""

Check = Callable[[bytes, bytes], None]
"""Verifies (signature, data); raises InvalidSignature or ValueError on failure."""

RSA_HASHES: Final = {
    RSASHA1: hashes.SHA1(),
    RSASHA1_NSEC3: hashes.SHA1(),
    RSASHA256: hashes.SHA256(),
    RSASHA512: hashes.SHA512(),
}


class ZoneKey:
    """A DNSKEY record of a zone; its public key is loaded when first needed."""

    __slots__ = (
        "_check",
        "_verified",
        "_is_loaded",
        "algorithm",
        "flags",
        "protocol",
        "rdata",
        "tag",
    )

    def __init__(self, rdata: bytes):
        self.rdata = rdata
        self.flags = rdata[0] << 8 | rdata[1] if len(rdata) > 4 else 0
        self.protocol = rdata[2] if len(rdata) > 4 else 0
        self.algorithm = rdata[3] if len(rdata) > 4 else 0
        self.tag = key_tag(rdata)
        self._check: Check | None = None
        self._is_loaded = False
        self._verified: dict[bytes, None] = {}

    @property
    def may_sign(self) -> bool:
        """Whether the key's flags and protocol allow it to sign the zone (RFC 4034 section 2.1, RFC
        5011)."""
        return self.flags & ZONE_KEY != 0 and self.protocol == 3 and not self.is_revoked

    @property
    def is_revoked(self) -> bool:
        """Whether the key has the REVOKE flag (RFC 5011)."""
        return self.flags & REVOKED != 0

    @property
    def is_usable(self) -> bool:
        """Whether the record contains a valid public key of a supported algorithm."""
        if not self._is_loaded:
            self._is_loaded = True
            try:
                self._check = _load(self.algorithm, self.rdata[4:])
            except ValueError, IndexError, OverflowError, UnsupportedAlgorithm:
                self._check = None
        return self._check is not None

    def verifies_signature(self, signature: bytes, data: bytes) -> bool:
        """Return whether *signature* over *data* was made with this key."""
        if not self.is_usable:
            return False
        assert self._check is not None
        try:
            self._check(signature, data)
        except InvalidSignature, ValueError, OverflowError, UnsupportedAlgorithm:
            return False
        return True

    def checks(self, signature: bytes, data: bytes) -> bool:
        """Return whether *signature* over *data* is valid for this key, and cache it if so."""
        if not self.verifies_signature(signature, data):
            return False
        while len(self._verified) >= CACHED_SIGNATURES_MAX:
            del self._verified[next(iter(self._verified))]
        self._verified[hashlib.sha256(signature + data).digest()] = None
        return True

    def remembers(self, signature: bytes, data: bytes) -> bool:
        """Return whether *signature* is in the cache of verified ones.  This saves work for the
        zone's SOA, which every negative answer repeats."""
        return bool(self._verified) and hashlib.sha256(signature + data).digest() in self._verified

    def matches(self, owner: WireName, ds: DsRecord) -> bool:
        """Return whether *ds* at *owner* is the digest of this key."""
        if self.tag != ds.tag or self.algorithm != ds.algorithm:
            return False
        hasher = DIGESTS.get(ds.digest_type)
        return hasher is not None and hasher(owner + self.rdata).digest() == ds.digest


def digest_of(owner: WireName, rdata: bytes) -> DsRecord:
    """Return the DS record, with SHA-256, for a DNSKEY at *owner*."""
    digest = hashlib.sha256(owner + rdata).digest()
    return DsRecord(key_tag(rdata), rdata[3], SHA256, digest)


def _load(algorithm: int, octets: bytes) -> Check | None:
    if algorithm in RSA_HASHES:
        return _load_rsa(octets, RSA_HASHES[algorithm])
    if algorithm == P256:
        return _load_ecdsa(octets, 32, ec.SECP256R1(), hashes.SHA256())
    if algorithm == P384:
        return _load_ecdsa(octets, 48, ec.SECP384R1(), hashes.SHA384())
    if algorithm == ED25519:
        return ed25519.Ed25519PublicKey.from_public_bytes(octets).verify
    if algorithm == ED448:
        return ed448.Ed448PublicKey.from_public_bytes(octets).verify
    if algorithm in (DSA, DSA_NSEC3):
        return _load_dsa(octets)
    return None


def _load_dsa(octets: bytes) -> Check | None:
    """Load a key (RFC 2536 section 2): T, Q of 20 octets, then P, G and Y of 64 + 8 T each.

    Old zones have shorter keys than the library accepts, so the check is implemented here.
    """
    size = 64 + 8 * octets[0]
    if octets[0] > 8 or len(octets) != 21 + 3 * size:
        return None
    q = int.from_bytes(octets[1:21], "big")
    p, g, y = (int.from_bytes(octets[at : at + size], "big") for at in range(21, len(octets), size))
    if not 1 < q < p or not 1 < g < p or not 1 < y < p:
        return None

    def check(signature: bytes, data: bytes) -> None:
        if len(signature) == 41:
            r, s = (int.from_bytes(signature[at : at + 20], "big") for at in (1, 21))
        else:
            r, s = decode_dss_signature(signature)
        if not 0 < r < q or not 0 < s < q:
            raise InvalidSignature
        inverse = pow(s, -1, q)
        digest = int.from_bytes(hashlib.sha1(data, usedforsecurity=False).digest(), "big")
        made = pow(g, digest * inverse % q, p) * pow(y, r * inverse % q, p) % p % q
        if made != r:
            raise InvalidSignature

    return check


def _load_rsa(octets: bytes, hasher: hashes.HashAlgorithm) -> Check | None:
    size, start = octets[0], 1
    if size == 0:
        size, start = octets[1] << 8 | octets[2], 3
    exponent = int.from_bytes(octets[start : start + size], "big")
    modulus = int.from_bytes(octets[start + size :], "big")
    if (
        len(octets) <= start + size
        or modulus.bit_length() > RSA_BITS_MAX
        or exponent.bit_length() > RSA_EXPONENT_BITS_MAX
    ):
        return None
    key = rsa.RSAPublicNumbers(exponent, modulus).public_key()
    scheme = padding.PKCS1v15()

    def check(signature: bytes, data: bytes) -> None:
        key.verify(signature, data, scheme, hasher)

    return check


def _load_ecdsa(
    octets: bytes, size: int, curve: ec.EllipticCurve, hasher: hashes.HashAlgorithm
) -> Check | None:
    if len(octets) != 2 * size:
        return None
    key = ec.EllipticCurvePublicKey.from_encoded_point(curve, b"\4" + octets)
    scheme = ec.ECDSA(hasher)

    def check(signature: bytes, data: bytes) -> None:
        if len(signature) != 2 * size:
            raise InvalidSignature
        r = int.from_bytes(signature[:size], "big")
        s = int.from_bytes(signature[size:], "big")
        key.verify(encode_dss_signature(r, s), data, scheme)

    return check


class Algorithms(msgspec.Struct, frozen=True):
    """The supported algorithms and digest types; a zone without any of them is insecure (RFC 4035
    section 5.2).  SHA-1 is among the digests: validators still have to support it (RFC 9904)."""

    signing: frozenset[int] = ALGORITHMS
    digests: frozenset[int] = DIGEST_TYPES

    @classmethod
    def chosen(cls, accepts_sha1: bool) -> Algorithms:
        """Return the supported algorithms, including the SHA-1 signature algorithms if
        *accepts_sha1*."""
        return cls(ALGORITHMS | SHA1_ALGORITHMS) if accepts_sha1 else cls()
