"""Reads the store as it would be after a command, and records which zones were read."""

from collections.abc import Iterator
from itertools import islice, takewhile
from typing import Final

from dns_node.cluster.operations.conditions import IsInZone, Precondition, ZoneIs
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.changed_zone import Row, changed_rows
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import KEY_OCTETS_MAX
from dns_node.wire.names import ancestors, is_subdomain
from dns_node.wire.rrset import Node, WireName

LOOKUPS_CHECKED_MAX: Final = 1000
"""Maximum number of preconditions that say in which zone a name lies. A zone that is created at the
same moment for one of the other names gets its records from `ReverseRepair`."""


class StoreAfter:
    """The store *snapshot* with the *effects* of a command on top."""

    def __init__(self, snapshot: LmdbSnapshot, effects: Effects):
        self.snapshot, self.effects = snapshot, effects
        self._headers = {each.apex: each.header for each in effects.zones}
        self._stored: dict[WireName, ZoneHeader | None] = {}
        self._nodes: dict[int, dict[WireName, Node]] = {}
        self._overlays: dict[WireName, dict[str, int]] = {}
        self.zones_read: dict[WireName, None] = {}
        self._names_looked_up: dict[WireName, None] = {}
        for each in effects.zones:
            if each.rows is not None:
                self._nodes[each.rows.zone_id] = {o: n or {} for o, n in each.rows.changed.items()}
            self._overlays[each.apex] = {o.overlay.name: o.overlay.zone_id for o in each.overlays}
            self._nodes |= {o.overlay.zone_id: dict(o.edited) for o in each.overlays}

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone at *apex*. Its counts may be those before the command."""
        header = self.peek_zone(apex)
        if header is not None:
            self.zones_read[apex] = None
        return header

    def peek_zone(self, apex: WireName) -> ZoneHeader | None:
        """Like `zone`, but the zone does not count as read."""
        if apex not in self._stored:
            self._stored[apex] = self.snapshot.zone(apex)
        return self._headers.get(apex, self._stored[apex])

    def enclosing_zone(self, name: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the closest zone at or above *name*."""
        self._names_looked_up[name] = None
        stored = self.snapshot.enclosing_zone(name)
        for apex in ancestors(name):
            may_exist = apex in self._headers or (stored and len(apex) <= len(stored[0]))
            if may_exist and (header := self.zone(apex)):
                return apex, header
        return None

    def zones_below(self, name: WireName) -> list[WireName]:
        """Return the apexes of the zones at or below *name*."""
        later = (each[0] for each in self.snapshot.search_zones(b"", name) if each)
        stored = takewhile(lambda apex: is_subdomain(apex, name), later)
        apexes = {name, *stored, *(each for each in self._headers if is_subdomain(each, name))}
        return sorted(apex for apex in apexes if self._headers.get(apex, self.snapshot.zone(apex)))

    def overlays(self, apex: WireName, header: ZoneHeader) -> dict[str, int]:
        """Return the ids of the edited rows of the zone's views and pools, by overlay name."""
        return {each.name: each.zone_id for each in header.overlays} | self._overlays.get(apex, {})

    def node(self, zone_id: int, owner: WireName) -> Node:
        """Return the RRsets at *owner*, which may be none."""
        changed = self._nodes.get(zone_id, {})
        return changed[owner] if owner in changed else self.snapshot.node(zone_id, owner) or {}

    def changed_names(self, zone_id: int) -> list[WireName]:
        """Return the names whose rows under *zone_id* the command writes."""
        return list(self._nodes.get(zone_id, ()))

    def rows(self, zone_id: int) -> Iterator[list[Row]]:
        """Yield the encoded rows under *zone_id*, in batches."""
        return changed_rows(self.snapshot, zone_id, self._nodes.get(zone_id, {}))

    def value(self, key: str) -> str | None:
        """Return the note at *key*."""
        return self.effects.keys[key] if key in self.effects.keys else self.snapshot.value(key)

    def stored_notes(self, apex: WireName) -> Iterator[tuple[str, str]]:
        """Yield key and value of the notes that the records of a zone had before the command."""
        if len(prefix := f"{zone_key(apex)} ") <= KEY_OCTETS_MAX:
            yield from self.snapshot.values(prefix)

    def setting(self, name: str) -> str | None:
        """Return the cluster setting *name* as JSON, None if it has its default."""
        return self.effects.settings.get(name, self.snapshot.setting(name))

    def secret(self, name: str) -> str | None:
        """Return the secret *name* in encrypted form."""
        return self.effects.secrets.get(name, self.snapshot.secret(name))

    def preconditions(self) -> Iterator[Precondition]:
        """Yield the conditions under which the zones that were read are still the same."""
        for apex in self.zones_read:
            header = self.snapshot.zone(apex)
            yield ZoneIs(apex, header.zone_id, header.serial) if header else ZoneIs(apex, None)
        for name in islice(self._names_looked_up, LOOKUPS_CHECKED_MAX):
            found = self.snapshot.enclosing_zone(name)
            yield IsInZone(name, found and found[0])
