"""One address stays up with the shipped files for keepalived and BIRD (docs/guides/failover.md)."""

import socket
import subprocess
import sys
import uuid
from contextlib import ExitStack, contextmanager

import dns.exception
import dns.message
import dns.query
import pytest

from dns_node.wire.health_probe import is_probe
from tests.end_to_end.cluster import ROOT, Cluster, environment
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream

pytestmark = [pytest.mark.long, pytest.mark.needs("root", "netns")]

FILES = ROOT / "deploy" / "failover"
OWN = "192.0.2.1", "192.0.2.2"
FLOATING, ANYCAST = "192.0.2.53", "198.51.100.53"


class Network:
    """Two machines, and a router with a switch, from which the queries come."""

    def __init__(self, stack, folder):
        self._stack, self.folder = stack, folder
        self.router, *self.machines = (stack.enter_context(Namespace()) for _ in range(3))
        self.router.run("ip", "link", "add", "name", "switch", "up", "type", "bridge")
        self.router.run("ip", "address", "add", "192.0.2.254/24", "dev", "switch")
        for n, machine in enumerate(self.machines):
            cable = f"link add name port{n} up master switch type veth peer name eth0 netns"
            self.router.run("ip", *cable.split(), str(machine.pid))
            machine.run("ip", "address", "add", f"{OWN[n]}/24", "dev", "eth0")
            machine.run("ip", "link", "set", "eth0", "up")

    def start_nodes(self, *query_locs, **settings):
        entries = {
            n: {"raft_loc": f"{OWN[n]}:4321", "query_loc": places}
            for n, places in enumerate(query_locs)
        }
        identity = {"identity": {"server_id": "node{id}"}}
        cluster = Cluster(
            self.folder, len(entries), settings=identity | settings, node_settings=entries
        )
        self._stack.callback(cluster.stop)
        for n in entries:
            cluster.wrapper = list(self.machines[n].prefix)
            cluster.start(n, zones=[])
        for n in entries:
            cluster.wait_ready(n)
        return cluster

    def start(self, namespace, *words):
        self._stack.enter_context(running([*namespace.prefix, *map(str, words)]))

    def start_upstream(self, machine):
        """Return a resolver that only *machine* can reach."""
        return self._stack.enter_context(machine.inside(Upstream))

    def resolves(self, address):
        query = dns.message.make_query(f"{uuid.uuid4()}.example", "A")
        try:
            return self.router.inside(lambda: dns.query.udp(query, address, timeout=0.5)).answer
        except OSError, dns.exception.Timeout:
            return []

    def who_answers(self, address):
        """Return the number of the node that answers at *address*, as text; '' if none does."""
        query = dns.message.make_query("id.server", "TXT", "CH")
        try:
            reply = self.router.inside(lambda: dns.query.udp(query, address, timeout=0.5))
        except OSError, dns.exception.Timeout:
            return ""
        return reply.answer[0][0].strings[0].decode().removeprefix("node")


@contextmanager
def running(words):
    with subprocess.Popen(words, env=environment(PYTHONPATH=str(ROOT))) as process:
        try:
            yield
        finally:
            process.terminate()


def health_command(cluster, n):
    return f"{sys.executable} -m dns_node health -c {cluster.config_file} -n {n}"


def is_healthy(network, cluster, n):
    words = [*network.machines[n].prefix, *health_command(cluster, n).split()]
    status = subprocess.run(words, env=environment(), check=False).returncode
    words = [*network.machines[n].prefix, FILES / "check-node", cluster.data_dir(n)]
    assert subprocess.run(words, check=False).returncode == status
    return status == 0


@pytest.fixture
def network(tmp_path):
    with ExitStack() as stack:
        yield Network(stack, tmp_path)


def test_a_node_waits_for_its_only_address_and_is_not_healthy_without_it(network):
    network.router.run("ip", "address", "add", f"{FLOATING}/24", "dev", "switch")
    cluster = network.start_nodes([f"{FLOATING}:53"])
    eventually(lambda: cluster.say(0, "STATUS").status == 1, 30, "an alarm")
    assert FLOATING in cluster.say(0, "STATUS").lines[0]
    assert not is_healthy(network, cluster, 0)
    network.router.run("ip", "address", "delete", f"{FLOATING}/24", "dev", "switch")
    network.machines[0].run("ip", "address", "add", f"{FLOATING}/24", "dev", "eth0")
    assert eventually(lambda: network.who_answers(FLOATING), 10, "an answer") == "0"
    assert is_healthy(network, cluster, 0)
    eventually(lambda: cluster.say(0, "STATUS").status == 0, 30, "the end of the alarm")


