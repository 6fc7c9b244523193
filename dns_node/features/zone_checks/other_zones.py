"""Warns the author of a change about the records in other zones that point to a removed name.

The store has no index of targets. So the rows of a limited number of zones are copied into one
buffer, which a series of changes shares. Only the rows that contain a removed name are parsed.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache, partial
from itertools import accumulate, batched, islice
from typing import Final

from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.node_row import owner_key, parse_owner_key, sole_type_mark, type_mark
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.zone_checks.changes import PATTERNS_MAX, version_of
from dns_node.features.zone_checks.contents import has_host_names
from dns_node.features.zone_checks.findings import UncheckedError, host_text
from dns_node.features.zone_checks.lookups import run_at_once
from dns_node.features.zone_checks.references import names_in
from dns_node.features.zone_checks.spelling import TARGET_AT
from dns_node.features.zone_checks.versions import ZoneVersion
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.changes.validation import RecordChange, review
from dns_node.service.reports.consequences import NewMistake
from dns_node.store.history import ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.recent_history import RecentHistory
from dns_node.wire.names import ROOT, ancestors, is_wildcard, parent
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME, HTTPS, PTR, SOA, SVCB, TXT, A

ZONES_MAX: Final = 500
NAMES_MAX: Final = 20_000
OCTETS_MAX: Final = 3 << 20
"""Limits on the zones that are searched, and on their names and rows together."""
PARSED_MAX: Final = 2000
"""Maximum number of names in other zones whose records are examined for one change."""
EXAMPLES: Final = 3
_FOLLOWED_MAX: Final = 500
"""After more revisions than this, reading the zones again is faster than reading the history."""
_ADDRESSES_ONLY: Final = frozenset(map(sole_type_mark, (A, AAAA)))

_Place = tuple[WireName, WireName]
"""The apex of a zone, and a name in it."""


class RowBuffer:
    """The octets of all records that may point to a name, and of some that no longer exist. If
    *apexes* are given, only these zones are read."""

    def __init__(self, snapshot: LmdbSnapshot, apexes: frozenset[WireName] | None):
        self._apexes = apexes
        self._revision, self._names = snapshot.revision(), 0
        self._buffer = bytearray()
        self._starts = [0]
        self._keys: list[tuple[WireName, bytes]] = []
        """For each row in the buffer, the apex of its zone and its owner key."""
        self.skipped: set[WireName] = set()
        """The zones that did not fit."""
        named = ((apex, header) for apex in sorted(apexes or ()) if (header := snapshot.zone(apex)))
        zones = snapshot.zones() if apexes is None else named
        for apex, header in islice(zones, ZONES_MAX):
            self._read(snapshot, apex, header)
        self.has_more_zones = next(zones, None) is not None

    @property
    def octets(self) -> int:
        """The size of the buffer, by which `RecentHistory.indexes` is limited."""
        return len(self._buffer)

    def _read(self, snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader) -> None:
        if not has_host_names(header):
            return
        if self._names + header.names > NAMES_MAX:
            self.skipped.add(apex)
            return
        self._names += header.names
        stored = snapshot.rows_of_zones([header])
        for batch in batched(stored, 256):
            if self.octets > OCTETS_MAX:
                self.skipped.add(apex)
                return
            rows = {key[4:]: row for key, row in batch if type_mark(row) not in _ADDRESSES_ONLY}
            self._append(apex, rows)

    def _append(self, apex: WireName, rows: dict[bytes, bytes]) -> None:
        self._keys += [(apex, key) for key in rows]
        self._starts[-1:] = accumulate(map(len, rows.values()), initial=self.octets)
        self._buffer += b"".join(rows.values()).lower()

    def follow(self, snapshot: LmdbSnapshot, recent: RecentHistory) -> bool:
        """Add the records of the revisions up to *snapshot*. Return False if a new buffer is
        needed instead."""
        revisions = range(self._revision + 1, snapshot.revision() + 1)
        if len(revisions) > _FOLLOWED_MAX:
            return False
        was_whole = not self.skipped
        for self._revision in revisions:
            row = recent.small_row(snapshot, self._revision)
            if row is None or row.is_expired:
                return False
            for zone in row.zones:
                if self._apexes is not None and zone.apex not in self._apexes:
                    continue
                is_new = zone.zone_id_after not in (0, zone.zone_id_before)
                if is_new and (header := snapshot.zone(zone.apex)):
                    self._read(snapshot, zone.apex, header)
                for each in zone.diff:
                    if each.after and each.rrtype != SOA and each.rrtype in (TXT, *TARGET_AT):
                        data = b"".join(each.after.rdatas)
                        self._append(zone.apex, {owner_key(each.owner): data})
        if was_whole and self.skipped:  # Deleted and replaced zones may be taking the room.
            return False
        return len(self._keys) <= 2 * NAMES_MAX and self.octets <= 2 * OCTETS_MAX

    def find(self, name: WireName, own: WireName) -> Iterator[_Place]:
        """Yield the places outside the zone *own* that may point to *name*, or below it."""
        for pattern in (name.lower(), host_text(name).encode()):
            end = 0
            while (at := self._buffer.find(pattern, end)) >= 0:
                number = bisect_right(self._starts, at)
                end, (apex, key) = self._starts[number], self._keys[number - 1]
                if apex != own:
                    yield apex, parse_owner_key(key)


def _buffer_for(change: RecordChange, apexes: frozenset[WireName] | None) -> RowBuffer:
    snapshot, recent = change.snapshot, change.recent
    if recent is None:
        return RowBuffer(snapshot, apexes)
    found: RowBuffer | None = recent.indexes.pop((RowBuffer, apexes), None)
    if found is None or not found.follow(snapshot, recent):
        found = RowBuffer(snapshot, apexes)
    recent.indexes[RowBuffer, apexes] = found
    return found


@review
def find_broken_references(change: RecordChange) -> Iterator[NewMistake]:
    """Yield one warning about all readable records in other zones whose targets *change* removes,
    and another if some zones were not searched."""
    if change.shown is None:
        return
    removed = {
        zone.apex: names for zone in change.history.zones if (names := _removed(change, zone))
    }
    if not removed:
        return
    if sum(map(len, removed.values())) > PATTERNS_MAX:
        removed = {apex: {apex} for apex in removed}
    buffer = _buffer_for(change, change.shown.named_zones())
    searched = list(islice(removed, ZONES_MAX))
    found = (each for own in searched for name in removed[own] for each in buffer.find(name, own))
    may_read = cache(change.shown.may_read_zone)
    places = dict.fromkeys(each for each in found if may_read(each[0]))
    if broken := sorted(_find_broken(change, removed, islice(places, PARSED_MAX))):
        yield _describe(broken)
    is_cut_short = len(places) > PARSED_MAX or len(searched) < len(removed)
    if is_cut_short or _has_unsearched(buffer, removed, change.shown):
        text = (
            "The search for records in other zones that point to the removed names is incomplete."
        )
        yield NewMistake(searched[0], text, _FULL_REPORT)


_FULL_REPORT: Final = Hint(
    "CHECK dangling lists all records whose targets are missing.",
    page="Dangling records, in the list of zones, shows all records whose targets are missing.",
)


def _has_unsearched(buffer: RowBuffer, removed: Iterable[WireName], shown: ReadFilter) -> bool:
    own = set(removed)
    others = buffer.skipped - own if len(own) == 1 else buffer.skipped
    return buffer.has_more_zones or any(map(shown.may_read_zone, others))


def _removed(change: RecordChange, zone: ZoneDiff) -> set[WireName]:
    """Return the names at or below which *zone* may have lost a target."""
    if not zone.zone_id_before or zone.apex == ROOT:
        return set()
    if zone.zone_id_before != zone.zone_id_after:
        names = {zone.apex}
    else:
        gone = (each for each in zone.diff if each.after is None and not each.is_signer_generated)
        owners = (each.owner for each in gone if each.rrtype != PTR)
        # A challenge exists only for a moment, so an alias of it is meant to dangle.
        names = {
            parent(each) if is_wildcard(each) else each
            for each in owners
            if b"_acme-challenge" not in each
        }
    header = change.snapshot.zone(zone.apex) if names else None
    return set() if header and (is_secondary(header) or not has_host_names(header)) else names


def _find_broken(
    change: RecordChange, losing: Iterable[WireName], places: Iterable[_Place]
) -> Iterator[tuple[WireName, WireName, int, WireName]]:
    """Yield (apex, owner, type, target) for each record at *places* whose target one of the
    *losing* zones had before *change*, and no longer has."""
    snapshot, apexes = change.snapshot, set(losing)
    diffs = {zone.apex: zone for zone in change.history.zones}

    @cache
    def version(apex: WireName, is_after: bool) -> ZoneVersion:
        return version_of(change, diffs[apex], None, is_after=is_after)

    is_lost = cache(partial(_is_lost, snapshot, diffs, version))
    for apex, owner in places:
        if apex in diffs:  # In a dry run, the snapshot lacks the change.
            node = version(apex, True).node_at(apex, owner) if diffs[apex].zone_id_after else {}
        elif (header := snapshot.zone(apex)) and not header.is_suspended:
            node = snapshot.node(header.zone_id, owner) or {}
        else:
            continue
        for rrtype, rrset in node.items():
            for rdata in rrset.rdatas if rrtype != SOA else ():
                for target in names_in(rrtype, rdata):
                    holder = next((each for each in ancestors(target) if each in apexes), apex)
                    if holder != apex and is_lost(holder, target, rrtype):
                        yield apex, owner, rrtype, target


def _is_lost(
    snapshot: LmdbSnapshot,
    diffs: dict[WireName, ZoneDiff],
    version: Callable[[WireName, bool], ZoneVersion],
    apex: WireName,
    target: WireName,
    rrtype: int,
) -> bool:
    """Return whether the change takes from *target* what a record of *rrtype* needs."""
    if not version(apex, False).is_served(target):
        return False
    if not run_at_once(_is_usable(version(apex, False), target, rrtype)):
        return False
    if diffs[apex].zone_id_after:
        return not run_at_once(_is_usable(version(apex, True), target, rrtype))
    above = snapshot.enclosing_zone(parent(apex))  # The records may have moved there.
    if above and above[0] in diffs:
        return not version(above[0], True).node_at(above[0], target)
    return not (above and snapshot.node(above[1].zone_id, target))


async def _is_usable(zone: ZoneVersion, target: WireName, rrtype: int) -> bool:
    with suppress(UncheckedError):  # An alias or a delegation leads out of the zone.
        found = await zone.any_address(target)
        if rrtype in (CNAME, DNAME, SVCB, HTTPS):
            return found.exists
        return bool(found.rdatas or (rrtype == TXT and (await zone.follow(target, TXT)).rdatas))
    return True


def _describe(broken: list[tuple[WireName, WireName, int, WireName]]) -> NewMistake:
    types = Counter(type_text(rrtype) for _, _, rrtype, _ in broken)
    records = ", ".join(counted(number, f"{name} record") for name, number in types.most_common())
    zones = counted(len({apex for apex, *_ in broken}), "other zone")
    examples = ", ".join(
        f"{host_text(owner)} {type_text(rrtype)} to {host_text(target)}"
        for _, owner, rrtype, target in broken[:EXAMPLES]
    )
    more = f", and {len(broken) - EXAMPLES} more" if len(broken) > EXAMPLES else ""
    text = f"The change removes the target of {records} in {zones}: {examples}{more}."
    return NewMistake(broken[0][0], text, _FULL_REPORT)
