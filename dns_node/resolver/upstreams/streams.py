"""Outgoing queries over TCP, TLS, HTTPS and QUIC, with connection reuse (RFC 7766).

Queries are pipelined, and replies may arrive in any order. The server may close a reused connection
at any moment; its unanswered queries are then retried once over a new connection.

A connection may also die unnoticed, as when a router gets a new address or drops its NAT entry. So
a connection on which a reply is overdue is marked *silent*: it accepts no new queries, and if it
has worked before, its queries are also sent over a new connection. The server may only be slow, so
the silent connection stays open while queries wait, and the first reply wins.

On a slow line, the handshakes may take longer than any query waits. So they go on without queries,
and each of their steps counts as a sign of life.

HTTP/1.1 is *serial*: a connection carries one query at a time. A server that offers nothing else
gets more connections, and further queries wait in a backlog for the first one that becomes free.
"""

import contextlib
from collections.abc import Callable
from typing import Any, Final

from twisted.internet.protocol import ClientFactory, Protocol

from dns_node.config.budget import client_connections_max
from dns_node.config.list_passwords import find_mark
from dns_node.resolver.question import Fault, Server, UrlServer
from dns_node.resolver.upstreams.faults import OverloadError, QueryError
from dns_node.resolver.upstreams.message import is_reply
from dns_node.resolver.upstreams.tls_client import TlsClient, shared_context
from dns_node.transports.framing import frame, take_message
from dns_node.transports.sending import acknowledge_now, write_now
from dns_node.wire.transport import HTTPS, QUIC, TCP, TLS, UDP, Transport
lazy from dns_node.resolver.upstreams.doq_client import DoqClient
lazy from dns_node.transports.doh_client import DohClient, Result, make_client

CONNECTIONS_MAX: Final = 256
"""Maximum number of outgoing connections per worker, including those still being opened."""

CONNECTIONS_PER_SERVER_MAX: Final = 4

SERIAL_CONNECTIONS_MAX: Final = 32
"""Maximum number of connections to a server that offers only HTTP/1.1."""

BACKLOG_MAX: Final = 400
"""Maximum number of queries that wait for a connection to such a server."""

INQUIRIES_MAX: Final = 100
"""Maximum number of outstanding queries per connection."""

REPLIES_MAX: Final = 1000
"""Number of replies after which a connection is retired."""

TLS_REPLIES_MAX: Final = 50_000
"""The same limit for DNS over TLS, where a handshake costs as much as hundreds of queries."""

ABANDONED_MAX: Final = 1000
"""Number of cancelled queries without a reply after which a connection is retired."""

IDLE_S: Final = 5.0
"""Idle timeout for TCP connections (RFC 7766 section 6.2.3)."""

TLS_IDLE_S: Final = 60.0
"""Idle timeout for encrypted connections and for `tcp://` upstreams, which carry all queries to an
upstream (RFC 7858 section 3.4)."""

SILENT_MIN_S: Final = 1.0
SILENT_MAX_S: Final = 3.0
"""A connection is suspected to be dead when a reply takes twice as long as the recent ones. That
timeout is clamped between `SILENT_MIN_S` and this value."""

FIRST_SILENT_S: Final = 2.0
"""The lower bound of that timeout for each handshake and for the first reply."""

CONNECT_S: Final = 5.0
"""Shortest connect timeout."""

HANDSHAKES_S: Final = 10.0
"""Time for which the handshakes go on while no query waits for them."""

ACK_DELAY_S: Final = 0.003
"""Longest delay of an ACK while more replies are due; see `acknowledge_now`."""

NEAR_MISSES_MAX: Final = 16
"""Number of unsolicited messages after which a connection is closed."""

_TOO_MANY: Final = "too many connections to servers"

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
        self.connections: list[_Connection | _Pool] = []
        """The connections that carry the query, and the pool while it is in the backlog."""

    def redirect(self, on_reply: OnReply, on_failure: OnFailure) -> None:
        """Pass the result to the callbacks of a new owner."""
        self.on_reply, self.on_failure = on_reply, on_failure


