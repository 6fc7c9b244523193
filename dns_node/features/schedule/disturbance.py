"""Warns the author of a change that would make a pending change fail."""

from collections.abc import Iterator

from dns_node.diagnostics.messages import Hint
from dns_node.features.schedule.pending import (
    STATES,
    Place,
    find_view_ids,
    list_pending,
    read_contents,
)
from dns_node.features.schedule.steps import Steps, describe_place, entered
from dns_node.service.changes.validation import RecordChange, review
from dns_node.service.reports.consequences import NewMistake
from dns_node.wire.rrset import RRset


@review
def find_disturbed(change: RecordChange) -> Iterator[NewMistake]:
    """Yield a warning for each pending change whose records *change* alters. Reading all pending
    changes takes too long for the changes of programs."""
    snapshot, row = change.snapshot, change.history
    if not (change.is_thorough and row.zones and (waiting := list_pending(snapshot))):
        return
    edited: dict[Place, RRset | None] = {
        (zone.apex, view, each.owner, each.rrtype): (
            each.after and entered({each.rrtype: each.after}).get(each.rrtype)
        )
        for zone in row.zones
        for view, entries in (("", zone.diff), *((o.name, o.edited) for o in zone.overlays))
        for each in entries
        if not each.is_signer_generated
    }
    stepped, view_ids = {each.key for each in row.keys}, find_view_ids(snapshot, change.settings)
    for pending in waiting:
        if pending.problem or STATES + pending.id in stepped:
            continue
        contents = read_contents(snapshot, pending.id, view_ids)
        if not any(each.place in edited for each in contents.sets):
            continue
        steps = Steps(snapshot, pending, contents, view_ids)
        if found := next((each for each in steps.disturbed(edited) if each.place in edited), None):
            text = f"Changing {describe_place(found)} makes the scheduled change {pending.id} fail."
            hint = Hint(
                f"Change it back, or write SCHEDULE cancel {pending.id}, and schedule it again.",
                page="Change it back, or cancel that change and schedule it again.",
            )
            yield NewMistake(found.apex, text, hint)