@pytest.mark.parametrize("host", ["0.0.0.0", "192.0.2.1", "::", "::1", "2001:db8::a:1"])
def test_the_check_sends_the_unlogged_probe_and_retries_after_servfail(tmp_path, host):
    (tmp_path / "lock").write_text(f"1\n{FLOATING} 53\n{host} 53\n")
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with Namespace() as machine:
        machine.run("ip", "address", "add", "192.0.2.1", "dev", "lo")
        machine.run("ip", "address", "add", "2001:db8::a:1", "dev", "lo", "nodad")
        # The kernel adds the route of an IPv6 address a moment later.
        routes = [*machine.prefix, "ip", "-6", "route", "show", "table", "local"]
        eventually(lambda: b"2001:db8::a:1" in subprocess.check_output(routes), 10, "the route")
        with machine.inside(lambda: socket.socket(family, socket.SOCK_DGRAM)) as server:
            server.bind((host, 53))
            server.settimeout(10)
            with subprocess.Popen([*machine.prefix, FILES / "check-node", tmp_path]) as check:
                for rcode in 2, 0:
                    query, peer = server.recvfrom(512)
                    assert is_probe(query, peer[0])
                    server.sendto(query[:2] + bytes([128, rcode]) + query[4:], peer)
            assert check.returncode == 0
            (tmp_path / "removed").touch()
            with subprocess.Popen([*machine.prefix, FILES / "check-node", tmp_path]) as check:
                assert check.wait(timeout=5) == 1, "a removed node is not even asked"


@pytest.mark.needs("keepalived")
def test_keepalived_moves_the_address_when_resolving_a_node_or_a_machine_fails(network):
    upstreams = [network.start_upstream(machine) for machine in network.machines]
    servers = [f"127.0.0.1:{each.port}" for each in upstreams]
    cluster = network.start_nodes(
        *([f"{FLOATING}:53", f"{own}:53"] for own in OWN),
        access={"recursion": ["192.0.2.0/24"]},
        recursion={"mode": "forwarding", "upstreams": servers, "validation": False},
    )
    # While its file exists, the check of a machine fails, and counts its runs there.
    failures = [network.folder / f"failures{n}" for n in range(2)]
    for n, machine in enumerate(network.machines):
        text = (FILES / "keepalived.conf").read_text()
        text = text.replace("/var/lib/dns-node/node-0", str(cluster.data_dir(n)))
        shipped = "/usr/share/dns-node/failover/check-node"
        check = network.folder / f"check{n}"
        check.write_text(
            f"#!/bin/sh\n[ -e {failures[n]} ] || exec {FILES}/check-node $1\n"
            f"printf x >>{failures[n]}\nexit 1\n"
        )
        text = text.replace(shipped, f"/bin/sh {check}")
        file = network.folder / f"keepalived{n}.conf"
        file.write_text(text.replace("script_user dns-node", "script_user root"))
        pids = f"--pid={file}.pid", f"--vrrp_pid={file}.vrrp"
        network.start(machine, "keepalived", "--dont-fork", "-lGP", "-f", file, *pids)
    first = int(eventually(lambda: network.who_answers(FLOATING), 60, "the address"))
    other = 1 - first
    eventually(lambda: cluster.say(other, "STATUS").status == 0, 30, "a healthy standby node")
    upstreams[first].rcode = 2
    eventually(lambda: network.resolves(FLOATING), 60, "the address to move to a working resolver")
    assert network.who_answers(FLOATING) == str(other) and is_healthy(network, cluster, first)
    first, other = other, first
    upstreams[first].rcode = 2
    marks = [cluster.data_dir(n) / "not-resolving" for n in (first, other)]
    eventually(lambda: not network.resolves(FLOATING) and marks[0].exists(), 60, "both to fail")
    assert network.who_answers(FLOATING) and marks[1].exists()
    cluster.down(first)
    eventually(lambda: network.who_answers(FLOATING) == str(other), 60, "the address to move")
    for upstream in upstreams:
        upstream.rcode = 0
    cluster.wrapper = list(network.machines[first].prefix)
    cluster.restart(first)
    eventually(lambda: not any(mark.exists() for mark in marks), 60, "both to resolve again")
    network.router.run("ip", "link", "set", f"port{other}", "nomaster")
    eventually(lambda: network.who_answers(FLOATING) == str(first), 60, "the address to return")
    network.router.run("ip", "link", "set", f"port{other}", "master", "switch")
    for file in failures:
        file.touch()
    eventually(lambda: all(len(file.read_text()) > 2 for file in failures), 60, "failed checks")
    eventually(lambda: network.who_answers(FLOATING), 20, "one machine to keep the address")


@pytest.mark.needs("bird")
def test_bird_announces_the_address_only_while_the_node_answers(network):
    cluster = network.start_nodes([f"{OWN[0]}:53", f"{ANYCAST}:53"])
    router_conf = network.folder / "router.conf"
    router_conf.write_text("""
        router id 192.0.2.254;
        protocol device {}
        protocol kernel { ipv4 { export all; }; }
        protocol bgp {
            local as 64496;
            neighbor 192.0.2.1 as 64512;
            connect delay time 1;
            ipv4 { import all; export none; };
        }
    """)
    machine = network.machines[0]
    for namespace, file in (network.router, router_conf), (machine, FILES / "bird.conf"):
        network.start(namespace, "bird", "-f", "-c", file, "-s", network.folder / file.stem)
    health = health_command(cluster, 0).split()
    network.start(machine, FILES / "hold-address", f"{ANYCAST}/32", *health)
    eventually(lambda: network.who_answers(ANYCAST), 60, "an answer at the anycast address")
    cluster.down(0)
    routes = [*network.router.prefix, "ip", "route", "show", ANYCAST]
    eventually(lambda: not subprocess.check_output(routes), 60, "the route to be withdrawn")
