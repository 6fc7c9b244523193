"""deploy/docker/compose.yaml: its parts fit together, and the clusters that it describes run."""

import io
import socket
import struct
from ipaddress import ip_address, ip_network
from pathlib import Path

import dns.message
import dns.query
import dns.rcode
import pytest
from ruamel.yaml import YAML

from dns_node.config.environment import read_environment
from dns_node.config.load import parse_settings
from dns_node.interfaces.console.ctl import run_ctl
from tests.deploy.containers import Containers, ctl, node_settings, read_project
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

FILE = Path(__file__).resolve().parents[2] / "deploy" / "docker" / "compose.yaml"
PROFILES = {"standalone", "distributed", "hybrid", "ha"}


def test_what_a_service_uses_is_there_in_each_of_its_profiles():
    project = read_project(FILE)
    services = project["services"]
    assert {name for service in services.values() for name in service["profiles"]} == PROFILES
    for service in services.values():
        volumes = {volume.partition(":")[0] for volume in service.get("volumes", ())}
        assert volumes <= project["volumes"].keys()
        assert {each["source"] for each in service.get("configs", ())} <= project["configs"].keys()
        for other in service.get("depends_on", ()):
            assert set(service["profiles"]) <= set(services[other]["profiles"])


def test_no_two_services_of_a_profile_publish_the_same_port():
    services = read_project(FILE)["services"].values()
    for profile in PROFILES:
        ports = [p for s in services if profile in s["profiles"] for p in s.get("ports", ())]
        assert len(ports) == len(set(ports))
        assert any(port.endswith("53:53/udp") for port in ports)


def test_nodes_are_told_the_address_at_which_their_ports_are_published():
    text = FILE.read_text(encoding="utf-8").replace("${ADDRESS:-127.0.0.1}", "0.0.0.0")
    services = YAML(typ="safe").load(text)["services"].values()
    nodes = [each for each in services if each["image"] == "dns-node" and "command" not in each]
    assert {each["environment"]["DNS_NODE_PUBLISHED_AT"] for each in nodes} == {"0.0.0.0"}


def test_configurations_and_variables_are_good():
    project = read_project(FILE)
    for settings in node_settings(project).values():
        assert parse_settings(settings, base_dir="/base").advice == ()
    for service in project["services"].values():
        read_environment(service.get("environment", {}), "/base")


@pytest.mark.parametrize("name", ["dns-worker", "cached-worker"])
def test_edges_trust_only_an_address_that_is_reserved_for_the_balancer(name):
    project = read_project(FILE)
    services, network = project["services"], project["networks"]["balancing"]
    trusted = services[name]["environment"]["DNS_NODE_ACCESS_PROXY"]
    assert trusted == services["balancer"]["networks"]["balancing"]["ipv4_address"]
    (pool,) = network["ipam"]["config"]
    assert ip_address(trusted) in ip_network(pool["subnet"])
    assert ip_address(trusted) not in ip_network(pool["ip_range"])
    assert network["internal"]
    assert services["balancer"]["environment"]["EDGES_SUBNET"] == pool["subnet"]


def ask_as(client, server, qname):
    """Return the answer section from *server* for a query whose PROXY header names *client*."""
    addresses = socket.inet_aton(client) + socket.inet_aton(server) + struct.pack("!HH", 4000, 53)
    header = b"\r\n\r\n\0\r\nQUIT\n\x21\x12\0\x0c" + addresses
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(2)
        udp.sendto(header + dns.message.make_query(qname, "A").to_wire(), (server, 53))
        try:
            return dns.message.from_wire(udp.recv(4096)).answer
        except TimeoutError:
            return []


def check_that_views_follow_the_real_address(containers, data_dir, servers):
    for line in (
        "VIEW add office 192.0.2.0/24",
        f"VIEW add lan {containers.outside}/32",
        "ADD: office.example.com 60 A 192.0.2.1 view=office",
        "ADD: lan.example.com 60 A 192.0.2.2 view=lan wait=all",
    ):
        assert ctl(data_dir, line)
    for name in servers:
        eventually(lambda name=name: containers.ask(name, "lan.example.com"), 20, ignore=NOT_YET)
        assert not ask_as("192.0.2.5", containers.address(name), "office.example.com")


