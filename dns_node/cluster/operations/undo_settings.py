"""Reverts a change of settings, and keeps later changes of their other entries."""

import json
from collections.abc import Iterator
from typing import Any, Final

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.block_lists import parse_allowed_name
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.store.entry_changes import KeyDiff, by_setting, excerpt, whole_change
from dns_node.store.entry_lists import LISTS, OWNER_KEYS, is_row
from dns_node.store.history import HistoryRow
from dns_node.store.item_edits import WITH_IDS, renames
from dns_node.store.later_names import LaterNames
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.setting_entries import ENTRY_PREFIX, LIST_NAME, find_entry, with_entry

_NAME_KEYS: Final = {**OWNER_KEYS, DEVICES: "name", LIST_NAME: "zone"}
_REFERRING_KEYS: Final = {
    (DEVICES, DEVICES): "name",
    (VIEWS, VIEWS): "name",
    (VIEWS, DEVICES): "devices",
    (DEVICE_RULES, DEVICES): "device",
    (LOCAL_NAMES, VIEWS): "view",
    ("logging.ignored_clients", DEVICES): "",
}
"""The key by which an entry of one setting names a device or a view; '' if the entry is a name."""
_RULE_LISTS: Final = (
    "allow_lists", "allowed_names", "blocked_names", "blocked_services", "disabled_lists",
    "exempt_services", "extra_block_lists", "filter_aaaa_names", "schedule",
)  # fmt: skip
_EMPTY_BY_DEFAULT: Final = (*_RULE_LISTS, "addresses", "devices", "ids", "macs", "networks")
"""The keys of an item whose entries are independent, and for which absent means empty."""
MERGED: Final = frozenset((
    *LISTS,
    *(f"recursion.policy.{key}" for key in (*_RULE_LISTS, "block_lists")),
    "logging.ignored_clients",
))  # fmt: skip
"""The settings in which a change can be undone after other entries have changed."""

_Reference = tuple[Any, Any]
"""A JSON object or list, and the key or index at which it has the name of a view or a device."""


class _ConflictError(Exception):
    """An entry has changed again. The arguments lead to it, from the outside in."""


