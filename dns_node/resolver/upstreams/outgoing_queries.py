"""Outgoing queries over UDP or a stream, with deduplication and deadlines.

An *ask* is a resolution's request to send a query. Concurrent asks with the same question and
server share one *flight* (RFC 5452 section 5); each gets the reply with its own message ID and
letter case.

A slow server may still answer: a UDP reply is accepted for `LINGER_S` after the deadline, and kept
for the next client with the same question. So a query counts as in flight as long as the server may
be working on it. Each server has at most `SERVER_DATAGRAMS_MAX` in flight. Beyond that nothing is
resent and new queries are refused, except for each client's first, so that no client can block a
server for the others.
"""

import contextlib
import socket
from collections.abc import Callable
from functools import partial
from operator import attrgetter
from typing import Any, Final

import msgspec

from dns_node.resolver.question import Ask, Event, Failed, Replied, Server
from dns_node.resolver.upstreams.datagrams import DatagramQuery, Datagrams
from dns_node.resolver.upstreams.deadlines import Deadlines
from dns_node.resolver.upstreams.faults import OverloadError, classify
from dns_node.resolver.upstreams.message import question_name_end
from dns_node.resolver.upstreams.named_servers import NamedQuery, NamedServers
from dns_node.resolver.upstreams.shared_queries import Claim, JoinedQuery, SharedQueries
from dns_node.resolver.upstreams.streams import OnFailure, OnReply, StreamQuery, Streams
from dns_node.wire.transport import UDP

FLIGHTS_MAX: Final = 4096
"""Maximum number of outstanding queries per worker; each needs a socket."""

FLIGHT_JOINERS_MAX: Final = 1000
"""Maximum number of resolutions that may wait for the same outstanding query."""

SERVER_DATAGRAMS_MAX: Final = 512
"""Maximum number of unanswered datagrams per server, including those that have timed out."""

RESEND_S: Final = 0.9
"""Minimum interval before the same question is resent to a server, however often clients retry. A
slow server is far more likely than a lost datagram (RFC 1035 section 4.2.1 suggests seconds)."""

LINGER_S: Final = 3.0
"""Time for which a late UDP reply is still accepted after its query has timed out."""

Take = Callable[[Event], None]
SentQuery = DatagramQuery | StreamQuery | NamedQuery
_Inquiry = SentQuery | JoinedQuery

_HEADER_OCTETS: Final = 12


class Ticket(msgspec.Struct, eq=False):
    """A caller's handle on an outgoing query, valid until the result is delivered or the query is
    cancelled."""

    ask: Ask
    flight: _Flight | None
    take: Take


class _Transmission(msgspec.Struct, eq=False):
    """One transmission of a query: its octets, the send time and the transport's handle."""

    query: bytes
    sent_s: float
    inquiry: _Inquiry | None = None


class _Flight(msgspec.Struct, eq=False):
    """An outstanding query to one server, shared by all callers that wait for its reply.

    *client* is the netblock of the first client. *sent* holds the unanswered transmissions.
    *is_overdue* is set when a caller times out, and makes the next caller schedule a retransmission
    (the timer *resend*). *replied* holds a reply that arrived while no caller was waiting. The
    timer *linger* ends the query once all callers have timed out.
    """

    key: object
    server: Server
    client: bytes
    sent: list[_Transmission] = []
    tickets: list[Ticket] = []
    is_overdue: bool = False
    replied: tuple[_Transmission, bytes, float] | None = None
    claim: Claim | None = None
    linger: Any = None
    resend: Any = None


