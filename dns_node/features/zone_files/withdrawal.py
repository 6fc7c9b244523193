"""Plans the withdrawal of zones whose files are no longer listed in the configuration.

A zone that its file can create again is deleted. Any other is suspended until the file returns.
"""

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from dns_node.cluster.operations.comments import has_notes
from dns_node.cluster.operations.conditions import KeyIs, ZoneIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import (
    ForgetSource,
    Import,
    sources_of_members,
)
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey
from dns_node.features.zone_files.import_plan import equals_import, find_base
from dns_node.features.zone_files.load_run import LoadRun
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.mass_removal import NO_LOSS, Loss
from dns_node.service.requests.request import Edits
from dns_node.store.reader import LmdbReader
from dns_node.store.setting_entries import access_name
from dns_node.store.suspension import parse_unlisted_file, suspension_key
from dns_node.store.zone_totals import count_zones
from dns_node.system.file_patterns import is_pattern
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


@dataclass(frozen=True, slots=True)
class Withdrawal:
    """The plan for zone files that are no longer configured.

    *operations* stop tracking the files, and *loss* counts the zones that this deletes or suspends.
    *missing* has a problem for each file whose zone is served without it. *conditions* keep a zone
    from being deleted if it changes meanwhile."""

    operations: tuple[ForgetSource, ...] = ()
    loss: Loss = NO_LOSS
    warnings: tuple[Problem, ...] = ()
    missing: Mapping[str, Problem] = field(default_factory=dict)
    conditions: Mapping[WireName, ZoneIs] = field(default_factory=dict)


def plan_withdrawal(
    snapshot: LmdbReader, node: str, load: LoadRun, is_unlisted: Callable[[SourceKey], bool],
    other_imports: Callable[[SourceKey], Iterable[SourceHeader]],
) -> Withdrawal:  # fmt: skip
    """Return the zone files that *node* has to stop tracking after the reload *load*.

    *is_unlisted* decides about a zone whose file was read, but gave only other zones.

    A zone is served if its file is unreadable, or is listed by name and missing. A zone whose file
    has moved is served until it has been loaded from the new path. A file that has gone from a
    pattern may have been the only copy, so its zone is never deleted.
    """
    listing, read, unchanged = load.managed, load.read, load.unchanged
    provided = {path: set(zones) for path, zones in read.items() if len(zones) > 1}

    def is_unseen(path: str, origin: WireName) -> bool:
        if not load.has_seen(path) or not listing.covers(path):
            return True
        zones = provided.get(path) or read.get(path) or (origin,)
        return origin not in zones and is_unlisted(SourceKey(node, path, origin))

    # This passes over all files twice at most: there may be half a million.
    unseen = sorted(
        SourceKey(node, row.path, row.origin) for _, row in snapshot.imported_files()
        if row.is_listed and row.node == node and is_unseen(row.path, row.origin)
    )  # fmt: skip
    if not unseen:
        return Withdrawal()
    loaded, known = _find_others(snapshot, node, read, unchanged, {key.origin for key in unseen})
    unread = next((path for path, zones in read.items() if not zones and path not in known), "")
    waiting = {
        zone for path, zones in read.items() for zone in zones
        if snapshot.source(SourceKey(node, path, zone)) is None
    }  # fmt: skip
    loaded -= waiting
    warnings: list[Problem] = []
    missing: dict[str, Problem] = {}
    gone: list[SourceKey] = []
    suspending: set[SourceKey] = set()
    has_empty_pattern = any(map(is_pattern, load.findings.files))  # A disk may not be mounted.
    for key in unseen:
        name = name_text(key.origin)
        is_missing = listing.covers(key.path) and not load.has_seen(key.path)
        if is_missing and (key.origin in waiting or not snapshot.has_zone(key.origin)):
            continue
        if is_missing and key.origin in loaded:
            gone.append(key)  # The file has moved, or was one of two.
        elif is_missing and (unread or has_empty_pattern or os.path.lexists(key.path)):
            hint = Hint(
                f"Restore the file, or run ZONE remove {name}",
                page="Restore the file, or delete the zone.",
            )
            what = f"{key.path} is missing; zone {name} is still served."
            missing[key.path] = Problem("", what, hint)
        elif unread:
            what = f"until {unread} can be read, which may be its new file."
            warnings.append(Problem("", f"zone {name} is still served {what}"))
        elif key.origin not in waiting:
            is_needed = is_missing or _has_other_data(snapshot, key, other_imports(key))
            gone.append(key)
            if is_needed and key.origin not in loaded and not _is_foreign(snapshot, key.origin):
                suspending.add(key)
    # A zone that has another owner by now stays.
    kept = {key for key in gone if _is_foreign(snapshot, key.origin)}
    going = [key for key in gone if key not in kept]
    unlisted = _find_unlisted(snapshot, going)
    staying = {key.origin for key in suspending}
    # Unlisted files come first, because a zone is deleted along with its last file.
    operations = (
        *(ForgetSource(key, is_kept=True) for key in unlisted if key.origin not in staying),
        *(ForgetSource(key, key in kept, key.origin in staying) for key in gone),
    )
    conditions = {
        apex: ZoneIs(apex, zone.zone_id, zone.serial)
        for apex in {key.origin for key in going} - staying - loaded
        if (zone := snapshot.zone(apex))
    }
    loss = _count_loss(snapshot, going + unlisted)
    return Withdrawal(operations, loss, tuple(warnings), missing, conditions)


