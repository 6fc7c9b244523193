"""No range of addresses admits the proxies of a container engine."""

import json

import pytest

from dns_node.config.network_ranges import PRIVATE
from dns_node.config.shared_settings import read_shared
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.views import Views
from dns_node.system.lan import ConnectedNetwork
from dns_node.system.proxied_networks import recursion_clients, views_without_proxies

DEVICE = "192.168.1.50"


def link(network, address, kind="veth", name="eth0"):
    return ConnectedNetwork(network, address, name, 2, True, kind)


DOCKER = link("172.17.0.0/16", "172.17.0.2")
HOST_BRIDGE = link("172.17.0.0/16", "172.17.0.1", "bridge")
LAN = "192.168.1.0/24", "192.168.1.2"
PROXIES = {
    "Docker": ([DOCKER], "172.17.0.1"),
    "a later bridge": ([link("192.168.16.0/20", "192.168.16.2")], "192.168.16.1"),
    "a chosen gateway": ([link("10.5.0.0/24", "10.5.0.1")], "10.5.0.254"),
    "IPv6": ([DOCKER, link("fd00:1::/64", "fd00:1::2")], "fd00:1::1"),
    "Podman": ([link("10.88.0.0/16", "10.88.0.2")], "10.88.0.1"),
    "rootlessport": ([link("10.89.0.0/24", "10.89.0.7")], "10.89.0.7"),
    "slirp4netns": ([link("10.0.2.0/24", "10.0.2.100", "tun", "tap0")], "10.0.2.100"),
    "Swarm": ([link("10.0.0.0/24", "10.0.0.9"), DOCKER], "10.0.0.3"),
    "Docker Desktop": ([DOCKER], "192.168.65.1"),
    "Podman's machine": ([DOCKER], "192.168.127.1"),
}


@pytest.fixture(autouse=True)
def in_image(monkeypatch):
    monkeypatch.setenv("DNS_NODE_IMAGE", "dns-node")
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)


def admits(items, connected, address):
    return Networks(recursion_clients(items, connected)).lists(address)


@pytest.mark.parametrize(("connected", "proxy"), PROXIES.values(), ids=PROXIES)
def test_only_its_own_address_admits_a_proxy(connected, proxy):
    wide = (*PRIVATE, "connected")
    assert admits(wide, connected, DEVICE) and not admits(wide, connected, proxy)
    assert admits((*wide, proxy), connected, proxy) and admits(("any",), connected, proxy)


@pytest.mark.parametrize(("connected", "proxy"), PROXIES.values(), ids=PROXIES)
def test_only_its_own_address_puts_a_proxy_into_a_view(connected, proxy):
    def view_of(address, *networks):
        views = read_shared("views", json.dumps([{"name": "office", "networks": networks}]))
        return Views(views_without_proxies(views, connected)).name_of(address)

    assert view_of(DEVICE, *PRIVATE) == "office" and not view_of(proxy, *PRIVATE)
    assert view_of(proxy, *PRIVATE, proxy) == "office"


def test_the_containers_network_admits_other_containers_but_not_the_gateway():
    assert admits((DOCKER.network,), [DOCKER], "172.17.0.3")
    assert not admits((DOCKER.network,), [DOCKER], "172.17.0.1")


@pytest.mark.parametrize(
    "connected",
    [
        [link(*LAN, "tun")],
        [link(*LAN, "macvlan")],
        [link(*LAN), HOST_BRIDGE],
    ],
    ids=["pasta", "macvlan", "the host's network"],
)
def test_the_router_of_a_real_lan_is_no_proxy(connected):
    assert admits(PRIVATE, connected, "192.168.1.1")
    assert admits(("connected",), connected, "192.168.1.1")


def test_in_kubernetes_the_pods_of_the_same_node_are_admitted(monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    assert admits(PRIVATE, [link("10.244.1.0/24", "10.244.1.5")], "10.244.1.6")
