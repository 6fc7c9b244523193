"""Merges an edit of one layer of rules into settings that may have changed since it was made.

An edit holds absolute ends, and only the list items that it adds or removes. So merging keeps the
changes of others, and merging the same edit again changes nothing.
"""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import parse_reference
from dns_node.config.schedules import parse_instant
from dns_node.config.setting_secrets import hide_in_setting
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.local_journal import LayerEdit

_INSTANT: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")
PAUSE, PAUSE_REACH = "paused_until", "pause_keeps_own_rules"


def differences(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, tuple[Any, Any]]:
    """Return the `LayerEdit.values` that turn the JSON values *before* into *after*."""
    found = {}
    for key, old in before.items():
        if (new := after[key]) == old:
            continue
        if isinstance(old, list) or isinstance(new, list):
            found[key] = _without(old, new), None if new is None else _without(new, old)
        else:
            found[key] = old, new
    if PAUSE in found and PAUSE_REACH in before:  # A pause must not get the reach of another one.
        found[PAUSE_REACH] = before[PAUSE_REACH], after[PAUSE_REACH]
    return found


def _without(items: Iterable[Any] | None, others: Iterable[Any] | None) -> list[Any]:
    unwanted = set(map(compose_value, others or ()))
    return [each for each in items or () if compose_value(each) not in unwanted]


def end_s(value: object) -> float:
    """Return the latest Unix time that the JSON *value* names, or 0 if there is none."""
    ends_s = [0.0]
    for text in _INSTANT.findall(compose_value(value)):
        with suppress(ValueError):  # A URL may contain anything.
            ends_s.append(parse_instant(text))
    return max(ends_s)


def settings_of(edit: LayerEdit) -> list[str]:
    """Return the names of the settings that *edit* changes."""
    return [edit.setting] if edit.item else [f"{edit.setting}.{key}" for key in edit.values]


def has_secrets(edit: LayerEdit) -> bool:
    """Return whether *edit* has a URL with a password or a key. Only the write path hides these."""
    text = compose_value(edit.values)
    return any(hide_in_setting(name, text, frozenset()) != text for name in settings_of(edit))


def removes_lasting_rules(edit: LayerEdit) -> bool:
    """Return whether *edit* removes a list item that has no end."""
    removed = (old for old, _ in edit.values.values() if isinstance(old, list))
    return not all(end_s(each) for items in removed for each in items)


def is_early_end(edit: LayerEdit, now_s: float) -> bool:
    """Return whether *edit* only removes values with an end, one of which is still in force."""
    is_removal = all(end_s(old) and not new for old, new in edit.values.values())
    return is_removal and end_s(edit.values) > now_s


def merge(draft: SettingsDraft, edit: LayerEdit) -> set[str]:
    """Make *edit* in *draft*, and return the names of the settings that have changed. If somebody
    else has set a pause or extra time meanwhile, the one that ends later stays. Raises ActionError
    if the view is gone."""
    layer = _Layer(draft, edit)
    singles = {}
    for key, (old, new) in edit.values.items():
        if isinstance(old, list):
            kept = _without(layer.get(key), old)
            layer.set(key, [*kept, *_without(new, kept)] or (None if new is None else []))
        else:
            singles[key] = new
    rivals = {key: layer.get(key) for key in singles if layer.get(key) != edit.values[key][0]}
    if end_s(rivals) <= end_s(singles):
        for key, new in singles.items():
            layer.set(key, new)
    return layer.changed


class _Layer:
    """The JSON values in *draft* of the layer that *edit* is about."""

    def __init__(self, draft: SettingsDraft, edit: LayerEdit):
        self._draft, self._setting = draft, edit.setting
        self.changed: set[str] = set()
        self._item = self._find(edit.item) if edit.item else None

    def _find(self, name: str) -> dict[str, Any]:
        items: list[dict[str, Any]] = self._draft[self._setting]
        for each in items:
            if name == (
                each["name"] if self._setting == VIEWS else parse_reference(each["device"])
            ):
                return each
        if self._setting == VIEWS:
            raise ActionError.of(Code.NOT_FOUND, f"There is no view {name} any more.")
        return {"device": name}

    def get(self, key: str) -> Any:
        return self._draft[f"{self._setting}.{key}"] if self._item is None else self._item.get(key)

    def set(self, key: str, value: Any) -> None:
        if self.get(key) == value:
            return
        name, item = self._setting, self._item
        if item is None:
            name = f"{name}.{key}"
        else:
            items = self._draft[name]
            item[key] = value
            if value is None:
                del item[key]
            value = items if any(each is item for each in items) else [*items, item]
            if name == DEVICE_RULES:  # A device whose last rule is removed loses its item.
                value = [each for each in value if len(each) > 1]
        self._draft[name] = value
        self.changed.add(name)
