"""HTTP and HTTPS connections on one port. At the limit, some are evicted to admit new ones."""

from collections.abc import Callable, Iterable
from functools import cached_property
from itertools import islice
from typing import Any, Final

from twisted.internet.defer import Deferred
from twisted.internet.interfaces import IPushProducer
from twisted.internet.protocol import Factory, Protocol, connectionDone
from twisted.protocols.tls import TLSMemoryBIOFactory
from twisted.python.failure import Failure
from zope.interface import implementer

from dns_node.config.budget import client_connections_max
from dns_node.features.accounts.login_limits import network_of
from dns_node.interfaces.http.client_request import ClientRequest, Head, Service, read_head
from dns_node.interfaces.http.shares import KNOWN_WEIGHT, UNAUTHENTICATED_WEIGHT, eviction_order
from dns_node.interfaces.http.tunnel import Tunnel
from dns_node.system.world import Clock
from dns_node.transports.clients import LOOPBACK, HttpClient, Place, Proxies, client_of_forwarded
from dns_node.transports.http.http1 import Http1
from dns_node.transports.http.messages import HttpResponse
from dns_node.transports.http.server import Server, begin_server
from dns_node.transports.proxy import ProxyHeaderError, read_header
from dns_node.transports.proxy_log import log_problem

CONNECTIONS_MAX: Final = 500
CLOSED_AT_ONCE: Final = 10
"""Number of connections evicted at a time. Eviction is batched because choosing them costs about as
much as accepting several connections."""

IDLE_S: Final = 30.0
"""Idle timeout for a connection, and the time limit for receiving a request's headers."""
CLOSING_S: Final = 5.0
"""Time that a client has to read the error response before its connection is aborted."""

BLOCKED_OCTETS_MAX: Final = 8 << 20
"""Maximum reply data per connection that may be blocked by HTTP/2 flow control.
`client_request.REPLIES` limits the total for all clients."""
UNREAD_OCTETS_MAX: Final = 16_384
"""Reading pauses when this much pipelined data is buffered behind an unanswered request."""

_HANDSHAKE: Final = 0x16
"""The first octet of a TLS connection (RFC 8446 section 5.1)."""


class _Decrypted(Protocol):
    """Forwards decrypted TLS data to the connection *outer*."""

    outer: Connection

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Pass the client's decrypted *data* to the HTTP connection."""
        self.outer.receive(data)


