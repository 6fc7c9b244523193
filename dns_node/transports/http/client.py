"""The HTTP client for outgoing requests.  `fetch` blocks; the reactor uses `fetch_in_thread`.

The defaults are the safe choices: no proxy, no redirects, and certificates are verified.
"""

import base64
import io
import ipaddress
import math
import re
import socket
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from datetime import UTC
from email.utils import parsedate_to_datetime
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPMessage, HTTPResponse, HTTPSConnection
from typing import IO, Any, Final
from urllib.error import HTTPError, URLError
from urllib.parse import unquote_to_bytes, urlsplit
from urllib.request import (
    HTTPHandler,
    HTTPRedirectHandler,
    HTTPSHandler,
    ProxyHandler,
    Request,
    build_opener,
    getproxies,
    proxy_bypass,
)

from dns_node import __version__
from dns_node.config.openid_section import is_on_this_machine
from dns_node.system.threads import run_in_thread
from dns_node.system.world import World
from dns_node.transports.client_tls import client_context
from dns_node.transports.host_lookup import FallbackResolver, look_up_host

USER_AGENT: Final = f"dns-node/{__version__}"
_READ_OCTETS: Final = 1 << 16
_PRIVATE_SUFFIXES: Final = ".localhost", ".localdomain", ".local", ".internal", ".lan", ".home.arpa"


@dataclass(frozen=True, slots=True)
class Response:
    """A response with any status.  *is_cut* means that the connection ended before the body had the
    announced length."""

    status: int
    reason: str
    headers: HTTPMessage
    body: bytes
    is_cut: bool = False


class FetchError(OSError):
    """A request got no response; *cause* is the underlying error, or its text."""

    def __init__(self, cause: BaseException | str):
        super().__init__(str(cause))
        self.cause = cause


def is_global(address: str) -> bool:
    """Return whether the IP *address* belongs to the public Internet."""
    return ipaddress.ip_address(address).is_global


def describe_proxy(url: str) -> str:
    """Return " through the proxy HOST:PORT" if a request for *url* would use one, otherwise ''."""
    parts = urlsplit(url)
    proxy = getproxies().get(parts.scheme)
    if not proxy or is_on_this_machine(url) or proxy_bypass(parts.netloc.rpartition("@")[2]):
        return ""
    return f" through the proxy {proxy.rpartition('@')[2].rpartition('//')[2].rstrip('/')}"


def parse_retry_after(text: str, now_s: float) -> float:
    """Return the seconds that a Retry-After field asks for (RFC 9110 section 10.2.3), or 0."""
    with suppress(ValueError, OverflowError):
        if re.fullmatch(r"[\d.]+", text.strip()):
            return float(text)
        moment = parsedate_to_datetime(text)
        return max(0.0, moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() - now_s)
    return 0.0


def fetch(
    url: str,
    headers: Mapping[str, str],
    body: bytes | None = None,
    *,
    world: World,
    method: str | None = None,
    timeout_s: float,
    size_octets_max: int,
    total_s: float = math.inf,
    uses_proxy: bool = False,
    follows_redirects: bool = False,
    is_public: Callable[[str], bool] = is_global,
    verifies_certificate: bool = True,
    login: str | None = None,
    target: IO[bytes] | None = None,
    fallback: FallbackResolver | None = None,
) -> Response:
    """Send a request; raises FetchError. The default *method* is GET, or POST with a *body*.

    *timeout_s* limits each wait for the server, and the response must be complete within *total_s*.
    Reading stops once the body exceeds *size_octets_max*, so a caller recognizes an oversized body
    by its length.  With a limit of 0, the body is not read at all.  *uses_proxy* enables the
    proxies named in the environment, unless *url* is on this machine.  A server whose address
    *is_public* can redirect only to other public addresses.  The caller must make sure that *url*
    is an HTTP or HTTPS URL.

    *login* is ``user:password``, percent-encoded, for basic authentication; it follows redirects
    only within the origin of *url*.  With a *target*, the body is written there and not returned.
    *fallback* looks up the names for which the machine's resolver fails.
    """
    with _Deadline(world, total_s) as deadline:
        opener = build_opener(
            _Redirects(follows_redirects),
            ProxyHandler(None if uses_proxy and not is_on_this_machine(url) else {}),
            _Connector(world, deadline, is_public, verifies_certificate, fallback),
        )
        try:
            fields = {"User-Agent": USER_AGENT, **headers}
            request = Request(url, body, fields, method=method)  # noqa: S310
            if login is not None:
                token = base64.b64encode(unquote_to_bytes(login)).decode()
                request.add_unredirected_header("Authorization", f"Basic {token}")
            try:
                reply = opener.open(request, timeout=timeout_s)
            except HTTPError as error:
                reply = error
            with reply:
                response = _read(reply, size_octets_max, target)
        except (OSError, HTTPException, ValueError) as error:
            deadline.check()
            raise FetchError(error.reason if isinstance(error, URLError) else error) from None
        deadline.check()
        return response