class Batch:
    """Defers calls until the current event has been handled, so that many queries share a write and
    many replies are processed together. This is much cheaper than another reactor iteration."""

    def __init__(self, clock: Any):
        self._clock = clock
        self._calls: list[Callable[[], None]] | None = None

    def defer(self, call: Callable[[], None]) -> None:
        """Make *call* at the end of `run` or, outside of that, in the next reactor iteration."""
        if self._calls is None:
            self._clock.callLater(0, self.run, call)
        else:
            self._calls.append(call)

    def run(self, handler: Callable[..., None], *arguments: object) -> None:
        """Call *handler*, and then the deferred calls."""
        calls = self._calls = []
        try:
            handler(*arguments)
            while calls:
                calls.pop(0)()
        finally:
            self._calls = None
            for call in calls:  # Left over after an exception.
                self.defer(call)


class _Timer:
    """A timer that is cheap to stop and start for each query: the reactor's call is only postponed,
    and does nothing if the timer is not running by then."""

    def __init__(self, clock: Any, on_expiry: Callable[[], None]):
        self._clock, self._on_expiry = clock, on_expiry
        self._call: Any = None
        self.is_running = False
        """Set this to False to stop the timer."""

    def start(self, delay_s: float) -> None:
        """Expire after *delay_s*, instead of at any time that was set before."""
        self.is_running = True
        if self._call is None:
            self._call = self._clock.callLater(delay_s, self._expire)
        else:
            self._call.reset(delay_s)

    def cancel(self) -> None:
        """Stop the timer and remove its call from the reactor."""
        if self._call is not None:
            self._call.cancel()
        self._call, self.is_running = None, False

    def _expire(self) -> None:
        was_running, self._call, self.is_running = self.is_running, None, False
        if was_running:
            self._on_expiry()


