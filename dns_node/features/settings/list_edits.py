"""Partial edits of a setting: list items, one view, or one key of a view."""

import dataclasses
import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from dns_node.cluster.operations.needs import is_denial
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.list_passwords import hide_secrets
from dns_node.config.shared_settings import read_shared
from dns_node.config.spellings import ascii_pattern
from dns_node.config.stored_views import inherited_value
from dns_node.config.typed_values import shown_json
from dns_node.config.view_checks import VIEWS_MAX, find_place
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.messages import Message
from dns_node.service.actions.options import bad_line

Edited = tuple[list[Any], list[Message]]
"""The new list, and notes for the user about side effects."""

TRANSFER_RULES: Final = "transfers.rules"
FOLLOWED: Final = {"block_lists": "recursion.policy.block_lists", "routes": "recursion.routes"}
"""Maps a view's keys to the global settings that it inherits when those keys are not set."""
VIEW_KEYS: Final = {field.name: field.metadata for field in dataclasses.fields(ViewSection)}
_NAMING_KEYS: Final = ("name", "zone", "suffix", "hostname")


@dataclasses.dataclass(frozen=True, slots=True)
class EditList:
    """An edit that adds *items* to the list setting *name*, or removes them from it."""

    name: str
    items: tuple[Any, ...]
    is_added: bool


@dataclasses.dataclass(frozen=True, slots=True)
class EditView:
    """Set the *key* of one view to *value* (None: its default).  If *value* is an `EditList`, edit
    the list at that key instead."""

    view_name: str
    key: str
    value: Any


def item_name(item: object) -> str:
    """Return the text by which an *item* of a list can be removed; '' if there is none."""
    if isinstance(item, dict):
        return next((str(item[key]) for key in _NAMING_KEYS if key in item), "")
    return str(item)


def is_replacement(before: Sequence[Any], after: Sequence[Any]) -> bool:
    """Return whether the list *after* keeps none of the items *before*, other than ``any`` and
    the placeholder ``localhost``, to which nobody means to add."""
    old = {_normalized(item) for item in before} - {"any", "localhost"}
    return bool(old and after) and old.isdisjoint(map(_normalized, after))


def edit_list(items: Sequence[Any], edit: EditList) -> list[Any]:
    """Return *items* after *edit*.  Raises InputError if an item to remove is not in the list."""
    if not edit.is_added:
        edit = dataclasses.replace(edit, items=tuple(_entries(items, edit.items)))
    keys = list(map(_normalized, items))
    known = set(keys)
    unknown = [item for item in edit.items if _normalized(item) not in known]
    if edit.is_added:
        return [*items, *unknown]
    if unknown:
        raise bad_line(f"The list has no item {shown_json(unknown[0])}.")
    gone = {_normalized(item) for item in edit.items}
    return [item for item, key in zip(items, keys, strict=True) if key not in gone]


def _entries(items: Sequence[Any], wanted: Sequence[Any]) -> Iterator[Any]:
    """Resolve each name in *wanted* to its JSON object among the *items* of a list setting. A name
    stays as it is unless exactly one object has it."""
    by_name: dict[str, list[Any]] = {}
    for item in items:
        if isinstance(item, dict):
            for name in {_normalized(item[key]) for key in _NAMING_KEYS if key in item}:
                by_name.setdefault(name, []).append(item)
    for each in wanted:
        hidden = hide_secrets(each) if isinstance(each, str) else each
        named = by_name.get(_normalized(hidden), [])
        yield named[0] if len(named) == 1 else hidden


def add_rules(rules: Sequence[Any], added: Sequence[Any]) -> Edited:
    """Return *rules* with the *added* ones, which keep their order. The first rule that matches
    decides, so those up to the last denial go before all rules that allow something."""
    count = max((n for n, rule in enumerate(added, 1) if _denies(rule)), default=0)
    moved = {_normalized(rule) for rule in added} if count else set()
    kept = [rule for rule in rules if _normalized(rule) not in moved]
    at = next((n for n, rule in enumerate(kept) if not _denies(rule)), len(kept))
    notes = []
    if count and at < len(kept):
        notes.append(
            Message.note(
                "deny_rule_first",
                "the new deny rule goes before the allow rules, since the first match decides",
            )
        )
    if count < len(added) and any(map(_denies, kept)):
        notes.append(
            Message.note(
                "allow_rule_limited",
                "the new allow rule does not apply where an earlier deny rule matches",
            )
        )
    found = [*kept[:at], *added[:count], *kept[at:]]
    return edit_list(found, EditList(TRANSFER_RULES, tuple(added[count:]), is_added=True)), notes


