"""Splits a list setting into one row per entry, and joins the rows again.

From schema 11 on, the store, the log and the history hold these rows instead of the whole list:

- ``LIST#POSITION`` is an item of the list. Positions leave gaps, so that an insertion moves no
  other item.
- ``LIST#POSITION FIELD OWNER POSITION`` is an entry of a list inside an item, such as a blocked
  name of a view. The item's own row has an empty list there.
- ``transfers.secondaries#ZONE`` is the entry of a secondary zone, from schema 21 on. This list is
  sorted by name, and an entry can be read without the others.
- ``LIST#`` is the list's version: a digest of its rows. It is stored where the whole list was, so
  before schema 11 it is that list.
- ``LIST#=`` is a value that has no items. An earlier release may have stored anything.

The state machine calls this module, so a change to its results needs a new schema.
"""

import re
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from hashlib import blake2b
from typing import Final

import msgspec

from dns_node.config.list_changes import common_ends
from dns_node.config.route_names import ROUTES, SETS_SINCE
from dns_node.config.secondary_list import SECONDARIES, SECONDARY_ROWS_SINCE
from dns_node.store.setting_entries import zone_of_entry
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

ROWS_SINCE: Final = 11
BY_ZONE_SINCE: Final = 21
OWNER_KEYS: Final = {"views": "name", "device_rules": "device"}
"""The lists whose items contain lists, each with the key that names an item."""
INNER_LISTS: Final = ("allowed_names", "blocked_names", "devices", "schedule")
LATER_LISTS: Final = {ROUTES: SETS_SINCE, SECONDARIES: SECONDARY_ROWS_SINCE}
"""The lists that got rows after `ROWS_SINCE`, each with that schema."""
LISTS: Final = (
    *OWNER_KEYS,
    "devices",
    "local_names",
    "recursion.policy.allowed_names",
    "recursion.policy.blocked_names",
    "reverse_records",
    *LATER_LISTS,
)
MARK: Final = "#"
UNSPLIT: Final = "="

_GAP: Final = 1 << 32
_END: Final = 1 << 64
OWNER_OCTETS_MAX: Final = 300
_PATH: Final = re.compile(r"=|[0-9a-f]{16}( [a-z_]{1,20} (?P<owner>.*) [0-9a-f]{16})?", re.DOTALL)
_ZONE_PATH: Final = re.compile(r"[!-~]{0,400}\.")
_UNREADABLE: Final = (ValueError, RecursionError, msgspec.MsgspecError)

Rows = Mapping[str, str | None]
"""Values by the names of their rows. None deletes a row."""
_Group = dict[str, bytes]
"""The JSON of the entries of one list by their positions, in order."""


def has_rows(name: str, schema: int) -> bool:
    """Return whether a store with *schema* keeps each entry of the setting *name* in a row."""
    return name in LISTS and schema >= LATER_LISTS.get(name, ROWS_SINCE)


def is_by_zone(name: str, schema: int) -> bool:
    """Return whether a store with *schema* names the rows of the setting *name* by their zones."""
    return name == SECONDARIES and schema >= BY_ZONE_SINCE


def has_position(row_name: str) -> bool:
    """Return whether the row *row_name* is named by its position in its list."""
    return is_row(row_name) and not row_name.endswith((".", MARK, UNSPLIT))


def zone_path(apex: WireName) -> str:
    """Return what follows the mark in the name of the row for the zone at *apex*."""
    name = name_text(apex)
    return name if _ZONE_PATH.fullmatch(name) else _digest_path(apex)


def entry_path(item: bytes) -> str:
    """Return the `zone_path` for the JSON *item*, which an earlier release may have stored without
    a valid zone."""
    apex = zone_of_entry(item)
    return _digest_path(item) if apex is None else zone_path(apex)


def _digest_path(octets: bytes) -> str:
    return f"({blake2b(octets, digest_size=16).hexdigest()})."  # No name has bare parentheses.


def setting_of(row_name: str) -> str:
    """Return the setting that the row *row_name* belongs to. Other names are returned as given."""
    name = row_name.partition(MARK)[0]
    return name if name in LISTS else row_name


def is_row(name: str) -> bool:
    """Return whether *name* is the name of a row of a list."""
    return setting_of(name) != name


def is_well_formed(name: str, row_name: str) -> bool:
    """Return whether *row_name* can be the name of an entry's row in the list *name*."""
    setting, _, path = row_name.partition(MARK)
    found = _PATH.fullmatch(path)
    if setting != name or found is None:
        return setting == name == SECONDARIES and bool(_ZONE_PATH.fullmatch(path))
    owner = found["owner"]
    return owner is None or (name in OWNER_KEYS and len(owner.encode()) <= OWNER_OCTETS_MAX)