async def fetch_in_thread(
    reactor: Any,
    url: str,
    headers: Mapping[str, str],
    body: bytes | None = None,
    *,
    world: World,
    total_s: float,
    **options: Any,
) -> Response:
    """Return the result of `fetch` without blocking *reactor*."""

    def time_out(*_: object) -> Response:
        raise _timeout_error(total_s)

    send = partial(fetch, url, headers, body, world=world, total_s=total_s, **options)
    # The thread can miss its deadline, because a name lookup can't be interrupted.
    return await run_in_thread(world, reactor, send).addTimeout(total_s, reactor, time_out)


def _read(reply: HTTPResponse, size_octets_max: int, target: IO[bytes] | None) -> Response:
    if not size_octets_max:
        return Response(reply.status, reply.reason, reply.headers, b"")
    body, size_octets = io.BytesIO(), 0
    while size_octets <= size_octets_max and (part := reply.read1(_READ_OCTETS)):
        size_octets += (body if target is None else target).write(part)
    # `read1` does not raise when the stream ends early.
    is_cut = bool(reply.length) and size_octets <= size_octets_max
    return Response(reply.status, reply.reason, reply.headers, body.getvalue(), is_cut)


def _timeout_error(total_s: float) -> FetchError:
    return FetchError(TimeoutError(f"it takes longer than {total_s:g} s"))


class _Deadline(ExitStack):
    """Shuts down the connections of a request after *total_s*.  Socket timeouts alone would let a
    server prolong the request by sending one octet at a time."""

    def __init__(self, world: World, total_s: float):
        super().__init__()
        self._world = world
        self._total_s, self._end_s = total_s, world.clock.monotonic() + total_s

    def check(self) -> None:
        """Raise FetchError if the deadline has passed."""
        if self._world.clock.monotonic() >= self._end_s:
            raise _timeout_error(self._total_s)

    def watch(self, connection: socket.socket) -> None:
        """Shut down *connection* at the deadline, unless this context has ended by then."""
        if math.isinf(self._total_s):
            return
        self.check()
        duplicate = self.enter_context(connection.dup())  # TLS detaches the original.
        ended = self._world.new_event()

        def shut_down() -> None:
            if not ended.wait(self._end_s - self._world.clock.monotonic()):
                with suppress(OSError):
                    duplicate.shutdown(socket.SHUT_RDWR)

        self.callback(self._world.start_thread("request-deadline", shut_down).join)
        self.callback(ended.set)


