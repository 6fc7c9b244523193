"""A client's QUIC connection, with one stream per query: enforces its limits and answers its
queries."""

from abc import ABC, abstractmethod
from collections import OrderedDict
from functools import partial
from typing import Any, Final, NamedTuple

import msgspec
from aioquic.quic import events
from aioquic.quic.packet import QuicErrorCode, QuicFrameType

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.client import Client
from dns_node.transports.answering import Send
from dns_node.transports.connection_limits import Place
from dns_node.transports.datagram_batch import Ancillary, Peer
from dns_node.transports.quic_port import QuicPort
from dns_node.transports.quic_state import QuicState
from dns_node.transports.server_name import find_device_id
from dns_node.transports.tcp import PENDING_MAX
from dns_node.transports.whole_queries import answer_all

RECEIVED_OCTETS_MAX: Final = 131_072
"""Maximum total size of a connection's unprocessed queries; beyond it, the connection is closed."""

UNACKNOWLEDGED_OCTETS_MAX: Final = 65_536
"""Maximum size of unacknowledged replies; beyond it, no further queries are answered until the
client catches up."""

QUERIES_PER_KEY: Final = 100_000
"""The connection changes its keys after this many queries (RFC 9001 section 6.6)."""

QUIET_S: Final = 0.5
"""A connection that is ending waits this long for queries that are on their way."""

UNFINISHED_S: Final = 2.0
"""A connection that is ending waits this long for a client that does not complete its streams."""

_IDLE_CLOSED: Final = INDEX["tcp_idle_closed"]
_HANDSHAKES: Final = INDEX["quic_handshakes"]
_FAILED: Final = INDEX["quic_failed"]
_ERRORS: Final = INDEX["quic_errors"]


class ErrorCodes(NamedTuple):
    """The codes with which an application protocol closes connections."""

    none: int
    internal: int
    excessive_load: int


class ClientError(Exception):
    """The client broke a rule, so its connection is closed with *code* and *reason*."""

    def __init__(self, code: int, reason: str):
        super().__init__(reason)
        self.code = code


