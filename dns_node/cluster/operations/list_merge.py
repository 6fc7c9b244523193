"""Takes an earlier change out of a JSON list, and keeps the later changes of its other entries."""

import json
from typing import Any, Final

from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.route_names import ROUTES
from dns_node.config.secondary_list import SECONDARIES
from dns_node.store.entry_lists import OWNER_KEYS
from dns_node.store.setting_entries import LIST_NAME

NAME_KEYS: Final = {**OWNER_KEYS, DEVICES: "name", LIST_NAME: "zone"}
RULE_LISTS: Final = (
    "allow_lists", "allowed_names", "blocked_names", "blocked_services", "disabled_lists",
    "exempt_services", "extra_block_lists", "filter_aaaa_names", "schedule", "temporary_rules",
)  # fmt: skip
_EMPTY_BY_DEFAULT: Final = (*RULE_LISTS, "addresses", "devices", "ids", "macs", "networks")
"""The keys of an item whose entries are independent, and for which absent means empty."""


class ConflictError(Exception):
    """An entry has changed again. The arguments lead to it, from the outside in."""


def as_list(value: Any) -> list[Any]:
    """Return the entries of *value*, which may also be a single entry or None."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def unordered(value: Any) -> str:
    """Return a text that is equal for JSON values that differ only in order and in empty lists."""
    if isinstance(value, list):
        return f"[{','.join(sorted(map(unordered, value)))}]"
    if isinstance(value, dict):
        parts = (f"{key}:{unordered(each)}" for key, each in value.items() if each != [])
        return f"({','.join(sorted(parts))})"
    return repr(value)


def identity_of(name: str, entry: Any) -> str:
    """Return what distinguishes *entry* from the others in the setting *name* ('' for an inner
    list)."""
    if not isinstance(entry, dict):
        return str(entry)
    if name in NAME_KEYS:
        return str(entry.get(NAME_KEYS[name])).strip().lower()
    if name in (ROUTES, SECONDARIES):
        return str(entry.get("suffix" if name == ROUTES else "zone")).lower().removesuffix(".")
    if name == LOCAL_NAMES:
        owner = str(entry.get("name")).lower().removesuffix(".")
        return repr((owner, entry.get("view"), entry.get("type"), entry.get("value")))
    return json.dumps(entry, sort_keys=True)


def label_of(entry: Any) -> str:
    """Return the text by which a message refers to *entry*."""
    if not isinstance(entry, dict):
        return str(entry)
    return str(
        entry.get("name")
        or entry.get("suffix")
        or entry.get("device")
        or entry.get("zone")
        or (entry.get("until") and (entry.get("value") or entry.get("kind")))
        or f"{entry.get('from')}-{entry.get('to')}"
    )


def revert_list(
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
            except ConflictError as error:
                raise ConflictError(label_of(new.get(key, old.get(key))), *error.args) from None
    kept = (reverted.get(identity_of(name, each), each) for each in now)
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
        bare = {"device": label_of(after or before)}
        rules = _revert_item(before or bare, after or bare, now or bare, earlier or {})
        return None if unordered(rules | bare) == unordered(bare) else rules
    if _are_objects(before, after, now):
        return _revert_item(before, after, now, earlier or {})
    if unordered(now) != unordered(after):
        raise ConflictError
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
            merged[key] = revert_list("", *map(as_list, (old, new, current, former)))
        elif current == new:
            merged[key] = old
        else:
            raise ConflictError(key)
        if key not in before and not merged[key]:
            del merged[key]
    return merged


def _by_identity(name: str, entries: list[Any]) -> dict[str, Any]:
    return {identity_of(name, each): each for each in entries}
