"""Adds, removes and switches block lists and allow lists."""

from math import inf
from typing import Final

from dns_node.config.block_lists import (
    allow_list,
    block_list,
    has_list,
    is_same_list,
    is_zone,
)
from dns_node.config.device_rules import DeviceRules
from dns_node.config.list_passwords import hide_password, hide_secrets
from dns_node.config.temporary_rules import turned_on
from dns_node.config.typed_values import Shape
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_entry, list_label
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.higher_layers import choice_of, note_disabled_lists
from dns_node.features.blocking.edits.refusals import (
    FILE_SUFFIXES,
    about_target,
    missing,
    read_value,
    require,
)
from dns_node.features.blocking.edits.temporary import add_temporary, end_temporary
from dns_node.features.blocking.warnings import list_without_zone
from dns_node.resolver.feeds.layers import Layer, Layers, Rule, RuleState
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import parse_name

DISABLED: Final = "disabled_lists"


def change_lists(draft: Draft, wanted: requests.ListChange) -> None:
    """Add, remove and switch lists. Those of a view or a device add to the inherited ones."""
    given = wanted.add or wanted.remove or wanted.enable or wanted.disable
    require(given, "Give the lists to add, remove, enable or disable.")
    keys, shape = ["block_lists"], block_list()
    if wanted.is_allow_list:
        keys, shape = ["allow_lists"], allow_list()
    elif not draft.is_common:
        keys.insert(0, "extra_block_lists")
    draft.deletes_uploads = wanted.delete_uploads
    kind, duration_s = "allow_list" if wanted.is_allow_list else "block_list", wanted.duration_s
    for entry in map(list_entry, wanted.remove):
        if duration_s is not None:
            _switch_list(draft, read_value(shape, entry), duration_s, is_on=False)
        elif end_temporary(draft, kind, entry) | _drop_list(draft, keys, entry):
            _forget_switch(draft, entry)
        elif _is_inherited_by_device(draft, wanted, entry):
            _switch_list(draft, entry, None, is_on=False)
        else:
            raise missing(draft, keys[0], read_value(shape, entry))
    for entry in map(list_entry, wanted.add):
        if _is_inherited_by_device(draft, wanted, entry) and _is_exempt(draft, entry):
            _set_switch(draft, read_value(shape, entry), duration_s, is_on=True)
            continue
        if isinstance(wanted, requests.NewLists):
            read_value(shape, entry)
            _check_new_list(draft, keys, entry)
        if duration_s is None:
            end_temporary(draft, kind, entry)
            _add_list(draft, keys, entry, shape)
        else:
            is_lasting = any(
                has_list(getattr(draft.target, key, None) or (), entry) for key in keys
            )
            add_temporary(draft, duration_s, kind, entry, enabled=True, is_lasting=is_lasting)
        if is_missing_zone(draft, entry) and not draft.is_forced:
            draft.obstacles.append(list_without_zone(entry))
        warn_if_disabled(draft, entry)
    for entries, is_on in ((wanted.enable, True), (wanted.disable, False)):
        for entry in map(list_entry, entries):
            _switch_list(draft, read_value(block_list(), entry), duration_s, is_on=is_on)
    if draft.is_common:
        switched_off = [*wanted.disable, *(wanted.remove if duration_s else ())]
        note_disabled_lists(draft, list(map(list_entry, switched_off)))
    names = ", ".join(view.name for view in draft.settings.views if view.block_lists is not None)
    if names and wanted.add and draft.is_common and not wanted.is_allow_list:
        draft.notes.append(
            Message.warning(
                "views_have_lists",
                "these views have lists of their own, and don't use it: {views}. Repeat this for "
                "each view that should.",
                views=names,
            )
        )


def _is_inherited_by_device(draft: Draft, wanted: requests.ListChange, entry: str) -> bool:
    """Return whether the target is a device whose view or cluster uses the list. Removing such a
    list exempts the device, and adding it ends the exemption."""
    lower = Layers(draft.policy, draft.layers.view, None, inf)
    rules = lower.allow_lists if wanted.is_allow_list else lower.block_lists
    used = (rule.value for rule in rules if rule.state is not RuleState.OFF)
    return isinstance(draft.target, DeviceRules) and has_list(used, entry)


def _is_exempt(draft: Draft, entry: str) -> bool:
    """Return whether the device that is edited switches the list off, for good or temporarily."""
    is_on = draft.layers.list_switch(Layer.DEVICE, entry).value
    return not is_on or has_list(draft.target.disabled_lists, entry)


def _subscriptions(draft: Draft) -> list[str]:
    """Return the lists that the target's switches applied to before the edit, once for each use."""
    view = draft.layers.view
    entries = list(draft.policy.allow_lists)
    if view is None or view.block_lists is None:
        entries += draft.policy.block_lists
    for group in draft.higher if draft.is_common else draft.layers.groups.values():
        entries += sum(group.block_lists_by_key.values(), group.allow_lists)
        entries += turned_on(group.temporary_rules, "allow_list")
    return [
        *entries,
        *turned_on(draft.layers.temporary[Layer.EVERYBODY], "block_list", "allow_list"),
    ]


