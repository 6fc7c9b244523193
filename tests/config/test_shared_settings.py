"""Settings of the whole cluster: in force where a file has none, never able to stop a node."""

import json

from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.cached_settings import FILE_NAME, compose_cached_settings, read_cached_settings
from dns_node.config.load import parse_settings
from dns_node.config.shared_settings import (
    LIVE,
    find_unreadable,
    in_force,
    is_in_file,
)
from dns_node.config.typed_values import UNREADABLE, ParseContext

NODES = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=20),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner),
    max_leaves=5,
)


def settings(**general):
    return parse_settings({"nodes": NODES, **general})


def test_a_value_holds_where_the_file_has_none_and_ends_with_its_row():
    plain = settings(recursion={"cache": {"ttl_min_s": 5}})
    shared = {"recursion.cache.ttl_max_s": "600", "recursion.cache.ttl_min_s": "7"}
    found = in_force(plain, shared)
    assert (found.recursion.cache.ttl_max_s, found.recursion.cache.ttl_min_s) == (600, 5)
    assert in_force(found, {}) == plain


def test_a_section_that_the_file_has_in_one_piece_counts_as_a_whole():
    plain = settings(auto_zones=False)
    assert is_in_file(plain, "auto_zones.ttl_s")
    assert in_force(plain, {"auto_zones.enabled": "true"}) == plain


def test_an_object_that_the_file_has_counts():
    plain = settings(zone_templates={"web": ["www A 192.0.2.1"]}, members={"sites": {"a": ["0"]}})
    assert in_force(plain, {}) == plain == in_force(plain, {"zone_templates": "{}"})


@given(st.dictionaries(st.sampled_from([*LIVE]), JSON.map(json.dumps) | st.text(max_size=9)))
def test_no_value_stops_a_node(shared):
    found = in_force(settings(), shared)
    for name, text in shared.items():
        try:
            value = LIVE[name].shape.read(json.loads(text), name, ParseContext("/"))
        except ValueError:
            continue
        here = found
        for part in name.split("."):
            here = getattr(here, part)
        assert value is UNREADABLE or here == value
    assert find_unreadable(settings(), shared).keys() <= shared.keys()


def test_a_value_that_can_not_be_used_leaves_the_others_in_force_and_is_named(tmp_path):
    stored = {"zone_templates": '{"\\udcff":["{zone} TXT x"],"a":[]}', "default_ttl_s": "60"}
    (tmp_path / FILE_NAME).write_bytes(compose_cached_settings(stored))
    for shared in (stored, read_cached_settings(str(tmp_path))):
        found = in_force(settings(), shared)
        assert (found.default_ttl_s, found.zone_templates) == (60, {"a": ()})
        assert [*find_unreadable(settings(), shared)] == ["zone_templates"]


def test_of_a_list_of_clients_what_is_right_counts():
    found = in_force(settings(), {"access.query": '["192.0.2.0/24", "fe80::1%eth0"]'})
    assert found.access.query == ("192.0.2.0/24",)
    assert in_force(settings(), {"access.query": '["fe80::1%eth0"]'}).access.query == ()


def test_the_reason_for_an_alarm_has_no_secret():
    stored = {"alarms.webhook": '"https://hook.example/s3cret key"'}
    assert "s3cret" not in find_unreadable(settings(), stored)["alarms.webhook"]


def test_every_default_can_be_read():
    assert in_force(settings(), {}) == settings()
