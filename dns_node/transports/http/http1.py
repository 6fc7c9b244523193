"""HTTP/1.1 (RFC 9112): octets to requests, responses to octets.

It knows no socket and no clock.  Requests are answered one after the other.
"""

import re
from functools import lru_cache
from http.client import responses
from typing import Final, Generic

import msgspec

from dns_node.transports.http.messages import (
    HEAD_OCTETS_MAX,
    Begin,
    Field,
    HttpResponse,
    R,
    Refusal,
    read_size,
    refuse,
)

_END: Final = b"\r\n\r\n"
_TOKEN: Final = rb"[!#$%&'*+.^_`|~0-9A-Za-z-]+"
_TEXT: Final = rb"[\t -~\x80-\xff]*"
# A client may send an empty line before a request (section 2.2).
_HEAD: Final = re.compile(rb"(?s)(?:\r\n)?(%b) ([!-~\x80-\xff]+) HTTP/1\.([01])\r\n(.*)" % _TOKEN)
_LINES: Final = re.compile(rb"(?:%b:%b\r\n)*" % (_TOKEN, _TEXT))
_FIELD: Final = re.compile(rb"(%b):(%b)\r\n" % (_TOKEN, _TEXT))
_CHUNK: Final = re.compile(rb"([0-9A-Fa-f]{1,15})[\t ]*(?:;%b)?" % _TEXT)
_SINGLE: Final = frozenset((b"content-length", b"transfer-encoding", b"host"))
"""Fields that are used to smuggle requests when there are two of them."""

_MALFORMED: Final = refuse(400, b"That is no request of HTTP/1.1.")
_TOO_LONG: Final = refuse(431, b"The header fields are too long.")


class _Fields(msgspec.Struct, frozen=True):
    """The *lines* behind the first one of a request, as *fields*, and what they say about the size
    of its body (None: it comes in chunks) and about the connection."""

    lines: bytes
    fields: dict[bytes, bytes]
    size_octets: int | None
    is_last: bool = False
    awaits_continue: bool = False


