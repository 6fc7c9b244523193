"""Connections to servers: one that stops answering is replaced, a slow or an idle one is kept."""

import contextlib
import ssl

import dns.message
import pytest
from twisted.internet.address import IPv4Address
from twisted.internet.testing import MemoryReactorClock, StringTransport

from dns_node.resolver.question import Fault, Server, UrlServer
from dns_node.resolver.upstreams.faults import OverloadError, classify
from dns_node.resolver.upstreams.streams import (
    BACKLOG_MAX,
    FIRST_SILENT_S,
    HANDSHAKES_S,
    IDLE_S,
    NEAR_MISSES_MAX,
    REPLIES_MAX,
    SERIAL_CONNECTIONS_MAX,
    SILENT_MIN_S,
    TLS_IDLE_S,
    Streams,
)
from dns_node.transports.framing import frame, take_message
from dns_node.wire.transport import HTTPS, TCP, TLS
from tests.resolver.pipeline.certificates import write_certificate
from tests.worlds import WORLD

SERVER = Server("192.0.2.1")
NAME = "dns.example"
DOH_SERVER = UrlServer("192.0.2.1", 443, NAME, url=f"https://{NAME}/", scheme="https", path="/")


def reply_to(query):
    return dns.message.make_response(dns.message.from_wire(query)).to_wire()


class Peer:
    """The server's end of one connection."""

    def __init__(self, factory, clock):
        self.clock = clock
        self.protocol = factory.buildProtocol(IPv4Address("TCP", SERVER.address, SERVER.port))
        self.transport = StringTransport()
        self.protocol.makeConnection(self.transport)

    def read(self):
        """Return the octets that have arrived since the last call."""
        self.clock.advance(0)
        octets = self.transport.value()
        self.transport.clear()
        return octets

    def write(self, octets):
        self.protocol.dataReceived(octets)

    def replies(self):
        """Return the framed replies to the queries that have arrived since the last call."""
        buffer, made = bytearray(self.read()), b""
        while (query := take_message(buffer)) is not None:
            made += frame(reply_to(query))
        return made

    def answer(self):
        self.write(self.replies())


class TlsPeer(Peer):
    """The server's end of a connection with TLS, after the handshake."""

    def __init__(self, factory, clock, context):
        super().__init__(factory, clock)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_side=True)
        self.read()

    def read(self):
        """Return the plaintext of the next record."""
        self.incoming.write(super().read())
        plaintext = b""
        with contextlib.suppress(ssl.SSLError):
            plaintext = self.tls.read(16_384)
        self.write(b"")
        return plaintext

    def write(self, octets):
        if octets:
            self.tls.write(octets)
        while part := self.outgoing.read(50):
            super().write(part)

    def answer_http(self, fields=b""):
        if request := self.read():
            body = reply_to(request.partition(b"\r\n\r\n")[2])
            head = b"HTTP/1.1 200 OK\r\nContent-Type: application/dns-message\r\n" + fields
            self.write(head + b"Content-Length: %d\r\n\r\n" % len(body) + body)


class Client:
    def __init__(self):
        self.clock = MemoryReactorClock()
        self.streams = Streams(self.clock, WORLD.clock.monotonic)
        self.peers, self.answered, self.failed = [], [], []
        self._number = 0

    def ask(self, *, transport=TCP, server=SERVER):
        self._number += 1
        query = dns.message.make_query("www.example.", "A", id=self._number).to_wire()
        return self.streams.send(
            server, transport, query, 3, self.answered.append, self.failed.append
        )

    def ask_https(self, count):
        return [self.ask(transport=HTTPS, server=DOH_SERVER) for _ in range(count)]

    def accept(self, context=None):
        """Accept the connections that were begun, with TLS if there is a *context*; return the
        newest."""
        while len(self.peers) < len(self.clock.tcpClients):
            given = self.clock.tcpClients[len(self.peers)][2], self.clock
            self.peers.append(TlsPeer(*given, context) if context else Peer(*given))
        return self.peers[-1]

    def warm_up(self):
        self.ask()
        (peer := self.accept()).answer()
        self.answered.clear()
        return peer


@pytest.fixture()
def client():
    return Client()


@pytest.fixture()
def context(tmp_path, monkeypatch):
    """The TLS settings of a server without HTTP/2 that has a trusted certificate for NAME."""
    write_certificate(path := tmp_path / "both.pem", NAME)
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    made.load_cert_chain(path)
    return made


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


def test_the_queries_of_one_iteration_share_a_tls_record(client, context):
    for _ in range(2):
        for _ in range(20):
            client.ask(transport=TLS)
        client.accept(context).answer()
    assert len(client.answered) == 40 and len(client.peers) == 1


@pytest.mark.parametrize("name", ["other.example", f"www.{NAME}", "192.0.2.1"])
def test_a_server_with_a_certificate_for_another_name_gets_no_query(client, context, name):
    client.ask(transport=TLS, server=Server("192.0.2.1", 853, name))
    assert not client.accept(context).read()
    assert [classify(error)[0] for error in client.failed] == [Fault.BAD_CERTIFICATE]


