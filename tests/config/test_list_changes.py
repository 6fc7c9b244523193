"""What is derived from an earlier version of a long list equals what is built afresh."""

import json
from dataclasses import dataclass
from itertools import accumulate

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.cached_settings import (
    CHANGES_NAME,
    FILE_NAME,
    WHILE_DAMAGED,
    read_cached_settings,
)
from dns_node.config.cluster_settings import ClusterSetting, parse_setting, value_schema
from dns_node.config.list_changes import ListIndex
from dns_node.config.live_changes import find_changes, with_changes
from dns_node.config.section import section_shape
from dns_node.config.shared_settings import find_setting
from dns_node.config.stored_json import GrowingListDecoder, compose_value
from dns_node.config.typed_values import boolean, list_of, setting, whole
from dns_node.diagnostics.errors import InputError
from dns_node.features.settings.in_force import CacheWriter
from tests.file_damage import damaged
from tests.worlds import WORLD

EDITS = st.lists(
    st.tuples(st.integers(0, 150), st.integers(0, 3), st.lists(st.integers(0, 120), max_size=3)),
    max_size=8,
)


def edited(items, edit):
    start, length, new = edit
    return (*items[:start], *new, *items[start + length :])


@given(EDITS)
def test_each_version_is_indexed_decoded_and_passed_on_as_it_is(edits):
    def keys_of(number):
        return number, number % 7

    index, decoder, old = ListIndex(keys_of), GrowingListDecoder(), ()
    for items in accumulate(edits, edited, initial=tuple(range(100))):
        assert index(items) == ListIndex(keys_of)(items)
        assert decoder.decode(compose_value(items)) == (list(items), True)
        assert tuple(with_changes(old, find_changes(old, items))) == items
        old = items


@pytest.mark.parametrize(
    "last",
    [
        '{"name":"new","ids":["id0"]}',
        '{"name":"new"}',
        '{"name":"new","ids":["new"],"roaming":0}',
        '{"name":"new","name":"new","ids":["new"]}',
        '{"name":"\\ud800","ids":["new"]}',
        "",
    ],
)
def test_a_mistake_after_many_known_entries_is_refused(last):
    known = compose_value([{"name": f"Jörg {n}", "ids": [f"id{n}"]} for n in range(100)])
    assert parse_setting(find_setting("devices"), known) == known
    with pytest.raises(InputError):
        parse_setting(find_setting("devices"), f"{known[:-1]},{last}]")


def test_a_known_entry_still_needs_its_schema():
    @dataclass
    class Entry:
        number: int = setting(whole(0, 99), 0)
        new: bool = setting(boolean(), False, since=20)

    entries = ClusterSetting("entries", list_of(section_shape(Entry)), str, [])
    for count in (20, 21):
        value = [{"new": True}, *({"number": n} for n in range(count))]
        assert value_schema(entries, json.dumps(value)) == 20


def test_the_cached_settings_follow_every_change_and_survive_a_cut_line(tmp_path):
    writer = CacheWriter(str(tmp_path), WORLD)
    for count in range(600, 640):
        shared = {"list": compose_value(list(range(count))), f"key{count % 3}": "true"}
        writer.save(shared)
        assert read_cached_settings(str(tmp_path)) == shared
    with open(tmp_path / CHANGES_NAME, "ab") as file:
        file.write(b'[1, {"li')
    assert read_cached_settings(str(tmp_path)) == shared
    (tmp_path / FILE_NAME).write_text('{"list": [1]}')  # An older release knows only this file.
    assert read_cached_settings(str(tmp_path)) == {"list": "[1]"}


@pytest.mark.parametrize(("name", "step"), [(FILE_NAME, 101), (CHANGES_NAME, 1)])
def test_damage_to_the_cached_settings_gives_no_value_that_was_never_set(tmp_path, name, step):
    writer, values = CacheWriter(str(tmp_path), WORLD), ['["10.0.0.0/8"]', '["10.1.0.0/16"]']
    for value in values:
        writer.save({"access.query": value, "long": json.dumps("x" * 5000)})
    for octets in damaged((tmp_path / name).read_bytes(), step):
        (tmp_path / name).write_bytes(octets)
        found = read_cached_settings(str(tmp_path))
        if found != WHILE_DAMAGED:
            assert found["access.query"] in values and set(found["long"]) == set('"x')
