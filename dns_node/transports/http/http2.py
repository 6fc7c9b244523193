"""The server side of HTTP/2 (RFC 9113). No I/O.

DNS over HTTPS has many small requests and responses, for which the library `h2` takes twenty times
as long. A connection buffers at most `BODIES_OCTETS_MAX` of incomplete request bodies, and
`blocked_octets_max` of responses that are blocked by flow control.
"""

from collections.abc import Callable
from functools import lru_cache
from typing import Final

from dns_node.system.world import Clock
from dns_node.transports.http.header_decoder import (
    STATIC_FIELDS,
    TABLE_OCTETS_MAX,
    Fields,
    HeaderDecoder,
    HeaderError,
)
from dns_node.transports.http.http2_fields import read_fields
from dns_node.transports.http.messages import (
    WITHOUT_BODY,
    Begin,
    Field,
    HttpResponse,
    Incoming,
    Refusal,
    awaits_continue,
    format_date,
    read_size,
)

PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
STREAMS_MAX: Final = 100
"""Maximum number of concurrent streams per connection."""

BODIES_OCTETS_MAX: Final = 131_072
"""The connection's receive window, which bounds the buffered bodies of incomplete requests."""

FREED_OCTETS_MAX: Final = BODIES_OCTETS_MAX // 4
"""A WINDOW_UPDATE is sent once more than this many octets have been freed."""

BLOCKED_OCTETS_MAX: Final = 262_144
UNPRODUCTIVE_MAX: Final = 1000
"""Maximum number of frames that a client may send without progress on any request or response;
protects against frame floods."""

RESETS_MAX: Final = 100
"""Maximum number of requests that a client may reset in excess of those answered; protects against
the Rapid Reset attack."""

_HEAD_OCTETS: Final = 9
_FRAME_OCTETS_MAX: Final = 16_384
_BLOCK_OCTETS_MAX: Final = 16_384
_WINDOW_OCTETS: Final = 65_535
_WINDOW_OCTETS_MAX: Final = 0x7FFF_FFFF

_DATA, _HEADERS, _PRIORITY, _RST_STREAM, _SETTINGS, _PUSH_PROMISE = 0, 1, 2, 3, 4, 5
_PING, _GOAWAY, _WINDOW_UPDATE, _CONTINUATION = 6, 7, 8, 9
_END_STREAM, _ACK, _END_HEADERS, _PADDED, _HAS_PRIORITY = 0x01, 0x01, 0x04, 0x08, 0x20

_NO_ERROR, _PROTOCOL, _INTERNAL, _FLOW_CONTROL, _FRAME_SIZE = 0x00, 0x01, 0x02, 0x03, 0x06
_STREAM_CLOSED, _REFUSED_STREAM, _COMPRESSION, _ENHANCE_YOUR_CALM = 0x05, 0x07, 0x09, 0x0B
_HEADER_TABLE_SIZE, _ENABLE_PUSH, _INITIAL_WINDOW_SIZE, _MAX_FRAME_SIZE = 1, 2, 4, 5

_SETTING_RANGES: Final = {
    _ENABLE_PUSH: (range(2), _PROTOCOL),
    _INITIAL_WINDOW_SIZE: (range(_WINDOW_OCTETS_MAX + 1), _FLOW_CONTROL),
    _MAX_FRAME_SIZE: (range(_FRAME_OCTETS_MAX, 1 << 24), _PROTOCOL),
}
"""The valid values of settings, and the error for other values (section 6.5.2)."""

_FIXED_SIZES: Final = {_PRIORITY: 5, _RST_STREAM: 4, _PING: 8, _WINDOW_UPDATE: 4}
_EMPTY_TABLE: Final = b"\x20"
"""Sets the size of the client's dynamic table to 0 (RFC 7541 section 6.3)."""

_NAMES: Final = {name: index for index, (name, _) in reversed([*enumerate(STATIC_FIELDS, 1)])}
"""The index of each header name in the static table (RFC 7541 appendix A)."""


class _ConnectionError(ValueError):
    """An HTTP/2 connection error. The connection is closed, and the client gets the error *code*
    (RFC 9113 section 7)."""

    def __init__(self, code: int):
        super().__init__(f"HTTP/2 error {code}")
        self.code = code


