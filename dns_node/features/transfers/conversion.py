"""Turns a zone of the cluster into a secondary zone when it gets an entry, by whichever request.
Its records are served until the first transfer replaces them."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.cluster.operations.undo_secondaries import listed_zones
from dns_node.cluster.operations.zone_files import Import, hand_over, sources_of_members
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.owner import (
    PROVISIONAL,
    Secondary,
    belonging,
    has_own_serials,
    is_foreign,
    is_secondary,
    owner_of,
)
from dns_node.service.changes.validation import (
    PendingChange,
    Stage,
    guard,
    only_for,
    rewrite,
)
from dns_node.service.requests.request import Edits, Undo
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.entry_lists import parse_list
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.suspension import parse_unlisted_file, suspension_key
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_SIGNED: Final = "is signed here", Hint("Run DNSSEC ZONE off first.", page="Stop signing it first.")
_OVERLAID: Final = "has pools or records for views", "Remove them first."
_LISTED: Final = "comes from a listed zone file", "Take the file out of zone_files first."
_UNLISTED: Final = "has no entry for its primaries or its catalog", "Undo the later changes first."


def with_conversions(snapshot: LmdbSnapshot, edits: Edits, apexes: Iterable[WireName]) -> Edits:
    """Return *edits*, which also hand the cluster's zones among *apexes* to their primaries."""
    operations: list[Operation] = []
    conditions: list[Precondition] = []
    for apex in apexes:
        if (header := snapshot.zone(apex)) and not is_secondary(header):
            operations.append(hand_over(apex, PROVISIONAL))
            conditions.append(ZoneIs(apex, header.zone_id, header.serial))
            if parse_unlisted_file(snapshot.value(suspension_key(apex))):
                operations.append(DeleteKey(suspension_key(apex)))
    if not operations:
        return edits
    return replace(
        edits,
        operations=(*edits.operations, *operations),
        preconditions=(*edits.preconditions, *conditions),
    )


@rewrite
@only_for(PutSetting)
def convert_listed_zones(change: PendingChange) -> Edits:
    """Convert the zones of the cluster that get an entry in `transfers.secondaries`."""
    snapshot, operations = change.snapshot, change.edits.operations
    if not (text := changed_settings(operations).get(SECONDARIES)):
        return change.edits
    before = parse_list((snapshot.setting(SECONDARIES) or "").encode())
    apexes = listed_zones(set(parse_list(text.encode())).difference(before))
    apexes -= {each.source.origin for each in operations if isinstance(each, Import)}
    apexes -= {each.apex for each in operations if isinstance(each, DropZone | RestoreZone)}
    return with_conversions(snapshot, change.edits, sorted(apexes))


def find_conversions(operations: Iterable[Operation]) -> Iterator[tuple[WireName, Secondary]]:
    """Yield the zones that *operations* hand over to primaries, with their new owners."""
    for each in operations:
        if isinstance(each, Import) and isinstance(owner := each.new_owner, Secondary):
            yield each.source.origin, owner


@guard(Stage.NOT_SMALL)
@only_for(Import)
def check_conversions(change: PendingChange) -> None:
    """Raise InputError if a zone would lose more than its records by becoming a secondary zone."""
    snapshot, files = change.snapshot, None
    for apex, owner in find_conversions(change.edits.operations):
        if (header := snapshot.zone(apex)) is None or is_secondary(header):
            continue
        files = sources_of_members(snapshot) if files is None else files
        if is_foreign(owner_of(header)):
            raise InputError([Problem("", belonging(apex, owner_of(header)), "Delete it first.")])
        if header.overlays:
            raise _refusal(apex, *_OVERLAID)
        if is_ours(snapshot, apex, header, change.keys) and not has_own_serials(owner):
            raise _refusal(apex, *_SIGNED)
        if any(files.get(apex, {}).values()):
            raise _refusal(apex, *_LISTED)
        if isinstance(change.request, Undo) and _would_be_suspended(change, apex, owner):
            raise _refusal(apex, *_UNLISTED)


def _would_be_suspended(change: PendingChange, apex: WireName, owner: Secondary) -> bool:
    """Return whether no entry lists the zone at *apex* after *change*, which means to serve it."""
    operations, name = change.edits.operations, name_text(owner.catalog or apex)
    if any(isinstance(each, PutKey) and each.key == suspension_key(apex) for each in operations):
        return False
    text = changed_settings(operations).get(SECONDARIES, change.snapshot.setting(SECONDARIES))
    return all(each.zone != name for each in effective_value(change.settings, SECONDARIES, text))


def _refusal(apex: WireName, why: str, hint: str | Hint) -> InputError:
    text = "{zone:zone} can't become a secondary zone, because it {why:public}."
    what = Message.error("not_convertible", text, zone=name_text(apex), why=why)
    return InputError([Problem("", what, hint)])
