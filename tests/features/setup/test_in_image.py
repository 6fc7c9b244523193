"""The console and the API of a node in the container image."""

import asyncio
import json
from dataclasses import replace
from pathlib import Path

import pytest

from dns_node.cluster.members.identity import open_identity, record_cluster
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cached_settings import FILE_NAME
from dns_node.config.ineffective import find_ineffective
from dns_node.config.launch import prepare, with_shared
from dns_node.dns.answer.access import Networks
from dns_node.features.settings.in_force import CacheWriter
from dns_node.service.actions.replies import REFUSED
from dns_node.service.local_networks import Lan
from dns_node.service.requests.host import Host
from dns_node.system.lan import ConnectedNetwork
from dns_node.system.proxied_networks import proxied_networks
from tests.features.setup.conftest import DEPLOY, start_with, state, stored
from tests.features.setup.test_setup import refuse
from tests.interfaces.fake_node import ask
from tests.worlds import WORLD

CONFIG = str(DEPLOY / "docker/dns-config.json")
FAMILY, GUEST, VPN = "192.168.1.20", "10.9.0.5", "100.64.0.5"
BRIDGE = ConnectedNetwork("172.18.0.0/24", "172.18.0.2", "eth0", 2, True, "veth")
GATEWAY, NEIGHBOUR = "172.18.0.1", "172.18.0.5"
LAN = ConnectedNetwork("192.168.1.0/24", "192.168.1.2", "eth0", 2, True)


@pytest.fixture(autouse=True)
def in_image(node, monkeypatch):
    monkeypatch.setenv("DNS_NODE_IMAGE", "dns-node")
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    node.store.host = Host(is_container=True, proxied_networks=proxied_networks([BRIDGE]))
    node.networks = [BRIDGE]
    identity_file(node).write_text(json.dumps({"format": 1, "node": "0"}))  # Of release 1.4.
    start_with(node, config=CONFIG)


def identity_file(node):
    return Path(node.launch.node.data_dir, "node.json")


@pytest.fixture
def new_volume(node):
    identity_file(node).unlink()
    open_identity(identity_file(node).parent, "0")
    start_with(node, config=CONFIG)


def resolves_for(node, address):
    return Lan(node.networks).recursion_clients(node.settings.access.recursion).lists(address)


def admitted(launch):
    networks = Networks(launch.settings.access.recursion)
    return {each for each in (FAMILY, GUEST, VPN) if networks.lists(each)}


def restarted(node):
    CacheWriter(node.launch.node.data_dir, world=WORLD).save(stored(node))
    return prepare(node.launch.arguments)


@pytest.mark.parametrize(
    ("line", "clients"),
    [
        ("SETUP allow 100.64.0.0/10", {FAMILY, GUEST, VPN}),
        ("SETTINGS access.recursion add 100.64.0.0/10", {FAMILY, GUEST, VPN}),
        ("SETTINGS access.recursion remove 10.0.0.0/8", {FAMILY}),
        ("SETTINGS access.recursion 192.168.1.0/24", {FAMILY}),
        ("SETTINGS access.recursion 127.0.0.0/8,::1", set()),
        ("SETTINGS access.recursion []", set()),
    ],
)
@pytest.mark.parametrize("back", ["UNDO", "SETTINGS access.recursion default"])
def test_the_clusters_setting_replaces_the_default_of_the_image(node, run, line, clients, back):
    assert admitted(node.launch) == {FAMILY, GUEST}
    run(line)
    assert admitted(node.launch) == admitted(restarted(node)) == clients
    run(back)
    assert admitted(node.launch) == admitted(restarted(node)) == {FAMILY, GUEST}


@pytest.mark.usefixtures("new_volume")
def test_a_new_container_admits_only_loopback_also_after_a_restart(node):
    assert admitted(node.launch) == admitted(restarted(node)) == set()
    assert resolves_for(node, "127.0.0.1") and not resolves_for(node, GATEWAY)


def test_an_old_volume_keeps_its_lan_but_not_the_gateway(node):
    folder = identity_file(node).parent
    record_cluster(folder, open_identity(folder, "0"), "cluster")
    node.launch = restarted(node)
    assert resolves_for(node, FAMILY) and not resolves_for(node, GATEWAY)


def test_an_old_volume_keeps_a_default_that_its_user_chose(node):
    variables = {"DNS_NODE_ACCESS_RECURSION_DEFAULT": "127.0.0.0/8,::1"}
    start_with(node, config=CONFIG, environment=variables)
    assert admitted(node.launch) == set()


@pytest.mark.usefixtures("new_volume")
@pytest.mark.parametrize("address", ["127.0.0.1", "0.0.0.0", "192.168.1.2", "::", ""])
def test_the_gateway_is_admitted_only_while_the_ports_are_local(node, monkeypatch, address):
    monkeypatch.setenv("DNS_NODE_PUBLISHED_AT", address)
    start_with(node, config=CONFIG)
    assert resolves_for(node, GATEWAY) == (address == "127.0.0.1")


@pytest.mark.usefixtures("new_volume")
def test_a_refused_client_behind_the_host_gets_advice_that_works(node, client, run):
    refuse(node, FAMILY, GATEWAY, "192.168.65.1", "198.51.100.7")
    assert [each["allow"] for each in state(client)["refused"] if each["allow"]] == [LAN.network]
    assert f"SETUP allow {LAN.network}" in run("STATUS")
    run(f"SETUP allow {LAN.network}")
    assert resolves_for(node, FAMILY) and "SETUP allow" not in run("STATUS")


