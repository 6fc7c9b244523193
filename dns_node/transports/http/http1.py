"""The server side of HTTP/1.1 (RFC 9112), built on h11. No I/O.

Requests are answered one at a time.
"""

import re
from functools import lru_cache
from http.client import responses
from typing import Final
from urllib.parse import urlsplit

import h11

from dns_node.system.world import Clock
from dns_node.transports.http.messages import (
    HEAD_OCTETS_MAX,
    WITHOUT_BODY,
    Begin,
    Field,
    HttpResponse,
    Incoming,
    Refusal,
    format_date,
    join_fields,
    read_size,
    refuse,
)

_MALFORMED: Final = refuse(400, b"Malformed HTTP/1.1 request.")
_NO_HOST: Final = refuse(400, b"The request needs one valid Host header.")
_TOO_LONG: Final = refuse(431, b"The header fields are too long.")
_OTHER_VERSION: Final = refuse(505, b"Use HTTP/1.1 or HTTP/2.")
_CONTINUE: Final = h11.InformationalResponse(status_code=100, headers=[], reason=b"Continue")
_END: Final = h11.EndOfMessage()

_AMBIGUOUS_LINE_END: Final = re.compile(rb"\n(?:[ \t]|(?<!\r\n))")
"""Matches a folded line or a bare LF. h11 accepts both, but a proxy may parse them differently,
which would allow request smuggling."""
_HOST: Final = re.compile(rb"(?:\[[^\]\s/@]+\]|[\w.~%!$&'()*+,;=-]*)(?::\d*)?")


class Http1[R: Incoming]:
    """The server's side of one connection, with the methods of `http2.Http2`.

    Each request has its own `h11.Connection`.  Pipelined requests wait in a buffer here, where
    their size is known.
    """

    blocked_octets = 0

    def __init__(self, begin: Begin[R], clock: Clock):
        self.is_over = False
        self._begin, self._clock = begin, clock
        self._buffer = bytearray()
        self._output: list[bytes] = []
        self._fields: dict[bytes, bytes] = {}
        """The header fields of the last request; the object is reused if the next request has the
        same fields."""
        self._begin_exchange()

    def _begin_exchange(self) -> None:
        self._h11 = h11.Connection(h11.SERVER, max_incomplete_event_size=HEAD_OCTETS_MAX - 1)
        self._head_octets = 0
        """The number of buffered octets already passed to h11 while the headers are incomplete."""
        self._request: R | None = None
        self._is_waiting = self._is_head = self._is_last = False

    @property
    def unread_octets(self) -> int:
        """The number of buffered octets that have not been parsed as a request yet."""
        return len(self._buffer)

    @property
    def is_in_head(self) -> bool:
        """Whether part of a request has arrived, but not yet all of its headers."""
        return bool(self._buffer) and self._request is None

    def receive(self, octets: bytes) -> None:
        """Buffer data received from the client."""
        self._buffer += octets

    def take_requests(self) -> list[R]:
        """Return the next request, if it is complete and the one before has been answered."""
        if self._is_waiting or self.is_over or not self._buffer:
            return []
        try:
            if (request := self._request) is None:
                request = self._request = self._read_head()
            if request is not None and self._read_body(request):
                self._is_waiting = True
                return [request]
        except h11.RemoteProtocolError as error:
            self.refuse(0, _explain(error))
        except Refusal as refusal:
            self.refuse(0, refusal.response)
        return []

    def take_output(self) -> list[bytes]:
        """Return and clear the pending output, with a separate item for each response."""
        output, self._output = self._output, []
        return output

    def end(self) -> None:
        """Stop answering requests on this connection."""
        self.is_over = True

    def is_blocked(self, stream: int) -> bool:
        """Return False: HTTP/1.1 has no flow control of its own."""
        return False

    # Responses

    def respond(self, stream: int, response: HttpResponse) -> None:
        """Send *response*; *stream* is always 0."""
        assert not stream, "requests have no number"
        head = self._compose_head(response, len(response.body))
        self._output.append(head + self._compose_body(response.body, is_last=True))

    def refuse(self, stream: int, response: HttpResponse) -> None:
        """Send *response* to a request that may not be complete; the connection ends with it."""
        self.is_over = True
        if self._h11.our_state in (h11.IDLE, h11.SEND_RESPONSE):
            self.respond(stream, response)

    def start(self, stream: int, response: HttpResponse, size_octets: int | None) -> None:
        """Send the head of a response whose body of *size_octets* (None if unknown) follows through
        `send`. For a HEAD request, this completes the response."""
        self._output.append(self._compose_head(response, size_octets))
        if self._is_head:
            self._finish()

    def send(self, stream: int, octets: bytes, *, is_last: bool = False) -> None:
        """Send a part of a body."""
        try:
            self._output.append(self._compose_body(octets, is_last=is_last))
        except h11.LocalProtocolError:  # The body does not have the size that was announced.
            self.drop(stream)

    def drop(self, stream: int) -> None:
        """Abort a partly sent response, which requires closing the connection."""
        self.is_over = True

    def _compose_head(self, response: HttpResponse, size_octets: int | None) -> bytes:
        date = format_date(int(self._clock.time()))
        head = _make_head(response.status, response.fields, date, size_octets, self.is_over)
        octets = self._h11.send(head)
        # h11 also closes at the client's request, and after each request of HTTP/1.0.
        self._is_last = b"\r\nConnection: close\r\n" in octets
        return octets

    def _compose_body(self, octets: bytes, *, is_last: bool) -> bytes:
        framed = b""
        if not self._is_head:
            framed = self._h11.send(h11.Data(octets)) if octets else b""
            framed += self._h11.send(_END) if is_last else b""
        if is_last:
            self._finish()
        return framed

    def _finish(self) -> None:
        self.is_over |= self._is_last
        if not self.is_over:
            self._begin_exchange()

    # Requests

    def _read_head(self) -> R | None:
        """Parse the request head in the buffer and return the request, or None if the head is
        incomplete."""
        buffer = self._buffer
        if not self._head_octets:
            if buffer.startswith(b"\r\n"):  # An empty line may come first (section 2.2).
                del buffer[:2]
            if buffer in (b"", b"\r"):
                return None
        self._is_head = buffer.startswith(b"HEAD ")
        self._h11.receive_data(bytes(buffer[self._head_octets : HEAD_OCTETS_MAX]))
        self._head_octets = min(len(buffer), HEAD_OCTETS_MAX)
        head = self._h11.next_event()
        if not isinstance(head, h11.Request):
            return None
        end = self._head_octets - len(self._h11.trailing_data[0])
        if _AMBIGUOUS_LINE_END.search(buffer, 0, end):
            raise Refusal(_MALFORMED)
        del buffer[: self._head_octets]
        target, fields, size_octets = _read_request(head)
        if fields != self._fields:
            self._fields = fields
        return self._begin(0, head.method, target, self._fields, size_octets)

    def _read_body(self, request: R) -> bool:
        """Pass the body data received so far to *request*; return whether the body is complete."""
        while not isinstance(event := self._h11.next_event(), h11.EndOfMessage):
            if isinstance(event, h11.Data):
                request.take(bytes(event.data))
            elif self._buffer:
                self._h11.receive_data(bytes(self._buffer))
                self._buffer.clear()
            else:
                if self._h11.they_are_waiting_for_100_continue:
                    self._output.append(self._h11.send(_CONTINUE))
                return False
        self._buffer[:0] = self._h11.trailing_data[0]
        return True


