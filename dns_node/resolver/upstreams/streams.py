"""Outgoing queries over TCP, TLS, HTTPS and QUIC, with connection reuse (RFC 7766).

Queries are pipelined, and replies may arrive in any order. The server may close a reused connection
at any moment; its unanswered queries are then retried once over a new connection.

A connection may also die unnoticed, as when a router gets a new address or drops its NAT entry. So
a connection on which a reply is overdue is marked *silent*: it accepts no new queries, and if it
has worked before, its queries are also sent over a new connection. The server may only be slow, so
the silent connection stays open while queries wait, and the first reply wins.
"""

import contextlib
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from OpenSSL import SSL
from twisted.internet.interfaces import IHandshakeListener, IOpenSSLClientConnectionCreator
from twisted.internet.protocol import ClientFactory, Protocol
from twisted.internet.ssl import optionsForClientTLS, platformTrust
from twisted.protocols.tls import TLSMemoryBIOFactory
from zope.interface import implementer

from dns_node.resolver.failure_causes import BAD_CERTIFICATE
from dns_node.resolver.question import Fault, Server, UrlServer
from dns_node.resolver.upstreams.faults import OverloadError, QueryError
from dns_node.resolver.upstreams.message import is_reply
from dns_node.transports.framing import frame, take_message
from dns_node.wire.transport import HTTPS, QUIC, TCP, UDP, Transport

if TYPE_CHECKING:
    from dns_node.resolver.upstreams.doq_client import DoqClient
    from dns_node.transports.doh_client import DohClient, Result

CONNECTIONS_MAX: Final = 256
"""Maximum number of outgoing connections per worker, including those still being opened."""

CONNECTIONS_PER_SERVER_MAX: Final = 4

INQUIRIES_MAX: Final = 100
"""Maximum number of outstanding queries per connection."""

REPLIES_MAX: Final = 1000
"""Number of replies after which a connection is retired."""

IDLE_S: Final = 5.0
"""Idle timeout for TCP connections (RFC 7766 section 6.2.3)."""

TLS_IDLE_S: Final = 60.0
"""Idle timeout for encrypted connections and for `tcp://` upstreams, which carry all queries to an
upstream (RFC 7858 section 3.4)."""

SILENT_MIN_S: Final = 1.0
SILENT_MAX_S: Final = 3.0
"""A connection is suspected to be dead when a reply takes twice as long as the previous one. That
timeout is clamped between `SILENT_MIN_S` and this value."""

FIRST_SILENT_S: Final = 2.0
"""Time allowed for the handshakes and the first reply before a connection is suspected dead."""

CONNECT_S: Final = 5.0
"""Connect timeout when queries are retried over a new connection."""

NEAR_MISSES_MAX: Final = 16
"""Number of unsolicited messages after which a connection is closed."""

ALPN_DOT: Final = b"dot"

OnReply = Callable[[bytes], None]
OnFailure = Callable[[Exception], None]
_Key = tuple[Server, Transport]


class StreamQuery:
    """An outstanding query over a connection. *is_retried* is set once it has been retried."""

    __slots__ = ("connections", "is_retried", "near_misses", "on_failure", "on_reply", "query")

    def __init__(self, query: bytes, on_reply: OnReply, on_failure: OnFailure):
        self.query = query
        self.on_reply = on_reply
        self.on_failure = on_failure
        self.near_misses = 0
        self.is_retried = False
        self.connections: list[_Connection] = []