@implementer(IPushProducer)
class Connection(Protocol):
    """One connection, with the requests that are in progress on it."""

    factory: Connections
    transport: Any

    def __init__(self, factory: Connections, network: str):
        self.factory, self.service, self._network = factory, factory.service, network
        self.reactor = factory.reactor
        self.requests: dict[ClientRequest, None] = {}
        self._begun: list[ClientRequest] = []
        """The requests whose headers have just been read."""
        self._head = read_head({})
        self._last_owner: tuple[object, str] = None, ""
        """Cache for `find_owner`: the last request's headers, and its account or network."""
        self.is_secure = False
        self._secured: Any = None
        self._carrier: Any = None
        """The object that replies are written to: the transport, or the TLS layer above it."""
        self._startup = b""
        self._unread: bytes | None = b""
        """Initial data, buffered while it may be part of a PROXY header; None afterwards."""
        self._http: Server[ClientRequest] | None = None
        self._is_full = self._is_closing = self._is_reading = self._is_paused = False
        self._waiting: dict[ClientRequest, Deferred[None]] = {}
        """Replies that are waiting for the client to read more data."""
        self._active_s = 0.0
        self._timer: Any = None
        self._tunnel: Tunnel | None = None

    def share(self) -> tuple[str, int]:
        """Return the connection's owner (an account, or else the client's network) and its weight
        for eviction.

        Heavier connections are evicted first. Idle connections weigh most, and connections with an
        authenticated request weigh least.
        """
        for request in self.requests:
            if request.is_known:
                return request.owner, KNOWN_WEIGHT
        return self._network, UNAUTHENTICATED_WEIGHT + (not self.requests)

    def find_owner(self, request: ClientRequest) -> str:
        """Return the account or network under which *request* is queued for fair scheduling. The
        result is cached while the headers stay the same.

        This grants no access: the token is checked when the request is handled.
        """
        if request.headers is not self._last_owner[0]:
            self._last_owner = request.headers, request.owner
        return self._last_owner[1]

    # Input

    def connectionMade(self) -> None:  # noqa: N802
        """Record the addresses of both ends, and start the idle timer."""
        peer, own = self.transport.getPeer(), self.transport.getHost()
        self.ends: tuple[Place, Place] = (peer.host, peer.port), (own.host, own.port)
        self.client = HttpClient(peer.host, peer.port)
        """The peer, or the client that its PROXY header names."""
        self.has_proxy_header = False
        self.is_at_loopback = LOOPBACK.lists(own.host)
        self._active_s = self.reactor.seconds()
        self._timer = self.reactor.callLater(IDLE_S, self._check_idle)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Pass the client's *data* to TLS or to the HTTP parser. The first octet distinguishes HTTP
        from HTTPS."""
        if self._carrier is None:
            if not (data := self._skip_proxy_header(data)):
                return
            tls = self.factory.tls
            self.is_secure = tls is not None and data[0] == _HANDSHAKE
            self._carrier = self.transport
            if self.is_secure:
                self._carrier = self._secured = tls.buildProtocol(self.transport.getPeer())
                self._secured.wrappedProtocol.outer = self
                self._secured.makeConnection(self.transport)
            self._carrier.registerProducer(self, True)
        if self._secured is not None:
            self._secured.dataReceived(data)
        else:
            self.receive(data)

    def _skip_proxy_header(self, data: bytes) -> bytes:
        """Read the PROXY header that the connection may begin with; return what follows it."""
        if self._unread is None:
            return data
        data = self._unread = self._unread + data
        peer, own = self.ends
        try:
            found = read_header(data, peer, own[0], self.factory.proxies().protocol)
        except ProxyHeaderError as error:
            log_problem(error.problem, peer[0], self.reactor.seconds())
            self.transport.abortConnection()
            return b""
        if found is None:
            return b""
        self._unread, (size_octets, client) = None, found
        if size_octets:
            self.client, self.has_proxy_header = HttpClient(*client), True
            self._network = network_of(client[0])
        return data[size_octets:]

    def identify(self, head: Head) -> HttpClient:
        """Return the client of the request with the headers *head*, honouring trusted proxies."""
        if not head.is_forwarded:
            return self.client
        peer, local = (self.client.address, self.client.port), self.ends[1][0]
        client = client_of_forwarded(peer, local, head.fields, self.factory.proxies().http)
        if client.problem is not None:
            log_problem(client.problem, client.proxy, self.reactor.seconds())
        return client

    def receive(self, data: bytes) -> None:
        """Process plaintext data from the client."""
        if self._is_closing:
            return
        if self._tunnel is not None:
            self._tunnel.receive(data)
            return
        http = self._http
        if http is None:
            data = self._startup = self._startup + data
            clock = self.factory.clock
            http = begin_server(data, self._begin, self._lose, BLOCKED_OCTETS_MAX, clock=clock)
            if http is None:
                return
            self._http = http
        blocked_octets = http.blocked_octets
        # Reset the idle timer neither in the middle of the headers, nor while replies are blocked
        # and the client is not reading them.
        if not (blocked_octets or http.is_in_head):
            self._active_s = self.reactor.seconds()
        http.receive(data)
        if blocked_octets and http.blocked_octets < blocked_octets:
            self._active_s = self.reactor.seconds()
        self._take_requests(http)
        if self._waiting:
            self._wake()

    def _begin(
        self, stream: int, method: bytes, target: bytes, fields: dict[bytes, bytes],
        size_octets: int | None,
    ) -> ClientRequest:  # fmt: skip
        if fields is not self._head.fields:
            self._head = read_head(fields)
        request = ClientRequest(self, stream, method, target, self._head, size_octets)
        self._begun.append(request)
        return request

    def _take_requests(self, http: Server[ClientRequest]) -> None:
        """Dispatch all requests that are ready to be answered."""
        if self._is_reading:
            return  # Reentered, because a request was answered synchronously.
        self._is_reading = True
        while requests := http.take_requests():
            for request in requests:
                request.complete()
                self.service.serve(request)
        self._is_reading = False
        for request in self._begun:
            request.watch_arrival()
        self._begun.clear()
        self.flush()
        if http.is_over:
            self._close_if_over(CLOSING_S)
        is_paused = http.unread_octets > UNREAD_OCTETS_MAX
        if is_paused != self._is_paused and not self._is_closing:
            self._is_paused = is_paused
            if is_paused:
                self._carrier.pauseProducing()
            else:
                self._carrier.resumeProducing()

    # Output

    @cached_property
    def http(self) -> Server[ClientRequest]:
        """The HTTP protocol state. Only available once a request has been received."""
        assert self._http is not None, "there was a request"
        return self._http

    def flush(self) -> None:
        """Pass all pending output to the transport."""
        if self._is_closing or self._http is None:
            return
        if output := self._http.take_output():
            self._carrier.write(b"".join(output))

    def finish(self) -> None:
        """After a reply has been flushed, close the connection or process the next requests."""
        self._active_s, http = self.reactor.seconds(), self.http
        if http.is_over:
            self._close_if_over(None)
        elif (http.unread_octets or self._is_paused) and not self._is_closing:
            self._take_requests(http)

    async def has_room(self, request: ClientRequest, timeout_s: float) -> bool:
        """Wait up to *timeout_s* until more of the reply to *request* can be sent, and return
        whether it can."""
        if self.is_stuck(request) and not request.is_lost:
            waiting = self._waiting[request] = Deferred()
            timer = self.reactor.callLater(timeout_s, self._resume, request)
            await waiting
            if timer.active():
                timer.cancel()
        return not (request.is_lost or self.is_stuck(request))

    def is_stuck(self, request: ClientRequest) -> bool:
        """Return whether the reply to *request* is blocked by backpressure or flow control."""
        return self._is_full or self.http.is_blocked(request.stream)

    def _resume(self, request: ClientRequest) -> None:
        if (waiting := self._waiting.pop(request, None)) is not None:
            waiting.callback(None)

    def _wake(self) -> None:
        """Resume the waiting replies, in order."""
        for request in tuple(self._waiting):
            if self._is_full:
                return
            if not self.is_stuck(request):
                self._resume(request)

    def pauseProducing(self) -> None:  # noqa: N802
        """Pause sending replies, because the send buffer is full."""
        self._is_full = True

    def resumeProducing(self) -> None:  # noqa: N802
        """Resume sending replies, because the send buffer has drained."""
        self._is_full = False
        self._active_s = self.reactor.seconds()
        self._wake()

    def stopProducing(self) -> None:  # noqa: N802
        """Do nothing; Twisted's producer interface requires this method."""

    # After an upgrade

    def upgrade(
        self, request: ClientRequest, headers: Iterable[tuple[str, str]], tunnel: Tunnel
    ) -> bool:
        """Answer *request* with status 101, and pass all further input to *tunnel*. Return False if
        the connection can't be upgraded, or the client has not waited for the answer."""
        if not isinstance(self.http, Http1) or self.http.unread_octets or request.method != "GET":
            return False
        self._tunnel, request.is_started = tunnel, True
        self.transport.setTcpNoDelay(True)
        fields = "".join(f"{name}: {value}\r\n" for name, value in headers)
        head = f"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n{fields}\r\n"
        self.write(head.encode())
        return True

    def write(self, octets: bytes) -> None:
        """Send *octets* on an upgraded connection."""
        self._carrier.write(octets)

    def close(self) -> None:
        """Close an upgraded connection after sending the pending output."""
        self.http.end()
        self._close_if_over(CLOSING_S)

    # Closing

    def cut(self, request: ClientRequest, response: HttpResponse) -> None:
        """Abort *request*, sending *response* if no reply has been started."""
        if request.is_started:
            self.http.drop(request.stream)
            if self.http.is_over:
                self.transport.abortConnection()
        else:
            self.http.refuse(request.stream, response)
        request.lose()
        self.flush()
        self._close_if_over(CLOSING_S)

    def _lose(self, stream: int) -> None:
        for request in tuple(self.requests):
            if request.stream == stream:
                request.lose()
                self._resume(request)

    def _check_idle(self) -> None:
        now_s = self.reactor.seconds()
        is_blocked = self._http is not None and self._http.blocked_octets > 0
        if not is_blocked and any(request.is_whole for request in self.requests):
            self._active_s = now_s
        left_s = self._active_s + IDLE_S - now_s
        if left_s > 0:
            self._timer = self.reactor.callLater(left_s, self._check_idle)
        elif self._http is None or is_blocked:
            self.transport.abortConnection()
        else:
            self._http.end()
            self.flush()
            self._close_if_over(CLOSING_S)

    def _close_if_over(self, timeout_s: float | None) -> None:
        """If no more requests will be answered, close the connection after sending pending output.
        With *timeout_s*, abort it if the client has not read the output by then."""
        if self._is_closing or not self.http.is_over:
            return
        self._is_closing = True
        if self._timer.active():
            self._timer.cancel()
        if timeout_s is not None:
            self._timer = self.reactor.callLater(timeout_s, self.transport.abortConnection)
        self._carrier.unregisterProducer()
        self._carrier.loseConnection()

    def connectionLost(self, reason: Failure = connectionDone) -> None:  # noqa: N802
        """Unregister the closed connection, stop its timer, and abandon its open requests."""
        self._is_closing = True
        self.factory.protocols.pop(self, None)
        if self._timer.active():
            self._timer.cancel()
        if self._secured is not None:
            self._secured.connectionLost(reason)
        for request in tuple(self.requests):
            request.lose()
            self._resume(request)
        if self._tunnel is not None:
            self._tunnel.connectionLost()


