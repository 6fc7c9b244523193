"""Read pools from the store, and determine whether a pool can work at a given name."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, islice
from typing import Final

import msgspec

from dns_node.dns.answer.visibility import PUBLIC, effective_visibility
from dns_node.dns.zone.node_row import parse_node
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.pool import Pool, parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.pools.addresses import ViewNodes, addresses_at, view_of
from dns_node.store import layout
from dns_node.store.history import ZoneDiff, ZoneOutline, parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot, compose_u64
from dns_node.wire.names import ROOT, ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ALIAS, CNAME, DNAME, NS

QUICK_ZONES: Final = 500
"""Number of zones that can be searched for pools in under a millisecond."""
REVISIONS_MAX: Final = 5000
"""If the index is more than this many revisions behind the store, it is rebuilt from all zones
instead of being updated from the history."""
ROWS_AT_ONCE: Final = 16
_WITHOUT_CHECK: Final = b'"check":null'
"""Occurs in the JSON of a pool without a check, and can't occur inside a JSON string."""


@dataclass(frozen=True, slots=True)
class StoredPool:
    """The *pool* at *owner* in the zone at *apex*, and the *rrset* that stores it.  *node* has the
    base zone's records at that name.  *obstacle* says why the pool's addresses can't be published
    ('' if they can)."""

    apex: WireName
    owner: WireName
    pool: Pool
    rrset: RRset
    node: Node
    obstacle: str
    view_nodes: ViewNodes = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The pool's fully qualified domain name."""
        return name_text(self.owner)

    @property
    def answered(self) -> tuple[str, ...]:
        """The addresses currently served: all in the base zone, plus the members published in
        views."""
        in_views = (
            address
            for name, node in self.view_nodes.items()
            for address in addresses_at(node)
            if view_of(self.pool, address) == name
        )
        return tuple(dict.fromkeys((*addresses_at(self.node), *in_views)))


def read_view_nodes(snapshot: ZoneSnapshot, header: ZoneHeader, owner: WireName) -> ViewNodes:
    """Return the view-specific records at *owner* in the zone with *header*, by view name."""
    overlays = (each for each in header.overlays if each.name != POOLS)
    nodes = ((each.name, snapshot.node(each.zone_id, owner)) for each in overlays)
    return {name: dict(node) for name, node in nodes if node}


def find_hiding_zone(snapshot: StoreSnapshot, apex: WireName, owner: WireName) -> WireName | None:
    """Return the apex of a child zone that answers for *owner* instead of the zone at *apex*, for
    every client that can see *apex*.  None if there is no such zone."""
    closest = snapshot.enclosing_zone(owner)
    if closest is None or closest[0] == apex:
        return None
    visibility = effective_visibility(snapshot)
    for name in visibility.views_listing(apex) or [PUBLIC]:
        seen = visibility.zones_for(snapshot, name).enclosing_zone(owner)
        if seen is not None and seen[0] == apex:
            return None
    return closest[0]


def find_obstacle(
    snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader, owner: WireName
) -> str:
    """Return a sentence that says why a pool can't publish addresses at *owner* in the zone at
    *apex*, or '' if it can."""
    name, node = name_text(owner), snapshot.node(header.zone_id, owner) or {}
    if is_secondary(header):
        return f"{name_text(apex)} is a secondary zone, which only its primary server can change."
    if CNAME in node:
        return f"{name} has a CNAME record, which must stand alone (RFC 1034 section 3.6.2)."
    if ALIAS in node:
        return f"{name} has an ALIAS record, which determines its addresses."
    if (closest := find_hiding_zone(snapshot, apex, owner)) is not None:
        return f"{name} belongs to the zone {name_text(closest)}, not to {name_text(apex)}"
    above = owner
    while header.cuts or header.dnames:
        there = snapshot.node(header.zone_id, above) or {}
        if NS in there and above != apex:
            return f"{name_text(above)} is delegated, so other servers answer for {name}"
        if DNAME in there and above != owner:
            return f"{name} lies below the DNAME at {name_text(above)} (RFC 6672 section 2.4)."
        if above == apex:
            break
        above = parent(above)
    return ""


