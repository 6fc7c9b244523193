"""Answers TCP queries with the native core alone while the rest of a worker is still loading."""

import socket
import time
from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Final

from dns_node.system.sockets import BACKLOG
from dns_node.transports.first_answers import FirstAnswers

if TYPE_CHECKING:
    from dns_node._native import Core

STREAMS_MAX: Final = 200
"""Maximum number of concurrent connections; further ones wait in the listen queue."""

READ_OCTETS: Final = 65_536
QUERIES_MAX: Final = 256
"""Maximum number of queries answered on one connection per loop iteration."""


class Stream:
    """An open client connection, with its unanswered input (*octets*) and its unsent *replies*."""

    def __init__(self, client: socket.socket):
        self.socket = client
        self.octets = self.replies = b""


class FirstStreams:
    """Accepts TCP connections while a worker is loading, and answers their queries through the
    native *core*. *ports* are the descriptors of bound sockets. The poll loop of *answers* watches
    all sockets."""

    def __init__(self, answers: FirstAnswers, core: "Core", ports: Iterable[int]):
        self._answers, self._core = answers, core
        self._ports = [socket.socket(fileno=port) for port in ports]
        self._open: dict[int, Stream] = {}
        for port in self._ports:
            port.listen(BACKLOG)
        self._watch_ports()

    def _watch_ports(self) -> None:
        for port in self._ports:
            self._answers.watch(port.fileno(), partial(self._accept, port))

    def _accept(self, port: socket.socket) -> None:
        try:
            client, _ = port.accept()
            client.setblocking(False)
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        except OSError:  # the client is gone
            return
        stream = self._open[client.fileno()] = Stream(client)
        self._answers.watch(client.fileno(), partial(self._answer, stream))
        if len(self._open) == STREAMS_MAX:
            for each in self._ports:
                self._answers.forget(each.fileno())

    def _answer(self, stream: Stream) -> None:
        """Answer a client's queries. At the first one that the native core can't answer, the
        connection is paused until the worker has loaded."""
        client = stream.socket
        try:
            octets = client.recv(READ_OCTETS)
            address, port = client.getpeername()[:2]
            consumed, _, replies, end, *_ = self._core.serve_stream(
                stream.octets + octets, address, port, "tcp", "", time.time(), 0, QUERIES_MAX, 0,
                False,
            )  # fmt: skip
            stream.octets = (stream.octets + octets)[consumed:]
            stream.replies = replies[_send(client, replies) :]
        except BlockingIOError:  # The descriptor was reused since the last poll.
            return
        except OSError:
            end = "drop"
        if end == "drop" or not (octets or stream.octets or stream.replies):
            self._close(stream)
        elif end != "empty" or not octets or stream.replies:
            self._answers.forget(client.fileno())

    def _close(self, stream: Stream) -> None:
        self._answers.forget(stream.socket.fileno())
        if len(self._open) == STREAMS_MAX:
            self._watch_ports()
        del self._open[stream.socket.fileno()]
        stream.socket.close()

    def end(self) -> list[Stream]:
        """Return the open connections, for the fully loaded worker to take over. The listening
        sockets stay open."""
        for port in self._ports:
            port.detach()
        return list(self._open.values())


def _send(client: socket.socket, octets: bytes) -> int:
    """Send *octets* to *client* without blocking; return the number of octets that the kernel
    accepted."""
    try:
        return client.send(octets) if octets else 0
    except BlockingIOError:
        return 0
