"""The id of a node in the container image, which sets no DNS_NODE_ID."""

import pytest

from dns_node.interfaces.console.node_selection import select_data_dir
from dns_node.processes.command_line import node_parser, read_launch
from tests.end_to_end.cluster import ROOT
from tests.worlds import WORLD

JOIN = "192.0.2.1:4321/" + "0" * 64


@pytest.mark.parametrize(
    ("variables", "folder", "role"),
    [
        ({}, "node-0", "voter"),
        ({"JOIN": JOIN}, "node-edge", "edge"),
        ({"JOIN": JOIN, "ID": "1", "RAFT_LOC": "192.0.2.2:4321"}, "node-1", "voter"),
        # Containers of 1.2 have their data in these places.
        ({"JOIN": JOIN, "RAFT_LOC": "192.0.2.2:4321"}, "node-0", "voter"),
        ({"JOIN": JOIN, "ID": "", "CONFIG": ""}, "data/node-edge", "edge"),
        ({"CONFIG": ""}, "data/alone", "voter"),
    ],
)
def test_the_node_and_ctl_agree_on_the_data(tmp_path, monkeypatch, variables, folder, role):
    config = tmp_path / "dns-config.json"
    shipped = (ROOT / "deploy/docker/dns-config.json").read_text()
    config.write_text(shipped.replace("/var/lib/dns-node", str(tmp_path)))
    image = {"IMAGE": "dns-node", "CONFIG": str(config), "HOME": str(tmp_path)}
    for name, value in (image | variables).items():
        monkeypatch.setenv(f"DNS_NODE_{name}", value)
    selected = select_data_dir(node_parser().parse_args([]), [])
    node = read_launch([], WORLD.rng).node
    assert node.data_dir == selected == str(tmp_path / folder)
    assert node.role == role