def _read(
    snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader, owner: WireName, row: Node | None,
    before: StoredPool | None = None,
) -> StoredPool | None:  # fmt: skip
    """Return the pool in *row*, reusing the parsed pool from *before* if the stored RRset is
    unchanged."""
    if not row or POOL not in row:
        return None
    pool = before.pool if before and before.rrset == row[POOL] else parse_pool(row[POOL])
    if pool is None:
        return None
    node = dict(snapshot.node(header.zone_id, owner) or {})
    obstacle, in_views = (
        find_obstacle(snapshot, apex, header, owner),
        read_view_nodes(snapshot, header, owner),
    )
    return StoredPool(apex, owner, pool, row[POOL], node, obstacle, in_views)


def find_pool(snapshot: StoreSnapshot, owner: WireName) -> StoredPool | None:
    """Return the pool at *owner*, or None if there is none. A pool is found even if a child zone
    now answers for its name."""
    found = snapshot.enclosing_zone(owner)
    while found is not None:
        apex, header = found
        overlay = header.overlay(POOLS)
        if overlay and (
            stored := _read(snapshot, apex, header, owner, snapshot.node(overlay.zone_id, owner))
        ):
            return stored
        found = None if apex == ROOT else snapshot.enclosing_zone(parent(apex))
    return None


def pools_of_zone(snapshot: StoreSnapshot, apex: WireName) -> list[StoredPool]:
    """Return the pools of the zone at *apex*, in canonical order."""
    header = snapshot.zone(apex)
    overlay = header and header.overlay(POOLS)
    if header is None or overlay is None:
        return []
    found = (
        _read(snapshot, apex, header, owner, row) for owner, row in snapshot.walk(overlay.zone_id)
    )
    return [each for each in found if each is not None]


def _with_pools(rows: Iterable[tuple[bytes, bytes]]) -> Iterator[WireName]:
    # Searching the raw header for the overlay name is much faster than parsing it.
    mark = POOLS.encode()
    return (layout.parse_zone_key(key) for key, value in rows if mark in value)


def all_pools(snapshot: LmdbSnapshot) -> list[StoredPool]:
    """Return the pools of all zones. This scans every zone, so it can be slow."""
    apexes = list(_with_pools(snapshot.rows_of("zones")))
    return [each for apex in apexes for each in pools_of_zone(snapshot, apex)]


def checked_pools(snapshot: LmdbSnapshot) -> Iterator[tuple[WireName, Pool]]:
    """Yield (apex, pool) for each pool that has a health check.

    The store has no index of these pools, so this scans the rows of all zones and pools, but parses
    only the matching ones.
    """
    for apex in list(_with_pools(snapshot.rows_of("zones"))):
        header = snapshot.zone(apex)
        overlay = header and header.overlay(POOLS)
        for rows in snapshot.stored_rows(overlay.zone_id, ROWS_AT_ONCE) if overlay else ():
            for row in [row for _, row in rows if row.rfind(_WITHOUT_CHECK) < 0]:
                with suppress(msgspec.MsgspecError, UnicodeError):
                    pool = msgspec.json.decode(parse_node(row)[POOL].rdatas[0], type=Pool)
                    yield from [(apex, pool)] if pool.check else ()


