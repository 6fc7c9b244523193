"""How long resolvers may keep what a zone has served, even if its TTLs have been lowered since."""

import threading
from collections.abc import Iterator
from typing import Final
from weakref import WeakKeyDictionary

from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import ZoneDiff, parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot, Tables
from dns_node.store.rows import compose_u64
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DS

CACHED_S_MAX: Final = 7 * 86_400
"""Longest time that resolvers cache a record, whatever its TTL (RFC 8767 section 4). This cap keeps
a record with a huge TTL from delaying a rollover for years."""


class _Index:
    """The TTLs that the history shows as withdrawn. Each row is read once, for all zones."""

    def __init__(self, jumped_ms: int):
        self.jumped_ms = jumped_ms
        self.revision = self.trimmed_ms = self._kept = 0
        self.until_ms: dict[tuple[WireName, WireName | None], int] = {}
        """When these TTLs run out: by zone, and by zone and child for DS records."""
        self.lost_ms: dict[WireName, int] = {}
        """The time up to which a zone's changes are unknown, if it is not `trimmed_ms`."""

    def follow(self, snapshot: LmdbSnapshot, now_ms: int) -> None:
        """Add the new revisions of *snapshot*."""
        start = max(self.revision + 1, snapshot.meta().history_horizon)
        for _, value in snapshot.rows_of("history", compose_u64(start)):
            outline = parse_outline(value)
            at_ms = min(max(outline.at_ms, self.jumped_ms), now_ms)
            if self.revision + 1 < start:
                self.trimmed_ms, self.lost_ms = at_ms, {}
            if outline.zones and now_ms - at_ms < CACHED_S_MAX * 1000:
                row = parse_history(value)
                for zone in row.zones:
                    self._add(snapshot, zone, at_ms, is_expired=row.is_expired)
            self.revision = outline.revision
            if len(self.until_ms) + len(self.lost_ms) > 2 * self._kept:
                self._prune(now_ms)

    def _prune(self, now_ms: int) -> None:
        """Drop the entries that no longer lengthen or shorten any wait."""
        self.until_ms = {key: end_ms for key, end_ms in self.until_ms.items() if end_ms > now_ms}
        if self.trimmed_ms < (first_ms := now_ms - CACHED_S_MAX * 1000):
            self.lost_ms = {apex: at_ms for apex, at_ms in self.lost_ms.items() if at_ms > first_ms}
        self._kept = len(self.until_ms) + len(self.lost_ms)

    def _add(self, snapshot: LmdbSnapshot, zone: ZoneDiff, at_ms: int, *, is_expired: bool) -> None:
        if not zone.zone_id_before and snapshot.retired_serial(zone.apex) is None:
            self.lost_ms[zone.apex] = 0  # No zone of this name has existed before.
        elif is_expired:
            self.lost_ms[zone.apex] = at_ms
        for owner, rrset in _withdrawn(snapshot, zone):
            until_ms = at_ms + min(rrset.ttl_s, CACHED_S_MAX) * 1000
            for key in (zone.apex, None), (zone.apex, owner if rrset.rrtype == DS else None):
                self.until_ms[key] = max(self.until_ms.get(key, 0), until_ms)


_indexes: Final = WeakKeyDictionary[Tables, _Index]()
_indexing: Final = threading.Lock()


def cached_ttl_s(
    snapshot: LmdbSnapshot, apex: WireName, now: SigningTime, child: WireName | None = None
) -> int:
    """Return for how many seconds from *now* a cache may hold any record that the zone at *apex*
    has served so far, or only its DS records for *child*. Don't call this on the reactor."""
    header = snapshot.zone(apex)
    assert header is not None
    if child is None:
        served = {rrset.ttl_s for _, rrset in _rrsets(snapshot, header.zone_id, header)}
    else:
        node = snapshot.node(header.zone_id, child) or {}
        served = {node[DS].ttl_s} if DS in node else set()
    end_ms, lost_ms = find_old_ttls(snapshot, apex, now, child)
    if served and lost_ms:  # A child without a DS record has most likely never had one.
        end_ms = max(end_ms, lost_ms + CACHED_S_MAX * 1000)
    return max(0, (end_ms - now.ms) // 1000, *served)


def find_old_ttls(
    snapshot: LmdbSnapshot, apex: WireName, now: SigningTime, child: WireName | None = None
) -> tuple[int, int]:
    """Return two Unix times: when the lowered and removed TTLs that the history shows run out, and
    up to when the history has lost changes of the zone. The arguments are as in `cached_ttl_s`."""
    with _indexing:
        index = _indexes.get(snapshot._tables)
        if index is None or index.jumped_ms != now.jumped_ms:
            index = _indexes[snapshot._tables] = _Index(now.jumped_ms)
        index.follow(snapshot, now.ms)
        return index.until_ms.get((apex, child), 0), index.lost_ms.get(apex, index.trimmed_ms)


def _withdrawn(snapshot: LmdbSnapshot, zone: ZoneDiff) -> Iterator[tuple[WireName, RRset]]:
    """Yield the former RRsets that the change of *zone* has removed or given a lower TTL."""
    if zone.zone_id_before not in (0, zone.zone_id_after):
        dead = snapshot.dead_zone(zone.zone_id_before)  # None if the contents were restored later.
        yield from _rrsets(snapshot, zone.zone_id_before, dead.header if dead else None)
    for diff in (zone.diff, *(each.published for each in zone.overlays)):
        for each in diff:
            if each.before and (not each.after or each.after.ttl_s < each.before.ttl_s):
                yield each.owner, each.before


def _rrsets(
    snapshot: LmdbSnapshot, zone_id: int, header: ZoneHeader | None
) -> Iterator[tuple[WireName, RRset]]:
    overlays = header.overlays if header else ()
    for rows_id in (zone_id, *(each.published_id for each in overlays)):
        for owner, node in snapshot.walk(rows_id):
            yield from ((owner, rrset) for rrset in node.values())
