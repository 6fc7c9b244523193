"""DNS over HTTPS (RFC 8484) on HTTP/3 (RFC 9114). Each QUIC stream carries one request."""

from contextlib import suppress
from typing import Any

from aioquic.h3 import events as http_events
from aioquic.h3.connection import ErrorCode, H3Connection
from aioquic.h3.exceptions import InvalidConnectionStateError
from aioquic.quic import events

from dns_node.dns.answer.client import Client
from dns_node.transports.doh import (
    NOT_DNS,
    HttpRequest,
    identify,
    read_query,
    respond_with,
    with_path_id,
)
from dns_node.transports.http.messages import (
    HEAD_OCTETS_MAX,
    HttpResponse,
    Refusal,
    awaits_continue,
    format_date,
    join_fields,
    refuse,
)
from dns_node.transports.quic_connection import ErrorCodes, QuicConnection
from dns_node.transports.quic_port import QuicFactory
from dns_node.wire.transport import HTTP3

_HEAD_TOO_LARGE = refuse(431, b"The header fields are too long.")


class _DnsOverHttp3(QuicConnection):
    codes = ErrorCodes(
        ErrorCode.H3_NO_ERROR, ErrorCode.H3_INTERNAL_ERROR, ErrorCode.H3_EXCESSIVE_LOAD
    )

    def __init__(self, *arguments: Any):
        super().__init__(*arguments)
        self._http: Any = None
        self._requests: dict[int, HttpRequest] = {}
        """The requests that await a response, by stream."""
        self._heads: set[int] = set()
        """The streams of the pending HEAD requests."""

    def _read(self, event: events.QuicEvent) -> None:
        if isinstance(event, events.ProtocolNegotiated):
            self._http = H3Connection(self._state)
        for each in self._http.handle_event(event) if self._http else ():
            match each:
                case http_events.HeadersReceived() | http_events.DataReceived():
                    try:
                        self._take(each)
                    except Refusal as refusal:
                        self._respond(each.stream_id, refusal.response)
                        self._http.terminate_request(each.stream_id)
                case http_events.ResetReceived() | http_events.StopReceived():
                    self._forget(each.stream_id)
                    self._http.terminate_request(each.stream_id)

    def _take(self, part: http_events.HeadersReceived | http_events.DataReceived) -> None:
        """Handle a part of a request, and submit its DNS query once it is complete. Raises Refusal
        if the request is rejected."""
        stream = part.stream_id
        if not self._state.can_send_stream_data(stream):
            self._forget(stream)  # It is refused already, or cancelled.
            return
        if isinstance(part, http_events.DataReceived):
            self._requests[stream].take(part.data)
        elif not part.is_trailers:
            self._begin(part)
        if part.stream_ended:
            request = self._requests[stream]
            query, request.body = read_query(request), b""
            if isinstance(query, HttpResponse):
                raise Refusal(query)
            self._ask(stream, query, with_path_id(self._identify(request), request))

    def _identify(self, request: HttpRequest) -> Client:
        """Return the client of *request*. Raises Refusal if the request is rejected."""
        if request.forwarding is None:
            return self._client
        local, proxies = self._port.local[0], self._connections.proxies.http
        found = identify(request.forwarding, self._client, local, proxies, self._answering)
        if isinstance(found, HttpResponse):
            raise Refusal(found)
        return found

    def _begin(self, head: http_events.HeadersReceived) -> None:
        stream, fields = head.stream_id, join_fields(head.headers)
        method, target = fields[b":method"], fields.get(b":path", b"")
        if method == b"HEAD":
            self._heads.add(stream)
        if sum(len(name) + len(value) for name, value in head.headers) > HEAD_OCTETS_MAX:
            raise Refusal(_HEAD_TOO_LARGE)
        self._requests[stream] = HttpRequest(stream, method, target, fields)
        if not head.stream_ended and awaits_continue(fields):
            self._http.send_headers(stream, [(b":status", b"100")])

    def _forget(self, stream: int) -> None:
        self._requests.pop(stream, None)
        self._heads.discard(stream)

    def _announce_end(self) -> None:
        if self._http is not None:
            with suppress(InvalidConnectionStateError):  # The connection is closing already.
                self._http.send_goaway()

    def _write(self, stream: int, reply: bytes | None) -> None:
        self._respond(stream, NOT_DNS if reply is None else respond_with(reply))

    def _respond(self, stream: int, response: HttpResponse) -> None:
        body = b"" if stream in self._heads else response.body
        self._forget(stream)
        head = [
            (b":status", b"%d" % response.status),
            *((name.lower(), value) for name, value in response.fields),
            (b"content-length", b"%d" % len(response.body)),
            (b"date", format_date(int(self._answering.clock.time()))),
        ]
        self._http.send_headers(stream, head, end_stream=not body)
        if body:
            self._http.send_data(stream, body, end_stream=True)


class Connections(QuicFactory):
    """Factory for DNS over HTTP/3 connections."""

    protocol = _DnsOverHttp3
    kind = HTTP3
