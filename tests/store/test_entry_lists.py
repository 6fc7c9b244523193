"""A list setting is split into rows without loss, and a change writes only its own rows."""

import json
from contextlib import closing

from hypothesis import given
from hypothesis import strategies as st

from dns_node.store.audit import audit
from dns_node.store.entry_changes import KeyDiff, excerpt, row_diffs
from dns_node.store.entry_lists import EntryList, is_well_formed, split_list
from dns_node.store.writer import StoreWriter

WORDS = st.sampled_from(["a", "b", "c", "d e", "é#\n", "\ud800", "x" * 400])
INNER = st.lists(WORDS, max_size=4) | WORDS
ITEMS = st.fixed_dictionaries({}, optional={"devices": INNER, "name": WORDS, "schedule": INNER})
VALUES = st.lists(ITEMS | WORDS, max_size=5) | st.none() | WORDS


def compact(value):
    return None if value is None else json.dumps(value, separators=(",", ":"))


@given(st.sampled_from(["views", "devices"]), st.lists(VALUES, max_size=6))
def test_any_value_is_read_as_it_was_written_and_its_rows_can_be_put_back(name, values):
    entries, stored = EntryList(name), {}
    for text in map(compact, values):
        rows = entries.rows_for(text)
        assert all(is_well_formed(name, each) for each in rows)
        stored |= rows
        after, reread = entries.with_rows(rows), EntryList(name).with_rows(stored)
        assert (after.text, reread.text, reread.version) == (text, text, after.version)
        back = after.with_rows({each.key: each.before for each in row_diffs(entries, rows)})
        assert (back.text, back.version) == (entries.text, entries.version)
        entries = after
    assert entries.with_rows(entries.rows_for(None)).version is None


def test_insertions_at_one_place_keep_their_order_when_the_gap_is_used_up():
    entries, items = EntryList("devices"), ["first", "last"]
    for number in range(80):
        items.insert(1, number)
        entries = entries.with_rows(entries.rows_for(compact(items)))
        assert json.loads(entries.text) == items


@given(st.integers(0, 600))
def test_one_name_in_a_view_is_one_row_wherever_it_is(index):
    names = [f"n{number}" for number in range(600)]
    before, after = (
        compact([{"name": "guests"}, {"name": "kids", "blocked_names": each}])
        for each in (names, [*names[:index], "new", *names[index:]])
    )
    assert list(split_list("views", before).rows_for(after).values()) == ['"new"']
    assert list(split_list("views", after).rows_for(before).values()) == [None]
    change = excerpt("views", [KeyDiff("views", before, after)])
    assert json.loads(change.before) == [{"name": "kids", "blocked_names": []}]
    assert json.loads(change.after) == [{"name": "kids", "blocked_names": ["new"]}]


def test_the_routes_of_schema_14_become_rows(tmp_path):
    routes = compact([{"suffix": each, "servers": ["192.0.2.1"]} for each in ("lan", "corp")])
    values = {"recursion.routes": routes, "views": compact([{"name": "kids"}])}
    with closing(StoreWriter(tmp_path)) as writer:
        with writer.begin() as transaction:
            transaction.put_schema(14)
            transaction.put_settings(values)
            assert (b"srecursion.routes", routes.encode()) in transaction.rows_of("kv")
        with writer.begin() as transaction:
            transaction.put_schema(15)
        with writer.reader() as reader:
            assert dict(reader.settings()) == values and audit(reader) == []
            assert len([key for key, _ in reader.rows_of("kv") if b"routes#" in key]) == 2
