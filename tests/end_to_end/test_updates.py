"""Dynamic updates (RFC 2136) in a cluster."""

import signal
import socket
from collections.abc import Iterator

import dns.exception
import dns.message
import dns.rcode
import dns.tsig
import dns.tsigkeyring
import dns.update
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated

ZONE = """$TTL 300
@ SOA ns1 h 1 3600 600 86400 300
@ NS ns1
@ NS ns2
@ MX 10 mail
ns1 A 192.0.2.1
ns2 A 192.0.2.2
ns3 A 192.0.2.2
ns4 A 192.0.2.2
mail A 192.0.2.3
www CNAME mail
b A 192.0.2.4
b A 192.0.2.5
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes with a zone, and the key of an account that may change it."""
    place = f"127.0.0.1:{free_ports(1)[0]}"
    cluster = Cluster(tmp_path_factory.mktemp("updates"), node_settings={0: {"metrics_loc": place}})
    try:
        cluster.start_all()
        path = cluster.folder / "u.example.zone"
        path.write_text(ZONE)
        cluster.done(0, "LOAD", str(path))
        words = ("ACCOUNT", "ddns", "tsig", "allow update, apex, transfer")
        clause, option, *_ = cluster.done_with_keys(0, *words).lines
        (cluster.folder / "ddns.key").write_text(clause)
        (cluster.folder / "ddns.knot").write_text(option)
        for n in cluster.ports:
            eventually(
                lambda n=n: send(cluster, n, "ready", "A") == "NOERROR",
                30, "the keys", 0.2, (dns.exception.DNSException,),
            )  # fmt: skip
        yield cluster
    finally:
        cluster.stop()


def keys(cluster: Cluster) -> dict[dns.name.Name, dns.tsig.Key]:
    """The key of the account."""
    secret = (cluster.folder / "ddns.key").read_text().split('secret "')[1].split('"')[0]
    return dns.tsigkeyring.from_text({"ddns": ("hmac-sha256", secret)})  # type: ignore[no-any-return]


def send(cluster: Cluster, n: int, name: str, rrtype: str, zone: str = "u.example") -> str:
    """Send node *n* an update that removes an RRset; return the rcode."""
    update = dns.update.UpdateMessage(zone, keyring=keys(cluster))
    update.delete(name, rrtype)
    return ask(cluster, n, update)


def ask(cluster: Cluster, n: int, update: dns.message.Message) -> str:
    """Return the rcode of node *n*."""
    reply = dns_client.exchange(cluster.ports[n], update, tcp=True, timeout_s=20)
    return dns.rcode.to_text(reply.rcode())


def test_the_same_octets_again_change_nothing_more(cluster: Cluster) -> None:
    wire = claim(cluster, "once").to_wire()
    replies = [exchange(cluster, n, wire)[3] & 15 for n in (0, 0, 1, 2)]
    assert replies == [0, 0, 0, 0]  # Not YXDOMAIN: each is told the first outcome.
    assert cluster.done(0, "HISTORY", "u.example").out.count("+ once.u.example.") == 1


def claim(cluster: Cluster, name: str) -> dns.message.Message:
    """Return an update that adds *name* if that is not in use."""
    update = dns.update.UpdateMessage("u.example", keyring=keys(cluster))
    update.absent(name)
    update.add(name, 60, "A", "192.0.2.20")
    return update


def connect_and_send(cluster: Cluster, wire: bytes) -> socket.socket:
    """Send *wire* to node 0 on a new TCP connection."""
    link = world().new_socket(socket.AF_INET, socket.SOCK_STREAM)
    link.settimeout(40)
    link.connect(("127.0.0.1", cluster.ports[0]))
    link.sendall(len(wire).to_bytes(2) + wire)
    return link


def rcode_over_tcp(cluster: Cluster, wire: bytes) -> int:
    with connect_and_send(cluster, wire) as link:
        return link.recv(4096)[5] & 15


def test_the_same_octets_after_a_reply_over_tcp_are_a_new_update(cluster: Cluster) -> None:
    wire = claim(cluster, "twice").to_wire()
    assert rcode_over_tcp(cluster, wire) == dns.rcode.NOERROR
    for pause_s in (0, 20):
        world().clock.sleep(pause_s)
        assert rcode_over_tcp(cluster, wire) == dns.rcode.YXDOMAIN


def test_a_client_that_has_closed_its_connection_before_the_reply_may_retry(
    cluster: Cluster,
) -> None:
    wire = claim(cluster, "impatient").to_wire()
    connect_and_send(cluster, wire).close()
    cluster.wait_answer(0, "impatient.u.example", "A", ["192.0.2.20"])
    world().clock.sleep(2)
    assert rcode_over_tcp(cluster, wire) == dns.rcode.NOERROR


def set_address(cluster: Cluster, name: str, address: str) -> bytes:
    """Return an update that gives *name* the *address*."""
    update = dns.update.UpdateMessage("u.example", keyring=keys(cluster))
    update.replace(name, 60, "A", address)
    return update.to_wire()


