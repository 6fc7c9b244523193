"""One connection between two nodes: hello, frames, pings, bounded buffers."""

from collections import deque
from typing import Any, Protocol

from twisted.internet.interfaces import IHandshakeListener, IPushProducer
from twisted.internet.protocol import Protocol as TwistedProtocol
from twisted.python.failure import Failure
from zope.interface import implementer

from dns_node.cluster.event import Event
from dns_node.cluster.members.frames import (
    DATA,
    ECHO_REPLY,
    ECHO_REQUEST,
    HELLO,
    PING,
    REFUSAL,
    FrameReader,
    compose_frame,
)
from dns_node.cluster.members.hello import (
    Hello,
    Peer,
    PeerRefusal,
    compose_hello,
    compose_refusal,
    parse_hello,
    parse_refusal,
)
from dns_node.cluster.members.link_sockets import LinkCredentials
from dns_node.cluster.members.location import join_location
from dns_node.diagnostics.errors import WireError

BUFFER_OCTETS_MAX = 8 * 1024 * 1024
HELLO_TIMEOUT_S = 5.0
REFUSAL_LINGER_S = 1.0
SILENT_TICKS_MAX = 6
OVERDUE_TICKS = 4
"""A running peer sends something at least every second tick."""
ECHOES_MAX = 16


class ConnectionOwner(Protocol):
    """The interface of `peer_links.PeerLinks` that a connection uses."""

    reactor: Any
    key: LinkCredentials

    def our_hello(self, connection: PeerConnection) -> Hello:
        """Return the hello, the frame in which this node describes itself, to send on
        *connection*."""
        ...

    def may_start_handshake(self, connection: PeerConnection) -> bool:
        """Return whether to begin the TLS handshake; if not, the owner ends the connection."""
        ...

    def connection_made(self, connection: PeerConnection) -> None:
        """Register the newly opened *connection*, whose peer is not authenticated yet."""
        ...

    def hello_received(self, connection: PeerConnection, theirs: Hello) -> None:
        """Handle the peer's first hello or a later update."""
        ...

    def data_received(self, connection: PeerConnection, octets: bytes) -> None:
        """Handle one data frame."""
        ...

    def data_arriving(self, connection: PeerConnection) -> None:
        """Note that a part of a frame has arrived."""
        ...

    def refused(self, connection: PeerConnection, refusal: PeerRefusal) -> None:
        """Handle the peer's *refusal* to accept this node; the connection is closed afterwards."""
        ...

    def report(self, connection: PeerConnection, name: str, what: str) -> None:
        """Increment the fault counter *name* and log *what* the peer did; the connection is closed
        afterwards."""
        ...

    def connection_lost(self, connection: PeerConnection, reason: Failure) -> None:
        """Note that the connection has ended; called once."""
        ...


