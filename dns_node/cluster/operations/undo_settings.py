"""Reverts a change of settings, and keeps later changes of their other entries."""

import json
from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any, Final

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.list_merge import (
    NAME_KEYS,
    RULE_LISTS,
    ConflictError,
    as_list,
    identity_of,
    label_of,
    revert_list,
    unordered,
)
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.block_lists import parse_allowed_name
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import CLIENT_LISTS, DEVICES, Devices, parse_address, parse_mac
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.route_names import DOMAIN_SETS
from dns_node.config.shared_settings import read_shared
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.store.domain_sets import SET_ROW_PREFIX, changed_members, compose_row, parse_row
from dns_node.store.entry_changes import KeyDiff, by_setting, excerpt, whole_change
from dns_node.store.entry_lists import LISTS, is_row
from dns_node.store.history import HistoryRow
from dns_node.store.item_edits import WITH_IDS, renames
from dns_node.store.later_names import LaterNames
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.setting_entries import ENTRY_PREFIX, LIST_NAME, find_entry, with_entry

_TIME_ZONE: Final = "recursion.policy.time_zone"
_REFERRING_KEYS: Final = {
    (DEVICES, DEVICES): "name",
    (VIEWS, VIEWS): "name",
    (VIEWS, DEVICES): "devices",
    (DEVICE_RULES, DEVICES): "device",
    (LOCAL_NAMES, VIEWS): "view",
    **{(name, DEVICES): "" for name in CLIENT_LISTS},
}
"""The key by which an entry of one setting names a device or a view; '' if the entry is a name."""
MERGED: Final = frozenset((
    *LISTS,
    *(f"recursion.policy.{key}" for key in (*RULE_LISTS, "block_lists")),
    *CLIENT_LISTS,
))  # fmt: skip
"""The settings in which a change can be undone after other entries have changed."""

_Reference = tuple[Any, Any]
"""A JSON object or list, and the key or index at which it has the name of a view or a device."""


