"""Undo a revision: the operations that restore what it changed, and their preconditions."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import restore_comments
from dns_node.cluster.operations.conditions import (
    KeyIs,
    OverlayHas,
    Precondition,
    RRsetIs,
    ZoneIs,
    find_unmet,
)
from dns_node.cluster.operations.derived_marks import FIELD_SINCE, restoring_value, upgrade_note
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import SIGNING, secret_name
from dns_node.cluster.operations.note_keys import is_conflict_key, zone_key
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.cluster.operations.undo_secondaries import SecondariesUndo
from dns_node.cluster.operations.undo_settings import MERGED, SettingsUndo
from dns_node.cluster.operations.undo_sources import (
    changes_of_files,
    edited_rrsets,
    find_imports,
    undo_in_sources,
)
from dns_node.cluster.operations.undo_views import (
    Overlays,
    find_later_names,
    rename_changes,
    rename_notes,
    rename_overlays,
)
from dns_node.cluster.operations.zone_files import ForgetSource
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.owner import BlockList, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.store.history import (
    FileEvent,
    HistoryRow,
    KeyDiff,
    OverlayDiff,
    RRsetDiff,
    SecretChanged,
    ZoneDiff,
    parse_event,
    parse_history,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_view import compare_contents
from dns_node.store.past_zone import PastZone, search_rows
from dns_node.store.rewind import RESTORE_MARK, check_history_covers, revision_before
from dns_node.store.rows import StoreSnapshot, compose_u64
from dns_node.store.setting_entries import access_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA

CHECKED_MAX: Final = 200
"""`can_undo` looks for conflicts only in a revision with at most this many changes."""
CHECKED_OCTETS_MAX: Final = 16_384
"""`can_undo` looks for conflicts only in list settings of at most this size."""


def undo_command_parts(
    snapshot: LmdbSnapshot, revision: int
) -> tuple[tuple[Operation, ...], tuple[Precondition, ...]]:
    """Return the operations that undo *revision*, and preconditions that report a conflict for
    everything that has changed again since.

    Raises InputError if the revision is not in the history, or if it only changed things that UNDO
    does not cover (members, join tokens, imports of zone files).
    """
    row = snapshot.history(revision)
    if row is None:
        raise _refusal(_why_missing(snapshot, revision))
    if row.is_expired:
        what = f"revision {revision} was a large change, and its details are not kept any more."
        raise _refusal(what, "Get the earlier data from a backup.")
    return _reverse(snapshot, row)


def _changes_signing_keys(row: HistoryRow) -> bool:
    events = map(parse_event, row.others)
    return any(isinstance(one, SecretChanged) and one.name.startswith(SIGNING) for one in events)


def _changes_keys_of(row: HistoryRow, apex: WireName) -> bool:
    return str(SecretChanged(secret_name(apex))) in row.others


def can_undo(snapshot: LmdbSnapshot, row: HistoryRow) -> bool:
    """Cheaply predict whether UNDO of *row* would succeed.  Return False if UNDO does not cover
    this kind of change, or if the data has changed again since.  Rights are not checked."""
    if row.is_expired:
        return False
    for zone in row.zones[:CHECKED_MAX]:
        header = snapshot.zone(zone.apex)
        if (
            header is not None
            and is_secondary(header)
            and SECONDARIES not in row.changed_settings()
        ):
            return False
        if zone.zone_id_before and zone.zone_id_after and _changes_keys_of(row, zone.apex):
            return False
    edited = (len(overlay.edited) for zone in row.zones for overlay in zone.overlays)
    if len(row.keys) + sum(edited) + sum(1 + len(zone.diff) for zone in row.zones) > CHECKED_MAX:
        return True
    lists = [snapshot.setting(name) for name in row.changed_settings() if name in MERGED]
    lists += (each.before for each in row.settings if each.key in MERGED)
    is_long = any(len(each or "") > CHECKED_OCTETS_MAX for each in lists)
    if is_long or len(row.settings) > CHECKED_MAX:
        return any(snapshot.setting(each.key) != each.before for each in row.settings)
    try:
        # Drop the import events, to avoid reading the records of all zone files.
        others = tuple(each for each in row.others if not isinstance(parse_event(each), FileEvent))
        operations, preconditions = _reverse(snapshot, replace(row, others=others), is_quick=True)
        for name, value in changed_settings(operations).items():
            if name in MERGED and value is not None:
                parse_setting(find_setting(name), value)
    except InputError:
        return False
    return not any(
        _with_signatures(snapshot, each).rejection_reason(snapshot) for each in preconditions
    )


def _with_signatures(snapshot: StoreSnapshot, condition: Precondition) -> Precondition:
    """Return *condition* with the signatures that its RRset has now, so that renewed signatures
    don't count as a conflict."""
    if not isinstance(condition, RRsetIs) or condition.rrset is None:
        return condition
    header = snapshot.zone(condition.apex)
    now = ((header and snapshot.node(header.zone_id, condition.owner)) or {}).get(condition.rrtype)
    return replace(condition, rrset=condition.rrset.with_signatures(now.signatures if now else ()))


