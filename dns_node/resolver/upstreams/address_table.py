"""The addresses of name servers, by name and address family, with their expiry times.

Delegations refer to name servers by name, so all zones of a hoster use the same entries. The
entries are plain values. The native core has a class with the same interface.
"""

import ipaddress
from collections import OrderedDict
from typing import Final

import msgspec

from dns_node.resolver.question import ALLOCATION_OCTETS
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName

UNDER_WAY_S: Final = 2.0
"""Time after its last query for which a lookup counts as under way. So a lookup that is abandoned
needs no cleanup."""

_ENTRY_OCTETS: Final = 256


class Addresses(msgspec.Struct, frozen=True, gc=False):
    """The usable addresses of a name server; none if it has none or the lookup failed. *is_glue*:
    they come from a referral, and the name's own zone may have newer ones."""

    rdatas: tuple[bytes, ...]
    expires_s: float
    is_glue: bool = False


def address_text(octets: bytes) -> str:
    """Return the text of an address of 4 or 16 octets."""
    return str(ipaddress.ip_address(octets))


class _Entry(msgspec.Struct, gc=False):
    by_type: dict[int, Addresses] = {}
    asked: bytes = b""
    asked_until_s: float = 0.0


class AddressTable:
    """The table of one resolver. The name that was used least recently is evicted first."""

    def __init__(self, size_octets_max: int):
        self._entries: OrderedDict[WireName, _Entry] = OrderedDict()
        self._size_octets = 0
        self._size_octets_max = size_octets_max

    def find(self, name: WireName, now_s: float) -> dict[int, Addresses]:
        """Return the unexpired addresses of *name* by type, A before AAAA."""
        entry = self._entries.get(name)
        if entry is None:
            return {}
        self._entries.move_to_end(name)
        by_type = sorted(entry.by_type.items())
        return {rrtype: found for rrtype, found in by_type if found.expires_s > now_s}

    def put(self, name: WireName, rrtype: int, addresses: Addresses) -> None:
        """Store the result of a lookup of type A or AAAA, which has ended."""
        entry = self._take(name)
        entry.by_type[rrtype] = addresses
        entry.asked_until_s = 0.0
        self._store(name, entry)

    def note_asking(self, name: WireName, address: bytes, now_s: float) -> None:
        """Record that a lookup of *name* is asking the server at *address*."""
        entry = self._take(name)
        entry.asked = address
        entry.asked_until_s = now_s + UNDER_WAY_S
        self._store(name, entry)

    def asked(self, name: WireName, now_s: float) -> bytes | None:
        """Return the address that a lookup of *name* is asking, or None if none is under way."""
        entry = self._entries.get(name)
        return entry.asked if entry is not None and entry.asked_until_s > now_s else None

    def flush(self, apex: WireName) -> None:
        """Remove the names at and below *apex*."""
        for name in [name for name in self._entries if is_subdomain(name, apex)]:
            self._take(name)

    def _take(self, name: WireName) -> _Entry:
        entry = self._entries.pop(name, None)
        if entry is None:
            return _Entry()
        self._size_octets -= _size_octets(name, entry)
        return entry

    def _store(self, name: WireName, entry: _Entry) -> None:
        self._entries[name] = entry
        self._size_octets += _size_octets(name, entry)
        while self._size_octets > self._size_octets_max:
            self._take(next(iter(self._entries)))


def _size_octets(name: WireName, entry: _Entry) -> int:
    addresses = sum(len(found.rdatas) for found in entry.by_type.values())
    return _ENTRY_OCTETS + len(name) + addresses * ALLOCATION_OCTETS
