"""The key options that a user requests for a zone, and the generation of new keys."""

from collections.abc import Iterable
from dataclasses import dataclass
from random import Random
from typing import Final

from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.signing import CSK, KSK, RSA_BITS, ZSK, SigningKey, make_key
from dns_node.service.keys.zone_keys import ZoneKeys


@dataclass(frozen=True, slots=True)
class KeyOptions:
    """The keys requested for a zone: the imported keys *given* (their `role` is ignored), or new
    ones.

    An *algorithm* of 0 and an *is_separate* of None keep the current choice. *only* is KSK or ZSK
    to replace just that key. *other_key* is the DNSKEY rdata of another signer, to add or remove.
    *lifetime_s* is the lifetime to set, or 0 for an unlimited one. *denial* is ``nsec``,
    ``nsec3`` or ``opt-out``, for a zone that is not signed yet.
    """

    algorithm: int = 0
    is_separate: bool | None = None
    only: str = ""
    given: tuple[SigningKey, ...] = ()
    other_key: bytes = b""
    lifetime_s: int = 0
    denial: str = ""

    def roles(self, *, is_separate: bool) -> tuple[str, ...]:
        """Return the roles of the keys to generate. *is_separate* is the default if none was
        requested."""
        wanted = is_separate if self.is_separate is None else self.is_separate
        return (self.only,) if self.only else (KSK, ZSK) if wanted else (CSK,)

    def fits(self, keys: ZoneKeys) -> bool:
        """Return whether *keys* have the requested algorithm and KSK/ZSK split."""
        has_algorithm = self.algorithm in (0, keys.keys[-1].pair.algorithm)
        return has_algorithm and self.is_separate in (None, keys.is_separate)


ANY_KEYS: Final = KeyOptions()


def make_keys(
    algorithm: int,
    roles: Iterable[str],
    others: Iterable[bytes],
    rsa_bits: int = RSA_BITS,
    *,
    rng: Random,
) -> list[SigningKey]:
    """Return a new key for each of *roles*. Key tags serve as ids, so they are not 0, and differ
    from each other and from those of *others* (DNSKEY RDATA)."""
    tags, made = {0, *map(key_tag, others)}, []
    for role in roles:
        while (fresh := make_key(rng, algorithm, role, rsa_bits)).tag in tags:
            pass
        tags.add(fresh.tag)
        made.append(fresh)
    return made
