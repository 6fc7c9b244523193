"""The command that a waiting node prints starts another node of the same cluster."""

import json
import shlex

import pytest

from dns_node.config.launch import Arguments, prepare
from dns_node.processes.node.next_steps import start_hint


@pytest.fixture
def config(tmp_path, monkeypatch):
    """The name of a file in the working directory, with nodes on two machines."""
    monkeypatch.chdir(tmp_path)
    nodes = {
        node: {"raft_loc": f"{host}:4321", "query_loc": f"{host}:53"}
        for node, host in (("a", "192.0.2.1"), ("b", "192.0.2.2"))
    }
    (tmp_path / "my cluster.json").write_text(json.dumps({"nodes": nodes}))
    return "my cluster.json"


def test_it_names_a_configured_node_and_its_machine(config):
    launch = prepare(Arguments(node_id="a", config=config))
    sentence, command = start_hint(launch, ["joined", "b"]).splitlines()
    assert "192.0.2.2" in sentence
    assert shlex.split(command)[-4:] == ["-n", "b", "-c", config]
    assert not start_hint(launch, ["joined"])


def test_a_container_gets_no_command_for_a_shell(config, monkeypatch):
    monkeypatch.setenv("DNS_NODE_IMAGE", "dns-node")
    assert not start_hint(prepare(Arguments(node_id="a", config=config)), ["b"])


@pytest.mark.parametrize(("own", "other"), [("dns-a", "dns-b"), ("first", "node-b")])
def test_a_given_data_directory_gets_a_sibling(config, tmp_path, own, other):
    launch = prepare(Arguments(node_id="a", config=config, data_dir=str(tmp_path / own)))
    assert shlex.split(start_hint(launch, ["b"]))[-2:] == ["--data-dir", str(tmp_path / other)]
