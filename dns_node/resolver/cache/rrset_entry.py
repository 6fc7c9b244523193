"""The packed entries of the RRset cache.

The data of an entry is MessagePack: an RRset, the TTL and authority section of a negative answer,
or the errors of a resolution failure.  TTLs are those from the time of storing.  An RRset that was
expanded from a wildcard has its proofs as one more field.
"""

from enum import IntEnum
from typing import Final

import msgspec

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.negative_answers import NegativeAnswer, ResolutionFailure
from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.wire.names import labels
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.spelling import is_spelling_of

ENTRY_SIZE_OCTETS: Final = 320
"""The size of an entry without its key and data."""

RRsetKey = bytes
"""A cache key: the owner name, then the type in two octets. The key of a failure has one more octet
before the type, for the CD flag."""


class EntryKind(IntEnum):
    """The kind of data in a cache entry."""

    RRSET = 0
    NEGATIVE = 1
    FAILURE = 2


CREDIBILITIES: Final = tuple(Credibility)
_SECURITIES: Final = tuple(Security)

CREDIBILITY_BITS: Final = 0x07
SECURITY_SHIFT: Final = 3
SECURITY_BITS: Final = 0x18
SECURE: Final = Security.SECURE << SECURITY_SHIFT
KIND_SHIFT: Final = 5
KIND_BITS: Final = 0x60
NEGATIVE: Final = EntryKind.NEGATIVE << KIND_SHIFT
FAILURE: Final = EntryKind.FAILURE << KIND_SHIFT
USED: Final = 0x80

_Packed = tuple[WireName, RRset, int]


class _RRsetWithProofs(RRset, frozen=True, gc=False):
    proofs: tuple[_Packed, ...] = ()


_decode_with_proofs: Final = msgspec.msgpack.Decoder(_RRsetWithProofs).decode
_encode: Final = msgspec.msgpack.Encoder().encode
_decode_rrset: Final = msgspec.msgpack.Decoder(RRset).decode
_decode_absence: Final = msgspec.msgpack.Decoder(tuple[int, tuple[_Packed, ...]]).decode
_decode_failure: Final = msgspec.msgpack.Decoder(tuple[ExtendedError, ...]).decode


class RRsetEntry(msgspec.Struct, gc=False):
    """A cached RRset, negative answer or failure, which expires at *expires_s*.

    *state* is a bit field of credibility, security, kind and the flag USED: the entry was used
    since the eviction hand last passed.
    """

    key: RRsetKey
    packed: bytes
    expires_s: float
    state: int
    slot: int = 0
    stamp: int = 0

    @property
    def security(self) -> Security:
        """The security status."""
        return _SECURITIES[(self.state & SECURITY_BITS) >> SECURITY_SHIFT]

    @property
    def is_failure(self) -> bool:
        """Whether the entry records a resolution failure."""
        return self.state & KIND_BITS == FAILURE

    @property
    def is_secure(self) -> bool:
        """Whether the data was validated as secure by DNSSEC."""
        return self.state & SECURITY_BITS == SECURE

    @property
    def strength(self) -> int:
        """The rank of the entry for replacement. Secure entries rank highest; otherwise credibility
        decides."""
        state = self.state
        credibility = state & CREDIBILITY_BITS
        return credibility + 8 if state & SECURITY_BITS == SECURE else credibility

    @property
    def hides(self) -> bool:
        """Whether the entry is an NXDOMAIN, which hides the other entries for its name."""
        return self.key[-2:] == b"\0\0" and self.state & KIND_BITS == NEGATIVE

    @property
    def size_octets(self) -> int:
        """The size of the entry."""
        return ENTRY_SIZE_OCTETS + len(self.key) + len(self.packed)

    @property
    def owner(self) -> WireName:
        """The owner name."""
        return self.key[: -3 if self.state & KIND_BITS == FAILURE else -2]

    @property
    def rrtype(self) -> int:
        """The record type in the key; 0 for an NXDOMAIN."""
        return self.key[-2] << 8 | self.key[-1]


class FoundRRset(msgspec.Struct, frozen=True, gc=False):
    """A cache hit. The TTLs in *kept* are reduced to the time remaining.

    *is_stale*: the entry has expired, and *ttl_s* is the TTL for stale answers. *is_due*: the entry
    expires soon, so a prefetch renews it. *proofs* belong to an RRset that was expanded from a
    wildcard.
    """

    kept: OwnedRRset | NegativeAnswer
    ttl_s: int
    credibility: Credibility
    is_stale: bool = False
    is_due: bool = False
    proofs: tuple[OwnedRRset, ...] = ()


def key_of(owner: WireName, rrtype: int) -> RRsetKey:
    """Return the key of an RRset or a negative answer."""
    return owner + rrtype.to_bytes(2, "big")


def failure_key(question: Question, is_cd: bool) -> RRsetKey:
    """Return the cache key under which a failure to resolve *question* is stored."""
    return question.qname + (b"\1" if is_cd else b"\0") + question.qtype.to_bytes(2, "big")