class Http2[R: Incoming]:
    """The server side of one HTTP/2 connection.

    The caller passes received data to `receive`, gets requests from `take_requests`, answers them
    with `respond`, and sends what `take_output` returns. Once *is_over* is set, the caller must
    send the remaining output and close the connection. *lose* is called with the stream ID of each
    request that the client resets.
    """

    unread_octets = 0
    is_in_head = False

    def __init__(
        self,
        begin: Begin[R],
        clock: Clock,
        lose: Callable[[int], object] | None = None,
        blocked_octets_max: int = BLOCKED_OCTETS_MAX,
    ):
        self.is_over = False
        self._begin, self._lose, self._clock = begin, lose, clock
        self._blocked_octets_max = blocked_octets_max
        settings = b"\0\3" + STREAMS_MAX.to_bytes(4, "big")
        window = (BODIES_OCTETS_MAX - _WINDOW_OCTETS).to_bytes(4, "big")
        self._output = [_frame(_SETTINGS, 0, 0, settings), _frame(_WINDOW_UPDATE, 0, 0, window)]
        self._buffer = bytearray()
        self._has_preface = self._has_settings = False
        self._table_update = b""
        """A pending dynamic table size update, which must start the next header block (section
        4.3.1)."""
        self._decoder = HeaderDecoder()
        self._block: tuple[int, int, bytes] | None = None
        self._last = 0
        self._requests: list[R] = []
        self._incoming: dict[int, R] = {}
        self._left_octets: dict[int, int] = {}
        """The octets still expected of each body whose size is known."""
        self._kept: dict[int, int] = {}
        """The number of buffered body octets of each incomplete request, by stream."""
        self._waiting: dict[int, int] = {}
        """The streams that await a response, each with the sum of its window updates so far."""
        self._heads: set[int] = set()
        """The waiting requests whose method is HEAD."""
        self._kept_octets = self._freed_octets = 0
        self._window, self._first_window = _WINDOW_OCTETS, _WINDOW_OCTETS
        self._sending: dict[int, tuple[bytes, int, bool]] = {}
        """Partly sent responses by stream: the unsent data, the stream's window, and whether that
        data ends the response."""
        self.blocked_octets = 0
        self._unproductive = self._resets = 0

    def receive(self, octets: bytes) -> None:
        """Process data received from the client."""
        self._buffer += octets
        try:
            if self._has_preface or self._read_preface():
                self._parse_frames()
        except _ConnectionError as error:
            self.end(error.code)
        except HeaderError:
            self.end(_COMPRESSION)

    def take_requests(self) -> list[R]:
        """Return the requests that are complete."""
        requests, self._requests = self._requests, []
        return requests

    def take_output(self) -> list[bytes]:
        """Return and clear the pending output, with a separate item for each response."""
        output, self._output = self._output, []
        return output

    def end(self, code: int = _NO_ERROR) -> None:
        """Send GOAWAY with *code*. On a graceful close, incomplete requests are refused, so that
        the client may retry them (section 8.7)."""
        if not self.is_over:
            self.is_over = True
            for stream in tuple(self._incoming) if code == _NO_ERROR else ():
                self._cancel(stream, _REFUSED_STREAM)
            last = self._last.to_bytes(4, "big")
            self._output.append(_frame(_GOAWAY, 0, 0, last + code.to_bytes(4, "big")))

    def is_blocked(self, stream: int) -> bool:
        """Return whether response data on *stream* is blocked by flow control."""
        return stream in self._sending and bool(self._sending[stream][0])

    # Responses

    def respond(self, stream: int, response: HttpResponse) -> None:
        """Send *response* on *stream*, unless the client has reset the stream."""
        if (increment := self._waiting.pop(stream, None)) is None:
            return
        self._resets = max(0, self._resets - 1)
        body = b"" if self._heads and self._take_is_head(stream) else response.body
        if self.blocked_octets + len(body) > self._blocked_octets_max:
            self._reset(stream, _ENHANCE_YOUR_CALM)
            return
        head = self._compose_head(stream, response, len(response.body), is_end=not body)
        window = self._first_window + increment
        if 0 < len(body) <= min(_FRAME_OCTETS_MAX, window, self._window):
            self._window -= len(body)
            self._output.append(head + _frame(_DATA, _END_STREAM, stream, body))
            return
        self._output.append(head)
        if body:
            self._send(stream, body, window, True)

    def refuse(self, stream: int, response: HttpResponse) -> None:
        """Reject the request on *stream* with *response*, even if the request has not fully
        arrived."""
        is_complete = self._incoming.pop(stream, None) is None
        self._release(stream)
        self.respond(stream, response)
        if not is_complete:
            self._reset(stream, _NO_ERROR)

    def start(self, stream: int, response: HttpResponse, size_octets: int | None) -> None:
        """Send the head of a response whose body of *size_octets* (None if unknown) follows through
        `send`. For a HEAD request, this completes the response."""
        if (increment := self._waiting.pop(stream, None)) is None:
            return
        self._resets = max(0, self._resets - 1)
        is_head = self._take_is_head(stream)
        self._output.append(self._compose_head(stream, response, size_octets, is_end=is_head))
        if not is_head:
            self._sending[stream] = b"", self._first_window + increment, False

    def send(self, stream: int, octets: bytes, *, is_last: bool = False) -> None:
        """Send part of a response body, unless the client has reset the stream."""
        if (state := self._sending.pop(stream, None)) is None:
            return
        self._unproductive = 0
        rest, window, _ = state
        self.blocked_octets -= len(rest)
        self._send(stream, rest + octets, window, is_last)

    def drop(self, stream: int) -> None:
        """Abort the partly sent response on *stream*."""
        self._forget(stream)
        self._reset(stream, _INTERNAL)

    def _take_is_head(self, stream: int) -> bool:
        is_head = stream in self._heads
        self._heads.discard(stream)
        return is_head

    def _compose_head(
        self, stream: int, response: HttpResponse, size_octets: int | None, *, is_end: bool
    ) -> bytes:
        block = _compose_block(response.status, response.fields)
        if size_octets is not None and response.status not in WITHOUT_BODY:
            block += _compose_size(size_octets)
        return self._frame_block(stream, block + _compose_date(int(self._clock.time())), is_end)

    def _frame_block(self, stream: int, block: bytes, is_end: bool) -> bytes:
        if self._table_update:
            block, self._table_update = self._table_update + block, b""
        flags = _END_HEADERS | _END_STREAM if is_end else _END_HEADERS
        return _frame(_HEADERS, flags, stream, block)

    # Frames of the client

    def _read_preface(self) -> bool:
        start = bytes(self._buffer[: len(PREFACE)])
        if not PREFACE.startswith(start):
            raise _ConnectionError(_PROTOCOL)
        if len(start) < len(PREFACE):
            return False
        del self._buffer[: len(PREFACE)]
        self._has_preface = True
        return True

    def _parse_frames(self) -> None:
        octets, at = bytes(self._buffer), 0
        try:
            while len(octets) - at >= _HEAD_OCTETS and not self.is_over:
                begin = at + _HEAD_OCTETS
                end = begin + int.from_bytes(octets[at : at + 3], "big")
                if end - begin > _FRAME_OCTETS_MAX:
                    raise _ConnectionError(_FRAME_SIZE)
                if end > len(octets):
                    break
                kind, flags = octets[at + 3], octets[at + 4]
                stream = int.from_bytes(octets[at + 5 : begin], "big") & _WINDOW_OCTETS_MAX
                at = end
                self._on_frame(kind, flags, stream, octets[begin:end])
        finally:
            del self._buffer[:at]

    def _on_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self._unproductive += 1
        if self._unproductive > UNPRODUCTIVE_MAX:
            raise _ConnectionError(_ENHANCE_YOUR_CALM)
        if (self._block is not None) != (kind == _CONTINUATION):
            raise _ConnectionError(_PROTOCOL)  # a block of headers is not interrupted
        if not self._has_settings and kind != _SETTINGS:
            raise _ConnectionError(_PROTOCOL)  # section 3.4
        if kind == _HEADERS:
            if flags & (_PADDED | _HAS_PRIORITY):
                payload = _without_priority(flags, _without_padding(flags, payload))
            self._on_header_block(flags, stream, flags & _END_STREAM, payload)
        elif kind == _DATA:
            self._on_data(flags, stream, payload)
        elif self._block is not None:  # a CONTINUATION
            begun, is_end, block = self._block
            if begun != stream:
                raise _ConnectionError(_PROTOCOL)
            self._on_header_block(flags, stream, is_end, block + payload)
        else:
            self._on_control_frame(kind, flags, stream, payload)

    def _on_control_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        """Handle a frame that is not part of a request. Unknown types are ignored (section 5.5)."""
        is_misplaced = kind in ((_SETTINGS, _PING, _GOAWAY) if stream else (_PRIORITY, _RST_STREAM))
        is_idle = stream > self._last or (stream > 0 and not stream & 1)
        if is_misplaced or kind == _PUSH_PROMISE:
            raise _ConnectionError(_PROTOCOL)
        if len(payload) != _FIXED_SIZES.get(kind, len(payload)):
            raise _ConnectionError(_FRAME_SIZE)
        if is_idle and kind in (_WINDOW_UPDATE, _RST_STREAM):
            raise _ConnectionError(_PROTOCOL)  # section 5.1
        if kind == _WINDOW_UPDATE:
            self._on_window_update(stream, payload)
        elif kind == _RST_STREAM:
            self._on_reset(stream)
        elif kind == _SETTINGS:
            self._on_settings(flags, payload)
        elif kind == _PING and not flags & _ACK:
            self._output.append(_frame(_PING, _ACK, 0, payload))

    def _on_header_block(self, flags: int, stream: int, is_end: int, block: bytes) -> None:
        """Handle a header block or a fragment of one: a request's headers or its trailers."""
        if len(block) > _BLOCK_OCTETS_MAX:
            raise _ConnectionError(_ENHANCE_YOUR_CALM)
        if not flags & _END_HEADERS:
            self._block = stream, is_end, block
            return
        self._block = None
        fields = self._decoder.decode(block)
        if stream > self._last and stream & 1:
            self._last = stream
            self._begin_request(stream, is_end, fields)
        elif not stream & 1:
            raise _ConnectionError(_PROTOCOL)
        elif stream not in self._incoming:
            is_open = stream in self._waiting or stream in self._sending
            if not is_open and b":method" in dict(fields):
                raise _ConnectionError(_PROTOCOL)  # Stream numbers must grow (section 5.1.1).
            self._on_late_frame(stream)
        elif is_end and not any(name.startswith(b":") for name, _ in fields):
            self._end_request(stream)
        else:
            self._cancel(stream, _PROTOCOL)  # Not valid trailers (section 8.1).

    def _on_late_frame(self, stream: int) -> None:
        """Handle HEADERS or DATA after the end of a request (section 5.1). On a closed stream the
        frame is ignored: it may have been in transit when the request was refused."""
        if stream in self._waiting or stream in self._sending:
            self._cancel(stream, _STREAM_CLOSED)

    def _begin_request(self, stream: int, is_end: int, fields: Fields) -> None:
        # Count a stream until its response is fully sent: one client frame may affect all of them.
        streams = len(self._waiting) + len(self._sending)
        if streams >= STREAMS_MAX or self.blocked_octets > self._blocked_octets_max // 2:
            self._reset(stream, _REFUSED_STREAM)
            return
        try:
            found = read_fields(fields)
            size = read_size(found)
        except ValueError:
            self._reset(stream, _PROTOCOL)
            return
        if is_end and size:  # The body that was announced is missing.
            self._reset(stream, _PROTOCOL)
            return
        method, target = found[b":method"], found[b":path"]
        self._waiting[stream] = 0
        if method == b"HEAD":
            self._heads.add(stream)
        try:
            request = self._begin(stream, method, target, found, 0 if is_end else size)
        except Refusal as refusal:
            self.respond(stream, refusal.response)
            if not is_end:
                self._reset(stream, _NO_ERROR)
            return
        if is_end:
            self._unproductive = 0
            self._requests.append(request)
        else:
            self._incoming[stream] = request
            if size is not None:
                self._left_octets[stream] = size
            if b"expect" in found and awaits_continue(found):
                self._output.append(self._frame_block(stream, _compose_block(100, ()), False))

    def _on_data(self, flags: int, stream: int, payload: bytes) -> None:
        if not stream & 1 or stream > self._last:
            raise _ConnectionError(_PROTOCOL)
        request = self._incoming.get(stream)
        if request is None:
            self._free(len(payload))
            self._on_late_frame(stream)
            return
        if self._kept_octets + len(payload) > BODIES_OCTETS_MAX:
            raise _ConnectionError(_FLOW_CONTROL)
        data = _without_padding(flags, payload)
        is_end = flags & _END_STREAM
        if stream in self._left_octets:
            self._left_octets[stream] -= len(data)
            if self._left_octets[stream] < 0:
                raise _ConnectionError(_PROTOCOL)
        try:
            is_kept = request.take(data) and not is_end
        except Refusal as refusal:
            self._free(len(payload))
            self.refuse(stream, refusal.response)
            return
        if is_kept:
            self._kept[stream] = self._kept.get(stream, 0) + len(data)
            self._kept_octets += len(data)
            self._free(len(payload) - len(data))
        else:
            self._free(len(payload))
        if is_end:
            self._end_request(stream)
        elif payload:
            if data and not is_kept:
                self._unproductive -= 1
            increment = len(payload).to_bytes(4, "big")
            self._output.append(_frame(_WINDOW_UPDATE, 0, stream, increment))

    def _end_request(self, stream: int) -> None:
        if self._left_octets.get(stream):
            raise _ConnectionError(_PROTOCOL)  # shorter than its Content-Length (section 8.1.1)
        self._release(stream)
        self._unproductive = 0
        self._requests.append(self._incoming.pop(stream))

    def _release(self, stream: int) -> None:
        self._left_octets.pop(stream, None)
        if octets := self._kept.pop(stream, 0):
            self._kept_octets -= octets
            self._free(octets)

    def _free(self, octets: int) -> None:
        """Return *octets* to the connection's receive window; window updates are batched."""
        self._freed_octets += octets
        if self._freed_octets > FREED_OCTETS_MAX:
            freed, self._freed_octets = self._freed_octets, 0
            self._output.append(_frame(_WINDOW_UPDATE, 0, 0, freed.to_bytes(4, "big")))

    def _cancel(self, stream: int, code: int) -> None:
        """Reset a stream with the error *code*. This counts toward `RESETS_MAX`, since a client can
        provoke errors as cheaply as it can send resets."""
        self._reset(stream, code)
        self._on_reset(stream)

    def _on_reset(self, stream: int) -> None:
        is_waiting = stream in self._waiting
        if self._lose is not None and (is_waiting or stream in self._sending):
            self._lose(stream)
        self._forget(stream)
        if is_waiting:
            self._resets += 1
            if self._resets > RESETS_MAX and not self.is_over:
                raise _ConnectionError(_ENHANCE_YOUR_CALM)

    def _forget(self, stream: int) -> None:
        self._incoming.pop(stream, None)
        self._release(stream)
        self._waiting.pop(stream, None)
        self._heads.discard(stream)
        self.blocked_octets -= len(self._sending.pop(stream, (b"",))[0])

    def _on_settings(self, flags: int, payload: bytes) -> None:
        if len(payload) % 6 or (flags & _ACK and payload):
            raise _ConnectionError(_FRAME_SIZE)
        if flags & _ACK:
            return
        self._has_settings, size = True, self._first_window
        for at in range(0, len(payload), 6):
            name, value = (
                payload[at] << 8 | payload[at + 1],
                int.from_bytes(payload[at + 2 : at + 6]),
            )
            if name in _SETTING_RANGES and value not in _SETTING_RANGES[name][0]:
                raise _ConnectionError(_SETTING_RANGES[name][1])
            if name == _INITIAL_WINDOW_SIZE:
                size = value
            elif name == _HEADER_TABLE_SIZE and value < TABLE_OCTETS_MAX:
                self._table_update = _EMPTY_TABLE  # Responses never use that table.
        increment, self._first_window = size - self._first_window, size
        if increment:
            for stream, (rest, window, is_last) in self._sending.items():
                self._sending[stream] = rest, window + increment, is_last
        self._output.append(_frame(_SETTINGS, _ACK, 0, b""))
        self._send_blocked()

    def _on_window_update(self, stream: int, payload: bytes) -> None:
        increment = int.from_bytes(payload, "big") & _WINDOW_OCTETS_MAX
        if not increment:
            raise _ConnectionError(_PROTOCOL)
        window = 0
        if not stream:
            self._window += increment
            if self._window > _WINDOW_OCTETS_MAX:
                raise _ConnectionError(_FLOW_CONTROL)
        elif stream in self._sending:
            rest, window, is_last = self._sending[stream]
            window += increment
            self._sending[stream] = rest, window, is_last
        elif stream in self._waiting:
            self._waiting[stream] += increment
            window = self._first_window + self._waiting[stream]
        if window > _WINDOW_OCTETS_MAX:
            self._cancel(stream, _FLOW_CONTROL)  # section 6.9.1
        self._send_blocked()

    # What is sent

    def _reset(self, stream: int, code: int) -> None:
        self._output.append(_frame(_RST_STREAM, 0, stream, code.to_bytes(4, "big")))

    def _send(self, stream: int, body: bytes, window: int, is_last: bool) -> None:
        """Send *body* as far as the windows of the connection and of the *stream* allow."""
        at = 0
        while at < len(body):
            size = min(len(body) - at, _FRAME_OCTETS_MAX, window, self._window)
            if size <= 0:
                break
            window -= size
            self._window -= size
            at += size
            flags = _END_STREAM if is_last and at == len(body) else 0
            self._output.append(_frame(_DATA, flags, stream, body[at - size : at]))
        if at < len(body) or not is_last:
            self._sending[stream] = body[at:], window, is_last
            self.blocked_octets += len(body) - at
        elif not body:
            self._output.append(_frame(_DATA, _END_STREAM, stream, b""))

    def _send_blocked(self) -> None:
        if not self.blocked_octets or self._window <= 0:
            return
        sending, self._sending, self.blocked_octets = self._sending, {}, 0
        for stream, (rest, window, is_last) in sending.items():
            self._send(stream, rest, window, is_last)


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    head = len(payload) << 48 | kind << 40 | flags << 32 | stream
    return head.to_bytes(_HEAD_OCTETS, "big") + payload