class _Connector(HTTPHandler, HTTPSHandler):
    """Opens the connections for one request and its redirects.

    It connects to the same addresses that it has checked, because a second lookup could return
    others (DNS rebinding).  A proxy does its own lookup, so only a separate check is possible then.
    """

    def __init__(
        self,
        world: World,
        deadline: _Deadline,
        is_public: Callable[[str], bool],
        verifies_certificate: bool,
        fallback: FallbackResolver | None,
    ):
        HTTPHandler.__init__(self)  # HTTPSHandler would load certificates even for plain HTTP.
        self._verifies_certificate = verifies_certificate
        self._world, self._deadline, self._is_public = world, deadline, is_public
        self._resolve = partial(look_up_host, world, fallback=fallback)
        self._previous: str | None = None
        """The address of the previous server, or its name if a proxy connected to it."""

    def http_open(self, req: Request) -> HTTPResponse:
        """Send *req* without TLS."""
        return self.do_open(self._connection_class(req), req)

    def https_open(self, req: Request) -> HTTPResponse:
        """Send *req* over TLS."""
        context = client_context(["http/1.1"], is_authenticated=self._verifies_certificate)
        # HTTPSConnection starts TLS on the socket that its next base class connects.
        bases = (HTTPSConnection, self._connection_class(req))
        secure: Any = type("SecureConnection", bases, {})
        return self.do_open(secure, req, context=context)

    def _connection_class(self, request: Request) -> type[HTTPConnection]:
        is_proxied = request.host != Request(request.full_url).host  # noqa: S310
        connector = self

        class Connection(HTTPConnection):
            def connect(self) -> None:
                if is_proxied:
                    connector._check_proxied(urlsplit(request.full_url).hostname or "")
                    self._create_connection = connector._world.connect  # The base class calls it.
                    super().connect()
                else:
                    self.sock = connector._connect(self.host, self.port, request.timeout or 0)
                connector._deadline.watch(self.sock)

        return Connection

    def _connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        addresses = self._resolve(host)
        if self._was_public():
            self._require_public(addresses)
        connection = _connect_to_any(self._world, addresses, port, timeout_s)
        connection.settimeout(timeout_s)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._previous = connection.getpeername()[0]
        return connection

    def _check_proxied(self, host: str) -> None:
        if self._was_public():
            try:
                self._require_public(self._resolve(host))
            except socket.gaierror:
                # Only the proxy can resolve the name, so the name is all that can be checked.
                name = host.rstrip(".")
                if "." not in name or name.endswith(_PRIVATE_SUFFIXES):
                    raise PermissionError("it redirects to a name of this network") from None
        self._previous = host

    def _was_public(self) -> bool:
        if self._previous is None:
            return False
        try:
            return any(map(self._is_public, self._resolve(self._previous)))
        except socket.gaierror:  # Behind a proxy, a machine often can't resolve public names.
            return True

    def _require_public(self, addresses: list[str]) -> None:
        if not all(map(self._is_public, addresses)):
            raise PermissionError("it redirects to an address of this network")


def _connect_to_any(
    world: World, addresses: list[str], port: int, timeout_s: float
) -> socket.socket:
    """Try *addresses* in order.  All but the last get only a share of *timeout_s*, so that an
    unreachable address leaves time for the others."""
    for address in addresses[:-1]:
        with suppress(OSError):
            return world.connect((address, port), timeout_s / len(addresses))
    return world.connect((addresses[-1], port), timeout_s)


class _Redirects(HTTPRedirectHandler):
    """Follows redirects to HTTP and HTTPS URLs if *is_enabled*."""

    def __init__(self, is_enabled: bool):
        self._is_enabled = is_enabled

    def redirect_request(
        self, req: Request, fp: IO[bytes], code: int, msg: str, headers: HTTPMessage, newurl: str
    ) -> Request | None:
        """Return the request for *newurl*, or None to leave the response as it is."""
        if not self._is_enabled or urlsplit(newurl).scheme not in ("http", "https"):
            return None
        fp.close()  # Otherwise urllib reads the body of the redirect, whatever its size.
        onward = super().redirect_request(req, fp, code, msg, headers, newurl)
        login = req.unredirected_hdrs.get("Authorization")
        if onward and login and urlsplit(newurl)[:2] == urlsplit(req.full_url)[:2]:
            onward.add_unredirected_header("Authorization", login)
        return onward