def _reverse(
    snapshot: LmdbSnapshot, row: HistoryRow, *, is_quick: bool = False
) -> tuple[tuple[Operation, ...], tuple[Precondition, ...]]:
    secondaries = SecondariesUndo(snapshot, row, is_quick=is_quick)
    operations, preconditions = secondaries.operations, secondaries.preconditions
    has_views = any(zone.overlays or not zone.zone_id_after for zone in row.zones)
    names = find_later_names(snapshot, row.revision) if has_views and not is_quick else {}
    imports = find_imports(snapshot, row)
    for zone, load in zip(row.zones, changes_of_files(snapshot, row), strict=True):
        _undo_zone(snapshot, row, zone, operations, preconditions)
        operations += undo_in_sources(snapshot, [load], imports.get(zone.apex))
        if zone.zone_id_before and not zone.zone_id_after:
            operations += follow_renamed_views(snapshot, zone.apex, zone.zone_id_before, names)
        if zone.zone_id_before and not zone.has_other_overlays:
            overlays = [rename_changes(each, names) for each in zone.overlays]
            operations += _undo_overlays(zone.apex, overlays)
            preconditions += (
                OverlayHas(zone.apex, overlay.name, entry.owner, entry.rrtype, entry.after)
                for overlay in overlays
                for entry in overlay.edited
            )
    has_field = snapshot.meta().schema >= FIELD_SINCE
    for key in _undone_keys(row):
        value = restoring_value(key.key, key.before, key.after) if has_field else key.before
        operations.append(DeleteKey(key.key) if value is None else PutKey(key.key, value))
        preconditions.append(_key_is(snapshot, key.key, key.after))
    for put, condition in SettingsUndo(snapshot, row, is_quick=is_quick).parts():
        operations.append(put)
        preconditions.append(condition)
    if not operations:
        what = "; ".join(row.others) or "it changed only the serial of a zone"
        hint = "UNDO covers zone data, keys and settings." if row.others else "Serials only rise."
        if _changes_signing_keys(row):
            hint += " Use the DNSSEC command to change how a zone is signed."
        text = "revision {revision:number} can't be undone ({what})."
        raise _refusal(
            Message.error("not_undoable", text, revision=row.revision, what=what), Hint(hint)
        )
    return tuple(operations), tuple(preconditions)


def _undone_keys(row: HistoryRow) -> Iterator[KeyDiff]:
    """Yield the keys that UNDO restores. A conflict stays, because UNDO does not edit the file."""
    return (each for each in row.keys if not (each.after and is_conflict_key(each.key)))


def _key_is(snapshot: StoreSnapshot, key: str, value: str | None) -> KeyIs:
    """Return the condition that *key* has the *value* from a history row, which may be older than
    the migration of the notes."""
    is_migrated = snapshot.meta().schema >= FIELD_SINCE and snapshot.value(key) != value
    return KeyIs(key, upgrade_note(key, value) if is_migrated else value)


