"""The key options that a user requests for a zone, and the generation of new keys."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from dns_node.dns.dnssec.signing import CSK, KSK, ZSK, SigningKey, make_key, name_of
from dns_node.service.signing.zone_keys import ZoneKeys


@dataclass(frozen=True, slots=True)
class KeyOptions:
    """The keys requested for a zone: the imported keys *given* (their `role` is ignored), or new
    ones.

    An *algorithm* of 0 and an *is_separate* of None keep the current choice. *only* is KSK or ZSK
    to replace just that key. *other_key* is the DNSKEY rdata of another signer, to add or remove.
    *lifetime_s* is the lifetime to set, or 0 for an unlimited one.
    """

    algorithm: int = 0
    is_separate: bool | None = None
    only: str = ""
    given: tuple[SigningKey, ...] = ()
    other_key: bytes = b""
    lifetime_s: int = 0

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


def make_keys(algorithm: int, roles: Iterable[str], others: Iterable[bytes]) -> list[SigningKey]:
    """Return a new key for each of *roles*, avoiding key tag collisions among the new keys and with
    *others* (DNSKEY RDATA)."""
    names, made = {name_of(dnskey) for dnskey in others}, []
    for role in roles:
        while (fresh := make_key(algorithm, role)).name in names:
            pass
        names.add(fresh.name)
        made.append(fresh)
    return made
