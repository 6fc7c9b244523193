"""Settings of the cluster reach all that use them, whatever one of them holds."""

import asyncio
import logging
from dataclasses import replace
from types import SimpleNamespace

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cached_settings import FILE_NAME, read_cached_settings
from dns_node.features.settings.in_force import SettingsManager
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

UNWRITABLE = r'{"\udcff":["{zone} TXT x"]}'


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield made
    made.close()


def keeper_of(node):
    """Return a keeper whose workers and policy process take everything."""
    workers = SimpleNamespace(apply=lambda launch: "", follow_sets=lambda: None)
    return SettingsManager(node, SimpleNamespace(feed=lambda *_: None), workers, node.orders)


def test_a_value_that_was_stored_by_mistake_stops_no_other_and_raises_an_alarm(node):
    keeper = keeper_of(node)
    values = {"zone_templates": UNWRITABLE, "access.query": "7", "default_ttl_s": "60"}
    asyncio.run(node.apply(*(PutSetting(*each) for each in values.items())))
    keeper.follow()
    assert node.settings.default_ttl_s == 60
    named = ["setting access.query", "setting zone_templates"]
    assert sorted(node.alarms.by_subject()) == named
    # A node that starts again has them from its own copy.
    again = keeper_of(node)
    asyncio.run(node.apply(PutSetting("default_ttl_s", "61")))
    again.follow()
    assert node.settings.default_ttl_s == 61
    asyncio.run(node.apply(*(PutSetting(name, None) for name in values)))
    again.follow()
    assert node.alarms.by_subject() == {} and node.settings.default_ttl_s == 3600


def test_the_http_interface_shows_such_a_value_and_its_alarm(node):
    asyncio.run(node.apply(PutSetting("zone_templates", UNWRITABLE)))
    keeper_of(node).follow()
    client = Client(node, "allow all")
    assert client.ask("GET", "/v1/status")[0] == 200
    status, found = client.ask("GET", "/v1/settings")
    values = {one["name"]: one["value"] for one in found["settings"]}
    assert status == 200 and len(values["zone_templates"]) == 1


def test_undo_brings_no_value_back_that_can_not_be_used(node):
    asyncio.run(node.apply(PutSetting("auto_zones.name_servers", '["192.0.2.1"]')))
    asyncio.run(node.apply(PutSetting("auto_zones.name_servers", '["ns1.example.com"]')))
    with node.store.snapshot() as snapshot:
        newest = snapshot.revision()
    reply = ask(session_at(node), f"UNDO {newest}")
    assert reply.exit_status == 1 and "auto_zones.name_servers" in str(reply.lines)


@pytest.mark.parametrize(
    ("name", "wrong"), [("zone_templates", {"a": ["www A x"]}), ("transfers.rules", ["forbid all"])]
)
def test_what_a_file_sets_and_nobody_can_use_raises_an_alarm(node, name, wrong):
    keeper = keeper_of(node)
    right = node.settings
    if name == "zone_templates":
        node.settings = replace(right, zone_templates=wrong)
    else:
        node.settings = replace(right, transfers=replace(right.transfers, rules=tuple(wrong)))
    keeper.start()
    assert [*node.alarms.by_subject()] == ["settings"]
    assert name.partition(".")[0] in node.alarms.by_subject()["settings"]


def test_the_log_level_can_be_set_for_the_cluster_but_no_log_file(node, caplog):
    caplog.set_level(logging.INFO)  # It restores the level afterwards.
    assert ask(session_at(node), "SETTINGS logging.level error").exit_status == 0
    keeper_of(node).follow()
    assert not logging.getLogger("dns_node").isEnabledFor(logging.WARNING)
    assert ask(session_at(node), "SETTINGS logging.query_log queries.log").exit_status == 1


def test_a_change_is_logged_once(node, caplog):
    caplog.set_level(logging.INFO)
    keeper = keeper_of(node)
    for line in ("SETTINGS default_ttl_s 60", "SETTINGS workers 3"):
        assert ask(session_at(node), line).exit_status == 0
        keeper.follow()
        keeper.follow()
    assert sum("default_ttl_s" in each for each in caplog.messages) == 1


@pytest.mark.parametrize("octets", [b"", b'{"default_ttl_s": 61}'])
def test_at_the_start_the_store_corrects_the_cached_settings(node, tmp_path, octets):
    asyncio.run(node.apply(PutSetting("default_ttl_s", "60")))
    (tmp_path / FILE_NAME).write_bytes(octets)
    fed = set()
    feeds = SimpleNamespace(feed=lambda: fed.add(node.settings.default_ttl_s))
    SettingsManager(
        node, feeds, SimpleNamespace(apply=lambda _: "", follow_sets=lambda: None), node.orders
    ).start()
    assert fed == {60} and node.settings.access.query
    assert read_cached_settings(str(tmp_path))["default_ttl_s"] == "60"
