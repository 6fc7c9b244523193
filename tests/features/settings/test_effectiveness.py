"""A change of a setting is in force on every node, or it is refused."""

from contextlib import ExitStack, closing
from dataclasses import replace

import pytest

from dns_node.cluster.members.hello import Hello, compose_hello, parse_hello
from dns_node.config.launch import Arguments
from dns_node.config.own_keys import OwnKeys
from dns_node.config.setting_origin import summarize_own_keys
from dns_node.config.shared_settings import LIVE, in_force
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

ADD_UPSTREAM = "SETTINGS recursion.upstreams add 192.0.2.1"
OPEN = {"access": {"recursion": ["any"]}}


@pytest.fixture
def node_with(tmp_path):
    """Return a function that makes a node whose file has the given keys."""
    with ExitStack() as stack:

        def make(**keys):
            folder = tmp_path / str(len(list(tmp_path.iterdir())))
            folder.mkdir()
            return stack.enter_context(closing(FakeNode(folder, data_dir=str(folder), **keys)))

        yield make


def say(node, line):
    return ask(session_at(node), line)


def do(node, *lines):
    session = session_at(node)
    for line in lines:
        reply = ask(session, line)
        assert reply.exit_status == 0, (line, reply.lines)


def refusal(node, line):
    before = stored(node)
    reply = say(node, line)
    assert reply.exit_status == 1 and stored(node) == before, reply.lines
    return " ".join(reply.lines)


def stored(node):
    with node.store.snapshot() as snapshot:
        return dict(snapshot.settings())


def recursion(node):
    return in_force(node.settings, stored(node)).recursion


@pytest.mark.parametrize(
    ("lines", "mode"),
    [
        ([ADD_UPSTREAM], "forwarding"),
        (["SETTINGS recursion.upstreams 192.0.2.1"], "forwarding"),
        (["SETTINGS recursion.mode parallel", ADD_UPSTREAM], "parallel"),
        (["SETTINGS recursion.mode recursive", ADD_UPSTREAM], "forwarding"),
        ([ADD_UPSTREAM, "SETTINGS recursion.mode recursive"], "recursive"),
        ([ADD_UPSTREAM, "SETTINGS recursion.upstreams default"], "recursive"),
        ([ADD_UPSTREAM, "UNDO"], "recursive"),
        ([ADD_UPSTREAM, "SETTINGS recursion.upstreams remove 192.0.2.1", "UNDO"], "forwarding"),
    ],
)
def test_the_mode_follows_the_upstreams_and_an_export_keeps_it(node_with, lines, mode):
    node = node_with()
    do(node, *lines)
    assert recursion(node).mode == mode
    for export in ("SETTINGS", "SETTINGS all"):
        do(copy := node_with(), *say(node, export).lines)
        assert recursion(copy) == recursion(node)


def test_upstreams_in_a_file_mean_forwarding_unless_the_cluster_has_a_mode(node_with):
    node = node_with(recursion={"upstreams": ["192.0.2.1"]})
    assert node.settings.recursion.mode == recursion(node).mode == "forwarding"
    assert say(node, "SETTINGS recursion.mode").lines[-1].endswith('"forwarding"')
    assert "recursion.upstreams" in refusal(node, "SETTINGS recursion.mode recursive")
    do(node, "SETTINGS recursion.mode parallel")
    assert recursion(node).mode == "parallel"


def test_upstreams_are_refused_with_a_mode_that_ignores_them(node_with):
    assert "recursion.mode" in refusal(node_with(recursion={"mode": "recursive"}), ADD_UPSTREAM)
    do(node_with(recursion={"mode": "parallel"}), ADD_UPSTREAM)
    values = {"recursion.mode": "recursive", "recursion.upstreams": ["192.0.2.1"]}
    changes = [{"do": "set-setting", "name": k, "value": v} for k, v in values.items()]
    client = Client(node_with(), "allow all")
    assert client.ask("POST", "/v1/changes", {"changes": changes})[0] == 409
    assert client.ask("POST", "/v1/changes", {"changes": changes[1:]})[0] == 200


def test_addresses_for_blocked_names_choose_their_mode(node_with):
    do(node := node_with(), "SETTINGS recursion.policy.blocking_addresses 192.0.2.9")
    assert recursion(node).policy.blocking_mode == "address"
    node = node_with(recursion={"policy": {"blocking_addresses": ["192.0.2.9"]}})
    assert recursion(node).policy.blocking_mode == "address"


