"""The HTTP listener: accepts requests on ``http_loc`` and passes them to the router."""

import logging
from collections.abc import AsyncGenerator, Callable, Coroutine, Mapping
from functools import lru_cache
from typing import Any, Final, Protocol

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.interfaces.http.client_request import ClientRequest
from dns_node.interfaces.http.connections import Connection, Connections
from dns_node.interfaces.http.request_queue import RequestQueue
from dns_node.interfaces.http.router import HttpReply, HttpRequest
from dns_node.interfaces.http.tunnel import Tunnel
from dns_node.interfaces.listening import Ports
from dns_node.service.node import NodeApi
from dns_node.transports.clients import LOOPBACK, NO_PROXIES, Proxies
from dns_node.transports.http.messages import Field, HttpResponse
from dns_node.transports.server_certificate import ServerCertificate

STUCK_S: Final = 60.0
"""A download is aborted if the client reads nothing for this long."""
LATE_S: Final = 10.0
"""An event stream is closed if the client does not read an event within this time. Some delay is
normal, because the event for a large change spans several packets."""
PART_OCTETS: Final = 32 * 1024
DYNDNS_PREFIX: Final = "/nic/"
"""Below this path, even a GET request makes a change, which must not be cancelled halfway."""
FIXED: Final = (
    ("Server", "dns-node"),
    ("Cache-Control", "no-store"),
    ("X-Content-Type-Options", "nosniff"),
    ("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'"),
)
"""Headers sent with every reply."""
_log = logging.getLogger("dns_node.http")


# Runs a fire-and-forget coroutine. `ensureDeferred` also provides a result, cancellation and a
# separate context, which makes it five times slower. Every request would pay that cost.
def run_detached(coroutine: Coroutine[Any, Any, None]) -> None:
    """Run *coroutine*, which awaits Deferreds, to its end.  An exception is logged, not raised."""
    _resume(None, coroutine)


def _resume(result: Any, coroutine: Any) -> None:
    try:
        if isinstance(result, Failure):
            awaited = result.throwExceptionIntoGenerator(coroutine)
        else:
            awaited = coroutine.send(result)
    except StopIteration:
        return
    except Exception:
        _log.exception("an HTTP request ended with an unexpected error")
        return
    # A Deferred is yielded only while it has no result, so this does not recurse.
    awaited.addBoth(_resume, coroutine)


class Answerer(Protocol):
    """The request handler behind a listener (`router.Router`)."""

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Handle the HTTP *request* and return its reply; never raises."""
        ...

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return the account that *headers* authenticate, or '' if none. Only authenticated clients
        may send a large body."""
        ...


class _Service:
    """Passes requests to *router*, and sends its replies to the clients."""

    def __init__(
        self, reactor: Any, router: Answerer, proxies: Callable[[], Proxies], *, redirects: bool
    ):
        self._router, self._proxies, self._redirects = router, proxies, redirects
        self.find_account = router.find_account
        self._queue = RequestQueue(reactor)

    def serve(self, request: ClientRequest) -> None:
        """Queue *request* for the router, or redirect a remote plain-HTTP client to HTTPS."""
        connection: Any = request.connection
        headers, file = request.headers, request.content if request.is_file else None
        body = request.content.read() if file is None else b""
        client, peer, listed = request.client, connection.client.address, self._proxies().http
        is_from_proxy = listed.lists(peer)
        is_secure = client.is_secure if is_from_proxy else connection.is_secure
        # With a PROXY header, the TLS-terminating proxy is the TCP peer, not the address in the
        # header.
        is_listed = is_from_proxy or listed.lists(connection.ends[0][0])
        is_behind_known_proxy = is_listed or connection.has_proxy_header
        is_at_loopback = connection.is_at_loopback and not is_behind_known_proxy
        is_direct = not is_behind_known_proxy and client.address == peer
        if self._redirects and not is_listed and needs_https(is_secure, peer, request.target):
            location = f"https://{headers.get('host', '')}{request.target}"
            reply = HttpReply(308, b"", "", (("Location", location),))
            run_detached(_send(connection, request, reply))
            return
        asked = HttpRequest(
            request.method, request.target, headers, body, client.address, is_at_loopback,
            is_secure, file, connection.ends if is_direct else None,
        )  # fmt: skip
        self._queue.put(
            lambda: connection.find_owner(request),
            connection,
            lambda: run_detached(self._answer(connection, request, asked)),
        )

    async def _answer(
        self, connection: Connection, request: ClientRequest, asked: HttpRequest
    ) -> None:
        if request.is_lost:
            return
        if request.target == "*":  # RFC 9110 section 9.3.7
            reply = HttpReply(200, b"", "")
        elif request.method == "GET" and not request.target.startswith(DYNDNS_PREFIX):
            # Cancelled if the client disconnects.
            reply = await request.wait_for(ensureDeferred(self._router.answer(asked)))
        else:
            reply = await self._router.answer(asked)
        if reply.protocol is None:
            await _send(connection, request, reply)
        elif not request.is_lost:
            tunnel = Tunnel(request, self._queue, reply.protocol)
            if connection.upgrade(request, reply.headers, tunnel):
                reply.protocol.makeConnection(tunnel)
            else:
                await _send(connection, request, HttpReply(400, b"", ""))


