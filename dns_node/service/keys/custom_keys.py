"""Key sets whose operator adds, activates, publishes and deletes each key. No I/O.

A set is *custom* unless it is one CSK, or one KSK and one ZSK, all active and published. Automatic
rollovers leave a custom set alone, and the operator is responsible for waiting for caches.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from dns_node.dns.dnssec.signing import CSK, KSK, ZSK, SigningKey
from dns_node.service.keys.zone_keys import (
    ACTIVE,
    SIGNING,
    STANDBY,
    UNUSED,
    ZoneKeys,
    ZoneSigningKey,
)


def state_of(*, is_active: bool, is_published: bool) -> str:
    """Return the state of a key in a custom set."""
    if is_active:
        return ACTIVE if is_published else SIGNING
    return STANDBY if is_published else UNUSED


def with_keys(before: ZoneKeys, keys: Sequence[ZoneSigningKey]) -> ZoneKeys:
    """Return *before* with exactly *keys*, each in the role that the other keys leave to it."""
    assigned = tuple(replace(key, pair=replace(key.pair, role=_role(key, keys))) for key in keys)
    roles = sorted((key.pair.role, key.pair.is_sep) for key in assigned)
    is_standard = roles in ([(CSK, True)], [(KSK, True), (ZSK, False)])
    is_custom = not is_standard or any(key.state != ACTIVE for key in keys)
    own = {key.pair.dnskey for key in keys}
    guests = tuple(guest for guest in before.guests if guest not in own)
    return replace(before, keys=assigned, guests=guests, is_custom=is_custom)


def _role(key: ZoneSigningKey, keys: Sequence[ZoneSigningKey]) -> str:
    """Return the role of *key*. Each algorithm has to sign every RRset (RFC 4035 section 2.2), so a
    key signs everything unless an active key of the other kind has the same algorithm."""
    other_kind = key.pair.algorithm, not key.pair.is_sep
    partners = [k for k in keys if k.is_active and (k.pair.algorithm, k.pair.is_sep) == other_kind]
    if not key.pair.is_sep:
        return ZSK if partners or not key.is_active else CSK
    # Resolvers can't verify the signatures of an unpublished ZSK.
    return KSK if any(k.is_published or not key.is_published for k in partners) else CSK


def entry_keys(keys: ZoneKeys) -> list[SigningKey]:
    """Return the keys through which a DS record can make the zone valid."""
    usable = (key.pair for key in keys.keys if key.is_active and key.is_published)
    return [pair for pair in usable if pair.role != ZSK]


def begin_beside(inactive: ZoneKeys, fresh: Sequence[SigningKey]) -> ZoneKeys:
    """Return the keys of a zone that has *inactive* keys, and is now signed with the *fresh* ones.
    Keys of an algorithm that does not sign can't be published."""
    kept = [
        key if key.pair.algorithm == fresh[0].algorithm else replace(key, state=UNUSED)
        for key in inactive.keys
        if all(key.pair.dnskey != pair.dnskey for pair in fresh)
    ]
    return with_keys(inactive, [*kept, *(ZoneSigningKey(pair, ACTIVE) for pair in fresh)])
