"""The contents of a zone at an earlier revision, and deleted zones that can be restored."""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import (
    SIGNATURES_EXPIRED,
    HistoryRow,
    RRsetDiff,
    ZoneDiff,
    parse_history,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import DeadZone, compose_u64, parse_dead
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import with_serial


def search_rows(
    snapshot: LmdbSnapshot, apex: WireName, revision: int
) -> Iterator[HistoryRow | None]:
    """Yield one item for each revision after *revision*, oldest first: its history row restricted
    to the zone at *apex*, or None if it did not change that zone."""
    for _, value in snapshot.rows_of("history", compose_u64(revision + 1)):
        # Most rows concern other zones: only those that hold the octets of the name are parsed.
        yield parse_history(value).about(apex) if apex in value else None


class PastZone:
    """Reconstructs an earlier state of the zone at *apex* by undoing the changes that are passed to
    `undo_revision`. *zone_id* is 0 and *serial* -1 if the zone did not exist then."""

    def __init__(self, snapshot: LmdbSnapshot, apex: WireName):
        header = snapshot.zone(apex)
        self._snapshot, self._apex = snapshot, apex
        self.zone_id = 0 if header is None else header.zone_id
        self.serial = -1 if header is None else header.serial
        self.has_lost_signatures = False
        """Whether some RRsets have later signatures in place of those that they had."""
        self._is_past = self._is_expired = False
        self._gaps_end = snapshot.renewals_horizon()
        self._changes: list[ZoneDiff] = []
        # The history does not list changes of the serial alone: the apex is always looked at.
        self._before: dict[WireName, dict[int, RRset | None]] = {apex: {}}

    def undo_revision(self, row: HistoryRow) -> None:
        """Undo a *row* from `search_rows` in this reconstruction. Pass the rows oldest first."""
        for change in row.zones:
            self._undo_change(change)
            self._is_expired |= row.is_expired
            is_lost = SIGNATURES_EXPIRED in row.others or row.revision < self._gaps_end
            if is_lost and change.zone_id_after == self.zone_id:
                self.has_lost_signatures = True

    def _undo_change(self, change: ZoneDiff) -> None:
        if change.overlays or change.zone_id_before != change.zone_id_after:
            self._changes.append(replace(change, diff=()))
        if not self._is_past:
            self._is_past = True
            self.zone_id, self.serial = change.zone_id_before, change.serial_before
        if change.zone_id_after == self.zone_id:
            for entry in change.diff:
                # The earliest change to an RRset has its past value, so later changes are ignored.
                self._before.setdefault(entry.owner, {}).setdefault(entry.rrtype, entry.before)

    @property
    def is_kept(self) -> bool:
        """Whether the past zone can be reconstructed: its rows are still stored, or the zone did
        not exist."""
        if self.zone_id and self._is_expired:
            return False
        header = self._snapshot.zone(self._apex)
        if not self.zone_id or (header is not None and header.zone_id == self.zone_id):
            return True
        dead = self._snapshot.dead_zone(self.zone_id)
        return dead is not None and dead.apex == self._apex

    def node(self, owner: WireName) -> Node:
        """Return the RRsets at *owner* as of the earlier revision."""
        return self._past_node(owner, self._snapshot.node(self.zone_id, owner) or {})

    def nodes(self) -> Iterator[tuple[WireName, Node]]:
        """Yield the owner names with the RRsets that they had.

        The names that still exist come first, in canonical order; those that were created later
        have no RRsets. Then come the names that have changed since; those that were already yielded
        have no RRsets the second time.
        """
        for owner, node in self._snapshot.walk(self.zone_id):
            yield owner, self._past_node(owner, node)
        for owner in self._before:
            is_still_there = self._snapshot.node_row_octets(self.zone_id, owner)
            yield owner, {} if is_still_there else self.node(owner)

    def overlays(self) -> dict[str, dict[WireName, Node]]:
        """Return the records that users had entered for the zone's views and pools at the earlier
        revision, by view name (pools share one entry)."""
        return past_overlays(self._snapshot, self._apex, self._changes) if self.zone_id else {}

    def changes_since(self) -> Iterator[RRsetDiff]:
        """Yield the RRset changes since the earlier revision. If the zone has since been deleted or
        replaced, only the changes made before that are included."""
        for owner, rrsets in self._before.items():
            stored = self._snapshot.node(self.zone_id, owner) or {}
            for rrtype, before in rrsets.items():
                if stored.get(rrtype) != before:
                    yield RRsetDiff(owner, rrtype, before, stored.get(rrtype))

    def search_differences(self, other: PastZone) -> Iterator[WireName | None]:
        """Yield, in any order, the owner names whose RRsets differ in *other*, which is the same
        zone at another revision. Yield None for each other name examined."""
        if self.zone_id == other.zone_id:
            for owner in {**self._before, **other._before}:
                yield owner if self.node(owner) != other.node(owner) else None
            return
        for owner, node in self.nodes():
            yield owner if node and node != other.node(owner) else None
        for owner, node in other.nodes():
            yield owner if node and not self.node(owner) else None

    def _past_node(self, owner: WireName, node: Node) -> Node:
        before = self._before.get(owner)
        if before is None:
            return node
        rrsets = {**node, **before}.items()
        found = {rrtype: rrset for rrtype, rrset in rrsets if rrset is not None}
        if owner == self._apex and SOA in found:
            found[SOA] = with_serial(found[SOA], self.serial)
        return found


def past_overlays(
    snapshot: LmdbSnapshot, apex: WireName, changes: Sequence[ZoneDiff]
) -> dict[str, dict[WireName, Node]]:
    """Return the user-edited records of each overlay of the zone at *apex*, by overlay name, as
    they were before *changes*. *changes* must list all changes since then, oldest first."""

    def ids_in(header: ZoneHeader | None) -> dict[str, int]:
        return {each.name: each.zone_id for each in (header.overlays if header else ())}

    overlays = ids_in(snapshot.zone(apex))
    restored: dict[int, dict[str, int]] = {}
    before: dict[int, dict[tuple[WireName, int], RRset | None]] = {}
    for change in reversed(changes):
        for diff in change.overlays:
            overlays[diff.name] = diff.zone_id
            earlier = (((each.owner, each.rrtype), each.before) for each in diff.edited)
            before.setdefault(diff.zone_id, {}).update(earlier)
        if change.has_other_overlays or not (change.zone_id_before and change.zone_id_after):
            restored[change.zone_id_after], dead = (
                overlays,
                snapshot.dead_zone(change.zone_id_before),
            )
            overlays = restored.get(change.zone_id_before, ids_in(dead.header if dead else None))
            overlays = overlays if change.zone_id_before else {}
        elif change.zone_id_before != change.zone_id_after:
            restored[change.zone_id_after] = {}
    found: dict[str, dict[WireName, Node]] = {}
    for name, zone_id in overlays.items():
        nodes = {owner: dict(node) for owner, node in snapshot.walk(zone_id)}
        for (owner, rrtype), rrset in before.get(zone_id, {}).items():
            if rrset is None:
                nodes.get(owner, {}).pop(rrtype, None)
            else:
                nodes.setdefault(owner, {})[rrtype] = rrset
        found[name] = {owner: node for owner, node in nodes.items() if node}
    return found


def search_deleted_zones(snapshot: LmdbSnapshot) -> Iterator[tuple[int, DeadZone] | None]:
    """Yield (zone id, row) for each restorable version of a deleted zone, and None for each other
    row examined. The same apex may occur several times."""
    horizon = snapshot.meta().history_horizon
    for key, value in snapshot.rows_of("dead"):
        dead = parse_dead(value)
        is_kept = dead.header is not None and dead.revision >= horizon
        is_deleted = is_kept and snapshot.zone(dead.apex) is None
        yield (int.from_bytes(key), dead) if is_deleted else None
