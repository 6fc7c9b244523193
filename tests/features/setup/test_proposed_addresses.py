"""The addresses at which SETUP tells a node to listen."""

import json
import re
from ipaddress import ip_interface

import pytest

from dns_node.system.lan import ConnectedNetwork
from tests.features.setup.test_setup import DEPLOY, start_with, state


def connect(node, addresses, interface="eth0"):
    node.networks += [
        ConnectedNetwork(str(each.network), str(each.ip), interface, 2, True)
        for each in map(ip_interface, addresses.split())
    ]


@pytest.mark.parametrize(("own", "proposed"), [
    ("192.168.1.2/24 fe80::2/64", "127.0.0.1:53 [::1]:53 192.168.1.2:53"),
    ("192.168.1.2/24 2001:db8::2/64", "127.0.0.1:53 192.168.1.2:53 [::]:53"),
    ("fd00::2/64 192.168.1.2/24", "127.0.0.1:53 192.168.1.2:53 [::]:53"),
    ("fd00::2/64", "127.0.0.1:53 [::]:53"),
    ("2001:db8::2/64", "0.0.0.0:53 [::]:53"),
])  # fmt: skip
def test_the_proposal_serves_each_address_family(node, client, tmp_path, own, proposed):
    connect(node, own)
    shipped = DEPLOY / "debian/dns-config.json"
    start_with(node, node_id="0", config=str(shipped))
    (code,) = (s["code"] for s in state(client)["listening"] if "query_loc" in s.get("code", ""))
    edited = json.loads(shipped.read_text())
    edited["nodes"]["0"] |= json.loads(f"{{{code}}}")
    (tmp_path / "edited.json").write_text(json.dumps(edited))

    start_with(node, node_id="0", config=str(tmp_path / "edited.json"))
    assert list(map(str, node.launch.node.query_loc)) == proposed.split()
    assert not state(client)["listening"]


def follow_page_steps(node, client, config):
    """Restart *node* with the variables that the steps set; return the addresses of its page."""
    start_with(node, node_id="0", config=str(config))
    codes = " ".join(step.get("code", "") for step in state(client)["page"])
    variables = dict(re.findall(r"(DNS_NODE_\w+)=([^' ]+)", codes))
    start_with(node, node_id="0", config=str(config), environment=variables)
    return list(map(str, node.launch.node.http_loc))


@pytest.fixture(params=["new", "without a page"])
def own_config(request, tmp_path):
    shipped = json.loads((DEPLOY / "debian/dns-config.json").read_text())
    if request.param != "new":
        del shipped["nodes"]["0"]["http_loc"]
    (tmp_path / "own.json").write_text(json.dumps(shipped))
    return tmp_path / "own.json"


def test_the_page_is_opened_at_the_private_address_only(node, client, own_config):
    connect(node, "11.0.0.2/24 192.168.1.2/24 2001:db8::2/64")
    assert follow_page_steps(node, client, own_config) == ["192.168.1.2:8443", "127.0.0.1:8080"]
    assert not state(client)["page"]


def test_the_page_of_a_public_server_stays_on_loopback(node, client, own_config):
    connect(node, "11.0.0.2/24")
    connect(node, "172.17.0.1/16", "docker0")
    assert follow_page_steps(node, client, own_config) == ["127.0.0.1:8080"]
    assert state(client)["page"][0]["code"].startswith("ssh ")