def _without_padding(flags: int, payload: bytes) -> bytes:
    if not flags & _PADDED:
        return payload
    if not payload or payload[0] >= len(payload):
        raise _ConnectionError(_PROTOCOL)
    return payload[1 : len(payload) - payload[0]]


def _without_priority(flags: int, payload: bytes) -> bytes:
    size = _FIXED_SIZES[_PRIORITY] if flags & _HAS_PRIORITY else 0
    if len(payload) < size:
        raise _ConnectionError(_FRAME_SIZE)
    return payload[size:]


@lru_cache(maxsize=256)
def _compose_block(status: int, fields: tuple[Field, ...]) -> bytes:
    """Return a header block that does not modify the client's dynamic table (RFC 7541 section
    6.2.2)."""
    parts = [b"\x88" if status == 200 else b"\x08\x03%d" % status]
    for name, value in fields:
        name = name.lower()
        index = _NAMES.get(name, 0)
        parts.append(bytes((index,)) if index < 15 else bytes((15, index - 15)))
        parts += ([] if index else [_text(name)]) + [_text(value)]
    return b"".join(parts)


def _compose_size(octets: int) -> bytes:
    return b"\x0f\x0d" + _text(b"%d" % octets)


@lru_cache(maxsize=1)
def _compose_date(now_s: int) -> bytes:
    return b"\x0f\x12" + _text(format_date(now_s))


def _text(octets: bytes) -> bytes:
    """Return *octets* as a length-prefixed HPACK string (RFC 7541 sections 5.1 and 5.2)."""
    left = len(octets) - 127
    if left < 0:
        return bytes((len(octets),)) + octets
    size = bytearray(b"\x7f")
    while left > 127:
        size.append(left & 127 | 128)
        left >>= 7
    return bytes((*size, left)) + octets
