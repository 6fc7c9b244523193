"""Determines the secondary zones: those in the settings, and the members of consumed catalog zones.

The leader handles zones that are no longer listed. A zone removed from the settings is kept, and
the cluster becomes its primary. A zone removed from its catalog is deleted, subject to the mass
deletion limit. A member whose label in the catalog changes is deleted too, and then transferred as
a new zone (RFC 9432 section 5.4).
"""

import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from dns_node.config.secondary_section import SecondarySection
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.owner import RELEASED, SECONDARY, Owner, Secondary, compose_owner, owner_of
from dns_node.features.transfers.catalog_zone import has_same_zones
from dns_node.features.transfers.processes.copy_list import ListedSecondaryZone
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject
from dns_node.service.node import NodeApi
from dns_node.service.requests.mass_removal import Loss, check_mass_removal
from dns_node.service.slices import Slices
from dns_node.store.layout import parse_zone, parse_zone_key
from dns_node.store.reader import LmdbReader
from dns_node.transfers.catalog import CatalogError, Catalogs, Member, assign_catalogs, read_members
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

CATALOG: Final = AlarmKind("catalog", Audience.CLUSTER, Place("setting", "transfers.secondaries"))

DNS_PORT: Final = 53
TLS_PORT: Final = 853
LABELS_SCHEMA: Final = 2
"""The first store schema in which a secondary zone's owner records its member label in the catalog.
Earlier releases refuse to update a zone that has such a label."""
RECHECK_S: Final = 5.0
"""Interval for comparing catalogs with the store while zones are being created or deleted."""
NAMES_MAX: Final = 20
_MARK: Final = SECONDARY.encode()

_log = logging.getLogger("dns_node.copies")


@dataclass
class ReconcilePlan:
    """The result of reconciling the secondary zones with the settings and catalogs.

    *listed* maps the zones to transfer to their intended owners. *give* and *remove* hold the zones
    to reassign and to delete, with (old owner, new owner); a deleted zone that is also in *listed*
    is transferred afresh. *problems* are by catalog. *ignored* holds the (zone, catalog) of members
    that the settings or another catalog already list.
    """

    listed: dict[WireName, Secondary] = field(default_factory=dict)
    give: dict[WireName, tuple[Secondary, Owner]] = field(default_factory=dict)
    remove: dict[WireName, tuple[Secondary, Owner]] = field(default_factory=dict)
    problems: dict[str, str] = field(default_factory=dict)
    ignored: set[tuple[WireName, WireName]] = field(default_factory=set)


def plan(
    names: frozenset[WireName],
    catalogs: Catalogs,
    owned: Mapping[WireName, Secondary],
    percent: int,
    *,
    is_quiet: bool = False,
    has_labels: bool = True,
) -> ReconcilePlan:
    """Reconcile the existing secondary zones (*owned*, with their owners) with the zone *names* in
    the settings and the members of *catalogs*.

    A catalog may remove at most *percent* of its zones at once. No zone is removed if *is_quiet*,
    which means that the node may not contact servers outside the cluster. *has_labels* says whether
    the store can record each zone's member label (`LABELS_SCHEMA`).
    """
    found = ReconcilePlan(dict.fromkeys(names, Secondary()))
    present = {apex: owner.catalog for apex, owner in owned.items() if owner.catalog}
    chosen = dict(assign_catalogs(names, catalogs, present))
    for apex, catalog in chosen.items():
        label = catalogs[catalog][apex].label
        found.listed[apex] = Secondary(catalog, label if has_labels else b"")
    found.ignored = {
        (apex, catalog)
        for catalog, members in catalogs.items()
        for apex, member in members.items()
        if chosen.get(apex) != catalog and member.coo is None
    }
    gone: dict[WireName, list[WireName]] = {}
    for apex, owner in owned.items():
        if apex not in names and owner.catalog is not None and owner.catalog in catalogs:
            now = catalogs[chosen[apex]][apex] if apex in chosen else None
            if not _is_same_member(owner.label, catalogs[owner.catalog].get(apex), now):
                gone.setdefault(owner.catalog, []).append(apex)
                continue
        if apex not in found.listed:
            found.give[apex] = owner, RELEASED
        elif (new := found.listed[apex].with_primary_serial(owner.primary_serial)) != owner:
            found.give[apex] = owner, new
    for catalog, members in gone.items():
        loss = Loss(len(members), sum(each == catalog for each in present.values()))
        problem = None if is_quiet else check_mass_removal(loss, percent)
        if problem is not None:
            found.problems[name_text(catalog)] = str(problem.what).rstrip(".")
        if is_quiet or problem is not None:
            found.listed |= {apex: owned[apex].with_primary_serial(None) for apex in members}
        else:
            found.remove |= {apex: (owned[apex], RELEASED) for apex in members}
    return found


def _is_same_member(label: bytes, before: Member | None, now: Member | None) -> bool:
    """Return whether a catalog member keeps its contents, which it does if it is still listed and
    its member label is unchanged (RFC 9432 sections 4.3.1, 5.3 and 5.4).

    *label* is the label under which the zone was transferred, empty if unknown. *before* is the
    zone's entry in its current catalog, and *now* its entry in the catalog that will own it.
    """
    return before is not None and now is not None and (label or before.label) == now.label


