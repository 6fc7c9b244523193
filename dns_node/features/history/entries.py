"""Selects the changes of one entry of the settings: a name, a service, a device or a view."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import DEVICES, Devices
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.rule_changes import RULE_KEYS
from dns_node.config.setting_changes import NAMED_BY, POLICY, find_renamed
from dns_node.config.shared_settings import read_shared
from dns_node.store.history import HistoryRow, KeyDiff, parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name

_LISTS: Final = (
    "blocked_names", "allowed_names", "blocked_services", "exempt_services", "filter_aaaa_names",
    "block_lists", "extra_block_lists", "allow_lists", "disabled_lists",
)  # fmt: skip
"""The keys of a layer or a period whose items can be searched for."""
ENTRY_SETTINGS: Final = frozenset((*NAMED_BY, LOCAL_NAMES, *(POLICY + key for key in _LISTS)))
_SETTING_NAMES: Final = re.compile(
    "|".join(map(re.escape, (*NAMED_BY, LOCAL_NAMES, POLICY))).encode()
)


class EntryHistory:
    """Finds the changes of everything that is called *text*. For a device, these include the rules
    of the view that lists it now. Pass revisions newest first, so that renames are followed."""

    def __init__(self, snapshot: LmdbSnapshot, text: str):
        self._snapshot = snapshot
        self._name = _canonical(text)
        self._owners = {text.strip().lower()}
        """The names and identifiers of the wanted device or view."""
        devices = Devices(read_shared(DEVICES, snapshot.setting(DEVICES)))
        if device := devices.named(text):
            self._owners.update((device.name.lower(), *device.identifiers))
        self._views = {
            view.name
            for view in read_shared(VIEWS, snapshot.setting(VIEWS))
            if not self._owners.isdisjoint(map(str.lower, view.devices))
        }

    def may_concern(self, value: bytes) -> bool:
        """Return whether the encoded history row *value* may match. False positives occur."""
        if not _SETTING_NAMES.search(value):
            return False
        lowered = value.lower()
        return any(
            _literal_part(each) in lowered for each in (self._name, *self._owners, *self._views)
        )

    def skip_to(self, revision: int) -> Iterator[None]:
        """Follow the renames in *revision* and later ones. Yields to allow pauses."""
        for value in self._snapshot.stored_histories(None):
            if parse_outline(value).revision < revision:
                return
            if self.may_concern(value):
                self._follow_renames(parse_history(value).setting_changes())
            yield None

    def changes_in(self, row: HistoryRow) -> tuple[KeyDiff, ...]:
        """Return the changes of settings in *row*, reduced to the wanted entries."""
        diffs = [each for each in row.setting_changes() if each.key in ENTRY_SETTINGS]
        owners = self._follow_renames(diffs)
        found = []
        for diff in diffs:
            # A value that this release can't read has no entries.
            with suppress(ValueError, TypeError, KeyError, AttributeError):
                old, new = self._select(diff, owners)
                if old != new:
                    before, after = (json.dumps(each, ensure_ascii=False) for each in (old, new))
                    found.append(KeyDiff(diff.key, before, after))
        return tuple(found)

    def _follow_renames(self, diffs: list[KeyDiff]) -> set[str]:
        """Remember the former names in *diffs*. Return the wanted names on both sides of them."""
        later = set()
        for diff in diffs:
            for old, new in find_renamed(diff.key, diff.before, diff.after).items():
                if new.lower() in self._owners:
                    self._owners.add(old.lower())
                elif old.lower() in self._owners:
                    later.add(new.lower())
                if diff.key == VIEWS and new in self._views:
                    self._views.add(old)
        return self._owners | later

    def _select(self, diff: KeyDiff, owners: set[str]) -> list[list[Any]]:
        """Return the wanted entries before and after *diff*."""
        sides = [json.loads(each or "[]") for each in (diff.before, diff.after)]
        if diff.key == LOCAL_NAMES:
            return [[each for each in side if self._is_wanted(each["name"])] for side in sides]
        if diff.key not in NAMED_BY:
            return [list(filter(self._is_wanted, side)) for side in sides]
        key = NAMED_BY[diff.key]
        old, new = (
            {each[key]: self._part_of(diff.key, each, owners) for each in side} for side in sides
        )
        changed = {name for name in old | new if old.get(name, {}) != new.get(name, {})}
        return [
            [{key: name, **side[name]} for name in side if name in changed] for side in (old, new)
        ]

    def _part_of(self, setting: str, item: dict[str, Any], owners: set[str]) -> dict[str, Any]:
        """Return the wanted keys of a view, a device or a device's rules."""
        name = item[NAMED_BY[setting]]
        if name.lower() in owners:
            return item
        if setting == VIEWS and name in self._views:
            part = {key: item[key] for key in (*RULE_KEYS, *_LISTS) if item.get(key, []) != []}
        else:
            part = self._wanted_items(item)
            if periods := list(filter(self._wanted_items, item.get("schedule", ()))):
                part["schedule"] = periods
        if devices := [each for each in item.get("devices", ()) if each.lower() in owners]:
            part["devices"] = devices
        return part

    def _wanted_items(self, layer: dict[str, Any]) -> dict[str, Any]:
        lists = {key: list(filter(self._is_wanted, layer.get(key) or ())) for key in _LISTS}
        return {key: items for key, items in lists.items() if items}

    def _is_wanted(self, entry: str) -> bool:
        return _canonical(entry.partition(" ")[0]) == self._name


def _canonical(name: str) -> str:
    """Return *name* in lower case and with A-labels, without a wildcard label or a final dot."""
    if not name.isascii():
        with suppress(ParseError):
            name = name_text(parse_name(name))
    return name.strip().lower().removeprefix("*.").removesuffix(".")


def _literal_part(text: str) -> bytes:
    """Return the longest part of the lower-case *text* that all its spellings in JSON contain."""
    return max(re.split(r"xn--[^.]*|[^a-z0-9]", text), key=len).encode()