def _denies(rule: Any) -> bool:
    return isinstance(rule, str) and is_denial(rule)  # Other values are rejected later.


def edit_views(views: Sequence[Any], edit: EditList) -> Edited:
    """Return *views* after *edit*.  Views can be removed by name.  A new view is placed before any
    wider view that would shadow it.  Raises InputError."""
    if not edit.is_added:
        items = (
            views[find_view(views, one)] if isinstance(one, str) else one for one in edit.items
        )
        return edit_list(views, dataclasses.replace(edit, items=tuple(items))), []
    extended = edit_list(views, edit)
    if len(extended) > VIEWS_MAX:
        return extended, []  # It is rejected later, with the reason.
    found, notes = list(views), list[Message]()
    for new in extended[len(views) :]:
        found, more = _placed([*found, new], len(found))
        notes += more
    return found, notes


def edit_view(views: Sequence[Any], edit: EditView, followed: Mapping[str, Any]) -> Edited:
    """Change one key of a view; return the new views and notes for the user. Raises InputError.

    *followed* has the inherited values for the keys in `FOLLOWED`.  A list edit starts from these,
    so that adding one block list to a view does not drop the inherited ones.
    """
    number, value, notes = find_view(views, edit.view_name), edit.value, []
    view = views[number]
    if isinstance(value, EditList):
        items = view.get(edit.key)
        if items is None and VIEW_KEYS[edit.key]["default"] is None:
            items = inherited_value(views, view["name"], edit.key)
        if items is None and edit.key in followed:
            items = followed[edit.key]
            notes.append(
                Message.note(
                    "view_has_own",
                    "the view {view:word} has {key:word} of its own now, starting from those in "
                    "{setting:word}; it no longer follows that setting",
                    view=edit.view_name,
                    key=edit.key,
                    setting=FOLLOWED[edit.key],
                )
            )
        value = edit_list(items or (), value)
    if edit.key == "name" and value != edit.view_name:
        if value in map(item_name, views):
            raise bad_line(f"There is a view {value} already.", "Choose another name.")
        notes.append(
            Message.note(
                "view_renamed",
                "the view {old:word} is now called {new:word}, and keeps its records",
                old=edit.view_name,
                new=value,
            )
        )
    changed = {key: each for key, each in (view | {edit.key: value}).items() if each is not None}
    found, more = _placed([*views[:number], changed, *views[number + 1 :]], number)
    return found, notes + more


def find_view(views: Sequence[Any], view_name: str) -> int:
    """Return the index of the view *view_name* in *views*. Raises InputError."""
    names = [each.get("name") if isinstance(each, dict) else None for each in views]
    if view_name.lower() not in names:
        known = ", ".join(map(str, names)) or "none"
        hint = Message.quoting("There are: {views}.", views=known)
        raise bad_line(f"There is no view {view_name[:80]}.", hint)
    return names.index(view_name.lower())


def _placed(views: list[Any], number: int) -> Edited:
    """Return *views* with the view at index *number* moved before any view that would shadow one of
    its networks."""
    sections = read_shared(VIEWS, json.dumps(views))
    # An invalid value is rejected later, with the reason.
    place = find_place(sections, number) if len(sections) == len(views) else number
    if place == number:
        return views, []
    note = Message.note(
        "view_placed",
        "the view {view:word} goes before {other}, which is wider",
        view=sections[number].name,
        other=sections[place].name,
    )
    return [*views[:place], views[number], *views[place:number], *views[number + 1 :]], [note]


def _normalized(item: Any) -> str:
    """Return a normalized form of *item* for comparison, so that different spellings of a name are
    equal."""
    if not isinstance(item, str) or "/" in item:
        return json.dumps(item, sort_keys=True)
    if not item.isascii():
        with suppress(ValueError):
            item = ascii_pattern(item)
    return item.rstrip(".").lower()