async def _send(connection: Connection, request: ClientRequest, reply: HttpReply) -> None:
    """Send *reply*, no faster than the client reads it."""
    if request.is_lost:
        return
    octets, is_head, request.is_started = reply.octets, request.method == "HEAD", True
    fields = _compose_fields(reply.content_type, reply.headers)
    if not isinstance(octets, bytes):
        head = HttpResponse(reply.status, fields)
        await _send_parts(connection, request, head, octets, reply.size_octets)
    elif is_head or (len(octets) <= PART_OCTETS and not connection.is_stuck(request)):
        connection.http.respond(request.stream, HttpResponse(reply.status, fields, octets))
        await _finish(connection, request, len(octets))
    else:
        request.hold_reply(len(octets))
        head = HttpResponse(reply.status, fields)
        await _send_parts(connection, request, head, _in_parts(octets), len(octets))


async def _send_parts(
    connection: Connection, request: ClientRequest, head: HttpResponse,
    octets: AsyncGenerator[bytes], size_octets: int | None,
) -> None:  # fmt: skip
    """Send *head*, then stream *octets* at the rate that the client reads them."""
    http, stream, is_head = connection.http, request.stream, request.method == "HEAD"
    http.start(stream, head, size_octets)
    is_whole, is_download = is_head, size_octets is not None
    try:
        if not is_head:
            connection.flush()
            async for part in octets:
                if not await connection.has_room(request, STUCK_S if is_download else LATE_S):
                    break
                http.send(stream, part)
                connection.flush()
            else:
                is_whole = True
    except DnsNodeError:
        pass  # The store is closed, or the file can't be read; the client will retry.
    finally:
        await octets.aclose()
    if request.is_lost:
        return
    if is_download and not is_whole:
        request.cut()
        return
    if not is_head:
        http.send(stream, b"", is_last=True)
    await _finish(connection, request, 0)


async def _finish(connection: Connection, request: ClientRequest, size_octets: int) -> None:
    """Wait until the rest of the reply is sent, then continue with the connection's next
    request."""
    connection.flush()
    if connection.http.is_blocked(request.stream):
        request.hold_reply(size_octets)
        if not await connection.has_room(request, STUCK_S):
            request.cut()
            return
        connection.flush()
    request.forget()
    connection.finish()


async def _in_parts(octets: bytes) -> AsyncGenerator[bytes]:
    for start in range(0, len(octets), PART_OCTETS):
        yield octets[start : start + PART_OCTETS]


@lru_cache(maxsize=256)
def _compose_fields(content_type: str, headers: tuple[tuple[str, str], ...]) -> tuple[Field, ...]:
    """Encode a reply's *headers* with the fixed ones; Content-Length and Date are added later."""
    found = {}
    own = (("Content-Type", content_type),) if content_type else ()
    for name, value in (*FIXED, *own, *headers):
        found[name.lower()] = name, value
    return tuple((name.encode(), value.encode("latin-1")) for name, value in found.values())


def needs_https(is_secure: bool, client: str, target: str) -> bool:
    """Return whether a request to *target* from the address *client* must be redirected to
    HTTPS."""
    return not (is_secure or LOOPBACK.lists(client) or target.startswith("/health/"))


class HttpListener:
    """Serves *router* on *ports*.

    With a *certificate*, remote clients must use HTTPS. Their plain HTTP requests are redirected
    or, if *redirects* is false, left for *router* to handle. *proxies* returns the trusted proxies.
    """

    def __init__(
        self,
        api: NodeApi,
        router: Answerer,
        ports: Ports,
        certificate: ServerCertificate | None = None,
        proxies: Callable[[], Proxies] = lambda: NO_PROXIES,
        *,
        redirects: bool = True,
    ):
        redirects = redirects and certificate is not None
        service = _Service(api.reactor, router, proxies, redirects=redirects)
        self._factory = Connections(api.reactor, api.clock, service, proxies, certificate)
        self.ports = ports

    def start(self) -> list[int]:
        """Start listening, and return the port numbers."""
        return self.ports.start(self._factory)

    async def stop(self) -> None:
        """Accept no more connections, and close those that are open."""
        for protocol in list(self._factory.protocols):
            protocol.transport.abortConnection()
        await self.ports.stop()
