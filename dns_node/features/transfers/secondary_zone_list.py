"""Determines the secondary zones: those in the settings, and the members of consumed catalog zones.

The leader handles zones that are no longer listed. A zone removed from the settings is suspended
(`unlisted_zones`). A zone removed from its catalog is deleted, subject to the mass
deletion limit. A member whose label in the catalog changes is deleted too, and then transferred as
a new zone (RFC 9432 section 5.4).
"""

from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass, field
from math import inf
from operator import attrgetter
from typing import Any, Final

from dns_node.cluster.operations.needs import plain
from dns_node.config.list_changes import changed_parts
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.dns.zone.owner import (
    RELEASED,
    Owner,
    Secondary,
    is_secondary,
    owner_of,
)
from dns_node.features.transfers.catalog_index import CatalogIndex
from dns_node.features.transfers.secondary_entries import SecondaryEntries, entries_of
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.unlisted_zones import OtherLists, UnlistedZones, warn_of_zones
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject
from dns_node.service.changed_zones import ZONES_AT_ONCE, ChangedZones
from dns_node.service.held_removals import HeldRemoval
from dns_node.service.node import NodeApi
from dns_node.service.requests.mass_removal import Loss, check_mass_removal
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader
from dns_node.transfers.catalog import Catalogs, Member, assign_catalogs
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

CATALOG: Final = AlarmKind("catalog", Audience.CLUSTER, Place("setting", "transfers.secondaries"))


@dataclass
class ReconcilePlan:
    """The result of reconciling the secondary zones with the settings and catalogs.

    *listed* maps the zones to transfer to their intended owners. *give* and *remove* hold the zones
    to reassign and to delete, with (old owner, new owner); a deleted zone that is also in *listed*
    is transferred afresh. *ignored* holds the (zone, catalog) of members
    that the settings or another catalog already list. *unlisted* holds the zones whose entry is
    gone, with their owners. *suspended* holds the zones of *listed* that are suspended and stay.
    """

    listed: dict[WireName, Secondary] = field(default_factory=dict)
    give: dict[WireName, tuple[Secondary, Owner]] = field(default_factory=dict)
    remove: dict[WireName, tuple[Secondary, Owner]] = field(default_factory=dict)
    ignored: set[tuple[WireName, WireName]] = field(default_factory=set)
    unlisted: dict[WireName, Secondary] = field(default_factory=dict)
    suspended: set[WireName] = field(default_factory=set)


def plan(
    names: frozenset[WireName], catalogs: Catalogs, owned: Mapping[WireName, Secondary]
) -> ReconcilePlan:
    """Reconcile the existing secondary zones (*owned*, with their owners) with the zone *names* in
    the settings and the members of *catalogs*."""
    found = ReconcilePlan(dict.fromkeys(names, Secondary()))
    present = {apex: owner.catalog for apex, owner in owned.items() if owner.catalog}
    chosen = dict(assign_catalogs(names, catalogs, present))
    for apex, catalog in chosen.items():
        found.listed[apex] = Secondary(catalog, catalogs[catalog][apex].label)
    found.ignored = {
        (apex, catalog)
        for catalog, members in catalogs.items()
        for apex, member in members.items()
        if chosen.get(apex) != catalog and member.coo is None
    }
    for apex, owner in owned.items():
        if apex not in names and owner.catalog is not None and owner.catalog in catalogs:
            now = catalogs[chosen[apex]][apex] if apex in chosen else None
            if not _is_same_member(owner.label, catalogs[owner.catalog].get(apex), now):
                found.remove[apex] = owner, RELEASED
                continue
        if apex not in found.listed:
            found.unlisted[apex] = owner
        elif (new := found.listed[apex]) != owner.with_primary_serial(None):
            found.give[apex] = owner, new.with_primary_serial(owner.primary_serial)
    return found


def _is_same_member(label: bytes, before: Member | None, now: Member | None) -> bool:
    """Return whether a catalog member keeps its contents, which it does if it is still listed and
    its member label is unchanged (RFC 9432 sections 4.3.1, 5.3 and 5.4).

    *label* is the label under which the zone was transferred, empty if unknown. *before* is the
    zone's entry in its current catalog, and *now* its entry in the catalog that will own it.
    """
    return before is not None and now is not None and (label or before.label) == now.label


