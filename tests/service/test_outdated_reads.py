"""What a request has read stays valid until exactly that data changes."""

import asyncio
from contextlib import closing

import pytest

from dns_node.cluster.operations.conditions import RRsetIs, SettingIs, ViewShows, find_unmet
from dns_node.cluster.operations.settings import PutSetting
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.read_set import ReadSet, are_current
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA, A
from tests.features.request_lines import LineNode
from tests.interfaces.fake_node import ME

APEX = parse_name("a.test")


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(LineNode(tmp_path, monkeypatch)) as made:
        yield made


@pytest.mark.parametrize(("line", "is_current"), [
    ("ADD: a.test TXT more", True), ("ADD: a.test TXT x view=lan", False), ("DROP a.test", False),
])  # fmt: skip
def test_a_read_of_a_zone_depends_on_its_views_but_not_on_its_serial(node, line, is_current):
    read_set = ReadSet()
    read_set.watch(node.store.shared_snapshot()).zone(APEX)
    node.run(line)
    assert are_current(node.store.shared_snapshot(), read_set.reads) == is_current


def test_what_a_view_shows_depends_on_the_base_zone(node):
    condition = ViewShows.now(node.store.shared_snapshot(), APEX, "lan", APEX, A)
    for line, is_met in (("ADD: a.test TXT x", True), ("ADD: a.test A 10.0.0.2", False)):
        node.run(line)
        assert bool(find_unmet(node.store.shared_snapshot(), (condition,))) != is_met
    node.run("DROP a.test")
    assert not find_unmet(node.store.shared_snapshot(), (condition,))


def test_an_outdated_condition_on_a_list_of_entries_is_not_dropped(node):
    condition = SettingIs("views", node.store.shared_snapshot().setting("views"))
    node.run("VIEW add guests 172.16.0.0/12")
    edits = Edits((PutSetting("default_ttl_s", "77"),), (condition,))
    assert isinstance(asyncio.run(node.store.change(ME, edits)), Refused)


def test_a_condition_on_the_soa_record_ignores_its_serial(node):
    condition = RRsetIs(APEX, APEX, SOA, node.nodes("a.test")[APEX][SOA])
    node.run("ADD: a.test TXT more")
    assert not find_unmet(node.store.shared_snapshot(), (condition,))


def test_an_edit_of_settings_obeys_the_revision_in_its_query(node):
    line = 'POST /v1/local-names?if_revision=%s {"names": [{"name": "nas", "value": "10.0.0.9"}]}'
    assert node.attempt(line % "$earlier") is not None
    node.run(line % "$last")
