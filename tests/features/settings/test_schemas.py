"""Settings that older members would ignore wait for the store schema that introduced them."""

import json
from dataclasses import dataclass

import pytest

from dns_node.config.cluster_settings import ClusterSetting, value_schema
from dns_node.config.section import section_shape
from dns_node.config.typed_values import boolean, list_of, setting
from tests.interfaces.fake_node import FakeNode, ask, session_at

ALLOWED = "recursion.policy.allowed_names"


@pytest.mark.parametrize("count", [1500, 5000])
@pytest.mark.long
def test_thousands_of_allowed_names_fit(tmp_path, count):
    node = FakeNode(tmp_path)
    console = session_at(node)
    names = [f"host{number}.tracking.example" for number in range(count)]
    assert ask(console, f"SETTINGS {ALLOWED} {json.dumps(names)}").exit_status == 0
    assert ask(console, "SETTINGS workers 2").exit_status == 0
    with node.store.snapshot() as snapshot:
        assert json.loads(snapshot.setting(ALLOWED)) == names
    node.close()


def test_a_value_needs_the_schema_of_the_newest_key_that_it_states():
    @dataclass
    class Section:
        old: bool = setting(boolean(), False)
        new: bool = setting(boolean(), False, since=6)

    sections = ClusterSetting("sections", list_of(section_shape(Section)), str, [])
    assert value_schema(sections, '[{"old": true}]') == 1
    assert value_schema(sections, '[{"old": true}, {"new": false}]') == 6
