"""Selects the changes of one entry of the settings: a name, a service, a device or a view."""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import DEVICES, Devices
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.rule_changes import RULE_KEYS
from dns_node.config.setting_changes import NAMED_BY, POLICY
from dns_node.config.shared_settings import read_shared
from dns_node.store.history import HistoryRow, KeyDiff, parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name

_LISTS: Final = (
    "blocked_names", "allowed_names", "blocked_services", "exempt_services", "filter_aaaa_names",
    "block_lists", "extra_block_lists", "allow_lists", "disabled_lists", "temporary_rules",
)  # fmt: skip
"""The keys of a layer or a period whose items can be searched for."""
ENTRY_SETTINGS: Final = frozenset((*NAMED_BY, LOCAL_NAMES, *(POLICY + key for key in _LISTS)))
_SETTING_NAMES: Final = re.compile(
    "|".join(map(re.escape, (*NAMED_BY, LOCAL_NAMES, POLICY))).encode()
)


class _Names:
    """The *names* of some devices or views (*setting*), while the history is read backwards. Unless
    *is_present*, all items that ever had these names are meant."""

    def __init__(self, setting: str, names: Iterable[str], *, is_present: bool):
        self._setting, self._is_present = setting, is_present
        self._earlier = set(names)
        self.now = set(self._earlier)
        """The names on both sides of the latest row, in lower case."""
        self.ids: set[str] = set()
        """The ids of the items whose addition has been passed. It may have been an UNDO."""

    def go_back(self, row: HistoryRow) -> None:
        self.now = set(self._earlier)
        for edit in row.item_edits(self._setting):
            old, new = edit.before.lower(), edit.after.lower()
            if edit.id in self.ids or self._earlier & {old, new}:
                self.now.update(filter(None, (old, new)))
                if self._is_present:
                    self._earlier.discard(new)
                if old:
                    self._earlier.add(old)
                elif edit.id:
                    self.ids.add(edit.id)


class EntryHistory:
    """Finds the changes of everything that is called *text*. For a device, these include the rules
    of the view that lists it now. Pass revisions newest first, so that renames are followed."""

    def __init__(self, snapshot: LmdbSnapshot, text: str):
        self._snapshot = snapshot
        self._name = _canonical(text)
        device = Devices(read_shared(DEVICES, snapshot.setting(DEVICES))).named(text)
        views, name = read_shared(VIEWS, snapshot.setting(VIEWS)), text.strip().lower()
        names = {name, device.name.lower(), *device.identifiers} if device else {name}
        listing = (each.name for each in views if names.intersection(map(str.lower, each.devices)))
        self._device = _Names(DEVICES, names, is_present=bool(device))
        self._view = _Names(VIEWS, [name], is_present=any(each.name == name for each in views))
        self._listing = _Names(VIEWS, listing, is_present=True)
        self._followed = self._device, self._view, self._listing

    def may_concern(self, value: bytes) -> bool:
        """Return whether the encoded history row *value* may match. False positives occur."""
        if not _SETTING_NAMES.search(value):
            return False
        lowered = value.lower()
        texts = (text.lower() for each in self._followed for text in each.now | each.ids)
        return any(_literal_part(each) in lowered for each in (self._name, *texts))

    def skip_to(self, revision: int) -> Iterator[None]:
        """Follow the renames in *revision* and later ones. Yields to allow pauses."""
        for value in self._snapshot.stored_histories(None):
            if parse_outline(value).revision < revision:
                return
            if self.may_concern(value):
                self._follow_renames(parse_history(value))
            yield None

    def changes_in(self, row: HistoryRow) -> tuple[KeyDiff, ...]:
        """Return the changes of settings in *row*, reduced to the wanted entries."""
        diffs = [each for each in row.setting_changes() if each.key in ENTRY_SETTINGS]
        self._follow_renames(row)
        found = []
        for diff in diffs:
            # A value that this release can't read has no entries.
            with suppress(ValueError, TypeError, KeyError, AttributeError):
                old, new = self._select(diff)
                if old != new:
                    before, after = (json.dumps(each, ensure_ascii=False) for each in (old, new))
                    found.append(KeyDiff(diff.key, before, after))
        return tuple(found)

    def _follow_renames(self, row: HistoryRow) -> None:
        for each in self._followed:
            each.go_back(row)

    def _select(self, diff: KeyDiff) -> list[list[Any]]:
        """Return the wanted entries before and after *diff*."""
        sides = [json.loads(each or "[]") for each in (diff.before, diff.after)]
        if diff.key == LOCAL_NAMES:
            return [[each for each in side if self._is_wanted(each["name"])] for side in sides]
        if diff.key not in NAMED_BY:
            return [list(filter(self._is_wanted, side)) for side in sides]
        key = NAMED_BY[diff.key]
        old, new = ({each[key]: self._part_of(diff.key, each) for each in side} for side in sides)
        changed = {name for name in old | new if old.get(name, {}) != new.get(name, {})}
        return [
            [{key: name, **side[name]} for name in side if name in changed] for side in (old, new)
        ]

    def _part_of(self, setting: str, item: dict[str, Any]) -> dict[str, Any]:
        """Return the wanted keys of a view, a device or a device's rules."""
        name = item[NAMED_BY[setting]]
        if name.lower() in (self._view if setting == VIEWS else self._device).now:
            return item
        if setting == VIEWS and name in self._listing.now:
            part = {key: item[key] for key in (*RULE_KEYS, *_LISTS) if item.get(key, []) != []}
        else:
            part = self._wanted_items(item)
            if periods := list(filter(self._wanted_items, item.get("schedule", ()))):
                part["schedule"] = periods
        if devices := [
            each for each in item.get("devices", ()) if each.lower() in self._device.now
        ]:
            part["devices"] = devices
        return part

    def _wanted_items(self, layer: dict[str, Any]) -> dict[str, Any]:
        lists = {key: list(filter(self._is_wanted, layer.get(key) or ())) for key in _LISTS}
        return {key: items for key, items in lists.items() if items}

    def _is_wanted(self, entry: str | dict[str, Any]) -> bool:
        text = entry if isinstance(entry, str) else entry.get("value") or ""
        return _canonical(text.partition(" ")[0]) == self._name


def _canonical(name: str) -> str:
    """Return *name* in lower case and with A-labels, without a wildcard label or a final dot."""
    if not name.isascii():
        with suppress(ParseError):
            name = name_text(parse_name(name))
    return name.strip().lower().removeprefix("*.").removesuffix(".")


def _literal_part(text: str) -> bytes:
    """Return the longest part of the lower-case *text* that all its spellings in JSON contain."""
    return max(re.split(r"xn--[^.]*|[^a-z0-9]", text), key=len).encode()