class _Connection(Protocol):
    """An outgoing connection, open or still connecting; *waiting* holds its outstanding queries by
    message ID. This class speaks TCP and TLS; its subclasses speak the other transports."""

    transport: Any

    def __init__(self, pool: _Pool):
        self.pool, self.streams, self.key = pool, pool.streams, pool.key
        self.waiting: dict[bytes, StreamQuery] = {}
        self.is_open = self.is_over = self.is_silent = False
        self.is_reused = False
        """Whether the connection has delivered a reply or has been idle. Only then may a new one
        do better, so that queries are retried."""
        self._replies = 0
        self.connector: Any = None
        server, transport = self.key
        self._replies_max = TLS_REPLIES_MAX if transport is TLS else REPLIES_MAX
        self._idle_s = TLS_IDLE_S if transport.alpn or server.transport_for(UDP) is TCP else IDLE_S
        self._tls: TlsClient | None = None
        self._is_ready = False
        """Whether the handshakes are done, so that queries can be written."""
        self._near_misses = 0
        self._abandoned: set[bytes] = set()
        """The IDs of cancelled queries, whose replies may still arrive."""
        self._unsent: list[bytes] = []
        self._buffer = bytearray()
        self._idle_timer = _Timer(self.streams.clock, lambda: self.fail(ConnectionError("idle")))
        self._silence_timer = _Timer(self.streams.clock, self._on_silence)
        self._ack_timer = _Timer(self.streams.clock, self._acknowledge)
        self._is_ack_due = False
        self._silent_after_s = FIRST_SILENT_S
        self._waiting_since_s = 0.0
        self._longest_wait_s = 0.0
        """The longest wait since the connection was idle. The last wait would not do, because
        pipelined replies follow each other closely however long the round trip is."""

    def has_capacity(self) -> bool:
        """Return whether the connection accepts another query."""
        return len(self.waiting) < INQUIRIES_MAX and not self._is_retired()

    def _is_retired(self) -> bool:
        is_used_up = self._replies >= self._replies_max or len(self._abandoned) >= ABANDONED_MAX
        return is_used_up or self.is_over or self.is_silent

    def put(self, inquiry: StreamQuery) -> None:
        """Send a query together with the others of this batch, or as soon as the
        connection is established."""
        inquiry.connections.append(self)
        self.waiting[inquiry.query[:2]] = inquiry
        self._idle_timer.is_running = False
        if not self._silence_timer.is_running:
            self._waiting_since_s = self.streams.clock.seconds()
            self._silence_timer.start(self._silent_after_s)
            self._longest_wait_s = 0.0
        if self._is_ready:
            if not self._unsent:
                self.streams.batch.defer(self._flush)
            self._unsent.append(inquiry.query)

    def connect(self, timeout_s: float) -> None:
        """Begin to connect. Raises OSError if that is impossible."""
        server, transport = self.key
        if transport.alpn:
            context = shared_context(
                transport,
                is_authenticated=bool(server.tls_name),
                ignores_dates=self.streams.ignores_dates,
            )
            self._tls = TlsClient(context, server.tls_name)
        clock = self.streams.clock
        connector = clock.connectTCP(server.address, server.port, _Factory(self), timeout_s)
        if not self.is_over:
            self.connector = connector

    def _on_ready(self) -> None:
        """Send the queries that have waited for the handshakes."""
        self._is_ready = True
        self.is_reused = not self.waiting
        self._note_progress(FIRST_SILENT_S)
        self._write([one.query for one in self.waiting.values()])

    def _flush(self) -> None:
        queries, self._unsent = self._unsent, []
        if not self.is_over:
            self._write(queries)

    def _write(self, queries: list[bytes]) -> None:
        self._send_octets(b"".join(map(frame, queries)))

    def _send_octets(self, octets: bytes) -> None:
        if octets:
            self._ack_timer.is_running = self._is_ack_due = False
            write_now(self.transport, octets if self._tls is None else self._tls.encrypt(octets))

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
        if self._is_ready:
            self._abandoned.add(inquiry.query[:2])
        self._check_idle()

    def connectionMade(self) -> None:  # noqa: N802
        """Begin the TLS handshake, or without TLS send the queued queries."""
        self.is_open = True
        if self.is_over:
            self.transport.abortConnection()
            return
        if hasattr(self.transport, "setTcpNoDelay"):
            self.transport.setTcpNoDelay(True)
        if self._tls is None:
            self._on_ready()
        else:
            self._note_progress(FIRST_SILENT_S)
            self.dataReceived(b"")

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Process *data* from the server."""
        self.streams.batch.run(self._receive, data)
        if self.waiting and self._is_ack_due and not self._ack_timer.is_running:
            self._ack_timer.start(ACK_DELAY_S)

    def _receive(self, data: bytes) -> None:
        if self._tls is None:
            self._read(data)
        elif not self.is_over:
            self._decrypt(self._tls, data)
        self._is_ack_due = True

    def _acknowledge(self) -> None:
        if self.waiting:
            acknowledge_now(self.transport)

    def _decrypt(self, tls: TlsClient, octets: bytes) -> None:
        plaintext, to_send = tls.receive(octets)
        if to_send:
            write_now(self.transport, to_send)
        if not self._is_ready and tls.is_established:
            self._on_ready()
        if plaintext:
            self._read(plaintext)
        if tls.end is not None:
            self.connectionLost(tls.end)

    def _read(self, data: bytes) -> None:
        """Buffer the plaintext *data*, and process each complete reply."""
        buffer = self._buffer
        buffer += data
        while buffer and not self.is_over and (octets := take_message(buffer)) is not None:
            self._take(octets)

    def connectionLost(self, reason: Any = None) -> None:  # noqa: N802
        """Retry or fail the outstanding queries after the connection has closed."""
        self.is_open = False
        self.fail(getattr(reason, "value", reason))

    def fail(self, reason: Exception) -> None:
        """Close the connection. Its outstanding queries are retried once if it `is_reused`;
        otherwise they fail with *reason*."""
        if self.is_over:
            return
        self.is_over = True
        self._idle_timer.cancel()
        self._silence_timer.cancel()
        self._ack_timer.cancel()
        self.pool.discard(self)
        self._close()
        while self.waiting:  # A callback may cancel other queries.
            inquiry = self.waiting.pop(next(iter(self.waiting)))
            inquiry.connections.remove(self)
            self._send_again(inquiry)
            if not inquiry.connections:
                inquiry.on_failure(reason)
        self.pool.send_backlog()
        self.streams.discard_if_empty(self.pool)

    def _send_again(self, inquiry: StreamQuery) -> None:
        if self.is_reused and not inquiry.is_retried:
            inquiry.is_retried = True
            self.streams.retry(self.key, inquiry)

    def _take(self, octets: bytes) -> None:
        message_id = octets[:2]
        inquiry = self.waiting.get(message_id)
        if inquiry is not None and is_reply(inquiry.query, octets, checks_case=False):
            inquiry.connections.remove(self)
            del self.waiting[message_id]
            self._note_reply()
            if inquiry.connections:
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
                self.is_reused = False  # Prevents retries with this server.
                self.fail(ConnectionError("too many messages that match no query"))

    def _end_request(self, query: bytes, result: bytes | Exception) -> None:
        """Handle the *result* of a *query* that had a request or stream of its own. Such queries
        are sent with the ID 0, and one can fail while the connection goes on."""
        if self.is_over:
            return
        if isinstance(result, bytes):
            if is_reply(query, reply := query[:2] + result[2:], checks_case=False):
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
        self._replies += 1
        self.is_reused = True
        self._note_progress(SILENT_MIN_S)

    def _note_progress(self, silent_min_s: float) -> None:
        """Record a sign of life, and allow at least *silent_min_s* for the next one."""
        now_s = self.streams.clock.seconds()
        if now_s - self._waiting_since_s > self._longest_wait_s:
            self._longest_wait_s = now_s - self._waiting_since_s
        wait_s = 2 * self._longest_wait_s
        self._silent_after_s = silent_min_s if wait_s < silent_min_s else min(wait_s, SILENT_MAX_S)
        self._waiting_since_s = now_s
        if self.is_silent:
            self.is_silent = False
            self.pool.prefer(self)
        if self.waiting or not self._is_ready:
            self._silence_timer.start(self._silent_after_s)
        else:
            self._silence_timer.is_running = self._idle_timer.is_running = False
            self._check_idle()

    def _on_silence(self) -> None:
        self.is_silent = True
        for inquiry in list(self.waiting.values()):
            if self in inquiry.connections:
                self._send_again(inquiry)
        self._check_idle()
        self.pool.send_backlog()

    def _check_idle(self) -> None:
        """If no query is outstanding, start the idle timer, or close the connection if it is of no
        further use."""
        if self.waiting or self.is_over:
            return
        if self._is_ready:
            is_useless = self._is_retired()
        else:
            others = self.pool.connections
            is_useless = any(each._is_ready and each.has_capacity() for each in others)
        if is_useless:
            self.fail(ConnectionError("not needed any more"))
        elif not self._idle_timer.is_running:
            self._idle_timer.start(self._idle_s if self._is_ready else HANDSHAKES_S)


class _HttpsConnection(_Connection):
    """A connection for DNS over HTTPS. Queries wait until the handshake has chosen the version of
    HTTP."""

    _http: DohClient | None = None

    def has_capacity(self) -> bool:
        """Return whether the connection accepts another query."""
        http = self._http
        is_busy = (http or self.pool).is_serial and (self.waiting or self._abandoned)
        return not (is_busy or (http and http.is_closed)) and super().has_capacity()

    def _on_ready(self) -> None:
        server, _ = self.key
        assert isinstance(server, UrlServer) and self._tls is not None
        path = self.streams.read_path(server) if find_mark(server.path) else server.path
        if path is None:
            self.fail(ConnectionError("this node can't read the key in the server's URL"))
            return
        self._http = make_client(self._tls.protocol, server.tls_name, server.port, path)
        self.pool.is_serial = self._http.is_serial
        if self._http.is_serial:
            for inquiry in list(self.waiting.values())[1:]:
                self.abandon(inquiry)
                self.pool.hold(inquiry)
        super()._on_ready()
        self.pool.send_backlog()

    def _read(self, data: bytes) -> None:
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
            self.pool.send_backlog()

    def connectionLost(self, reason: Any = None) -> None:  # noqa: N802
        """Process a response that ends with the connection, as those without a length do."""
        self.is_open = False
        if self._http is not None and not self.is_over:
            self._end_requests(self._http.receive(b""))
        super().connectionLost(reason)

    def _end_requests(self, results: list[Result]) -> None:
        for query, result in results:
            if isinstance(result, str):
                self._end_request(query, QueryError(Fault.HTTP_ERROR, result))
            else:
                self._end_request(query, result)

    def _write(self, queries: list[bytes]) -> None:
        if self._http is not None and not self.is_over:
            self._send_octets(self._http.send(queries))


class _QuicConnection(_Connection):
    """A connection for DNS over QUIC."""

    _quic: DoqClient

    def connect(self, timeout_s: float) -> None:
        """Begin the handshake. Raises OSError if the server can't be reached."""
        reactor, monotonic = self.streams.clock, self.streams.monotonic
        self._quic = DoqClient(
            reactor, monotonic, self.key[0], self._on_ready, self._end_request, self.fail
        )
        self.is_open = True

    def _write(self, queries: list[bytes]) -> None:
        for query in queries:
            self._quic.send(query)

    def _close(self) -> None:
        self._quic.close()


