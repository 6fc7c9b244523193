"""Guards against accidental mass deletion.

A change that removes more than a configured percentage of a zone's records, or of all zones, must
be forced. Dropping a single zone never requires force.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from dns_node.cluster.operations.command import Operation, Outcome, Rejected
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.operation import RECORDS_MIN
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.cluster.operations.zones import ZONES_MIN
from dns_node.diagnostics.errors import Problem
from dns_node.dns.zone.differences import HIDDEN, merge
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import RRsetDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.store.zone_totals import count_zones
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, NS

HINT = "If that is meant, add force."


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
    """Return whether *operations* only replace or remove one small RRset, so that the check for
    mass deletion can be skipped."""
    if len(operations) != 1 or not isinstance(edit := operations[0], Remove | Replace):
        return False
    if edit.rrtype in (ANY, NS):  # In a signed zone, a delegation removes the denials below it.
        return False
    found = edit.find_edited_zone(snapshot, set())
    rrset = ((found and snapshot.node(found[1].zone_id, edit.owner)) or {}).get(edit.rrtype)
    return rrset is None or len(rrset.rdatas) < RECORDS_MIN // 2


def _losses(snapshot: StoreSnapshot, effects: Effects) -> Iterator[tuple[WireName, int, int]]:
    """Yield (apex, records removed, records before) for each changed zone that is not deleted. If a
    zone is replaced as a whole, only the record counts are compared."""
    assert effects.history is not None
    after = {change.apex: change.header for change in effects.zones}
    for diff in effects.history.zones:
        before, header = snapshot.zone(diff.apex), after.get(diff.apex)
        if before is None or header is None:
            continue
        if diff.zone_id_before != diff.zone_id_after:
            yield diff.apex, before.records - header.records, before.records
        else:
            yield diff.apex, sum(map(_count_removed, diff.diff)), before.records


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
            removed = sum(
                _count_hidden(snapshot, header, entry)
                if entry.rrtype == HIDDEN
                else _count_removed(entry)
                for entry in change.edited
            )
            overlay = header.overlay(change.name)
            records = header.records + (overlay.edited.records if overlay else 0)
            yield change.name, diff.apex, removed, records


def _count_hidden(snapshot: StoreSnapshot, header: ZoneHeader, entry: RRsetDiff) -> int:
    base = without_signing(snapshot.node(header.zone_id, entry.owner))
    before, after = (
        merge(base, {HIDDEN: rrset} if rrset else {}) for rrset in (entry.before, entry.after)
    )
    return sum(len(rrset.rdatas) for rrtype, rrset in before.items() if rrtype not in after)


def _count_removed(entry: RRsetDiff) -> int:
    if entry.before is None:
        return 0
    kept = frozenset(entry.after.rdatas) if entry.after is not None else frozenset()
    return sum(rdata not in kept for rdata in entry.before.rdatas)
