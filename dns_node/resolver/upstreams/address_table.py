"""The addresses of name servers, by name and address family, with their expiry times.

Delegations refer to name servers by name, so all zones of a hoster use the same entries. The
entries are plain values. The native core has a class with the same interface.
"""

import ipaddress
from collections import OrderedDict
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.question import ALLOCATION_OCTETS
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

_ENTRY_OCTETS: Final = 256
_decode: Final = msgspec.msgpack.Decoder(tuple[tuple[bytes, ...], float, int]).decode


class Addresses(msgspec.Struct, frozen=True, gc=False):
    """The usable addresses of a name server; none if it has none or the lookup failed. *is_glue*:
    they come from a referral, and the name's own zone may have newer ones."""

    rdatas: tuple[bytes, ...]
    expires_s: float
    is_glue: bool = False


@lru_cache(maxsize=1024)
def address_text(octets: bytes) -> str:
    """Return the text of an address of 4 or 16 octets."""
    return str(ipaddress.ip_address(octets))


def shared_expiry_s(packed: bytes) -> float:
    """Return the expiry time of addresses in the shared table."""
    return _decode(packed)[1]


_Entry = dict[int, Addresses]


class AddressTable:
    """The table of one resolver, in front of *shared*, the table of all workers. The name that was
    used least recently is evicted first."""

    def __init__(
        self,
        size_octets_max: int,
        shared: SharedTable | None = None,
        invalidations: Invalidations | None = None,
    ):
        self._shared = shared
        self._invalidations = invalidations or Invalidations()
        self._stamps: dict[WireName, int] = {}
        self._entries: OrderedDict[WireName, _Entry] = OrderedDict()
        self._size_octets = 0
        self._size_octets_max = size_octets_max

    def find(self, name: WireName, now_s: float) -> dict[int, Addresses]:
        """Return the unexpired addresses of *name* by type, A before AAAA."""
        self._remove_withdrawn(name)
        if self._shared is not None:
            self._read_shared(self._shared, name, now_s)
        entry = self._entries.get(name)
        if entry is None:
            return {}
        self._entries.move_to_end(name)
        return {rrtype: found for rrtype, found in entry.items() if found.expires_s > now_s}

    def put(self, name: WireName, rrtype: int, addresses: Addresses) -> None:
        """Store the result of a lookup of type A or AAAA."""
        self._remove_withdrawn(name)
        if self._shared is not None:
            fields = addresses.rdatas, float(addresses.expires_s), int(addresses.is_glue)
            self._shared.put(key_of(name, rrtype), msgspec.msgpack.encode(fields))
        self._store(name, self._take(name) | {rrtype: addresses})

    def _read_shared(self, shared: SharedTable, name: WireName, now_s: float) -> None:
        """Copy the addresses of *name* that only other workers have."""
        for rrtype in (A, AAAA):
            own = self._entries.get(name, {}).get(rrtype)
            if own is not None and own.expires_s > now_s:
                continue
            if packed := shared.get(key_of(name, rrtype)):
                rdatas, expires_s, is_glue = _decode(packed)
                if expires_s > now_s:
                    found = Addresses(rdatas, expires_s, bool(is_glue))
                    self._store(name, self._take(name) | {rrtype: found})

    def _remove_withdrawn(self, name: WireName) -> None:
        stamp = self._stamps.get(name)
        if stamp is not None and not self._invalidations.is_valid(stamp, Table.ADDRESS, name):
            self._take(name)

    def _take(self, name: WireName) -> _Entry:
        entry = self._entries.pop(name, None)
        if entry is None:
            return {}
        del self._stamps[name]
        self._size_octets -= _size_octets(name, entry)
        return entry

    def _store(self, name: WireName, entry: _Entry) -> None:
        self._entries[name] = dict(sorted(entry.items()))
        self._stamps[name] = self._invalidations.stamp
        self._size_octets += _size_octets(name, entry)
        while self._size_octets > self._size_octets_max:
            self._take(next(iter(self._entries)))


def _size_octets(name: WireName, entry: _Entry) -> int:
    addresses = sum(len(found.rdatas) for found in entry.values())
    return _ENTRY_OCTETS + len(name) + addresses * ALLOCATION_OCTETS
