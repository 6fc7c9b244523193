"""Reverts a change of settings, and keeps later changes of their other entries."""

import json
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from dns_node.cluster.operations.settings import EDITED_BY_ROW
from dns_node.config.block_lists import parse_allowed_name
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.shared_settings import read_shared
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.store.entry_changes import KeyDiff, by_setting, excerpt, whole_change
from dns_node.store.entry_lists import OWNER_KEYS, is_row
from dns_node.store.history import HistoryRow, parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64

SEARCHED_REVISIONS_MAX: Final = 10_000
"""Number of later revisions in which UNDO looks for the new name of a view or a device."""

_NAME_KEYS: Final = {**OWNER_KEYS, DEVICES: "name"}
_REFERRING_KEYS: Final = {
    (VIEWS, VIEWS): "name",
    (VIEWS, DEVICES): "devices",
    (DEVICE_RULES, DEVICES): "device",
    (LOCAL_NAMES, VIEWS): "view",
}
"""The key by which an entry of one setting names an item of another."""
_RULE_LISTS: Final = (
    "allow_lists", "allowed_names", "blocked_names", "blocked_services", "disabled_lists",
    "exempt_services", "extra_block_lists", "filter_aaaa_names", "schedule",
)  # fmt: skip
_EMPTY_BY_DEFAULT: Final = (*_RULE_LISTS, "addresses", "devices", "ids", "macs", "networks")
"""The keys of an item whose entries are independent, and for which absent means empty."""
MERGED: Final = frozenset((
    *EDITED_BY_ROW,
    *(f"recursion.policy.{key}" for key in (*_RULE_LISTS, "block_lists")),
    "logging.ignored_clients",
))  # fmt: skip
"""The settings in which a change can be undone after other entries have changed."""

_Reference = tuple[Any, Any]
"""A JSON object or list, and the key or index at which it has the name of a view or a device."""


class _ConflictError(Exception):
    """An entry has changed again. The arguments lead to it, from the outside in."""


def revert_setting(snapshot: LmdbSnapshot, row: HistoryRow, name: str) -> str | None:
    """Return the value of the setting *name* without the change *row*. The value is not
    validated. Raises InputError if one of the same entries has changed again."""
    stored, diffs = snapshot.setting(name), by_setting(row.settings)[name]
    whole = whole_change(snapshot.entry_list(name), diffs) if is_row(diffs[0].key) else diffs[0]
    is_untouched = whole.after == stored
    change = excerpt(name, diffs)
    earlier, now = _parse(whole.before), _parse(stored)
    before, after = _parse(change.before), _parse(change.after)
    try:
        for source in (VIEWS, DEVICES):
            references = [*_references(name, source, before), *_references(name, source, after)]
            _follow_renamings(snapshot, row, source, references)
        if is_untouched and not is_row(diffs[0].key) and before == _parse(change.before):
            return whole.before
        # Any change of a list may drop its expired entries, so they must not cause a conflict.
        unexpired = [_without_expired(name, each, row.at_ms / 1000) for each in (before, after)]
        if _unordered(unexpired[0]) != _unordered(unexpired[1]):
            before, after = unexpired
        merged = _revert_list(name, before, after, now, earlier)
    except _ConflictError as error:
        raise _refusal(name, ", ".join(error.args)) from None
    if is_untouched and _unordered(merged) == _unordered(earlier):
        return whole.before  # This also restores the order.
    if merged == now:
        raise _refusal(name, "the order")
    return compose_value(merged) if merged else None


def is_reverted(snapshot: LmdbSnapshot, row: HistoryRow, name: str) -> bool:
    """Return whether all that *row* changed in the setting *name* is as it was before."""
    diffs = by_setting(row.settings)[name]
    if name not in MERGED:
        return snapshot.setting(name) == diffs[0].before
    opposite = tuple(KeyDiff(each.key, each.after, each.before) for each in row.settings)
    try:
        revert_setting(snapshot, replace(row, settings=opposite), name)
    except InputError:
        return False
    return True


def _without_expired(key: str, value: Any, at_s: float) -> Any:
    """Return the JSON *value* of *key* without the blocked and allowed names expired by *at_s*."""
    if isinstance(value, dict):
        return {inner: _without_expired(inner, each, at_s) for inner, each in value.items()}
    if not isinstance(value, list):
        return value
    if key.endswith(("allowed_names", "blocked_names")):
        return [each for each in value if not _has_expired(str(each), at_s)]
    return [_without_expired(key, each, at_s) for each in value]


def _has_expired(entry: str, at_s: float) -> bool:
    try:
        _, until_s = parse_allowed_name(entry)
    except ValueError:
        return False
    return until_s <= at_s


def _references(name: str, source: str, entries: list[Any]) -> Iterator[_Reference]:
    """Yield the places where the *entries* of the setting *name* name an item of *source*."""
    key = _REFERRING_KEYS.get((name, source))
    for entry in entries:
        value = entry.get(key) if isinstance(entry, dict) else None
        if isinstance(value, list):
            yield from ((value, index) for index in range(len(value)))
        elif value is not None:
            yield entry, key


def _name_at(reference: _Reference) -> str:
    holder, key = reference
    return str(holder[key]).strip().lower()


