"""Where a node listens: several addresses, wildcards, IPv6."""

import socket

import dns.message
import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import NOT_YET, values
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]


def ask(host: str, port: int, tcp: bool = False) -> list[str]:
    """Return the address of example.com. The connected socket takes replies from *host* only."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with world().new_socket(family, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM) as link:
        link.settimeout(2)
        link.connect((host, port))
        link.sendall(dns.message.make_query("example.com", "A").to_wire(prepend_length=tcp))
        return values(dns.message.from_wire(link.recv(4096)[2 if tcp else 0 :]))


def test_on_a_wildcard_address_replies_leave_from_the_address_that_was_asked(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1)
    cluster.config["nodes"]["0"]["query_loc"] = f"0.0.0.0:{cluster.ports[0]}"
    cluster.write_config()
    cluster.start_all()
    for host in ("127.0.0.1", "127.0.0.2", "127.1.2.3"):
        for tcp in (False, True):
            assert ask(host, cluster.ports[0], tcp) == ["1.2.3.4"], (host, tcp)


@pytest.mark.needs("ipv6")
def test_a_list_of_addresses_of_both_families(cluster_of: ClusterOf) -> None:
    cluster = cluster_of(nodes=1)
    port = cluster.ports[0]
    cluster.config["nodes"]["0"]["query_loc"] = [f"127.0.0.1:{port}", f"[::1]:{port}"]
    cluster.write_config()
    cluster.start_all()
    for host in ("127.0.0.1", "::1"):
        for tcp in (False, True):
            eventually(lambda h=host, t=tcp: ask(h, port, t) == ["1.2.3.4"], 5, ignore=NOT_YET)


def test_nodes_find_each_other_by_name_and_listen_elsewhere(cluster_of: ClusterOf) -> None:
    cluster = cluster_of(nodes=2)
    for n, port in cluster.raft_ports.items():
        cluster.config["nodes"][str(n)]["raft_loc"] = f"localhost:{port}"
        cluster.variables[n] = {"DNS_NODE_RAFT_LISTEN": f"0.0.0.0:{port}"}
    cluster.write_config()
    cluster.start_all()
    assert f"localhost:{cluster.raft_ports[0]}" in cluster.done(1, "MEMBERS").out
    cluster.done(1, "ADD", "by-name.example.com", "A", "192.0.2.8", "wait=all")
    for n in cluster.ports:
        assert cluster.values(n, "by-name.example.com") == ["192.0.2.8"]