def test_the_faults_of_tls_are_told_apart(client, context):
    context.verify_mode = ssl.CERT_REQUIRED
    client.ask(transport=TLS)
    client.accept(context).read()
    client.ask(transport=TLS)
    client.accept().write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
    faults = [classify(error)[0] for error in client.failed]
    assert faults == [Fault.CLIENT_CERTIFICATE_REQUIRED, Fault.TLS_ERROR]


def test_a_query_is_sent_again_after_close_notify(client, context):
    client.ask(transport=TLS)
    (peer := client.accept(context)).answer()
    client.ask(transport=TLS)
    with contextlib.suppress(ssl.SSLWantReadError):
        peer.tls.unwrap()
    peer.write(b"")
    client.accept(context).answer()
    assert len(client.answered) == 2 and not client.failed


@pytest.mark.parametrize("fields", [b"", b"Connection: close\r\n"], ids=["kept open", "closed"])
def test_queries_over_http1_do_not_wait_for_a_slow_one(client, context, fields):
    client.ask_https(150)
    for round_trips in range(1, 6):
        client.accept(context)
        assert len(client.streams) <= SERIAL_CONNECTIONS_MAX
        for peer in client.peers[1:]:
            peer.answer_http(fields)
        assert len(client.answered) == min(149, round_trips * (SERIAL_CONNECTIONS_MAX - 1))
    assert len(set(client.answered)) == 149 and not client.failed


def test_a_query_over_http1_does_not_wait_for_a_cancelled_one(client, context):
    (cancelled,) = client.ask_https(1)
    client.accept(context).read()
    client.streams.forget(cancelled)
    client.ask_https(1)
    client.accept(context).answer_http()
    assert len(client.answered) == 1


def test_the_backlog_is_bounded_and_fails_at_shutdown(client, context):
    client.ask_https(SERIAL_CONNECTIONS_MAX)
    client.accept(context)
    backlog = client.ask_https(BACKLOG_MAX)
    with pytest.raises(OverloadError):
        client.ask_https(1)
    client.streams.forget(backlog[5])
    client.streams.close()
    assert len(client.failed) == SERIAL_CONNECTIONS_MAX + BACKLOG_MAX - 1
    assert not len(client.streams) and not client.clock.getDelayedCalls()


def test_an_idle_tls_connection_is_kept_for_longer(client, context):
    client.ask(transport=TLS)
    client.accept(context).answer()
    client.clock.advance(TLS_IDLE_S - 1)
    assert client.answered and len(client.streams) == 1
    client.clock.advance(1)
    assert not len(client.streams)


def test_an_idle_tcp_connection_is_closed_soon(client):
    client.warm_up()
    client.clock.advance(IDLE_S)
    assert not len(client.streams)


@pytest.mark.parametrize("rtt_s", [0.65, 1.3, 2.0])
@pytest.mark.parametrize("transport", [TLS, HTTPS], ids=["tls", "https"])
def test_slow_handshakes_outlast_the_query_that_began_them(client, context, transport, rtt_s):
    client.streams.forget(client.ask(transport=transport, server=DOH_SERVER))
    client.clock.advance(3 * rtt_s)
    peer = client.accept(context)
    for _ in range(3):
        client.ask(transport=transport, server=DOH_SERVER)
        client.clock.advance(rtt_s)
        (peer.answer if transport is TLS else peer.answer_http)()
    assert len(client.answered) == 3 and len(client.clock.tcpClients) == 1


def test_pipelined_replies_do_not_make_a_slow_line_seem_fast(client):
    for _ in range(3):
        client.ask()
        client.ask()
        peer = client.accept()
        client.clock.advance(1.5)
        peer.answer()
    assert len(client.answered) == 6 and len(client.clock.tcpClients) == 1


def test_a_connection_that_has_died_before_its_first_query_is_replaced(client):
    client.streams.forget(client.ask())
    client.accept()
    client.ask()
    client.clock.advance(FIRST_SILENT_S)
    client.accept().answer()
    assert len(client.answered) == 1 and len(client.peers) == 2


def test_a_handshake_that_never_ends_is_given_up(client):
    client.streams.forget(client.ask(transport=TLS))
    peer = client.accept()
    client.clock.advance(HANDSHAKES_S)
    assert not len(client.streams) and peer.transport.disconnected


def test_a_new_connection_rejects_a_certificate_that_is_no_longer_trusted(
    client, context, tmp_path
):
    client.ask_https(1)
    client.accept(context).answer_http(b"Connection: close\r\n")
    write_certificate(tmp_path / "both.pem", "other.example")
    client.ask_https(1)
    assert not client.accept(context).read() and len(client.answered) == 1
    assert [classify(error)[0] for error in client.failed] == [Fault.BAD_CERTIFICATE]
