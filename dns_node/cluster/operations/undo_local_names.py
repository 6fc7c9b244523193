"""Reverts a change of some local names, and keeps later changes of the other names."""

import json
from typing import Any

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError


def revert_local_names(before: str | None, after: str | None, now: str | None) -> str | None:
    """Return the setting *now* without the change from *before* to *after*. Return None if one of
    the same names has changed again, or if the result is invalid, such as a loop of aliases."""
    old, new, current = map(_by_name, (before, after, now))
    changed = {name for name in old | new if old.get(name) != new.get(name)}
    if not changed or any(current.get(name) != new.get(name) for name in changed):
        return None
    entries = [each for each in _entries(now) if _name_of(each) not in changed]
    for index, each in enumerate(_entries(before)):
        if _name_of(each) in changed:
            entries.insert(index, each)
    try:
        return parse_setting(find_setting(LOCAL_NAMES), json.dumps(entries))
    except InputError:
        return None


def _entries(stored: str | None) -> list[Any]:
    value = json.loads(stored or "[]")
    return value if isinstance(value, list) else [value]


def _name_of(entry: Any) -> str:
    return str(entry["name"]).lower().removesuffix(".")


def _by_name(stored: str | None) -> dict[str, list[Any]]:
    found: dict[str, list[Any]] = {}
    for entry in _entries(stored):
        found.setdefault(_name_of(entry), []).append(entry)
    return found
