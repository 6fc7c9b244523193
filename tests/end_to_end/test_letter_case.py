"""Printers that are announced by DNS-SD (RFC 6763) reach their clients as they were typed."""

import subprocess

import dns.exception
import dns.message
import dns.query
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.secondaries import KEY, TSIG, BindSecondary
from tests.end_to_end.waiting import eventually

ZONE = "example.com."
SERVICE = f"_ipp._tcp.{ZONE}"
FILE = r"""$ORIGIN example.com.
$TTL 60
@ SOA ns hostmaster 1 3600 600 86400 60
@ NS ns
ns A 192.0.2.1
_ipp._tcp PTR Office\ Printer._ipp._tcp
Office\ Printer._ipp._tcp SRV 0 0 631 HP-LaserJet
HP-LaserJet A 192.0.2.9
"""
OFFICE, LAB, DESK = (
    f"{name}.{SERVICE}" for name in (r"Office\032Printer", r"Lab\032EPSON", r"Anna's\032Desk")
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node that got one printer from a file, one on its console, and one by nsupdate."""
    folder = tmp_path_factory.mktemp("node")
    (folder / "zone").write_text(FILE)
    cluster = Cluster(folder / "cluster", 1)
    try:
        cluster.start(0, zones=[folder / "zone"])
        cluster.wait_ready(0)
        eventually(lambda: cluster.values(0, SERVICE, "PTR"), 30)
        cluster.done(0, "ADD:", SERVICE, "PTR", LAB)
        cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", TSIG, "allow", "transfer,", "update")
        algorithm, secret = TSIG.split(":")
        command = ["nsupdate", "-y", f"{algorithm}:{KEY}:{secret}"]
        script = (
            f"server 127.0.0.1 {cluster.ports[0]}\nzone {ZONE}\n"
            f"add {SERVICE} 60 PTR {DESK}\nadd {DESK} 60 TXT note=Upstairs\nsend\n"
        ).encode()
        eventually(lambda: not subprocess.run(command, input=script).returncode, 30, "update", 0.5)
        yield cluster
    finally:
        cluster.stop()


def browse(port, name=SERVICE, rrtype="PTR"):
    reply = dns.query.udp(dns.message.make_query(name, rrtype), "127.0.0.1", 5, port)
    return {record.to_text() for rrset in reply.answer for record in rrset}


def check_printers(port):
    assert browse(port) == {OFFICE, LAB, DESK}
    assert browse(port, OFFICE.lower(), "SRV") == {f"0 0 631 HP-LaserJet.{ZONE}"}


@pytest.mark.needs("nsupdate")
def test_answers_and_exports_have_the_names_as_typed(node):
    check_printers(node.ports[0])
    owners = {line.split()[0] for line in node.done(0, "EXPORT", ZONE).lines}
    assert {r"Office\032Printer._ipp._tcp", r"Anna's\032Desk._ipp._tcp", "HP-LaserJet"} <= owners


@pytest.mark.needs("nsupdate")
def test_so_have_those_of_a_resolver_and_of_its_cache(node, cluster_of):
    route = {"suffix": ZONE, "servers": [f"127.0.0.1:{node.ports[0]}"], "kind": "stub"}
    upstream = {"mode": "forwarding", "upstreams": route["servers"], "fallback": False}
    recursion = {"routes": [route], "validation": False, **upstream}
    resolver = cluster_of(
        nodes=1, settings={"recursion": recursion, "access": {"recursion": ["127.0.0.1"]}}
    )
    resolver.start_all(zones=False)
    for _ in range(2):
        check_printers(resolver.ports[0])


@pytest.mark.long
@pytest.mark.needs("nsupdate", "named")
def test_so_have_those_of_a_secondary_server(node, tmp_path):
    server = BindSecondary(tmp_path / "bind", ZONE, [node.ports[0]])
    server.start()
    try:
        eventually(server.serial, 30, "a transfer")
        check_printers(server.port)
    finally:
        server.stop()
