"""A worker's index of the domain sets, which Python and the native core share.

It has 12 octets for each domain, whatever its length: the CRC-32 of its wire form, 6 octets of its
SHA-256 digest, and the number of its set. The entries are sorted, and numbers are big-endian. The
core computes the slower digest only for a name whose CRC is in the index.
"""

import zlib
from bisect import bisect_left
from collections.abc import Container, Iterable
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Final

from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName

ENTRY_OCTETS: Final = 12


def compose_entries(domains: Iterable[tuple[WireName, int]]) -> bytes:
    """Return the sorted entries for *domains*, each of which has the number of its set."""
    return b"".join(sorted(_fingerprint(name) + number.to_bytes(2) for name, number in domains))


def _fingerprint(name: WireName) -> bytes:
    return zlib.crc32(name).to_bytes(4) + sha256(name).digest()[:6]


@dataclass(frozen=True, slots=True)
class DomainSets:
    """The *entries* of all sets, and the *keys* of their routes by number (`config.route_names`).
    *version* is a digest of the contents, and is the same on all nodes."""

    version: bytes = b""
    entries: bytes = field(default=b"", compare=False, repr=False)
    keys: tuple[WireName, ...] = field(default=(), compare=False)

    def set_of(self, name: WireName) -> WireName | None:
        """Return the key of the set that has exactly *name*, or None."""
        if not self.entries or name == ROOT:
            return None
        wanted = _fingerprint(name)
        at = self.offset_of(wanted)
        if not self.entries.startswith(wanted, at):
            return None
        return self.keys[int.from_bytes(self.entries[at + len(wanted) : at + ENTRY_OCTETS])]

    def offset_of(self, start: bytes) -> int:
        """Return the offset of the first entry that does not sort before *start*."""
        entries = self.entries
        offsets = range(0, len(entries), ENTRY_OCTETS)
        index = bisect_left(offsets, start, key=lambda at: entries[at : at + ENTRY_OCTETS])
        return index * ENTRY_OCTETS

    def route_of(self, name: WireName, routes: Container[WireName]) -> WireName | None:
        """Return the key among *routes* for exactly *name*: its own, or else that of its set."""
        if name in routes:
            return name
        key = self.set_of(name)
        return key if key is not None and key in routes else None


NO_SETS: Final = DomainSets()


@dataclass(frozen=True, slots=True)
class RoutedDomains:
    """The domains of the routes with the *keys*, including those in *sets*."""

    keys: frozenset[WireName]
    sets: DomainSets = NO_SETS

    def __bool__(self) -> bool:
        return bool(self.keys)

    def __contains__(self, name: object) -> bool:
        return isinstance(name, bytes) and self.sets.route_of(name, self.keys) is not None

    def covers(self, name: WireName, within: WireName = ROOT) -> bool:
        """Return whether one of the domains is at or above *name*, but not above *within*."""
        return any(each in self for each in ancestors(name) if len(each) >= len(within))