class Connections(Factory):
    """Creates connections whose requests *service* answers, and evicts some when there are too
    many. With a *certificate* (`https.ServerCertificate`), clients may use HTTPS. *proxies* returns
    the trusted proxies."""

    noisy = False

    def __init__(
        self,
        reactor: Any,
        clock: Clock,
        service: Service,
        proxies: Callable[[], Proxies],
        certificate: Any = None,
    ):
        self.reactor, self.clock, self.service, self.proxies = reactor, clock, service, proxies
        self.tls: Any = None
        self.protocols: dict[Connection, None] = {}
        if certificate is not None:
            decrypted: Any = Factory.forProtocol(_Decrypted)
            self.tls = TLSMemoryBIOFactory(certificate, False, decrypted, reactor)
            self.tls.noisy = False

    def buildProtocol(self, addr: Any) -> Any:  # noqa: N802
        """Return the protocol of one connection."""
        if len(self.protocols) >= min(CONNECTIONS_MAX, client_connections_max()):
            shares = {connection: connection.share() for connection in self.protocols}
            for connection in islice(eviction_order(shares), CLOSED_AT_ONCE):
                del self.protocols[connection]
                connection.transport.abortConnection()
        made = Connection(self, network_of(getattr(addr, "host", "")))
        self.protocols[made] = None
        return made
