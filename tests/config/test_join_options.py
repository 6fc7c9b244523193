"""What a node needs to be told to join: one variable, and nothing else for an edge."""

from pathlib import Path

import pytest

from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.identity import open_identity
from dns_node.cluster.members.join_options import find_join, for_ctl, with_name, with_token
from dns_node.config.launch import Arguments, data_dir_of, prepare
from dns_node.diagnostics.errors import InputError
from tests.worlds import WORLD

TOKEN = "5" * 64


@pytest.fixture
def arguments(tmp_path):
    return Arguments(join="192.0.2.1:4321", home=str(tmp_path))


@pytest.mark.parametrize("is_file", [False, True])
def test_one_variable_names_the_cluster_and_the_token(monkeypatch, tmp_path, is_file):
    text = f"ns.example.com:4321/{TOKEN}"
    (tmp_path / "join").write_text(f"{text}\n")
    name, value = ("_FILE", str(tmp_path / "join")) if is_file else ("", text)
    monkeypatch.setenv(f"DNS_NODE_JOIN{name}", value)
    given = find_join()
    assert (given.member, given.token) == ("ns.example.com:4321", TOKEN)


def test_a_node_without_an_id_is_an_edge_that_keeps_its_name(arguments, monkeypatch):
    launch = prepare(with_name(arguments, WORLD.rng))
    assert launch.node.role == "edge" and is_generated_edge_name(launch.node.id)
    assert str(launch.node.query_loc[0]) == "0.0.0.0:53"
    other = prepare(with_name(arguments, WORLD.rng)).node
    assert other.id != launch.node.id and other.data_dir == launch.node.data_dir
    directory = Path(launch.node.data_dir)
    directory.mkdir(parents=True)
    open_identity(directory, launch.node.id)
    assert prepare(with_name(arguments, WORLD.rng)).node == launch.node
    monkeypatch.setenv("DNS_NODE_JOIN", f"192.0.2.1:4321/{TOKEN}")
    assert data_dir_of(for_ctl(Arguments(home=arguments.home))) == launch.node.data_dir
    assert with_token(launch, None, TOKEN).join.token == TOKEN


def test_the_name_of_an_edge_may_say_where_it_is(arguments, monkeypatch):
    monkeypatch.setenv("DNS_NODE_SITE", "paris")
    name = with_name(arguments, WORLD.rng).node_id
    assert name.startswith("edge-paris-") and is_generated_edge_name(name)
    monkeypatch.setenv("DNS_NODE_SITE", "Paris, France")
    with pytest.raises(InputError, match="DNS_NODE_SITE"):
        with_name(arguments, WORLD.rng)


def test_a_node_with_an_id_is_what_its_configuration_says(arguments):
    named = Arguments(node_id="7", join=arguments.join, raft_loc="192.0.2.7:1", home=arguments.home)
    assert with_name(named, WORLD.rng) == named
    assert prepare(named).node.role == "voter"


def test_a_token_without_a_cluster_is_refused(tmp_path, monkeypatch):
    monkeypatch.setenv("DNS_NODE_JOIN_TOKEN", TOKEN)
    with pytest.raises(InputError, match="no cluster to join"):
        with_token(prepare(Arguments(home=str(tmp_path))), None)
