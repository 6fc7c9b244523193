"""Return to an earlier revision by undoing the history, newest row first."""

import re
from collections.abc import Callable, Container, Iterable, Iterator

import msgspec

from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.dns.zone.owner import Secondary, compose_owner, is_secondary, owner_of
from dns_node.dns.zone.snapshot import Overlay, ZoneHeader
from dns_node.store.entry_changes import values_before
from dns_node.store.entry_lists import ROWS_SINCE
from dns_node.store.garbage import discard_zone
from dns_node.store.history import (
    DETAILS_EXPIRED,
    HistoryRow,
    RRsetDiff,
    ZoneDiff,
    has_line,
    parse_history,
    parse_outline,
)
from dns_node.store.item_edits import id_rows
from dns_node.store.lifted_blocks import SETTINGS_WITH_BLOCKS, drop_lifted_blocks
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import DeadZone, compose_u64, parse_dead
from dns_node.store.tallies import tally_of
from dns_node.store.transaction import WriteTransaction
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA, ZONEMD

RESTORE_MARK = b"restored as of revision "
"""Occurs in the encoded history row of every restore, so it can serve as a fast prefilter."""
_RESTORED = re.compile(r"restored as of revision (\d+) from a backup at revision (\d+) ")
UNKNOWN_TO_PRIMARY = 1 << 30
"""The distance to an earlier serial for which no primary server has the changes."""

LEARNT_KEYS = "resolver.learnt-keys"
"""The hidden setting with the state of the resolver's trust anchors (RFC 5011). It is never
rewound, because the zones that the keys belong to don't go back in time."""


def describe_restore(revision: int, backup_revision: int, cluster_uuid: str) -> str:
    """Return the history's text for a restore of *revision* from a backup. `rewind` reads it."""
    what = f"restored as of revision {revision} from a backup at revision {backup_revision}"
    return f"{what} of cluster {cluster_uuid}"


def check_history_covers(snapshot: LmdbSnapshot, revision: int) -> None:
    """Raise InputError if the retained history can't restore *revision*."""
    meta = snapshot.meta()
    earliest = max(meta.history_horizon, 1) - 1
    if earliest <= revision <= meta.revision:
        return
    if revision > meta.revision:
        what, hint = "does not exist yet", f"The last revision here is {meta.revision}."
    else:
        what = "is older than the remaining history"
        hint = f"The earliest available revision is {earliest}; use an older backup."
    raise InputError([Problem("", f"revision {revision} {what}.", hint)])


def earliest_revision(snapshot: LmdbSnapshot) -> int:
    """Return the earliest revision to which `rewind` can go."""
    for value in snapshot.stored_histories():
        if has_line(value, DETAILS_EXPIRED):
            return parse_outline(value).revision
    return max(snapshot.meta().history_horizon, 1) - 1


def revision_at(snapshot: LmdbSnapshot, at_ms: int) -> int:
    """Return the revision that was current at *at_ms* (Unix time): the one before the first
    revision with a later timestamp, even if subsequent timestamps go backwards. Raises InputError
    when the history does not reach back that far."""
    return next(found for found in search_revision_at(snapshot, at_ms) if found is not None)


def search_revision_at(snapshot: LmdbSnapshot, at_ms: int) -> Iterator[int | None]:
    """Incremental form of `revision_at`: yield None for each revision examined, then the result.
    Raises the same errors."""
    meta = snapshot.meta()
    horizon = revision = max(meta.history_horizon, 1)
    gapless_from, is_first = snapshot.gapless_from(), True
    for _, value in snapshot.rows_of("history", compose_u64(horizon)):
        row = parse_outline(value)
        if row.revision != revision and row.revision > gapless_from:
            raise _gap(revision)
        revision = row.revision
        if row.at_ms > at_ms and is_first:
            what = f"that time is before revision {horizon}, where the remaining history begins."
            hint = "Use an older backup, or name a revision."
            raise InputError([Problem("", what, hint)])
        if row.at_ms > at_ms:
            yield revision - 1
            return
        yield None
        revision, is_first = revision + 1, False
    if revision <= meta.revision:
        raise _gap(revision)
    yield meta.revision


