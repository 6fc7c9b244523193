"""The first run, and clients of the local network that are refused."""

import json

import pytest
from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.features.setup.refusals import RefusalWatch
from dns_node.service.actions.replies import REFUSED
from dns_node.service.requests.host import Host
from dns_node.system.lan import ConnectedNetwork
from tests.features.setup.conftest import DEPLOY, start_with, state, stored
from tests.interfaces.fake_node import ask
from tests.interfaces.http.conftest import Client

HOME, TABLET = "192.168.1.0/24", "192.168.1.20"


@pytest.fixture(autouse=True)
def at_home(node):
    node.networks = [
        ConnectedNetwork("172.17.0.0/16", "172.17.0.1", "docker0", 3, True),
        ConnectedNetwork(HOME, "192.168.1.2", "eth0", 2, True),
        ConnectedNetwork("2001:db8::/64", "2001:db8::2", "eth0", 2, True),
        ConnectedNetwork("fe80::/64", "fe80::2", "eth0", 2, True),
    ]


def refuse(node, *addresses):
    node.workers.counted["refused"] = node.workers.counted.get("refused", 0) + 1
    node.workers.replies = {0: {"clients": addresses}}


def test_blocking_ads_is_one_change_that_can_be_repeated_and_undone(node, client, run):
    assert state(client)["is_first_run"]
    revision = run("SETUP ads query-log").split()[-1]
    settings, after = node.settings, stored(node)
    assert settings.access.recursion[2:] == (HOME, "172.17.0.0/16", "fe80::/64")
    assert settings.recursion.mode == "forwarding" and settings.recursion.upstreams
    assert settings.recursion.policy.block_lists and settings.logging.keep_queries
    assert not state(client)["is_first_run"]
    run("SETUP ads")
    assert stored(node) == after
    run(f"UNDO {revision}")
    assert stored(node) == {} and state(client)["is_first_run"]


@pytest.mark.parametrize("line", ["ADD: www.example.com A 192.0.2.1", f"SETUP allow {HOME}"])
def test_a_cluster_in_use_is_not_asked_and_keeps_its_way_of_resolving(node, client, run, line):
    run(line)
    assert not state(client)["is_first_run"]
    run("SETUP ads")
    assert node.settings.recursion.mode == "recursive"


@pytest.mark.parametrize("words", ["any", "list=unknown", "list=ads.example", "upstream=quad8"])
def test_one_wrong_choice_changes_nothing(node, console, words):
    assert ask(console, f"SETUP ads {words}").exit_status == REFUSED
    assert stored(node) == {} and not node.tried


QUAD9 = ("9.9.9.9", "149.112.112.112")
REASON = "It serves {nobody} in this country."


def test_a_failing_upstream_changes_nothing_and_another_operator_is_only_offered(node, console):
    node.failing_upstreams = dict.fromkeys(QUAD9, REASON)
    reply = ask(console, "SETUP ads")
    said = "\n".join(reply.lines)
    assert reply.exit_status == REFUSED and stored(node) == {}
    assert REASON in said and "upstream=cloudflare" in said and "upstream=quad9" not in said
    assert node.tried == list(QUAD9)
    assert ask(console, "SETUP ads upstream=cloudflare").exit_status != REFUSED


def test_force_sets_up_a_failing_upstream_which_then_blocks_no_other_choice(node, client, run):
    node.failing_upstreams = dict.fromkeys(QUAD9, REASON)
    status, problem = client.ask("POST", "/v1/setup/ads", {})
    assert (status, [each["pointer"] for each in problem["problems"]]) == (409, ["/force"])
    assert client.ask("POST", "/v1/setup/ads?force=true", {})[0] == 200
    assert REASON in run("SETUP ads upstream=quad9 query-log")
    assert node.settings.logging.keep_queries


def test_one_working_upstream_is_enough_and_the_other_is_named(node, run):
    node.failing_upstreams = {QUAD9[0]: REASON}
    assert REASON in run("SETUP ads")


@pytest.mark.parametrize("line", ["allow 0.0.0.0/0", "allow ::/0", "ads 192.168.1.0/2"])
def test_opening_the_resolver_to_the_internet_needs_force(node, console, run, line):
    assert ask(console, f"SETUP {line}").exit_status == REFUSED and stored(node) == {}
    run(f"SETUP {line} force")


