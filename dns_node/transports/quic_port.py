"""A UDP socket for QUIC (RFC 9000): routes each datagram to its connection, or creates a new
connection."""

import dataclasses
import socket
from collections.abc import Callable
from functools import partial
from random import Random
from typing import Any, Final, Protocol

from aioquic.buffer import Buffer
from aioquic.quic.configuration import SMALLEST_MAX_DATAGRAM_SIZE
from aioquic.quic.packet import (
    QuicHeader,
    QuicPacketType,
    encode_quic_retry,
    encode_quic_version_negotiation,
    pull_quic_header,
)
from aioquic.quic.retry import QuicRetryTokenHandler
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.diagnostics.metrics import INDEX
from dns_node.transports.answering import Answering
from dns_node.transports.certificate import Certificate
from dns_node.transports.connection_limits import ConnectionLimits
from dns_node.transports.datagram_batch import (
    ANCILLARY_SIZE_OCTETS,
    Ancillary,
    Datagram,
    Peer,
    reply_ancillary,
)
from dns_node.transports.quic_handover import Handover
from dns_node.transports.quic_state import ID_OCTETS, ConnectionIds, QuicState
from dns_node.wire.transport import Transport

BATCH_SIZE_MAX: Final = 16
"""Maximum number of datagrams read per wake-up. Each may start a handshake, which delays other
sockets."""

UNPROVEN_MAX: Final = 16
"""Maximum number of unfinished handshakes from unvalidated addresses; further clients get a
Retry."""

UNPROVEN_S: Final = 10.0
"""Time for which an unfinished handshake counts toward `UNPROVEN_MAX`, even if it fails sooner.
Otherwise a flood of failing handshakes would never trigger Retry."""

SILENCE_S: Final = 30
"""Minimum QUIC idle timeout. It must outlast a slow resolution, during which the client receives
nothing."""

SHUTDOWN_S: Final = 2.0
HANDOVER_S: Final = 10.0
"""Maximum time that a stopping worker waits for a busy client to pause. Used instead of
`SHUTDOWN_S` when a successor is already serving."""

_RETRIES: Final = INDEX["quic_retries"]
_SEND_FAILURES: Final = INDEX["send_failures"]


class Connection(Protocol):
    """The interface of `quic_connection.QuicConnection` that the port uses."""

    def receive(self, octets: bytes, peer: Peer) -> None:
        """Process a received datagram."""
        ...

    def process_pending(self) -> None:
        """Answer the received queries and send what is due."""
        ...

    def finish(self, timeout_s: float) -> None:
        """Close gracefully."""
        ...

    def evict_now(self) -> None:
        """Close now."""
        ...


class QuicFactory:
    """Creates a worker's QUIC connections for the transport *kind*. They count toward the limits in
    *connections*."""

    protocol: Callable[..., Connection]
    kind: Transport

    def __init__(self, answering: Answering, reactor: Any, connections: ConnectionLimits[Any]):
        self.answering, self.reactor, self.connections = answering, reactor, connections

    def listen(self, udp: socket.socket, certificate: Certificate, rng: Random) -> QuicPort:
        """Start serving QUIC on the bound socket *udp* with *certificate*, and return the new
        port."""
        port = QuicPort(udp, self, certificate, rng)
        port.handover.start()
        self.reactor.addReader(port)
        return port