def rewind(
    transaction: WriteTransaction,
    revision: int,
    before_undo: Callable[[WireName], None] = lambda apex: None,
) -> None:
    """Restore zones, keys and settings to their state at *revision*. *before_undo* is called with
    the apex of a zone before each change to it is undone.

    Changes that the history records only as text are not undone: members, tokens, imports of zone
    files. Neither are key-value changes and renewals whose history rows have been deleted.

    The serials are wrong until `reseed` raises them. Raises InputError as `check_history_covers`
    does, and StoreError when history and contents don't match.
    """
    check_history_covers(transaction, revision)
    gapless_from = transaction.gapless_from()
    number, rewound = transaction.revision(), set[WireName]()
    has_old_blocks = False
    while number > revision:
        row = transaction.history(number)
        if row is None and number < gapless_from:
            number -= 1
            continue
        if row is None:
            raise _gap(number)
        if row.is_expired:
            what = f"the details of the large change in revision {number} are not kept any more."
            hint = f"The earliest available revision is {number}; use an older backup."
            raise InputError([Problem("", what, hint)])
        for zone in reversed(row.zones):
            before_undo(zone.apex)
            _undo_zone_diff(transaction, number, zone)
            rewound.add(zone.apex)
        for apex, owner in row.former_owners().items():
            if header := transaction.zone(apex):
                transaction.put_zone(apex, msgspec.structs.replace(header, origin=owner))
        for key in row.keys:
            transaction.put_value(key.key, key.before)
        settings = (each for each in row.settings if each.key != LEARNT_KEYS)
        transaction.put_settings(values_before(settings, transaction.meta().schema))
        transaction.put_settings(id_rows([each.opposite for each in row.items or ()], number))
        has_old_blocks |= any(each.key in SETTINGS_WITH_BLOCKS for each in row.settings)
        number = revision_before(row)
        if number < revision:
            what = f"revision {revision} was discarded by the restore in revision {row.revision}."
            raise InputError([Problem("", what, "Use the backup that was restored then.")])
    if has_old_blocks and transaction.meta().schema >= ROWS_SINCE:
        drop_lifted_blocks(transaction)  # Whole lists are from before the migration.
    for apex in rewound:
        forget_primary_serial(transaction, apex)
    _rewind_dead_zones(transaction, revision)


def revision_before(row: HistoryRow) -> int:
    """Return the revision whose contents *row* has changed. A restore of an earlier revision has
    already undone those in between."""
    found = _RESTORED.match(row.others[0]) if row.interface == "restore" and row.others else None
    return int(found[1]) if found and int(found[2]) == row.revision - 1 else row.revision - 1


def _rewind_dead_zones(transaction: WriteTransaction, revision: int) -> None:
    """Correct the zone versions that were published after *revision* and are now withdrawn again.

    A deleted zone is restored from its last version, with whatever the revision of its deletion
    removed. So a version that had been withdrawn before gets that revision back, and a version that
    did not exist yet becomes garbage.
    """
    undone = {
        int.from_bytes(key): (dead.apex, dead.header)
        for key, value in transaction.rows_of("dead")
        if (dead := parse_dead(value)).revision > revision and dead.header is not None
    }
    withdrawals = _find_withdrawals(transaction, undone, revision) if undone else {}
    for zone_id, (apex, header) in undone.items():
        if zone_id in withdrawals:
            transaction.put_dead(zone_id, DeadZone(withdrawals[zone_id], apex, header))
        else:
            discard_zone(transaction, zone_id, header, revision)


def _find_withdrawals(
    snapshot: LmdbSnapshot, zone_ids: Container[int], revision: int
) -> dict[int, int]:
    """Return, for each of *zone_ids* that was deleted or replaced up to *revision*, the last
    revision that did so. Revisions that an earlier restore has discarded don't count."""
    found: list[tuple[int, int]] = []
    for _, value in snapshot.rows_of("history"):
        row = parse_outline(value)
        if row.revision > revision:
            break
        if row.interface == "restore":
            last_kept = revision_before(parse_history(value))
            found = [(zone_id, number) for zone_id, number in found if number <= last_kept]
        for zone in row.zones:
            if zone.zone_id_before in zone_ids and zone.zone_id_before != zone.zone_id_after:
                found.append((zone.zone_id_before, row.revision))
    return dict(found)