class QuicConnection(ABC):
    """A server connection on *port* whose initial connection ID is *first_id*. Subclasses implement
    the application protocol.

    The connection counts toward the TCP connection limits only once the client's address is
    validated, by a Retry (*is_proven*) or by the handshake, so that spoofed packets can't evict
    real clients. Until then, aioquic sends at most three times what it has received (RFC 9000
    section 8.1). aioquic allows 128 concurrent streams. An exception closes only this connection.
    """

    codes: ErrorCodes
    neighbours: OrderedDict[QuicConnection, Place]

    def __init__(
        self, port: QuicPort, state: QuicState, first_id: bytes, peer: Peer, ancillary: Ancillary,
        is_proven: bool,
    ):  # fmt: skip
        self._port, self._state, self._first_id, self._ancillary = port, state, first_id, ancillary
        factory = port.factory
        self._answering, self._clock = factory.answering, factory.reactor
        self._connections, self._counters = factory.connections, factory.answering.counters
        self._client = Client(peer[0], peer[1], factory.kind)
        self._ids = {first_id, state.host_cid}
        port.routes.update(dict.fromkeys(self._ids, self))
        self.active_s = self._clock.seconds()
        self._is_proven, self._is_counted = is_proven, False
        self._is_open = self._is_over = False
        self._ending_s: float | None = None
        """When the graceful close began, or None."""
        self._timeout_s = 0.0
        self._received: dict[int, int] = {}
        """The number of octets received on each stream whose query has not been processed yet."""
        self._waiting: dict[int, tuple[bytes, Client]] = {}
        """The complete queries that wait to be answered, each with its client, by stream."""
        self._unacknowledged: dict[int, int] = {}
        self._pending = self._queries = 0
        self._timer: Any = None

    def __del__(self) -> None:
        # Not in `_close`, whose callers may still use the state.
        self._state.release()

    @abstractmethod
    def _read(self, event: events.QuicEvent) -> None:
        """Handle a stream *event*, and pass complete queries to `_ask`. Raises ClientError."""

    @abstractmethod
    def _write(self, stream: int, reply: bytes | None) -> None:
        """Send *reply* on *stream* and end the stream. None means that the query gets no reply."""

    @abstractmethod
    def _announce_end(self) -> None:
        """Tell the client to send further queries on a new connection, if the protocol can."""

    @property
    def is_in_use(self) -> bool:
        """Whether a query on this connection is being answered."""
        return self._pending > 0

    def receive(self, octets: bytes, peer: Peer) -> None:
        """Feed a datagram to the connection; the caller must then call `process_pending`."""
        if self._is_over:
            return
        try:
            self._state.receive_datagram(octets, peer, self._clock.seconds())
            if self._is_proven:
                self._admit()
        except Exception as error:
            self._fail(error)

    def process_pending(self) -> None:
        """Answer the received queries, send the pending datagrams, and set the connection's next
        timer."""
        if self._is_over:
            return
        try:
            self._handle_events()
            self._answer_waiting()
            self._transmit()
            self._close_if_due()
        except ClientError as error:
            self._counters.add(_ERRORS)
            self._close(error.code, str(error))
        except Exception as error:
            self._fail(error)

    def evict_now(self) -> None:
        """Close immediately, because the connection is evicted or the worker exits."""
        try:
            self._close_now()
        except Exception as error:
            self._fail(error)

    def finish(self, timeout_s: float = 0.0) -> None:
        """Close the connection gracefully, without losing a query.

        The client's stream limit is no longer raised. Queries that still arrive are answered,
        unless `_announce_end` has refused them. The connection closes when the client has used all
        its streams or pauses. After *timeout_s*, it closes as soon as no stream is open.
        """
        if self._is_over or self._ending_s is not None:
            return
        self._ending_s, self._timeout_s = self._clock.seconds(), timeout_s
        self._state.freeze_stream_limit()
        self._admit()  # The worker waits for a handshake that is under way, too.
        self._announce_end()
        self.process_pending()

    # Receiving

    def _admit(self) -> None:
        if self._is_counted:
            return
        self._is_counted = self._connections.admit(self, self._client.address)
        if not self._is_counted:
            self._state.close(QuicErrorCode.CONNECTION_REFUSED, QuicFrameType.PADDING)

    def _handle_events(self) -> None:
        state = self._state
        if (peer := state.get_peer_address()) and peer[0] != self._client.address:
            # Access, views and limits go by the address, and the new one may be forged.
            state.close(self.codes.none, reason_phrase="the address has changed")
        while not state.is_closing() and (event := state.next_event()) is not None:
            match event:
                case events.StreamDataReceived():
                    self._count_received(event.stream_id, len(event.data))
                case events.StreamReset() | events.StopSendingReceived():
                    self._waiting.pop(event.stream_id, None)
                case events.ConnectionIdIssued():
                    self._ids.add(event.connection_id)
                    self._port.routes[event.connection_id] = self
                case events.ConnectionIdRetired():
                    self._ids.discard(event.connection_id)
                    self._port.routes.pop(event.connection_id, None)
                case events.HandshakeCompleted():
                    self._is_open = True
                    self._counters.add(_HANDSHAKES)
                    self._port.note_proven(self._first_id)
                    self._admit()
                    self._take_device_id()
            self._read(event)

    def _take_device_id(self) -> None:
        own_name = self._answering.settings.config.encrypted_dns.name
        claimed_id = find_device_id(self._state.take_server_name(), own_name)
        self._client = msgspec.structs.replace(self._client, claimed_id=claimed_id)

    def _count_received(self, stream: int, size_octets: int) -> None:
        if stream & 2:
            return  # unidirectional: it carries no query
        self._received[stream] = self._received.get(stream, 0) + size_octets
        if sum(self._received.values()) > RECEIVED_OCTETS_MAX:
            raise ClientError(self.codes.excessive_load, "too many unfinished queries")

    def _ask(self, stream: int, query: bytes, client: Client | None = None) -> None:
        """Queue the *query* of *stream* to be answered, unless it was cancelled. *client* is the
        client reported by a proxy, or None for the peer itself."""
        if self._state.can_send_stream_data(stream):
            self._waiting[stream] = query, client or self._client

    # Answering

    def _answer_waiting(self) -> None:
        while self._may_answer():
            stream = next(iter(self._waiting))
            query, client = self._waiting.pop(stream)
            self._received.pop(stream, None)
            self._queries += 1
            if self._queries % QUERIES_PER_KEY == 0:
                self._state.request_key_update()
            self._note_activity()
            self._counters.add(INDEX[self._client.transport.counter])
            asked, local = [(stream, query)], self._port.local
            answer_all(self._answering, asked, client, local, self._send, self._defer)

    def _defer(self, stream: int) -> Send:
        self._pending += 1
        return partial(self._send_later, stream)

    def _send_later(self, stream: int, reply: bytes | None) -> None:
        self._pending -= 1
        if self._is_over:
            return
        self._note_activity()
        self._send(stream, reply)
        self._wake_at(0)  # Deferred, since this may be called from within `process_pending`.

    def _send(self, stream: int, reply: bytes | None) -> None:
        if self._state.can_send_stream_data(stream) and not self._state.is_closing():
            self._unacknowledged[stream] = len(reply or b"")
            self._write(stream, reply)

    def _note_activity(self) -> None:
        self.active_s = self._clock.seconds()
        self.neighbours.move_to_end(self)

    def _may_answer(self) -> bool:
        return (
            bool(self._waiting)
            and self._pending < PENDING_MAX
            and sum(self._unacknowledged.values()) <= UNACKNOWLEDGED_OCTETS_MAX
            and not self._state.is_closing()
        )

    # Sending and ending

    def _transmit(self) -> None:
        """Send the pending datagrams, and forget the finished streams. aioquic discards finished
        streams only while sending."""
        state = self._state
        self._send_datagrams()
        for sizes in (self._received, self._unacknowledged):
            for stream in [each for each in sizes if not state.has_stream(each)]:
                del sizes[stream]
        self._handle_events()  # Registers newly issued connection IDs.

    def _close_if_due(self) -> None:
        """Close the connection if QUIC is already closing it, if it has been idle for too long, or
        if its graceful shutdown is complete. Otherwise set the next timer."""
        now_s = self._clock.seconds()
        if self._pending:
            end_s = now_s + QUIET_S
            if self._ending_s is not None and now_s >= self.active_s + QUIET_S:
                self._state.freeze_stream_limit()  # A slow name must not hold up other queries.
        elif self._ending_s is None:
            end_s = self.active_s + self._connections.limits.tcp_idle_s
        else:
            end_s = self._graceful_end_s(self._ending_s)
        if self._state.is_closing() or end_s <= now_s:
            is_idle = self._is_open and self._ending_s is None and not self._state.is_closing()
            self._counters.add(_IDLE_CLOSED, is_idle)
            self._close_now()
        elif self._may_answer():
            self._wake_at(now_s)
        else:
            self._wake_at(min(end_s, self._state.get_timer() or end_s))

    def _graceful_end_s(self, began_s: float) -> float:
        """Return when to close a connection that has been ending since *began_s*."""
        last_s: float = max(self.active_s, began_s)
        if self._state.has_open_streams:
            return last_s + UNFINISHED_S
        if self._state.has_used_all_streams:
            return began_s  # No query can be on its way.
        return min(last_s + QUIET_S, began_s + self._timeout_s)

    def _close_now(self) -> None:
        """Close now, without an error.  HTTP/3 first tells the client which of its requests it may
        repeat (RFC 9114 section 5.2)."""
        if self._is_open and not self._is_over and self._ending_s is None:
            self._announce_end()
            self._send_datagrams()
        self._close(self.codes.none)

    def _send_datagrams(self) -> None:
        for octets, peer in self._state.datagrams_to_send(self._clock.seconds()):
            self._port.send(octets, peer, self._ancillary)

    def _wake_at(self, due_s: float) -> None:
        wait_s = max(due_s - self._clock.seconds(), 0)
        if self._timer is None:
            self._timer = self._clock.callLater(wait_s, self._wake)
        else:
            self._timer.reset(wait_s)

    def _wake(self) -> None:
        self._timer = None
        try:
            self._state.handle_timer(self._clock.seconds())
        except Exception as error:
            self._fail(error)
        self.process_pending()

    def _fail(self, error: Exception) -> None:
        client = self._answering.describe(self._client)
        self._answering.report(f"a QUIC connection from {client} failed", error)
        self._close(self.codes.internal)

    def _close(self, code: int, reason: str = "") -> None:
        """Send CONNECTION_CLOSE and discard the connection at once. If that packet is lost, the
        client's next packet gets a Stateless Reset (RFC 9000 section 10.2)."""
        if self._is_over:
            return
        self._is_over = True
        self._counters.add(_FAILED, not self._is_open)
        self._connections.forget(self)
        for each in self._ids:
            self._port.routes.pop(each, None)
        if self._timer is not None:
            self._timer.cancel()
        try:
            self._state.close(code, reason_phrase=reason)
            self._send_datagrams()
        except Exception as error:
            self._answering.report("a QUIC connection could not be closed", error)