def test_the_neighbours_of_a_public_server_are_never_allowed_by_default(node, console):
    node.networks = [
        ConnectedNetwork("11.0.0.0/24", "11.0.0.2", "eth0", 2, True),
        *node.networks[2:],
    ]
    assert ask(console, "SETUP ads").exit_status == REFUSED


def test_the_container_needs_no_other_file_and_hides_its_inner_address(node, client, run):
    start_with(node, node_id="0", config=str(DEPLOY / "docker/dns-config.json"))
    node.store.host = Host(is_container=True)
    assert state(client)["is_first_run"] and not state(client)["listening"]
    run("SETUP ads")
    assert "192.168.1.2" not in run("SETUP")


@pytest.mark.parametrize(("arguments", "place"), [
    ({}, "--query-loc"),
    ({"query_loc": ("0.0.0.0:5353",)}, "--query-loc"),
    ({"environment": {"DNS_NODE_QUERY_LOC": "127.0.0.1:53"}}, "DNS_NODE_QUERY_LOC="),
    ({"node_id": "0", "config": str(DEPLOY / "debian/dns-config.json")}, "debian/dns-config.json"),
])  # fmt: skip
def test_a_node_that_devices_cannot_reach_says_what_to_change_where(node, run, arguments, place):
    start_with(node, **arguments)
    run("SETUP ads")
    assert place in run("SETUP") and "192.168.1.2:53" in run("SETUP")


def test_a_key_in_the_file_is_named_and_nothing_is_changed(node, client, tmp_path):
    file = tmp_path / "own.json"
    shipped = json.loads((DEPLOY / "debian/dns-config.json").read_text())
    file.write_text(json.dumps(shipped | {"access": {"recursion": ["127.0.0.1"]}}))
    start_with(node, node_id="0", config=str(file))
    refuse(node, TABLET)
    status, problem = client.ask("POST", "/v1/setup/ads", {})
    assert (status, stored(node)) == (409, {})
    for text in (str(problem), state(client)["refused"][0]["override"]):
        assert all(part in text for part in (str(file), "access.recursion", HOME))


@pytest.mark.parametrize("remedy", ["allow", "ignore"])
def test_refused_neighbours_are_shown_until_allowed_or_intended(node, client, run, remedy):
    run("SETTINGS access.query 127.0.0.1")
    refuse(node, TABLET, "10.9.9.9", "192.168.1.2")
    assert [(n["network"], n["clients"]) for n in state(client)["refused"]] == [(HOME, [TABLET])]
    assert run("STATUS").startswith("healthy\n") and HOME in run("STATUS")
    revision = run(f"SETUP {remedy} {HOME}").split()[-1]
    assert not state(client)["refused"] and HOME not in run("STATUS")
    assert (HOME in node.settings.access.recursion) == (remedy == "allow")
    run(f"UNDO {revision}")
    assert state(client)["refused"]


def test_a_global_ipv6_prefix_is_allowed_as_a_connected_network(node, client, run):
    refuse(node, "2001:db8::20")
    run(f"SETUP allow {state(client)['refused'][0]['allow']}")
    assert "connected" in node.settings.access.recursion and not state(client)["refused"]


def test_a_view_without_recursion_refuses_on_purpose(node, client, run):
    run("SETTINGS views " + json.dumps([{"name": "lab", "networks": [HOME], "recursion": False}]))
    refuse(node, TABLET)
    assert not state(client)["refused"]


def test_addresses_of_refused_clients_are_as_private_as_the_top_lists(node, client, run):
    refuse(node, TABLET)
    assert state(Client(node, "allow read", name="viewer"))["refused"][0]["clients"] == []
    run("SETTINGS logging.top_lists false")
    assert state(client)["refused"][0]["clients"] == []


def test_simultaneous_requests_both_see_a_client_that_was_just_refused(node):
    refuse(node, TABLET)
    replies = Deferred()
    node.workers.ask = lambda *_: replies
    requests = [ensureDeferred(node.features.get(RefusalWatch).of_cluster()) for _ in range(2)]
    replies.callback(node.workers.replies)
    assert [[each.clients for each in request.result] for request in requests] == [[[TABLET]]] * 2
