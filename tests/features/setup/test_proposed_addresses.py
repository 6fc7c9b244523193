"""The addresses at which SETUP tells a node to listen."""

import json
from ipaddress import ip_interface

import pytest

from dns_node.system.lan import ConnectedNetwork
from tests.features.setup.test_setup import DEPLOY, start_with, state


@pytest.mark.parametrize(("own", "proposed"), [
    ("192.168.1.2/24 fe80::2/64", "127.0.0.1:53 [::1]:53 192.168.1.2:53"),
    ("192.168.1.2/24 2001:db8::2/64", "127.0.0.1:53 192.168.1.2:53 [::]:53"),
    ("fd00::2/64 192.168.1.2/24", "127.0.0.1:53 192.168.1.2:53 [::]:53"),
    ("fd00::2/64", "127.0.0.1:53 [::]:53"),
    ("2001:db8::2/64", "0.0.0.0:53 [::]:53"),
])  # fmt: skip
def test_the_proposal_serves_each_address_family(node, client, tmp_path, own, proposed):
    node.networks = [
        ConnectedNetwork(str(each.network), str(each.ip), "eth0", 2, True)
        for each in map(ip_interface, own.split())
    ]
    shipped = DEPLOY / "debian/dns-config.json"
    start_with(node, node_id="0", config=str(shipped))
    (code,) = (s["code"] for s in state(client)["listening"] if "query_loc" in s.get("code", ""))
    edited = json.loads(shipped.read_text())
    edited["nodes"]["0"] |= json.loads(f"{{{code}}}")
    (tmp_path / "edited.json").write_text(json.dumps(edited))

    start_with(node, node_id="0", config=str(tmp_path / "edited.json"))
    assert list(map(str, node.launch.node.query_loc)) == proposed.split()
    assert not state(client)["listening"]