def _switch_list(draft: Draft, entry: str, duration_s: int | None, *, is_on: bool) -> None:
    layers = draft.layers
    if not has_list((*draft.target.disabled_lists, *_subscriptions(draft)), entry):
        raise missing(draft, "block_lists", entry)
    if is_on and not draft.is_common and not layers.list_switch(Layer.EVERYBODY, entry).value:
        what = f"{list_label(entry)} is switched off for all clients."
        raise ActionError.of(Code.CONFLICT, what, "Enable it without naming a view or a device.")
    if is_on and layers.view and not layers.list_switch(Layer.VIEW, entry).value:
        is_temporary = choice_of(draft, draft.target, "list", entry) is False
        if not (is_temporary or has_list(draft.get(DISABLED) or (), entry)):
            what = f"{list_label(entry)} is switched off in a view that applies here too."
            raise ActionError.of(Code.CONFLICT, what, "Enable it there, or add it here.")
    _set_switch(draft, entry, duration_s, is_on=is_on)


def _set_switch(draft: Draft, entry: str, duration_s: int | None, *, is_on: bool) -> None:
    if duration_s is not None:
        is_lasting = not draft.outer and has_list(draft.target.disabled_lists, entry) != is_on
        add_temporary(draft, duration_s, "list", entry, enabled=is_on, is_lasting=is_lasting)
        return
    end_temporary(draft, "list", entry)
    if is_on:
        others = [each for each in draft.get(DISABLED) or () if not is_same_list(entry, each)]
        draft.set(DISABLED, others or None)
    else:
        _add_list(draft, [DISABLED], entry, block_list())


def _forget_switch(draft: Draft, entry: str) -> None:
    """Remove the switch of a list that is being removed, unless it has another use. The switch
    for all clients would begin to apply to the views and devices that have the list."""
    uses = sum(is_same_list(entry, each) for each in _subscriptions(draft))
    if uses == 1 or draft.is_common:
        end_temporary(draft, "list", entry)
        if has_list(draft.target.disabled_lists, entry):
            _drop_list(draft, [DISABLED], entry)


def warn_if_disabled(draft: Draft, entry: str) -> None:
    """Warn if the list *entry* is switched off for the target."""
    rule = Rule(entry, max(draft.layers.sections))
    if not draft.layers.unless_disabled(rule).is_active:
        label = list_label(hide_secrets(entry))
        draft.notes.append(
            Message.warning(
                "list_disabled",
                "{label:public} is switched off",
                Hint("; LIST enable switches it on"),
                label=label,
            )
        )


def _check_new_list(draft: Draft, keys: list[str], entry: str) -> None:
    """Raise ActionError if *entry* is an unknown zone, or is in use and brings no password."""
    present = (each for key in keys for each in draft.get(key) or ())
    if hide_password(entry) == entry and any(is_same_list(entry, each) for each in present):
        in_use = about_target(draft, f"{list_label(hide_secrets(entry))} is already in use for")
        raise ActionError.of(Code.CONFLICT, in_use)
    if is_missing_zone(draft, entry):
        what = f"{entry} is neither a URL nor a zone of this cluster."
        hint: str | Hint = Hint(
            f"To block this domain, write BLOCK add {entry}",
            page="To block this domain, add it to the blocked names.",
        )
        if entry.lower().endswith(FILE_SUFFIXES):
            hint = f"For a file on every node, write file:///PATH/{entry}"
        raise ActionError.of(Code.NOT_FOUND, what, hint)


def is_missing_zone(draft: Draft, entry: str) -> bool:
    """Return whether the list *entry* names a policy zone that does not exist."""
    if not is_zone(entry):
        return False
    apex, external = parse_name(entry), {parse_name(zone.name) for zone in draft.policy.zones}
    return apex not in external and draft.snapshot.zone(apex) is None


def _add_list(draft: Draft, keys: list[str], entry: str, shape: Shape) -> None:
    """Put *entry* in place of an equal one in any of *keys*, so that its password can change, or
    else at the end of the first key."""
    read_value(shape, entry)
    for key in keys:
        entries = draft.get(key) or ()
        if any(is_same_list(entry, each) for each in entries):
            replaced = [entry if is_same_list(entry, each) else each for each in entries]
            draft.set(key, replaced)
            return
    draft.set(keys[0], [*(draft.get(keys[0]) or ()), entry])


def _drop_list(draft: Draft, keys: list[str], entry: str) -> bool:
    """Remove *entry* from all *keys*; return whether any of them had it."""
    was_there = False
    for key in keys:
        entries = draft.get(key) or ()
        kept = [each for each in entries if not is_same_list(entry, each)]
        if len(kept) < len(entries):
            # Without `block_lists`, a view would begin to follow the lists of the cluster.
            draft.set(key, kept if kept or key == "block_lists" else None)
            was_there = True
    return was_there
