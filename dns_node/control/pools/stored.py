"""The pools that a store has, and where one can't stand.  Pure."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Final

from dns_node.control.pools.addresses import addresses_at
from dns_node.dns.wire.names import ROOT, name_text, parent
from dns_node.dns.wire.rrset import Node, RRset, WireName
from dns_node.dns.wire.rrtypes import ALIAS, CNAME, DNAME, NS
from dns_node.dns.zone.copied import is_copied
from dns_node.dns.zone.pool import Pool, parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.view import View, ZoneHeader
from dns_node.store import layout
from dns_node.store.history import parse_outline
from dns_node.store.lmdb_view import LmdbView
from dns_node.store.rows import compose_u64

QUICK_ZONES: Final = 500
"""Searching so many zones for pools takes less than a millisecond."""
REVISIONS_MAX: Final = 5000
"""After more changes than this, all zones are searched again."""


@dataclass(frozen=True, slots=True)
class StoredPool:
    """The *pool* at *owner* in the zone at *apex*, and the *rrset* that stores it.  *node* is what
    the zone has there, and *obstacle* why the pool can't have its addresses ('': it can)."""

    apex: WireName
    owner: WireName
    pool: Pool
    rrset: RRset
    node: Node
    obstacle: str

    @property
    def name(self) -> str:
        """The name, with the final dot."""
        return name_text(self.owner)

    @property
    def answered(self) -> tuple[str, ...]:
        """The addresses that the zone has at the name."""
        return addresses_at(self.node)


def find_obstacle(view: View, apex: WireName, header: ZoneHeader, owner: WireName) -> str:
    """Return why addresses at *owner* in the zone at *apex* can't be those of a pool, a sentence;
    '' if they can."""
    name, node = name_text(owner), view.node(header.zone_id, owner) or {}
    if is_copied(header.origin):
        return f"{name_text(apex)} is copied from another server, which alone changes it."
    if CNAME in node:
        return f"{name} has a CNAME record, which must stand alone (RFC 1034 section 3.6.2)."
    if ALIAS in node:
        return f"{name} has an ALIAS record, which decides on its addresses."
    closest = view.enclosing_zone(owner)
    if closest is not None and closest[0] != apex:
        return f"{name} belongs to the zone {name_text(closest[0])}, not to {name_text(apex)}"
    above = owner
    while header.cuts or header.dnames:
        there = view.node(header.zone_id, above) or {}
        if NS in there and above != apex:
            return f"{name_text(above)} is delegated, so other servers answer for {name}"
        if DNAME in there and above != owner:
            return f"{name} lies below the DNAME at {name_text(above)} (RFC 6672 section 2.4)."
        if above == apex:
            break
        above = parent(above)
    return ""


def _read(
    view: View, apex: WireName, header: ZoneHeader, owner: WireName, row: Node | None
) -> StoredPool | None:
    pool = parse_pool(row.get(POOL)) if row else None
    if not row or pool is None:
        return None
    node = dict(view.node(header.zone_id, owner) or {})
    return StoredPool(apex, owner, pool, row[POOL], node, find_obstacle(view, apex, header, owner))


def find_pool(view: View, owner: WireName) -> StoredPool | None:
    """Return the pool at *owner*, even if a zone below its own hides it; None if there is none."""
    found = view.enclosing_zone(owner)
    while found is not None:
        apex, header = found
        layer = header.layer(POOLS)
        if layer and (stored := _read(view, apex, header, owner, view.node(layer.zone_id, owner))):
            return stored
        found = None if apex == ROOT else view.enclosing_zone(parent(apex))
    return None


def pools_of_zone(view: View, apex: WireName) -> list[StoredPool]:
    """Return the pools of the zone at *apex*, in canonical order."""
    header = view.zone(apex)
    layer = header and header.layer(POOLS)
    if header is None or layer is None:
        return []
    found = (_read(view, apex, header, owner, row) for owner, row in view.walk(layer.zone_id))
    return [each for each in found if each is not None]


def _with_pools(rows: Iterable[tuple[bytes, bytes]]) -> Iterator[WireName]:
    # Parsing each header takes much longer than looking for the name of the layer in it.
    mark = POOLS.encode()
    return (layout.parse_zone_key(key) for key, value in rows if mark in value)


def all_pools(view: LmdbView) -> list[StoredPool]:
    """Return the pools of all zones.  It takes long if there are many zones."""
    apexes = list(_with_pools(view.rows_of("zones")))
    return [each for apex in apexes for each in pools_of_zone(view, apex)]


class PoolIndex:
    """The *pools* of a store, as of the last call of `follow`; the tuple is replaced whenever
    something about them changes."""

    def __init__(self) -> None:
        self.pools: tuple[StoredPool, ...] = ()
        self._zones: dict[WireName, tuple[ZoneHeader | None, list[StoredPool]]] = {}
        self._revision = -1

    def follow_quickly(self, view: LmdbView) -> bool:
        """Do what `follow` does if that takes next to no time; return whether it is done."""
        if view.revision() == self._revision:
            return True
        if self._zones:
            return False
        rows = list(islice(view.rows_of("zones"), QUICK_ZONES))
        if len(rows) == QUICK_ZONES or any(_with_pools(rows)):
            return False
        self._revision = view.revision()
        return True

    def follow(self, view: LmdbView) -> None:
        """Take in the changes since the last call."""
        changed = self._find_changed(view)
        apexes = set(_with_pools(view.rows_of("zones")) if changed is None else changed)
        # A zone that comes or goes may hide pools of the zone above, which itself stays the same.
        is_reshaped = changed is None or any(changed.values())
        zones = {}
        for apex in sorted({*apexes, *self._zones}):
            header, known = view.zone(apex), self._zones.get(apex)
            if known and known[0] == header and not is_reshaped:
                zones[apex] = known
            elif pools := pools_of_zone(view, apex):
                zones[apex] = header, pools
        pools_now = tuple(each for _, found in zones.values() for each in found)
        if pools_now != self.pools:
            self.pools = pools_now
        self._zones, self._revision = zones, view.revision()

    def _find_changed(self, view: LmdbView) -> dict[WireName, bool] | None:
        """Return the zones that have changed, and whether each has come or gone; None if the
        history can't tell."""
        missed = view.revision() - self._revision
        if self._revision < 0 or not 0 <= missed <= REVISIONS_MAX:
            return None
        if view.meta().history_horizon > self._revision + 1:
            return None
        found: dict[WireName, bool] = {}
        for _, value in view.rows_of("history", compose_u64(self._revision + 1)):
            for zone in parse_outline(value).zones:
                is_new = min(zone.serial_before, zone.serial_after) < 0
                found[zone.apex] = found.get(zone.apex, False) or is_new
        return found
