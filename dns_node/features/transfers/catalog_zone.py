"""Maintains the catalog zone (RFC 9432) that lists the cluster's zones for other nameservers.

A private zone is listed only in the catalog records of the views that can see it.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIsFrom
from dns_node.cluster.operations.finalize import GONE
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.cluster_settings import VIEWS
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import OwnCatalog, compose_owner
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.service.alarms import refusal_text
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.name_servers import choose_name_servers
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader
from dns_node.store.suspension import suspensions_in
from dns_node.transfers.catalog import VERSION, VERSION_2, ZONES, member_owner
from dns_node.wire.names import is_subdomain, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, PTR, SOA, TXT
from dns_node.wire.soa import without_serial

CHANGES_MAX: Final = 2000
REVISIONS_MAX: Final = 200
"""After more revisions than this, all zones are rescanned instead of reading the history."""
_NOBODY: Final = parse_name("invalid.")


def find_edits(
    catalog: WireName, members: Iterable[WireName], listed: Iterable[tuple[WireName, WireName]]
) -> tuple[Add | Remove, ...]:
    """Return the edits that make *catalog* list exactly *members*. *listed* holds the (owner, zone)
    of its current records."""
    wanted = {member_owner(catalog, member): member for member in members}
    present = dict(listed)
    removes = [
        Remove(owner, PTR) for owner, member in present.items() if wanted.get(owner) != member
    ]
    adds = [
        Add(owner, PTR, 0, (member,))
        for owner, member in wanted.items()
        if present.get(owner) != member
    ]
    return *removes, *adds


class CatalogUpdater:
    """Background task on the leader that keeps the catalog zone in sync with the cluster's
    zones."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._seen: tuple[object, int] | None = None
        """The settings and the revision for which the catalog was last found complete."""

    def _forget(self) -> None:
        self._seen = None

    @task(
        "keeping the catalog zone",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.transfers.catalog,
        is_leader_only=True,
        on_step_down=_forget,
    )
    async def look(self) -> bool:
        """Update the catalog if zones were created or deleted, or the relevant settings changed.
        Return whether edits remain."""
        settings = self._api.settings.transfers
        seen, self._seen = self._seen, None
        if settings.catalog is None:
            return False
        hidden = frozenset(parse_name(one.zone) for one in settings.secondaries if one.is_list)
        with self._api.store.snapshot() as snapshot:
            revision = snapshot.revision()
            wanted = settings.catalog, hidden, self._api.settings.views, snapshot.setting(VIEWS)
            is_same = seen and seen[0] == wanted and has_same_zones(snapshot, seen[1], revision)
        if not is_same and await self._update(parse_name(settings.catalog), hidden):
            return True
        self._seen = wanted, revision
        return False

    async def _update(self, catalog: WireName, hidden: frozenset[WireName]) -> bool:
        """Update *catalog* to list all zones except the *hidden* ones, creating it if necessary.
        Return True if the edits did not fit into one change, so that another call is needed."""
        members, slices = [], Slices(self._api.reactor)
        listed: dict[str, list[tuple[WireName, WireName]]] = {}
        with self._api.store.snapshot() as snapshot:
            views = views_in_force(snapshot, self._api.settings)
            for apex, zone in snapshot.zones():
                await slices.rest()
                if apex != catalog and apex not in hidden and not zone.is_suspended:
                    members.append(apex)
            header = snapshot.zone(catalog)
            if header is not None:
                overlays = {
                    each.name: each.zone_id for each in header.overlays if each.name != POOLS
                }
                for name, zone_id in {"": header.zone_id, **overlays}.items():
                    listed[name] = await _read_listed(snapshot, catalog, zone_id, slices)
        if header is None:
            await self._change(catalog, (self._begin(catalog),))
        public = (apex for apex in members if views.is_visible(apex))
        edits: list[Operation] = [*find_edits(catalog, public, listed.pop("", ()))]
        added: list[Operation] = []
        present = frozenset(members)
        for name in sorted({*listed, *(each.name for each in views.sections)}):
            own = views.private_zones_of(name) & present
            for edit in find_edits(catalog, own, listed.get(name, ())):
                (added if isinstance(edit, Add) else edits).append(InView(name, edit))
        # Add zones to views before removing any entry: a consumer deletes a zone that is missing
        # from the catalog even briefly.
        try:
            for at in range(0, len(added), CHANGES_MAX):
                await self._change(catalog, tuple(added[at : at + CHANGES_MAX]))
        finally:
            has_changed = bool(edits) and await self._change(catalog, tuple(edits[:CHANGES_MAX]))
        return has_changed and len(edits) > CHANGES_MAX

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

    async def _change(self, catalog: WireName, operations: tuple[Operation, ...]) -> bool:
        conditions = (ZoneIsFrom.of(catalog, OwnCatalog()),)
        edits = Edits(operations, conditions, "zones came or went", NO_LOSS)
        answer = await self._api.store.change(Actor.of_node("catalog", self._api.node_id), edits)
        if not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))
        return answer.has_changed


async def _read_listed(
    snapshot: LmdbReader, catalog: WireName, zone_id: int, slices: Slices
) -> list[tuple[WireName, WireName]]:
    """Return (owner name, member zone) for each member PTR record of *catalog*. *zone_id* selects
    the rows to read: those of the base zone or of one view."""
    listed = []
    for owner, node in snapshot.walk(zone_id):
        await slices.rest()
        if PTR in node and is_subdomain(owner, ZONES + catalog):
            listed += [(owner, rdata) for rdata in node[PTR].rdatas]
    return listed


def has_same_zones(snapshot: LmdbReader, before: int, now: int) -> bool:
    """Return whether no zone was created, deleted, suspended or resumed between two revisions.
    False if that takes reading more than `REVISIONS_MAX` revisions."""
    if snapshot.last_change() <= before:
        return True
    if now - before > REVISIONS_MAX:
        return False
    return not any(
        any(suspensions_in(row))
        or any(GONE in (zone.serial_before, zone.serial_after) for zone in row.zones)
        for row in filter(None, map(snapshot.history, range(before + 1, now + 1)))
    )