def _read_request(head: h11.Request) -> tuple[bytes, dict[bytes, bytes], int | None]:
    """Return the request's target in origin form, its header fields, and the size of its body (None
    if the body is chunked). Raises Refusal for violations of RFC 9112 that h11 does not check."""
    if not head.http_version.startswith(b"1."):
        raise Refusal(_OTHER_VERSION)
    fields = join_fields([(name.lower(), value) for name, value in head.headers.raw_items()])
    is_chunked = b"transfer-encoding" in fields
    if is_chunked and (b"content-length" in fields or head.http_version == b"1.0"):
        raise Refusal(_MALFORMED)  # section 6.1
    if head.http_version == b"1.0":
        fields[b":version"] = head.http_version  # The only sign of a bare `proxy_pass` of nginx.
    target = head.target
    is_origin_form = target.startswith(b"/") or (head.method, target) == (b"OPTIONS", b"*")
    if not is_origin_form:
        fields[b"host"], target = _split_absolute_form(target)
    if not _HOST.fullmatch(fields.get(b"host", b"")):
        raise Refusal(_NO_HOST)  # section 3.2
    return target, fields, None if is_chunked else read_size(fields) or 0


def _split_absolute_form(target: bytes) -> tuple[bytes, bytes]:
    """Split an absolute-form request *target* into the host and the origin-form target (RFC 9112
    section 3.2.2). Raises Refusal if it is invalid."""
    try:
        url = urlsplit(target)
    except ValueError:
        raise Refusal(_MALFORMED) from None
    if url.scheme not in (b"http", b"https") or not url.hostname:
        raise Refusal(_MALFORMED)
    return url.netloc, (url.path or b"/") + (b"?" + url.query if url.query else b"")


def _explain(error: h11.RemoteProtocolError) -> HttpResponse:
    """Return a fixed response for a request that h11 rejects. The error's own text is not used,
    because it may quote a secret token."""
    if error.error_status_hint == _TOO_LONG.status:
        return _TOO_LONG
    return _NO_HOST if "Host: header" in str(error) else _MALFORMED


@lru_cache(maxsize=256)
def _make_head(
    status: int, fields: tuple[Field, ...], date: bytes, size_octets: int | None, is_last: bool
) -> h11.Response:
    headers = [*fields, (b"Date", date)]
    if size_octets is not None and status not in WITHOUT_BODY:
        headers.append((b"Content-Length", b"%d" % size_octets))
    if is_last:
        headers.append((b"Connection", b"close"))
    return h11.Response(status_code=status, headers=headers, reason=responses.get(status, ""))
