"""The TLS layer between a client's TCP connection and the DNS or HTTP protocol on top (RFC 7858,
RFC 8446)."""

import os
import ssl
from contextlib import suppress
from typing import Any, Final

import msgspec
from twisted.internet.interfaces import IHalfCloseableProtocol
from twisted.internet.protocol import Factory, Protocol
from zope.interface import implementer

from dns_node.diagnostics.metrics import INDEX
from dns_node.transports.answering import Answering
from dns_node.transports.certificate import Certificate
from dns_node.transports.sending import write_now
from dns_node.transports.server_name import HELLO_OCTETS_MAX, join_records, parse_server_name
from dns_node.transports.socket_set import SocketSet
from dns_node.transports.tcp import TcpConnection, TcpFactory
from dns_node.wire.transport import TLS

RECORD_OCTETS_MAX: Final = 16_384
"""Maximum plaintext size of a TLS record (RFC 8446 section 5.1)."""

READ_OCTETS_MAX: Final = 65_536
"""Maximum size of one read from a socket."""

_QUERIES: Final = INDEX["queries_tls"]
_HANDSHAKES: Final = INDEX["tls_handshakes"]
_RESUMED: Final = INDEX["tls_resumed"]
_FAILED: Final = INDEX["tls_failed"]


@implementer(IHalfCloseableProtocol)
class TlsConnection(Protocol):
    """The TLS layer of a client connection: a protocol toward the socket, and a transport toward
    the protocol *inner*.

    The limits and idle timeout of *inner* apply from the start, so an unfinished handshake counts
    as a connection without a query. *inner* also reads the PROXY header, which precedes the
    handshake, and may accept a connection without TLS.

    After the handshake, the connection moves from the reactor to *sockets*, and is served in
    batches with other connections; see `TlsFactory`.
    """

    transport: Any

    def __init__(
        self,
        inner: Any,
        context: ssl.SSLContext,
        answering: Answering,
        sockets: SocketSet[TlsConnection],
    ):
        self._inner, self._context = inner, context
        self._answering, self._counters = answering, answering.counters
        self._received, self._to_send = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls: Any = None  # Created on the first data, as it takes 50 KiB.
        self._head: bytes | None = b""
        self._hello = b""
        """The first octets of the handshake, until it is done."""
        self._is_open = self._is_over = self._is_unencrypted = False
        self._sockets = sockets
        self._descriptor = -1
        """The descriptor of the socket while it is in `_sockets`."""
        self._plaintext = b""
        """The decrypted data that *inner* has not received yet."""
        self._has_close_notify = self._has_failed = False
        self._is_corked = False
        """Whether small writes wait for `flush`."""

    # For the socket

    def connectionMade(self) -> None:  # noqa: N802
        """Attach the *inner* protocol once TCP is connected, before the TLS handshake."""
        self._inner.makeConnection(self)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Process *data* from the client: an optional PROXY header, the TLS handshake, and then the
        application data for *inner*."""
        if self._head is not None:
            data = self._pass_header(data)
        if self._is_over or not data:
            return
        if self._tls is None and (self._is_unencrypted or self._inner.accept_unencrypted(data)):
            self._is_open = self._is_unencrypted = True
            self._inner.dataReceived(data)
            return
        if self._tls is None:
            self._tls = self._context.wrap_bio(self._received, self._to_send, server_side=True)
        self._received.write(data)
        if not self._is_open:
            self._hello += data[: HELLO_OCTETS_MAX - len(self._hello)]
            self._handshake()
        if self._is_open:
            self.decrypt()
        self.deliver()
        self.flush()

    def readConnectionLost(self) -> None:  # noqa: N802
        """Pass the client's half-close on to *inner*, or abort if the handshake is incomplete."""
        if self._is_open:
            self._end_reading()
        else:
            self.transport.abortConnection()

    def writeConnectionLost(self) -> None:  # noqa: N802
        """Tell *inner* that nothing more can be sent to the client."""
        self._inner.writeConnectionLost()

    def connectionLost(self, reason: Any = None) -> None:  # noqa: N802
        """Stop processing data, and tell *inner* that the connection has closed."""
        self._is_over = True
        self._leave_set()
        # A reference cycle would keep OpenSSL's buffers until the next full garbage collection.
        inner, self._inner = self._inner, Protocol()
        inner.connectionLost(reason)

    def _pass_header(self, data: bytes) -> bytes:
        """Have *inner* read a PROXY header, if there is one; return what follows."""
        assert self._head is not None, "the beginning has not been read"
        data = self._head + data
        size_octets = self._inner.take_header(data)
        if size_octets is None:
            self._head = data
            return b""
        self._head = None
        return data[size_octets:]

    def _handshake(self) -> None:
        """Go on with the handshake, and open the connection when it is done."""
        try:
            self._tls.do_handshake()
        except ssl.SSLWantReadError:
            return
        except ssl.SSLError:
            self._counters.add(_FAILED)
            self._has_failed = True
            return
        self._is_open = True
        self._inner.take_server_name(parse_server_name(join_records(self._hello)))
        self._hello = b""
        self._counters.add(_HANDSHAKES)
        if self._tls.session_reused:
            self._counters.add(_RESUMED)
        self.resumeProducing()

    # The steps of a batch

    def receive(self) -> None:
        """Read once from the socket."""
        try:
            data = os.read(self._descriptor, READ_OCTETS_MAX)
        except BlockingIOError:
            return
        except OSError:
            self.abortConnection()
            return
        if data:
            self._received.write(data)
        else:
            self._leave_set()
            self.transport.resumeProducing()  # The reactor reads again, and finds the end.

    def decrypt(self) -> None:
        """Decrypt the complete records that were received."""
        parts = []
        try:
            while self._received.pending:  # Each read returns all the plaintext of a record.
                if not (part := self._tls.read(RECORD_OCTETS_MAX)):
                    raise ssl.SSLZeroReturnError
                parts.append(part)
        except ssl.SSLWantReadError:
            pass  # a part of a record
        except ssl.SSLZeroReturnError:
            self._has_close_notify = True
        except ssl.SSLError:
            self._has_failed = True
            self._is_open = False  # so that nothing is written any more
        self._plaintext = b"".join(parts)

    def deliver(self) -> None:
        """Pass the decrypted data to *inner*. Its replies wait for `flush`."""
        plaintext, self._plaintext = self._plaintext, b""
        if self._has_failed:
            self.flush()  # the alert says why
            self._end_reading()
            self.transport.loseConnection()
            return
        if plaintext:
            self._is_corked = True
            self._inner.dataReceived(plaintext)
        if self._has_close_notify:
            self._end_reading()

    def flush(self) -> None:
        """Send the encrypted records."""
        self._is_corked = False
        if octets := self._to_send.read():
            write_now(self.transport, octets)

    def _leave_set(self) -> None:
        if self._descriptor >= 0:
            self._sockets.remove(self._descriptor)
            self._descriptor = -1

    def _end_reading(self) -> None:
        if not self._is_over:
            self._is_over = True
            if self._descriptor >= 0:
                self._leave_set()
                self.transport.resumeProducing()  # The reactor notices if the client goes away.
            self._inner.readConnectionLost()

    # For the inner protocol

    @property
    def is_weak(self) -> bool:
        """Whether the connection lacks what a zone transfer requires: TLS 1.3 and the ALPN ``dot``
        (RFC 9103 sections 7.1 and 7.2)."""
        tls = self._tls
        return tls.version() == "TLSv1.2" or tls.selected_alpn_protocol() not in TLS.alpn

    def write(self, octets: bytes) -> None:
        """Send *octets*."""
        if octets:
            self.writeSequence([octets])

    def writeSequence(self, parts: list[bytes]) -> None:  # noqa: N802
        """Send each of *parts* in a separate TLS record, because some HTTP/2 clients (dnsperf) see
        only one response per record."""
        if self._is_unencrypted and parts:
            write_now(self.transport, b"".join(parts))
        elif self._is_open and parts:
            try:
                for part in parts:
                    self._tls.write(part)
            except ssl.SSLError:
                # If this raised, a deferred reply would stay pending, and the connection open.
                self._is_open = False
                self.abortConnection()
                return
            # Large replies leave at once, so that a slow client pauses *inner* in time.
            if self._to_send.pending > RECORD_OCTETS_MAX:
                self.flush()
            elif not self._is_corked:
                self._is_corked = True
                self._answering.after_resolved(self.flush)

    def pauseProducing(self) -> None:  # noqa: N802
        """Stop reading from the client."""
        self._leave_set()
        self.transport.pauseProducing()

    def resumeProducing(self) -> None:  # noqa: N802
        """Read from the client."""
        if self._is_over or self._is_unencrypted or not self._is_open:
            self.transport.resumeProducing()
        elif self._descriptor < 0:
            self.transport.pauseProducing()
            self._sockets.add(self.transport.fileno(), self)
            self._descriptor = self.transport.fileno()

    def abortConnection(self) -> None:  # noqa: N802
        """Close at once."""
        self._is_over = True
        self._leave_set()
        self.transport.abortConnection()

    def loseConnection(self) -> None:  # noqa: N802
        """Send close_notify, and close once everything is sent."""
        self._is_over = True
        self._leave_set()
        if self._is_open and not self._is_unencrypted:
            with suppress(ssl.SSLError):  # the client need not answer
                self._tls.unwrap()
            self.flush()
        self.transport.loseConnection()

    def __getattr__(self, name: str) -> Any:
        if name not in _DELEGATED:
            raise AttributeError(name)
        return getattr(self.transport, name)