@pytest.mark.parametrize("value", ["127.0.0.1", "add 192.0.2.0/24", "default"])
def test_a_change_that_the_file_overrides_needs_force(node_with, value):
    node = node_with(**OPEN)
    assert "node 0" in refusal(node, f"SETTINGS access.recursion {value}")
    do(node, f"SETTINGS access.recursion {value} force")


def test_the_value_of_the_file_can_be_moved_to_the_cluster(node_with):
    do(node_with(**OPEN), "SETTINGS access.recursion any")


def test_a_variable_is_named_and_http_can_force(node_with):
    node, variable = node_with(default_ttl_s=5), "DNS_NODE_DEFAULT_TTL_S"
    node.launch = replace(node.launch, arguments=Arguments(environment={variable: "5"}))
    client, path = Client(node, "allow all"), "/v1/settings/default_ttl_s"
    status, body = client.ask("PUT", path, {"value": 60})[:2]
    assert status == 409 and variable in str(body)
    assert client.ask("PUT", f"{path}?force=true", {"value": 60})[0] == 200


def test_a_setting_is_shown_with_the_variable_that_overrides_it(node_with):
    node, variable = node_with(default_ttl_s=5), "DNS_NODE_DEFAULT_TTL_S"
    node.launch = replace(node.launch, arguments=Arguments(environment={variable: "5"}))
    assert variable in " ".join(say(node, "SETTINGS default_ttl_s").lines)


def test_a_forced_value_blocks_neither_undo_nor_an_export_nor_other_changes(node_with):
    node = node_with(default_ttl_s=5, workers=1)
    do(node, "SETTINGS default_ttl_s 60 force", "SETTINGS default_ttl_s 70 --force", "UNDO")
    do(node, "SETTINGS round_robin true", *say(node, "SETTINGS all").lines)
    do(copy := node_with(default_ttl_s=5), *say(node, "SETTINGS").lines)
    assert stored(copy)["default_ttl_s"] == stored(node)["default_ttl_s"] == "60"


@pytest.mark.parametrize(
    ("keys", "line"),
    [
        ({"local_names": []}, "LOCAL add nas.lan 192.0.2.9"),
        ({"views": []}, "VIEW add kids 192.0.2.0/24"),
        ({"devices": []}, "DEVICE add Tablet 192.0.2.9"),
        ({"recursion": {"routes": []}}, "ROUTE add corp.internal 192.0.2.53"),
        ({"recursion": {"policy": {"blocked_names": []}}}, "BLOCK add ads.example"),
    ],
)
def test_other_verbs_are_refused_for_the_file_of_any_member(node_with, keys, line):
    node, other = node_with(), node_with(**keys)
    assert "node 0" in refusal(other, line)
    node._member.keys_of_peers = lambda: {"b": summarize_own_keys(other.launch)}
    assert "node b" in refusal(node, line)
    do(node, f"{line} --force")


def test_the_hello_has_room_for_all_keys():
    keys = OwnKeys("/" * 200, ((2**32 - 1, 3, 2**32 - 1),) * len(LIVE))
    hello = Hello(node="n" * 64, raft_loc="r" * 300, claim=bytes(64), own_keys=keys)
    assert parse_hello(compose_hello(hello)).own_keys == keys


def test_a_new_client_of_the_resolver_may_query_in_either_order(node_with):
    node = node_with()
    do(node, "SETTINGS access.query 10.0.0.0/8", "SETTINGS access.recursion add 192.0.2.0/24")
    assert in_force(node.settings, stored(node)).access.query == ("10.0.0.0/8", "192.0.2.0/24")
    do(node, "SETTINGS access.query add 192.0.2.0/24", "SETTINGS access.query remove 192.0.2.0/24")
    do(node, "SETTINGS access.recursion add 10.1.0.0/16")
    node.settings = in_force(node.settings, stored(node))
    assert node.settings.access.query == ("10.0.0.0/8",)
    do(copy := node_with(), *say(node, "SETTINGS").lines)
    assert stored(copy) == stored(node)


def test_a_client_that_the_file_keeps_from_querying_is_refused(node_with):
    node = node_with(access={"query": ["10.0.0.0/8"]})
    assert "access.query" in refusal(node, "SETTINGS access.recursion add 192.0.2.0/24")
    do(node, "SETTINGS access.recursion add 10.1.0.0/16")


def test_a_node_is_refused_as_its_own_upstream(node_with):
    assert "node 0" in refusal(node_with(), "SETTINGS recursion.upstreams 127.0.0.1:10053")
