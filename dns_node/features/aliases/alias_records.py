"""An in-memory index of the ALIAS records in the store."""

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from dns_node.dns.zone import node_row
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.aliases.addresses import ADDRESS_TYPES, REFRESH_INTERFACE, ZoneName
from dns_node.store.history import ZoneDiff, parse_history
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ALIAS

REVISIONS_MAX: Final = 1000
"""If the index is more than this many revisions behind the store, it is rebuilt from all zones
instead of being updated from the history."""
QUICK_REVISIONS: Final = 4
"""Maximum number of revisions indexed on the reactor thread; a larger update runs in another
thread."""
QUICK_NAMES: Final = 5000
"""Maximum number of names scanned for ALIAS records on the reactor thread."""
QUICK_ZONES: Final = 200
"""Maximum number of new zones scanned for ALIAS records on the reactor thread."""

_ROWS_AT_ONCE: Final = 1000
_OCTETS: Final = ALIAS.to_bytes(2, "big")


class AliasIndex:
    """The names with an ALIAS record, each with the apex of its zone."""

    def __init__(self) -> None:
        self.names: set[ZoneName] = set()
        self._changed: set[ZoneName] = set()
        self._revision = -1

    def take_changed(self) -> set[ZoneName]:
        """Return the names whose ALIAS record may have been added, changed or removed since the
        last call, or that have lost addresses."""
        changed, self._changed = self._changed, set()
        return changed

    def is_quick(self, snapshot: LmdbReader) -> bool:
        """Return whether the pending index update is small enough to run on the reactor thread."""
        if self._is_unaffected(snapshot):
            return True
        revision = snapshot.revision()
        if self._is_behind(snapshot) or revision - self._revision > QUICK_REVISIONS:
            return False
        fresh = {zone.apex for zone in self._changes(snapshot, revision) if _is_new(zone)}
        if len(fresh) > QUICK_ZONES:
            return False
        found = map(snapshot.zone, fresh)
        return sum(header.names for header in found if header is not None) <= QUICK_NAMES

    def _is_unaffected(self, snapshot: LmdbReader) -> bool:
        """Return whether only plain records of zones without an ALIAS record have changed."""
        if snapshot.revision() == self._revision:
            return True
        apexes = {name.apex for name in self.names}
        return snapshot.last_change(apexes.__contains__ if apexes else None) <= self._revision

    def _is_behind(self, snapshot: LmdbReader) -> bool:
        """Return whether the index must be rebuilt from all zones: it was never built, it is too
        far behind, or the history that it needs was deleted."""
        missed = snapshot.revision() - self._revision
        return (
            self._revision < 0
            or missed > REVISIONS_MAX
            or (missed > 0 and snapshot.history(self._revision + 1) is None)
        )

    def search(self, snapshot: LmdbReader) -> None:
        """Rebuild the index in one pass over all names, which is much faster than one pass per
        zone."""
        found = [key for key, value in snapshot.rows_of("names") if _has_alias(value)]
        apexes = {header.zone_id: apex for apex, header in snapshot.zones()} if found else {}
        owners = ((int.from_bytes(key[:4]), node_row.parse_owner_key(key[4:])) for key in found)
        # Skip rows that belong to deleted zones or to stored zone files.
        self._changed |= self.names
        self.names = {ZoneName(apexes[number], o) for number, o in owners if number in apexes}
        self._changed |= self.names
        self._revision = snapshot.revision()

    def follow(self, snapshot: LmdbReader) -> None:
        """Update the index with the changes since the last call."""
        if self._is_unaffected(snapshot):
            self._revision = snapshot.revision()
            return
        if self._is_behind(snapshot):
            self.search(snapshot)
            return
        revision = snapshot.revision()
        changes = list(self._changes(snapshot, revision))
        fresh = {zone.apex for zone in changes if _is_new(zone)}
        for zone in changes:
            for part in zone.diff:
                name = ZoneName(zone.apex, part.owner)
                if part.rrtype == ALIAS:
                    (self.names.discard if part.after is None else self.names.add)(name)
                    self._changed.add(name)
                elif part.rrtype in ADDRESS_TYPES and part.after is None and name in self.names:
                    self._changed.add(name)
        if fresh:
            replaced = {name for name in self.names if name.apex in fresh}
            self.names -= replaced
            self._changed |= replaced
        for apex in fresh:
            header = snapshot.zone(apex)
            if header is not None:
                self._search_zone(snapshot, apex, header)
        self._revision = revision

    def _changes(self, snapshot: LmdbReader, revision: int) -> Iterator[ZoneDiff]:
        if revision > self._revision:
            for _, value in snapshot.rows_of("history", compose_u64(self._revision + 1)):
                # The task's own changes must make nothing due, or a target that alternates between
                # IPv4 and IPv6 would be refreshed without a pause.
                if (row := parse_history(value)).interface != REFRESH_INTERFACE:
                    # If the details are gone, the zone is searched like a new one.
                    for zone in row.zones:
                        yield replace(zone, zone_id_before=0) if row.is_expired else zone

    def _search_zone(self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader) -> None:
        for rows in snapshot.stored_rows(header.zone_id, _ROWS_AT_ONCE):
            if _OCTETS in b"".join([value for _, value in rows]):
                found = (key for key, value in rows if _has_alias(value))
                names = {ZoneName(apex, node_row.parse_owner_key(key[4:])) for key in found}
                self.names |= names
                self._changed |= names


def _has_alias(row: bytes) -> bool:
    # Parsing takes longer than looking for two octets that few rows have.
    return _OCTETS in row and ALIAS in node_row.parse_node(row)


def _is_new(zone: ZoneDiff) -> bool:
    """Return whether *zone* was created, deleted or replaced as a whole."""
    return zone.zone_id_before != zone.zone_id_after
