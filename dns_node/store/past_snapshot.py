"""Reads the zones as of a recent revision, by undoing the later history rows in memory.

Each row is indexed once, for all earlier revisions. So reading each revision of a batch takes about
constant time, however far the store is ahead.
"""

from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator
from heapq import merge
from itertools import takewhile
from operator import itemgetter
from typing import Final

from msgspec.structs import replace

from dns_node.dns.zone.node_row import compose_node, owner_key, parse_owner_key
from dns_node.dns.zone.snapshot import Overlay, Tally, ZoneHeader
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ancestors, is_wildcard
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNAME, NS

type _Versions[Value] = list[tuple[int, Value]]
"""The revisions that changed a value, in ascending order, each with the value before it."""

_revision_of: Final = itemgetter(0)


def _value_at[Value](versions: _Versions[Value], revision: int, latest: Value) -> Value:
    at = bisect_right(versions, revision, key=_revision_of)
    return versions[at][1] if at < len(versions) else latest


class _ChangedNames:
    """The names that have changed under one zone id, with their earlier RRsets."""

    def __init__(self) -> None:
        self.rrsets: dict[WireName, dict[int, _Versions[RRset | None]]] = {}
        self.skips: dict[tuple[WireName, bool], WireName | None] = {}
        """For a changed name and a direction, a name up to which all stored names have changed."""
        self._changes: list[tuple[int, WireName]] = []
        self._revision = 0
        self._keys: list[bytes] = []
        """The result of `existing_keys` at `_revision`, except for the `_unchecked` names."""
        self._unchecked: set[WireName] = set()

    def add(self, revision: int, diffs: Iterable[RRsetDiff]) -> None:
        """Record the *diffs* of *revision*."""
        changes = []
        for each in diffs:
            versions = self.rrsets.setdefault(each.owner, {}).setdefault(each.rrtype, [])
            insort(versions, (revision, each.before), key=_revision_of)
            changes.append((revision, each.owner))
            self._unchecked.add(each.owner)
        at = self._changes_until(revision)
        self._changes[at:at] = changes

    def _changes_until(self, revision: int) -> int:
        return bisect_right(self._changes, revision, key=_revision_of)

    def existing_keys(self, past: PastSnapshot, zone_id: int) -> list[bytes]:
        """Return the sorted owner keys of the changed names that have records in *past*. The next
        call modifies the list."""
        start, end = sorted(map(self._changes_until, (self._revision, past.revision())))
        self._unchecked.update(owner for _, owner in self._changes[start:end])
        self._revision, keys = past.revision(), self._keys
        for owner in self._unchecked:
            key = owner_key(owner)
            found = [key] if past.node(zone_id, owner) else []
            keys[bisect_left(keys, key) : bisect_right(keys, key)] = found
        self._unchecked.clear()
        return keys


class UndoIndex:
    """The RRsets and zone headers that a series of revisions has overwritten."""

    def __init__(self) -> None:
        self.names: defaultdict[int, _ChangedNames] = defaultdict(_ChangedNames)
        self.headers: dict[WireName, _Versions[ZoneHeader | None]] = {}

    def add(self, latest: LmdbSnapshot, row: HistoryRow) -> bool:
        """Add *row*, after all later rows of *latest*. Return False if it can't be undone."""
        for zone in row.zones:
            self.names[zone.zone_id_after].add(row.revision, zone.diff)
            for each in zone.overlays:
                self.names[each.zone_id].add(row.revision, each.edited)
                self.names[each.zone_id + 1].add(row.revision, each.published)
            if _affects_header(zone):
                header = self._header_before(latest, row.revision, zone)
                if zone.zone_id_before and header is None:
                    return False
                versions = self.headers.setdefault(zone.apex, [])
                insort(versions, (row.revision, header), key=_revision_of)
        return not row.is_expired

    def _header_before(
        self, latest: LmdbSnapshot, revision: int, zone: ZoneDiff
    ) -> ZoneHeader | None:
        header = _value_at(self.headers.get(zone.apex, []), revision, latest.zone(zone.apex))
        overlays = _overlays_before(header, zone) if header and not zone.has_other_overlays else ()
        if header is None or zone.zone_id_before != zone.zone_id_after:
            dead = latest.dead_zone(zone.zone_id_before)
            if dead is None or dead.header is None or dead.revision != revision:
                return None
            return replace(dead.header, overlays=overlays or dead.header.overlays)
        cuts, dnames, wildcards = header.cuts, header.dnames, header.wildcards
        for each in zone.diff:
            added = bool(each.after) - bool(each.before)
            if each.rrtype == NS and each.owner != zone.apex:
                cuts -= added
            elif each.rrtype == DNAME:
                dnames -= added
        for owner in {each.owner for each in zone.diff if is_wildcard(each.owner)}:
            after = PastSnapshot(latest, self, revision).node(header.zone_id, owner)
            before = PastSnapshot(latest, self, revision - 1).node(header.zone_id, owner)
            wildcards -= bool(after) - bool(before)
        return replace(header, cuts=cuts, dnames=dnames, wildcards=wildcards, overlays=overlays)