def stall(cluster: Cluster, n: int) -> None:
    """Give the node process of node *n* no processor time for a moment."""
    for process in simulation().processes(cluster.machines[n]):
        if "processes.node" in process.module:
            process.stalled_until_s = simulation().now_s + 0.3


def send_together(cluster: Cluster, n: int, *wires: bytes) -> list[int]:
    """Send *wires* to node *n* without waiting in between; return the rcodes."""
    with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.settimeout(40)
        for wire in wires:
            udp.sendto(wire, ("127.0.0.1", cluster.ports[n]))
        return [udp.recv(4096)[3] & 15 for _ in wires]


def test_a_retry_before_the_reply_does_not_undo_a_later_update(cluster: Cluster) -> None:
    first, second = (set_address(cluster, "waiting", f"192.0.2.{n}") for n in (1, 2))
    leader = int(cluster.status(0)["leader"])
    follower = (leader + 1) % 3
    assert send(cluster, follower, "ready", "A") == "NOERROR"
    stall(cluster, leader)
    assert send_together(cluster, follower, first, second, first) == [0, 0, 0]
    assert cluster.values(leader, "waiting.u.example") == ["192.0.2.2"]


def test_who_has_no_right_is_refused_and_told_why(cluster: Cluster) -> None:
    clause = cluster.done(0, "ACCOUNT", "acme", "tsig", "certificates", "u.example").lines[0]
    secret = clause.split('secret "')[1].split('"')[0]
    keyring = dns.tsigkeyring.from_text({"acme": ("hmac-sha256", secret)})

    def change(owner: str, rrtype: str, text: str) -> str:
        update = dns.update.UpdateMessage("u.example", keyring=keyring)
        update.use_edns(0)
        update.add(owner, 60, rrtype, text)
        return ask(cluster, 2, update)

    eventually(
        lambda: change("_acme-challenge", "TXT", "x") == "NOERROR",
        20, "the key is known", 0.2, (dns.exception.DNSException,),
    )  # fmt: skip
    assert change("www2", "A", "192.0.2.1") == "REFUSED"
    assert change("_acme-challenge", "A", "192.0.2.1") == "REFUSED"
    unsigned = dns.update.UpdateMessage("u.example")
    unsigned.delete("b")
    assert ask(cluster, 0, unsigned) == "REFUSED"
    assert len(cluster.values(0, "b.u.example")) == 2


def test_wrong_signatures_are_answered_as_the_rfc_says(cluster: Cluster) -> None:
    def error_of(keyring: object, offset_s: float = 0.0) -> object:
        update = dns.update.UpdateMessage("u.example", keyring=keyring)
        update.delete("b")
        wire = _signed(update, offset_s)
        reply = exchange(cluster, 0, wire)
        message = dns.message.from_wire(reply, keyring=False, ignore_trailing=True)
        assert message.rcode() == dns.rcode.NOTAUTH
        assert message.tsig is not None
        return dns.rcode.to_text(message.tsig[0].error, True)

    name = dns.name.from_text("ddns")
    wrong = {name: dns.tsig.Key(name, b"wrong" * 8, dns.tsig.HMAC_SHA256)}
    assert error_of(dns.tsigkeyring.from_text({"nobody": "c2VjcmV0c2VjcmV0"})) == "BADKEY"
    assert error_of(wrong) == "BADSIG"
    assert error_of(keys(cluster), -4000) == "BADTIME"
    assert len(cluster.values(0, "b.u.example")) == 2


def _signed(update: dns.message.Message, ahead_s: float) -> bytes:
    world().clock.ahead_s = ahead_s
    wire = update.to_wire()
    world().clock.ahead_s = 0.0
    return wire


def exchange(cluster: Cluster, n: int, wire: bytes) -> bytes:
    """Send node *n* the octets *wire* as they are; return the reply."""
    with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.settimeout(40)
        udp.connect(("127.0.0.1", cluster.ports[n]))
        udp.send(wire)
        return udp.recv(4096)


def test_updates_go_on_while_the_leader_is_killed(cluster: Cluster) -> None:
    leader = int(cluster.status(0)["leader"])
    follower = (leader + 1) % 3
    cluster.kill(leader, signal.SIGKILL)
    update = dns.update.UpdateMessage("u.example", keyring=keys(cluster))
    update.add("after", 60, "A", "192.0.2.30")
    wire = update.to_wire()

    eventually(
        lambda: exchange(cluster, follower, wire)[3] & 15 == 0,
        60, "the update, sent again while there is no leader", 0.2,
    )  # fmt: skip
    assert cluster.values(follower, "after.u.example") == ["192.0.2.30"]
    cluster.restart(leader)
    cluster.wait_answer(leader, "after.u.example", "A", ["192.0.2.30"])


def test_what_clients_ask_for_is_counted(cluster: Cluster) -> None:
    def counted() -> str:
        port = cluster.config["nodes"]["0"]["metrics_loc"].partition(":")[2]
        return fetch(int(port), "/metrics")[1].decode()

    assert send(cluster, 0, "counted", "A") == "NOERROR"
    series = 'dns_node_exchange_requests_total{kind="updates"}'
    eventually(lambda: series in counted(), 20, "the count", 0.3)
