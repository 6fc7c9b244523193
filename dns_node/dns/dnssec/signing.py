"""Signing keys and RRSIG generation (RFC 4034 section 3).  Callers pass the time."""

import hashlib
import struct
from collections.abc import Callable, Iterable
from functools import lru_cache, partial
from random import Random
from typing import Any, Final

import msgspec
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_der_private_key,
)

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.dns.dnssec.keys import RSA_BITS_MAX, RSA_HASHES, ZoneKey
from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.validity import Lifetime, SigningTime
from dns_node.wire.codes import IN
from dns_node.wire.dnssec_codes import (
    ED448,
    ED25519,
    P256,
    P384,
    RSASHA1,
    RSASHA1_NSEC3,
    RSASHA256,
    RSASHA512,
)
from dns_node.wire.names import is_wildcard, labels, name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY

ALGORITHMS: Final = {
    "ECDSAP256SHA256": P256,
    "ED25519": ED25519,
    "RSASHA256": RSASHA256,
    "ECDSAP384SHA384": P384,
    "ED448": ED448,
    "RSASHA512": RSASHA512,
}
"""The algorithms that zones can be signed with, by their mnemonics (RFC 9904)."""
IMPORTED_ALGORITHMS: Final = ALGORITHMS | {"RSASHA1": RSASHA1, "NSEC3RSASHA1": RSASHA1_NSEC3}
"""The algorithms of keys that can be taken over.  SHA-1 is deprecated (RFC 9905), but a zone that
uses it needs its old key until an algorithm rollover has ended."""
_CURVES: Final = {P256: ec.SECP256R1(), P384: ec.SECP384R1()}
_ECDSA: Final = {P256: ec.ECDSA(hashes.SHA256()), P384: ec.ECDSA(hashes.SHA384())}

CSK, KSK, ZSK = "csk", "ksk", "zsk"
"""Key roles (RFC 9499 section 10): a CSK signs everything, a KSK the key RRsets, a ZSK the rest."""
FLAGS: Final = {CSK: 257, KSK: 257, ZSK: 256}
"""DNSKEY flags by role: Zone Key, plus Secure Entry Point for keys that a DS record points to."""
KEY_RRTYPES: Final = frozenset((DNSKEY, CDNSKEY, CDS))
"""The types that a KSK signs.  CDNSKEY and CDS must be signed by a key that has a DS record (RFC
7344 section 4.1)."""
RSA_BITS: Final = 2048
EXPONENT: Final = 65_537
ED25519_OCTETS, ED448_OCTETS = 32, 57
ECDSA_CHECKED_EVERY: Final = 64
"""Interval at which new ECDSA signatures are verified, starting with each key's first.  Sampling is
enough to detect a wrong key, and verifying takes twice as long as signing.  RSA and EdDSA
signatures are all verified, because a faulty one can reveal the private key."""


class SigningKey(msgspec.Struct, frozen=True):
    """A key pair: *dnskey* is the rdata of the DNSKEY record, *private* is PKCS #8 (DER), and
    *role* is `CSK`, `KSK` or `ZSK`."""

    dnskey: bytes
    private: bytes
    role: str = CSK

    @property
    def name(self) -> bytes:
        """The algorithm and key tag that identify the key in an RRSIG (see `name_of`)."""
        return name_of(self.dnskey)

    @property
    def algorithm(self) -> int:
        """The DNSSEC algorithm number."""
        return self.dnskey[3]

    @property
    def tag(self) -> int:
        """The key tag (RFC 4034 appendix B)."""
        return key_tag(self.dnskey)

    @property
    def is_sep(self) -> bool:
        """Whether the key has the Secure Entry Point flag."""
        return bool(self.dnskey[1] & 1)

    @property
    def is_deprecated(self) -> bool:
        """Whether the key's algorithm is one that no new key may have."""
        return self.algorithm not in ALGORITHMS.values()

    def signs(self, rrtype: int, *, is_apex: bool = True) -> bool:
        """Return whether the key's role is to sign *rrtype*.  A KSK signs nothing below the
        apex."""
        return self.role == CSK or (is_apex and rrtype in KEY_RRTYPES) == (self.role == KSK)