def is_undone(snapshot: LmdbSnapshot, revision: int) -> bool:
    """Return whether everything that *revision* changed is back in its previous state."""
    row = snapshot.history(revision)
    if row is None or row.is_expired:
        return False
    before: list[Precondition] = [
        _key_is(snapshot, key.key, key.before) for key in _undone_keys(row)
    ]
    if not SettingsUndo(snapshot, row).is_reverted():
        return False
    for zone in row.zones:
        if zone.zone_id_before != zone.zone_id_after:
            before.append(ZoneIs(zone.apex, zone.zone_id_before or None))
        else:
            before += [
                RRsetIs(zone.apex, e.owner, e.rrtype, e.before)
                for e in edited_rrsets(snapshot, zone)
            ]
            for put in _undo_overlays(zone.apex, zone.overlays):
                before += [OverlayHas(put.apex, put.overlay, *each) for each in put.rrsets]
    return bool(before or row.settings) and not any(
        each.rejection_reason(snapshot) for each in before
    )


def rollback_command_parts(
    snapshot: LmdbSnapshot, apex: WireName, revision: int
) -> tuple[tuple[Operation, ...], tuple[Precondition, ...]]:
    """Return the operations that roll the zone at *apex* back to *revision* (empty if it is
    unchanged), and preconditions that guard against concurrent changes.

    Raises InputError if the zone did not exist at that revision, or its contents are no longer
    kept.
    """
    check_history_covers(snapshot, revision)
    past, others = PastZone(snapshot, apex), list[str]()
    loads: list[ZoneDiff] = []
    for row in search_rows(snapshot, apex, revision):
        if row is not None:
            others += row.others
            past.undo_revision(row)
            if any(event.source.origin == apex for event in row.file_events()):
                loaded = changes_of_files(snapshot, row)
                loads += (each for each in loaded if each.zone_id_after == past.zone_id)
    name, now = name_text(apex), snapshot.zone(apex)
    if not past.zone_id:
        what = f"there was no zone {name} at revision {revision}."
        raise _refusal(
            what, Hint(f"DROP {name} deletes it.", page="Delete the zone instead.") if now else ""
        )
    if not past.is_kept:
        what = f"the contents of {name} at revision {revision} are not kept any more."
        raise _refusal(what, "Load them from a backup.")
    found = ZoneDiff(apex, 0, 0, past.zone_id, past.zone_id, tuple(past.changes_since()))
    since = HistoryRow(revision, 0, "", "", "", (found,), others=tuple(others))
    operations: list[Operation] = []
    preconditions: list[Precondition] = []
    names, stored = (
        find_later_names(snapshot, revision),
        _stored_overlays(snapshot, apex, past.zone_id),
    )
    changes = compare_contents(rename_overlays(past.overlays(), names), stored)
    in_overlays = list(_undo_overlays(apex, changes))
    if now is not None and now.zone_id == past.zone_id:
        _undo_zone(snapshot, since, found, operations, preconditions)
        operations += undo_in_sources(snapshot, loads, find_imports(snapshot, since).get(apex))
    else:
        dead = snapshot.dead_zone(past.zone_id)
        then = dead and dead.header
        if now and then and owner_of(now) == BlockList() and owner_of(then) != BlockList():
            # As long as the settings use it as a list, the zone would not be served.
            what = f"{name} is now an uploaded block list."
            raise _refusal(what, "Delete the list first.")
        is_edited = found.diff or in_overlays
        has_keys = snapshot.secret(secret_name(apex)) is not None
        if is_edited and dead and not has_keys and is_signed(snapshot.node(past.zone_id, apex)):
            what = f"{name} is signed, and was deleted or replaced since."
            hint = Hint(
                f"First run UNDO {name} {dead.revision - 1}, then repeat this command.",
                page=f"First go back to revision {dead.revision - 1}, then try again.",
            )
            raise _refusal(what, hint)
        operations.append(RestoreZone(apex, past.zone_id))
        operations += [_put_back(apex, entry) for entry in edited_rrsets(snapshot, found)]
        operations += restore_access_list(snapshot, apex, revision)
        known = {key for key, _ in snapshot.sources() if key.origin == apex}
        imported = {event.source for event in since.file_events()}
        operations += [ForgetSource(k, is_kept=True) for k in known if k in imported]
        is_there = ZoneIs(apex, None) if now is None else ZoneIs(apex, now.zone_id, now.serial)
        preconditions.append(is_there)
    if in_overlays and now is not None:
        preconditions.append(ZoneIs(apex, now.zone_id, now.serial))
    notes = rename_notes(comments_as_at(snapshot, apex, revision), names)
    return (*operations, *in_overlays, *notes), tuple(preconditions)


