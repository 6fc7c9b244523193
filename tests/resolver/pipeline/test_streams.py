"""Connections to servers: one that stops answering is replaced, a slow or an idle one is kept."""

import contextlib
import ssl

import dns.message
import pytest
from twisted.internet.address import IPv4Address
from twisted.internet.testing import MemoryReactorClock, StringTransport

from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.streams import (
    FIRST_SILENT_S,
    IDLE_S,
    NEAR_MISSES_MAX,
    REPLIES_MAX,
    SILENT_MIN_S,
    TLS_IDLE_S,
    Streams,
)
from dns_node.transports.framing import frame, take_message
from dns_node.wire.transport import TCP, TLS
from tests.resolver.pipeline.certificates import write_certificate

SERVER = Server("192.0.2.1")


class Peer:
    """The server's end of one connection."""

    def __init__(self, factory):
        self.protocol = factory.buildProtocol(IPv4Address("TCP", SERVER.address, SERVER.port))
        self.transport = StringTransport()
        self.protocol.makeConnection(self.transport)

    def replies(self):
        """Return the framed replies to the queries that have arrived since the last call."""
        buffer, made = bytearray(self.transport.value()), b""
        self.transport.clear()
        while (query := take_message(buffer)) is not None:
            made += frame(dns.message.make_response(dns.message.from_wire(query)).to_wire())
        return made

    def answer(self):
        self.protocol.dataReceived(self.replies())


class Client:
    def __init__(self):
        self.clock = MemoryReactorClock()
        self.streams = Streams(self.clock)
        self.peers, self.answered, self.failed = [], [], []
        self._number = 0

    def ask(self, *, transport=TCP):
        self._number += 1
        query = dns.message.make_query("www.example.", "A", id=self._number).to_wire()
        return self.streams.send(
            SERVER, transport, query, 3, self.answered.append, self.failed.append
        )

    def accept(self):
        """Accept the connections that were begun; return the newest."""
        self.peers += [Peer(each[2]) for each in self.clock.tcpClients[len(self.peers) :]]
        return self.peers[-1]

    def warm_up(self):
        self.ask()
        (peer := self.accept()).answer()
        self.answered.clear()
        return peer


@pytest.fixture()
def client():
    return Client()


@pytest.mark.parametrize("octets", [0, 1, 10], ids=["nothing", "half a length", "half a reply"])
def test_the_queries_of_a_dead_connection_are_answered_over_one_new_connection(client, octets):
    dead = client.warm_up()
    for _ in range(50):
        client.ask()
    dead.protocol.dataReceived(dead.replies()[:octets])
    client.clock.advance(SILENT_MIN_S)
    client.accept().answer()
    assert len(client.answered) == 50 and not client.failed
    assert len(client.peers) == 2 and len(client.streams) == 1 and dead.transport.disconnected


def test_steady_queries_that_are_given_up_early_do_not_keep_a_dead_connection(client):
    dead = client.warm_up()
    for _ in range(12):
        inquiry = client.ask()
        client.clock.advance(SILENT_MIN_S / 10)
        client.streams.forget(inquiry)
    assert client.accept() is not dead and dead.transport.disconnected


@pytest.mark.parametrize("is_accepted", [False, True])
@pytest.mark.parametrize("transport", [TCP, TLS], ids=["tcp", "tls"])
def test_connections_that_never_answer_do_not_keep_new_ones_out(client, is_accepted, transport):
    for number in range(1, 9):
        client.ask(transport=transport)
        assert len(client.clock.tcpClients) == number
        if is_accepted:
            client.accept()
        client.clock.advance(FIRST_SILENT_S)


def test_the_reply_of_a_slow_server_counts_once_and_its_connection_is_used_again(client):
    slow = client.warm_up()
    client.ask()
    client.clock.advance(1.7)
    slow.answer()
    assert len(client.answered) == 1 and len(client.streams) == 1
    client.ask()
    client.clock.advance(1.7)
    slow.answer()
    assert len(client.answered) == 2 and len(client.clock.tcpClients) == 2


def test_one_unanswered_query_among_answered_ones_replaces_no_connection(client):
    peer = client.warm_up()
    client.ask()
    peer.replies()
    for _ in range(10):
        client.clock.advance(SILENT_MIN_S / 2)
        client.ask()
        peer.answer()
    assert len(client.clock.tcpClients) == 1


def test_late_replies_do_not_end_a_connection(client):
    peer = client.warm_up()
    for _ in range(2 * NEAR_MISSES_MAX):
        client.streams.forget(client.ask())
    client.ask()
    peer.answer()
    assert len(client.answered) == 1 and not client.failed


def test_all_queries_of_a_closed_connection_are_sent_again(client):
    peer = client.warm_up()
    for _ in range(50):
        client.ask()
    peer.protocol.connectionLost(ConnectionResetError())
    client.accept().answer()
    assert len(client.answered) == 50 and not client.failed


def test_connections_that_have_had_their_share_of_queries_make_room(client):
    for _ in range(5 * REPLIES_MAX):
        client.ask()
        client.accept().answer()
    assert len(client.answered) == 5 * REPLIES_MAX


def test_an_idle_tls_connection_is_kept_for_longer(client, tmp_path):
    write_certificate(path := tmp_path / "both.pem", "dns.example")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(path)
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    server = context.wrap_bio(incoming, outgoing, server_side=True)
    client.ask(transport=TLS)
    peer = client.accept()
    for _ in range(3):
        client.clock.advance(0)
        incoming.write(peer.transport.value())
        peer.transport.clear()
        with contextlib.suppress(ssl.SSLWantReadError):
            query = dns.message.from_wire(server.read()[2:])
            server.write(frame(dns.message.make_response(query).to_wire()))
        if outgoing.pending:
            peer.protocol.dataReceived(outgoing.read())
    client.clock.advance(TLS_IDLE_S - 1)
    assert client.answered and len(client.streams) == 1
    client.clock.advance(1)
    assert not len(client.streams)


def test_an_idle_tcp_connection_is_closed_soon(client):
    client.warm_up()
    client.clock.advance(IDLE_S)
    assert not len(client.streams)