@implementer(IReadDescriptor)
class QuicPort:
    """Reads the datagrams of one QUIC socket. *routes* maps connection IDs to the socket's
    connections."""

    def __init__(
        self, udp: socket.socket, factory: QuicFactory, certificate: Certificate, rng: Random
    ):
        self.factory = factory
        self.local: tuple[str, int] = udp.getsockname()[:2]
        self.routes: dict[bytes, Connection] = {}
        self._socket, self._certificate = udp, certificate
        block = factory.answering.block
        assert block.worker is not None, "a worker has an area"
        # With one secret for all ports, a port would give away the tokens of the others'
        # connections (RFC 9000 section 21.11).
        secret = block.hash_key + repr(self.local).encode()
        self._ids = ConnectionIds(block.worker, len(block.connections), secret, rng)
        self._tokens = QuicRetryTokenHandler()
        self._unproven: dict[bytes, float] = {}
        self._is_stopped = False
        self.handover = Handover(udp, factory.reactor, partial(self._take, is_passed_on=True))

    @property
    def is_handing_over(self) -> bool:
        """Whether this port still has connections while a successor takes the new ones."""
        return self.handover.has_successor and bool(self.routes)

    def fileno(self) -> int:
        """Return the socket's file descriptor, for the reactor to watch."""
        return self._socket.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return self.factory.kind.name

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Close the remaining connections when the reactor stops, so that their clients don't wait
        for a timeout. The socket itself is closed when the process exits."""
        for connection in set(self.routes.values()):
            connection.evict_now()

    def doRead(self) -> None:  # noqa: N802
        """Read a batch of datagrams and route them to their connections; called by the reactor."""
        datagrams: list[Datagram] = []
        for _ in range(BATCH_SIZE_MAX):
            try:
                octets, ancillary, _, peer = self._socket.recvmsg(65535, ANCILLARY_SIZE_OCTETS)
            except OSError:  # nothing more waits
                break
            datagrams.append((octets, peer, ancillary))
        self._take(datagrams, is_passed_on=False)

    def _take(self, datagrams: list[Datagram], *, is_passed_on: bool) -> None:
        """Route *datagrams* to their connections, then let each of these connections answer its
        queries in one batch. *is_passed_on* means that the other worker on this socket forwarded
        the datagrams."""
        affected: dict[Connection, None] = {}
        for octets, peer, ancillary in datagrams:
            try:
                connection = self._route(octets, peer, ancillary, is_passed_on)
            except Exception as error:
                self.factory.answering.report("a QUIC datagram could not be processed", error)
                continue
            if connection is not None:
                connection.receive(octets, peer)
                affected[connection] = None
        for connection in affected:
            connection.process_pending()

    def send(self, octets: bytes, peer: Peer, ancillary: Ancillary) -> None:
        """Send a datagram, from the address in *ancillary* if there is one."""
        try:
            self._socket.sendmsg((octets,), ancillary, 0, peer)
        except OSError:
            self.factory.answering.counters.add(_SEND_FAILURES)

    def note_proven(self, first_id: bytes) -> None:
        """Stop counting the connection with the initial ID *first_id* as unverified, because its
        handshake is complete."""
        self._unproven.pop(first_id, None)

    def stop(self) -> None:
        """Stop accepting connections, and close the existing ones gracefully."""
        self._is_stopped = True
        for connection in set(self.routes.values()):
            connection.finish(HANDOVER_S if self.handover.has_successor else SHUTDOWN_S)

    def _route(
        self, octets: bytes, peer: Peer, received: Ancillary, is_passed_on: bool
    ) -> Connection | None:
        """Return the connection for a datagram, creating it if needed. Return None if the datagram
        was dropped, forwarded to the other worker, or answered statelessly."""
        try:
            header = pull_quic_header(Buffer(data=octets), host_cid_length=ID_OCTETS)
        except ValueError:
            return None
        if (known := self.routes.get(header.destination_cid)) is not None:
            return known
        # A datagram that neither worker recognizes is handled by the successor.
        if self.handover.has_successor or (self.handover.has_predecessor and not is_passed_on):
            self.handover.pass_on(octets, peer, received)
            return None
        if self._is_stopped:
            return None
        ancillary = reply_ancillary(received)
        versions = self._certificate[self.factory.kind.name].supported_versions
        reply = None
        if header.packet_type == QuicPacketType.ONE_RTT:
            reply = self._ids.compose_reset(header.destination_cid, len(octets))
        elif len(octets) < SMALLEST_MAX_DATAGRAM_SIZE or not header.version:
            pass  # RFC 9000 sections 5.2.2, 6.1 and 14.1
        elif header.version not in versions:
            reply = encode_quic_version_negotiation(
                source_cid=header.destination_cid,
                destination_cid=header.source_cid,
                supported_versions=versions,
            )
        elif header.packet_type == QuicPacketType.INITIAL:
            return self._begin(header, peer, ancillary)
        if reply is not None:
            self.send(reply, peer, ancillary)
        return None

    def _begin(self, header: QuicHeader, peer: Peer, ancillary: Ancillary) -> Connection | None:
        """Return a new connection for the Initial packet with *header*. If the client must validate
        its address first, send a Retry and return None."""
        factory, first_id = self.factory, header.destination_cid
        now_s = factory.reactor.seconds()
        original_id = self._read_token(header, peer, now_s)
        if original_id is None:
            self._unproven = {key: end_s for key, end_s in self._unproven.items() if end_s > now_s}
            if len(self._unproven) >= UNPROVEN_MAX or first_id in self._unproven:
                factory.answering.counters.add(_RETRIES)
                self.send(self._compose_retry(header, peer, now_s), peer, ancillary)
                return None
            self._unproven[first_id] = now_s + UNPROVEN_S
        idle_s = max(factory.connections.limits.tcp_idle_s, SILENCE_S)
        configuration = self._certificate[factory.kind.name]
        state = QuicState(
            self._ids,
            configuration=dataclasses.replace(configuration, idle_timeout=idle_s),
            original_destination_connection_id=first_id if original_id is None else original_id,
            retry_source_connection_id=None if original_id is None else first_id,
        )
        return factory.protocol(self, state, first_id, peer, ancillary, original_id is not None)

    def _read_token(self, header: QuicHeader, peer: Peer, now_s: float) -> bytes | None:
        """Return the original destination connection ID from a valid Retry token, else None. An
        invalid token is not an error: another server may have issued it (RFC 9000 section
        8.1.3)."""
        try:
            return self._tokens.validate_token(
                address=peer, destination_cid=header.destination_cid, token=header.token, now=now_s
            )
        except ValueError:
            return None

    def _compose_retry(self, header: QuicHeader, peer: Peer, now_s: float) -> bytes:
        assert header.version is not None, "the header is a long one"
        next_id = self._ids.make()
        return encode_quic_retry(
            version=header.version,
            source_cid=next_id,
            destination_cid=header.source_cid,
            original_destination_cid=header.destination_cid,
            retry_token=self._tokens.create_token(
                address=peer,
                original_destination_connection_id=header.destination_cid,
                retry_source_connection_id=next_id,
                now=now_s,
            ),
        )