class SecondaryZoneReconciler:
    """Keeps the stored secondary zones in line with the entries and the catalogs. It looks only at
    the zones that have changed in one of them. *ask* is as in `UnlistedZones`."""

    def __init__(
        self, api: NodeApi, log: SecondaryZoneWriter, ask: Callable[[], Awaitable[OtherLists]]
    ):
        self._api, self._log = api, log
        self._unlisted = UnlistedZones(api, log, ask)
        self.awaited: dict[WireName, Secondary] = {}
        """The members of catalogs that have not been transferred yet, with their future owners."""
        self.unsent: dict[WireName, Secondary | None] = {}
        """The zones that have changed in `awaited`, with their values before. The caller removes
        them."""
        self._settings: tuple[SecondarySection, ...] = ()
        self._catalogs: dict[WireName, str] = {}
        """The catalogs, each with the reason why it is not usable, or ''."""
        # Members are transferred in this order. With sorted names, a commit writes fewer pages.
        self._changed = ChangedZones(
            lambda: sorted({*self.awaited, *self._index.zones(self._catalogs)}, reverse=True)
        )
        self._index: CatalogIndex = CatalogIndex(self._changed)
        self._not_given: set[WireName] = set()
        self._gone: dict[WireName, dict[WireName, tuple[Secondary, Owner]]] = {}
        """By catalog, the zones that are to be removed."""
        self._seen: Any = None
        self._broken: dict[Subject, str] = {}
        self._refused: dict[Subject, str] = {}

    @property
    def problems(self) -> dict[Subject, str]:
        """The alarms about catalogs."""
        return self._broken | self._refused

    async def look(self, *, is_leading: bool) -> bool:
        """Deal with some of the changed zones, and return whether more remain. Raises StoreError if
        a change fails."""
        if await self._look(is_leading):
            return True
        if is_leading:
            await self._unlisted.settle()
        return False

    async def _look(self, is_leading: bool) -> bool:
        settings, is_quiet = self._api.settings, bool(self._api.quiet_reason())
        entries, percent = entries_of(settings), settings.limits.mass_delete_percent
        with self._api.store.snapshot() as snapshot:
            seen = snapshot.revision(), entries, percent, is_leading, is_quiet
            if seen == self._seen:
                return False
            self._seen, slices = None, Slices(self._api.reactor)
            listed = effective_value(settings, SECONDARIES, snapshot.setting(SECONDARIES))
            if listed is not self._settings:
                await self._read_settings(listed, slices)
            await self._read_catalogs(snapshot, entries, slices)
            if is_leading:
                self._changed.add(self._not_given)
                self._not_given.clear()
            apexes = self._changed.next_zones(snapshot, ZONES_AT_ONCE // 2)
            found = self._plan(snapshot, entries, apexes)
        await self._apply_plan(apexes, found, is_leading)
        self._changed.finish()
        if self._changed.has_more or await self._remove_gone(percent, is_leading, is_quiet):
            return True
        self._seen = seen
        return False

    async def _read_settings(self, new: tuple[SecondarySection, ...], slices: Slices) -> None:
        removed, added = changed_parts(self._settings, new)
        before, after = dict[WireName, SecondarySection](), dict[WireName, SecondarySection]()
        for by_zone, entries in (before, removed), (after, added):
            for entry in entries:
                by_zone[parse_name(entry.zone)] = entry
                await slices.rest()
        self._changed.add(apex for apex in before | after if before.get(apex) != after.get(apex))
        self._unlisted.note_entries(before, after)
        is_list = attrgetter("is_list")
        if list(filter(is_list, removed)) != list(filter(is_list, added)):
            apexes = (parse_name(entry.zone) for entry in filter(is_list, new))
            self._catalogs = {apex: self._catalogs.get(apex, "") for apex in apexes}
            self._index.keep_only(self._catalogs)
            self._changed.compare_all()
        self._settings = new

    async def _read_catalogs(
        self, snapshot: LmdbReader, entries: SecondaryEntries, slices: Slices
    ) -> None:
        broken = {}
        for apex, before in self._catalogs.items():
            header, entry = snapshot.zone(apex), entries.find(snapshot, apex)
            is_own = bool(entry and entry.own_catalog)
            header = header if header and is_own != is_secondary(header) else None
            self._catalogs[apex] = why = await self._index.follow(snapshot, apex, header, slices)
            if bool(before) != bool(why):
                self._changed.compare_all()
            if why and (header or is_own):  # Otherwise it may just not be transferred yet.
                name = name_text(apex)
                what = f"the catalog {name} is not followed: {why}. No zone is removed."
                broken[CATALOG.about(name)] = what
        self._broken = broken

    def _plan(
        self, snapshot: LmdbReader, entries: SecondaryEntries, apexes: Collection[WireName]
    ) -> ReconcilePlan:
        headers = {apex: header for apex in apexes if (header := snapshot.zone(apex))}
        owners = {apex: owner_of(header) for apex, header in headers.items()}
        owned = {apex: owner for apex, owner in owners.items() if isinstance(owner, Secondary)}
        # A broken catalog keeps the members that it has in the store.
        catalogs = {
            catalog: {
                a: Member(owner.label) for a, owner in owned.items() if owner.catalog == catalog
            }
            if why
            else self._index.members(catalog, apexes)
            for catalog, why in self._catalogs.items()
        }
        listed = {apex: entry for apex in apexes if (entry := entries.find(snapshot, apex))}
        found = plan(frozenset(a for a in listed if not listed[a].own_catalog), catalogs, owned)
        for apex in found.unlisted.keys() & listed.keys():  # It has become an own catalog.
            found.give[apex] = found.unlisted.pop(apex), RELEASED
        staying = (headers.keys() & found.listed.keys()) - found.remove.keys()
        found.suspended = {apex for apex in staying if headers[apex].is_suspended}
        for apex in apexes:
            owner = None if apex in owned or apex in listed else found.listed.get(apex)
            before = self.awaited.pop(apex, None)
            if owner != (sent := self.unsent.pop(apex, before)):
                self.unsent[apex] = sent
            if owner:
                self.awaited[apex] = owner
        # An emptied dict keeps its size.
        self.awaited, self.unsent = self.awaited or {}, self.unsent or {}
        return found

    async def _apply_plan(
        self, apexes: Collection[WireName], found: ReconcilePlan, is_leading: bool
    ) -> None:
        """Reassign and resume *apexes* as planned; raises StoreError on failure."""
        self._not_given.difference_update(apexes)
        self._unlisted.note_zones(apexes, found.unlisted)
        for gone in self._gone.values():
            for apex in gone.keys() & apexes:
                del gone[apex]
        for apex, (owner, new) in found.remove.items():
            self._gone.setdefault(owner.catalog or apex, {})[apex] = owner, new
        if is_leading:
            for catalog in {catalog for _, catalog in found.ignored}:
                zones = [apex for apex, other in found.ignored if other == catalog]
                warn_of_zones(
                    zones, f"in the catalog {name_text(catalog)} ignored, as another list has them"
                )
            await self._log.give(found.give)
            await self._log.resume(found.suspended)
        else:
            self._not_given.update(found.give, found.suspended)

    async def _count_stored(self, catalog: WireName, count_max: float) -> int:
        """Return how many stored zones belong to *catalog*, but count only to *count_max*."""
        gone, slices = self._gone[catalog], Slices(self._api.reactor)
        count = len(gone)
        with self._api.store.snapshot() as snapshot:
            for apex in self._index.zones([catalog]):
                if count >= count_max:
                    break
                owner = (header := snapshot.zone(apex)) and owner_of(header)
                if apex not in gone and isinstance(owner, Secondary) and owner.catalog == catalog:
                    count += 1
                await slices.rest()
        return count

    async def _remove_gone(self, percent: int, is_leading: bool, is_quiet: bool) -> bool:
        """Remove the zones that their catalogs have dropped, unless the node *is_quiet*. More than
        *percent* of a catalog need an approval. Return whether any were removed."""
        refused, is_removed = dict[Subject, str](), False
        for catalog, gone in self._gone.items():
            if not gone or is_quiet or self._catalogs.get(catalog):
                continue
            enough = len(gone) * 100 // percent + 1 if percent else inf
            stored = await self._count_stored(catalog, enough)
            name, held = (
                name_text(catalog),
                HeldRemoval.of("catalog", plain(catalog), size=len(gone)),
            )
            problem = check_mass_removal(Loss(len(gone), stored), percent)
            if problem and not held.is_approved(self._api):
                refused[CATALOG.about(name)] = AlarmText.of(
                    f"the catalog {name} has removed zones or changed their labels: "
                    f"{str(problem.what).rstrip('.')}. The zones are kept. ",
                    held.remedy,
                )
            elif is_leading:
                warn_of_zones(gone, f"no longer in the catalog {name}, or with another label")
                await self._log.remove(gone)
                await held.end(self._api)
                is_removed = True
        self._refused = refused
        return is_removed
