"""Finds the records and names that a change makes unreachable for queries.

The search starts from the change's history row, so it works the same for every interface and its
cost is proportional to the size of the change.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, islice, takewhile
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schema import Settings
from dns_node.dns.answer.closest_zone import closer_route
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.find import names_below
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.service.known_views import find_visibility, view_overlays
from dns_node.service.reports.consequences import (
    Hiding,
    NamesBelowHidden,
    Obstacle,
    RecordsUnanswered,
    RouteShadowed,
    WildcardHidden,
)
from dns_node.service.requests.request import Options
from dns_node.service.requests.routed_names import (
    ROUTES,
    closest_route,
    is_reverse_address,
    new_set_domains,
    read_routes,
    with_set_domains,
)
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ROOT, is_subdomain, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, DS, NS, A

NAMES_MAX: Final = 20_000
"""Maximum number of stored names that are examined for one change."""
WARNINGS_MAX: Final = 20
QUICK_RECORDS_MAX: Final = 8
"""Maximum size of a deleted zone for `is_quick`, such as one that has lost its last record."""

_NOT_DATA: Final = OF_SIGNER | {HIDDEN}
_ADDRESSED: Final = frozenset({A, AAAA, CNAME, ALIAS})

_Records = Iterable[tuple[WireName, RRset]]


def is_harmless(snapshot: LmdbSnapshot, row: HistoryRow, routed: frozenset[WireName]) -> bool:
    """Return whether a cheap check proves that the change in *row* only edits records and hides
    nothing, as is true of nearly all changes. *routed* are the domains that any view forwards."""
    for zone in row.zones:
        if zone.overlays or zone.zone_id_before != zone.zone_id_after:
            return False
        for each in zone.diff:
            if each.after is None:
                continue
            closest = snapshot.enclosing_zone(each.owner)
            if closest is None or closest[0] != zone.apex or _is_new_obstacle(each):
                return False
            header = closest[1]
            if header.cuts or header.dnames or header.wildcards:
                return False
            if routed and closest_route(
                each.owner, with_set_domains(snapshot, routed, [each.owner])
            ):
                return False
    return not row.settings


def is_quick(snapshot: LmdbSnapshot, row: HistoryRow) -> bool:
    """Return whether the change in *row* affects only a few names besides those that it edits."""
    return not row.settings and all(_affects_few_names(snapshot, zone) for zone in row.zones)


def _affects_few_names(snapshot: LmdbSnapshot, zone: ZoneDiff) -> bool:
    if zone.zone_id_before != zone.zone_id_after:
        dead = None if zone.zone_id_after else snapshot.dead_zone(zone.zone_id_before)
        header = dead.header if dead else None
        return header is not None and header.records <= QUICK_RECORDS_MAX and not header.overlays
    changes = chain(zone.diff, *(each.edited for each in zone.overlays))
    return not any(map(_is_new_obstacle, changes))


def find_hiding(
    snapshot: LmdbSnapshot,
    row: HistoryRow,
    settings: Settings,
    *,
    is_name_only: bool,
    reported: Collection[WireName] = (),
) -> list[Hiding]:
    """Return warnings about the names and records that the change in *row* makes unreachable.

    *reported* are the new zones for which `hidden_records` has already reported the hidden records
    of the parent's base zone.
    """
    search = _Search(snapshot, row, settings)
    search.check_all(is_name_only=is_name_only)
    for zone in filter(_is_new_zone, row.zones):
        search.check_zone_above(zone.apex, has_base=zone.apex not in reported)
    return search.warnings()


def find_hiding_ahead(
    snapshot: LmdbSnapshot,
    row: HistoryRow,
    settings: Settings,
    options: Options,
) -> tuple[Hiding, ...]:
    """Like `find_hiding`, but for a dry run, whose change is not in *snapshot*. Parent records
    hidden by a new zone are not reported here, but by `hidden_records`."""
    search = _Search(snapshot, row, settings)
    search.check_all(is_name_only=options.is_name_only)
    return tuple(search.warnings())


def _is_new_zone(zone: ZoneDiff) -> bool:
    return bool(zone.zone_id_after) and not zone.zone_id_before


def _is_new_obstacle(change: RRsetDiff) -> bool:
    return change.rrtype in (NS, DNAME) and change.before is None


def _added(changes: Iterable[RRsetDiff]) -> Iterator[tuple[WireName, RRset]]:
    """Yield (owner, RRset) for each RRset to which *changes* add records."""
    for each in changes:
        before = each.before.rdatas if each.before else ()
        if each.after and set(each.after.rdatas).difference(before):
            yield each.owner, each.after


class _Version:
    """The zone at *apex* as clients of the view *view_name* see it, with *changes* applied. *seen*
    is a snapshot of the zones that are visible to those clients."""

    def __init__(
        self, seen: ZoneSnapshot, apex: WireName, header: ZoneHeader, view_name: str,
        changes: Sequence[RRsetDiff] = (),
    ):  # fmt: skip
        self.seen, self.apex, self.header, self.view_name = seen, apex, header, view_name
        self._changes: dict[WireName, list[RRsetDiff]] = {}
        for each in changes:
            self._changes.setdefault(each.owner, []).append(each)
        self._has_obstacles = header.cuts or header.dnames or any(map(_is_new_obstacle, changes))

    def node(self, owner: WireName) -> Node:
        """Return the RRsets at *owner* after the changes."""
        node = dict(self.seen.node(self.header.zone_id, owner) or {})
        for each in self._changes.get(owner, ()):
            if each.after is not None:
                node[each.rrtype] = each.after
            elif self.view_name == PUBLIC:  # In a view, the records of the base zone come back.
                node.pop(each.rrtype, None)
        return node

    def remaining(self, records: _Records) -> _Records:
        """Yield what the changes leave of the stored *records*, which in a dry run predate them."""
        for owner, stored in records:
            if (rrset := self.node(owner).get(stored.rrtype)) is not None:
                yield owner, rrset

    def find_obstacle(
        self, owner: WireName, rrset: RRset, servers: Collection[WireName]
    ) -> tuple[Obstacle, WireName] | None:
        """Return the kind and name of whatever hides *rrset* at *owner*, or None if it is served.
        *servers* are known NS targets in the zone, whose addresses are served as glue."""
        if owner == self.apex:
            return None
        cut = self._find_cut(owner)
        if cut is not None and cut[0] is Obstacle.DELEGATION:
            if owner == cut[1] and rrset.rrtype in (NS, DS):
                return None
            if rrset.rrtype in (A, AAAA) and self._is_server(owner, cut[1], servers):
                return None
        child = self.seen.enclosing_zone(parent(owner) if rrset.rrtype == DS else owner)
        if child is None or len(child[0]) <= len(self.apex):
            return cut
        there = (self.seen.node(child[1].zone_id, owner) or {}).get(rrset.rrtype)
        is_there_too = there is not None and set(rrset.rdatas) <= set(there.rdatas)
        return None if is_there_too else (Obstacle.ZONE, child[0])

    def is_delegated(self, owner: WireName) -> bool:
        """Return whether a delegation or a DNAME answers for *owner*."""
        return self._find_cut(owner) is not None

    def _find_cut(self, owner: WireName) -> tuple[Obstacle, WireName] | None:
        for name in (self.apex, *names_below(self.apex, owner)) if self._has_obstacles else ():
            node = self.node(name)
            if NS in node and name != self.apex:
                return Obstacle.DELEGATION, name
            if DNAME in node and name != owner:
                return Obstacle.DNAME, name
        return None

    def _is_server(self, owner: WireName, cut: WireName, servers: Collection[WireName]) -> bool:
        nodes = map(self.node, (cut, self.apex))
        return owner in servers or any(NS in node and owner in node[NS].rdatas for node in nodes)

    def find_hidden_wildcard(self, owner: WireName) -> WildcardHidden | None:
        """Return a warning if the new name *owner* stops a wildcard from supplying addresses. A
        wildcard matches neither existing names nor names below them (RFC 4592 section 2.2)."""
        first = next((name for name in names_below(self.apex, owner) if self._is_new(name)), None)
        if first is None or first[1:2] in (b"_", b"*") or self.is_delegated(owner):
            return None
        wildcard = b"\1*" + parent(first)
        if _ADDRESSED.isdisjoint(self.node(wildcard)) or self._is_new(wildcard):
            return None
        has_address = not _ADDRESSED.isdisjoint(self.node(first))
        return None if has_address else WildcardHidden(first, wildcard, self.view_name)

    def _is_new(self, name: WireName) -> bool:
        """Return whether there were no records at or below *name* before the changes."""
        owner: WireName | None = name
        while owner is not None and is_subdomain(owner, name):
            changes = self._changes.get(owner, ())
            kept = self.node(owner).keys() - {each.rrtype for each in changes}
            if kept or any(each.before for each in changes):
                return False
            owner = self.seen.successor(self.header.zone_id, owner)
        return True


class _Search:
    """Searches for the names and records that the change in the history *row* makes unreachable."""

    def __init__(self, snapshot: LmdbSnapshot, row: HistoryRow, settings: Settings):
        if {ROUTES, VIEWS}.intersection(row.changed_settings()):
            row = snapshot.with_whole_settings(row)
        self._snapshot, self._row, self._settings = snapshot, row, settings
        self._visibility = find_visibility(snapshot, settings)
        self._routes = self._read_routes({each.key: each.after for each in row.settings})
        self._names_left = NAMES_MAX
        self._checked: set[tuple[WireName, str, WireName, int]] = set()
        self._examples: dict[RecordsUnanswered, RecordsUnanswered] = {}
        self._counts: Counter[RecordsUnanswered] = Counter()
        self._others: dict[Hiding, None] = {}

    def warnings(self) -> list[Hiding]:
        """Return the collected warnings about hidden names and records, up to `WARNINGS_MAX`."""
        unanswered = (
            replace(self._examples[each], records=count) for each, count in self._counts.items()
        )
        return [*unanswered, *self._others][:WARNINGS_MAX]

    def check_all(self, *, is_name_only: bool) -> None:
        """Collect warnings about all records, zones and forwarding rules added by the change."""
        for zone in self._row.zones:
            self._check_zone(zone)
            if _is_new_zone(zone):
                self._check_new_zone(zone, is_name_only)
        if any(each.key.startswith((ROUTES, VIEWS, SET_ROW_PREFIX)) for each in self._row.settings):
            self._check_new_routes()

    def check_zone_above(self, apex: WireName, *, has_base: bool) -> None:
        """Check the records that the new zone at *apex* hides in the views of its parent zone and,
        if *has_base*, in the parent's base zone."""
        for view_name in self._visibility.views_listing(apex) or [PUBLIC]:
            if above := self._find_above(apex, view_name):
                self._check_old(above[0], apex, view_name, has_base=has_base)

    def _check_zone(self, zone: ZoneDiff) -> None:
        """Collect warnings about records that were added to *zone* or its views but aren't
        served."""
        apex, header = zone.apex, self._snapshot.zone(zone.apex)
        if header is None or header.zone_id != zone.zone_id_after or is_secondary(header):
            return
        if base := self._version(apex, PUBLIC, zone.diff):
            self._check_changes(base, zone.diff)
            if zone.zone_id_before != zone.zone_id_after:
                for top in self._find_risky_names(apex, header):
                    self._check(base, self._stored(header.zone_id, top), is_old=True)
        edited = {
            overlay.name: overlay.edited for overlay in zone.overlays if overlay.name != POOLS
        }
        cuts = [each for each in zone.diff if _is_new_obstacle(each)]
        for name, changes in edited.items():
            if version := self._version(apex, name, changes):
                self._check_changes(version, changes)
        for overlay in view_overlays(header) if cuts else ():
            if version := self._version(apex, overlay.name, cuts):
                moved = {(each.owner, each.rrtype) for each in edited.get(overlay.name, ())}
                below = (each for cut in cuts for each in self._stored(overlay.zone_id, cut.owner))
                left = [(owner, each) for owner, each in below if (owner, each.rrtype) not in moved]
                self._check(version, left, is_old=True)

    def _check_new_zone(self, zone: ZoneDiff, is_name_only: bool) -> None:
        """Check whether the new *zone* shadows names that the resolver used to answer."""
        apex, is_single = zone.apex, is_reverse_address(zone.apex)
        if is_name_only and zone.diff and not is_single and self._settings.is_resolving:
            self._others[NamesBelowHidden(apex)] = None
        for view_name, routes in () if is_single or is_name_only else self._routes.items():
            suffix = closest_route(apex, with_set_domains(self._snapshot, routes, [apex]))
            if suffix is not None and self._visibility.is_visible(apex, view_name):
                above = self._find_above(apex, view_name)
                if above is None or len(above[0]) < len(suffix):
                    self._others[RouteShadowed(apex, suffix, view_name)] = None
                    break

    def _check_new_routes(self) -> None:
        """Collect warnings about new forwarding rules that conflict with existing zones."""
        before = self._read_routes({each.key: each.before for each in self._row.settings})
        shadowed: set[WireName] = set()
        hosted: dict[frozenset[WireName], list[WireName]] = {}  # Most views have the same routes.
        for view_name, routes in self._routes.items():
            seen = self._visibility.zones_for(self._snapshot, view_name)
            new = routes - before.get(view_name, before.get(PUBLIC, frozenset()))
            if new not in hosted:
                domains = new_set_domains(self._snapshot, self._row, new)
                hosted[new] = list(
                    islice(filter(self._snapshot.enclosing_zone, domains), NAMES_MAX)
                )
            new |= with_set_domains(self._snapshot, routes, hosted[new]) - routes
            for suffix in sorted(new):
                zone = None if suffix in shadowed else seen.enclosing_zone(suffix)
                if zone is not None and zone[0] == suffix:
                    shadowed.add(suffix)
                    self._others[RouteShadowed(suffix, suffix, view_name)] = None
                elif zone is not None:
                    self._check_old(zone[0], suffix, PUBLIC)

    def _read_routes(self, changed: Mapping[str, str | None]) -> dict[str, frozenset[WireName]]:
        routes, views = (changed.get(key, self._snapshot.setting(key)) for key in (ROUTES, VIEWS))
        return read_routes(self._settings, routes, views)

    def _find_above(self, apex: WireName, view_name: str) -> tuple[WireName, ZoneHeader] | None:
        seen = self._visibility.zones_for(self._snapshot, view_name)
        return None if apex == ROOT else seen.enclosing_zone(parent(apex))

    def _version(
        self, apex: WireName, view_name: str, changes: Sequence[RRsetDiff] = ()
    ) -> _Version | None:
        """Return the zone at *apex* as the view *view_name* sees it, or None if the view can't see
        it.

        For the base zone, another zone counts as hiding records only if all clients of the base
        zone can see that other zone. So a record still counts as served if only some views have a
        closer zone.
        """
        visibility = self._visibility
        seen = visibility.zones_for(self._snapshot, view_name)
        if view_name == PUBLIC and not visibility.is_visible(apex):
            hidden = map(visibility.hidden_from, visibility.views_listing(apex))
            seen = OverlayReader(self._snapshot, PUBLIC, frozenset[WireName]().union(*hidden))
        header = seen.zone(apex)
        return None if header is None else _Version(seen, apex, header, view_name, changes)

    def _find_risky_names(self, apex: WireName, header: ZoneHeader) -> Iterator[WireName]:
        """Yield the roots of the subtrees where a zone may have hidden records."""
        if header.cuts:
            yield apex
        for routes in set(self._routes.values()):
            yield from sorted(suffix for suffix in routes if is_subdomain(suffix, apex))
        following = (zone[0] for zone in self._snapshot.search_zones(b"", apex) if zone)
        yield from self._limited(takewhile(lambda name: is_subdomain(name, apex), following))

    def _limited(self, names: Iterable[WireName]) -> Iterator[WireName]:
        for name in islice(names, self._names_left):
            if self._names_left <= 0:
                return
            self._names_left -= 1
            yield name

    def _stored(self, zone_id: int, top: WireName, seen: ZoneSnapshot | None = None) -> _Records:
        """Return (owner, RRset) for the RRsets stored under *zone_id* whose owner is at or below
        the name *top*."""
        rows = seen or self._snapshot

        def owners() -> Iterator[WireName]:
            owner = top if rows.node(zone_id, top) else rows.successor(zone_id, top)
            while owner is not None and is_subdomain(owner, top):
                yield owner
                owner = rows.successor(zone_id, owner)

        nodes = ((owner, rows.node(zone_id, owner) or {}) for owner in self._limited(owners()))
        return [(owner, rrset) for owner, node in nodes for rrset in node.values()]

    def _check_changes(self, version: _Version, changes: Sequence[RRsetDiff]) -> None:
        added = list(_added(changes))
        self._check(version, added)
        for each in changes:
            if _is_new_obstacle(each) and (each.owner, each.rrtype) != (version.apex, NS):
                below = self._stored(version.header.zone_id, each.owner, version.seen)
                self._check(version, version.remaining(below), is_old=True)
        for owner, rrset in added if version.header.wildcards else ():
            if rrset.rrtype not in _NOT_DATA and (hidden := version.find_hidden_wildcard(owner)):
                self._others[hidden] = None

    def _check_old(
        self, apex: WireName, top: WireName, view_name: str, *, has_base: bool = True
    ) -> None:
        """Count the stored records that are no longer served, at and below the name *top* in the
        zone at *apex*. Only the view *view_name* is checked, or all views if it is `PUBLIC`. The
        base zone's records are skipped unless *has_base* is true."""
        header = self._snapshot.zone(apex)
        assert header is not None
        rows = [(view_name, header.zone_id)] if has_base else []
        overlays = (each for each in view_overlays(header) if view_name in (PUBLIC, each.name))
        for name, zone_id in (*rows, *((each.name, each.zone_id) for each in overlays)):
            if version := self._version(apex, name):
                # Records below a delegation were not served before either.
                records = self._stored(zone_id, top)
                shown = [each for each in records if not version.is_delegated(each[0])]
                self._check(version, shown, is_old=True)

    def _check(self, version: _Version, records: _Records, *, is_old: bool = False) -> None:
        """Count the *records* that are not served. *is_old*: they existed before this change."""
        records = list(records)
        servers = {name for _, rrset in records if rrset.rrtype == NS for name in rrset.rdatas}
        for owner, rrset in records:
            key = version.apex, version.view_name, owner, rrset.rrtype
            if rrset.rrtype in _NOT_DATA or key in self._checked:
                continue
            self._checked.add(key)
            obstacle = version.find_obstacle(owner, rrset, servers)
            if obstacle is None:
                found = self._find_route(version, owner)
            else:
                found = RecordsUnanswered(version.apex, *obstacle, version.view_name)
            if found is not None:
                self._counts[found] += len(rrset.rdatas)
                if found not in self._examples:
                    example = owner, rrset.rrtype
                    self._examples[found] = replace(found, example=example, is_new=not is_old)

    def _find_route(self, version: _Version, owner: WireName) -> RecordsUnanswered | None:
        for name, routes in self._routes.items():
            routes = with_set_domains(self._snapshot, routes, [owner])
            if version.view_name not in (PUBLIC, name) or not closest_route(owner, routes):
                continue
            suffix = closer_route(version.seen, (version.apex, version.header), owner, routes)
            is_seen = self._visibility.is_visible(version.apex, name)
            if suffix is not None and is_seen and not version.is_delegated(owner):
                return RecordsUnanswered(version.apex, Obstacle.ROUTE, suffix, name)
        return None