def name_of(dnskey: bytes) -> bytes:
    """Return the algorithm and key tag by which an RRSIG identifies the key with rdata *dnskey*.
    The result is not necessarily unique."""
    return dnskey[3:4] + key_tag(dnskey).to_bytes(2, "big")


def signer_of(signature: bytes) -> bytes:
    """Return the `name_of` the key that has made the RRSIG record with the rdata *signature*."""
    return signature[2:3] + signature[16:18]


class BadSignatureError(DnsNodeError):
    """A new signature does not verify with the published key, so nothing was signed."""


def make_key(rng: Random, algorithm: int, role: str = CSK, rsa_bits: int = RSA_BITS) -> SigningKey:
    """Return a new random key of *algorithm*, one of `ALGORITHMS`."""
    assert algorithm in ALGORITHMS.values()
    if algorithm in _CURVES:
        curve = _CURVES[algorithm]
        return pair_of(ec.derive_private_key(rng.randrange(1, curve.group_order), curve), role)
    if algorithm == ED448:
        return pair_of(ed448.Ed448PrivateKey.from_private_bytes(rng.randbytes(ED448_OCTETS)), role)
    if algorithm == ED25519:
        secret = rng.randbytes(ED25519_OCTETS)
        return pair_of(ed25519.Ed25519PrivateKey.from_private_bytes(secret), role)
    return pair_of(rsa.generate_private_key(EXPONENT, rsa_bits), role, rsa_algorithm=algorithm)


def read_key(algorithm: int, secret: bytes) -> SigningKey:
    """Load a key pair of *algorithm* from the private key *secret*.

    *secret* is PKCS #8 (DER) or, for elliptic curves, the raw octets of BIND's ``PrivateKey``
    field.  Raises ValueError for anything else.
    """
    key: Any
    if algorithm in _CURVES and len(secret) <= _CURVES[algorithm].key_size // 8:
        key = ec.derive_private_key(int.from_bytes(secret, "big"), _CURVES[algorithm])
    elif algorithm == ED448 and len(secret) == ED448_OCTETS:
        key = ed448.Ed448PrivateKey.from_private_bytes(secret)
    elif algorithm == ED25519 and len(secret) == ED25519_OCTETS:
        key = ed25519.Ed25519PrivateKey.from_private_bytes(secret)
    else:
        key = load_der_private_key(secret, None)
    pair = pair_of(key, rsa_algorithm=algorithm if algorithm in RSA_HASHES else RSASHA256)
    if pair.algorithm != algorithm:
        raise ValueError("the key uses a different algorithm")
    return pair


def as_published(pair: SigningKey, published: Iterable[bytes]) -> SigningKey:
    """Return the RSA key *pair* with the algorithm that it has among the DNSKEY rdatas *published*,
    because a PEM file does not name the hash function.  Other keys are returned unchanged."""
    algorithms = {dnskey[3] for dnskey in published if dnskey[4:] == pair.dnskey[4:]}
    algorithms.intersection_update(RSA_HASHES)
    if pair.algorithm not in RSA_HASHES or pair.algorithm in algorithms or not algorithms:
        return pair
    dnskey = pair.dnskey[:3] + bytes((min(algorithms),)) + pair.dnskey[4:]
    return msgspec.structs.replace(pair, dnskey=dnskey)


def pair_of(key: Any, role: str = CSK, *, rsa_algorithm: int = RSASHA256) -> SigningKey:
    """Build a `SigningKey` from the private *key*; raises ValueError if its type is unsupported."""
    by_curve = {curve.name: number for number, curve in _CURVES.items()}
    if isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in by_curve:
        algorithm = by_curve[key.curve.name]
        public = key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)[1:]
    elif isinstance(key, ed25519.Ed25519PrivateKey | ed448.Ed448PrivateKey):
        algorithm = ED448 if isinstance(key, ed448.Ed448PrivateKey) else ED25519
        public = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    elif isinstance(key, rsa.RSAPrivateKey) and key.key_size <= RSA_BITS_MAX:
        algorithm, numbers = rsa_algorithm, key.public_key().public_numbers()
        exponent, modulus = _octets(numbers.e), _octets(numbers.n)
        public = bytes((len(exponent),)) + exponent + modulus  # RFC 3110 section 2.
    else:
        raise ValueError("this key type or size is not supported for signing")
    octets = key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption())
    head = FLAGS[role].to_bytes(2, "big") + bytes((3, algorithm))
    return SigningKey(head + public, octets, role)