@implementer(IHandshakeListener, IPushProducer)
class PeerConnection(TwistedProtocol):
    """One connection to another node; the *owner* decides whether to accept the peer.

    *number* increases with each connection of this process. *dialed_node* is the node that we
    dialed, '' for any node, or None for an inbound connection. For an outbound connection, *kind*
    is its purpose and *token* the join token. The side that dialed sends its hello first. The other
    side answers only after it has accepted the peer, so unknown peers learn nothing.
    """

    transport: Any

    def __init__(
        self,
        owner: ConnectionOwner,
        number: int,
        dialed_node: str | None = None,
        kind: str = "raft",
        token: str = "",
    ) -> None:
        self.owner = owner
        self.number = number
        self.dialed_node = dialed_node
        self.kind = kind
        self.token = token
        self.fingerprint = ""
        """The fingerprint of the key with which the peer authenticated in the TLS handshake."""
        self.peer: Peer | None = None
        self.host = self.address = "?"
        self.is_closed = self._is_lost = False
        self.is_paused = False
        self.is_reading_paused = False
        self.received_octets = 0
        """The number of octets that have arrived, including those of an incomplete frame."""
        self.linked_since_s = 0.0
        """Since when the peer has been connected to any member, on this node's clock."""
        self.echoes: deque[bytes] = deque(maxlen=ECHOES_MAX)
        """The payloads of the latest echo replies."""
        self.drained: Event[[]] = Event()
        self._reader = FrameReader()
        self._queue: deque[bytes] = deque()
        self._queued_octets = 0
        self._silent_ticks = 0
        self._has_sent = False
        """Whether data was sent since the last tick."""
        self._timer: Any = None

    # Called by Twisted

    def connectionMade(self) -> None:
        """Configure the socket, and start the timeout for the peer's opening message."""
        address = self.transport.getPeer()
        # A socket bound to [::] reports IPv4-mapped addresses (RFC 4291 section 2.5.5.2).
        self.host = address.host.removeprefix("::ffff:")
        self.address = join_location(self.host, address.port)
        # TLS transports have these methods, in-memory ones don't.
        if hasattr(self.transport, "setTcpNoDelay"):
            self.transport.setTcpNoDelay(True)
            self.transport.setTcpKeepAlive(True)
        self.transport.registerProducer(self, True)
        self._timer = self.owner.reactor.callLater(HELLO_TIMEOUT_S, self._on_no_hello)
        self.owner.connection_made(self)

    def may_start_handshake(self) -> bool:
        """Return whether to begin the TLS handshake of a peer that has dialed this node."""
        return self.owner.may_start_handshake(self)

    def handshakeCompleted(self) -> None:
        """Record the fingerprint of the peer's verified key, and send the hello if this node
        dialed."""
        self.fingerprint = self.owner.key.peer_fingerprint(self.transport)
        if not self.fingerprint:
            self.owner.report(self, "tls_failed", "has a certificate that can't be read")
            self.abort()
        elif self.dialed_node is not None:
            self.send_hello()

    def dataReceived(self, data: bytes) -> None:
        """Pass on each complete frame; malformed octets end the connection."""
        self._silent_ticks = 0
        self.received_octets += len(data)
        if self.is_closed:
            return
        self._reader.feed(data)
        try:
            # A frame may cause this connection to close; any later frames are then ignored.
            while not self.is_closed and (frame := self._reader.next_frame()) is not None:
                self._on_frame(*frame)
        except WireError as error:
            self.owner.report(self, "bad_octets", f"sent {error}")
            self.abort()
        if self._reader.has_partial_frame:
            self.note_partial_frame()

    def note_partial_frame(self) -> None:
        """Count octets that don't complete a frame yet as a sign of life."""
        self._silent_ticks = 0
        if not self.is_closed:
            self.owner.data_arriving(self)

    def connectionLost(self, reason: Failure) -> None:  # type: ignore[override]
        """Release the connection's resources and notify the owner."""
        self.is_closed = self._is_lost = True
        self._stop_timer()
        self._queue.clear()
        self.owner.connection_lost(self, reason)

    def pauseProducing(self) -> None:
        """The socket's buffer is full: queue frames from now on."""
        self.is_paused = True

    def resumeProducing(self) -> None:
        """Write the queued frames until the socket's buffer is full again."""
        self.is_paused = False
        while self._queue and not self.is_paused and not self.is_closed:
            frame = self._queue.popleft()
            self._queued_octets -= len(frame)
            self.transport.write(frame)
        if not self.is_paused:
            self.drained.emit()

    def stopProducing(self) -> None:
        """Nothing to do: connectionLost follows."""

    # Called by the owner

    def send(self, octets: bytes) -> bool:
        """Send one data frame.  Return False when it was dropped, because the connection is closed
        or more than 8 MiB are queued."""
        self._has_sent = True
        return self._send_frame(DATA, octets)

    def send_hello(self) -> None:
        """Send the peer a `Hello` message with this node's identity and current state."""
        self._send_frame(HELLO, compose_hello(self.owner.our_hello(self)))

    def request_echo(self, payload: bytes) -> None:
        """Ask the peer to send *payload* back."""
        self._send_frame(ECHO_REQUEST, payload)

    @property
    def is_overdue(self) -> bool:
        """Whether the peer has been silent for longer than a running node would be."""
        return self._silent_ticks >= OVERDUE_TICKS

    def accept(self, peer: Peer) -> None:
        """Mark the peer as accepted, and allow frames of all kinds from now on."""
        self.peer = peer
        self._reader.accept_all()
        self._stop_timer()

    def tick(self) -> None:
        """Run once a second: send a ping if no data was sent, and abort after six ticks without
        input.

        Ticks are counted instead of elapsed time. If this process was suspended for a minute, the
        peer's data is waiting in the socket and must be read before the peer is declared silent.
        """
        if self.peer is None or self.is_closed or self.is_reading_paused:
            return
        self._silent_ticks += 1
        if self._silent_ticks > SILENT_TICKS_MAX:
            self.owner.report(self, "silent", "has been silent for 6 s")
            self.abort()
        elif not self.is_paused and not self._has_sent:
            self._send_frame(PING, b"")
        self._has_sent = False

    def refuse(self, refusal: PeerRefusal) -> None:
        """Send *refusal* to the peer and close the connection."""
        if self.is_closed:
            return
        self._send_frame(REFUSAL, compose_refusal(refusal))
        self.close()

    def close(self) -> None:
        """Close within a second, after sending what was written."""
        if self.is_closed:
            return
        self.is_closed = True
        self._stop_timer()
        self.transport.unregisterProducer()
        for frame in self._queue:
            self.transport.write(frame)
        self._queue.clear()
        self.transport.loseConnection()
        self._timer = self.owner.reactor.callLater(REFUSAL_LINGER_S, self.transport.abortConnection)

    def abort(self) -> None:
        """Close at once; nothing more is delivered."""
        if self.transport is not None and not self._is_lost:
            self.is_closed = True
            self.transport.abortConnection()

    def pause_reading(self) -> None:
        """Stop reading from the socket, to apply backpressure to the peer."""
        self.is_reading_paused = True
        self.transport.pauseProducing()

    def resume_reading(self) -> None:
        """Read again after `pause_reading`."""
        self.is_reading_paused = False
        self._silent_ticks = 0
        if not self.is_closed:
            self.transport.resumeProducing()

    # Internal

    def _send_frame(self, kind: int, payload: bytes) -> bool:
        if self.is_closed or self.transport is None:
            return False
        frame = compose_frame(kind, payload)
        if not self.is_paused and not self._queue:
            self.transport.write(frame)
            return True
        if self._queue and self._queued_octets + len(frame) > BUFFER_OCTETS_MAX:
            return False
        self._queue.append(frame)
        self._queued_octets += len(frame)
        return True

    def _on_frame(self, kind: int, payload: bytes) -> None:
        if kind == HELLO:
            self.owner.hello_received(self, parse_hello(payload))
        elif kind == DATA:
            self.owner.data_received(self, payload)
        elif kind == ECHO_REQUEST:
            self._send_frame(ECHO_REPLY, payload)
        elif kind == ECHO_REPLY:
            self.echoes.append(payload)
        elif kind == REFUSAL:
            self.owner.refused(self, parse_refusal(payload))
            self.abort()

    def _on_no_hello(self) -> None:
        self._timer = None
        self.owner.report(self, "no_hello", "sent no hello in time")
        self.abort()

    def _stop_timer(self) -> None:
        if self._timer is not None and self._timer.active():
            self._timer.cancel()
        self._timer = None
