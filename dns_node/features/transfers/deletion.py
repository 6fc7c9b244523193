"""Deletes a secondary zone like any other zone, together with its entry."""

from dataclasses import replace

import msgspec

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import is_in_file
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.owner import RELEASED, belonging, is_secondary
from dns_node.features.transfers.primaries import IN_FILE, replace_entries
from dns_node.features.transfers.promotion import is_unlisted
from dns_node.features.transfers.secondary_entries import Source, entries_of
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for, rewrite
from dns_node.service.requests.request import OWN_INTERFACES, Edits, Undo
from dns_node.store.entry_lists import setting_of
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.setting_entries import zone_of_entry
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def _dropped(change: PendingChange) -> list[WireName]:
    """Return the zones that *change* deletes without taking them from their owners first."""
    operations = change.edits.operations
    released = {each.source.origin for each in operations if isinstance(each, Import)}
    dropped = dict.fromkeys(each.apex for each in operations if isinstance(each, DropZone))
    return [apex for apex in dropped if apex not in released]


def _requested(change: PendingChange) -> dict[WireName, Source]:
    """Return the listed secondary zones whose deletion a user asks for, with their sources."""
    if change.actor.interface not in OWN_INTERFACES or isinstance(change.request, Undo):
        return {}
    snapshot, entries, found = change.snapshot, entries_of(change.settings), {}
    for apex in _dropped(change):
        header = snapshot.zone(apex)
        if (header is None or is_secondary(header)) and (source := entries.source(snapshot, apex)):
            found[apex] = source
    return found


@rewrite
@only_for(DropZone)
def release_before_deletion(change: PendingChange) -> Edits:
    """Take the secondary zones that are deleted from their primaries, and remove their entries."""
    snapshot, settings, edits = change.snapshot, change.settings, change.edits
    listed, removal = [], Edits(())
    if not is_in_file(settings, SECONDARIES) and SECONDARIES not in changed_settings(
        edits.operations
    ):
        listed = [a for a, (_, entry) in _requested(change).items() if entry.zone == name_text(a)]
    unlisted = [apex for apex in _dropped(change) if is_unlisted(snapshot, settings, apex)]
    if not listed and not unlisted:
        return edits
    if listed and change.must_be_quick:
        raise NotQuickError
    if listed:
        removal = replace_entries(snapshot, settings, listed)
    headers = {apex: snapshot.zone(apex) for apex in listed + unlisted}
    released = (hand_over(apex, RELEASED) for apex, header in headers.items() if header)
    awaited = {apex for apex, header in headers.items() if header is None}
    kept = (e for e in edits.operations if not (isinstance(e, DropZone) and e.apex in awaited))
    same = (ZoneIs(apex, header.zone_id if header else None) for apex, header in headers.items())
    return replace(
        edits,
        operations=(*released, *kept, *removal.operations),
        preconditions=(*edits.preconditions, *removal.preconditions, *same),
    )


@guard(Stage.EVERY_CHANGE)
@only_for(DropZone)
def check_deletion(change: PendingChange) -> None:
    """Raise InputError for a zone that a catalog or a configuration file would bring back."""
    for apex, (owner, _) in _requested(change).items():
        if owner.catalog:
            raise InputError([Problem("", belonging(apex, owner), "Take it out of that catalog.")])
        if is_in_file(change.settings, SECONDARIES):
            raise InputError([Problem("", IN_FILE, "Remove the zone's entry there first.")])


def restore_entry(
    snapshot: LmdbSnapshot, settings: Settings, apex: WireName, revision: int
) -> Edits:
    """Return the change that brings back the entry which *revision* has deleted with its zone."""
    row = None if snapshot.secondary_entry(apex) else snapshot.history(revision)
    for diff in row.settings if row else ():
        if setting_of(diff.key) == SECONDARIES and zone_of_entry(diff.before or "") == apex:
            return replace_entries(snapshot, settings, (), msgspec.Raw(diff.before or ""))
    return Edits(())
