"""A zone as it is before or after one change, whether or not the store has that change."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property

from dns_node.dns.zone import find
from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.zone_checks.findings import UncheckedError, host_text
from dns_node.features.zone_checks.lookups import BaseLookups, Found, found_in
from dns_node.store.history import RRsetDiff
from dns_node.wire.names import canonical_key, is_subdomain
from dns_node.wire.rrset import Node, WireName

# Nonzero counts make `find` look for delegations, DNAMEs and wildcards.
_ANY_ZONE = ZoneHeader(0, 0, 0, "primary", 0, 1, 1, 1, 1, 1, b"", "")


class Rows:
    """The nodes stored under *zone_id*, except where *changed* has others."""

    def __init__(self, snapshot: ZoneSnapshot, zone_id: int, changed: Mapping[WireName, Node]):
        self.snapshot, self.zone_id, self.changed = snapshot, zone_id, dict(changed)

    def node(self, owner: WireName) -> Node:
        """Return the RRsets at *owner*."""
        if owner in self.changed:
            return self.changed[owner]
        return self.snapshot.node(self.zone_id, owner) or {}

    def apply(self, diffs: Iterable[RRsetDiff], *, is_after: bool) -> Rows:
        """Take the RRsets from one side of *diffs*, and return these rows."""
        for each in diffs:
            node = {**self.node(each.owner), each.rrtype: each.after if is_after else each.before}
            self.changed[each.owner] = {rrtype: rrset for rrtype, rrset in node.items() if rrset}
        return self


class ZoneVersion(BaseLookups):
    """Looks up names in the zone at *apex*, which has the rows *base* and perhaps those of a
    *view*. *zones()* returns the zones that its clients see. No lookup ever waits."""

    def __init__(
        self, zones: Callable[[], ZoneSnapshot], apex: WireName, base: Rows, view: Rows | None
    ):
        self.apex, self._read_zones, self._base, self._view = apex, zones, base, view
        self.rows = (base, view) if view else (base,)

    async def step(self, name: WireName, rrtype: int, *, validates: bool) -> Found:
        """Look up *name*. Raises UncheckedError if it is outside the zone."""
        result = find.find(self, self.apex, _ANY_ZONE, name, rrtype) if self._has(name) else None
        if (found := found_in(result, name)) is None:
            raise UncheckedError(f"{host_text(name)} is outside the zone", "CHECK looks it up.")
        return found

    def is_served(self, owner: WireName) -> bool:
        """Return whether neither a delegation nor another zone hides *owner*."""
        return self._has(owner) and find.find_cut(self, self.apex, _ANY_ZONE, owner) is None

    @cached_property
    def _zones(self) -> ZoneSnapshot:
        return self._read_zones()

    def _has(self, name: WireName) -> bool:
        if not is_subdomain(name, self.apex):
            return False
        closest = self._zones.enclosing_zone(name)
        return closest is None or len(closest[0]) <= len(self.apex)

    def node_at(self, apex: WireName, owner: WireName) -> Node:
        """Return the RRsets at *owner*, also below a delegation."""
        base = self._base.node(owner)
        return merge(base, self._view.node(owner)) if self._view else base

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, None when it has no records."""
        return self.node_at(self.apex, owner) or None

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        at = bisect_right(self._changed, canonical_key(owner), key=canonical_key)
        stored = self._stored_neighbours(owner, self._base.snapshot.successor)
        return min([*self._changed[at : at + 1], *stored], key=canonical_key, default=None)

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name with records before *owner* in canonical order."""
        at = bisect_left(self._changed, canonical_key(owner), key=canonical_key)
        stored = self._stored_neighbours(owner, self._base.snapshot.predecessor)
        return max([*self._changed[max(at - 1, 0) : at], *stored], key=canonical_key, default=None)

    @cached_property
    def _changed(self) -> list[WireName]:
        owners = {owner for rows in self.rows for owner in rows.changed}
        return sorted((each for each in owners if self.node_at(self.apex, each)), key=canonical_key)

    def _stored_neighbours(
        self, owner: WireName, step: Callable[[int, WireName], WireName | None]
    ) -> Iterable[WireName]:
        for rows in self.rows:
            name = step(rows.zone_id, owner)
            while name is not None and not self.node_at(self.apex, name):
                name = step(rows.zone_id, name)
            if name is not None:
                yield name
