"""The forward side: which names have an address, and whether a PTR record may point to them."""

from collections.abc import Collection, Iterator
from functools import lru_cache
from ipaddress import ip_address
from typing import Final

from dns_node.config.reverse_records import REVERSE_RECORDS, read_followed_zones
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.zone.differences import merge, merge_all
from dns_node.dns.zone.node_row import parse_owner_key, parse_rdatas
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.reverse.obstacles import Obstacle
from dns_node.features.reverse.store_after import StoreAfter
from dns_node.wire.names import ancestors, is_wildcard
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, NS, A

SEARCHED_MAX: Final = 16
"""Up to this many addresses are searched for in the encoded rows, which is faster than decoding."""
ROWS_PER_ZONE: Final = 20
"""Opening a zone takes about as long as searching this many rows."""
_TYPES: Final = {4: A, 16: AAAA}
"""The record types of addresses, by their size in octets."""
_BASE: Final = ""


def addresses_in(layers: dict[str, Node]) -> set[bytes]:
    """Return the addresses in any of the nodes that `Hosts.layers` returned."""
    rrsets = (node[t] for node in layers.values() for t in (A, AAAA) if t in node)
    return {rdata for rrset in rrsets for rdata in rrset.rdatas if len(rdata) in _TYPES}


@lru_cache(maxsize=4)
def audiences(visibility: ZoneVisibility) -> dict[WireName, list[tuple[str, ...]]]:
    """Return the views of each private zone, each after its outer views. Nothing else in `views`
    matters for PTR records."""
    return {
        apex: sorted(_layers_of(visibility, view) for view in visibility.views_listing(apex))
        for apex in visibility.private
    }


def _layers_of(visibility: ZoneVisibility, view: str) -> tuple[str, ...]:
    return *visibility.nesting.get(view, ()), view


