"""Guards against accidental mass deletion.

A change that removes more than a configured percentage of a zone's records, or of all zones, must
be forced. Dropping a single zone never requires force, and a record that is replaced does not count
as removed.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from dns_node.cluster.operations.command import Operation, Outcome, Rejected
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.operation import RECORDS_MIN
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.zones import ZONES_MIN
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.differences import HIDDEN, merge
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import RRsetDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.store.zone_totals import count_zones
from dns_node.wire.names import labels, name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, ANY, CNAME, NS, NSEC, NSEC3, PTR, A

HINT = Hint("If that is meant, add force.")


@dataclass(frozen=True, slots=True)
class Loss:
    """The data that a change removes.

    *zones_dropped* of the store's *zones* are deleted. *records* holds (apex, records removed,
    records before) for each remaining zone; *in_views* holds the same, preceded by a view name.
    """

    zones_dropped: int = 0
    zones: int = 0
    records: tuple[tuple[WireName, int, int], ...] = ()
    in_views: tuple[tuple[str, WireName, int, int], ...] = ()


NO_LOSS = Loss()


Record = tuple[WireName, int, bytes]
"""An owner, a type and the record data."""


def count_lost(removed: Iterable[Record], added: Iterable[Record]) -> int:
    """Return how many of the *removed* records are not replaced by one of those *added*."""
    return _Replacements(added).count_lost(removed)


class _Replacements:
    """The records that a change adds, counted by what they can replace."""

    def __init__(self, added: Iterable[Record]):
        self._at_owner: Counter[tuple[WireName, int]] = Counter()
        self._renumbered: Counter[WireName] = Counter()
        """The hosts that get an address or a PTR record; their old PTR record has another owner."""
        for owner, rrtype, rdata in added:
            self._at_owner[_purpose(owner, rrtype)] += 1
            if rrtype in (A, AAAA, PTR):
                self._renumbered[rdata if rrtype == PTR else owner] += 1

    def count_lost(self, removed: Iterable[Record]) -> int:
        """Use up a replacement for each *removed* record; return how many have none."""
        lost = 0
        for owner, rrtype, rdata in removed:
            if self._at_owner[purpose := _purpose(owner, rrtype)]:
                self._at_owner[purpose] -= 1
            elif rrtype == PTR and self._renumbered[rdata]:
                self._renumbered[rdata] -= 1
            else:
                lost += 1
        return lost


def _purpose(owner: WireName, rrtype: int) -> tuple[WireName, int]:
    """Return a key that is equal for records that can replace each other."""
    if rrtype in (NSEC, NSEC3):
        return b"", NSEC
    return owner, A if rrtype in (AAAA, CNAME, ALIAS) else rrtype


def records_beyond(owner: WireName, rrset: RRset | None, other: RRset | None) -> list[Record]:
    """Return the records of *rrset* at *owner* that *other* lacks."""
    if rrset is None:
        return []
    known = frozenset(() if other is None else other.rdatas)
    return [(owner, rrset.rrtype, rdata) for rdata in rrset.rdatas if rdata not in known]


def check_mass_removal(loss: Loss, percent: int, *, zones_min: int = ZONES_MIN) -> Problem | None:
    """Return a problem that requires force if *loss* exceeds *percent* of the zones or of a zone's
    records. Dropping fewer than *zones_min* zones is always allowed."""
    dropped, zones = loss.zones_dropped, loss.zones
    if dropped >= zones_min and dropped * 100 > percent * zones:
        what = f"{dropped} of the {zones} zones would be dropped"
        return _problem(what, dropped, zones, percent)
    for view_name, apex, removed, records in (*(("", *z) for z in loss.records), *loss.in_views):
        if removed >= RECORDS_MIN and removed * 100 > percent * records:
            what = f"{removed} of the {records} records of {name_text(apex)} would be removed"
            what += f" from the view {view_name}" if view_name else ""
            return _problem(what, removed, records, percent)
    return None


def _problem(what: str, part: int, whole: int, percent: int) -> Problem:
    digits = 0
    while part * 100 * 10**digits // whole <= percent * 10**digits:
        digits += 1  # Rounded down, the share must still be above the limit.
    share = part * 100 * 10**digits // whole / 10**digits
    text = f"{share:.{digits}f} %, limits.mass_delete_percent is {percent}"
    return Problem("", f"{what} ({text}).", HINT)


def compute_loss(snapshot: LmdbSnapshot, outcome: Outcome, effects: Effects) -> Loss:
    """Count the zones and records that a command would remove from *snapshot*, given the *outcome*
    and pending writes (*effects*) of a trial run. A rejected command removes nothing."""
    if isinstance(outcome, Rejected) or effects.history is None:
        return NO_LOSS
    dropped = sum(diff.zone_id_after == 0 for diff in effects.history.zones)
    zones = count_zones(snapshot).zones if dropped >= ZONES_MIN else 0
    return Loss(
        dropped, zones, tuple(_losses(snapshot, effects)), tuple(_view_losses(snapshot, effects))
    )


def may_remove_much(operations: Sequence[Operation]) -> bool:
    """Return whether *operations* might remove enough records to count as a mass deletion."""
    return sum(each.count_removed() for each in operations) >= RECORDS_MIN


def removes_little(snapshot: StoreSnapshot, operations: Sequence[Operation]) -> bool:
    """Return whether *operations* only edit a few small RRsets of one zone, so that the check for
    mass deletion can be skipped."""
    records, apexes = 0, set()
    for edit in operations:
        if not isinstance(edit, Add | Remove | Replace):
            return False
        if found := edit.find_edited_zone(snapshot, set()):
            node = snapshot.node(found[1].zone_id, edit.owner) or {}
            types = node.keys() if edit.rrtype == ANY else {edit.rrtype}
            if NS in types:  # In a signed zone, a delegation removes the denials below it.
                return False
            apexes.add(found[0])
            records += sum(len(node[each].rdatas) for each in types if each in node)
            records += len(labels(edit.owner))  # Each label may have an NSEC3 record.
    return len(apexes) <= 1 and records < RECORDS_MIN // 2


def _losses(snapshot: StoreSnapshot, effects: Effects) -> Iterator[tuple[WireName, int, int]]:
    """Yield (apex, records removed, records before) for each changed zone that is not deleted. If a
    zone is replaced as a whole, only the record counts are compared."""
    assert effects.history is not None
    after = {change.apex: change.header for change in effects.zones}
    replacements = _Replacements(_added(e for zone in effects.history.zones for e in zone.diff))
    for diff in effects.history.zones:
        before, header = snapshot.zone(diff.apex), after.get(diff.apex)
        if before is None or header is None:
            continue
        if diff.zone_id_before != diff.zone_id_after:
            yield diff.apex, before.records - header.records, before.records
        else:
            yield diff.apex, replacements.count_lost(_removed(diff.diff)), before.records


def _view_losses(
    snapshot: StoreSnapshot, effects: Effects
) -> Iterator[tuple[str, WireName, int, int]]:
    """Yield (view, apex, records removed, records before) for each edited view. Both the view's own
    deleted records and newly hidden records of the base zone count as removed."""
    assert effects.history is not None
    for diff in effects.history.zones:
        header = snapshot.zone(diff.apex)
        for change in diff.overlays:
            if header is None or change.name == POOLS or not change.edited:
                continue
            own = [each for each in change.edited if each.rrtype != HIDDEN]
            marks = (each for each in change.edited if each.rrtype == HIDDEN)
            hidden = (record for each in marks for record in _hidden(snapshot, header, each))
            removed = count_lost((*_removed(own), *hidden), _added(own))
            overlay = header.overlay(change.name)
            records = header.records + (overlay.edited.records if overlay else 0)
            yield change.name, diff.apex, removed, records


def _hidden(snapshot: StoreSnapshot, header: ZoneHeader, entry: RRsetDiff) -> Iterator[Record]:
    base = without_signing(snapshot.node(header.zone_id, entry.owner))
    before, after = (
        merge(base, {HIDDEN: rrset} if rrset else {}) for rrset in (entry.before, entry.after)
    )
    for rrtype in before.keys() - after.keys():
        yield from records_beyond(entry.owner, before[rrtype], None)


def _removed(entries: Iterable[RRsetDiff]) -> Iterator[Record]:
    for each in entries:
        yield from records_beyond(each.owner, each.before, each.after)


def _added(entries: Iterable[RRsetDiff]) -> Iterator[Record]:
    for each in entries:
        yield from records_beyond(each.owner, each.after, each.before)