def restore_access_list(
    snapshot: LmdbSnapshot, apex: WireName, revision: int
) -> tuple[PutSetting, ...]:
    """Return the operation that brings back the grants and NOTIFY targets that were deleted with
    the zone which was at *apex* at *revision*. Return () if there were none, or if somebody has
    changed them since."""
    if (deleted := find_deleted_access_list(snapshot, apex)) is None:
        return ()
    rows = filter(None, search_rows(snapshot, apex, revision))
    first = next((row.revision for row in rows if _deletes_zone(row, apex)), None)
    # A later zone of that name may have had another user.
    return (deleted[1],) if first == deleted[0] else ()


def find_deleted_access_list(
    snapshot: LmdbSnapshot, apex: WireName
) -> tuple[int, PutSetting] | None:
    """If the last change of the access list of *apex* was the deletion of its zone, return that
    revision and the operation that puts the list back. Changes that a restore has discarded don't
    count."""
    name = access_name(apex)
    mark = name.encode()
    changes: list[tuple[int, PutSetting | None]] = []
    for _, value in snapshot.rows_of("history"):
        if mark not in value and RESTORE_MARK not in value:
            continue
        row = parse_history(value)
        last_kept = revision_before(row)
        while changes and changes[-1][0] > last_kept:
            changes.pop()
        for setting in (each for each in row.settings if each.key == name):
            undo = PutSetting(name, setting.before) if _deletes_zone(row, apex) else None
            changes.append((row.revision, undo))
    revision, undo = changes[-1] if changes else (0, None)
    return None if undo is None else (revision, undo)


def _deletes_zone(row: HistoryRow, apex: WireName) -> bool:
    return any(zone.apex == apex and not zone.zone_id_after for zone in row.zones)


