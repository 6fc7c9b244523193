"""Answering over HTTPS (RFC 8484), by HTTP/2 and HTTP/1.1."""

from functools import partial
from typing import Final

import msgspec

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.client import Client
from dns_node.native_module import find_module
from dns_node.transports.answering import Send
from dns_node.transports.clients import Problem
from dns_node.transports.doh import (
    NOT_DNS,
    HttpRequest,
    identify,
    offer_http3,
    read_query,
    respond_with,
    with_path_id,
)
from dns_node.transports.doh_fast_path import Asked, FastPathDoh
from dns_node.transports.http.http2 import Http2
from dns_node.transports.http.messages import Field, HttpResponse, refuse
from dns_node.transports.http.server import Server, begin_server
from dns_node.transports.proxy_log import log_problem
from dns_node.transports.tcp import PENDING_MAX, TcpConnection, TcpFactory
from dns_node.transports.whole_queries import answer_all, counted
from dns_node.wire.transport import HTTP3, HTTPS

UNREAD_OCTETS_MAX: Final = 65_536
"""Reading pauses while more octets of HTTP/1.1 requests are queued behind a deferred reply."""

_QUERIES_HTTPS: Final = INDEX["queries_https"]
_USE_HTTPS: Final = refuse(403, b"Use HTTPS. Only the proxies in http.proxies may use plain HTTP.")