class PoolIndex:
    """An in-memory index of the store's pools, updated by `follow`. The tuple *pools* and its items
    are replaced only when they change, so callers can compare them by identity."""

    def __init__(self) -> None:
        self.pools: tuple[StoredPool, ...] = ()
        self._zones: dict[WireName, dict[WireName, StoredPool]] = {}
        """The pools by apex and owner."""
        self._origins: dict[WireName, str] = {}
        self._revision = -1
        self._private: frozenset[WireName] = frozenset()

    def try_fast_update(self, snapshot: LmdbSnapshot) -> bool:
        """Fast path of `follow` for changes that can't affect pools, and for a small store without
        pools. Return whether the index is now up to date."""
        is_watched = self._zones.__contains__ if self._zones else None
        if snapshot.last_change(is_watched) <= self._revision <= snapshot.revision():
            self._revision = snapshot.revision()
            return True
        if self._zones:
            return False
        rows = list(islice(snapshot.rows_of("zones"), QUICK_ZONES))
        if len(rows) == QUICK_ZONES or any(_with_pools(rows)):
            return False
        self._revision = snapshot.revision()
        return True

    def follow(self, snapshot: LmdbSnapshot) -> None:
        """Update the index with the changes since the last call."""
        private = effective_visibility(snapshot).private
        changed = self._find_changed(snapshot) if private == self._private else None
        self._private = private
        if changed is None:
            changed = dict.fromkeys([*_with_pools(snapshot.rows_of("zones")), *self._zones])
        has_changed = [self._read_again(snapshot, apex, owners) for apex, owners in changed.items()]
        if any(has_changed):
            zones = (self._zones[apex].values() for apex in sorted(self._zones))
            self.pools = tuple(chain.from_iterable(zones))
        self._revision = snapshot.revision()

    def _read_again(
        self, snapshot: LmdbSnapshot, apex: WireName, owners: set[WireName] | None
    ) -> bool:
        """Read the pools at *owners* (None: at all names) in the zone at *apex*; return whether
        any of them has changed."""
        header, known = snapshot.zone(apex), self._zones.get(apex, {})
        overlay = header and header.overlay(POOLS)
        if header is None or overlay is None:
            self._origins.pop(apex, None)
            return bool(self._zones.pop(apex, None))
        if owners is None or header.origin != self._origins.get(apex):
            owners = {*known, *(owner for owner, _ in snapshot.walk(overlay.zone_id))}
        self._zones[apex], self._origins[apex], has_changed = known, header.origin, False
        for owner in sorted(owners):
            before = known.get(owner)
            stored = _read(
                snapshot, apex, header, owner, snapshot.node(overlay.zone_id, owner), before
            )
            if stored != before:
                has_changed = True
                if stored is None:
                    del known[owner]
                else:
                    known[owner] = stored
        return has_changed

    def _find_changed(self, snapshot: LmdbSnapshot) -> dict[WireName, set[WireName] | None] | None:
        """Return the names whose pools may have changed, by apex (None: any name of the zone);
        None if the history can't tell."""
        missed = snapshot.revision() - self._revision
        if self._revision < 0 or not 0 <= missed <= REVISIONS_MAX:
            return None
        if snapshot.meta().history_horizon > self._revision + 1:
            return None
        found: dict[WireName, set[WireName] | None] = {}
        for _, value in snapshot.rows_of("history", compose_u64(self._revision + 1)):
            if not any(self._may_matter(snapshot, zone) for zone in parse_outline(value).zones):
                continue
            if (row := parse_history(value)).is_expired:
                return None
            for zone in row.zones:
                for apex, owners in self._find_affected(zone):
                    so_far = found.setdefault(apex, set())
                    if owners is None:
                        found[apex] = None
                    elif so_far is not None:
                        so_far.update(owners)
        return found

    def _may_matter(self, snapshot: LmdbSnapshot, zone: ZoneOutline) -> bool:
        if zone.apex in self._zones or min(zone.serial_before, zone.serial_after) < 0:
            return True
        header = snapshot.zone(zone.apex)
        return header is not None and header.overlay(POOLS) is not None

    def _find_affected(self, zone: ZoneDiff) -> Iterator[tuple[WireName, list[WireName] | None]]:
        """Yield (apex, owner names) for the pools that the zone change *zone* may affect. None
        instead of the names means all pools of that zone."""
        if zone.zone_id_before != zone.zone_id_after:
            yield zone.apex, None
            # Creating or deleting a zone can hide or expose pools of an unchanged parent zone.
            for apex in self._zones.keys() & set(ancestors(zone.apex)):
                yield apex, [name for name in self._zones[apex] if is_subdomain(name, zone.apex)]
            return
        edited = (each for overlay in zone.overlays for each in overlay.edited)
        yield zone.apex, [each.owner for each in (*zone.diff, *edited)]
        cuts = {each.owner for each in zone.diff if each.rrtype in (NS, DNAME)}
        if cuts:
            known = self._zones.get(zone.apex, ())
            yield zone.apex, [owner for owner in known if not cuts.isdisjoint(ancestors(owner))]