def _has_other_data(snapshot: LmdbReader, key: SourceKey, others: Iterable[SourceHeader]) -> bool:
    """Return whether the zone of the file *key* has anything that the file would not bring back.
    *others* are the other nodes' imports of the file."""
    apex, zone = key.origin, snapshot.zone(key.origin)
    base = find_base(filter(None, (snapshot.source(key), *others)))
    if zone is None or base is None:
        return False
    return bool(
        zone.overlays
        or snapshot.secret(secret_name(apex))
        or snapshot.value(zone_key(apex))
        or has_notes(snapshot, apex)
        or snapshot.setting(access_name(apex))
        or not equals_import(snapshot, zone, apex, base)
    )


@rewrite
@only_for(Import, PublishRows)
def resume_listed(change: PendingChange) -> Edits:
    """Return the edits, extended to resume each suspended zone that has a listed file again."""
    edits = change.edits
    for apex in _listed_zones(edits):
        key = suspension_key(apex)
        if parse_unlisted_file(note := change.snapshot.value(key)) is not None:
            remark = Derived((Note.FILE_LISTED.line(name_text(apex)),))
            edits = replace(
                edits,
                operations=(*edits.operations, remark, DeleteKey(key)),
                preconditions=(*edits.preconditions, KeyIs(key, note)),
            )
    return edits


def _listed_zones(edits: Edits) -> Iterator[WireName]:
    for each in edits.operations:
        if isinstance(each, Import | PublishRows) and each.is_listed:
            yield each.source.origin if isinstance(each, Import) else each.apex


def _find_unlisted(snapshot: LmdbReader, gone: Collection[SourceKey]) -> list[SourceKey]:
    """Return the manually loaded files to withdraw together with the files in *gone*.

    When the last configured file of a zone is withdrawn, the zone's manually loaded files are
    withdrawn too, because they alone do not keep the zone alive.
    """
    if not gone:
        return []
    sources = sources_of_members(snapshot)
    found = []
    for origin in {key.origin for key in gone}:
        others = sources.get(origin, {}).items() - {(key, True) for key in gone}
        if not any(is_listed for _, is_listed in others):
            found += [key for key, _ in others]
    return sorted(found)


def _is_foreign(snapshot: LmdbReader, apex: WireName) -> bool:
    zone = snapshot.zone(apex)
    return zone is not None and is_foreign(owner_of(zone))


def _find_others(
    snapshot: LmdbReader,
    node: str,
    read: Mapping[str, Collection[WireName]],
    unchanged: Collection[str],
    origins: Collection[WireName],
) -> tuple[set[WireName], set[str]]:
    """Return two sets: the zones among *origins* that a *read* or *unchanged* file of *node* still
    provides, and the paths in *read* that were imported before."""
    loaded = {zone for zones in read.values() for zone in zones if zone in origins}
    known = set()
    for _, row in snapshot.imported_files():
        if row.node != node:
            continue
        if row.path in read:
            known.add(row.path)
        elif row.origin in origins and row.path in unchanged:
            loaded.add(row.origin)
    return loaded, known


def _count_loss(snapshot: LmdbReader, gone: Collection[SourceKey]) -> Loss:
    if not gone:
        return NO_LOSS
    remaining = sources_of_members(snapshot)
    for key in gone:
        remaining.get(key.origin, {}).pop(key, None)
    origins = {key.origin for key in gone if not remaining.get(key.origin)}
    return Loss(sum(map(snapshot.has_zone, origins)), count_zones(snapshot).zones)
