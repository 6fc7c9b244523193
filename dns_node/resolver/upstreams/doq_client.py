"""The client side of one connection for DNS over QUIC (RFC 9250)."""

import contextlib
import logging
import socket
from collections.abc import Callable
from typing import Any, Final

from aioquic.quic import events
from aioquic.quic.connection import QuicConnection
from aioquic.quic.packet import QuicErrorCode
from aioquic.tls import AlertDescription
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.resolver.question import Fault, Server
from dns_node.resolver.upstreams.faults import QueryError
from dns_node.system.local_addresses import socket_address
from dns_node.transports.client_tls import quic_configuration
from dns_node.transports.framing import frame, take_message
from dns_node.wire.transport import QUIC

READS_MAX: Final = 64
"""Maximum number of datagrams read per reactor iteration."""

_RECEIVE_OCTETS: Final = 65_535

# aioquic would log each failed handshake; the resolver reports the cause itself.
logging.getLogger("quic").disabled = True


@implementer(IReadDescriptor)
class DoqClient:
    """A connection to *server*, whose certificate must be valid for its `tls_name`. Raises OSError
    if there is no route to the server.

    *on_ready* is called after the handshake. *on_result* gets each query with its reply or its
    error. *on_end* is called if the connection ends by itself, and must call `close`. All three are
    called only from the reactor.
    """

    def __init__(
        self,
        reactor: Any,
        monotonic: Callable[[], float],
        server: Server,
        on_ready: Callable[[], None],
        on_result: Callable[[bytes, bytes | Exception], None],
        on_end: Callable[[Exception], None],
    ):
        self._reactor, self._on_result, self._on_end = reactor, on_result, on_end
        self._monotonic, self._on_ready = monotonic, on_ready
        self._streams: dict[int, tuple[bytes, bytearray]] = {}
        """The query of each unanswered stream, and as much of its reply as has arrived."""
        self._is_closed = False
        self._quic = QuicConnection(configuration=quic_configuration(QUIC.alpn, server.tls_name))
        self._peer = socket_address(server.address, server.port)
        family = socket.AF_INET6 if ":" in server.address else socket.AF_INET
        self._socket = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        try:
            self._socket.connect(self._peer)
        except OSError:
            self._socket.close()
            raise
        self._quic.connect(self._peer, self._monotonic())
        reactor.addReader(self)
        self._timer = reactor.callLater(0, self._run, self._handle_timer)

    def send(self, query: bytes) -> None:
        """Send *query* on a new stream, as soon as the server's certificate is verified."""
        stream = self._quic.get_next_available_stream_id()
        self._streams[stream] = query, bytearray()
        self._quic.send_stream_data(stream, frame(b"\0\0" + query[2:]), end_stream=True)
        self._wake_in(0)

    def close(self) -> None:
        """Close the connection; no callback is called afterwards."""
        if self._is_closed:
            return
        self._is_closed = True
        if self._timer.active():
            self._timer.cancel()
        self._reactor.removeReader(self)
        with self._socket, contextlib.suppress(OSError):
            self._quic.close()
            self._transmit()

    def fileno(self) -> int:
        """Return the descriptor of the socket."""
        return self._socket.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "recursion"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """End the connection, because the reactor has removed this reader."""
        if not self._is_closed:
            self._on_end(QueryError(Fault.CONNECTION_LOST, "the connection was lost"))

    def doRead(self) -> None:  # noqa: N802
        """Read the datagrams that have arrived; called by the reactor."""
        self._run(self._receive)

    def _receive(self) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(READS_MAX):
                octets = self._socket.recv(_RECEIVE_OCTETS)
                self._quic.receive_datagram(octets, self._peer, self._monotonic())

    def _handle_timer(self) -> None:
        self._quic.handle_timer(self._monotonic())

    def _run(self, step: Callable[[], None]) -> None:
        """Carry out *step*, send what is due, report the results, and set the timer."""
        failure = None
        try:
            step()
            self._transmit()
        except OSError as error:  # An ICMP error.
            failure = error
        due_s = self._quic.get_timer()
        if due_s is not None:
            self._wake_in(max(0.0, due_s - self._monotonic()))
        while not self._is_closed and (event := self._quic.next_event()) is not None:
            if isinstance(event, events.ConnectionClosing):
                failure = _error_of(event)
            elif isinstance(event, events.HandshakeCompleted):
                self._on_ready()
            elif result := self._read(event):
                self._on_result(*result)
        if failure is not None and not self._is_closed:
            self._on_end(failure)

    def _read(self, event: events.QuicEvent) -> tuple[bytes, bytes | Exception] | None:
        """Return the query that *event* completes, with its reply or its error; otherwise None."""
        if not isinstance(event, events.StreamDataReceived | events.StreamReset):
            return None
        if event.stream_id not in self._streams:
            return None
        query, received = self._streams[event.stream_id]
        reply = None
        if isinstance(event, events.StreamDataReceived):
            received += event.data
            if (reply := take_message(received)) is None and not event.end_stream:
                return None
        del self._streams[event.stream_id]
        return query, reply or ConnectionError("the server ended the stream without a reply")

    def _transmit(self) -> None:
        for octets, _ in self._quic.datagrams_to_send(self._monotonic()):
            with contextlib.suppress(BlockingIOError):  # QUIC repeats what is lost.
                self._socket.send(octets)

    def _wake_in(self, delay_s: float) -> None:
        if self._timer.active():
            self._timer.reset(delay_s)
        else:
            self._timer = self._reactor.callLater(delay_s, self._run, self._handle_timer)


def _error_of(event: events.ConnectionClosing) -> QueryError:
    """Return the error for the queries that were unanswered when the connection ended."""
    reason = "".join(filter(str.isprintable, event.reason_phrase)).lower()
    alert = event.error_code - QuicErrorCode.CRYPTO_ERROR
    if event.frame_type is None or not 0 <= alert <= 255:
        return QueryError(Fault.CONNECTION_LOST, "the connection was closed")
    if alert == AlertDescription.bad_certificate:
        return QueryError(Fault.BAD_CERTIFICATE, reason)
    return QueryError(Fault.TLS_ERROR, reason or f"alert {alert}")
