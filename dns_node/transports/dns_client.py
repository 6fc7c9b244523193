"""A small blocking DNS client: sends queries in wire format to one server, over UDP or TCP.

The resolver has its own non-blocking path.  This module imports nothing heavy, because
``dns-node health`` loads it every few seconds.  Deadlines are values of `Clock.monotonic`.
"""

import math
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final, Self

from dns_node.system.local_addresses import socket_address
from dns_node.system.world import Clock, World
from dns_node.transports.framing import frame, take_message
from dns_node.wire.codes import HEADER_SIZE_OCTETS

_READ_OCTETS: Final = 1 << 17

Endpoint = tuple[str, int]
"""An IP address and a port."""


class ClosedError(ConnectionError):
    """The server closed the connection before a message was complete."""


class DeadlineError(TimeoutError):
    """The deadline had passed before the next read."""


def resolve_address(host: str, port: int) -> Endpoint:
    """Return the first IP address of *host*, with *port*. Raises OSError if *host* can't be
    resolved."""
    found = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM)
    # Unlike the socket address, this text includes the interface of a link-local address.
    return socket.getnameinfo(found[0][4], socket.NI_NUMERICHOST | socket.NI_NUMERICSERV)[0], port


def is_reply(query: bytes, octets: bytes) -> bool:
    """Return whether *octets* answer *query*: same id, opcode and question (if it has one), and QR
    set."""
    if len(octets) < HEADER_SIZE_OCTETS or octets[:2] != query[:2] or not octets[2] & 0x80:
        return False
    if (octets[2] ^ query[2]) & 0x78:
        return False
    if octets[4:6] == b"\0\0":
        return True  # an error without a question
    end = HEADER_SIZE_OCTETS
    while query[end]:
        end += query[end] + 1
    question = slice(HEADER_SIZE_OCTETS, end + 5)
    return octets[question].lower() == query[question].lower()


def is_truncated(reply: bytes) -> bool:
    """Return whether *reply* has the TC flag."""
    return bool(reply[2] & 0x02)


def ask_udp(
    server: Endpoint,
    queries: Sequence[bytes],
    timeout_s: float,
    *,
    tries: int = 1,
    source: Endpoint | None = None,
    world: World,
) -> dict[int, bytes]:
    """Send *queries* at once from a new socket, and return the replies by the index of their query.

    Each of the *tries* sends the unanswered queries and waits up to *timeout_s*.  Datagrams that
    answer no query are ignored.  Raises OSError, but not for missing replies.
    """
    waiting, replies = dict(enumerate(queries)), {}
    family = socket.AF_INET6 if ":" in server[0] else socket.AF_INET
    with world.new_socket(family, socket.SOCK_DGRAM) as link:
        if source is not None:
            link.bind(source)
        link.connect(socket_address(*server))
        for _ in range(tries):
            for query in waiting.values():
                link.send(query)
            deadline_s = world.clock.monotonic() + timeout_s
            with suppress(TimeoutError):
                while waiting:
                    octets = _receive(link, world.clock, deadline_s)
                    index = next((n for n, sent in waiting.items() if is_reply(sent, octets)), None)
                    if index is not None:
                        replies[index] = octets
                        del waiting[index]
    return replies


class Stream:
    """A TCP connection to *server*, opened within *timeout_s*.  *start_tls* turns the connected
    socket into a TLS socket.  The constructor and all methods raise OSError."""

    def __init__(
        self,
        server: Endpoint,
        timeout_s: float,
        *,
        source: Endpoint | None = None,
        start_tls: Callable[[socket.socket], socket.socket] | None = None,
        world: World,
    ):
        self._buffer, self._clock = bytearray(), world.clock
        self._socket = world.connect(server, timeout_s, source)
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if start_tls is not None:
                self._socket = start_tls(self._socket)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection."""
        self._socket.close()

    def ask(self, query: bytes, deadline_s: float) -> bytes:
        """Send *query* and return its reply; other messages are skipped."""
        self.send(query)
        while True:
            octets = self.receive(deadline_s)
            if is_reply(query, octets):
                return octets

    def send(self, message: bytes) -> None:
        """Send one message."""
        self._socket.sendall(frame(message))

    def receive(self, deadline_s: float, silence_s: float = math.inf) -> bytes:
        """Return the next message.  *silence_s* is the longest wait for the next octets."""
        while (message := take_message(self._buffer)) is None:
            received = _receive(self._socket, self._clock, deadline_s, silence_s)
            if not received:
                raise ClosedError("the server closed the connection")
            self._buffer += received
        return message


def _receive(
    link: socket.socket, clock: Clock, deadline_s: float, silence_s: float = math.inf
) -> bytes:
    left_s = deadline_s - clock.monotonic()
    if left_s <= 0:
        raise DeadlineError("timed out")
    link.settimeout(min(left_s, silence_s))
    return link.recv(_READ_OCTETS)
