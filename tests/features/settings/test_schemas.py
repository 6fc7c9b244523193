"""Settings that older members would ignore wait for the store schema that introduced them."""

import json
from dataclasses import dataclass
from pathlib import Path

import pytest

from dns_node.config.cluster_settings import ClusterSetting, value_schema
from dns_node.config.section import section_shape
from dns_node.config.typed_values import boolean, list_of, setting
from tests.interfaces.fake_node import FakeNode, ask, session_at

ALLOWED = "recursion.policy.allowed_names"


@pytest.mark.parametrize("count", [1500, 5000])
@pytest.mark.parametrize("schema, status", [(5, 1), (6, 0)])
@pytest.mark.long
def test_thousands_of_allowed_names_fit_from_schema_6_on(tmp_path, schema, status, count):
    node = FakeNode(tmp_path, schema)
    console = session_at(node)
    names = [f"host{number}.tracking.example" for number in range(count)]
    assert ask(console, f"SETTINGS {ALLOWED} {json.dumps(names)}").exit_status == status
    assert ask(console, "SETTINGS workers 2").exit_status == 0
    with node.store.snapshot() as snapshot:
        assert json.loads(snapshot.setting(ALLOWED) or "[]") == ([] if status else names)
    node.close()


def test_a_value_needs_the_schema_of_the_newest_key_that_it_states():
    @dataclass
    class Section:
        old: bool = setting(boolean(), "", False)
        new: bool = setting(boolean(), "", False, since=6)

    sections = ClusterSetting("sections", list_of(section_shape(Section)), "", [])
    assert value_schema(sections, '[{"old": true}]') == 1
    assert value_schema(sections, '[{"old": true}, {"new": false}]') == 6


@pytest.mark.parametrize("schema, status", [(6, 1), (7, 0)])
def test_the_query_log_is_set_for_the_cluster_from_schema_7_on(tmp_path, schema, status):
    node = FakeNode(tmp_path, schema)
    for line in (
        "keep_queries true", "query_log_days 30", "query_log_mib 100",
        "ignored_clients add 192.0.2.7", "ignored_names add bank.example",
    ):  # fmt: skip
        assert ask(session_at(node), f"SETTINGS logging.{line}").exit_status == status
    node.close()


@pytest.mark.parametrize("schema, status", [(14, 1), (15, 0)])
def test_clients_are_left_out_of_the_statistics_from_schema_15_on(tmp_path, schema, status):
    node = FakeNode(tmp_path, schema)
    line = "SETTINGS logging.uncounted_clients add 192.0.2.7"
    assert ask(session_at(node), line).exit_status == status
    node.close()


@pytest.mark.parametrize("line", ["round_robin true", "recursion.aggressive_nsec false"])
@pytest.mark.parametrize("schema, status", [(9, 1), (10, 0)])
def test_round_robin_and_aggressive_nsec_are_set_from_schema_10_on(
    tmp_path: Path, line: str, schema: int, status: int
) -> None:
    node = FakeNode(tmp_path, schema)
    assert ask(session_at(node), f"SETTINGS {line}").exit_status == status
    node.close()
