"""Determines whether a revision changed any DNS answers."""

from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.store.history import HistoryRow, OverlayDiff, RRsetDiff, ZoneDiff
from dns_node.store.rows import StoreSnapshot
from dns_node.store.suspension import suspensions_in
from dns_node.wire.rrtypes import ANY


def has_changed_answers(snapshot: StoreSnapshot, row: HistoryRow) -> bool:
    """Return whether *row* changed any served records, in a zone or a view, or how a pool selects
    its members. *snapshot* is at its revision.

    Comments, disabled records, settings, serials and signatures don't count.
    """
    return any(suspensions_in(row)) or any(_changes_zone(snapshot, zone) for zone in row.zones)


def _changes_zone(snapshot: StoreSnapshot, zone: ZoneDiff) -> bool:
    if zone.zone_id_before != zone.zone_id_after:
        return zone.serial_before != zone.serial_after  # The same contents keep their serial.
    if not all(diff.is_signer_generated for diff in zone.diff):
        return True
    return any(_changes_overlay(snapshot, zone.zone_id_after, overlay) for overlay in zone.overlays)


def _changes_overlay(snapshot: StoreSnapshot, zone_id: int, overlay: OverlayDiff) -> bool:
    if overlay.name == POOLS:
        return not all(diff.is_signer_generated for diff in overlay.published)
    return any(
        diff.rrtype != HIDDEN or _affects_base_records(snapshot, zone_id, diff)
        for diff in overlay.edited
    )


def _affects_base_records(snapshot: StoreSnapshot, zone_id: int, hiding: RRsetDiff) -> bool:
    """Return whether the base zone has records of a type that a view starts or stops hiding."""
    before, after = (
        hidden_types({HIDDEN: rrset} if rrset else {}) for rrset in (hiding.before, hiding.after)
    )
    base = snapshot.node(zone_id, hiding.owner)
    return bool(base and (before ^ after) & {ANY, *base})