def pack_rrset(rrset: RRset, ttl_s: int, proofs: tuple[OwnedRRset, ...] = ()) -> bytes:
    """Serialize *rrset* and its *proofs* for the cache, with the TTL *ttl_s*."""
    if rrset.ttl_s != ttl_s:
        rrset = rrset.with_ttl(ttl_s)
    if proofs:
        return _encode((*msgspec.structs.astuple(rrset), _pack_section(proofs)))
    return _encode(rrset)


def pack_negative(negative: NegativeAnswer, ttl_s: int) -> bytes:
    """Serialize a negative answer for the cache, with the TTL *ttl_s*."""
    return _encode((ttl_s, _pack_section(negative.authority)))


def unpack_authority(packed: bytes) -> tuple[OwnedRRset, ...]:
    """Return the RRsets that `pack_negative` has serialized, with their own TTLs."""
    sets = _decode_absence(packed)[1]
    return tuple(OwnedRRset(name, rrset, _SECURITIES[proven]) for name, rrset, proven in sets)


def _pack_section(section: tuple[OwnedRRset, ...]) -> list[_Packed]:
    return [(owned.owner, owned.rrset, int(owned.security)) for owned in section]


def _unpack_section(sets: tuple[_Packed, ...], ttl_s: int) -> tuple[OwnedRRset, ...]:
    return tuple(
        OwnedRRset(name, rrset.with_ttl(ttl_s), _SECURITIES[proven]) for name, rrset, proven in sets
    )


def pack_failure(errors: tuple[ExtendedError, ...]) -> bytes:
    """Serialize the extended errors of a resolution failure for the cache."""
    return _encode(errors)


def unpack_failure(question: Question, entry: RRsetEntry) -> ResolutionFailure:
    """Decode *entry* as the cached failure to resolve *question*."""
    return ResolutionFailure(question, _decode_failure(entry.packed))


def ttl_s_of(entry: RRsetEntry) -> int:
    """Return the original TTL of *entry*, a cached RRset or negative answer."""
    if entry.state & KIND_BITS:
        return _decode_absence(entry.packed)[0]
    return _decode_rrset(entry.packed).ttl_s


def unpack(
    entry: RRsetEntry, owner: WireName, left_s: int, *, is_stale: bool = False
) -> tuple[OwnedRRset | NegativeAnswer, int, int]:
    """Decode *entry*, which must not be a resolution failure. Return its RRset or negative answer
    for *owner*, the remaining TTL, and the original TTL.

    The remaining TTL is *left_s*, capped at the original TTL unless *is_stale* is set.
    """
    security = _SECURITIES[(entry.state & SECURITY_BITS) >> SECURITY_SHIFT]
    if not entry.state & KIND_BITS:
        rrset = _decode_rrset(entry.packed)
        ttl_s = rrset.ttl_s
        left_s = left_s if left_s < ttl_s or is_stale else ttl_s
        return OwnedRRset(owner, rrset.with_ttl(left_s), security), left_s, ttl_s
    ttl_s, sets = _decode_absence(entry.packed)
    left_s = left_s if left_s < ttl_s or is_stale else ttl_s
    authority = _unpack_section(sets, left_s)
    return NegativeAnswer(owner, entry.rrtype, authority, security), left_s, ttl_s


def unpack_proofs(entry: RRsetEntry, left_s: int) -> tuple[OwnedRRset, ...]:
    """Return the proofs of an RRset that was expanded from a wildcard, with the TTL *left_s*."""
    if entry.state & KIND_BITS:
        return ()
    return _unpack_section(_decode_with_proofs(entry.packed).proofs, left_s)


def check(entry: RRsetEntry) -> None:
    """Raise ValueError when *entry*, read from a file, is invalid."""
    owner, state = entry.owner, entry.state
    kept, _, ttl_s = unpack(entry, owner, 0)
    if state & CREDIBILITY_BITS >= len(CREDIBILITIES) or ttl_s <= 0 or state & ~(KIND_BITS | 0x1F):
        raise ValueError("unknown kind of entry")
    if sum(len(label) + 1 for label in labels(owner)) + 1 != len(owner):
        raise ValueError("an entry has no valid name")
    is_rrset = isinstance(kept, OwnedRRset)
    if isinstance(kept, OwnedRRset) and (
        kept.rrset.rrtype != entry.rrtype or not kept.rrset.rdatas
    ):
        raise ValueError("an entry has the wrong type")
    held = (kept, *unpack_proofs(entry, 0)) if isinstance(kept, OwnedRRset) else kept.authority
    if not all(is_spelling_of(owned.owner, owned.rrset) for owned in held):
        raise ValueError("an entry's mixed-case spellings don't match its records")
    if not is_rrset and state & KIND_BITS != NEGATIVE:
        raise ValueError("unknown kind of entry")