class HttpsConnection(TcpConnection):
    """A DoH client connection, with the limits of `TcpConnection`. It runs over TLS, except that
    listed proxies may use plain HTTP."""

    def __init__(self) -> None:
        super().__init__()
        self._http: Server[HttpRequest] | None = None
        self._alt_svc: tuple[Field, ...] = ()
        """The Alt-Svc field for HTTP/3.  Only the first response has it: clients remember it."""
        self._is_unencrypted = False
        self._path_client: Client | None = None
        """The client of requests for `FastPathDoh.path`, once a request has set that path."""

    @property
    def _is_shared(self) -> bool:
        return self.factory.connections.proxies.http.lists(self._client.address)

    def accept_unencrypted(self, first_octets: bytes) -> bool:
        """Return whether *first_octets* look like plain HTTP. Such a connection is accepted, but
        peers that are not listed proxies then get status 403."""
        self._is_unencrypted = first_octets[:1].isupper()
        return self._is_unencrypted

    def _answer_batch(self, began_s: float) -> tuple[int, bool]:
        octets = bytes(self._buffer)
        http = self._http = self._http or self._begin_http(octets)
        if http is None:
            return 0, False
        self._buffer.clear()
        done = 0
        has_core = self.factory.answering.native is not None
        if isinstance(http, FastPathDoh) and has_core and self._may_answer and not self._alt_svc:
            consumed, streams, queries = http.read_fast_path(octets)
            if streams:
                octets, done = octets[consumed:], len(streams)
                self._answer_fast_path(http, streams, queries)
        if octets:
            http.receive(octets)
        while self._may_answer and (requests := http.take_requests()):
            done += len(requests)
            self._answer_requests(http, requests)
        self._flush(http)
        return done, False

    def _pause_reading(self, is_pausing: bool) -> None:
        if self._pending and self._http and self._http.unread_octets > UNREAD_OCTETS_MAX:
            is_pausing = True
        super()._pause_reading(is_pausing)

    def _begin_http(self, first_octets: bytes) -> Server[HttpRequest] | None:
        answering = self.factory.answering
        ports = answering.settings.config.ports
        self._alt_svc = offer_http3(ports.get(HTTP3.name, ()), self._local[0])
        http = begin_server(first_octets, HttpRequest, clock=answering.clock)
        # The fast path treats the peer as the client, but a peer without TLS is always a proxy.
        has_fast_path = answering.native is not None and not self._is_unencrypted
        if isinstance(http, Http2) and has_fast_path and (native := find_module()):
            return FastPathDoh(native, answering.clock)
        return http

    def _answer_fast_path(self, http: FastPathDoh, streams: list[int], queries: bytes) -> None:
        """Answer the *queries* of the fast-path requests on *streams* with the native core.
        Requests that can't be answered this way fall back to the general HTTP/2 path."""
        answering = self.factory.answering
        client = self._path_client or self._client
        answering.counters.add(_QUERIES_HTTPS, len(streams))
        _, done, replies, end, tickets = answering.serve_stream(
            queries, client, self._local, len(streams), len(streams)
        )
        others = streams.copy()
        for index, ticket in reversed(tickets):
            send = counted(answering, client, self._defer(http.keep_open(others.pop(index))))
            answering.await_ticket(ticket, client, self._local, send)
        sent, sent_octets = http.respond_fast_path(others, replies)
        if sent < len(others):
            asked = http.fall_back(streams, queries, others[sent:])
            served = done - len(tickets) - sent, replies[sent_octets:], end
            self._answer_asked(asked, client, served)

    def _answer_requests(self, http: Server[HttpRequest], requests: list[HttpRequest]) -> None:
        by_client: dict[Client, list[Asked]] = {}
        for request in requests:
            client = self._identify(request)
            if isinstance(client, HttpResponse):
                self._respond(http, request, client)
            elif isinstance(query := read_query(request), HttpResponse):
                self._respond(http, request, query)
            else:
                client = with_path_id(client, request)
                by_client.setdefault(client, []).append((request, query))
                if isinstance(http, FastPathDoh) and request.forwarding is None:
                    # A device uses the same path, and so the same id, for all its requests.
                    http.path = request.target.partition(b"?")[0]
                    self._path_client = client
        for client, asked in by_client.items():
            self.factory.answering.counters.add(_QUERIES_HTTPS, len(asked))
            self._answer_asked(asked, client)

    def _identify(self, request: HttpRequest) -> Client | HttpResponse:
        """Return the client of *request*, or the response that refuses it."""
        fields, proxies = request.forwarding, self.factory.connections.proxies.http
        if self._is_unencrypted and not self._has_header:
            if not self._is_shared:
                log_problem(Problem.UNLISTED_PLAIN_HTTP, self._peer, self.factory.monotonic())
                return _USE_HTTPS
            fields = fields or {}  # Only a proxy sends plain HTTP, even if it adds no field.
        if fields is None:
            return self._client
        return identify(fields, self._client, self._local[0], proxies, self.factory.answering)

    def _answer_asked(
        self, asked: list[Asked], client: Client, served: tuple[int, bytes, str] | None = None
    ) -> None:
        answering = self.factory.answering
        answer_all(answering, asked, client, self._local, self._send, self._defer, served)

    def _send(self, request: HttpRequest, reply: bytes | None) -> None:
        http = self._http
        assert http is not None, "there was a request"
        if reply is None:
            self._respond(http, request, NOT_DNS)
        elif self._alt_svc or not (
            isinstance(http, FastPathDoh) and http.respond_late(request.stream, reply)
        ):
            self._respond(http, request, respond_with(reply))

    def _defer(self, request: HttpRequest) -> Send:
        self._pending += 1
        return partial(self._respond_later, request)

    def _respond_later(self, request: HttpRequest, reply: bytes | None) -> None:
        """Send a deferred reply."""
        http = self._http
        assert http is not None, "there was a request"
        if not self._is_closing:
            self._send(request, reply)
            self._flush(http)
        self._end_pending(self._pending == PENDING_MAX or http.unread_octets > 0)

    def _respond(
        self, http: Server[HttpRequest], request: HttpRequest, response: HttpResponse
    ) -> None:
        # A proxy's clients connect to another address, where our HTTP/3 port may not be reachable.
        if self._alt_svc and request.forwarding is None and not self._is_unencrypted:
            response = msgspec.structs.replace(response, fields=(*response.fields, *self._alt_svc))
        self._alt_svc = ()
        http.respond(request.stream, response)

    def _flush(self, http: Server[HttpRequest]) -> None:
        self.transport.writeSequence(http.take_output())
        if http.is_over:
            self.finish()

    def finish(self) -> None:
        """Close once the pending replies are sent; HTTP/2 announces this with GOAWAY."""
        if self._http is not None and not self._is_closing and not self._http.is_over:
            self._http.end()
            self.transport.writeSequence(self._http.take_output())
        super().finish()


class Connections(TcpFactory):
    """Factory for DNS over HTTPS connections. They run on top of the TLS layer."""

    protocol = HttpsConnection
    kind = HTTPS
