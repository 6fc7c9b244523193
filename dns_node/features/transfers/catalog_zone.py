"""Maintains the catalog zone (RFC 9432) that lists the cluster's zones for other nameservers.

A private zone is listed only in the catalog records of the views that can see it. Internal zones
and a copy of the root zone are not listed, because other servers would answer everybody from them.
"""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIsFrom
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.internal_zones import list_internal_zones
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.internal_zones import is_internal
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.zone.owner import OwnCatalog, compose_owner, is_root_copy
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import SourceKey, ZoneHeader
from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.name_servers import choose_name_servers
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.store.reader import LmdbReader
from dns_node.transfers.catalog import VERSION, VERSION_2, ZONES, member_owner
from dns_node.wire.names import is_subdomain, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, PTR, SOA, TXT
from dns_node.wire.soa import without_serial

ZONES_AT_ONCE: Final = 250
_NOBODY: Final = parse_name("invalid.")


class CatalogUpdater:
    """Background task on the leader that keeps the catalog zone in sync with the cluster's
    zones."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._views = ZoneVisibility()
        self._settings: object = None
        self._internal: frozenset[WireName] = frozenset()
        self._start_over()

    def _start_over(self) -> None:
        self._changes = ChangedZones()
        self._written: tuple[WireName, ZoneHeader | None] | None = None
        """The catalog as this task has left it."""
        self._sweep: dict[str, WireName | None] = {}
        """By view: the last entry that was searched for zones which no longer exist."""

    @task(
        "keeping the catalog zone",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.transfers.catalog,
        is_leader_only=True,
        on_step_down=_start_over,
    )
    async def look(self) -> bool:
        """Update the entries of the next zones that have changed. Return whether more remain."""
        if (name := self._api.settings.transfers.catalog) is None:
            self._start_over()
            return False
        catalog = parse_name(name)
        if self._api.store.shared_snapshot().zone(catalog) is None:
            await self._change(catalog, [self._begin(catalog)])
        with self._api.store.snapshot() as snapshot:
            edits, swept = self._plan(snapshot, catalog)
        # Add zones to views before removing any entry: a consumer deletes a zone that is missing
        # from the catalog even briefly.
        added = [InView(view, edit) for view, edit in edits if view and isinstance(edit, Add)]
        others = [
            InView(view, edit) if view else edit
            for view, edit in edits
            if not view or isinstance(edit, Remove)
        ]
        try:
            await self._change(catalog, added)
        finally:
            await self._change(catalog, others)
        self._changes.finish()
        self._sweep = swept
        return self._changes.has_more or bool(swept)

    def _plan(
        self, snapshot: LmdbReader, catalog: WireName
    ) -> tuple[list[tuple[str, Add | Remove]], dict[str, WireName | None]]:
        """Return the next edits with their views, and the state of the sweep after them."""
        header = snapshot.zone(catalog)
        if header is None:
            raise StoreError("the catalog zone has just been deleted.")
        places = {each.name: each.zone_id for each in header.overlays if each.name != POOLS}
        places[PUBLIC] = header.zone_id
        if (catalog, header) != self._written:
            self._start_over()
            self._written, self._sweep = (catalog, header), dict.fromkeys(places)
        self._follow_settings(snapshot)
        edits = [
            edit
            for apex in self._changes.next_zones(snapshot, ZONES_AT_ONCE)
            for edit in self._edits_of(snapshot, catalog, places, apex)
        ]
        swept = dict(self._sweep)
        if swept and not edits and not self._changes.is_comparing:
            view, after = swept.popitem()
            walk = snapshot.walk(places[view], after) if view in places else ()
            rows = list(islice(walk, ZONES_AT_ONCE))
            swept |= {view: rows[-1][0]} if rows else {}
            edits = [
                (view, Remove(owner, PTR))
                for owner, node in rows
                if PTR in node and _is_stray(snapshot, catalog, owner, node[PTR].rdatas[0])
            ]
        return edits, swept

    def _follow_settings(self, snapshot: LmdbReader) -> None:
        """Look again at the zones that new settings may list differently."""
        settings = self._api.settings
        if (views := views_in_force(snapshot, settings)) is not self._views:
            self._changes.add(sorted(views.private | self._views.private))
            self._views = views
        if settings is not self._settings:
            internal = frozenset(map(parse_name, list_internal_zones(settings)))
            self._changes.add(sorted(internal ^ self._internal))
            self._settings, self._internal = settings, internal

    def _may_list(self, apex: WireName, header: ZoneHeader) -> bool:
        is_withheld = is_root_copy(apex, header) or is_internal(apex, header, self._internal)
        return not (header.is_suspended or is_withheld)

    def _edits_of(
        self, snapshot: LmdbReader, catalog: WireName, places: dict[str, int], apex: WireName
    ) -> Iterator[tuple[str, Add | Remove]]:
        """Yield the edits that list the zone at *apex* for exactly the views that can see it."""
        header, owner = snapshot.zone(apex), member_owner(catalog, apex)
        wanted: Sequence[str] = ()
        if header and apex != catalog and self._may_list(apex, header):
            wanted = [PUBLIC] if self._views.is_visible(apex) else self._views.views_listing(apex)
        for view in sorted({*places, *wanted}):
            node = (view in places and snapshot.node(places[view], owner)) or {}
            listed = node[PTR].rdatas if PTR in node else ()
            if listed != ((apex,) if view in wanted else ()):
                yield from [(view, Remove(owner, PTR))] if listed else ()
                yield from [(view, Add(owner, PTR, 0, (apex,)))] if view in wanted else ()

    def _begin(self, catalog: WireName) -> Import:
        """Return the change that creates an empty catalog (RFC 9432 sections 4.1 and 4.2)."""
        store, settings = self._api.store, self._api.settings
        with store.snapshot() as snapshot:
            chosen = choose_name_servers(snapshot, catalog, settings, store.host, may_ask=False)
        soa = without_serial(zone_template(catalog, chosen).soa)
        rows = (
            (catalog, RRset(SOA, soa.ttl_s, soa.rdatas)),
            (catalog, RRset(NS, 0, (_NOBODY,))),
            (VERSION + catalog, RRset(TXT, 0, (VERSION_2,))),
        )
        return Import(SourceKey("", compose_owner(OwnCatalog()), catalog), "new", rows, (), b"")

    async def _change(self, catalog: WireName, operations: Sequence[Operation]) -> None:
        if not operations:
            return
        store, conditions = self._api.store, (ZoneIsFrom.of(catalog, OwnCatalog()),)
        edits = Edits(tuple(operations), conditions, "zones came or went", NO_LOSS)
        answer = await store.change(Actor.of_node("catalog", self._api.node_id), edits)
        if not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))
        if not isinstance(operations[0], Import):
            self._written = catalog, store.shared_snapshot().zone(catalog)


def _is_stray(snapshot: LmdbReader, catalog: WireName, owner: WireName, member: WireName) -> bool:
    """Return whether a PTR record at *owner* lists *member* although that is no zone, or under
    another name than its own."""
    is_right = snapshot.zone(member) is not None and owner == member_owner(catalog, member)
    return not is_right and is_subdomain(owner, ZONES + catalog)