class _Connection(Protocol):
    """An outgoing connection, open or still connecting; *waiting* holds its outstanding queries by
    message ID. This class speaks TCP and TLS; its subclasses speak the other transports."""

    transport: Any

    def __init__(self, streams: "Streams", key: _Key):
        self.streams = streams
        self.key = key
        self.waiting: dict[bytes, StreamQuery] = {}
        self.is_open = self.is_over = self.is_silent = False
        self.replies = 0
        self.connector: Any = None
        self._near_misses = 0
        self._abandoned: set[bytes] = set()
        """The IDs of cancelled queries, whose replies may still arrive."""
        self._buffer = bytearray()
        self._idle_timer: Any = None
        self._silence_timer: Any = None
        self._silent_after_s = FIRST_SILENT_S
        self._waiting_since_s = 0.0

    @property
    def has_capacity(self) -> bool:
        """Whether the connection accepts another query."""
        return not self._is_retired and len(self.waiting) < INQUIRIES_MAX

    @property
    def _is_retired(self) -> bool:
        return self.is_over or self.is_silent or self.replies + len(self._abandoned) >= REPLIES_MAX

    def put(self, inquiry: StreamQuery) -> None:
        """Send a query, or queue it until the connection is established."""
        inquiry.connections.append(self)
        self.waiting[inquiry.query[:2]] = inquiry
        self._idle_timer = _cancel(self._idle_timer)
        if self._silence_timer is None:
            self._expect_reply()
        if self.is_open:
            self._write([inquiry.query])

    def connect(self, timeout_s: float) -> None:
        """Begin to connect. Raises OSError if that is impossible."""
        server, transport = self.key
        clock = self.streams.clock
        factory: Any = _Factory(self)
        if transport.alpn:
            tls = self.streams.tls_to(server.tls_name, transport)
            factory = TLSMemoryBIOFactory(tls, True, factory, clock)
        connector = clock.connectTCP(server.address, server.port, factory, timeout_s)
        if not self.is_over:
            self.connector = connector

    def _write(self, queries: list[bytes]) -> None:
        self.transport.write(b"".join(map(frame, queries)))

    def _close(self) -> None:
        if self.is_open and self.is_silent:
            # An orderly close would wait until the server has taken what was written.
            self.transport.abortConnection()
        elif self.connector is not None:
            self.connector.disconnect()

    def abandon(self, inquiry: StreamQuery) -> None:
        """Cancel a query. The dead-connection timer keeps running, since a reply is still due."""
        inquiry.connections.remove(self)
        del self.waiting[inquiry.query[:2]]
        if self.is_open:
            self._abandoned.add(inquiry.query[:2])
        self._check_idle()

    def connectionMade(self) -> None:  # noqa: N802
        """Send the queued queries once TCP is connected; the TLS handshake may still be in
        progress."""
        self.is_open = True
        if self.is_over:
            self.transport.abortConnection()
            return
        if hasattr(self.transport, "setTcpNoDelay"):
            self.transport.setTcpNoDelay(True)
        self._write([one.query for one in self.waiting.values()])

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Buffer *data* from the server, and process each complete reply."""
        buffer = self._buffer
        buffer += data
        while not self.is_over and (octets := take_message(buffer)) is not None:
            self._take(octets)

    def connectionLost(self, reason: Any = None) -> None:  # noqa: N802
        """Retry or fail the outstanding queries after the connection has closed."""
        self.is_open = False
        self.fail(getattr(reason, "value", reason))

    def fail(self, reason: Exception) -> None:
        """Close the connection. Its outstanding queries are retried once if it had delivered
        replies before; otherwise they fail with *reason*."""
        if self.is_over:
            return
        self.is_over = True
        self._idle_timer = _cancel(self._idle_timer)
        self._silence_timer = _cancel(self._silence_timer)
        self.streams.discard(self)
        self._close()
        while self.waiting:  # A callback may cancel other queries.
            inquiry = self.waiting.pop(next(iter(self.waiting)))
            inquiry.connections.remove(self)
            self._send_again(inquiry)
            if not inquiry.connections:
                inquiry.on_failure(reason)

    def _send_again(self, inquiry: StreamQuery) -> None:
        if self.replies and not inquiry.is_retried:
            inquiry.is_retried = True
            self.streams.retry(self.key, inquiry)

    def _take(self, octets: bytes) -> None:
        message_id = octets[:2]
        inquiry = self.waiting.get(message_id)
        if inquiry is not None and is_reply(inquiry.query, octets):
            inquiry.connections.remove(self)
            del self.waiting[message_id]
            self._note_reply()
            self.streams.forget(inquiry)
            inquiry.on_reply(octets)
        elif message_id in self._abandoned:
            self._abandoned.remove(message_id)
            self._note_reply()
        else:
            self._near_misses += 1
            if inquiry is not None:
                inquiry.near_misses += 1
            if self._near_misses >= NEAR_MISSES_MAX:
                self.replies = 0  # Prevents retries with this server.
                self.fail(ConnectionError("too many messages that match no query"))

    def _end_request(self, query: bytes, result: bytes | Exception) -> None:
        """Handle the *result* of a *query* that had a request or stream of its own. Such queries
        are sent with the ID 0, and one can fail while the connection goes on."""
        if self.is_over:
            return
        if isinstance(result, bytes):
            if is_reply(query, reply := query[:2] + result[2:]):
                self._take(reply)
                return
            result = ConnectionError("the reply does not match the query")
        inquiry = self.waiting.get(query[:2])
        if inquiry is None or inquiry.query != query:
            self._abandoned.discard(query[:2])
            self._note_reply()
            return
        inquiry.connections.remove(self)
        del self.waiting[query[:2]]
        self._note_reply()
        if not inquiry.connections:
            inquiry.on_failure(result)

    def _note_reply(self) -> None:
        took_s = self.streams.clock.seconds() - self._waiting_since_s
        self._silent_after_s = min(max(2 * took_s, SILENT_MIN_S), SILENT_MAX_S)
        self.replies += 1
        self.is_silent = False
        self._silence_timer = _cancel(self._silence_timer)
        if self.waiting:
            self._expect_reply()
        self._check_idle()

    def _expect_reply(self) -> None:
        clock = self.streams.clock
        self._waiting_since_s = clock.seconds()
        self._silence_timer = clock.callLater(self._silent_after_s, self._on_silence)

    def _on_silence(self) -> None:
        self._silence_timer, self.is_silent = None, True
        for inquiry in list(self.waiting.values()):
            if self in inquiry.connections:
                self._send_again(inquiry)
        self._check_idle()

    def _check_idle(self) -> None:
        """If no query is outstanding, start the idle timer, or close the connection if it can't be
        reused."""
        if self.waiting or self.is_over:
            return
        if self._is_retired or not self.is_open:
            self.fail(ConnectionError("not needed any more"))
        elif self._idle_timer is None:
            server, transport = self.key
            is_kept = transport.alpn or server.transport_for(UDP) is TCP
            idle_s = TLS_IDLE_S if is_kept else IDLE_S
            self._idle_timer = self.streams.clock.callLater(
                idle_s, self.fail, ConnectionError("idle")
            )


@implementer(IHandshakeListener)
class _HttpsConnection(_Connection):
    """A connection for DNS over HTTPS. Queries wait until the handshake has chosen the version of
    HTTP."""

    def __init__(self, streams: "Streams", key: _Key):
        super().__init__(streams, key)
        self._http: DohClient | None = None
        self._unsent: list[bytes] = []

    def handshakeCompleted(self) -> None:  # noqa: N802
        """Send the queued queries."""
        from dns_node.transports.doh_client import make_client  # Slow to load, and rarely needed.

        server, _ = self.key
        assert isinstance(server, UrlServer)
        protocol = self.transport.negotiatedProtocol
        self._http = make_client(protocol, server.tls_name, server.port, server.path)
        self._write(self._unsent)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Process the responses in *data*, and send the requests that waited for them."""
        if self._http is None or self.is_over:
            return
        self._end_requests(self._http.receive(data))
        if self._http.error is not None:
            self.fail(QueryError(Fault.HTTP_ERROR, self._http.error))
        elif self._http.is_closed:
            self.fail(QueryError(Fault.CONNECTION_LOST, "the server closed the connection"))
        else:
            self._write([])

    def connectionLost(self, reason: Any = None) -> None:  # noqa: N802
        """Process a response that ends with the connection, as those without a length do."""
        self.is_open = False
        if self._http is not None:
            self._end_requests(self._http.receive(b""))
        super().connectionLost(reason)

    def _end_requests(self, results: "list[Result]") -> None:
        for query, result in results:
            if isinstance(result, str):
                self._end_request(query, QueryError(Fault.HTTP_ERROR, result))
            else:
                self._end_request(query, result)

    def _write(self, queries: list[bytes]) -> None:
        if self._http is None:
            self._unsent += queries
        elif not self.is_over:
            self.transport.write(self._http.send(queries))