def comments_as_at(
    snapshot: LmdbSnapshot, apex: WireName, revision: int
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operations that restore the comments of the zone at *apex* to their state at
    *revision*."""
    mark = zone_key(apex).encode()
    later = snapshot.rows_of("history", compose_u64(revision + 1))
    return restore_comments(snapshot, apex, (parse_history(row) for _, row in later if mark in row))


def _undo_overlays(apex: WireName, overlays: Iterable[OverlayDiff]) -> Iterator[PutInOverlay]:
    for overlay in overlays:
        if overlay.edited:
            yield PutInOverlay(
                apex, overlay.name, tuple((e.owner, e.rrtype, e.before) for e in overlay.edited)
            )


def follow_renamed_views(
    snapshot: LmdbSnapshot, apex: WireName, zone_id: int, names: Mapping[str, str]
) -> Iterator[PutInOverlay]:
    """Yield the operations that give the deleted zone *zone_id*, once it is restored, the new
    *names* of its views."""
    stored = _stored_overlays(snapshot, apex, zone_id) if names else {}
    return _undo_overlays(apex, compare_contents(rename_overlays(stored, names), stored))


def _stored_overlays(snapshot: LmdbSnapshot, apex: WireName, zone_id: int) -> Overlays:
    """Return the views and pools that the zone at *apex* has, or gets back with *zone_id*."""
    dead, now = snapshot.dead_zone(zone_id), snapshot.zone(apex)
    overlays = (dead and dead.header and dead.header.overlays) or (now and now.overlays) or ()
    return {overlay.name: dict(snapshot.walk(overlay.zone_id)) for overlay in overlays}


def _expected_serial(snapshot: StoreSnapshot, zone: ZoneDiff) -> int:
    """Return the serial that the change *zone* left. If it created the zone with its first records,
    and the zone has exactly those again, return the current serial."""
    header = snapshot.zone(zone.apex)
    if zone.zone_id_before or header is None or header.overlays:
        return zone.serial_after
    records = sum(len(each.after.rdatas) for each in zone.diff if each.after)
    same = tuple(RRsetIs(zone.apex, each.owner, each.rrtype, each.after) for each in zone.diff)
    is_as_created = header.records == records and not find_unmet(snapshot, same)
    return header.serial if is_as_created else zone.serial_after


def _undo_zone(
    snapshot: StoreSnapshot,
    row: HistoryRow,
    zone: ZoneDiff,
    operations: list[Operation],
    preconditions: list[Precondition],
) -> None:
    before, after = zone.zone_id_before, zone.zone_id_after
    if before == after:
        _check_signing(snapshot, zone)
        for entry in edited_rrsets(snapshot, zone):
            operations.append(_put_back(zone.apex, entry))
            rrset_is = RRsetIs(zone.apex, entry.owner, entry.rrtype, entry.after)
            preconditions.append(rrset_is)
        return
    if after:
        preconditions.append(ZoneIs(zone.apex, after, _expected_serial(snapshot, zone)))
    else:
        preconditions.append(ZoneIs(zone.apex, None))
    if not before:
        operations.append(DropZone(zone.apex))
        return
    if after and _changes_keys_of(row, zone.apex):
        name = name_text(zone.apex)
        text = "that revision changed how {zone:zone} is signed."
        hint = Hint(
            f"DNSSEC {name} changes that.", page="Change that in the zone's DNSSEC settings."
        )
        raise _refusal(Message.error("changed_signing", text, zone=name), hint)
    # UNDO may have published this id again; its rows are then no longer those of this revision.
    dead = snapshot.dead_zone(before)
    if dead is None or dead.revision != row.revision:
        what = Message.error(
            "contents_gone",
            "the earlier contents of {zone:zone} were brought back or deleted since.",
            zone=name_text(zone.apex),
        )
        raise _refusal(what, "Undo the later revisions of this zone first.")
    operations.append(RestoreZone(zone.apex, before))


def _check_signing(snapshot: StoreSnapshot, zone: ZoneDiff) -> None:
    """Raise InputError if *zone* was signed before the change and is unsigned now, because UNDO
    would restore its records without their signatures."""
    header, name = snapshot.zone(zone.apex), name_text(zone.apex)
    if header is None or is_signed(snapshot.node(header.zone_id, zone.apex)):
        return
    if any(entry.rrtype == SOA and entry.before and entry.before.signatures for entry in zone.diff):
        hint = Hint(
            f"DNSSEC {name} on signs it here. If it was signed elsewhere, load that file again.",
            page="Turn on its signing, or load the signed file again.",
        )
        text = "{zone:zone} was signed then, and UNDO does not bring signatures back."
        raise _refusal(Message.error("was_signed", text, zone=name), hint)


def _put_back(apex: WireName, entry: RRsetDiff) -> Replace:
    if entry.before is None:
        return Replace(entry.owner, entry.rrtype, None, (), apex=apex)
    before = entry.before
    owner = before.spelled_owner or entry.owner
    return Replace.of(owner, entry.rrtype, before.ttl_s, before.written_rdatas, apex=apex)


def _why_missing(snapshot: StoreSnapshot, revision: int) -> str:
    meta = snapshot.meta()
    if revision < 1:
        return "revisions begin at 1."
    if revision > meta.revision:
        return (
            f"this node knows no revision {revision}; its last one is {meta.revision}. If another "
            "node has just made it, try again."
        )
    if revision >= meta.history_horizon:
        return f"revision {revision} changed only keys or signatures, and is not kept any more."
    return f"that change is not kept any more; history begins at revision {meta.history_horizon}."


def _refusal(what: str | Message, hint: str | Hint = "") -> InputError:
    return InputError([Problem("", what, hint)])