def _octets(number: int) -> bytes:
    return number.to_bytes((number.bit_length() + 7) // 8, "big")


class Signer:
    """Signs RRsets of the zone at *apex*, using each of *keys* for the types that its role covers.

    Signatures are made at the time *now*, for *lifetime*, with a jitter derived from the owner
    name.  With *verifies_existing*, existing signatures are verified before they are reused,
    because they may come from another signer.  With *is_afresh*, none are reused.
    """

    def __init__(
        self,
        apex: WireName,
        keys: Iterable[SigningKey],
        now: SigningTime,
        lifetime: Lifetime,
        *,
        verifies_existing: bool = False,
        is_afresh: bool = False,
    ):
        self.apex, self._now, self._lifetime = apex, now, lifetime
        self._is_afresh = is_afresh
        self._keys = list(map(load_key, keys))
        names = {key.name for key in self._keys}
        self._verifies_existing = verifies_existing or len(names) < len(self._keys)

    def sign(self, owner: WireName, rrset: RRset, known: tuple[bytes, ...]) -> tuple[bytes, ...]:
        """Return the RRSIG rdatas for *rrset* at *owner*, one per applicable key.

        Existing signatures in *known* are reused until they are due for renewal.  Raises
        BadSignatureError if a new signature does not verify.
        """
        is_apex, rrtype = owner == self.apex, rrset.rrtype
        known = () if self._is_afresh else known
        found = []
        for key in self._keys:
            if key.pair.signs(rrtype, is_apex=is_apex):
                kept = self._find(key, owner, rrset, known) if known else None
                found.append(kept or self._make(key, owner, rrset))
        return tuple(sorted(found))

    def _find(
        self, key: LoadedKey, owner: WireName, rrset: RRset, known: tuple[bytes, ...]
    ) -> bytes | None:
        """Return the signature in *known* that *key* made, unless it is due for renewal."""
        for rdata in known:
            if signer_of(rdata) != key.name or self._lifetime.is_due(rdata, self._now):
                continue
            if not self._verifies_existing:
                return rdata
            end = _HEAD.size + len(self.apex)
            if key.public.verifies_signature(rdata[end:], _signed(rdata[:end], owner, rrset)):
                return rdata
        return None

    def _make(self, key: LoadedKey, owner: WireName, rrset: RRset) -> bytes:
        label_count, spread = _describe_owner(owner)
        period = self._lifetime.period(self._now, spread).compose()
        head = _HEAD.pack(
            rrset.rrtype, key.public.algorithm, label_count, rrset.ttl_s, period, key.public.tag
        )
        head += self.apex
        return head + key.sign(self.apex, _signed(head, owner, rrset))


@lru_cache(maxsize=16)
def _describe_owner(owner: WireName) -> tuple[int, int]:
    """Return the RRSIG Labels value for *owner*, and a hash of the name for expiration jitter."""
    spread = int.from_bytes(hashlib.sha256(owner).digest()[:4], "big")
    return len(labels(owner)) - is_wildcard(owner), spread


def keyless_signer(apex: WireName) -> Signer:
    """Return a signer without keys, to find out what would be signed in the zone at *apex*."""
    return Signer(apex, (), SigningTime.at(0), Lifetime(0, 0))


_HEAD: Final = struct.Struct("!HBBI8sH")
"""The fixed RRSIG fields that precede the signer's name."""


def _signed(head: bytes, owner: WireName, rrset: RRset) -> bytes:
    """Return what a signature covers (RFC 4034 section 3.1.8.1)."""
    start = owner + (rrset.rrtype << 48 | IN << 32 | rrset.ttl_s).to_bytes(8, "big")
    parts = [head]
    for rdata in rrset.rdatas:
        parts += (start, len(rdata).to_bytes(2, "big"), rdata)
    return b"".join(parts)


def verifies(key: ZoneKey, apex: WireName, rrset: RRset, owner: WireName = b"") -> bool:
    """Return whether *key* has made one of the signatures of *rrset*, which is at *owner* or else
    at the *apex* of its zone."""
    end = _HEAD.size + len(apex)
    return any(
        key.verifies_signature(rdata[end:], _signed(rdata[:end], owner or apex, rrset))
        for rdata in rrset.signatures
        if signer_of(rdata) == name_of(key.rdata)
    )


class LoadedKey:
    """A key pair that is ready for use, by any thread."""

    def __init__(self, pair: SigningKey):
        self.pair, self.name = pair, pair.name
        self._make = _signing_function(load_der_private_key(pair.private, None), pair.algorithm)
        self.public = ZoneKey(pair.dnskey)
        self._is_usable = self.public.is_usable  # This loads it, before threads share it.
        self._unchecked_left = 0

    def sign(self, apex: WireName, data: bytes) -> bytes:
        """Return the signature of *data* for the zone at *apex*.

        Raises BadSignatureError if the signature does not verify with the published key, so that a
        wrong private key is detected before resolvers see its signatures.
        """
        signature = self._make(data)
        if self._unchecked_left > 0:
            self._unchecked_left -= 1
        elif not self._is_usable or not self.public.verifies_signature(signature, data):
            raise BadSignatureError(
                f"{name_text(apex)} can't be signed: the private key does not match its DNSKEY "
                f"record with the tag {self.public.tag}. Nothing was changed."
            )
        elif self.public.algorithm in _CURVES:
            self._unchecked_left = ECDSA_CHECKED_EVERY - 1
        return signature


def _signing_function(key: Any, algorithm: int) -> Callable[[bytes], bytes]:
    """Return the function that signs with the private *key*."""
    if isinstance(key, ed25519.Ed25519PrivateKey | ed448.Ed448PrivateKey):
        return key.sign
    if isinstance(key, rsa.RSAPrivateKey):
        # If the DNSKEY is not an RSA key, `LoadedKey.sign` reports the mismatch.
        digest = RSA_HASHES.get(algorithm, hashes.SHA256())
        return partial(key.sign, padding=padding.PKCS1v15(), algorithm=digest)
    curve = P384 if isinstance(key.curve, ec.SECP384R1) else P256
    return partial(_sign_with_ecdsa, key, _ECDSA[curve], key.curve.key_size // 8)


def _sign_with_ecdsa(
    key: ec.EllipticCurvePrivateKey, scheme: ec.ECDSA, size_octets: int, data: bytes
) -> bytes:
    r, s = decode_dss_signature(key.sign(data, scheme))
    return r.to_bytes(size_octets, "big") + s.to_bytes(size_octets, "big")


load_key: Final = lru_cache(maxsize=256)(LoadedKey)
"""Cached `LoadedKey` constructor.  Loading validates the private key, which for RSA takes as long
as fifty signatures."""


def check_keys(apex: WireName, keys: Iterable[SigningKey]) -> None:
    """Raise BadSignatureError if the private part of one of *keys* does not match its DNSKEY."""
    for key in keys:
        load_key(key).sign(apex, apex)


def compose_types(types: set[int]) -> bytes:
    """Return the type bit maps of *types* (RFC 4034 section 4.1.2)."""
    return _compose_types(frozenset(types))


@lru_cache(maxsize=256)
def _compose_types(types: frozenset[int]) -> bytes:
    windows: dict[int, bytearray] = {}
    for rrtype in sorted(types):
        octets = windows.setdefault(rrtype >> 8, bytearray())
        at = (rrtype & 0xFF) >> 3
        octets.extend(bytes(at + 1 - len(octets)) if len(octets) <= at else b"")
        octets[at] |= 0x80 >> (rrtype & 7)
    return b"".join(bytes((window, len(octets))) + octets for window, octets in windows.items())
