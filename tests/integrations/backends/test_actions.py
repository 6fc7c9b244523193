"""The backends over HTTP, and their passwords, which nobody sees again."""

import json

import pytest

from dns_node.config.backends_section import BackendsSection
from dns_node.config.schema import Settings
from dns_node.config.section import read_section
from dns_node.config.shared_settings import in_force
from dns_node.config.typed_values import ParseContext
from dns_node.integrations.backends.feeding import BackendFeeds, feeds, find_unowned
from dns_node.service.requests.sealed_settings import find_password
from dns_node.transfers.backend_state import BackendState, describe_delay
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client

DATABASE = {"name": "db1", "type": "coredns_mysql", "host": "db1.example.com", "password": "hush"}
BIND = {"name": "ns1", "type": "bind", "node": "1", "port": 5300}


def follow(node: FakeNode) -> Settings:
    """Put the settings of the store in force, as the node process does."""
    with node.store.snapshot() as snapshot:
        node.settings = in_force(node.settings, dict(snapshot.settings()))
    return node.settings


def put(client: Client, *servers: dict[str, object]) -> int:
    change = {"do": "set-setting", "name": "backends.servers", "value": servers}
    return client.ask("POST", "/v1/changes", {"changes": [change]})[0]


@pytest.fixture
def keys(node: FakeNode) -> dict[str, bytes]:
    """The keys of a voter."""
    found = first_keyring()[1]
    node.store.keys = lambda: found
    return found


def test_a_password_is_stored_apart_and_sealed(
    client: Client, node: FakeNode, keys: dict[str, bytes]
) -> None:
    assert put(client, DATABASE, BIND) == 200
    first, _ = follow(node).backends.servers
    with node.store.snapshot() as snapshot:
        assert "hush" not in str([*snapshot.settings(), *snapshot.secrets(), *snapshot.histories()])
        assert first.password is None and find_password(snapshot, first, keys) == "hush"
        assert find_password(snapshot, first, {}) is None, "an edge can't read it"
    assert "hush" not in json.dumps(client.ask("GET", "/v1/settings"))
    assert put(client, {**DATABASE, "password": None, "zones": ["*.example"]}) == 200
    same = follow(node).backends.servers[0]
    with node.store.snapshot() as snapshot:
        assert find_password(snapshot, same, keys) == "hush", "it need not be given again"


@pytest.mark.parametrize("change", [{"host": "db2.example.com"}, {"port": 3307}, {"tls": False}])
def test_a_backend_that_has_moved_or_is_less_safe_needs_its_password_again(
    client: Client, node: FakeNode, keys: dict[str, bytes], change: dict[str, object]
) -> None:
    safe = {**DATABASE, "tls": True}
    assert put(client, safe) == 200
    assert put(client, {**safe, **change, "password": None}) == 409
    assert put(client, {**safe, **change, "password": ""}) == 200
    (moved,) = follow(node).backends.servers
    with node.store.snapshot() as snapshot:
        assert find_password(snapshot, moved, keys) == ""


def test_a_panel_whose_certificate_is_not_checked_any_more_needs_its_password_again(
    client: Client, keys: dict[str, bytes]
) -> None:
    panel = {
        "hostname": "da1.example.net", "account": "da1", "url": "https://da1.example.net:2222",
        "username": "admin", "password": "hush",
    }  # fmt: skip
    name = "directadmin.servers"

    def put_panel(**change: object) -> int:
        setting = {"do": "set-setting", "name": name, "value": [{**panel, **change}]}
        return client.ask("POST", "/v1/changes", {"changes": [setting]})[0]

    assert put_panel() == put_panel(password=None) == 200
    assert put_panel(password=None, verify_certificate=False) == 409
    assert put_panel(verify_certificate=False) == 200


def test_a_node_without_the_key_refuses_a_password(client: Client) -> None:
    assert put(client, DATABASE) == 409
    assert put(client, BIND) == 200


def test_the_list_has_the_progress_of_those_that_a_node_feeds(
    client: Client, node: FakeNode
) -> None:
    assert client.ask("GET", "/v1/backends") == (200, {"backends": []})
    assert put(client, BIND, {**DATABASE, "password": None}) == 200
    follow(node)
    node.features.get(BackendFeeds).states = lambda: (
        BackendState("ns1", "bind", "1", zones=4, pending=1),
    )
    bind, database = client.ask("GET", "/v1/backends")[1]["backends"]
    assert (bind["node"], bind["zones"], bind["pending"]) == ("1", 4, 1)
    assert database["zones"] is None and database["last_error"]
    assert database["port"] == 3306


@pytest.mark.parametrize(
    ("wrong", "where"),
    [
        ({**BIND, "node": None}, "backends.servers.0.node"),
        ({**BIND, "port": None}, "backends.servers.0.port"),
        ({**BIND, "database": "x"}, "backends.servers.0.database"),
        ({**DATABASE, "name": "../x"}, "backends.servers.0.name"),
        ({**DATABASE, "password": "hush\n"}, "backends.servers.0.password"),
        ({**DATABASE, "host": "/run/db", "tls": True}, "backends.servers.0.tls"),
        ({**BIND, "host": "/run/bind"}, "backends.servers.0.host"),
    ],
)
def test_a_wrong_backend_is_refused_without_its_password(
    wrong: dict[str, object], where: str
) -> None:
    reading = ParseContext("/")
    read_section(BackendsSection, {"servers": [wrong]}, "backends", reading)
    (problem,) = reading.problems
    assert problem.where == where and "hush" not in str(problem)


@pytest.mark.parametrize(
    ("one", "other", "why"),
    [
        (DATABASE, {**DATABASE, "name": "db2", "username": "b"}, "delete the zones of the other"),
        ({**DATABASE, "host": "localhost"}, {**DATABASE, "name": "x", "host": "127.0.0.1"}, "same"),
        (BIND, {**BIND, "name": "ns2", "zones": ["*.example"]}, "are the same server"),
        (DATABASE, {**DATABASE, "name": "x", "database": "b", "password": "y"}, "same user"),
        (DATABASE, {**DATABASE, "name": "x", "database": "b"}, ""),
        (BIND, {**BIND, "name": "ns2", "node": "2"}, ""),
    ],
)
def test_two_backends_that_would_undo_each_others_work_are_refused(
    one: dict[str, object], other: dict[str, object], why: str
) -> None:
    reading = ParseContext("/")
    read_section(BackendsSection, {"servers": [one, other]}, "backends", reading)
    assert [why in problem.what for problem in reading.problems] == ([True] if why else [])


def test_the_leader_feeds_what_names_no_node() -> None:
    reading = ParseContext("/")
    section = read_section(BackendsSection, {"servers": [BIND, DATABASE]}, "", reading)
    bind, database = section.servers
    assert feeds(bind, "1", is_leading=False) and not feeds(bind, "0", is_leading=True)
    assert feeds(database, "0", is_leading=True) and not feeds(database, "1", is_leading=False)


def test_a_backend_of_a_node_that_is_gone_is_an_alarm() -> None:
    section = read_section(BackendsSection, {"servers": [BIND, DATABASE]}, "", ParseContext("/"))
    assert not find_unowned(section.servers, {"0", "1"})
    (text,) = find_unowned(section.servers, {"0", "2"}).values()
    assert "no node 1" in text


def test_a_backend_is_an_alarm_only_when_it_is_behind_for_long() -> None:
    state = BackendState("ns1", "bind", "0", pending=2, behind_since_ms=1000, last_error="gone.")
    assert not describe_delay(state, 800_000)
    assert "gone." in describe_delay(state, 1_000_000)
