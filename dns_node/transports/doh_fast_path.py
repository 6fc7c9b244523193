"""An HTTP/2 fast path for typical DNS over HTTPS requests.

The native module parses and composes their frames, while `Http2` keeps the connection state. The
result is the same as if `Http2` had processed the frames itself.
"""

from typing import Any

from dns_node.system.world import Clock
from dns_node.transports.doh import PATH, HttpRequest
from dns_node.transports.framing import frame, take_message
from dns_node.transports.http.header_decoder import STATIC_FIELDS
from dns_node.transports.http.http2 import FREED_OCTETS_MAX, STREAMS_MAX, UNPRODUCTIVE_MAX, Http2
from dns_node.transports.http.messages import format_date

Asked = tuple[HttpRequest, bytes]
"""A request and the DNS message in it."""


class FastPathDoh(Http2[HttpRequest]):
    """An HTTP/2 connection with the native fast path: `read_fast_path` reads requests,
    `respond_fast_path` answers them, and `fall_back` passes the rest to the general path. *native*
    is the extension module."""

    def __init__(self, native: Any, clock: Clock):
        super().__init__(HttpRequest, clock)
        self._read, self._compose = native.read_doh_requests, native.compose_doh_responses
        self.path = PATH
        """The only URL path that `read_fast_path` accepts. It may end in a device id."""

    def read_fast_path(self, octets: bytes) -> tuple[int, list[int], bytes]:
        """Parse the fast-path requests, if any, at the start of *octets*; the caller passes the
        rest to `receive`. Return the number of octets consumed, the stream IDs, and the
        length-prefixed queries."""
        has_partial_input = (
            self._buffer or self._block or self._kept_octets or not self._has_settings
        )
        has_backlog = self._requests or self._sending or self._table_update
        # A request has up to two frames.
        if (
            has_partial_input
            or has_backlog
            or self.is_over
            or self._unproductive + 2 > UNPRODUCTIVE_MAX
        ):
            return 0, [], b""
        consumed, bodies_octets, streams, queries = self._read(
            octets, self.path, STATIC_FIELDS, self._decoder.entries, self._last,
            STREAMS_MAX - len(self._waiting), FREED_OCTETS_MAX - self._freed_octets,
        )  # fmt: skip
        if streams:
            self._last, self._unproductive = streams[-1], 0
            self._freed_octets += bodies_octets
        return consumed, streams, queries

    def respond_fast_path(self, streams: list[int], replies: bytes) -> tuple[int, int]:
        """Send as many of the length-prefixed *replies* as the client's flow control allows. Return
        the number sent, and the number of octets of *replies* consumed."""
        date = format_date(int(self._clock.time()))
        responses, octets = self._compose(streams, replies, self._first_window, self._window, date)
        self._output += responses
        self._window -= octets
        count = len(responses)
        if self._resets:
            self._resets = max(0, self._resets - count)
        return count, octets + 2 * count

    def keep_open(self, stream: int) -> HttpRequest:
        """Turn the fast-path request on *stream* into a regular one that awaits `respond`, and
        return it."""
        self._waiting[stream] = 0
        return HttpRequest(stream, b"GET", self.path, {})

    def respond_late(self, stream: int, reply: bytes) -> bool:
        """Send *reply* on the open *stream*. Return False if that has to be left to `respond`."""
        if stream not in self._waiting or self._heads or self._table_update or self._sending:
            return False
        sent, _ = self.respond_fast_path([stream], frame(reply))
        if sent:
            del self._waiting[stream]
        return bool(sent)

    def fall_back(self, streams: list[int], queries: bytes, unanswered: list[int]) -> list[Asked]:
        """Keep the *unanswered* ones of *streams* open, and return each request with its query."""
        left, asked = bytearray(queries), []
        for stream in streams:
            query = take_message(left)
            assert query is not None, "each stream has its query"
            if stream in unanswered:
                asked.append((self.keep_open(stream), query))
        return asked