class SecondaryZoneReconciler:
    """Keeps the list of secondary zones in sync with settings and catalogs. Call `look` twice a
    second."""

    def __init__(self, api: NodeApi, log: SecondaryZoneWriter):
        self._api, self._log = api, log
        self._seen: Any = None
        self._revision, self._next_s = 0, 0.0
        self._ignored: set[tuple[WireName, WireName]] = set()
        self.listed: tuple[ListedSecondaryZone, ...] | None = None
        """The secondary zones to transfer; None until the list has been computed once."""
        self.entries: tuple[SecondarySection, ...] = ()
        """The settings from which `listed` was computed."""
        self.problems: dict[Subject, str] = {}

    async def look(self, *, is_leading: bool) -> None:
        """Recompute the list of secondary zones if the settings or catalogs have changed."""
        settings = self._api.settings
        secondaries, percent = settings.transfers.secondaries, settings.limits.mass_delete_percent
        with self._api.store.snapshot() as snapshot:
            catalogs = {
                apex: None if (zone := snapshot.zone(apex)) is None else (zone.zone_id, zone.serial)
                for apex in (parse_name(one.zone) for one in secondaries if one.is_list)
            }
            schema, now_s = snapshot.meta().schema, self._api.clock.monotonic()
            if catalogs and now_s >= self._next_s:
                # A transfer in progress may have created a member that its catalog has since
                # dropped.
                if not has_same_zones(snapshot, self._revision, snapshot.revision()):
                    self._seen = None
                self._revision, self._next_s = snapshot.revision(), now_s + RECHECK_S
        is_quiet = bool(self._api.quiet_reason())
        seen = secondaries, percent, catalogs, is_leading, is_quiet, schema
        if seen != self._seen:
            self._seen = None
            await self._review(secondaries, percent, is_leading, is_quiet)
            self._seen = seen

    async def _review(
        self,
        secondaries: tuple[SecondarySection, ...],
        percent: int,
        is_leading: bool,
        is_quiet: bool = False,
    ) -> None:
        entries = {parse_name(one.zone): one for one in secondaries}
        with self._api.store.snapshot() as snapshot:
            owned, slices = {}, Slices(self._api.reactor)
            for key, row in snapshot.rows_of("zones"):
                await slices.rest()
                # Parsing takes longer than looking for a word that few rows have.
                if _MARK in row and isinstance(owner := owner_of(parse_zone(row)), Secondary):
                    owned[parse_zone_key(key)] = owner
            catalogs, problems = await _read_catalogs(snapshot, entries, owned, slices)
            has_labels = snapshot.meta().schema >= LABELS_SCHEMA
        copied = frozenset(apex for apex, entry in entries.items() if not entry.own_catalog)
        found = plan(copied, catalogs, owned, percent, is_quiet=is_quiet, has_labels=has_labels)
        self.problems = {
            CATALOG.about(name): f"the catalog {name} is not followed: {why}. No zone is removed."
            for name, why in problems.items()
        } | {
            CATALOG.about(name): (
                f"the catalog {name} has removed zones or changed their labels: {why}. The zones "
                "are kept; if this is intended, raise limits.mass_delete_percent temporarily."
            )
            for name, why in found.problems.items()
        }
        try:
            if is_leading:
                await self._apply_plan(found)
        finally:
            # Publish the list last; an earlier refresh check would see the zones' former owners.
            self.listed = tuple(_listed(*each, entries) for each in found.listed.items())
            self.entries = secondaries

    async def _apply_plan(self, found: ReconcilePlan) -> None:
        """Reassign and remove zones as planned; raises StoreError on failure."""
        ignored, self._ignored = found.ignored - self._ignored, found.ignored
        for catalog in {catalog for _, catalog in ignored}:
            zones = [apex for apex, other in ignored if other == catalog]
            _warn(zones, f"in the catalog {name_text(catalog)} ignored, as another list has them")
        _warn(found.remove.keys() - found.listed.keys(), "in no catalog any more")
        _warn(
            found.remove.keys() & found.listed.keys(),
            "with another label or catalog, removed to be copied again",
        )
        await self._log.give(found.give)
        await self._log.remove(found.remove)


def _warn(zones: Collection[WireName], what: str) -> None:
    if zones:
        names = ", ".join(sorted(map(name_text, zones))[:NAMES_MAX])
        _log.warning("%s %s: %s", counted(len(zones), "zone"), what, names)


async def _read_catalogs(
    snapshot: LmdbReader,
    entries: Mapping[WireName, SecondarySection],
    owned: Mapping[WireName, Secondary],
    slices: Slices,
) -> tuple[Catalogs, dict[str, str]]:
    """Return the members of each catalog, and errors by catalog. A broken catalog keeps its
    previous members."""
    catalogs, problems = {}, {}
    for apex, entry in entries.items():
        if not entry.is_list:
            continue
        header, nodes = snapshot.zone(apex), []
        is_there = entry.own_catalog != (apex in owned)
        for item in snapshot.walk(header.zone_id) if header is not None and is_there else ():
            await slices.rest()
            nodes.append(item)
        try:
            catalogs[apex] = read_members(apex, nodes)
        except CatalogError as error:
            catalogs[apex] = {
                zone: Member(owner.label) for zone, owner in owned.items() if owner.catalog == apex
            }
            if nodes or entry.own_catalog:  # Otherwise it may just not be transferred yet.
                problems[name_text(apex)] = str(error)
    return catalogs, problems


def _listed(
    apex: WireName, owner: Secondary, entries: Mapping[WireName, SecondarySection]
) -> ListedSecondaryZone:
    entry = entries[owner.catalog or apex]
    port = DNS_PORT if entry.tls is None else TLS_PORT
    primaries = tuple((each.host, each.port or port, entry.tls) for each in entry.primaries)
    return ListedSecondaryZone(
        name_text(apex), compose_owner(owner), primaries, canonical_key_name(entry.key or "")
    )