@pytest.mark.usefixtures("new_volume")
def test_in_kubernetes_nothing_advises_allowing_a_node_or_a_balancer(node, run, monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    refuse(node, GUEST, GATEWAY)
    assert "SETUP allow" not in run("SETUP") + run("STATUS")


def test_a_variable_overrides_the_clusters_setting(node, run):
    start_with(node, config=CONFIG, environment={"DNS_NODE_ACCESS_RECURSION": GUEST})
    run("SETTINGS access.recursion any force")
    assert admitted(node.launch) == {GUEST}


def test_a_mounted_file_gets_no_clients_from_the_image(node):
    start_with(node, config=str(DEPLOY / "debian/dns-config.json"))
    assert admitted(node.launch) == set()


def test_a_value_that_an_older_image_ignored_admits_nobody_until_it_is_set_again(node, run):
    asyncio.run(node.apply(PutSetting("access.recursion", '["any"]')))
    node.launch = with_shared(node.launch, stored(node))
    assert admitted(node.launch) == admitted(restarted(node)) == {FAMILY, GUEST}
    (warning,) = find_ineffective(node.settings, stored(node))
    assert warning.where == "access.recursion"
    run("SETTINGS access.recursion add 198.51.100.0/24")
    assert VPN not in admitted(node.launch)
    run("UNDO")
    assert VPN not in admitted(node.launch)
    run("SETTINGS access.recursion any")
    assert VPN in admitted(node.launch)
    assert not find_ineffective(node.settings, stored(node))


def test_a_damaged_copy_of_the_settings_admits_nobody(node):
    with open(f"{node.launch.node.data_dir}/{FILE_NAME}", "w") as copy:
        copy.write("{")
    assert admitted(prepare(node.launch.arguments)) == set()


def test_the_api_shows_the_default_of_the_image_and_what_a_change_removes_from_it(client, run):
    settings = client.ask("GET", "/v1/settings")[1]["settings"]
    (shown,) = (each for each in settings if each["name"] == "access.recursion")
    assert "10.0.0.0/8" in shown["value"] == shown["default"] and not shown["overridden"]
    assert "10.0.0.0/8" in run("SETTINGS access.recursion 192.168.0.0/16")
    latest = client.ask("GET", "/v1/history")[1]["revisions"][0]
    assert "10.0.0.0/8" in " ".join(latest["description"])


def test_setup_on_a_bridge_hides_the_bridge_and_admits_no_new_client(node, client, run):
    assert "172.18." not in run("SETUP")
    run("SETTINGS access.recursion 192.168.1.0/24")
    assert state(client)["networks"] == [LAN.network]
    assert "172.18." not in run("SETUP ads") + run("SETUP") + run("LOGIN")
    assert admitted(node.launch) == {FAMILY}


@pytest.mark.parametrize("others", [[], [replace(LAN, interface="eth1", kind="macvlan")]])
def test_nothing_advises_allowing_the_network_of_dockers_proxy(node, client, run, others):
    node.networks += others
    run("SETTINGS access.recursion 192.168.1.0/24")
    refuse(node, "172.18.0.1")
    found = state(client)
    assert [(each["network"], each["allow"]) for each in found["refused"]] == [(BRIDGE.network, "")]
    assert found["refused"][0]["override"] and BRIDGE.network not in found["networks"]
    assert "SETUP allow" not in run("SETUP") + run("STATUS")
    run(f"SETUP ignore {BRIDGE.network}")
    assert not state(client)["refused"]


def test_on_the_hosts_network_its_containers_can_be_allowed(node, client, run):
    node.networks = [LAN, replace(BRIDGE, address="172.18.0.1", interface="br-1", kind="bridge")]
    run("SETTINGS access.recursion 192.168.1.0/24")
    refuse(node, "172.18.0.5")
    assert state(client)["refused"][0]["allow"] == BRIDGE.network


@pytest.mark.parametrize("line", [
    f"SETUP allow {BRIDGE.network}",
    f"SETUP ads {BRIDGE.network}",
    f"SETUP allow {BRIDGE.address}",
    f"SETTINGS access.recursion {GATEWAY}",
    "SETTINGS access.recursion add 172.18.0.0/28",
    "SETUP allow 192.168.65.1",
])  # fmt: skip
def test_allowing_a_proxy_of_the_engine_needs_force(node, console, run, line):
    reply = ask(console, line)
    assert reply.exit_status == REFUSED and "force" in str(reply.lines) and stored(node) == {}
    proxy = line.split()[-1] if "/" not in line else GATEWAY
    assert not resolves_for(node, proxy)
    run(f"{line} force")
    assert resolves_for(node, proxy)
    run("UNDO")
    assert not resolves_for(node, proxy)


@pytest.mark.parametrize("item", ["connected", "172.0.0.0/8", NEIGHBOUR])
def test_other_networks_can_be_allowed_and_leave_the_gateway_out(node, run, item):
    run(f"SETUP allow {item}")
    assert not resolves_for(node, GATEWAY)
    assert resolves_for(node, NEIGHBOUR) == (item == NEIGHBOUR)


def test_on_the_hosts_network_setup_and_login_name_the_host(node, run):
    node.networks = [LAN]
    run("SETUP ads")
    assert LAN.address in run("SETUP")
    assert f"https://{LAN.address}:8080/#/login/" in run("LOGIN")


@pytest.mark.parametrize("config", [CONFIG, str(DEPLOY / "debian/dns-config.json")])
def test_adding_a_network_of_the_default_changes_nothing(node, run, config):
    start_with(node, config=config)
    run("SETTINGS access.recursion add 127.0.0.0/8")
    assert "access.recursion" not in stored(node)