def _follow_renamings(
    snapshot: LmdbSnapshot, row: HistoryRow, source: str, references: list[_Reference]
) -> None:
    """Update the *references* to views or devices (*source*) that have been renamed since *row*.
    Raises _ConflictError if one of them has been removed."""
    if not references:
        return
    old, new = _changed_items(row, source)
    known = {each.name.lower() for each in read_shared(source, snapshot.setting(source))}
    known |= old.keys() ^ new.keys()
    if not (stale := [each for each in references if _name_at(each) not in known]):
        return
    later = snapshot.rows_of("history", compose_u64(row.revision + 1))
    mark, removed = source.encode(), set[str]()
    for _, stored in islice(later, SEARCHED_REVISIONS_MAX):
        if mark not in stored:
            continue
        old, new = _changed_items(parse_history(stored), source)
        removed = (removed | old.keys()) - new.keys()
        if renamed := _find_renaming(source, old, new):
            for holder, key in (each for each in stale if _name_at(each) == renamed[0]):
                holder[key] = _label(new[renamed[1]])
    if gone := removed.intersection(map(_name_at, stale)):
        raise _ConflictError(*sorted(gone))


def _changed_items(row: HistoryRow, name: str) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the items of the setting *name* that *row* has changed, before and after."""
    if not (diffs := by_setting(row.settings).get(name)):
        return {}, {}
    change = excerpt(name, diffs)
    return _by_identity(name, _parse(change.before)), _by_identity(name, _parse(change.after))


def _by_identity(name: str, entries: list[Any]) -> dict[str, Any]:
    return {_identity(name, each): each for each in entries}


def _refusal(name: str, entry: str) -> InputError:
    text = "the setting {setting} has changed meanwhile, in the same place: {entry}."
    what = Message.error("entry_changed", text, setting=name, entry=entry)
    return InputError([Problem("", what, "Undo the later change first, or edit the entry.")])


def _parse(stored: str | None) -> list[Any]:
    return _as_list(json.loads(stored or "[]"))


def _as_list(value: Any) -> list[Any]:
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _unordered(value: Any) -> str:
    """Return a text that is equal for JSON values that differ only in order and in empty lists."""
    if isinstance(value, list):
        return f"[{','.join(sorted(map(_unordered, value)))}]"
    if isinstance(value, dict):
        parts = (f"{key}:{_unordered(each)}" for key, each in value.items() if each != [])
        return f"({','.join(sorted(parts))})"
    return repr(value)


def _identity(name: str, entry: Any) -> str:
    """Return what distinguishes *entry* from the others in the setting *name* ('' for an inner
    list)."""
    if not isinstance(entry, dict):
        return str(entry)
    if name in _NAME_KEYS:
        return str(entry.get(_NAME_KEYS[name])).strip().lower()
    if name == LOCAL_NAMES:
        owner = str(entry.get("name")).lower().removesuffix(".")
        return repr((owner, entry.get("view"), entry.get("type"), entry.get("value")))
    return json.dumps(entry, sort_keys=True)


def _label(entry: Any) -> str:
    if not isinstance(entry, dict):
        return str(entry)
    return str(entry.get("name") or entry.get("device") or f"{entry.get('from')}-{entry.get('to')}")


def _revert_list(
    name: str, before: list[Any], after: list[Any], now: list[Any], earlier: list[Any]
) -> list[Any]:
    """Return *now* without the change from *before* to *after*. An entry that returns gets the
    place that it has in *earlier*."""
    old, new, current, former = (
        _by_identity(name, entries) for entries in (before, after, now, earlier)
    )
    if renamed := _find_renaming(name, old, new):
        old[renamed[1]] = old.pop(renamed[0])
    reverted = {}
    for key in old | new:
        if old.get(key) != new.get(key):
            versions = (each.get(key) for each in (old, new, current, former))
            try:
                reverted[key] = _revert_entry(name, *versions)
            except _ConflictError as error:
                raise _ConflictError(_label(new.get(key, old.get(key))), *error.args) from None
    kept = (reverted.get(_identity(name, each), each) for each in now)
    merged = [each for each in kept if each is not None]
    for index, key in enumerate(former | reverted):
        if key not in current and reverted.get(key) is not None:
            merged.insert(index, reverted[key])
    return merged


def _find_renaming(name: str, old: dict[str, Any], new: dict[str, Any]) -> tuple[str, str] | None:
    """Return the old and the new identity of the item that has changed only its name, if any."""
    gone, added = list(old.keys() - new.keys()), list(new.keys() - old.keys())
    if name not in _NAME_KEYS or len(gone) != 1 or len(added) != 1:
        return None
    before, after, nameless = old[gone[0]], new[added[0]], {_NAME_KEYS[name]: None}
    is_same = _are_objects(before, after) and before | nameless == after | nameless
    return (gone[0], added[0]) if is_same else None


def _are_objects(*values: Any) -> bool:
    return all(isinstance(each, dict) for each in values)


def _revert_entry(name: str, before: Any, after: Any, now: Any, earlier: Any) -> Any:
    """Return the entry *now* without the change from *before* to *after*. None is no entry."""
    if name == DEVICE_RULES and _are_objects(before or {}, after or {}, now or {}):
        # The item exists only while the device has rules.
        bare = {"device": _label(after or before)}
        rules = _revert_item(before or bare, after or bare, now or bare, earlier or {})
        return None if _unordered(rules | bare) == _unordered(bare) else rules
    if _are_objects(before, after, now):
        return _revert_item(before, after, now, earlier or {})
    if _unordered(now) != _unordered(after):
        raise _ConflictError
    return before


def _revert_item(
    before: dict[str, Any], after: dict[str, Any], now: dict[str, Any], earlier: dict[str, Any]
) -> dict[str, Any]:
    merged = dict(now)
    for key in before | after:
        old, new, current, former = (each.get(key) for each in (before, after, now, earlier))
        if old == new:
            continue
        if key in _EMPTY_BY_DEFAULT or (key == "block_lists" and None not in (old, new, current)):
            merged[key] = _revert_list("", *map(_as_list, (old, new, current, former)))
        elif current == new:
            merged[key] = old
        else:
            raise _ConflictError(key)
        if key not in before and not merged[key]:
            del merged[key]
    return merged
