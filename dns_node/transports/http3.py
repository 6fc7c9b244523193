"""DNS over HTTPS (RFC 8484) by HTTP/3 (RFC 9114): a stream of QUIC carries one request."""

from typing import Any

from aioquic.h3 import events as http_events
from aioquic.h3.connection import ErrorCode, H3Connection
from aioquic.quic import events

from dns_node.dns.wire.transport import HTTP3
from dns_node.transports.doh import NOT_DNS, HttpRequest, read_query, respond_with
from dns_node.transports.http.messages import HEAD_OCTETS_MAX, HttpResponse, Refusal, refuse
from dns_node.transports.quic_connection import ErrorCodes, QuicConnection
from dns_node.transports.quic_port import QuicFactory

_HEAD_TOO_LARGE = refuse(431, b"The head of the request is too large.")


class _DnsOverHttp3(QuicConnection):
    codes = ErrorCodes(
        ErrorCode.H3_NO_ERROR, ErrorCode.H3_INTERNAL_ERROR, ErrorCode.H3_EXCESSIVE_LOAD
    )

    def __init__(self, *arguments: Any):
        super().__init__(*arguments)
        self._http: Any = None
        self._requests: dict[int, HttpRequest] = {}
        """Those that have no response yet."""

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
                    self._requests.pop(each.stream_id, None)
                    self._http.terminate_request(each.stream_id)

    def _take(self, part: http_events.HeadersReceived | http_events.DataReceived) -> None:
        """Take a part of a request, and ask its query after the last.  Raises Refusal."""
        stream = part.stream_id
        if not self._state.can_send_stream_data(stream):
            self._requests.pop(stream, None)  # It is refused already, or cancelled.
            return
        if isinstance(part, http_events.DataReceived):
            self._requests[stream].take(part.data)
        elif not part.is_trailers:
            if sum(len(name) + len(value) for name, value in part.headers) > HEAD_OCTETS_MAX:
                raise Refusal(_HEAD_TOO_LARGE)
            fields = dict(part.headers)
            method, target = fields[b":method"], fields.get(b":path", b"")
            self._requests[stream] = HttpRequest(stream, method, target, fields)
        if part.stream_ended:
            request = self._requests[stream]
            query, request.body = read_query(request), b""
            if isinstance(query, HttpResponse):
                raise Refusal(query)
            self._ask(stream, query)

    def _write(self, stream: int, reply: bytes | None) -> None:
        method = self._requests[stream].method
        self._respond(stream, NOT_DNS if reply is None else respond_with(reply, method))

    def _respond(self, stream: int, response: HttpResponse) -> None:
        self._requests.pop(stream, None)
        head = [
            (b":status", b"%d" % response.status),
            *((name.lower(), value) for name, value in response.fields),
            (b"content-length", b"%d" % len(response.body)),
        ]
        self._http.send_headers(stream, head, end_stream=response.is_head)
        if not response.is_head:
            self._http.send_data(stream, response.body, end_stream=True)


class Connections(QuicFactory):
    """Makes the connections that carry DNS in requests of HTTP/3."""

    protocol = _DnsOverHttp3
    kind = HTTP3
