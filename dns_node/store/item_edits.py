"""The ids of devices and views, and the edits that add, rename and remove them.

Settings refer to these items by name. From schema 14 on, the row ``id SETTING NAME`` has the id of
an item, and the revision since which it has had that name.
"""

import json
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Any, Final

import msgspec

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import DEVICES, parse_reference
from dns_node.config.list_changes import changed_parts
from dns_node.config.stored_views import texts_at
from dns_node.store.entry_lists import parse_list
from dns_node.wire.key_names import canonical_key_name

IDS_SINCE: Final = 14
ID_PREFIX: Final = "id "
WITH_IDS: Final = (DEVICES, VIEWS)


class ItemEdit(msgspec.Struct, frozen=True, array_like=True):
    """The names of an item of *setting* before and after a change; '' if it is absent. A request
    gives an *id* only to bring a removed item back. In the history, every edit has one."""

    setting: str
    before: str
    after: str
    id: str = ""

    @property
    def opposite(self) -> ItemEdit:
        """The edit that undoes this one."""
        return ItemEdit(self.setting, self.after, self.before, self.id)


def read_id(read: Callable[[str], str | None], setting: str, name: str) -> tuple[str, int]:
    """Return the id of the item *name*, and the revision that gave it this name; 0 if that was
    before schema 14. *read* returns a row of the settings."""
    since, _, item_id = (read(f"{ID_PREFIX}{setting} {name}") or f"0 0 {name}").partition(" ")
    return item_id, int(since)


def id_rows(edits: Sequence[ItemEdit], revision: int) -> dict[str, str | None]:
    """Return the rows that *revision* writes for its *edits*."""
    gone = dict.fromkeys(
        f"{ID_PREFIX}{each.setting} {each.before}" for each in edits if each.before
    )
    named = (each for each in edits if each.after)
    return gone | {
        f"{ID_PREFIX}{each.setting} {each.after}": f"{revision} {each.id}" for each in named
    }


def renames(edits: Iterable[ItemEdit]) -> dict[str, str]:
    """Return {old name: new name} for the items that *edits* rename."""
    return {each.before: each.after for each in edits if each.before and each.after}


def complete_edits(
    setting: str, before: str | None, after: str | None, stated: Iterable[ItemEdit] | None = None
) -> tuple[ItemEdit, ...]:
    """Return the *stated* edits that fit the JSON lists *before* and *after*, and an addition or a
    removal for each other name that only one list has. If *stated* is None, renames are guessed."""
    old, new = (
        dict(filter(None, map(_parse_item, part))) for part in _changed_items(before, after)
    )
    gone = {name: item for name, item in old.items() if name not in new}
    added = {name: item for name, item in new.items() if name not in old}
    edits = []
    for each in _guess_renames(setting, gone, added) if stated is None else stated:
        if (not each.before or each.before in gone) and (not each.after or each.after in added):
            edits.append(each)
            gone.pop(each.before, None)
            added.pop(each.after, None)
    edits += (ItemEdit(setting, name, "") for name in gone)
    return (*edits, *(ItemEdit(setting, "", name) for name in added))


@lru_cache(maxsize=1)  # Several checks of one change compare the same lists.
def _changed_items(before: str | None, after: str | None) -> tuple[Sequence[bytes], ...]:
    return changed_parts(parse_list((before or "").encode()), parse_list((after or "").encode()))


def _parse_item(text: bytes) -> tuple[str, dict[str, Any]] | None:
    match json.loads(text):
        case {"name": str(name)} as item:
            return name.strip(), item
    return None


def _guess_renames(setting: str, gone: dict[str, Any], added: dict[str, Any]) -> list[ItemEdit]:
    """Return the possible renames in a list that was written as a whole, best first."""
    heirs = {mark: name for name, item in added.items() for mark in _marks(setting, item)}
    edits = (
        ItemEdit(setting, name, heirs[mark])
        for name, item in gone.items()
        for mark in _marks(setting, item)
        if mark in heirs
    )
    return sorted(edits, key=lambda each: each.before.lower() != each.after.lower())


def _marks(setting: str, item: dict[str, Any]) -> Iterator[Hashable]:
    """Yield what a renamed *item* keeps: any identifier of a device, or all clients of a view."""
    if setting == DEVICES:
        for key in ("name", "addresses", "macs", "ids"):
            yield from (parse_reference(each).lower() for each in texts_at(item, key))
    else:
        clients = (
            texts_at(item, key) for key in ("networks", "devices", "countries", "continents")
        )
        yield (*map(frozenset, clients), frozenset(map(canonical_key_name, texts_at(item, "keys"))))
