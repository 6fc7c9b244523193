"""Makes UNDO agree with pending changes: no step is ever taken twice, and no TTL stays lowered."""

from collections.abc import Iterator
from dataclasses import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import SCHEDULE
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.features.schedule.pending import (
    PARTS,
    DeleteState,
    Pending,
    Place,
    PutState,
    find_view_ids,
    parse_contents,
    parse_pending,
    put_pending,
)
from dns_node.features.schedule.steps import Steps, may_edit
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits, Undo
from dns_node.wire.rrset import RRset
from dns_node.wire.spelling import spelled_rrset


@rewrite
@only_for(KeyIs)
def follow_undo(change: PendingChange) -> Edits:
    """Return the edits of an UNDO that concerns a pending change.

    Undoing the scheduling cancels it, and undoing a cancellation schedules it again. Undoing the
    begin or the end puts the records back for good. Raises InputError for any other step.
    """
    snapshot, edits = change.snapshot, change.edits
    row = snapshot.history(change.request.revision) if isinstance(change.request, Undo) else None
    for diff in row.keys if row else ():
        before, after = (parse_pending(diff.key, each) for each in (diff.before, diff.after))
        if row and (pending := before or after):
            break
    else:
        return edits
    view_ids, prefix = find_view_ids(snapshot, change.settings), f"{PARTS}{pending.id} "
    written = sorted(
        (e.key, e.before or e.after or "") for e in row.keys if e.key.startswith(prefix)
    )
    contents = parse_contents((part for _, part in written or snapshot.values(prefix)), view_ids)
    if not may_edit(snapshot, change.actor, contents.sets, change.now_ms):
        return edits  # The write path refuses them, because the keys need all rights.
    if snapshot.value(diff.key) != diff.after:
        raise _refusal(pending, "has moved on since")
    if before and after and (after.problem or before.has_begun == after.has_begun):
        raise _refusal(pending, "took that step by itself")
    operations: list[Operation] = []
    is_switch = before and not before.problem and row.at_ms >= before.switch_ms
    for each in edits.operations:
        if not isinstance(each, PutKey | DeleteKey) or not each.key.startswith(SCHEDULE):
            operations.append(each)
        elif not is_switch and isinstance(each, PutKey):
            operations.append(PutState(each.key, each.value))
        elif not is_switch:
            operations.append(DeleteState(each.key))
    if is_switch:
        steps = Steps(snapshot, pending, contents, view_ids)
        restored = steps.restored_ttls(dict(_put_back(edits)))
        operations += (
            *(steps.write(*each) for each in restored),
            *put_pending(snapshot, pending.id, None),
        )
    return replace(edits, operations=tuple(operations))


def _put_back(edits: Edits) -> Iterator[tuple[Place, RRset | None]]:
    """Yield the record sets that the *edits* of an UNDO write."""
    for each in edits.operations:
        if isinstance(each, Replace) and each.apex:
            owner, rdatas = each.spelled_owner or each.owner, each.spelled_rdatas or each.rdatas
            rrset = spelled_rrset(owner, each.rrtype, each.ttl_s or 0, rdatas) if rdatas else None
            yield (each.apex, "", each.owner, each.rrtype), rrset
        elif isinstance(each, PutInOverlay):
            for owner, rrtype, rrset in each.rrsets:
                yield (each.apex, each.overlay, owner, rrtype), rrset


def _refusal(pending: Pending, what: str) -> InputError:
    hint = Hint(
        f"If it is still pending, SCHEDULE cancel {pending.id} stops it.",
        page="If it is still pending, you can cancel it.",
    )
    return InputError([Problem("", f"the scheduled change {pending.id} {what}.", hint)])
