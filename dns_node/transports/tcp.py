"""DNS over TCP (RFC 7766), with pipelining and with limits on memory and idle time."""

from collections import OrderedDict
from functools import partial
from typing import Any, Final

import msgspec
from twisted.internet.interfaces import IHalfCloseableProtocol, IPushProducer
from twisted.internet.protocol import Factory, Protocol
from zope.interface import implementer

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Relay
from dns_node.transports.answering import Answering, ClientSocket, Remainder, Tickets
from dns_node.transports.connection_limits import ConnectionLimits, Place
from dns_node.transports.framing import frame, take_message
from dns_node.transports.proxy import ProxyHeaderError, read_header
from dns_node.transports.proxy_log import log_problem
from dns_node.transports.relaying import RelayedReply
from dns_node.transports.sending import acknowledge_now, has_peer_closed, has_unsent, write_now
from dns_node.transports.server_name import find_device_id
from dns_node.transports.tcp_fast_path import WAITING_PER_READ_MAX, TcpFastPath
from dns_node.wire.health_probe import is_probe
from dns_node.wire.transport import TCP, Transport

QUERIES_PER_BATCH_MAX: Final = 64
"""Maximum number of queries that Python answers on one connection per reactor iteration."""

GATHERED_OCTETS_MAX: Final = 16_384
"""The replies of a batch leave in one write, or in several once they have reached this size."""

NATIVE_QUERIES_PER_BATCH_MAX: Final = 256
"""Maximum number of queries per connection and iteration with the native core."""

BATCHES_BEFORE_FAST_PATH: Final = 3
"""Number of batches after which a connection moves to `TcpFastPath`. Most connections end sooner,
and moving them would cost more than it saves."""

PENDING_MAX: Final = 100
"""Maximum number of concurrent resolutions per connection; reading pauses at this limit."""

_QUERIES_TCP: Final = INDEX["queries_tcp"]
_REPLIES_TCP: Final = INDEX["replies_tcp"]
_BATCHES: Final = INDEX["batches"]
_IDLE_CLOSED: Final = INDEX["tcp_idle_closed"]
_PROXY_REFUSED: Final = INDEX["proxy_refused"]