class SettingsUndo:
    """Reverts the settings that *row* has changed. See `LaterNames` for *is_quick*."""

    def __init__(self, snapshot: LmdbSnapshot, row: HistoryRow, *, is_quick: bool = False):
        self._snapshot, self._row, self._diffs = snapshot, row, by_setting(row.settings)
        self._names = {
            each: LaterNames(snapshot, row, each, is_quick=is_quick) for each in WITH_IDS
        }

    @cached_property
    def _devices(self) -> Devices:
        return Devices(read_shared(DEVICES, self._snapshot.setting(DEVICES)))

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
            elif name.startswith(SET_ROW_PREFIX):
                stored = self._snapshot.setting(name)
                parts.append(
                    (PutSetting(name, _revert_sets(diff, stored)), SettingIs(name, stored))
                )
            elif name.startswith(ENTRY_PREFIX):
                stored = self._snapshot.setting(LIST_NAME)
                if find_entry(stored, name) != diff.after:
                    raise _refusal(LIST_NAME, name.removeprefix(ENTRY_PREFIX))
                value = changed_settings(put for put, _ in parts).get(LIST_NAME, stored)
                put = PutSetting(LIST_NAME, with_entry(value, name, diff.before))
                parts.append((put, SettingIs(LIST_NAME, stored)))
            else:
                parts.append((PutSetting(name, diff.before), SettingIs(name, diff.after)))
        pending = changed_settings(put for put, _ in parts)
        self._check_later_rules(pending)
        if (
            _TIME_ZONE in pending
            and pending.keys() & {VIEWS, DEVICE_RULES}
            and self._has_later_schedules(pending)
        ):
            # The first schedule has brought the time zone along, and the others now depend on it.
            return [each for each in parts if each[0].name != _TIME_ZONE]
        return parts

    def _check_later_rules(self, pending: Mapping[str, str | None]) -> None:
        """Raise InputError if the *pending* settings have rules for a device that they remove."""
        if added := {each.after.lower() for each in self._names[DEVICES].edits if not each.before}:
            for rules in _parse(pending.get(DEVICE_RULES, self._snapshot.setting(DEVICE_RULES))):
                if identity_of(DEVICE_RULES, rules) in added:
                    text = "the device {device} has later rules, which UNDO would delete."
                    what = Message.error("device_has_rules", text, device=label_of(rules))
                    raise InputError([Problem("", what, "To delete them too, remove the device.")])

    def _has_later_schedules(self, pending: Mapping[str, str | None]) -> bool:
        """Return whether the *pending* settings have schedules that may be newer than the row."""
        if pending[_TIME_ZONE] is not None or self._row.revision == self._snapshot.revision():
            return False
        lists = (pending.get(name, self._snapshot.setting(name)) for name in (VIEWS, DEVICE_RULES))
        return any(item.get("schedule") for each in lists for item in _parse(each))

    def is_reverted(self) -> bool:
        """Return whether all that the row changed in the settings is as it was before."""
        try:
            for name, (diff, *_) in self._diffs.items():
                if name == _TIME_ZONE and self._diffs.keys() & {VIEWS, DEVICE_RULES}:
                    continue  # It may have stayed for later schedules.
                if name in MERGED:
                    self._revert(name, is_redo=True)
                elif name.startswith(SET_ROW_PREFIX):
                    _revert_sets(
                        KeyDiff(name, diff.after, diff.before), self._snapshot.setting(name)
                    )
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
        is_reordered = unordered(before) == unordered(after)
        try:
            self._use_present_names(name, before)
            self._use_present_names(name, after)
            if name == DEVICE_RULES and DEVICES not in self._diffs:
                self._use_present_items([*before, *after], now)
            if is_untouched and not is_row(diffs[0].key) and before == _parse(change.before):
                return whole.before
            # Any change of a list may drop its expired entries, so they must not cause a conflict.
            unexpired = [
                _without_expired(name, each, self._row.at_ms / 1000) for each in (before, after)
            ]
            if unordered(unexpired[0]) != unordered(unexpired[1]):
                before, after = unexpired
            merged = revert_list(name, before, after, now, earlier)
        except ConflictError as error:
            raise _refusal(name, ", ".join(error.args)) from None
        if former := {new: old for old, new in self._row.renames_in(name).items()}:
            key = NAME_KEYS[name]
            merged = [each | {key: former.get(each[key].strip(), each[key])} for each in merged]
        if is_untouched and unordered(merged) == unordered(earlier):
            return whole.before  # This also restores the order.
        if merged == now and is_reordered:
            raise _refusal(name, "the order")
        return compose_value(merged) if merged else None

    def _use_present_items(self, entries: list[Any], now: list[Any]) -> None:
        """Make the *entries* of `device_rules` refer to their devices as the items in *now* do,
        which may use either a name or an address."""
        used = {self._devices.named(each["device"]): each["device"] for each in reversed(now)}
        for each in entries:
            if device := self._devices.named(each["device"]):
                each["device"] = used.get(device, each["device"])

    def _use_present_names(self, name: str, entries: list[Any]) -> None:
        """Update the names of devices and views in the *entries* of the setting *name*. Raises
        ConflictError if a later change has removed one of them."""
        for source, names in self._names.items():
            own = {text.lower() for each in names.edits for text in (each.before, each.after)}
            for holder, key in _references(name, source, entries):
                old = str(holder[key]).strip()
                is_address = parse_address(old) or parse_mac(old)
                if is_address and name in CLIENT_LISTS:
                    continue  # In these lists, an address does not follow its device.
                may_stay = old.lower() in own or (is_address and not self._devices.named(old))
                if not (new := names.find(old)) and not may_stay:
                    raise ConflictError(old)
                if new not in ("", old):
                    holder[key] = new


def _revert_sets(diff: KeyDiff, stored: str | None) -> str | None:
    """Return the *stored* row of the domain sets without the change *diff*. Raises InputError."""
    (before, after), now = changed_members(diff), parse_row(stored)
    if changed := [domain for domain, name in after.items() if now.get(domain) != name]:
        raise _refusal(DOMAIN_SETS, min(changed))
    return compose_row({**now, **before})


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


def _refusal(name: str, entry: str) -> InputError:
    text = "the setting {setting} has changed meanwhile, in the same place: {entry}."
    what = Message.error("entry_changed", text, setting=name, entry=entry)
    return InputError([Problem("", what, "Undo the later change first, or edit the entry.")])


def _parse(stored: str | None) -> list[Any]:
    return as_list(json.loads(stored or "[]"))
