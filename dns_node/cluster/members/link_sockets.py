"""Listen and connect with mutual TLS 1.3."""

import errno
from typing import Any, Protocol

from twisted.internet.defer import Deferred, fail, succeed
from twisted.internet.error import CannotListenError
from twisted.internet.protocol import Factory
from twisted.protocols.tls import TLSMemoryBIOFactory, TLSMemoryBIOProtocol
from twisted.python.failure import Failure
lazy from twisted.internet.endpoints import (
    HostnameEndpoint,
    TCP4ClientEndpoint,
    TCP6ClientEndpoint,
)

from dns_node.cluster.members.location import join_location, split_location
from dns_node.config.image import image_name
from dns_node.diagnostics.errors import InputError, Problem

CONNECT_TIMEOUT_S = 3.0
BACKLOG = 128
HANDSHAKE_RECORD = 22
"""The first octet of a TLS handshake (RFC 8446 section 5.1); two octets of version and two of
length follow."""


class LinkCredentials(Protocol):
    """The key and the TLS settings of this node (`node_key.NodeKey`)."""

    fingerprint: str
    """The fingerprint of this node's key."""

    def clientConnectionForTLS(self, protocol: Any) -> Any:
        """Return the OpenSSL connection for the dialing side."""

    def serverConnectionForTLS(self, protocol: Any) -> Any:
        """Return the OpenSSL connection for the listening side."""

    def peer_fingerprint(self, transport: Any) -> str:
        """Return the fingerprint of the key with which the peer on *transport* authenticated in the
        TLS handshake."""


class _Link(TLSMemoryBIOProtocol):
    """TLS protocol that tells the wrapped `PeerConnection` about octets that don't complete a TLS
    record. A record of 16 KiB takes a second at 128 kbit/s."""

    def dataReceived(self, data: bytes) -> None:
        connection: Any = self.wrappedProtocol
        before = connection.received_octets
        super().dataReceived(data)
        if connection.received_octets == before:
            connection.note_partial_frame()


class _Listening(_Link):
    """Server-side TLS protocol that delays the handshake until the first TLS record is complete.

    Only then does it ask the wrapped protocol whether the handshake may begin, so a client that
    trickles single octets does not use up the handshake rate limit.
    """

    _has_begun = False

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._first = bytearray()

    def dataReceived(self, data: bytes) -> None:
        if not self._has_begun:
            self._first += data
            is_tls = self._first[0] == HANDSHAKE_RECORD
            if is_tls and len(self._first) < 5 + int.from_bytes(self._first[3:5], "big"):
                return
            protocol: Any = self.wrappedProtocol
            if not protocol.may_start_handshake():
                return
            self._has_begun = True
            data = bytes(self._first)
            self._first.clear()
        super().dataReceived(data)


def listen(reactor: Any, location: str, factory: Factory, key: LinkCredentials) -> Deferred[Any]:
    """Return a Deferred of the listening port. If the address is not available, the Deferred fails
    with an InputError that names the address and gives a hint."""
    try:
        host, port = split_location(location)
    except ValueError as error:
        return fail(InputError([Problem("raft_loc", str(error))]))
    served: Any = TLSMemoryBIOFactory(key, False, factory)  # type: ignore[arg-type]
    served.protocol = _Listening
    if host == "localhost":
        host = "127.0.0.1"
    resolved = succeed(host) if is_address(host) else reactor.resolve(host)
    resolved.addCallback(lambda address: _listen(reactor, address, port, served))
    return resolved.addErrback(_explain, location)


def _listen(reactor: Any, address: str, port: int, factory: Any) -> Any:
    try:
        return reactor.listenTCP(port, factory, backlog=BACKLOG, interface=address)
    except CannotListenError as error:
        is_foreign = error.socketError.errno == errno.EADDRNOTAVAIL
        if is_foreign and image_name() and address != _wildcard(address):
            # This is the address of the container's host or of a NAT, which forwards the port.
            return _listen(reactor, _wildcard(address), port, factory)
        if address != "::" or error.socketError.errno != errno.EAFNOSUPPORT:
            raise
        # [::] means all addresses, including IPv4, and this kernel supports only IPv4.
        return reactor.listenTCP(port, factory, backlog=BACKLOG)


def connect(reactor: Any, location: str, factory: Factory, key: LinkCredentials) -> Deferred[Any]:
    """Return a Deferred of the connected protocol, before the TLS handshake.  Names are resolved
    outside the reactor's thread.  It fails with ValueError when *location* is malformed."""
    try:
        host, port = split_location(location)
    except ValueError as error:
        return fail(error)
    kind: Any = HostnameEndpoint
    if is_address(host):
        kind = TCP6ClientEndpoint if ":" in host else TCP4ClientEndpoint
    endpoint = kind(reactor, host, port, timeout=CONNECT_TIMEOUT_S)
    dialing: Any = TLSMemoryBIOFactory(key, True, factory)  # type: ignore[arg-type]
    # The default protocol would also hold each frame back until the reactor's next iteration.
    dialing.protocol = _Link
    return endpoint.connect(dialing).addCallback(lambda tls: tls.wrappedProtocol)


def is_address(host: str) -> bool:
    """Return whether *host* is an IP address, and not a name."""
    return ":" in host or host.replace(".", "").isdigit()


def _wildcard(host: str) -> str:
    return "::" if ":" in host else "0.0.0.0"


def _explain(failure: Failure, location: str) -> None:
    host, port = split_location(location)
    cause = failure.value.socketError if failure.check(CannotListenError) else failure.value
    match getattr(cause, "errno", None):
        case errno.EADDRINUSE:
            hint = (
                f"Find the program with `ss -ltnp 'sport = :{port}'`, stop it, or change raft_loc."
            )
        case errno.EACCES:
            hint = "Choose a port above 1023."
        case _:
            hint = (
                "Correct the address. If it belongs to a NAT or a container's host that forwards "
                f"the port, set raft_listen to {join_location(_wildcard(host), port)}."
            )
    why = str(getattr(cause, "strerror", None) or cause).lower().rstrip(".")
    raise InputError([Problem(f"raft_loc {location}", f"cannot listen here: {why}.", hint)])
