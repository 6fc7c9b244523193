"""A worker's non-blocking connection to the shared cache process, which talks to Redis."""

import contextlib
import socket
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, Final

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.resolver.cache.rrset_entry import RRsetEntry, RRsetKey
from dns_node.resolver.cache.shared_cache_messages import (
    ENTRY_OCTETS_MAX,
    PACKET_OCTETS_MAX,
    SOCKET,
    Availability,
    Learnt,
    Lookup,
    Row,
    compose_message,
    parse_to_worker,
    row_of,
)
from dns_node.system.unix_socket import path_to_connect

TakeEntries = Callable[[Iterable[RRsetEntry]], None]

ROW_OCTETS: Final = 32
"""The octets that a row adds to a message, besides its key and data."""

UNANSWERED_MAX: Final = 5
"""Number of consecutive unanswered lookups after which the worker stops sending lookups."""


@implementer(IReadDescriptor)
class SharedCacheLink:
    """Looks up and publishes entries in the shared cache. *count* is called after each lookup, with
    True for a hit, False for a miss and None for a timeout.

    `look` connects to the shared cache process of *data_directory*, if it is running.
    """

    def __init__(self, reactor: Any, data_directory: Path, count: Callable[[bool | None], None]):
        self._reactor, self._directory, self._count = reactor, str(data_directory), count
        self._socket: socket.socket | None = None
        self._waiting: dict[int, TakeEntries] = {}
        self._deadlines: deque[tuple[float, int]] = deque()
        self._timer: Any = None
        self._number = self._unanswered = 0
        self._is_available = False
        self.wait_s = 0.005
        self.flushed_ms = 0

    @property
    def is_connected(self) -> bool:
        """Whether the shared cache process is connected."""
        return self._socket is not None

    @property
    def is_on(self) -> bool:
        """Whether the shared cache is available and responding to lookups."""
        return self._is_available and self._unanswered < UNANSWERED_MAX

    def look(self, is_wanted: bool) -> None:
        """Connect or disconnect as needed to match *is_wanted*."""
        if is_wanted == (self._socket is not None):
            return
        if not is_wanted:
            self._close()
            return
        link = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        link.setblocking(False)
        try:
            with path_to_connect(self._directory, SOCKET) as path:
                link.connect(path)
        except OSError:  # The process is not up yet, or is being restarted by the node.
            link.close()
            return
        self._socket = link
        self._reactor.addReader(self)

    def look_up(self, group: bytes, keys: tuple[RRsetKey, ...], take: TakeEntries) -> None:
        """Look up *keys* in *group*, and call *take* once with the entries found. After the timeout
        `wait_s`, it is called with no entries."""
        self._number = number = self._number + 1
        if not self.is_on or not self._send(Lookup(number, group, self.flushed_ms, keys)):
            self._reactor.callLater(0, take, ())
            return
        self._waiting[number] = take
        self._deadlines.append((self._reactor.seconds() + self.wait_s, number))
        if self._timer is None:
            self._timer = self._reactor.callLater(self.wait_s, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        now_s, deadlines = self._reactor.seconds(), self._deadlines
        while deadlines and (deadlines[0][0] <= now_s or deadlines[0][1] not in self._waiting):
            take = self._waiting.pop(deadlines.popleft()[1], None)
            if take is not None:
                self._unanswered += 1
                self._count(None)
                take(())
        if deadlines and self._timer is None:
            delay_s = max(0.0, deadlines[0][0] - now_s)
            self._timer = self._reactor.callLater(delay_s, self._on_timer)

    def tell(self, group: bytes, entries: Iterable[RRsetEntry]) -> None:
        """Publish *entries* in the shared cache for the resolvers with the same settings (*group*).
        Entries that can't be sent without blocking are dropped."""
        for rows in _packets(entries):
            if not self._send(Learnt(group, rows)):
                return

    def _send(self, message: Lookup | Learnt) -> bool:
        if self._socket is None:
            return False
        try:
            return self._socket.send(compose_message(message)) > 0
        except OSError:  # The process is busy or gone; `doRead` detects the latter.
            return False

    # ---- the process

    def fileno(self) -> int:
        """Return the socket's file descriptor for the reactor, or -1 if not connected."""
        return -1 if self._socket is None else self._socket.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "shared-cache"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing; Twisted calls this on every reader when the reactor stops."""

    def doRead(self) -> None:  # noqa: N802
        """Read the messages that have arrived; called by the reactor."""
        with contextlib.suppress(BlockingIOError):
            while self._socket is not None:
                try:
                    octets = self._socket.recv(PACKET_OCTETS_MAX)
                except ConnectionError:
                    octets = b""
                if octets:
                    self._handle_message(octets)
                else:
                    self._close()

    def _handle_message(self, octets: bytes) -> None:
        self._unanswered = 0
        message = parse_to_worker(octets)
        if isinstance(message, Availability):
            self._is_available = message.is_on
            return
        take = self._waiting.pop(message.number, None)
        if take is not None:  # It came in time.
            self._count(bool(message.rows))
            take([RRsetEntry(*row) for row in message.rows])

    def _close(self) -> None:
        link, self._socket = self._socket, None
        self._is_available = False
        if link is not None:
            self._reactor.removeReader(self)
            link.close()


def _packets(entries: Iterable[RRsetEntry]) -> Iterator[tuple[Row, ...]]:
    """Yield *entries* in parts that fit into packets, without those that are too large."""
    part: list[Row] = []
    size_octets = 0
    for entry in entries:
        octets = len(entry.key) + len(entry.packed) + ROW_OCTETS
        if octets > ENTRY_OCTETS_MAX:
            continue
        if size_octets + octets > PACKET_OCTETS_MAX - 64:
            yield tuple(part)
            part, size_octets = [], 0
        part.append(row_of(entry))
        size_octets += octets
    if part:
        yield tuple(part)