class Hosts:
    """The address records of the followed *zones* in *store*, including those of their views."""

    def __init__(self, store: StoreAfter, visibility: ZoneVisibility):
        self._store, self._visibility = store, visibility
        self.zones = read_followed_zones(store.setting(REVERSE_RECORDS.name))

    def zone_ids(self, apex: WireName) -> dict[str, int]:
        """Return the ids of the rows of a zone ('') and of its overlays; none if it is absent."""
        header = self._store.peek_zone(apex)
        return {_BASE: header.zone_id, **self._store.overlays(apex, header)} if header else {}

    def layers(self, apex: WireName, name: WireName) -> dict[str, Node]:
        """Return the nodes at *name* in the zone ('') and in those overlays that have one."""
        ids = self.zone_ids(apex).items() if self._store.zone(apex) else ()
        return {layer: node for layer, each in ids if (node := self._store.node(each, name))}

    def has_more_rows(self, limit: int) -> bool:
        """Return whether a search takes longer than reading *limit* rows."""
        if (limit := limit - ROWS_PER_ZONE * len(self.zones)) < 0:
            return True
        headers = filter(None, map(self._store.peek_zone, self.zones))
        return sum(h.names + sum(each.edited.names for each in h.overlays) for h in headers) > limit

    def zone_of(self, name: WireName) -> WireName | None:
        """Return the closest followed zone at or above *name*."""
        return next((each for each in ancestors(name) if each in self.zones), None)

    def hiding_views(self, name: WireName, address: bytes, reverse_apex: WireName) -> set[str]:
        """Return the views that see the reverse zone, but from which the records with the *address*
        of *name* are hidden."""
        found, rrtype = set(), _TYPES[len(address)]
        zones = [apex for apex in ancestors(name) if apex in self.zones]
        if all(len(self.zone_ids(apex)) <= 1 for apex in zones):
            return set()
        for apex in zones:
            layers = self.layers(apex, name)
            base = layers.pop(_BASE, {})
            if rrtype not in base or address not in base[rrtype].rdatas:
                continue
            for view, own in layers.items():
                if {rrtype, CNAME}.isdisjoint(merge(base, own)):
                    found.add(view)
            if all(self._visibility.is_visible(apex, v) for v in self._audience(reverse_apex)):
                break  # This zone answers for the name, whatever the zones above it hide.
        return {view for view in found if self._visibility.is_visible(reverse_apex, view)}

    def search(self, wanted: Collection[bytes] | None = None) -> Iterator[tuple[bytes, WireName]]:
        """Yield (address, name) for the *wanted* addresses, or for all, in all followed zones."""
        for apex in self.zones:
            yield from self.search_zone(apex, wanted)

    def search_zone(
        self, apex: WireName, wanted: Collection[bytes] | None = None
    ) -> Iterator[tuple[bytes, WireName]]:
        """Like `search`, for one zone. A pair may be yielded several times."""
        for zone_id in self.zone_ids(apex).values():
            for rows in self._store.rows(zone_id):
                if wanted is not None and len(wanted) <= SEARCHED_MAX:
                    rows = [row for address in wanted for row in rows if address in row[1]]
                for key, row in rows:
                    for rrtype, rdata in parse_rdatas(row):
                        if _TYPES.get(len(rdata)) == rrtype and (wanted is None or rdata in wanted):
                            yield rdata, parse_owner_key(key[4:])

    def check(
        self, name: WireName, address: bytes, reverse_apex: WireName | None
    ) -> int | Obstacle:
        """Return the TTL for a PTR record from *address* to *name* in the zone at *reverse_apex*,
        or why there may be none. Without a reverse zone, only the name is checked."""
        found: int | Obstacle = Obstacle.GONE
        for apex in ancestors(name):
            header = self._store.zone(apex) if apex in self.zones else None
            if header and address in addresses_in(layers := self.layers(apex, name)):
                obstacle = self._check_name(apex, header, name, address, layers, reverse_apex)
                found = obstacle or self._public_ttl_s(apex, address, layers, reverse_apex)
                if isinstance(found, int):
                    break
        return found

    def _check_name(
        self, apex: WireName, header: ZoneHeader, name: WireName, address: bytes,
        layers: dict[str, Node], reverse_apex: WireName | None,
    ) -> Obstacle | None:  # fmt: skip
        networks = self.zones[apex]
        if networks and not any(ip_address(address) in each for each in networks):
            return Obstacle.OTHER_NETWORK
        if is_wildcard(name):
            return Obstacle.WILDCARD
        if POOLS in layers:
            return Obstacle.POOL
        if ALIAS in layers.get(_BASE, {}):
            return Obstacle.ALIAS
        for above in ancestors(name):
            if above == apex:
                break
            is_zone = self._store.zone(above) and any(
                self._visibility.is_visible(above, view) for view in self._audience(reverse_apex)
            )
            if is_zone or NS in self._store.node(header.zone_id, above):
                return Obstacle.OTHER_ZONE
        return None

    def _audience(self, reverse_apex: WireName | None) -> list[str]:
        """Return the views that see the reverse zone; `PUBLIC` stands for all clients."""
        if reverse_apex is None or self._visibility.is_visible(reverse_apex):
            return [PUBLIC]
        return self._visibility.views_listing(reverse_apex)

    def _public_ttl_s(
        self, apex: WireName, address: bytes, layers: dict[str, Node], reverse_apex: WireName | None
    ) -> int | Obstacle:
        """Return the TTL of the address record, if all who see the reverse zone may see it."""
        if reverse_apex is None:
            return 0
        base, ttls_s = layers.get(_BASE, {}), []
        for view in self._audience(reverse_apex):
            own = (layers.get(each, {}) for each in _layers_of(self._visibility, view))
            node = base if view == PUBLIC else merge_all(base, own)
            rrset = node.get(_TYPES[len(address)])
            if not (self._visibility.is_visible(apex, view) and rrset and address in rrset.rdatas):
                return Obstacle.PRIVATE
            ttls_s.append(rrset.ttl_s)
        return min(ttls_s) if ttls_s else Obstacle.PRIVATE
