"""Reconstructs the records of the zones that revisions have loaded, replaced or deleted as a whole.

The history only names such contents by their zone ids. Their rows are still in the store, but later
revisions may have changed them.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator

from msgspec.structs import replace

from dns_node.store.history import (
    HistoryRow,
    OverlayDiff,
    RRsetDiff,
    ZoneDiff,
    parse_history,
    parse_outline,
    rrset_diffs,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_view import compare_contents
from dns_node.store.past_zone import past_overlays
from dns_node.store.rewind import revision_before
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import with_serial


class WholeZones:
    """The contents of the zones for which *is_wanted* is true, while the history is read backwards.
    Each revision is read only once, however many zones are reconstructed."""

    def __init__(self, snapshot: LmdbSnapshot, is_wanted: Callable[[WireName], bool]):
        self._snapshot, self._is_wanted = snapshot, is_wanted
        self._revision = snapshot.revision()
        """The changes after this revision have been undone."""
        self._earlier = defaultdict[int, dict[WireName, dict[int, RRset | None]]](dict)
        """By zone id, the values that the changed RRsets had at `_revision`."""
        self._of_overlays = defaultdict[WireName, list[ZoneDiff]](list)
        """By apex, the later changes that `past_overlays` needs, newest first."""
        self._lost: set[int] = set()
        """The zone ids whose later changes have expired."""
        self._last_kept = self._revision
        """A restore has discarded the contents of the revisions between this one and itself."""

    def rewind(self, revision: int) -> Iterator[None]:
        """Undo the changes after *revision*, in memory. Yields to allow pauses."""
        for value in self._snapshot.stored_histories(self._revision + 1):
            outline = parse_outline(value)
            if outline.revision <= revision:
                break
            if outline.interface == "restore":
                self._last_kept = min(self._last_kept, revision_before(parse_history(value)))
            if any(self._is_wanted(zone.apex) for zone in outline.zones):
                yield from self._undo(parse_history(value))
            yield None
        self._revision = revision

    def _undo(self, row: HistoryRow) -> Iterator[None]:
        for zone in (each for each in reversed(row.zones) if self._is_wanted(each.apex)):
            if row.is_expired:
                self._lost.add(zone.zone_id_after)
            if zone.overlays or zone.zone_id_before != zone.zone_id_after:
                self._of_overlays[zone.apex].append(replace(zone, diff=()))
            for entry in zone.diff:
                if not entry.is_signer_generated:
                    node = self._earlier[zone.zone_id_after].setdefault(entry.owner, {})
                    node[entry.rrtype] = entry.before
                yield None

    def is_kept(self, apex: WireName, zone_id: int) -> bool:
        """Return whether the contents under *zone_id* are known at the present revision."""
        if not zone_id:
            return True
        if zone_id in self._lost or self._revision > self._last_kept:
            return False
        header, dead = self._snapshot.zone(apex), self._snapshot.dead_zone(zone_id)
        return bool((header and header.zone_id == zone_id) or (dead and dead.apex == apex))

    def differences(self, zone: ZoneDiff) -> Iterator[RRsetDiff | None]:
        """Yield the RRsets that differ after the change *zone* of the present revision, and None to
        allow pauses. Contents that are not kept count as empty."""
        ids = zone.zone_id_before, zone.zone_id_after
        old_id, new_id = (each if self.is_kept(zone.apex, each) else 0 for each in ids)
        for owner in self._owners(old_id, new_id):
            if owner is not None:
                old = self._node(old_id, owner, zone.serial_before)
                new = self._node(new_id, owner, zone.serial_after)
                yield from rrset_diffs({owner: new}, {owner: old})
            yield None

    def overlays(self, zone: ZoneDiff) -> Iterator[OverlayDiff]:
        """Like `differences`, for the records of the zone's views and for its pools."""
        if zone.zone_id_before and zone.zone_id_after and not zone.has_other_overlays:
            return iter(zone.overlays)
        later = self._of_overlays[zone.apex][::-1]
        old, new = (
            past_overlays(self._snapshot, zone.apex, changes)
            if zone_id and self.is_kept(zone.apex, zone_id)
            else {}
            for zone_id, changes in (
                (zone.zone_id_before, [zone, *later]),
                (zone.zone_id_after, later),
            )
        )
        return compare_contents(old, new)

    def _owners(self, old_id: int, new_id: int) -> Iterator[WireName | None]:
        """Yield each name that may have had records under either id once, and None for repeats."""
        changed = {**self._earlier[old_id], **self._earlier[new_id]}
        for owner, _ in self._snapshot.walk(new_id) if new_id else ():
            yield None if owner in changed else owner
        for owner, _ in self._snapshot.walk(old_id) if old_id else ():
            is_seen = owner in changed or (new_id and self._snapshot.node_row_octets(new_id, owner))
            yield None if is_seen else owner
        yield from changed

    def _node(self, zone_id: int, owner: WireName, serial: int) -> Node:
        if not zone_id:
            return {}
        stored = self._snapshot.node(zone_id, owner) or {}
        rrsets = {**stored, **self._earlier[zone_id].get(owner, {})}.items()
        node = {rrtype: rrset for rrtype, rrset in rrsets if rrset is not None}
        if SOA in node:
            node[SOA] = with_serial(node[SOA], serial)
        return node