_CONNECTIONS: Final = {HTTPS: _HttpsConnection, QUIC: _QuicConnection}


class _Factory(ClientFactory):
    noisy = False

    def __init__(self, connection: _Connection):
        self._connection = connection

    def buildProtocol(self, addr: object) -> _Connection:  # noqa: N802
        return self._connection

    def clientConnectionFailed(self, connector: object, reason: Any) -> None:  # noqa: N802
        self._connection.connector = None
        self._connection.fail(reason.value)


class _Pool:
    """The connections to one server over one transport, and the queries that wait for one."""

    def __init__(self, streams: Streams, key: _Key):
        self.streams, self.key = streams, key
        self.connections: list[_Connection] = []
        self.is_serial = False
        """Whether the server has chosen HTTP/1.1 in the last handshake."""
        self._backlog: list[StreamQuery] = []

    def put(self, inquiry: StreamQuery, timeout_s: float, *, needs_new: bool = False) -> None:
        """Send *inquiry*, or add it to the backlog. Raises OSError if neither is possible."""
        if not self._backlog and (connection := self._find(inquiry, timeout_s, needs_new)):
            connection.put(inquiry)
        elif self.is_serial and len(self._backlog) < BACKLOG_MAX:
            self.hold(inquiry)
        else:
            raise OverloadError(_TOO_MANY)

    def hold(self, inquiry: StreamQuery) -> None:
        """Add *inquiry* to the backlog."""
        inquiry.connections.append(self)
        self._backlog.append(inquiry)

    def abandon(self, inquiry: StreamQuery) -> None:
        """Remove *inquiry* from the backlog."""
        inquiry.connections.remove(self)
        self._backlog.remove(inquiry)

    def send_backlog(self) -> None:
        """Send as many queries of the backlog as the connections can take, the oldest first."""
        try:
            while self._backlog and (connection := self._find(self._backlog[0], CONNECT_S, False)):
                self.abandon(inquiry := self._backlog[0])
                connection.put(inquiry)
        except OSError as error:
            self._fail_backlog(error)

    def prefer(self, connection: _Connection) -> None:
        """Use *connection* before the newer ones, which may still be in their handshakes."""
        self.connections.sort(key=lambda each: each is connection)

    def discard(self, connection: _Connection) -> None:
        """Remove a closed *connection*."""
        if connection in self.connections:
            self.connections.remove(connection)

    def close(self, reason: Exception) -> None:
        """Close all connections, and fail all queries with *reason*."""
        self._fail_backlog(reason)
        for connection in list(self.connections):
            connection.is_reused = False  # Prevents retries.
            connection.fail(reason)

    def _fail_backlog(self, reason: Exception) -> None:
        for inquiry in list(self._backlog):
            if self in inquiry.connections:  # A callback may cancel other queries.
                self.abandon(inquiry)
                if not inquiry.connections:
                    inquiry.on_failure(reason)

    def _find(self, inquiry: StreamQuery, timeout_s: float, needs_new: bool) -> _Connection | None:
        # The newest connection is the least likely to be dead.
        for connection in reversed(self.connections):
            is_fit = connection.has_capacity() and not (needs_new and connection.is_reused)
            if is_fit and inquiry.query[:2] not in connection.waiting:
                return connection
        return self._open(timeout_s)

    def _open(self, timeout_s: float) -> _Connection | None:
        """Return a new connection, or None at a limit. Raises OSError if connecting is impossible,
        or if the pool is at a limit and has no connection to wait for."""
        # Silent connections must not keep new ones out; they end soon.
        in_use = sum(not each.is_silent for each in self.connections)
        in_use_max = SERIAL_CONNECTIONS_MAX if self.is_serial else CONNECTIONS_PER_SERVER_MAX
        if in_use >= in_use_max or len(self.streams) >= self.streams.connections_max:
            if not self.connections:
                raise OverloadError(_TOO_MANY)
            return None
        connection = _CONNECTIONS.get(self.key[1], _Connection)(self)
        connection.connect(max(timeout_s, CONNECT_S))
        if not connection.is_over:
            self.connections.append(connection)
        return connection