class _QuicConnection(_Connection):
    """A connection for DNS over QUIC."""

    _quic: "DoqClient"

    def connect(self, timeout_s: float) -> None:
        """Begin the handshake; queries can be sent at once. Raises OSError if the server can't be
        reached."""
        from dns_node.resolver.upstreams.doq_client import DoqClient  # Slow to load.

        self._quic = DoqClient(self.streams.clock, self.key[0], self._end_request, self.fail)
        self.is_open = True

    def _write(self, queries: list[bytes]) -> None:
        for query in queries:
            self._quic.send(query)

    def _close(self) -> None:
        self._quic.close()


_CONNECTIONS: Final = {HTTPS: _HttpsConnection, QUIC: _QuicConnection}


def _cancel(timer: Any) -> Any:
    """Cancel *timer* if it is running; return None, to be stored in its place."""
    if timer is not None and timer.active():
        timer.cancel()
    return None


class _Factory(ClientFactory):
    noisy = False

    def __init__(self, connection: _Connection):
        self._connection = connection

    def buildProtocol(self, addr: object) -> _Connection:  # noqa: N802
        return self._connection

    def clientConnectionFailed(self, connector: object, reason: Any) -> None:  # noqa: N802
        self._connection.connector = None
        self._connection.fail(reason.value)


