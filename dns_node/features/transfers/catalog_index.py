"""Finds the catalogs that list a zone. The index follows their changes through the history, so one
new member costs the same in a catalog of any size."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.processes.zone_tables import ROWS_AT_ONCE, Database, marks
from dns_node.service.slices import Slices
from dns_node.store.history import parse_history
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64
from dns_node.transfers.catalog import (
    TWICE,
    CatalogError,
    Member,
    ReadNode,
    check_version,
    member_label,
    read_member,
)
from dns_node.wire.rrset import WireName

_SCHEMA: Final = """
    CREATE TABLE IF NOT EXISTS members (catalog, label, zone, coo, PRIMARY KEY (catalog, label))
        WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS by_zone ON members (zone);
    CREATE TABLE IF NOT EXISTS stored (zone PRIMARY KEY, catalog) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS by_catalog ON stored (catalog);"""


@dataclass
class _Catalog:
    zone_id: int = 0
    revision: int = 0
    broken: dict[bytes, str] = field(default_factory=dict)
    """The errors of members, by their labels."""
    twice: set[WireName] = field(default_factory=set)


class CatalogIndex:
    """The members of the catalogs, and the catalogs that own the stored zones. They are kept in a
    file, which starts empty. *on_change* gets the zones whose entries have changed."""

    def __init__(self, data_directory: Path, on_change: Callable[[Iterable[WireName]], None]):
        self._file = Database(data_directory, "catalogs", _SCHEMA)
        self._file.delete()
        self._on_change = on_change
        self._catalogs = defaultdict[WireName, _Catalog](_Catalog)

    async def follow(
        self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader | None, slices: Slices
    ) -> str:
        """Index the catalog at *apex*, which is empty without a *header*. Return why it is not
        usable, or ''."""
        catalog, zone_id = self._catalogs[apex], header.zone_id if header else 0
        read = partial(snapshot.node, zone_id)
        owners: Iterable[WireName] | None
        owners = self._changed_owners(snapshot, apex, catalog) if zone_id else ()
        labels: Iterable[bytes] = ()
        if owners is None or zone_id != catalog.zone_id:
            owners = (owner for owner, _ in snapshot.walk(zone_id)) if zone_id else ()
            labels = chain(list(catalog.broken), (label for label, _ in self.entries(apex)))
        labels = chain(labels, filter(None, (member_label(apex, owner) for owner in owners)))
        while some := set(islice(labels, ROWS_AT_ONCE // 2)):
            self._update(apex, some, read)
            await slices.rest()
        catalog.zone_id, catalog.revision = zone_id, snapshot.revision()
        try:
            check_version(apex, read)
        except CatalogError as error:
            return str(error)
        return TWICE if catalog.twice else next(iter(catalog.broken.values()), "")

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

    def entries(self, apex: WireName) -> Iterator[tuple[bytes, WireName]]:
        """Yield (label, zone) for the members of the catalog at *apex*."""
        query = "SELECT label, zone FROM members WHERE catalog = ? AND label > ? ORDER BY 1 LIMIT ?"
        label = b""
        while rows := self._file.run(query, apex, label, ROWS_AT_ONCE):
            yield from rows
            label = rows[-1][0]

    def _update(self, apex: WireName, labels: set[bytes], read: ReadNode) -> None:
        catalog, new = self._catalogs[apex], set()
        for label in labels:
            catalog.broken.pop(label, None)
            try:
                if found := read_member(apex, label, read):
                    new.add((apex, label, found[0], found[1].coo))
            except CatalogError as error:
                catalog.broken[label] = str(error)
        where = f"FROM members WHERE catalog = ? AND label IN ({marks(labels)})"
        old = set(self._file.run(f"SELECT * {where}", apex, *labels))
        if zones := sorted({row[2] for row in old ^ new}):
            self._file.run(f"DELETE {where}", apex, *labels)
            self._file.replace("members", new)
            counts = Counter(row[2] for row in self._rows(zones) if row[0] == apex)
            catalog.twice.difference_update(zones)
            catalog.twice.update(zone for zone, count in counts.items() if count > 1)
            self._on_change(zones)

    def _rows(self, zones: Collection[WireName]) -> list[Any]:
        return self._file.run(f"SELECT * FROM members WHERE zone IN ({marks(zones)})", *zones)

    def members(self, zones: Collection[WireName]) -> dict[WireName, dict[WireName, Member]]:
        """Return the entries of *zones*, by catalog."""
        found: dict[WireName, dict[WireName, Member]] = {}
        for catalog, label, zone, coo in self._rows(zones):
            found.setdefault(catalog, {})[zone] = Member(label, coo)
        return found

    def note_stored(self, zones: Collection[WireName], catalogs: dict[WireName, WireName]) -> None:
        """Note which of *zones* exist in the store as members of *catalogs*."""
        self._file.run(f"DELETE FROM stored WHERE zone IN ({marks(zones)})", *zones)
        self._file.replace("stored", catalogs.items())

    def count_stored(self, catalog: WireName, count_max: int) -> int:
        """Return how many zones in the store belong to *catalog*, but count only to *count_max*."""
        query = "SELECT count(*) FROM (SELECT 1 FROM stored WHERE catalog = ? LIMIT ?)"
        return int(self._file.run(query, catalog, count_max)[0][0])
