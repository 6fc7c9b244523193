"""A closed connection frees its memory without the help of the garbage collector."""

import gc
import socket
import ssl
import time
from contextlib import suppress

import pytest
from aioquic import tls as quic_tls
from aioquic.quic import events
from twisted.internet.testing import MemoryReactorClock, StringTransport

from dns_node.diagnostics.metrics import Counters
from dns_node.transports import http3, https, quic, tls
from dns_node.transports.answering import Answering
from dns_node.transports.certificate import Certificate
from dns_node.transports.connection_limits import ConnectionLimits
from dns_node.transports.quic_port import QuicPort
from tests.transports.quic_client import QuicClient
from tests.transports.secure_client import trusting
from tests.worlds import WORLD


@pytest.fixture(scope="module")
def data_path():
    """Run each test once: no query is answered."""


@pytest.fixture(autouse=True)
def no_collection():
    gc.disable()
    yield
    gc.enable()


def count(kind):
    return sum(type(each) is kind for each in gc.get_objects())


def report(_text, error):
    raise error


def make_server(module, path):
    """Return the factory of the transport in *module*, and the certificate at *path*."""
    answering, reactor = Answering(Counters(), report, clock=WORLD.clock), MemoryReactorClock()
    reactor.seconds = time.monotonic  # QUIC paces its packets.
    limits = ConnectionLimits(answering.block, answering.counters)
    certificate = Certificate([module.Connections.kind], report)
    certificate.refresh([str(path)])
    return module.Connections(answering, reactor, limits), certificate


class TcpTransport(StringTransport):
    def setTcpNoDelay(self, _is_on):  # noqa: N802
        """Do nothing."""


@pytest.mark.parametrize("module", [tls, https])
def test_a_closed_tls_connection_frees_its_session(module, certificate):
    hello = ssl.MemoryBIO()
    client = trusting(certificate).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1")
    with suppress(ssl.SSLWantReadError):
        client.do_handshake()
    factory = tls.TlsFactory(*make_server(module, certificate))
    before = count(ssl.SSLObject)
    connection, transport = factory.buildProtocol(None), TcpTransport()
    connection.makeConnection(transport)
    connection.dataReceived(hello.read())
    assert count(ssl.SSLObject) == before + 1
    transport.unregisterProducer()  # A real transport does this when it closes.
    connection.connectionLost()
    del connection
    assert count(ssl.SSLObject) == before


@pytest.mark.parametrize(("module", "alpn"), [(quic, "doq"), (http3, "h3")])
def test_a_closed_quic_connection_frees_its_session(module, alpn, certificate):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as udp:
        udp.bind(("127.0.0.1", 0))
        port = QuicPort(udp, *make_server(module, certificate), WORLD.rng)
        with QuicClient(port.local[1], alpn=alpn) as client:
            before = count(quic_tls.Context)
            client.until(lambda: port.doRead() or client.seen(events.HandshakeCompleted))
            assert count(quic_tls.Context) == before + 1
        port.connectionLost(None)
        assert count(quic_tls.Context) == before