class EntryList:
    """An immutable version of the list setting *name*. A new object is empty."""

    def __init__(self, name: str):
        self.name = name
        self._digest = 0
        self._groups: dict[str, _Group] = {}
        """The rows by the part of their names between the mark and the last position."""
        self._items: _Group = {}
        """The items, including their inner lists."""

    @property
    def version(self) -> str | None:
        """The digest of the rows; None if there are none."""
        return f"{self._digest:032x}" if self._groups else None

    @cached_property
    def text(self) -> str | None:
        """The whole setting as JSON; None if it has its default."""
        if UNSPLIT in self._items:
            return self._items[UNSPLIT].decode()
        return _join(self._items).decode() if self._items else None

    def with_rows(self, rows: Rows) -> EntryList:
        """Return the list that results from writing *rows*."""
        new = EntryList(self.name)
        new._groups = dict(self._groups)
        digest = self._digest
        changes: dict[str, dict[str, bytes | None]] = {}
        touched = set()
        for row_name, text in rows.items():
            path = row_name.partition(MARK)[2]
            group, _, position = path.rpartition(" ")
            value = None if text is None else text.encode()
            digest += _hash(path, value) - _hash(path, self._groups.get(group, {}).get(position))
            changes.setdefault(group, {})[position] = value
            touched.add(path.partition(" ")[0])
        for group, values in changes.items():
            if updated := _updated(new._groups.pop(group, {}), values):
                new._groups[group] = updated
        new._digest = digest % (1 << 128)
        if new._digest == self._digest:
            return self
        if self.name in OWNER_KEYS:
            new._items = _updated(self._items, {each: new._join_item(each) for each in touched})
        else:
            new._items = new._groups.get("", {})
        return new

    def rows_for(self, text: str | None, schema: int = ROWS_SINCE) -> Rows:
        """Return the rows that must be written to a store with *schema* to give the setting the
        JSON value *text*."""
        changes: dict[str, bytes | None] = {}
        by_zone = is_by_zone(self.name, schema)
        items = _zone_items(text) if by_zone else parse_list((text or "").encode())
        if text is not None and not items:
            changes = dict.fromkeys(self._items) | {UNSPLIT: text.encode()}
        elif by_zone:
            changes = _compare_by_zone(self._items, items)
        elif UNSPLIT in self._items:
            changes = dict.fromkeys(self._items) | _compare({}, items)
        else:
            changes = _compare(self._items, items)
        rows = {}
        for position, item in sorted(changes.items()):
            for path, value in self._compare_item(position, item):
                rows[self.name + MARK + path] = None if value is None else value.decode()
        return rows

    def row(self, row_name: str) -> str | None:
        """Return the value of a row, or None if there is no such row."""
        group, _, position = row_name.partition(MARK)[2].rpartition(" ")
        value = self._groups.get(group, {}).get(position)
        return None if value is None else value.decode()

    def _compare_item(
        self, position: str, item: bytes | None
    ) -> Iterator[tuple[str, bytes | None]]:
        """Yield the path and the value of each row that changes if *item* takes *position*."""
        old = self._groups.get("", {}).get(position)
        inner: dict[str, list[bytes]] = {}
        for group in self._open_item(position, old)[1].values():
            inner[group] = []
        fields, groups = self._open_item(position, item)
        for field, group in groups.items():
            if entries := parse_list(bytes(fields[field])):
                inner[group] = entries
                fields[field] = msgspec.Raw(b"[]")
        if any(inner.values()):
            item = msgspec.json.encode(fields)
        if item != old:
            yield position, item
        for group, entries in inner.items():
            for place, entry in sorted(_compare(self._groups.get(group, {}), entries).items()):
                yield f"{group} {place}", entry

    def _join_item(self, position: str) -> bytes | None:
        item = self._groups.get("", {}).get(position)
        fields, groups = self._open_item(position, item)
        filled = {
            field: msgspec.Raw(_join(self._groups[group]))
            for field, group in groups.items()
            if group in self._groups
        }
        return msgspec.json.encode(fields | filled) if filled else item

    def _open_item(
        self, position: str, item: bytes | None
    ) -> tuple[dict[str, msgspec.Raw], dict[str, str]]:
        """Return the fields of *item*, and the group of rows for each of its inner lists."""
        if item is None or self.name not in OWNER_KEYS or position == UNSPLIT:
            return {}, {}
        fields = _parse_object(item)
        try:
            owner = msgspec.json.decode(fields.get(OWNER_KEYS[self.name], b""), type=str)
        except _UNREADABLE:
            return {}, {}
        if len(owner.encode()) > OWNER_OCTETS_MAX:
            return {}, {}
        return fields, {
            each: f"{position} {each} {owner}" for each in INNER_LISTS if each in fields
        }