def forget_primary_serial(transaction: WriteTransaction, apex: WireName) -> None:
    """If the zone at *apex* is a secondary zone with serials of its own, make its next transfer a
    full one. The history does not say which of the primary's serials its contents have."""
    if (header := transaction.zone(apex)) is None:
        return
    owner = owner_of(header)
    if isinstance(owner, Secondary) and owner.primary_serial is not None:
        earlier = (owner.primary_serial - UNKNOWN_TO_PRIMARY) % (1 << 32)
        origin = compose_owner(owner.with_primary_serial(earlier))
        transaction.put_zone(apex, msgspec.structs.replace(header, origin=origin))


def _undo_zone_diff(transaction: WriteTransaction, revision: int, zone: ZoneDiff) -> None:
    header = transaction.zone(zone.apex)
    if (0 if header is None else header.zone_id) != zone.zone_id_after:
        raise _misfit(revision, zone)
    if header is not None and (zone.diff or zone.overlays):
        header = _put_rrsets_back(transaction, revision, zone, header)
    if zone.zone_id_before == zone.zone_id_after:
        if header is not None and is_secondary(header):  # The next transfer starts from here.
            header = msgspec.structs.replace(header, serial=zone.serial_before)
            transaction.put_zone(zone.apex, header)
        return
    overlays: tuple[Overlay, ...] = ()
    if header is not None and zone.zone_id_before and not zone.has_other_overlays:
        header, overlays = msgspec.structs.replace(header, overlays=()), header.overlays
    if header is not None:
        # An earlier revision may have published it, since UNDO can publish old ids again.
        transaction.put_dead(header.zone_id, DeadZone(revision, zone.apex, header))
    before = None
    if zone.zone_id_before:
        dead = transaction.dead_zone(zone.zone_id_before)
        if dead is None or dead.header is None or dead.apex != zone.apex:
            raise _misfit(revision, zone)
        before = msgspec.structs.replace(dead.header, overlays=overlays or dead.header.overlays)
        transaction.put_dead(zone.zone_id_before, None)
    transaction.put_zone(zone.apex, before)


def _put_rrsets_back(
    transaction: WriteTransaction, revision: int, zone: ZoneDiff, header: ZoneHeader
) -> ZoneHeader:
    """Undo the RRset changes in *zone*, including those to its overlays; return the updated
    *header*."""

    def nodes_before(zone_id: int, diff: Iterable[RRsetDiff]) -> dict[WireName, dict[int, RRset]]:
        changed: dict[WireName, dict[int, RRset]] = {}
        for entry in diff:
            node = changed.get(entry.owner)
            if node is None:
                node = changed[entry.owner] = dict(transaction.node(zone_id, entry.owner) or {})
            # `reseed` changes the serial and removes the digest without a diff in the history.
            # Renewals expire from the history; a restore signs the rewound zones again.
            since = RRsetDiff(entry.owner, entry.rrtype, entry.after, node.get(entry.rrtype))
            is_same = since.before == since.after or since.is_renewal
            if entry.rrtype not in (SOA, ZONEMD) and not is_same:
                raise _misfit(revision, zone)
            if entry.before is None:
                node.pop(entry.rrtype, None)
            else:
                node[entry.rrtype] = entry.before
        return changed

    changed = nodes_before(header.zone_id, zone.diff)
    tally = transaction.put_rows(header.zone_id, tally_of(header), changed)
    header = msgspec.structs.replace(header, **msgspec.structs.asdict(tally))
    for diff in zone.overlays:
        overlay = header.overlay(diff.name) or Overlay(diff.name, diff.zone_id)
        edited = nodes_before(overlay.zone_id, diff.edited)
        published = nodes_before(overlay.published_id, diff.published)
        header = transaction.put_overlay(header, overlay, edited, published)
    transaction.put_zone(zone.apex, header)
    return header


def _gap(revision: int) -> StoreError:
    return StoreError(f"the history lacks revision {revision}; name a later one.")


def _misfit(revision: int, zone: ZoneDiff) -> StoreError:
    return StoreError(
        f"the contents of zone {name_text(zone.apex)} before revision {revision} are not kept; "
        f"revision {revision} is the earliest available."
    )
