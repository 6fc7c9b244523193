"""Selects the changes of a zone, a name or an entry from the history, newest first."""

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import Any, Final

from msgspec.structs import replace

from dns_node.cluster.operations.comments import shown_zone_of, zone_of
from dns_node.cluster.operations.note_keys import parse_key
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.stored_messages import Event
from dns_node.dns.zone.pool_choices import POOL_INTERFACE
from dns_node.features.history.entries import EntryHistory
from dns_node.features.history.wording import is_slow_to_describe
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.slices import Slices, run_step
from dns_node.store.entry_lists import is_row, setting_of
from dns_node.store.history import (
    DETAILS_EXPIRED,
    HistoryOutline,
    HistoryRow,
    KeyDiff,
    RRsetDiff,
    ZoneDiff,
    has_line,
    parse_history,
    parse_outline,
    rrset_diffs,
    zone_filter,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.setting_entries import zone_of_entry
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import Node, WireName

DNS_UPDATE: Final = "dns"
AUTOMATIC_INTERFACES: Final = frozenset(
    (POOL_INTERFACE, "signer", "alias", "views", "cookies", "anchors", DNS_UPDATE)
)
"""The interfaces recorded for routine changes: pool members going down or up, signatures and key
rollovers, ALIAS addresses, view serials, cookie secrets, trust anchors, and the updates of DHCP
servers, ACME clients and other machines."""
_SKIPPED_PER_PAUSE: Final = 16
_EXPIRED_MARK: Final = DETAILS_EXPIRED.encode()


@dataclass(frozen=True, slots=True)
class HistoryFilter:
    """Selects the changes to the zone at *apex* and to the records at *name*.

    With *may_be_name*, an *apex* that is not currently a zone is also matched as a record name.
    *entry* adds the changes of the entries of settings that have this name.

    Only the revisions from *first* and before *before* count. They must be from the period between
    the Unix times *since_ms* and *until_ms*, and by one of the *actors* (in lower case), if any.
    """

    apex: WireName | None = None
    name: WireName | None = None
    has_automatic: bool = True
    may_be_name: bool = False
    entry: str | None = None
    since_ms: int | None = None
    until_ms: int | None = None
    actors: frozenset[str] = frozenset()
    first: int = 0
    before: int | None = None

    @property
    def is_narrow(self) -> bool:
        """Whether a time, an author or a revision is asked for."""
        return bool(self.actors or self.first) or (self.since_ms, self.until_ms) != (None, None)

    def has_origin_of(self, row: HistoryOutline) -> bool:
        """Return whether the time, the author and the interface of *row* are wanted. Times need not
        grow with the revisions, because clocks can be wrong."""
        return (
            (self.has_automatic or row.interface not in AUTOMATIC_INTERFACES)
            and (self.since_ms is None or self.since_ms <= row.at_ms)
            and (self.until_ms is None or row.at_ms <= self.until_ms)
            and (not self.actors or row.actor.lower() in self.actors)
        )


@dataclass(frozen=True, slots=True)
class Step:
    """Progress of a search that has scanned the history back to *revision*. If that revision
    matches, *row* is the whole revision and *part* is its selected, readable portion.

    *whole_zones* are the selected zones whose records the history does not list, because they were
    created, replaced or deleted, or the details have expired. Some of their records may be read,
    but *part* may be None."""

    revision: int
    row: HistoryRow | None = None
    part: HistoryRow | None = None
    whole_zones: tuple[ZoneDiff, ...] = ()


async def search_history(
    reactor: Any,
    snapshot: LmdbSnapshot,
    wanted: HistoryFilter,
    shown: ReadFilter,
) -> AsyncIterator[Step]:
    """Yield a Step for each revision, and yield to the reactor regularly. When filtering by zone
    only, revisions of other zones yield no Step.

    A revision matches only if some of the selected part passes *shown*.
    """
    apex, name, before, slices = wanted.apex, wanted.name, wanted.before, Slices(reactor)
    may_read = cache(shown.may_read_in_zone)
    is_no_zone = apex is not None and not (snapshot.zone(apex) or snapshot.secondary_entry(apex))
    is_either = wanted.may_be_name and not name and is_no_zone
    if is_either:
        name = apex
    of_name = None if name is None else _NameHistory(snapshot, name)
    may_concern_zone = zone_filter(apex) if apex and not is_either else lambda value: True
    wants_records = bool(apex or name or not wanted.entry)
    of_entry = None
    if wanted.entry and shown.may_read_all:
        of_entry = EntryHistory(snapshot, wanted.entry)
        if before is not None:
            for _ in of_entry.skip_to(before):
                await slices.rest()
    for number, value in enumerate(snapshot.stored_histories(before)):
        if wanted.first and parse_outline(value).revision < wanted.first:
            return
        # Skip unrelated rows without parsing them; parsing time grows with the row's size.
        has_records = (
            wants_records
            and may_concern_zone(value)
            and _is_candidate(value, wanted, of_name, may_read)
        )
        has_entry = of_entry is not None and of_entry.may_concern(value)
        if not has_records and not has_entry:
            if wanted.name is not None or not wanted.has_automatic or wanted.is_narrow:
                yield Step(parse_outline(value).revision)
            if not number % _SKIPPED_PER_PAUSE:
                await slices.rest()
            continue
        await slices.rest()
        row = parse_history(value)
        part = row if apex is None else _about_zone(row, apex)
        # Apply the name filter to the zone's changes. If *apex* may be a zone or a name, apply it
        # only to rows that did not match as a zone.
        rest = (None if part else row) if is_either else part
        if of_name is not None and rest is not None:
            for _ in of_name.rewind(rest):
                await slices.rest()
            part = of_name.part_of(rest)
        part = part and shown.without_former(snapshot, part)
        zones = part.zones if part and has_records and (of_name is None or rest is None) else ()
        unlisted = (z for z in zones if row.is_expired or z.zone_id_before != z.zone_id_after)
        whole = tuple(zone for zone in unlisted if may_read(zone.apex))
        part = shown.filter_revision(part, row) if part and has_records else None
        if of_entry and has_entry:
            select = partial(of_entry.changes_in, row)
            settings = await run_step(select, reactor, is_slow=is_slow_to_describe(row))
            # Renames are followed even in the revisions that are not wanted.
            if settings and wanted.has_origin_of(parse_outline(value)):
                part = part or replace(row, zones=(), keys=(), others=())
                part = replace(part, settings=settings)
        yield Step(row.revision, row if part or whole else None, part, whole)


def _is_candidate(
    value: bytes,
    wanted: HistoryFilter,
    of_name: _NameHistory | None,
    may_read: Callable[[WireName], bool],
) -> bool:
    """Return whether the encoded history row *value* may match the filter *wanted*. Only its
    leading fields are decoded, so this is fast, but a True result still has to be verified."""
    outline = parse_outline(value)
    return (
        wanted.has_origin_of(outline)
        and (of_name is None or of_name.may_concern(outline, value))
        and (not outline.zones or any(may_read(zone.apex) for zone in outline.zones))
    )


def _about_zone(row: HistoryRow, apex: WireName) -> HistoryRow | None:
    """Return the part of *row* that concerns the zone at *apex*, including its primaries and its
    metadata in the key-value store, such as comments. Return None if there is no such part."""
    notes = tuple(key for key in row.keys if shown_zone_of(key) == apex)
    part = row.about(apex)
    similar = [each for each in row.settings if each.key.startswith(SECONDARIES)]
    rows = (each for each in similar if is_row(each.key) and setting_of(each.key) == SECONDARIES)
    entries = tuple(
        e for e in rows if apex in (zone_of_entry(e.before or ""), zone_of_entry(e.after or ""))
    )
    owner = row.former_owners().get(apex)
    if part is None and not notes and not entries and owner is None:
        return None
    others = () if owner is None else (Event.FORMER_OWNER.line(name_text(apex), owner),)
    return replace(part or replace(row, zones=(), others=others), keys=notes, settings=entries)


class _NameHistory:
    """Finds the changes that each revision made to the records at one *name*.

    A revision that creates, replaces or deletes a whole zone does not list its records. They are
    reconstructed from the stored old and new zone contents by reversing all later changes.
    """

    def __init__(self, snapshot: LmdbSnapshot, name: WireName):
        self._snapshot, self._name = snapshot, name
        self._in_keys = f" {name_text(name)}".encode()
        self._nodes: dict[int, Node] = {0: {}}
        """The records at the name by zone id, as they were before the revision `_rewound`."""
        self._rewound: int | None = None
        self._expired: set[WireName] = set()
        """The zones whose contents before `_rewound` can't be reconstructed."""

    def may_concern(self, outline: HistoryOutline, value: bytes) -> bool:
        """Return whether the encoded history row *value* may affect the name. False positives are
        possible."""
        return (
            self._name in value
            or self._in_keys in value
            or _EXPIRED_MARK in value
            or any(
                zone.zone_id_before != zone.zone_id_after and is_subdomain(self._name, zone.apex)
                for zone in outline.zones
            )
        )

    def rewind(self, row: HistoryRow) -> Iterator[None]:
        """Reconstruct the name's records as of *row* by reversing all later revisions in memory.
        Does nothing unless *row* creates, replaces or deletes an enclosing zone. Yields to allow
        pauses."""
        if not any(map(self._is_replaced, row.zones)):
            return
        for value in self._snapshot.stored_histories(self._rewound):
            if parse_outline(value).revision <= row.revision:
                break
            if _EXPIRED_MARK in value and has_line(value, DETAILS_EXPIRED):
                self._expired.update(zone.apex for zone in parse_outline(value).zones)
            for zone in parse_history(value).zones if self._name in value else ():
                node = dict(self._node(zone.zone_id_after))
                for entry in (each for each in zone.diff if each.owner == self._name):
                    node.pop(entry.rrtype, None)
                    node |= {entry.rrtype: entry.before} if entry.before else {}
                self._nodes[zone.zone_id_after] = node
            yield None
        self._rewound = row.revision + 1

    def part_of(self, row: HistoryRow) -> HistoryRow | None:
        """Return the part of *row* that changed the name, or None. Call `rewind` for *row*
        first. A change whose records are unknown counts if its zone encloses the name."""
        unknown = tuple(
            replace(zone, diff=(), overlays=())
            for zone in row.zones
            if (row.is_expired and is_subdomain(self._name, zone.apex))
            or (zone.apex in self._expired and self._is_replaced(zone))
        )
        if unknown:
            return replace(row, zones=unknown, keys=(), settings=(), others=(DETAILS_EXPIRED,))
        zones = tuple(filter(None, map(self._part_of_zone, row.zones)))
        notes = tuple(filter(self._is_note_on_name, row.keys))
        if not zones and not notes:
            return None
        return replace(row, zones=zones, keys=notes, settings=(), others=())

    def _part_of_zone(self, zone: ZoneDiff) -> ZoneDiff | None:
        diff = zone.diff
        if self._is_replaced(zone):
            before, after = self._node(zone.zone_id_before), self._node(zone.zone_id_after)
            diff = rrset_diffs({self._name: after}, {self._name: before})
        overlays = (replace(each, edited=self._at_name(each.edited)) for each in zone.overlays)
        part = replace(
            zone, diff=self._at_name(diff), overlays=(*(x for x in overlays if x.edited),)
        )
        return part if part.diff or part.overlays else None

    def _at_name(self, diff: Sequence[RRsetDiff]) -> tuple[RRsetDiff, ...]:
        return tuple(
            each for each in diff if each.owner == self._name and not each.is_signer_generated
        )

    def _is_note_on_name(self, key: KeyDiff) -> bool:
        subject = parse_key(key.key)
        return subject is not None and subject[1] == self._name and zone_of(key) is not None

    def _is_replaced(self, zone: ZoneDiff) -> bool:
        return zone.zone_id_before != zone.zone_id_after and is_subdomain(self._name, zone.apex)

    def _node(self, zone_id: int) -> Node:
        if zone_id not in self._nodes:
            self._nodes[zone_id] = self._snapshot.node(zone_id, self._name) or {}
        return self._nodes[zone_id]