_DELEGATED: Final = {
    "dataBuffer", "getHost", "getPeer", "producerPaused", "registerProducer", "unregisterProducer",
    "getHandle", "setTcpNoDelay",
}  # fmt: skip
"""The attributes that are delegated to the TCP transport. Others are not, since they could send
data unencrypted."""

_STEPS: Final = (
    TlsConnection.receive,
    TlsConnection.decrypt,
    TlsConnection.deliver,
    TlsConnection.flush,
)


class TlsFactory(Factory):
    """Wraps the protocols of the factory *inner* in TLS, using *certificate*."""

    noisy = False

    def __init__(self, inner: TcpFactory, certificate: Certificate):
        self._inner, self._certificate = inner, certificate
        self._sockets: SocketSet[TlsConnection] = SocketSet(inner.clock, self._serve)

    def buildProtocol(self, addr: Any) -> TlsConnection:  # noqa: N802
        """Build the inner protocol for a new connection, and return it wrapped in TLS."""
        inner, context = self._inner.buildProtocol(addr), self._certificate[self._inner.kind.name]
        return TlsConnection(inner, context, self._inner.answering, self._sockets)

    def _serve(self, connections: list[TlsConnection]) -> None:
        """Take each step for all *connections* before the next. The kernel, OpenSSL and the query
        path would otherwise evict each other from the processor's caches for every query."""
        for step in _STEPS:
            for connection in connections:
                try:
                    step(connection)
                except Exception as error:  # The reactor would stop reading all the others.
                    self._inner.answering.report("a TLS connection failed", error)
                    connection.abortConnection()


class _DnsOverTls(TcpConnection):
    """A DNS over TLS connection. It behaves like TCP, but also counts its queries as encrypted, and
    tells the transfer code whether its TLS parameters are too weak for a zone transfer."""

    def _relay(self, query: bytes) -> None:
        self._client = msgspec.structs.replace(self._client, is_weak_tls=self.transport.is_weak)
        super()._relay(query)

    def _answer_batch(self, began_s: float) -> tuple[int, bool]:
        done, is_batch_full = super()._answer_batch(began_s)
        self.factory.answering.counters.add(_QUERIES, done)
        return done, is_batch_full


class Connections(TcpFactory):
    """Factory for DNS over TLS connections (RFC 7858). They run on top of the TLS layer."""

    protocol = _DnsOverTls
    kind = TLS