class Streams:
    """One worker's outgoing connections. *clock* is the reactor. With *ignores_dates*,
    certificates are accepted outside their validity period. *read_path* returns the path of a
    server with the keys that are hidden in it, or None if they are unknown."""

    def __init__(
        self,
        clock: Any,
        monotonic: Callable[[], float],
        *,
        ignores_dates: bool = False,
        read_path: Callable[[UrlServer], str | None] = lambda _: None,
    ):
        self.read_path = read_path
        self.clock, self.monotonic, self.ignores_dates = clock, monotonic, ignores_dates
        self.batch = Batch(clock)
        # Under a low limit of open files, leave descriptors for queries over UDP.
        self.connections_max = min(CONNECTIONS_MAX, client_connections_max() // 2)
        self._pools: dict[_Key, _Pool] = {}

    def __len__(self) -> int:
        """Return the number of connections."""
        return sum(len(pool.connections) for pool in self._pools.values())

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
        if self.ignores_dates and transport is QUIC:
            transport = TLS  # Our QUIC always checks dates. Most servers offer both on one port.
        inquiry = StreamQuery(query, on_reply, on_failure)
        self._put((server, transport), inquiry, timeout_s)
        return inquiry

    def forget(self, inquiry: StreamQuery) -> None:
        """Cancel *inquiry* on all connections that carry it."""
        while inquiry.connections:
            inquiry.connections[0].abandon(inquiry)

    def retry(self, key: _Key, inquiry: StreamQuery) -> None:
        """Retry a query over a new connection, if the limits allow one. Existing connections to the
        server are avoided because they may be dead too."""
        with contextlib.suppress(OSError):
            self._put(key, inquiry, CONNECT_S, needs_new=True)

    def discard_if_empty(self, pool: _Pool) -> None:
        """Forget *pool* if it has no connection left."""
        if not pool.connections and self._pools.get(pool.key) is pool:
            del self._pools[pool.key]

    def close(self) -> None:
        """Close all connections and fail their outstanding queries."""
        for pool in list(self._pools.values()):
            pool.close(ConnectionError("the worker is shutting down"))

    def _put(
        self, key: _Key, inquiry: StreamQuery, timeout_s: float, *, needs_new: bool = False
    ) -> None:
        known = self._pools.get(key)
        pool = known or _Pool(self, key)
        pool.put(inquiry, timeout_s, needs_new=needs_new)
        if known is None and pool.connections:
            self._pools[key] = pool
