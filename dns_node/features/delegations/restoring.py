"""Keeps managed delegations right when a zone is restored or rolled back."""

from collections.abc import Iterator
from dataclasses import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition, ZoneIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.note_keys import delegation_prefix
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.diagnostics.stored_messages import Note, StoredWarning
from dns_node.features.delegations.guards import may_apply, written_keys
from dns_node.features.delegations.moving import put_rrset
from dns_node.features.dnssec.hosted_parent import (
    Cut,
    compute_due_ds,
    find_cut,
    find_managed_cut,
    find_obstacle,
)
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.keys.zone_keys import KEY_TTL_S
from dns_node.service.requests.request import Edits
from dns_node.store.history import HistoryRow
from dns_node.store.past_zone import search_deleted_zones
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, CNAME, DS, NS, A


@rewrite
@only_for(RestoreZone)
def restore_with_zone(change: PendingChange) -> Edits:
    """Return the edits, extended so that a restored zone gets back the managed delegations that
    were deleted with it. The reply warns if its own delegation can't be restored."""
    snapshot, edits = change.snapshot, change.edits
    restored = [each for each in edits.operations if isinstance(each, RestoreZone)]
    # Only an UNDO restores several zones, and it has the operations already.
    if len(restored) != 1 or snapshot.zone(apex := restored[0].apex) is not None:
        return edits
    deleted = filter(None, search_deleted_zones(snapshot))
    versions = ((dead.revision, zone_id) for zone_id, dead in deleted if dead.apex == apex)
    revision, last_id = max(versions, default=(0, 0))
    if (row := snapshot.history(revision)) is None:
        return edits
    written = written_keys(change)
    lost = {
        each.key: PutKey(each.key, each.before)
        for each in row.keys
        if each.before and each.key not in written and snapshot.value(each.key) is None
    }
    below = [put for key, put in lost.items() if key.startswith(delegation_prefix(apex))]
    added: list[Operation] = [*below] if may_apply(change, below) else []
    conditions: list[Precondition] = []
    if (cut := find_cut(snapshot, apex)) and cut.key in lost:
        records = list(_restore_records(change, cut, row, has_ds=last_id == restored[0].zone_id))
        if records and may_apply(change, [*records, lost[cut.key]]):
            added += (*records, lost[cut.key])
            conditions += (
                ZoneIs(cut.above, cut.header.zone_id, cut.header.serial),
                KeyIs(cut.key, None),
            )
        else:
            name = name_text(apex)
            text = StoredWarning.NOT_RESTORED.line(name)
            added.append(Derived((text,)))
    operations = (*edits.operations, *added)
    return replace(edits, operations=operations, preconditions=(*edits.preconditions, *conditions))


def _restore_records(
    change: PendingChange, cut: Cut, deletion: HistoryRow, *, has_ds: bool
) -> Iterator[Replace]:
    """Yield the records of *cut* that *deletion* removed, unless something is in their way. The DS
    records may not fit an older version of the zone, so they are included only with *has_ds*."""
    snapshot, types = change.snapshot, (NS, A, AAAA, DS) if has_ds else (NS, A, AAAA)
    if (
        cut.servers
        or CNAME in cut.node
        or find_obstacle(snapshot, cut, change.settings, change.keys)
    ):
        return
    for entry in (
        entry for zone in deletion.zones if zone.apex == cut.above for entry in zone.diff
    ):
        if entry.before and entry.rrtype in types and is_subdomain(entry.owner, cut.apex):
            node = snapshot.node(cut.header.zone_id, entry.owner) or {}
            if entry.rrtype not in node and CNAME not in node:
                yield put_rrset(cut.above, entry.owner, entry.before)


@rewrite
@only_for(Replace)
def keep_managed_ds(change: PendingChange) -> Edits:
    """Return the edits of a rollback with the managed DS records left as they are, because the
    child's keys don't go back with the parent."""
    edits = change.edits
    undone = [each for each in edits.operations if isinstance(each, Replace) and each.apex]
    if not undone:
        return edits
    removed = {each.owner for each in undone if each.rrtype == NS and not each.rdatas}
    operations: list[Operation] = []
    for each in edits.operations:
        if isinstance(each, Replace) and each.rrtype == DS and each.owner not in removed:
            operations += _with_current_keys(change, each)
        else:
            operations.append(each)
    operations.sort(key=lambda each: isinstance(each, Derived))
    return replace(edits, operations=tuple(operations))


def _with_current_keys(change: PendingChange, undo: Replace) -> list[Operation]:
    snapshot, keys = change.snapshot, change.keys
    cut = find_managed_cut(snapshot, undo.owner, change.settings, keys)
    if cut is None or cut.above != undo.apex or cut.key in written_keys(change):
        return [undo]
    earlier = replace(cut, node={DS: RRset(DS, KEY_TTL_S, undo.rdatas)})
    then, now = compute_due_ds(snapshot, earlier, keys), compute_due_ds(snapshot, cut, keys)
    own, others = cut.ds - now.others, then.others & earlier.ds
    if not own or not own <= earlier.ds:
        others -= then.stray - cut.ds  # These are for keys that the child has retired.
    if own | others == earlier.ds:
        return [undo]
    ttl_s = cut.node[DS].ttl_s if cut.ds else KEY_TTL_S
    remark = Note.DS_KEPT.line(name_text(cut.apex))
    rdatas = tuple(sorted(own | others))
    return [Replace(cut.apex, DS, ttl_s, rdatas, apex=cut.above), Derived((remark,))]
