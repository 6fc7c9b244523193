"""Zone transfers from one node: over TCP and TLS, refused to strangers, and under attack."""

import socket
import subprocess
from collections.abc import Iterator

import dns.exception
import dns.message
import dns.query
import dns.rcode
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

ZONE = "example.com."
ATTACKERS = 300
RECORDS = 3000


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node that lets 127.0.0.1 copy example.com, which does not fit into socket buffers."""
    folder = tmp_path_factory.mktemp("node")
    (tls_port,) = free_ports(1)
    large = "".join(f"t{number} TXT {'x' * 250}\n" for number in range(RECORDS))
    (folder / "zone").write_text(f"$ORIGIN {ZONE}\n$TTL 60\n@ SOA ns h 1 1 1 1 1\n@ NS ns\n{large}")
    rules = ["allow transfer on example.com from 127.0.0.1"]
    cluster = Cluster(
        folder / "cluster", 1,
        settings={"transfers": {"rules": rules}},
        node_settings={0: {"tls_loc": f"127.0.0.1:{tls_port}"}},
    )  # fmt: skip
    try:
        cluster.start(0, zones=[folder / "zone"])
        cluster.wait_ready(0)
        eventually(lambda: has_zone(cluster.ports[0]), 30, "a transfer", 0.3)
        yield cluster
    finally:
        cluster.stop()


def has_zone(port: int) -> bool:
    """Say whether the node at *port* lets 127.0.0.1 copy the zone by now."""
    try:
        return any(dns.query.xfr("127.0.0.1", ZONE, port=port, timeout=10))
    except dns.exception.DNSException, OSError:
        return False


def kdig(port: int, *options: str) -> str:
    """Return what kdig prints of an AXFR."""
    command = ["kdig", "@127.0.0.1", "-p", str(port), *options, ZONE, "AXFR", "+noall", "+answer"]
    return subprocess.run(command, capture_output=True, text=True, timeout=30).stdout


@pytest.mark.needs("kdig")
def test_a_transfer_over_tls_is_the_same(node: Cluster) -> None:
    tls_port = int(str(node.config["nodes"]["0"]["tls_loc"]).rpartition(":")[2])
    plain = kdig(node.ports[0])
    assert plain.count(" TXT") + plain.count("\tTXT") == RECORDS
    assert kdig(tls_port, "+tls") == plain


def test_what_is_not_allowed_or_not_possible_is_said(node: Cluster) -> None:
    query = dns.message.make_query(ZONE, "AXFR")
    reply = dns.query.udp(query, "127.0.0.1", 10, node.ports[0])
    assert reply.rcode() == dns.rcode.FORMERR
    reply = dns.query.tcp(query, "127.0.0.1", 10, node.ports[0], source="127.0.0.2")
    assert reply.rcode() == dns.rcode.REFUSED and not reply.answer


@pytest.mark.needs("kdig")
def test_clients_that_ask_and_read_nothing_stop_neither_answers_nor_transfers(
    node: Cluster,
) -> None:
    query = dns.message.make_query(ZONE, "AXFR").to_wire()
    attackers = []
    for _ in range(ATTACKERS):
        client = socket.socket()
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.connect(("127.0.0.1", node.ports[0]))
        client.sendall(len(query).to_bytes(2, "big") + query)
        attackers.append(client)
    for _ in range(20):
        assert node.ask(0, ZONE, "SOA", timeout_s=3.0).answer
    for client in attackers:
        client.close()
    eventually(lambda: "TXT" in kdig(node.ports[0]), 30, "a transfer", 0.3)
