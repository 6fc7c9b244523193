"""Finds the catalogs that list a zone. The index follows their changes through the history, so one
new member costs the same in a catalog of any size."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import chain

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.slices import Slices
from dns_node.store.history import parse_history
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64
from dns_node.transfers.catalog import (
    COO,
    TWICE,
    CatalogError,
    Member,
    ReadNode,
    check_version,
    member_label,
    read_member,
)
from dns_node.wire.rrset import WireName


@dataclass
class _Catalog:
    zone_id: int = 0
    revision: int = 0
    zones: dict[bytes, WireName] = field(default_factory=dict)
    """The members, by their labels."""
    labels: dict[WireName, bytes] = field(default_factory=dict)
    heirs: dict[WireName, WireName] = field(default_factory=dict)
    """The coo properties of the members that have one."""
    broken: dict[bytes, str] = field(default_factory=dict)
    """The errors of members, by their labels."""

    def forget(self, label: bytes) -> WireName | None:
        """Remove the member with *label*, and return its zone."""
        self.broken.pop(label, None)
        if zone := self.zones.pop(label, None):
            del self.labels[zone]
            self.heirs.pop(zone, None)
        return zone

    def read(self, apex: WireName, label: bytes, read: ReadNode) -> WireName | None:
        """Add the member with *label*, and return its zone."""
        try:
            found = None if label in self.zones else read_member(apex, label, read)
            if found and found[0] in self.labels:
                raise CatalogError(TWICE)
        except CatalogError as error:
            self.broken[label] = str(error)
            return None
        if found is None:
            return None
        zone, member = found
        self.zones[label], self.labels[zone] = zone, label
        if member.coo:
            self.heirs[zone] = member.coo
        return zone


class CatalogIndex:
    """The members of the catalogs. *changed* is told which zones have other entries."""

    def __init__(self, changed: ChangedZones):
        self._changed = changed
        self._catalogs = defaultdict[WireName, _Catalog](_Catalog)

    async def follow(
        self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader | None, slices: Slices
    ) -> str:
        """Index the catalog at *apex*, which is empty without a *header*. Return why it is not
        usable, or ''."""
        catalog, zone_id = self._catalogs[apex], header.zone_id if header else 0
        read = partial(snapshot.node, zone_id)
        owners = self._changed_owners(snapshot, apex, catalog) if zone_id else []
        if owners is None or zone_id != catalog.zone_id:
            catalog = _Catalog(zone_id)
            for owner, node in snapshot.walk(zone_id) if zone_id else ():
                if label := member_label(apex, owner):
                    # A coo property comes after its member, which is then read again.
                    catalog.forget(label)
                    catalog.read(apex, label, read if owner.startswith(COO) else {owner: node}.get)
                await slices.rest()
            self._catalogs[apex] = catalog
            self._changed.compare_all()
        elif owners:
            labels = {member_label(apex, owner) for owner in owners} - {b""} | catalog.broken.keys()
            self._changed.add(filter(None, map(catalog.forget, labels)))
            for label in sorted(labels):
                self._changed.add(filter(None, [catalog.read(apex, label, read)]))
                await slices.rest()
        catalog.revision = snapshot.revision()
        try:
            check_version(apex, read)
        except CatalogError as error:
            return str(error)
        return next(iter(catalog.broken.values()), "")

    def _changed_owners(
        self, snapshot: LmdbReader, apex: WireName, catalog: _Catalog
    ) -> list[WireName] | None:
        """Return the names that have changed in a catalog; None if the history can't tell."""
        meta = snapshot.meta()
        if not catalog.zone_id or not meta.history_horizon - 1 <= catalog.revision <= meta.revision:
            return None
        owners = []
        for _, value in snapshot.rows_of("history", compose_u64(catalog.revision + 1)):
            if apex in value:
                row = parse_history(value)
                for zone in (each for each in row.zones if each.apex == apex):
                    if row.is_expired or zone.zone_id_before != zone.zone_id_after:
                        return None
                    owners += [each.owner for each in zone.diff]
        return owners

    def keep_only(self, catalogs: Collection[WireName]) -> None:
        """Forget the other catalogs."""
        for apex in self._catalogs.keys() - catalogs:
            del self._catalogs[apex]

    def zones(self, catalogs: Iterable[WireName]) -> Iterator[WireName]:
        """Return the members of *catalogs*."""
        return chain.from_iterable(self._catalogs[apex].labels for apex in catalogs)

    def members(self, apex: WireName, zones: Iterable[WireName]) -> dict[WireName, Member]:
        """Return the entries of *zones* in the catalog at *apex*."""
        labels, heirs = self._catalogs[apex].labels, self._catalogs[apex].heirs
        return {zone: Member(labels[zone], heirs.get(zone)) for zone in zones if zone in labels}
