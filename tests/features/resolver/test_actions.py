"""The resolver by HTTP: what all workers say together."""

from pathlib import Path

import pytest
from msgspec.json import encode

from dns_node.diagnostics.messages import Hint
from dns_node.features.resolver.upstream_trials import SERVERS_MAX
from dns_node.resolver.feeds.policy_tables import FeedProblem, policy_directory, problem_path
from dns_node.wire.names import parse_name
from tests.interfaces.http.conftest import Client

SERVER = {"address": "192.0.2.1", "port": 53, "asked": 2, "answered": 1, "rtt_ms": 9.5,
          "in_flight": 0, "timeouts": 1, "is_paused": False}  # fmt: skip


def test_the_figures_of_the_workers_are_added(client):
    client.node.workers.replies = {0: {"servers": [SERVER]}, 1: {"servers": [SERVER]}}
    (server,) = client.ask("GET", "/v1/resolver/upstreams")[1]["servers"]
    assert (server["asked"], server["answered"], server["rtt_ms"]) == (4, 2, 9.5)


def test_a_flush_says_how_much_went(client):
    client.node.workers.replies = {0: {"removed": 2}, 1: {"removed": 3}}
    body = {"what": "subtree", "name": "Example.com"}
    removed = {"removed": 5, "only_here": None}
    assert client.ask("POST", "/v1/resolver/flush", body) == (200, removed)
    assert client.node.workers.asked[-1]["name"] == "example.com."
    assert client.ask("POST", "/v1/resolver/flush", {"what": "name"})[0] == 422


def test_without_a_resolver_or_the_right_there_is_a_reason(client):
    client.node.workers.replies = {0: {"is_off": True}}
    status, problem = client.ask("GET", "/v1/resolver/explain?name=example.com")
    assert status == 409 and "access.recursion" in problem["detail"]
    client.node.workers.replies = {}
    assert client.ask("GET", "/v1/resolver/cache")[0] == 503
    viewer = Client(client.node, "allow read", name="viewer")
    assert viewer.ask("GET", "/v1/resolver/cache")[0] == 403


def test_a_list_that_is_not_updated_says_why(client):
    row = {"name": "ads.rpz.", "serial": None, "rules": {}, "hits": {}, "is_applied": True}
    client.node.workers.replies = {0: {"zones": [row]}}
    directory = policy_directory(Path(client.node.launch.node.data_dir))
    directory.mkdir(parents=True)
    problem_path(directory, parse_name("ads.rpz")).write_bytes(
        encode(FeedProblem("x", Hint("404")))
    )
    (zone,) = client.ask("GET", "/v1/resolver/policy")[1]["zones"]
    assert (zone["problem"], zone["loaded"]) == ("404", None)


@pytest.mark.parametrize(("old", "new"), [(None, 7), (6, 7), (2**32 - 1, 1)])
def test_a_serial_is_shown_only_when_all_workers_apply_it(client, old, new):
    row = {"name": "ads.rpz.", "rules": {}, "hits": {}, "is_applied": True}
    for serials in ((old, new), (new, old)):
        replies = [{"zones": [row | {"serial": serial}]} for serial in serials]
        client.node.workers.replies = dict(enumerate(replies))
        (zone,) = client.ask("GET", "/v1/resolver/policy")[1]["zones"]
        assert zone["serial"] == old


def test_trying_servers_takes_the_right_to_set_them_and_values_that_could_be_set(client):
    def status(asker, *upstreams):
        return asker.ask("POST", "/v1/resolver/trials", {"upstreams": upstreams})[0]

    assert status(Client(client.node, "allow read resolver", name="viewer")) == 403
    assert status(client, "no address") == 422
    assert status(client, *["127.0.0.1:10053"] * (SERVERS_MAX + 1)) == 422


def test_the_node_itself_is_no_upstream(client):
    _, found = client.ask("POST", "/v1/resolver/trials", {"upstreams": ["127.0.0.1:10053"]})
    assert [(each["works"], each["time_ms"]) for each in found["servers"]] == [(False, 0)]


def test_an_error_of_a_server_gets_other_advice_than_its_silence(client):
    def explained(*errors):
        client.node.workers.replies = {0: {"lines": [], "failure": ["SERVFAIL", errors]}}
        return client.ask("GET", "/v1/resolver/explain?name=example.com")[1]

    error, silence = explained((22, ""), (23, "192.0.2.1")), explained((22, ""))
    assert "192.0.2.1" in error["failure"] and error["cure"] != silence["cure"]
