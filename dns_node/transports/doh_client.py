"""The client side of DNS over HTTPS (RFC 8484) on one connection, without I/O.

`transports.http.client` can't serve here: it blocks, opens a connection per request, and lacks
HTTP/2, which some resolvers require.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

import h2.events
import h11
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.exceptions import H2Error
from h2.settings import SettingCodes

from dns_node.wire.transport import HTTPS, MESSAGE_SIZE_OCTETS_MAX

_MEDIA_TYPE: Final = b"application/dns-message"

Result = tuple[bytes, bytes | str]
"""A query as it was passed to `send`, and its reply or the reason why it has none."""


class _ResponseError(Exception):
    """The server has sent something after which the connection can't be used."""


@dataclass(slots=True)
class _Exchange:
    """A query that was sent, and as much of its response as has arrived."""

    query: bytes
    status: str = ""
    media_type: bytes = b""
    body: bytearray = field(default_factory=bytearray)

    def take_head(self, status: str, headers: Iterable[tuple[bytes, bytes]]) -> None:
        self.status = status
        self.media_type = dict(headers).get(b"content-type", b"").partition(b";")[0].strip().lower()

    def take_body(self, octets: bytes) -> None:
        self.body += octets
        if len(self.body) > MESSAGE_SIZE_OCTETS_MAX:
            raise _ResponseError(self._problem() or "the response is too large for a DNS message")

    def result(self) -> Result:
        return self.query, self._problem() or bytes(self.body)

    def _problem(self) -> str:
        if not self.status.isdecimal():
            return "the response has no HTTP status"
        if not self.status.startswith("2"):
            return f"the response has the HTTP status {self.status}"
        return "" if self.media_type == _MEDIA_TYPE else "the response is not a DNS message"


class DohClient(ABC):
    """Turns queries into POST requests for *path* at *authority*, and responses into results.
    Queries wait in a queue while the connection can't take them. Redirects are not followed."""

    is_serial = False
    """Whether the connection carries only one request at a time."""

    def __init__(self, authority: str, path: str):
        self._authority, self._path = authority.encode(), path.encode()
        self._queue: deque[bytes] = deque()
        self.is_closed = False
        """Whether the connection takes no more requests, and delivers no more responses."""
        self.error: str | None = None
        """The server's error that has closed the connection, if any."""

    def send(self, queries: Iterable[bytes]) -> bytes:
        """Queue *queries*, and return the octets that can be sent now. Call this after each
        `receive` too."""
        self._queue.extend(queries)
        return b"" if self.is_closed else self._compose()

    def receive(self, octets: bytes) -> list[Result]:
        """Return the results that are complete with *octets*, which are empty at the end of the
        connection. Never raises."""
        results: list[Result] = []
        try:
            self._parse(octets, results)
        except _ResponseError as error:
            self.is_closed, self.error = True, str(error)
        except H2Error, h11.ProtocolError:
            self.is_closed, self.error = True, "the response is not valid HTTP"
        return results

    @abstractmethod
    def _compose(self) -> bytes:
        """Return the requests for as many queued queries as the connection can take."""

    @abstractmethod
    def _parse(self, octets: bytes, results: list[Result]) -> None:
        """Add the results that are complete with *octets* to *results*."""


class _Http2Client(DohClient):
    def __init__(self, authority: str, path: str):
        super().__init__(authority, path)
        self._exchanges: dict[int, _Exchange] = {}
        # Our own header fields are always the same, so checking them would only take time.
        self._http = H2Connection(
            H2Configuration(validate_outbound_headers=False, normalize_outbound_headers=False)
        )
        self._http.initiate_connection()
        self._http.update_settings({SettingCodes.ENABLE_PUSH: 0})

    def _compose(self) -> bytes:
        http = self._http
        while self._queue and self._can_send(len(self._queue[0])):
            query, stream = self._queue.popleft(), http.get_next_available_stream_id()
            self._exchanges[stream] = _Exchange(query)
            target = [
                (b":method", b"POST"), (b":scheme", b"https"), (b":authority", self._authority),
                (b":path", self._path),
            ]  # fmt: skip
            http.send_headers(stream, target + _headers(query))
            http.send_data(stream, _body(query), end_stream=True)
        return http.data_to_send()

    def _can_send(self, size_octets: int) -> bool:
        http, limits = self._http, self._http.remote_settings
        window_octets = min(http.outbound_flow_control_window, limits.initial_window_size)
        return size_octets <= window_octets and len(self._exchanges) < limits.max_concurrent_streams

    def _parse(self, octets: bytes, results: list[Result]) -> None:
        for event in self._http.receive_data(octets):
            exchange = self._exchanges.get(stream := getattr(event, "stream_id", 0))
            match event:
                case h2.events.ConnectionTerminated():
                    self.is_closed = True  # h2 reads no responses after GOAWAY.
                case h2.events.ResponseReceived() if exchange:
                    status = dict(event.headers).get(b":status", b"")
                    exchange.take_head(status[:3].decode("ascii", "replace"), event.headers)
                case h2.events.DataReceived():
                    self._http.acknowledge_received_data(event.flow_controlled_length, stream)
                    if exchange:
                        exchange.take_body(event.data)
                case h2.events.StreamEnded() if exchange:
                    results.append(self._exchanges.pop(stream).result())
                case h2.events.StreamReset() if exchange:
                    results.append((self._exchanges.pop(stream).query, "the request was reset"))


class _Http1Client(DohClient):
    is_serial = True

    def __init__(self, authority: str, path: str):
        super().__init__(authority, path)
        self._exchange: _Exchange | None = None
        self._http = h11.Connection(h11.CLIENT)

    def _compose(self) -> bytes:
        if self._exchange is not None or not self._queue:
            return b""
        query = self._queue.popleft()
        self._exchange = _Exchange(query)
        headers = [(b"host", self._authority), *_headers(query)]
        request = h11.Request(method="POST", target=self._path, headers=headers)
        events = request, h11.Data(data=_body(query)), h11.EndOfMessage()
        return b"".join(self._http.send(event) or b"" for event in events)

    def _parse(self, octets: bytes, results: list[Result]) -> None:
        if self._exchange is None:
            self.is_closed = True  # Such as the status 408 on an idle connection.
            return
        self._http.receive_data(octets)
        while self._exchange is not None:
            match self._http.next_event():
                case h11.Response() as response:
                    self._exchange.take_head(str(response.status_code), response.headers)
                case h11.Data(data=data):
                    self._exchange.take_body(data)
                case h11.EndOfMessage():
                    results.append(self._exchange.result())
                    self._exchange = None
                case h11.InformationalResponse():
                    continue
                case _:
                    return
        self.is_closed = self._http.our_state is not h11.DONE or any(self._http.trailing_data)
        if not self.is_closed:
            self._http.start_next_cycle()


def make_client(protocol: str | None, host: str, port: int, path: str) -> DohClient:
    """Return a client for the URL with *host*, *port* and *path*. *protocol* is the result of the
    connection's ALPN negotiation."""
    authority = (f"[{host}]" if ":" in host else host) + f":{port}" * (port != HTTPS.default_port)
    return (_Http2Client if protocol == "h2" else _Http1Client)(authority, path)


def _headers(query: bytes) -> list[tuple[bytes, bytes]]:
    return [
        (b"accept", _MEDIA_TYPE),
        (b"content-type", _MEDIA_TYPE),
        (b"content-length", b"%d" % len(query)),
    ]


def _body(query: bytes) -> bytes:
    return b"\0\0" + query[2:]  # RFC 8484 section 4.1