class Http1(Generic[R]):
    """The server's side of one connection, with the methods of `http2.Http2`."""

    blocked_octets = 0

    def __init__(self, begin: Begin[R]):
        self.is_over = False
        self._begin = begin
        self._buffer = bytearray()
        self._output: list[bytes] = []
        self._request: R | None = None
        """The request whose body is arriving."""
        self._left_octets = 0
        """The octets still expected for the body, or for the chunk and its line end."""
        self._is_chunked = self._is_reply_chunked = False
        self._is_waiting = self._is_old = self._is_last = False
        self._known = _Fields(b"", {}, 0)
        """The fields of the last request, which are often those of the next one too."""

    @property
    def unread_octets(self) -> int:
        """How much follows the request that was answered last."""
        return len(self._buffer)

    @property
    def is_in_head(self) -> bool:
        """Whether a request has begun, and its fields are not complete."""
        return bool(self._buffer) and not self._is_waiting and self._request is None

    def receive(self, octets: bytes) -> None:
        """Take what the client sent."""
        self._buffer += octets

    def take_requests(self) -> list[R]:
        """Return the next request, if it is complete and the one before has been answered."""
        if self._is_waiting or self.is_over:
            return []
        try:
            if (request := self._request) is None:
                request = self._request = self._read_head()
            if request is None:
                return []
            if self._is_chunked:
                if not self._read_chunks(request):
                    return []
            elif self._left_octets and not self._hand_over(request, self._left_octets):
                return []
        except Refusal as refusal:
            self.refuse(0, refusal.response)
            return []
        self._request = None
        self._is_waiting = True
        return [request]

    def take_output(self) -> list[bytes]:
        """Return what is to be sent: each response by itself."""
        output, self._output = self._output, []
        return output

    def end(self) -> None:
        """Answer no further request."""
        self.is_over = True

    def is_blocked(self, stream: int) -> bool:
        """Return False: only the transport holds up responses."""
        return False

    # Responses

    def respond(self, stream: int, response: HttpResponse) -> None:
        """Send *response*; there is one *stream*."""
        assert not stream, "requests have no number"
        body = response.body
        size = b"" if response.status == 204 else b"Content-Length: %d\r\n" % len(body)
        head = self._compose_head(response, size)
        self._output.append(head if response.is_head else head + body)
        self._finish()

    def refuse(self, stream: int, response: HttpResponse) -> None:
        """Send *response* to a request that may not be complete; the connection ends with it."""
        self._is_last = True
        self.respond(stream, response)

    def start(self, stream: int, response: HttpResponse, size_octets: int | None) -> None:
        """Begin a response whose body of *size_octets* (None: unknown) follows by `send`."""
        self._is_reply_chunked = size_octets is None and not self._is_old and not response.is_head
        if size_octets is not None:
            size = b"Content-Length: %d\r\n" % size_octets
        else:
            size = b"Transfer-Encoding: chunked\r\n" if self._is_reply_chunked else b""
        self._output.append(self._compose_head(response, size))
        if response.is_head:
            self._finish()

    def send(self, stream: int, octets: bytes, *, is_last: bool = False) -> None:
        """Send a part of a body."""
        if not self._is_reply_chunked:
            self._output.append(octets)
        elif octets:
            self._output.append(b"%x\r\n%b\r\n" % (len(octets), octets))
        if is_last:
            if self._is_reply_chunked:
                self._output.append(b"0\r\n\r\n")
            self._finish()

    def drop(self, stream: int) -> None:
        """End a response before all of it is sent: the connection has to end with it."""
        self.is_over = True

    def _compose_head(self, response: HttpResponse, size: bytes) -> bytes:
        head = _compose_lines(response.status, response.fields) + size
        return head + (b"Connection: close\r\n\r\n" if self._is_last or self.is_over else b"\r\n")

    def _finish(self) -> None:
        self._is_waiting = False
        if self._is_last:
            self.is_over = True

    # Requests

    def _read_head(self) -> R | None:
        """Return the request that begins in the buffer; None: more of it has to come."""
        buffer = self._buffer
        if (end := buffer.find(_END, 0, HEAD_OCTETS_MAX)) < 0:
            if len(buffer) >= HEAD_OCTETS_MAX:
                raise Refusal(_TOO_LONG)
            return None
        if (found := _HEAD.fullmatch(buffer, 0, end + 2)) is None:
            raise Refusal(_MALFORMED)
        method, target, minor, lines = found.groups()
        del buffer[: end + 4]
        if lines != (known := self._known).lines:
            known = self._known = _read_fields(lines)
        size = known.size_octets
        self._is_old = is_old = minor == b"0"
        self._is_last = is_old or known.is_last
        self._is_chunked = size is None
        if is_old and size is None:
            raise Refusal(_MALFORMED)
        self._left_octets = size or 0
        request = self._begin(0, method, target, known.fields, size)
        if known.awaits_continue and not buffer:
            self._output.append(b"HTTP/1.1 100 Continue\r\n\r\n")
        return request

    def _hand_over(self, request: R, octets_max: int) -> bool:
        """Hand over what has come of the next *octets_max*; return whether nothing is left."""
        if part := bytes(self._buffer[:octets_max]):
            del self._buffer[:octets_max]
            self._left_octets -= len(part)
            request.take(part)
        return not self._left_octets

    def _read_chunks(self, request: R) -> bool:
        """Hand over what has come of the chunks (section 7.1); return whether that was the end."""
        while True:
            if self._left_octets > 2:
                self._hand_over(request, self._left_octets - 2)
            if self._left_octets:
                if self._left_octets > 2 or len(self._buffer) < 2:
                    return False
                if not self._buffer.startswith(b"\r\n"):
                    raise Refusal(_MALFORMED)
                del self._buffer[:2]
                self._left_octets = 0
            end = self._find(b"\r\n", 0)
            if end < 0:
                return False
            found = _CHUNK.fullmatch(bytes(self._buffer[:end]))
            if found is None:
                raise Refusal(_MALFORMED)
            if size := int(found[1], 16):
                del self._buffer[: end + 2]
                self._left_octets = size + 2
                continue
            end = self._find(_END, end)  # Fields may follow, which nobody reads.
            if end < 0:
                return False
            del self._buffer[: end + len(_END)]
            return True

    def _find(self, what: bytes, begin: int) -> int:
        found = self._buffer.find(what, begin, HEAD_OCTETS_MAX)
        if found < 0 and len(self._buffer) >= HEAD_OCTETS_MAX:
            raise Refusal(_TOO_LONG)
        return found


def _read_fields(lines: bytes) -> _Fields:
    """Return what the *lines* of a head say; raises Refusal if they are malformed."""
    if not _LINES.fullmatch(lines):
        raise Refusal(_MALFORMED)  # a proxy may see another line there
    parts = _FIELD.split(lines)  # nothing, a name, its value, and so on
    names = list(map(bytes.lower, parts[1::3]))
    fields = dict(zip(names, map(bytes.strip, parts[2::3]), strict=True))
    if len(fields) < len(names) and any(names.count(name) > 1 for name in _SINGLE):
        raise Refusal(_MALFORMED)
    try:
        size = read_size(fields)
    except ValueError:
        raise Refusal(_MALFORMED) from None
    if (coding := fields.get(b"transfer-encoding")) is None:
        size = size or 0
    elif size is not None or coding.lower() != b"chunked":
        raise Refusal(_MALFORMED)
    is_last = b"close" in fields.get(b"connection", b"").lower()
    awaits_continue = fields.get(b"expect", b"").lower() == b"100-continue"
    return _Fields(lines, fields, size, is_last, awaits_continue)


@lru_cache(maxsize=256)
def _compose_lines(status: int, fields: tuple[Field, ...]) -> bytes:
    lines = [b"HTTP/1.1 %d %b" % (status, responses.get(status, "").encode())]
    lines += [b"%b: %b" % field for field in fields]
    return b"\r\n".join([*lines, b""])