class SettingsUndo:
    """Reverts the settings that *row* has changed. See `LaterNames` for *is_quick*."""

    def __init__(self, snapshot: LmdbSnapshot, row: HistoryRow, *, is_quick: bool = False):
        self._snapshot, self._row, self._diffs = snapshot, row, by_setting(row.settings)
        self._names = {
            each: LaterNames(snapshot, row, each, is_quick=is_quick) for each in WITH_IDS
        }

    def parts(self) -> list[tuple[PutSetting, SettingIs]]:
        """Return the opposite edits, which are not validated, with their preconditions. References
        follow them as after any other edit. Raises InputError if a later change conflicts."""
        self._check_items()
        parts = []
        for name, (diff, *_) in self._diffs.items():
            if name in MERGED:
                edits = self._names[name].edits if name in WITH_IDS else ()
                put = PutSetting(name, self._revert(name), tuple(each.opposite for each in edits))
                parts.append((put, SettingIs(name, self._snapshot.setting(name))))
            elif name.startswith(ENTRY_PREFIX):
                stored = self._snapshot.setting(LIST_NAME)
                if find_entry(stored, name) != diff.after:
                    raise _refusal(LIST_NAME, name.removeprefix(ENTRY_PREFIX))
                value = changed_settings(put for put, _ in parts).get(LIST_NAME, stored)
                put = PutSetting(LIST_NAME, with_entry(value, name, diff.before))
                parts.append((put, SettingIs(LIST_NAME, stored)))
            else:
                parts.append((PutSetting(name, diff.before), SettingIs(name, diff.after)))
        if added := {each.after.lower() for each in self._names[DEVICES].edits if not each.before}:
            stored = self._snapshot.setting(DEVICE_RULES)
            for rules in _parse(
                changed_settings(put for put, _ in parts).get(DEVICE_RULES, stored)
            ):
                if _identity(DEVICE_RULES, rules) in added:
                    text = "the device {device} has got rules since, which UNDO would delete."
                    what = Message.error("device_has_rules", text, device=_label(rules))
                    raise InputError([Problem("", what, "To delete them too, remove the device.")])
        return parts

    def is_reverted(self) -> bool:
        """Return whether all that the row changed in the settings is as it was before."""
        try:
            for name, (diff, *_) in self._diffs.items():
                if name in MERGED:
                    self._revert(name, is_redo=True)
                elif self._snapshot.setting(name) != diff.before:
                    return False
        except InputError:
            return False
        edits = ((names, each) for names in self._names.values() for each in names.edits)
        return all(names.find(each.before) == each.before for names, each in edits if each.before)

    def _check_items(self) -> None:
        """Raise InputError if an item that the row added, renamed or removed has changed its name
        since, or a view whose records it changed."""
        for setting, names in self._names.items():
            for each in names.edits:
                is_taken = each.before.lower() != each.after.lower() and names.is_taken(each.before)
                if is_taken or names.find(each.after or each.before) != each.after:
                    raise _refusal(setting, each.before or each.after)
        views = self._names[VIEWS]
        edited = {each.name for zone in self._row.zones for each in zone.overlays if each.edited}
        for name in edited - {POOLS, *renames(views.edits)}:
            if views.find(name) not in (name, ""):
                raise _refusal(VIEWS, name)

    def _revert(self, name: str, *, is_redo: bool = False) -> str | None:
        """Return the setting *name* without the change, or with *is_redo*, with it once more."""
        snapshot, diffs = self._snapshot, self._diffs[name]
        if is_redo:
            diffs = [KeyDiff(each.key, each.after, each.before) for each in diffs]
        whole = whole_change(snapshot.entry_list(name), diffs) if is_row(diffs[0].key) else diffs[0]
        stored, change = snapshot.setting(name), excerpt(name, diffs)
        is_untouched = whole.after == stored
        earlier, now = _parse(whole.before), _parse(stored)
        before, after = _parse(change.before), _parse(change.after)
        is_reordered = _unordered(before) == _unordered(after)
        try:
            self._use_present_names(name, before)
            self._use_present_names(name, after)
            if is_untouched and not is_row(diffs[0].key) and before == _parse(change.before):
                return whole.before
            # Any change of a list may drop its expired entries, so they must not cause a conflict.
            unexpired = [
                _without_expired(name, each, self._row.at_ms / 1000) for each in (before, after)
            ]
            if _unordered(unexpired[0]) != _unordered(unexpired[1]):
                before, after = unexpired
            merged = _revert_list(name, before, after, now, earlier)
        except _ConflictError as error:
            raise _refusal(name, ", ".join(error.args)) from None
        if former := {new: old for old, new in self._row.renames_in(name).items()}:
            key = _NAME_KEYS[name]
            merged = [each | {key: former.get(each[key].strip(), each[key])} for each in merged]
        if is_untouched and _unordered(merged) == _unordered(earlier):
            return whole.before  # This also restores the order.
        if merged == now and is_reordered:
            raise _refusal(name, "the order")
        return compose_value(merged) if merged else None

    def _use_present_names(self, name: str, entries: list[Any]) -> None:
        """Update the names of devices and views in the *entries* of the setting *name*. Raises
        _ConflictError if a later change has removed one of them."""
        for source, names in self._names.items():
            own = {text.lower() for each in names.edits for text in (each.before, each.after)}
            for holder, key in _references(name, source, entries):
                old = str(holder[key]).strip()
                if not (new := names.find(old)) and old.lower() not in own:
                    raise _ConflictError(old)
                if new not in ("", old):
                    holder[key] = new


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
    if key == "":
        yield from ((entries, index) for index in range(len(entries)))
    for entry in entries:
        value = entry.get(key) if isinstance(entry, dict) else None
        if isinstance(value, list):
            yield from ((value, index) for index in range(len(value)))
        elif value is not None:
            yield entry, key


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
    return str(
        entry.get("name")
        or entry.get("device")
        or entry.get("zone")
        or f"{entry.get('from')}-{entry.get('to')}"
    )


def _revert_list(
    name: str, before: list[Any], after: list[Any], now: list[Any], earlier: list[Any]
) -> list[Any]:
    """Return *now* without the change from *before* to *after*. An entry that returns gets the
    place that it has in *earlier*."""
    old, new, current, former = (
        _by_identity(name, entries) for entries in (before, after, now, earlier)
    )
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
