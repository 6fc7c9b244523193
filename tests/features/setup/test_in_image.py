"""The console and the API of a node in the container image."""

import asyncio
from dataclasses import replace

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cached_settings import FILE_NAME
from dns_node.config.ineffective import find_ineffective
from dns_node.config.launch import prepare, with_shared
from dns_node.dns.answer.access import Networks
from dns_node.features.settings.cache_writer import CacheWriter
from dns_node.service.requests.host import Host
from dns_node.system.lan import ConnectedNetwork
from tests.features.setup.conftest import DEPLOY, start_with, state, stored
from tests.features.setup.test_setup import refuse
from tests.worlds import WORLD

CONFIG = str(DEPLOY / "docker/dns-config.json")
FAMILY, GUEST, VPN = "192.168.1.20", "10.9.0.5", "100.64.0.5"
BRIDGE = ConnectedNetwork("172.18.0.0/24", "172.18.0.2", "eth0", 2, True, "veth")
LAN = ConnectedNetwork("192.168.1.0/24", "192.168.1.2", "eth0", 2, True)


@pytest.fixture(autouse=True)
def in_image(node, monkeypatch):
    monkeypatch.setenv("DNS_NODE_IMAGE", "dns-node")
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    node.store.host = Host(is_container=True, proxied_networks=(BRIDGE.network,))
    node.networks = [BRIDGE]
    start_with(node, config=CONFIG)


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


def test_a_variable_overrides_the_clusters_setting(node, run):
    start_with(node, config=CONFIG, environment={"DNS_NODE_ACCESS_RECURSION": GUEST})
    run("SETTINGS access.recursion any")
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


@pytest.mark.parametrize(("line", "is_warned"), [
    (f"SETUP allow {BRIDGE.network}", True),
    ("SETUP allow connected", True),
    ("SETTINGS access.recursion add 172.16.0.0/12", True),
    ("SETTINGS access.recursion 172.18.0.1", True),
    ("SETUP allow 172.18.0.5", False),
    ("SETUP allow 10.0.0.0/8", False),
])  # fmt: skip
def test_allowing_the_gateway_of_the_container_gets_a_warning(run, line, is_warned):
    run("SETTINGS access.recursion 192.168.1.0/24")
    warnings = [each for each in run(line).splitlines() if each.startswith("warning")]
    assert any("172.18.0.1" in each for each in warnings) == is_warned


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
