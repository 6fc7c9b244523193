"""The check of references before a split, merge, rename or deletion.

It reads the operations of a change, so it is the same for every interface and for UNDO. First the
references follow, as far as the actor may change them. After authorization, the result is refused
if it would widen anybody's access.
"""

from dataclasses import replace
from typing import Any, Final

from dns_node.cluster.operations.settings import PutSetting, find_item_edits
from dns_node.cluster.operations.staging import PublishRows
from dns_node.config.device_rules import DEVICE_RULES, join_rules
from dns_node.config.devices_section import DEVICES, Devices
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.errors import InputError, Problem, first_problems
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.references.access_rules import find_widened_rules, follow_in_rules
from dns_node.features.references.changed_names import (
    ChangedNames,
    NameKind,
    find_changed_names,
    find_moves_into_existing,
)
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft
from dns_node.features.references.in_settings import find_exposed_records, follow_in_settings
from dns_node.features.references.list_rules import follow_in_lists
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for, rewrite
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.requests.request import Edits
from dns_node.store.history import UNDO_REASON
from dns_node.store.item_edits import WITH_IDS

PROBLEMS_MAX: Final = 20


def follow_in_device_rules(draft: ReferenceDraft, changed: ChangedNames) -> None:
    """Rename or delete the items of `device_rules` with their devices, and join the items that have
    come to mean the same device. Rules that were made for an address outlive a name."""
    if not changed.has_devices or is_in_file(draft.change.settings, DEVICES):
        return
    if not (before := draft.json_value(DEVICE_RULES)):
        return
    old = Devices(read_shared(DEVICES, draft.change.snapshot.setting(DEVICES)))
    new, renames = Devices(draft.value(DEVICES)), changed.gone[NameKind.DEVICE]
    items: dict[str, dict[str, Any]] = {}
    for item in before:
        reference = item["device"]
        if not new.named(reference) and (former := old.named(reference)):
            heir = renames.get(former.name.lower(), former.name)
            if heir is None and old.with_name(reference):
                draft.warn(READ_SETTINGS, f"the rules of {former.name} are deleted with the device")
                continue
            reference = heir or reference
        device = new.named(reference)
        joined = items.setdefault(device.name if device else reference, {"device": reference})
        join_rules(joined, item)
    if (after := list(items.values())) != before:
        draft.put_setting(DEVICE_RULES, after)


@rewrite
@only_for(PutSetting)
def complete_item_edits(change: PendingChange) -> Edits:
    """Return the edits, in which each write of devices or views states all that it does to them."""
    operations = list(change.edits.operations)
    for index, put in enumerate(operations):
        if isinstance(put, PutSetting) and put.name in WITH_IDS:
            edits = find_item_edits(change.snapshot, change.edits.operations, put.name)
            operations[index] = PutSetting(
                put.name, put.value, tuple(dict.fromkeys((*(put.edits or ()), *edits)))
            )
    return replace(change.edits, operations=tuple(operations))


@guard(Stage.NOT_SMALL)
def refuse_false_edits(change: PendingChange) -> None:
    """Raise InputError if a stated rename does not fit the old and the new list."""
    for put in change.edits.operations:
        if isinstance(put, PutSetting) and put.name in WITH_IDS and put.edits:
            fitting = find_item_edits(change.snapshot, change.edits.operations, put.name)
            if set(put.edits) != set(fitting):
                what = "in a rename, the old name must leave the list, and the new name enter it."
                raise InputError([Problem(put.name, what)])


@rewrite
def follow_references(change: PendingChange) -> Edits:
    """Return the edits, with those that make references follow, and remarks on the others."""
    if not (changed := _find_unchecked(change)):
        return change.edits
    draft = ReferenceDraft(change)
    for follow in (follow_in_rules, follow_in_device_rules, follow_in_settings, follow_in_lists):
        follow(draft, changed)
    return draft.edits()


@guard(Stage.NOT_SMALL)
def refuse_broken_references(change: PendingChange) -> Refused | None:
    """Refuse an unforced split that a backend would miss, or a rename that a list's rules would."""
    if change.options.is_forced or not change.can_force:
        return None
    if change.edits.reason.startswith(UNDO_REASON) or not (changed := _find_unchecked(change)):
        return None
    draft = ReferenceDraft(change)
    follow_in_settings(draft, changed)
    follow_in_lists(draft, changed)
    problems = first_problems([Problem("", each, HINT) for each in draft.breaks], PROBLEMS_MAX)
    return Refused(Code.NEEDS_FORCE, tuple(problems)) if problems else None


@guard(Stage.NOT_SMALL)
def refuse_wider_access(change: PendingChange) -> None:
    """Raise InputError if a split or a merge would widen anybody's access, even with force."""
    if (changed := _find_unchecked(change)) and changed.moves:
        _require_same_access(change, changed)


@guard(Stage.EVERY_CHANGE)
def refuse_wider_access_in_child(change: PendingChange) -> None:
    """Raise InputError if a delegation would move records into an existing zone in which somebody
    may do more. No rule follows here, because that zone has its own users already."""
    if change.edits.preconditions:
        for move in find_moves_into_existing(change.snapshot, change.edits):
            hint = f"First remove the parent zone's records at and below {move.child}."
            _require_same_access(change, ChangedNames([move], {}), hint)


def _require_same_access(change: PendingChange, changed: ChangedNames, hint: str = "") -> None:
    draft = ReferenceDraft(change)
    found = (*find_widened_rules(draft, changed), *find_exposed_records(draft, changed))
    if problems := dict.fromkeys(Problem("", each.what, hint or each.hint) for each in found):
        raise InputError(first_problems(list(problems), PROBLEMS_MAX))


def _find_unchecked(change: PendingChange) -> ChangedNames | None:
    operations = change.edits.operations
    if all(each.is_small for each in operations):
        return None
    if any(isinstance(each, PublishRows) and each.mode == "sign" for each in operations):
        return None  # The change was checked before its large zones were signed.
    return find_changed_names(change.snapshot, operations)
