"""A value without effect is refused when it is set, and is a warning where it already exists."""

import asyncio
import json
from contextlib import closing
from unittest.mock import Mock

import pytest

from dns_node.cluster.operations.needs import Need
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.ineffective import find_ineffective
from dns_node.features.settings.in_force import SettingsManager
from dns_node.service.access.rules import parse_rule
from dns_node.store.rows import AccountRow
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

MAPPED = "::ffff:192.0.2.0/120"


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path))) as made:
        yield made


def say(node, line):
    return ask(session_at(node), line)


def keeper_of(node):
    return SettingsManager(node, Mock(), Mock(**{"apply.return_value": ""}), node.orders)


def test_a_new_value_is_refused_with_what_to_write(node):
    reply = say(node, f"SETTINGS access.query {MAPPED}")
    assert reply.exit_status != 0
    assert "192.0.2.0/24" in " ".join(reply.lines)
    status, body = Client(node, "allow all").ask(
        "PUT", "/v1/settings/access.query", {"value": [MAPPED]}
    )[:2]
    assert status == 409
    assert "192.0.2.0/24" in str(body)


def test_a_stored_value_raises_an_alarm_and_blocks_no_other_change(node):
    asyncio.run(node.apply(PutSetting("access.query", json.dumps(["0.0.0.0", MAPPED]))))
    keeper = keeper_of(node)
    keeper.start()
    assert "access.query" in node.alarms.texts()[0]
    assert "any" not in node.settings.access.query
    for line in (
        "default_ttl_s 60",
        "access.query add 10.0.0.0/8",
        "access.query remove 0.0.0.0",
        f"access.query remove {MAPPED}",
    ):
        assert node.alarms.texts()
        assert say(node, f"SETTINGS {line}").exit_status == 0
        keeper.follow()
    assert node.alarms.texts() == []


def test_a_file_with_such_a_value_starts_with_a_warning(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path), access={"query": [MAPPED]})) as node:
        assert [each.where for each in find_ineffective(node.settings, {})] == ["access.query.0"]
        keeper_of(node).start()
        assert "192.0.2.0/24" in node.alarms.texts()[0]


def test_the_reply_warns_of_a_key_that_lacks_another_one(node):
    views = [{"name": "kids", "networks": ["10.0.0.0/8"], "allowed_names": ["a.example"]}]
    reply = say(node, f"SETTINGS views {json.dumps(views)}")
    assert reply.exit_status == 0
    assert any("views.kids.recursion" in line for line in reply.lines)


def test_a_list_of_leaders_that_names_no_member_raises_an_alarm(node):
    keeper = keeper_of(node)
    for leaders, is_on in (('["node-1"]', True), ('["node-1", "1"]', False)):
        assert say(node, f"SETTINGS members.preferred_leaders {leaders}").exit_status == 0
        keeper.follow()
        assert bool(node.alarms.texts()) == is_on


def test_objects_are_added_to_a_list_and_removed_by_their_name(node):
    entry = {"zone": "bücher.example", "primaries": ["192.0.2.1"]}
    assert say(node, f"SETTINGS transfers.secondaries add {json.dumps(entry)}").exit_status == 0
    assert say(node, "SETTINGS transfers.secondaries remove xn--bcher-kva.example").exit_status == 0
    assert say(node, "SETTINGS members.preferred_leaders add").exit_status != 0
    with node.store.snapshot() as snapshot:
        assert dict(snapshot.settings()) == {}


def test_the_version_can_be_switched_off_over_http(node):
    client = Client(node, "allow all")
    assert client.ask("PUT", "/v1/settings/identity.version", {"value": False})[0] == 200
    keeper_of(node).follow()
    assert node.settings.identity.version is None


@pytest.mark.parametrize(
    ("rule", "hint"),
    [
        ("allow update on any", '"*"'),
        ("allow update on .example.com", '"*.example.com"'),
        ("allow update on 192.0.2.0/24", '"2.0.192.in-addr.arpa"'),
        ("allow update on * !a.example", "exclude"),
        ("allow update on example.com names www", '"www.example.com"'),
        ("allow update on example.com names *.dyn", '"*.dyn.example.com"'),
        ("allow update on example.com names @", '"example.com"'),
        ("allow update on example.com types ANY", "types"),
        ("allow transfer on example.com names www.example.com", "of its own"),
        ("allow settings on example.com", "of its own"),
        ("allow transfer from ::ffff:192.0.2.1", '"192.0.2.1/32"'),
        ("allow transfer from 10/8", '"10.0.0.0/8"'),
        ("allow transfer from localhost", '"127.0.0.0/8"'),
    ],
)
def test_a_rule_with_a_part_that_never_matches_is_refused_with_what_to_write(node, rule, hint):
    for line in (f"ACCOUNT a {rule}", f"ACCOUNT a tsig {rule}", f"SETTINGS transfers.rules {rule}"):
        reply = say(node, line)
        assert reply.exit_status != 0
        assert hint in " ".join(reply.lines)


def test_an_account_keeps_such_a_rule_while_others_are_added(node):
    old = "allow update on any"
    asyncio.run(node.apply(PutAccount("a", AccountRow("", (old,), "test"))))
    assert any(line.startswith("warning") for line in say(node, "ACCOUNT a").lines)
    new = "allow update on *.bücher.example names _acme-challenge.*"
    assert say(node, f"ACCOUNT a {old}; {new}").exit_status == 0
    zone = "shop.xn--bcher-kva.example"
    assert parse_rule(new).allows(Need("update", zone, f"_acme-challenge.{zone}", 16), "", 0)