@implementer(IOpenSSLClientConnectionCreator)
class _Opportunistic:
    """Opportunistic TLS, which encrypts without authenticating the server (RFC 8310 section 5)."""

    def __init__(self) -> None:
        self._context = SSL.Context(SSL.TLS_CLIENT_METHOD)
        self._context.set_min_proto_version(SSL.TLS1_2_VERSION)
        self._context.set_alpn_protos([ALPN_DOT])

    def clientConnectionForTLS(self, tlsProtocol: object) -> SSL.Connection:  # noqa: N802, N803
        return SSL.Connection(self._context, None)


class Streams:
    """One worker's pool of outgoing connections. *clock* is the reactor."""

    def __init__(self, clock: Any):
        self.clock = clock
        self._by_server: dict[_Key, list[_Connection]] = {}
        self._number = 0
        self._opportunistic: _Opportunistic | None = None

    def __len__(self) -> int:
        """Return the number of connections."""
        return self._number

    def send(
        self,
        server: Server,
        transport: Transport,
        query: bytes,
        timeout_s: float,
        on_reply: OnReply,
        on_failure: OnFailure,
    ) -> StreamQuery:
        """Send *query* to *server* over *transport*.  One of the two callbacks is called later,
        unless the query is forgotten.

        Raises OSError if no connection can be opened.
        """
        inquiry = StreamQuery(query, on_reply, on_failure)
        self._find((server, transport), query[:2], timeout_s).put(inquiry)
        return inquiry

    def forget(self, inquiry: StreamQuery) -> None:
        """Cancel *inquiry* on all connections that carry it."""
        for connection in list(inquiry.connections):
            connection.abandon(inquiry)

    def retry(self, key: _Key, inquiry: StreamQuery) -> None:
        """Retry a query over a new connection, if the limits allow one. Existing connections to the
        server are avoided because they may be dead too."""
        with contextlib.suppress(OSError):
            self._find(key, inquiry.query[:2], CONNECT_S, needs_new=True).put(inquiry)

    def discard(self, connection: _Connection) -> None:
        """Remove a closed *connection* from the pool."""
        connections = self._by_server.get(connection.key, [])
        if connection in connections:
            connections.remove(connection)
            self._number -= 1
        if not connections:
            self._by_server.pop(connection.key, None)

    def close(self) -> None:
        """Close all connections and fail their outstanding queries."""
        for connections in list(self._by_server.values()):
            for connection in list(connections):
                connection.replies = 0
                connection.fail(ConnectionError("the worker is shutting down"))

    def _find(
        self, key: _Key, message_id: bytes, timeout_s: float, *, needs_new: bool = False
    ) -> _Connection:
        # The newest connection is the least likely to be dead.
        for connection in reversed(self._by_server.get(key, ())):
            is_fit = connection.has_capacity and not (needs_new and connection.replies)
            if is_fit and message_id not in connection.waiting:
                return connection
        return self._open(key, timeout_s)

    def _open(self, key: _Key, timeout_s: float) -> _Connection:
        # Silent connections must not keep new ones out; they end with their last query.
        in_use = sum(not each.is_silent for each in self._by_server.get(key, ()))
        if in_use >= CONNECTIONS_PER_SERVER_MAX or self._number >= CONNECTIONS_MAX:
            raise OverloadError("too many connections to servers")
        connection = _CONNECTIONS.get(key[1], _Connection)(self, key)
        connection.connect(timeout_s)
        if not connection.is_over:
            self._by_server.setdefault(key, []).append(connection)
            self._number += 1
        return connection

    def tls_to(self, name: str, transport: Transport) -> Any:
        """Return the TLS options for a server whose certificate must be valid for *name*; with '',
        any certificate is accepted. Raises OSError if no certificate can have that name."""
        if name:
            trust = platformTrust()  # type: ignore[no-untyped-call]
            protocols = [each.encode() for each in transport.alpn]
            try:
                return optionsForClientTLS(name, trustRoot=trust, acceptableProtocols=protocols)
            except ValueError:
                why = f"{BAD_CERTIFICATE}: no certificate can be valid for {name}"
                raise QueryError(Fault.BAD_CERTIFICATE, why) from None
        if self._opportunistic is None:
            self._opportunistic = _Opportunistic()
        return self._opportunistic