class OutgoingQueries:
    """Sends and tracks one worker's outgoing queries. *clock* is the reactor, or a fake one in
    tests. Without *named*, all servers must have an IP address. *shared* returns the queries of
    the other workers, if there are any."""

    def __init__(
        self,
        datagrams: Datagrams,
        streams: Streams,
        clock: Any,
        named: NamedServers | None = None,
        shared: Callable[[], SharedQueries | None] = lambda: None,
    ):
        self._shared = shared
        self._named = named
        self._datagrams = datagrams
        self.streams = streams
        self._clock = clock
        self._flights: dict[object, _Flight] = {}
        self._lingering = 0
        self._unanswered: dict[Server | tuple[Server, bytes], int] = {}
        """The number of unanswered transmissions by server, and by server and client."""
        self._deadlines = Deadlines[Ticket](clock, attrgetter("flight"), self._time_out)
        self.sent = 0
        self.joined = 0

    def __len__(self) -> int:
        """Return the number of outstanding queries that a caller is still waiting for."""
        return len(self._flights) - self._lingering

    def put(self, ask: Ask, take: Take, client: bytes = b"") -> Ticket:
        """Send the query in *ask* on behalf of *client*, or join an identical outstanding query.
        *take* is called later with the reply or failure, never from within this call."""
        key = flight_key(ask)
        flight = self._flights.get(key)
        if flight is None or len(flight.tickets) >= FLIGHT_JOINERS_MAX:
            flight = _Flight(key, ask.server, client)
            if len(self._flights) >= FLIGHTS_MAX:
                overload = OverloadError("too many queries are in flight")
                return self._refused(ask, flight, take, overload)
            if not self._has_capacity(ask.server) and (ask.server, client) in self._unanswered:
                overload = OverloadError("too many queries wait for this server")
                return self._refused(ask, flight, take, overload)
            try:
                self._send_or_join(ask, flight)
            except OSError as error:
                return self._refused(ask, flight, take, error)
            self._flights[key] = flight
        else:
            self._join(ask, flight)
        ticket = Ticket(ask, flight, take)
        flight.tickets.append(ticket)
        self._deadlines.add(ticket, self._clock.seconds() + ask.timeout_s)
        return ticket

    def adopt(
        self,
        ask: Ask,
        client: bytes,
        age_s: float,
        made: socket.socket | SentQuery,
        near_misses: int,
    ) -> None:
        """Take over the query *ask*, which the native core sent *age_s* ago. *made* is its socket,
        or the result of `transmit`. The query lingers until `put` is called for it."""
        key, sent = flight_key(ask), _Transmission(ask.query, self._clock.seconds() - age_s)
        flight = self._flights.get(key)
        if flight is None:
            flight = self._flights[key] = _Flight(key, ask.server, client)
            self._linger(flight)
        on_reply = partial(self._on_reply, flight, sent)
        on_failure = partial(self._on_failure, flight, sent)
        if isinstance(made, socket.socket):
            made = self._datagrams.adopt(made, ask.query, on_reply, on_failure)
            made.near_misses = near_misses
        else:
            made.redirect(on_reply, on_failure)
        sent.inquiry = made
        self._note_sent(flight, sent)

    def transmit(self, ask: Ask, on_reply: OnReply, on_failure: OnFailure) -> SentQuery:
        """Send *ask* without deduplication, limits or a deadline. The caller must `cancel` the
        result, even after a callback. Raises OSError."""
        if self._named is not None and ask.server.is_named:
            send_to = partial(self._send_to, ask)
            return self._named.send(ask.server, send_to, self.cancel, on_reply, on_failure)
        return self._send_to(ask, ask.server, on_reply, on_failure)

    def _join(self, ask: Ask, flight: _Flight) -> None:
        if flight.linger is not None:
            flight.linger.cancel()
            flight.linger = None
            self._lingering -= 1
        if flight.replied is not None:
            self._clock.callLater(0, self._deliver, flight)
        elif flight.is_overdue:
            flight.is_overdue = False
            if flight.resend is None:
                last_s = max((sent.sent_s for sent in flight.sent), default=0.0)
                wait_s = max(0.0, last_s + RESEND_S - self._clock.seconds())
                flight.resend = self._clock.callLater(wait_s, self._retransmit, flight, ask)
        elif flight.tickets:
            self.joined += 1

    def _retransmit(self, flight: _Flight, ask: Ask) -> None:
        """Retransmit the query of *flight* if it is still awaited, because the first datagram may
        have been lost."""
        flight.resend = None
        if flight.tickets and flight.replied is None and self._has_capacity(ask.server):
            with contextlib.suppress(OSError):
                self._send(ask, flight)

    def forget(self, ticket: Ticket) -> None:
        """Stop waiting for the query of *ticket*; its callback is not called."""
        flight, ticket.flight = ticket.flight, None
        if flight is None:
            return
        flight.tickets.remove(ticket)
        if not flight.tickets:
            self._end_flight(flight)

    # ---- flights

    def _has_capacity(self, server: Server) -> bool:
        return self._unanswered.get(server, 0) < SERVER_DATAGRAMS_MAX

    def _send_or_join(self, ask: Ask, flight: _Flight) -> None:
        """Send the first query of *flight*, unless another worker has sent the same."""
        if shared := self._shared():
            sent = _Transmission(ask.query, self._clock.seconds())
            begun = shared.begin(_shared_key(ask), partial(self._on_joined, ask, flight, sent))
            if isinstance(begun, JoinedQuery):
                sent.inquiry = begun
                self.joined += 1
                self._note_sent(flight, sent)
                return
            flight.claim = begun
        self._send(ask, flight)

    def _on_joined(
        self, ask: Ask, flight: _Flight, sent: _Transmission, reply: bytes, rtt_s: float
    ) -> None:
        if reply:
            sent.sent_s = self._clock.seconds() - rtt_s
            self._on_reply(flight, sent, _as_reply_to(ask.query, reply))
            return
        self._cancel_sent(flight, sent)
        if not flight.tickets:
            self._end_flight(flight)
        elif not flight.sent:
            try:
                self._send_or_join(ask, flight)
            except OSError as error:
                self._on_failure(flight, None, error)

    def _release(self, flight: _Flight, reply: bytes = b"", rtt_s: float = 0.0) -> None:
        """Pass the *reply*, or the lack of one, to the workers that have joined *flight*."""
        claim, flight.claim = flight.claim, None
        if claim is not None and (shared := self._shared()):
            shared.finish(claim, reply, rtt_s)

    def _send(self, ask: Ask, flight: _Flight) -> None:
        sent = _Transmission(ask.query, self._clock.seconds())
        on_reply = partial(self._on_reply, flight, sent)
        on_failure = partial(self._on_failure, flight, sent)
        sent.inquiry = self.transmit(ask, on_reply, on_failure)
        self._note_sent(flight, sent)

    def _note_sent(self, flight: _Flight, sent: _Transmission) -> None:
        flight.sent.append(sent)
        self.sent += 1
        self._count_unanswered(flight, 1)

    def _count_unanswered(self, flight: _Flight, number: int) -> None:
        for key in (flight.server, (flight.server, flight.client)):
            if total := self._unanswered.pop(key, 0) + number:
                self._unanswered[key] = total

    def _send_to(
        self, ask: Ask, server: Server, on_reply: OnReply, on_failure: OnFailure
    ) -> DatagramQuery | StreamQuery:
        if ask.transport is UDP:
            return self._datagrams.send(server, ask.query, on_reply, on_failure)
        return self.streams.send(
            server, ask.transport, ask.query, ask.timeout_s, on_reply, on_failure
        )

    def _refused(self, ask: Ask, flight: _Flight, take: Take, error: Exception) -> Ticket:
        ticket = Ticket(ask, flight, take)
        flight.tickets.append(ticket)
        self._clock.callLater(0, self._on_failure, flight, None, error)
        return ticket

    def _end_flight(self, flight: _Flight) -> None:
        if flight.claim:
            self._release(flight)
        if self._flights.get(flight.key) is flight:
            del self._flights[flight.key]
        if flight.linger is not None:
            flight.linger.cancel()
            flight.linger = None
            self._lingering -= 1
        if flight.resend is not None:
            flight.resend.cancel()
            flight.resend = None
        for sent in list(flight.sent):
            self._cancel_sent(flight, sent)

    def _cancel_sent(self, flight: _Flight, sent: _Transmission) -> None:
        flight.sent.remove(sent)
        self._count_unanswered(flight, -1)
        self.cancel(sent.inquiry)
        sent.inquiry = None  # Its callbacks refer to *sent*, and only a collection frees a cycle.

    def cancel(self, inquiry: _Inquiry | None) -> None:
        """End one transmission; none of its callbacks is called afterwards."""
        if isinstance(inquiry, DatagramQuery):
            self._datagrams.forget(inquiry)
        elif isinstance(inquiry, StreamQuery):
            self.streams.forget(inquiry)
        elif isinstance(inquiry, NamedQuery):
            inquiry.cancel()
        elif isinstance(inquiry, JoinedQuery) and (shared := self._shared()):
            shared.forget(inquiry)

    def _on_reply(self, flight: _Flight, sent: _Transmission, octets: bytes) -> None:
        flight.replied = (sent, octets, max(0.0, self._clock.seconds() - sent.sent_s))
        near_misses = _near_misses(flight)
        if flight.claim and not near_misses:
            self._release(flight, octets, flight.replied[2])
        for each in list(flight.sent):
            self._cancel_sent(flight, each)
        if flight.linger is None:
            self._deliver(flight, near_misses)
        elif near_misses:
            # Possible spoofing, and no ask is waiting: discard the reply rather than keep it.
            self._end_flight(flight)

    def _deliver(self, flight: _Flight, near_misses: int = 0) -> None:
        """Pass the server's reply to all callers that wait for it."""
        if flight.replied is None or not flight.tickets:
            return
        sent, octets, rtt_s = flight.replied
        self._end_flight(flight)
        for ticket in _detach_tickets(flight):
            own = octets
            if ticket.ask.query is not sent.query:
                own = _as_reply_to(ticket.ask.query, octets)
            ticket.take(Replied(ticket.ask.number, own, rtt_s, near_misses))

    def _on_failure(self, flight: _Flight, sent: _Transmission | None, error: Exception) -> None:
        near_misses = _near_misses(flight)
        if sent is not None:
            self._cancel_sent(flight, sent)
            if flight.sent:
                return  # Another transmission may still be answered.
        self._end_flight(flight)
        fault, reason = classify(error)
        for ticket in _detach_tickets(flight):
            ticket.take(Failed(ticket.ask.number, False, reason, near_misses, fault))

    # ---- deadlines

    def _time_out(self, ticket: Ticket, _deadline_s: float) -> None:
        """Detach the caller that has timed out. A query over UDP stays open, so that a retry can
        use a late reply."""
        flight = ticket.flight
        assert flight is not None, "the caller still waits"
        near_misses = _near_misses(flight)
        flight.is_overdue = True
        if near_misses or ticket.ask.transport is not UDP:
            self.forget(ticket)
        else:
            ticket.flight = None
            flight.tickets.remove(ticket)
            if not flight.tickets:
                self._linger(flight)
        ticket.take(Failed(ticket.ask.number, True, "", near_misses))

    def _linger(self, flight: _Flight) -> None:
        self._lingering += 1
        flight.linger = self._clock.callLater(LINGER_S, self._end_linger, flight)

    def _end_linger(self, flight: _Flight) -> None:
        flight.linger = None
        self._lingering -= 1
        self._end_flight(flight)


