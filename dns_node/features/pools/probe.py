"""Runs one health check, which connects only to one port of a pool member's address. It resolves
no names and uses no proxy."""

import socket
from typing import Any, Final

from msgspec.structs import replace
from OpenSSL import SSL
from twisted.internet import error
from twisted.internet.defer import Deferred, succeed
from twisted.internet.interfaces import IOpenSSLClientConnectionCreator
from twisted.internet.protocol import ClientFactory, Protocol, connectionDone
from twisted.protocols.tls import TLSMemoryBIOFactory
from twisted.python.failure import Failure
from zope.interface import implementer

from dns_node.config.address import Address
from dns_node.dns.zone.pool import why_not_checkable
from dns_node.dns.zone.pool_checks import REPLY_OCTETS_MAX, PoolCheck, Result
from dns_node.transports.client_tls import health_check_context
from dns_node.transports.source_addresses import Sources, bind_address

REDIRECTS_MAX: Final = 5
LATE_S: Final = 0.25
"""A timer that fires later than this indicates that this node itself was stalled."""


def run_check(
    reactor: Any, address: str, check: PoolCheck, sources: Sources | None = None
) -> Deferred[Result]:
    """Run *check* against *address*.  The Deferred never fails.

    If this node stalls past the check's timeout, the timeout is restarted once.  Until the member
    has passed a check, each source address in *sources* is tried.
    """
    if why := why_not_checkable(address):
        return succeed(Result("unable", why))
    return Deferred.fromCoroutine(_check(reactor, address, check, sources or Sources()))


async def _check(reactor: Any, address: str, check: PoolCheck, sources: Sources) -> Result:
    candidates, failures = sources.candidates(address), []
    for source in candidates[:1] if sources.has_worked(address) else candidates:
        try:
            local = bind_address(source, address)
            _check_route(local, address, check.kind.port)
        except OSError as failure:
            failures.append(Result("unable", (failure.strerror or str(failure)).lower()))
            continue
        result = await _follow(reactor, local, address, check)
        if result.state == "up":
            sources.note_success(address, source)
            return result
        failures.append(result)
    return failures[0]


async def _follow(reactor: Any, local: tuple[str, int], address: str, check: PoolCheck) -> Result:
    """Run *check* and the redirects that it follows. They share one timeout."""
    end_s = reactor.seconds() + check.effective_timeout_s
    for _ in range(1 + REDIRECTS_MAX):
        probe = _Probe(reactor, local, address, check)
        result = await probe.done
        if (following := check.after_redirect(bytes(probe.received))) is None:
            return result
        check = replace(following, timeout_s=max(0.1, round(end_s - reactor.seconds(), 1)))
    return Result("down", "too many redirects")


def _check_route(local: tuple[str, int], address: str, port: int) -> None:
    """Raise OSError if a local problem, such as a missing IPv6 route, prevents connecting to
    *address*. Such a failure must not count against the pool member. Sends no packets."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_DGRAM) as probe:
        probe.bind(local)
        probe.connect((address, port))


@implementer(IOpenSSLClientConnectionCreator)
class _WithServerName:
    def __init__(self, host: str):
        self._host = host

    def clientConnectionForTLS(self, tlsProtocol: Any) -> SSL.Connection:
        connection = SSL.Connection(health_check_context())
        if Address(self._host, 0).is_name:  # RFC 6066 section 3.
            connection.set_tlsext_host_name(self._host.removesuffix(".").encode())
        return connection


class _Probe(Protocol, ClientFactory):
    """The connection of one health check. It is both the Twisted protocol and its client
    factory."""

    noisy = False

    def __init__(self, reactor: Any, local: tuple[str, int], address: str, check: PoolCheck):
        self.done: Deferred[Result] = Deferred()
        self._check, self._kind = check, check.kind
        self.received = bytearray()
        self._evaluated_octets = 0
        self._is_over = False
        factory: Any = self
        if host := self._kind.tls_host:
            creator: Any = _WithServerName(host)
            factory = TLSMemoryBIOFactory(creator, True, factory, reactor)
            factory.noisy = False
        self._reactor, self._end_s = reactor, reactor.seconds() + check.effective_timeout_s
        self._timer = reactor.callLater(check.effective_timeout_s, self._on_deadline)
        self._connector = reactor.connectTCP(
            address, check.kind.port, factory, timeout=None, bindAddress=local
        )

    def buildProtocol(self, addr: Any) -> _Probe:
        return self

    def clientConnectionFailed(self, connector: Any, reason: Failure) -> None:
        self._end(Result("down", _describe(reason)))

    def connectionMade(self) -> None:
        transport: Any = self.transport
        transport.write(self._kind.compose_request())
        self._evaluate()

    def dataReceived(self, data: bytes) -> None:
        if self._is_over:
            return
        self.received += data
        size_octets = len(self.received)
        if size_octets >= REPLY_OCTETS_MAX:
            self._end_with("")
        # Evaluate only after substantial growth, in case the server sends one octet at a time.
        elif size_octets - self._evaluated_octets > self._evaluated_octets // 8:
            self._evaluated_octets = size_octets
            self._evaluate()

    def connectionLost(self, reason: Failure = connectionDone) -> None:
        self._end_with(_describe(reason))

    def _evaluate(self) -> None:
        if result := self._kind.evaluate_reply(bytes(self.received)):
            self._end(result)

    def _on_deadline(self) -> None:
        # Don't blame the member if this node stalled: its reply may be waiting unread.
        if self._reactor.seconds() - self._end_s > LATE_S:
            self._timer = self._reactor.callLater(self._check.effective_timeout_s, self._time_out)
        else:
            self._time_out()

    def _time_out(self) -> None:
        what = "reply" if self.connected else "connection"
        self._end_with(f"no {what} within {self._check.effective_timeout_s:g} s")

    def _end_with(self, why: str) -> None:
        if not self._is_over:
            self._end(self._kind.evaluate_end(bytes(self.received), why))

    def _end(self, result: Result) -> None:
        if self._is_over:
            return
        self._is_over = True
        if self._timer.active():
            self._timer.cancel()
        if self._connector.state == "connected" and self._kind.tls_host:
            # A graceful TLS shutdown would wait for the server.
            self._connector.transport.abortConnection()
        else:
            self._connector.disconnect()
        self.done.callback(result)


def _describe(reason: Failure) -> str:
    match reason.value:
        case error.ConnectionRefusedError():
            return "connection refused"
        case error.NoRouteError():
            return "no route to host"
        case error.ConnectError() as failure:
            return str(failure.args[0] if failure.args else "no connection").lower()[:80]
        case SSL.Error():
            return "the TLS handshake failed"
    return "connection closed without a reply"