def _affects_header(zone: ZoneDiff) -> bool:
    if zone.overlays or zone.zone_id_before != zone.zone_id_after:
        return True
    return any(each.rrtype in (NS, DNAME) or is_wildcard(each.owner) for each in zone.diff)


def _overlays_before(header: ZoneHeader, zone: ZoneDiff) -> tuple[Overlay, ...]:
    overlays = {each.name: each for each in header.overlays}
    for each in zone.overlays:
        # Nonzero counts make lookups skip no step.
        tally = Tally(1, 1, 1, 1, 1, each.zone_id.to_bytes(32))
        overlays[each.name] = Overlay(each.name, each.zone_id, tally, tally)
    return tuple(overlays[name] for name in sorted(overlays))


class PastSnapshot(LmdbSnapshot):
    """The snapshot *latest*, in which zones and names are looked up as of *revision*. *undo* must
    have all later revisions.

    Serials, the numbers of names and records, the list of all zones, NSEC3 hashes and all data
    outside zones are not turned back. A view that got its records later may have an empty overlay.
    """

    def __init__(self, latest: LmdbSnapshot, undo: UndoIndex, revision: int):
        self._tables, self._transaction = latest._tables, latest._transaction
        self._latest, self._undo, self._revision = latest, undo, revision

    def revision(self) -> int:
        """Return the revision that this snapshot shows."""
        return self._revision

    def setting(self, name: str) -> str | None:
        """Return the latest value of a cluster setting."""
        return self._latest.setting(name)

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        header = self._latest.zone(apex)
        if apex in self._undo.headers:
            header = _value_at(self._undo.headers[apex], self._revision, header)
        if header is not None and header.overlays:
            # `HiddenRuns` identifies the contents of a zone by its digest.
            return replace(header, digest=self._revision.to_bytes(8) + header.digest[8:])
        return header

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone with the longest apex that is *owner* or an ancestor of it."""
        if not self._undo.headers:
            found = self._latest.enclosing_zone(owner)
            if found is None or not found[1].overlays:
                return found
        for apex in ancestors(owner):
            if (header := self.zone(apex)) is not None:
                return None if self._encloses_nothing(apex, header) else (apex, header)
        return None

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, or None when no record is there."""
        stored = self._latest.node(zone_id, owner)
        if (changed := self._undo.names[zone_id].rrsets.get(owner)) is None:
            return stored
        node: dict[int, RRset | None] = dict(stored or {})
        for rrtype, versions in changed.items():
            node[rrtype] = _value_at(versions, self._revision, node.get(rrtype))
        return {rrtype: rrset for rrtype, rrset in sorted(node.items()) if rrset} or None

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        keys = self._undo.names[zone_id].existing_keys(self, zone_id)
        at = bisect_right(keys, owner_key(owner))
        found = keys[at : at + 1] + self._next_unchanged(zone_id, owner, is_forward=True)
        return parse_owner_key(min(found)) if found else None

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name with records before *owner* in canonical order."""
        keys = self._undo.names[zone_id].existing_keys(self, zone_id)
        at = bisect_left(keys, owner_key(owner))
        found = keys[max(at - 1, 0) : at] + self._next_unchanged(zone_id, owner, is_forward=False)
        return parse_owner_key(max(found)) if found else None

    def _next_unchanged(self, zone_id: int, owner: WireName, *, is_forward: bool) -> list[bytes]:
        """Return the owner key of the nearest name that has not changed, in a list, or else []."""
        changed, passed = self._undo.names[zone_id], []
        step = self._latest.successor if is_forward else self._latest.predecessor
        name = owner if owner in changed.rrsets else step(zone_id, owner)
        while name in changed.rrsets:
            passed.append(start := (name, is_forward))
            name = changed.skips[start] if start in changed.skips else step(zone_id, name)
        changed.skips.update(dict.fromkeys(passed, name))
        return [] if name is None else [owner_key(name)]

    def rows_of(
        self, table: str, start: bytes = b"", prefix: bytes = b""
    ) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of a table from *start* on, as long as the keys have *prefix*. For the
        table `names`, both must begin with a zone id."""
        stored = self._latest.rows_of(table, start, prefix)
        if table != "names":
            return stored
        head, zone_id = prefix[:4], int.from_bytes(prefix[:4])
        changed = self._undo.names[zone_id]
        skipped = set(map(owner_key, changed.rrsets))
        keys = changed.existing_keys(self, zone_id)
        restored = (
            (head + owner_key(owner), compose_node(owner, self.node(zone_id, owner) or {}))
            for owner in map(parse_owner_key, keys[bisect_left(keys, start[4:]) :])
        )
        return merge(
            (row for row in stored if row[0][4:] not in skipped),
            takewhile(lambda row: row[0].startswith(prefix), restored),
        )
