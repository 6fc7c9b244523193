"""Answering over HTTPS (RFC 8484), by HTTP/2 and HTTP/1.1."""

import time
from functools import partial
from typing import Final

import msgspec

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.wire.transport import HTTP3, HTTPS
from dns_node.native_module import find_module
from dns_node.transports.doh import NOT_DNS, HttpRequest, offer_http3, read_query, respond_with
from dns_node.transports.framing import frame, take_message
from dns_node.transports.http.http2 import Http2
from dns_node.transports.http.messages import Field, HttpResponse
from dns_node.transports.http.server import Server, begin_server
from dns_node.transports.plain_doh import Asked, PlainDoh
from dns_node.transports.tcp import PENDING_MAX, TcpConnection, TcpFactory

_QUERIES_TCP: Final = INDEX["queries_tcp"]
_QUERIES_HTTPS: Final = INDEX["queries_https"]
_REPLIES_TCP: Final = INDEX["replies_tcp"]


class HttpsConnection(TcpConnection):
    """One client's connection, with the bounds of `TcpConnection`; TLS is below it."""

    def __init__(self) -> None:
        super().__init__()
        self._http: Server[HttpRequest] | None = None
        self._offer: tuple[Field, ...] = ()
        """The Alt-Svc field for HTTP/3.  Only the first response has it: clients remember it."""

    def _answer_turn(self, began_s: float) -> tuple[int, bool]:
        octets = bytes(self._buffer)
        http = self._http = self._http or self._begin_http(octets)
        if http is None:
            return 0, False
        self._buffer.clear()
        done = 0
        has_core = self.factory.answering.native is not None
        if isinstance(http, PlainDoh) and has_core and self._may_answer and not self._offer:
            consumed, streams, queries = http.take_plain(octets)
            if streams:
                octets, done = octets[consumed:], len(streams)
                self._answer_plain(http, streams, queries, began_s)
        if octets:
            http.receive(octets)
        while self._may_answer and (requests := http.take_requests()):
            done += len(requests)
            self._answer_requests(http, requests, began_s)
        self._flush(http)
        return done, False

    def _begin_http(self, beginning: bytes) -> Server[HttpRequest] | None:
        ports = self.factory.answering.settings.config.ports
        self._offer = offer_http3(ports.get(HTTP3.name, ()), self._local[0])
        http = begin_server(beginning, HttpRequest)
        has_core = self.factory.answering.native is not None
        if isinstance(http, Http2) and has_core and (native := find_module()):
            return PlainDoh(native)
        return http

    def _answer_plain(
        self, http: PlainDoh, streams: list[int], queries: bytes, began_s: float
    ) -> None:
        """Have the core answer; what is left takes the way of other requests."""
        answering = self.factory.answering
        answering.counters.add(_QUERIES_HTTPS, len(streams))
        _, done, replies, end = answering.serve_stream(
            queries, self._client, self._local, len(streams)
        )
        sent, sent_octets = http.respond_plainly(streams, replies)
        if sent < len(streams):
            asked = http.hand_up(streams, queries, sent)
            asked = self._pass_on(http, asked, done - sent, replies[sent_octets:], end)
            self._answer_asked(http, asked, began_s)

    def _answer_requests(
        self, http: Server[HttpRequest], requests: list[HttpRequest], began_s: float
    ) -> None:
        asked: list[Asked] = []
        for request in requests:
            query = read_query(request)
            if isinstance(query, HttpResponse):
                self._respond(http, request, query)
            else:
                asked.append((request, query))
        self.factory.answering.counters.add(_QUERIES_HTTPS, len(asked))
        self._answer_asked(http, asked, began_s)

    def _answer_asked(self, http: Server[HttpRequest], asked: list[Asked], began_s: float) -> None:
        answering = self.factory.answering
        while asked and answering.native is not None:
            octets = b"".join([frame(query) for _, query in asked])
            _, done, replies, end = answering.serve_stream(
                octets, self._client, self._local, len(asked)
            )
            asked = self._pass_on(http, asked, done, replies, end)
        if asked:
            self._answer_all(http, asked)
            answering.counters.add_latency(time.perf_counter() - began_s, len(asked))

    def _pass_on(
        self, http: Server[HttpRequest], asked: list[Asked], done: int, replies: bytes, end: str
    ) -> list[Asked]:
        """Send the core's *replies* to the first *done* requests, and have the definition answer
        the one that it handed up; return the rest."""
        left = bytearray(replies)
        for request, _ in asked[:done]:
            reply = take_message(left)
            response = NOT_DNS if reply is None else respond_with(reply, request.method)
            self._respond(http, request, response)
        if end != "punt":
            return asked[done:]
        self._answer_all(http, asked[done : done + 1])
        return asked[done + 1 :]

    def _answer_all(self, http: Server[HttpRequest], asked: list[Asked]) -> None:
        """Answer by the definition."""
        answering = self.factory.answering
        answering.counters.add(_QUERIES_TCP, len(asked))
        answering.begin()
        try:
            for request, query in asked:
                reply = answering.answer(query, self._client, self._local)
                if reply is None:
                    self._respond(http, request, NOT_DNS)
                elif isinstance(reply, bytes):
                    answering.counters.add(_REPLIES_TCP)
                    self._respond(http, request, respond_with(reply, request.method))
                else:
                    # A zone transfer is refused, as over UDP: the reply is one message.
                    self._pending += 1
                    send = partial(self._respond_later, request, time.perf_counter())
                    answering.reply_later(reply, query, self._local, send)
        finally:
            answering.end()

    def _respond_later(self, request: HttpRequest, began_s: float, reply: bytes | None) -> None:
        """Send a reply that took its time."""
        http = self._http
        assert http is not None, "there was a request"
        if not self._is_closing:
            if reply is None:
                self._respond(http, request, NOT_DNS)
            else:
                counters = self.factory.answering.counters
                counters.add(_REPLIES_TCP)
                counters.add_latency(time.perf_counter() - began_s, 1)
                self._respond(http, request, respond_with(reply, request.method))
            self._flush(http)
        self._end_pending(self._pending == PENDING_MAX or http.unread_octets > 0)

    def _respond(
        self, http: Server[HttpRequest], request: HttpRequest, response: HttpResponse
    ) -> None:
        if self._offer:
            response = msgspec.structs.replace(response, fields=(*response.fields, *self._offer))
            self._offer = ()
        http.respond(request.stream, response)

    def _flush(self, http: Server[HttpRequest]) -> None:
        self.transport.writeSequence(http.take_output())
        if http.is_over:
            self.finish()

    def finish(self) -> None:
        """Close as soon as the replies are out, and say so."""
        if self._http is not None and not self._is_closing and not self._http.is_over:
            self._http.end()
            self.transport.writeSequence(self._http.take_output())
        super().finish()


class Connections(TcpFactory):
    """Makes the connections behind TLS that carry DNS in requests of HTTP."""

    protocol = HttpsConnection
    kind = HTTPS