def split_list(name: str, text: str | None) -> EntryList:
    """Return the list setting *name* with the JSON value *text*."""
    empty = EntryList(name)
    return empty.with_rows(empty.rows_for(text))


def parse_row_name(row_name: str) -> tuple[str, str, str]:
    """Return the position of the row's item. For an entry of an inner list, also return its field
    and the name of the item; otherwise these are ''."""
    position, _, rest = row_name.partition(MARK)[2].partition(" ")
    field, _, rest = rest.partition(" ")
    return position, field, rest.rpartition(" ")[0]


_recent: Final = {name: deque[EntryList](maxlen=2 if name == SECONDARIES else 3) for name in LISTS}


def remember(entries: EntryList) -> None:
    """Keep *entries* for `recall`, so that this process need not read all of its rows again."""
    _recent[entries.name].append(entries)


def recall(name: str) -> Iterator[EntryList]:
    """Return the recent versions of the list *name*, latest first."""
    return reversed(_recent[name].copy())


def _hash(path: str, value: bytes | None) -> int:
    if value is None:
        return 0
    return int.from_bytes(blake2b(path.encode() + b"\xff" + value, digest_size=16).digest())


def _join(group: _Group) -> bytes:
    return b"[%b]" % b",".join(group.values())


def parse_list(text: bytes) -> list[bytes]:
    """Return the JSON of each item of the list *text*; nothing if it is not a list."""
    try:
        return list(map(bytes, msgspec.json.decode(text, type=list[msgspec.Raw])))
    except _UNREADABLE:
        return []


@lru_cache(maxsize=1)
def entries_by_zone(text: str | None) -> dict[WireName | None, str]:
    """Return the items of the list *text* by their zones, for a store before `BY_ZONE_SINCE`."""
    return {zone_of_entry(each): each.decode() for each in _zone_items(text)}


def _zone_items(text: str | None) -> list[bytes]:
    """Like `parse_list`, but a single entry may stand for its list."""
    octets = (text or "").encode()
    return [octets] if octets.startswith(b"{") else parse_list(octets)


def _parse_object(text: bytes) -> dict[str, msgspec.Raw]:
    try:
        return msgspec.json.decode(text, type=dict[str, msgspec.Raw])
    except _UNREADABLE:
        return {}


def _updated(group: _Group, changes: Mapping[str, bytes | None]) -> _Group:
    updated = group.copy()
    last = next(reversed(group), "")
    is_sorted = True
    for position, value in sorted(changes.items()):
        if value is None:
            updated.pop(position, None)
        else:
            is_sorted = is_sorted and (position > last or position in group)
            updated[position] = value
    return updated if is_sorted else dict(sorted(updated.items()))


def _compare_by_zone(old: _Group, new: Sequence[bytes]) -> dict[str, bytes | None]:
    """Return the changes, by zone, that turn the entries *old* into *new*. A second entry for a
    zone is kept under another name."""
    wanted, present = set(new), set(old.values())
    changes: dict[str, bytes | None] = {
        path: None for path, item in old.items() if item not in wanted or path == UNSPLIT
    }
    for item in [each for each in new if each not in present]:
        path = entry_path(item)
        is_taken = changes.get(path, old.get(path)) is not None
        changes[_digest_path(item) if is_taken else path] = item
    return changes


def _compare(old: _Group, new: Sequence[bytes]) -> dict[str, bytes | None]:
    """Return the changes, by position, that turn the entries *old* into *new*."""
    positions = list(old)
    changes: dict[str, bytes | None] = {}
    for start, end, entries in _differing_runs(list(old.values()), new):
        places = positions[start:end]
        changes |= dict.fromkeys(places)
        if (missing := len(entries) - len(places)) > 0:
            low = int(positions[end - 1], 16) if end else 0
            high = int(positions[end], 16) if end < len(positions) else _END
            step = min(_GAP, (high - low) // (missing + 1))
            if not step:  # The gap is used up, so all entries get new positions.
                return dict.fromkeys(old) | _compare({}, new)
            places += (f"{low + step * (number + 1):016x}" for number in range(missing))
        changes.update(zip(places, entries, strict=False))
    return changes


def _differing_runs(
    old: Sequence[bytes], new: Sequence[bytes]
) -> Iterator[tuple[int, int, Sequence[bytes]]]:
    """Yield (start, end, entries) for each slice of *old* that *new* replaces with entries."""
    head, tail = common_ends(old, new)
    indexes = {old[index]: index for index in range(head, len(old) - tail)}
    start, entries = head, list[bytes]()
    for entry in new[head : len(new) - tail]:
        index = indexes.get(entry, -1)
        if index < start:
            entries.append(entry)
            continue
        if entries or index > start:
            yield start, index, entries
        start, entries = index + 1, []
    yield start, len(old) - tail, entries