def check_that_the_cluster_decides_who_may_ask(containers, data_dir, servers):
    def refusing():
        query = dns.message.make_query("name.invalid", "A")
        replies = {name: dns.query.udp(query, containers.address(name), 2) for name in servers}
        return [name for name, reply in replies.items() if reply.rcode() == dns.rcode.REFUSED]

    assert refusing() == []
    assert ctl(data_dir, "SETTINGS access.recursion 192.0.2.0/24")
    eventually(lambda: refusing() == servers, 20, "all nodes to refuse", 0.2, ignore=NOT_YET)


def members(data_dir):
    """Return the list of members that the node at *data_dir* has."""
    out = io.StringIO()
    run_ctl(str(data_dir), ["MEMBERS"], out, io.StringIO(), world=WORLD)
    return out.getvalue()


@pytest.mark.soak
@pytest.mark.needs("dnsdist")
def test_voters_and_edges_find_each_other_without_preparation(cleanup, tmp_path):
    workers = [f"dns-worker.{number}" for number in range(1, 4)]
    names = ["voter-0", "voter-1", "voter-2", "edge-token", *workers, "balancer"]
    containers = Containers(read_project(FILE), names, tmp_path, cleanup)
    for name in names[:3]:
        containers.start(name)
    data_dir = tmp_path / "volumes" / "voters" / "node-0"
    eventually(lambda: ctl(data_dir, "STATUS"), 60, "a healthy voter", 0.5)
    assert containers.start("edge-token").wait(30) == 0
    token_file = tmp_path / "volumes" / "edge-token" / "join"
    revoked = token_file.read_text()
    assert ctl(data_dir, "REVOKE-TOKENS")
    for environment, is_renewed in (({}, False), ({"RENEW": "1"}, True)):
        containers.end("edge-token")
        assert containers.start("edge-token", **environment).wait(30) == 0
        assert (token_file.read_text() != revoked) == is_renewed
    for name in workers:
        containers.start(name)
    assert ctl(data_dir, "ADD: www.example.com 60 A 192.0.2.7")
    for name in [*names[:3], *workers]:
        eventually(
            lambda name=name: containers.ask(name, "www.example.com") == ["192.0.2.7"],
            60,
            f"{name} to answer",
            0.2,
            ignore=NOT_YET,
        )
    containers.start("balancer")
    answering = set()

    def reaches_all():
        answering.add(containers.ask_who("balancer"))
        return len(answering) == len(workers)

    eventually(reaches_all, 60, "port 53 to reach all edges", 0.1, ignore=NOT_YET)
    assert containers.ask("balancer", "www.example.com") == ["192.0.2.7"]
    check_that_views_follow_the_real_address(containers, data_dir, ["balancer", workers[0]])
    check_that_the_cluster_decides_who_may_ask(containers, data_dir, ["balancer", "voter-1"])
    moving = workers[0]
    eventually(lambda: containers.find_illness(moving) == "", 30, "its health check", 0.5)
    address = containers.move(moving)
    eventually(lambda: f" {address}:" in members(data_dir), 30, "its new address", 0.5)
    assert ctl(data_dir, "ADD: new.example.com 60 A 192.0.2.8")
    eventually(
        lambda: containers.ask(moving, "new.example.com") == ["192.0.2.8"], 20, ignore=NOT_YET
    )
    assert list((tmp_path / "volumes" / "edge-token").iterdir()) == [
        tmp_path / "volumes" / "edge-token" / "join"
    ]


@pytest.mark.soak
@pytest.mark.parametrize(("names", "volume"), [(["paris", "rome", "witness"], "sites")])
def test_two_sites_and_a_witness_form_a_cluster(cleanup, tmp_path, names, volume):
    containers = Containers(read_project(FILE), names, tmp_path, cleanup)
    for name in names:
        containers.start(name)
    data_dir = tmp_path / "volumes" / volume / "node-rome"
    eventually(lambda: ctl(data_dir, "STATUS"), 60, "a healthy voter", 0.5)
    assert ctl(data_dir, "ADD: www.example.com 60 A 192.0.2.7")
    for name in names[:2]:
        eventually(
            lambda name=name: containers.ask(name, "www.example.com") == ["192.0.2.7"],
            30,
            f"{name} to answer",
            0.2,
            ignore=NOT_YET,
        )
    check_that_the_cluster_decides_who_may_ask(containers, data_dir, names[:2])