def _near_misses(flight: _Flight) -> int:
    return sum([sent.inquiry.near_misses for sent in flight.sent if sent.inquiry is not None])


def _detach_tickets(flight: _Flight) -> list[Ticket]:
    tickets, flight.tickets = flight.tickets, []
    for ticket in tickets:
        ticket.flight = None
    return tickets


def flight_key(ask: Ask) -> object:
    """Return the deduplication key of *ask*. It has the message without its ID, and with the name
    in lower case."""
    query, end = ask.query, question_name_end(ask.query)
    message = query[2:_HEADER_OCTETS] + query[_HEADER_OCTETS:end].lower() + query[end:]
    return ask.server, ask.transport, ask.is_lower_case, ask.is_repeat, ask.generation, message


def _shared_key(ask: Ask) -> bytes:
    """Return a key like `flight_key` for other workers, which may have another server cookie."""
    query, end = ask.query, question_name_end(ask.query)
    route = f"{ask.server} {ask.transport.name} {ask.is_lower_case} {ask.is_repeat}".encode()
    type_and_opt, client_cookie = query[end : end + 14], query[end + 20 : end + 28]
    return (
        route
        + ask.generation.to_bytes(4, "big")
        + query[2:_HEADER_OCTETS]
        + query[_HEADER_OCTETS:end].lower()
        + type_and_opt
        + client_cookie
    )


def _as_reply_to(query: bytes, octets: bytes) -> bytes:
    """Return the reply *octets* with the message ID and the letter case of *query*."""
    if octets[4:6] == b"\0\0":
        return query[:2] + octets[2:]  # a server that could not read the question
    end = question_name_end(query)
    return query[:2] + octets[2:_HEADER_OCTETS] + query[_HEADER_OCTETS:end] + octets[end:]
