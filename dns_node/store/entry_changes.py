"""Reads the changes of settings in a history row, which holds whole lists before schema 11 and
their changed rows from then on."""

import json
from collections.abc import Iterable, Sequence

import msgspec

from dns_node.store.entry_lists import (
    LISTS,
    MARK,
    OWNER_KEYS,
    EntryList,
    Rows,
    entry_path,
    has_position,
    is_by_zone,
    is_row,
    parse_row_name,
    setting_of,
    split_list,
)


class KeyDiff(msgspec.Struct, frozen=True, array_like=True):
    """A change to one key of the key-value store, or to one cluster setting. A value of None means
    that the key was absent, or that the setting had its default."""

    key: str
    before: str | None
    after: str | None


def row_diffs(entries: EntryList, rows: Rows) -> list[KeyDiff]:
    """Return the changes that writing *rows* makes to *entries*."""
    diffs = (KeyDiff(name, entries.row(name), value) for name, value in rows.items())
    return [each for each in diffs if each.before != each.after]


def values_before(diffs: Iterable[KeyDiff], schema: int) -> Rows:
    """Return the values that reverse *diffs* in a store with *schema*, where their rows may have
    other names by now."""
    values: dict[str, str | None] = {}
    for diff in diffs:
        name = setting_of(diff.key)
        if is_by_zone(name, schema) and has_position(diff.key):
            if diff.after:
                values.setdefault(name + MARK + entry_path(diff.after.encode()), None)
            if diff.before:
                values[name + MARK + entry_path(diff.before.encode())] = diff.before
        else:
            values[diff.key] = diff.before
    return values


def by_setting(diffs: Iterable[KeyDiff]) -> dict[str, list[KeyDiff]]:
    """Group *diffs* by the names of their settings."""
    found: dict[str, list[KeyDiff]] = {}
    for diff in diffs:
        found.setdefault(setting_of(diff.key), []).append(diff)
    return found


def excerpt(name: str, diffs: Sequence[KeyDiff]) -> KeyDiff:
    """Return the *diffs* of the setting *name* as one change. A list has only its changed entries.
    An item in which only inner lists changed has only these and its name."""
    if name not in LISTS:
        return diffs[0]
    rows = _as_rows(diffs)
    before = _join(name, {each.key: each.before for each in rows})
    return KeyDiff(name, before, _join(name, {each.key: each.after for each in rows}))


def whole_change(entries: EntryList, diffs: Sequence[KeyDiff]) -> KeyDiff:
    """Return the changed rows *diffs* as a change of the whole list. *entries* is the list either
    before or after that change."""
    before = entries.with_rows({each.key: each.before for each in diffs})
    after = entries.with_rows({each.key: each.after for each in diffs})
    return KeyDiff(entries.name, before.text, after.text)


def _as_rows(diffs: Sequence[KeyDiff]) -> Sequence[KeyDiff]:
    if is_row(diffs[0].key):
        return diffs
    entries = split_list(diffs[0].key, diffs[0].before)
    return row_diffs(entries, entries.rows_for(diffs[0].after))


def _join(name: str, rows: Rows) -> str | None:
    """Return the list that has only *rows*, with a stand-in for each item that is not among them
    but has some of them in its inner lists."""
    owners: dict[str, dict[str, object]] = {}
    for row_name in rows:
        position, field, owner = parse_row_name(row_name)
        if field:
            owners.setdefault(name + MARK + position, {OWNER_KEYS[name]: owner})[field] = []
    stand_ins = {row_name: json.dumps(item) for row_name, item in owners.items()}
    return EntryList(name).with_rows({**stand_ins, **rows}).text