@implementer(IHalfCloseableProtocol, IPushProducer)
class TcpConnection(Protocol):
    """One client's connection.

    Memory is bounded: while more than 64 KiB of replies are unsent, nothing is read or answered, so
    a connection holds at most two messages and two reactor buffers (below 256 KiB). A connection is
    closed if no complete query arrives within the idle timeout, even if single octets trickle in,
    or if the client does not read its replies for that long.

    Deferred replies are sent as they become ready, in any order (RFC 7766 section 6.2.1.1), and
    before the connection is closed. No further query is read while one is relayed to another
    process.
    """

    factory: TcpFactory
    transport: Any
    neighbours: OrderedDict[TcpConnection, Place]

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._pending = self._batches = 0
        self._fast_descriptor: int | None = None
        """The descriptor of the socket while `TcpFastPath` reads from it."""
        self._is_reactor_reading = True
        self._relayed: RelayedReply | None = None
        self._peer = ""
        self._is_paused = self._is_input_ended = False
        self._is_closing = self._is_ending = False
        self._may_have_header = self._has_header = False
        self._next_batch: Any = None
        self._idle_timer: Any = None
        self.active_s = 0.0
        self._client = Client("", 0, TCP)
        self._local = ("", 0)

    def connectionMade(self) -> None:  # noqa: N802
        """Set up the new connection and its idle timer, or abort it if it exceeds a limit."""
        peer, host = self.transport.getPeer(), self.transport.getHost()
        self._client = Client(peer.host, peer.port, self.factory.kind)
        self._peer, self._local = peer.host, (host.host, host.port)
        self._may_have_header = True
        self.active_s = self.factory.clock.seconds()
        if not self.factory.connections.admit(self, peer.host, is_shared=self._is_shared):
            self._abort()
            return
        self.transport.setTcpNoDelay(True)
        self.transport.registerProducer(self, True)
        self._idle_timer = self.factory.clock.callLater(self._idle_s, self._check_idle)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Buffer *data* from the client, and answer the complete queries unless paused."""
        if self._is_closing or self._is_ending:
            return
        self._buffer += data
        if self._next_batch is None and self._may_answer:
            self._answer_some()

    def readConnectionLost(self) -> None:  # noqa: N802
        """Handle the client's half-close: close once its remaining queries are answered."""
        self._is_input_ended = True
        if self._next_batch is None and self._may_answer:
            self.finish()

    def writeConnectionLost(self) -> None:  # noqa: N802
        """Abort the connection, because replies can no longer be sent."""
        self._abort()

    def connectionLost(self, reason: object = None) -> None:  # noqa: N802
        """Release the closed connection's timers, buffer, connection slot and relayed request."""
        self._is_closing = True
        self._leave_fast_path()
        for call in (self._next_batch, self._idle_timer):
            if call is not None and call.active():
                call.cancel()
        self.factory.connections.forget(self)
        self._buffer.clear()
        if self._relayed is not None:
            self._relayed.report_client_gone()
            self._relayed.stop()

    def pauseProducing(self) -> None:  # noqa: N802
        """Pause reading queries and relaying replies, because the client reads too slowly."""
        self._is_paused = True
        self._pause_reading(True)
        if self._relayed is not None:
            self._relayed.pause()

    def resumeProducing(self) -> None:  # noqa: N802
        """Resume answering or relaying after the send buffer has drained."""
        self._is_paused = False
        self.active_s = self.factory.clock.seconds()
        if self._relayed is not None:
            self._relayed.resume()
        elif not self._is_closing and self._next_batch is None:
            # Not at once: this is called from within a write.
            self._next_batch = self.factory.clock.callLater(0, self._run_batch)

    def stopProducing(self) -> None:  # noqa: N802
        """Stop answering, because the transport is closing."""
        self._is_closing = True

    @property
    def _idle_s(self) -> float:
        return self.factory.connections.limits.tcp_idle_s

    @property
    def _is_shared(self) -> bool:
        """Whether the connection is a proxy's, which may use it for many clients."""
        return False

    def accept_unencrypted(self, first_octets: bytes) -> bool:
        """Return whether a connection to a TLS port that starts with *first_octets* may continue
        without TLS."""
        return False

    def take_server_name(self, server_name: str) -> None:
        """Note the device id in the *server_name* that the client has asked the TLS layer for."""
        own_name = self.factory.answering.settings.config.encrypted_dns.name
        claimed_id = find_device_id(server_name, own_name)
        self._client = msgspec.structs.replace(self._client, claimed_id=claimed_id)

    @property
    def _may_answer(self) -> bool:
        """Whether a further query may be answered now."""
        is_open = not (self._is_paused or self._is_closing or self._is_ending)
        return is_open and self._pending < PENDING_MAX and self._relayed is None

    @property
    def is_in_use(self) -> bool:
        """Whether a query is being answered and the client is reading its replies."""
        return not self._is_paused and (self._pending > 0 or self._next_batch is not None)

    def evict_now(self) -> None:
        """Close this connection to make room for a new one."""
        self.factory.connections.forget(self)
        if has_unsent(self.transport):
            # A graceful close would hold the buffers for as long as the client does not read.
            self._abort()
        else:
            self.finish()

    def _run_batch(self) -> None:
        self._next_batch = None
        if self._relayed is None:
            self._answer_some()

    def _answer_some(self) -> None:
        """Answer one batch of the buffered queries, then schedule the next batch or resume
        reading."""
        if self._may_have_header and not self._skip_header():
            return
        self._end_batch(*self._answer_batch(self.factory.monotonic()))

    def note_activity(self, now_s: float) -> None:
        """Restart the idle time at *now_s*."""
        self.active_s = now_s
        self.neighbours.move_to_end(self)

    def buffer_remainder(self, remainder: Remainder) -> None:
        """Buffer the octets that the fast path has not answered or not sent, and wait for the
        replies that it is resolving."""
        self._await_tickets(remainder.tickets)
        self._buffer += remainder.unanswered
        if remainder.unsent:
            write_now(self.transport, remainder.unsent)

    def continue_after(self, remainder: Remainder) -> None:
        """Go on where the fast path has stopped, after `buffer_remainder`."""
        done, end = remainder.queries, remainder.end
        if end == "lost":
            self._abort()
        elif end == "drop":
            self.finish()
        elif end == "closed":
            self._batches = 0  # The reactor reads again, and finds the reason.
        elif end == "punt" and self._answer_in_python(1, self.factory.monotonic()):
            done += 1
        self._end_batch(done, is_batch_full=end != "empty" and bool(self._buffer))

    def _end_batch(self, done: int, is_batch_full: bool) -> None:
        """Schedule the next batch or resume reading, after *done* queries were answered."""
        if done:
            self._batches += 1
            self.note_activity(self.factory.clock.seconds())
        if self._is_closing or self._is_ending or self._is_paused:
            return
        if self._pending >= PENDING_MAX or self._relayed is not None:
            self._pause_reading(True)
        elif is_batch_full:
            self._pause_reading(True)
            self._next_batch = self._next_batch or self.factory.clock.callLater(0, self._run_batch)
        elif self._is_input_ended:
            self.finish()
        else:
            if not done:  # Some clients write a query in two parts, such as length and message.
                acknowledge_now(self.transport)
            self._pause_reading(False)

    def _answer_batch(self, began_s: float) -> tuple[int, bool]:
        """Answer one batch. Return the number of queries, and whether the batch limit was
        reached."""
        answering = self.factory.answering
        if answering.native is not None:
            return self._answer_natively(began_s)
        done = self._answer_in_python(QUERIES_PER_BATCH_MAX, began_s)
        answering.counters.add(_BATCHES, 1 if done else 0)
        return done, done == QUERIES_PER_BATCH_MAX

    def _answer_in_python(self, queries_max: int, began_s: float) -> int:
        """Answer at most *queries_max* queries in Python; return how many."""
        answering, client = self.factory.answering, self._client
        done = asked = replies = 0
        unsent = bytearray()
        try:
            while done < queries_max and self._may_answer:
                query = take_message(self._buffer)
                if query is None:
                    break
                if not done:
                    answering.begin()
                done += 1
                if is_probe(query, client.address) and client.transport is TCP:
                    probe_reply = answering.answer_probe(query, client)
                    unsent += frame(probe_reply) if probe_reply else b""
                    continue
                asked += 1
                reply = answering.answer(query, client, self._local)
                if isinstance(reply, bytes):
                    replies += 1
                    unsent += frame(reply)
                    if len(unsent) >= GATHERED_OCTETS_MAX:
                        self._write(unsent)
                elif reply is None:
                    # No DNS client sends this; over TCP silence would only hold the connection.
                    self._write(unsent)
                    self.finish()
                elif isinstance(reply, Relay):
                    self._write(unsent)
                    self._relay(query)
                else:
                    self._pending += 1
                    send = partial(self._send_later, began_s)
                    answering.reply_later(reply, query, self._local, send)
            self._write(unsent)
        finally:
            if done:
                answering.counters.add(_QUERIES_TCP, asked)
                answering.counters.add(_REPLIES_TCP, replies)
                answering.end()
        if replies:
            answering.counters_for(client).add_latency(self.factory.monotonic() - began_s, replies)
        return done

    def _write(self, unsent: bytearray) -> None:
        """Send the replies in *unsent*, and empty it."""
        if unsent:
            write_now(self.transport, bytes(unsent))
            unsent.clear()

    def _answer_natively(self, began_s: float) -> tuple[int, bool]:
        """Answer one batch with the native core, falling back to Python where needed. Return the
        number of queries, and whether another batch should follow."""
        answering = self.factory.answering
        done, end = 0, "punt"
        while end == "punt" and self._may_answer:
            batch_max = NATIVE_QUERIES_PER_BATCH_MAX - done
            if batch_max <= 0:
                return done, True
            waiting_max = PENDING_MAX - self._pending
            consumed, queries, replies, end, tickets = answering.serve_stream(
                bytes(self._buffer), self._client, self._local, batch_max, waiting_max
            )
            if tickets:
                self._await_tickets(tickets)
            del self._buffer[:consumed]
            done += queries
            if replies:
                write_now(self.transport, replies)
            if end == "punt" and self._answer_in_python(1, began_s):
                done += 1
        if end == "drop":
            self.finish()
        return done, end in ("share", "lost")

    def _await_tickets(self, tickets: Tickets) -> None:
        self._pending += len(tickets)
        send = partial(self._send_later, self.factory.monotonic())
        for _, ticket in tickets:
            self.factory.answering.await_ticket(ticket, self._client, self._local, send)

    def _send_later(self, began_s: float, reply: bytes | None) -> None:
        """Send a deferred reply, if there is one."""
        if reply is not None and not self._is_closing:
            counters = self.factory.answering.counters_for(self._client)
            counters.add(_REPLIES_TCP)
            counters.add_latency(self.factory.monotonic() - began_s, 1)
            write_now(self.transport, frame(reply))
            if self._fast_descriptor is not None:
                self._choose_reader()
        self._end_pending(self._pending == PENDING_MAX)

    def _relay(self, query: bytes) -> None:
        """Relay *query* to the exchange process, and stream its replies to the client."""
        answering, sent = self.factory.answering, 0

        def take(octets: bytes) -> None:
            nonlocal sent
            if not sent and self._relayed and has_peer_closed(self.transport):
                self._relayed.report_client_gone()
            sent += len(octets)
            self.active_s = self.factory.clock.seconds()
            write_now(self.transport, octets)

        def finish(is_whole: bool) -> None:
            self._relayed = None
            if not is_whole and sent:
                self._abort()  # The client must not mistake a partial reply for a complete one.
            elif not is_whole and (reply := answering.servfail(query, self._client)):
                write_now(self.transport, frame(reply.octets))
            answering.counters.add(_REPLIES_TCP)
            self._end_pending(True)

        self._pending += 1
        self._relayed = answering.relaying.begin(self._client, query, take, finish)
        if not self._relayed:
            self.factory.clock.callLater(0, finish, False)

    def _end_pending(self, was_blocking: bool) -> None:
        """Continue after a deferred reply was sent: close the connection if it is ending, or else
        resume answering. *was_blocking* says whether further queries were waiting for this
        reply."""
        self._pending -= 1
        if self._is_closing:
            return
        self.note_activity(self.factory.clock.seconds())
        if self._is_ending or (self._is_input_ended and not self._buffer):
            if not self._pending:
                self.finish()
        elif was_blocking and self._next_batch is None and not self._is_paused:
            self._next_batch = self.factory.clock.callLater(0, self._run_batch)

    def take_header(self, octets: bytes | bytearray) -> int | None:
        """Parse the optional PROXY header in the connection's first *octets*. Return its size (0 if
        there is none), or None if more data is needed or the connection was aborted."""
        connections, peer = self.factory.connections, (self._peer, self._client.port)
        try:
            found = read_header(octets, peer, self._local[0], connections.proxies.protocol)
        except ProxyHeaderError as error:
            self.factory.answering.counters.add(_PROXY_REFUSED)
            log_problem(error.problem, self._peer, self.factory.monotonic())
            self._abort()
            return None
        if found is None:
            return None
        size_octets, client = found
        if size_octets:
            self._may_have_header, self._has_header = False, True
        if client != peer:
            self._client = Client(*client, self.factory.kind)
            if not connections.identify(self, client[0], is_shared=self._is_shared):
                self._abort()
                return None
        return size_octets

    def _skip_header(self) -> bool:
        """Remove the PROXY header from the buffer, if there is one. Return False if more data is
        needed or the connection was aborted."""
        if (size_octets := self.take_header(self._buffer)) is None:
            return False
        del self._buffer[:size_octets]
        self._may_have_header = False
        return True

    def _pause_reading(self, is_pausing: bool) -> None:
        if self._is_input_ended or self._is_closing:
            return
        if is_pausing:
            self._leave_fast_path()
            self._set_reactor_reading(False)
        elif not self._is_paused and (self.factory.fast_path or not self._is_reactor_reading):
            self._choose_reader()

    def _choose_reader(self) -> None:
        """Let the fast path read the next queries if nothing is buffered, or else the reactor."""
        fast_path, client = self.factory.fast_path, self._client
        if fast_path is None or not self._fits_fast_path:
            self._leave_fast_path()
            self._set_reactor_reading(True)
        elif self._fast_descriptor is None:
            descriptor = self.transport.fileno()
            self._set_reactor_reading(False)
            fast_path.add(self, ClientSocket(descriptor, client.address, client.port, self._local))
            self._fast_descriptor = descriptor

    def _set_reactor_reading(self, is_reading: bool) -> None:
        if is_reading == self._is_reactor_reading:
            return  # The transport takes as long to find this out as the core takes for an answer.
        self._is_reactor_reading = is_reading
        if is_reading:
            self.transport.resumeProducing()
        else:
            self.transport.pauseProducing()

    @property
    def _fits_fast_path(self) -> bool:
        return (
            self._batches >= BATCHES_BEFORE_FAST_PATH
            and self._pending + WAITING_PER_READ_MAX <= PENDING_MAX
            and self.factory.answering.native is not None
            and not (self._buffer or self._next_batch or has_unsent(self.transport))
        )

    def _leave_fast_path(self) -> None:
        if self._fast_descriptor is not None and self.factory.fast_path is not None:
            self.factory.fast_path.remove(self._fast_descriptor)
            self._fast_descriptor = None

    def _check_idle(self) -> None:
        clock = self.factory.clock
        if self._pending and not self._is_paused:
            self.active_s = clock.seconds()
        left_s = self.active_s + self._idle_s - clock.seconds()
        if left_s <= 0 and (self._is_paused or self._is_closing):
            # A client that does not take its replies gets no more time.
            self._idle_timer = None
            self._abort()
            return
        if left_s <= 0:
            self.factory.answering.counters.add(_IDLE_CLOSED)
            self.active_s, left_s = clock.seconds(), self._idle_s
            self.finish()
        self._idle_timer = clock.callLater(left_s, self._check_idle)

    def _abort(self) -> None:
        self._is_closing = True
        self._leave_fast_path()
        self.transport.abortConnection()

    def finish(self) -> None:
        """Close as soon as the replies are out."""
        self._leave_fast_path()
        if self._pending:
            self._is_ending = True
            self._pause_reading(True)
        elif not self._is_closing:
            self._is_closing = True
            self.transport.unregisterProducer()
            self.transport.loseConnection()


class TcpFactory(Factory):
    """Creates a worker's TCP connections. They count toward the connection limits in *shared*.
    *clock* is the reactor, or a fake clock in tests."""

    protocol = TcpConnection  # type: ignore[assignment]
    kind: Transport = TCP
    noisy = False

    def __init__(self, answering: Answering, clock: Any, shared: Any = None):
        self.answering, self.clock = answering, clock
        self.monotonic = answering.clock.monotonic
        if shared is None:
            shared = ConnectionLimits(answering.block, answering.counters)
        self.connections: ConnectionLimits[Any] = shared
        self.fast_path: TcpFastPath | None = None

    def use_fast_path(self) -> None:
        """Let the native core read and write on the sockets, which must not use TLS."""
        self.fast_path = TcpFastPath(self.answering, self.clock, NATIVE_QUERIES_PER_BATCH_MAX)

    def finish_all(self) -> None:
        """Close every connection once its replies are out."""
        for connection in self.connections:
            connection.finish()
