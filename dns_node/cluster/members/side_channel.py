"""An awaitable channel of ordered frames over a side connection.

A side connection is a short-lived connection separate from the Raft link, used for snapshots,
joins, keys and statistics.

Timeouts follow progress: a timeout starts again if data has arrived or left while it ran.
"""

import socket
import struct
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from twisted.internet.defer import Deferred

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.peer_connection import PeerConnection

RECEIVE_OCTETS_MAX = 4 * 1024 * 1024
UNREAD_S_MAX = 60.0
"""Timeout for sending a frame to a peer that has stopped reading."""
PROGRESS_OCTETS_PER_S_MIN = 1024
"""The lowest rate that counts as progress. Pings stay far below it, so a peer that is connected but
never answers still times out."""
_BYTES_ACKED = struct.Struct("=120xQ")
"""Linux's ``struct tcp_info`` up to its field ``tcpi_bytes_acked``."""


def acknowledged_octets(tls_transport: Any) -> int:
    """Return how many octets the peer's kernel has acknowledged on the TCP connection beneath
    *tls_transport*; 0 if that is unknown.

    Twisted only reports when its own buffer is empty. The kernel's buffer holds megabytes, which
    take minutes to leave over a slow link.
    """
    try:
        handle = tls_transport.transport.getHandle()
        info = handle.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _BYTES_ACKED.size)
        return int(_BYTES_ACKED.unpack(info)[0])
    except AttributeError, OSError, struct.error:
        return 0  # The connection has ended, or the system lacks this counter.


class ChannelClosedError(Exception):
    """The side connection has ended, or the peer was silent for too long; ``str`` gives the
    reason."""


class _Deadline:
    """Calls *on_expiry(why)* after the first period of *timeout_s* in which *connection* has made
    no progress in either direction."""

    def __init__(
        self,
        connection: PeerConnection,
        timeout_s: float,
        on_expiry: Callable[[str], None],
        why: str,
    ) -> None:
        self._connection = connection
        self._timeout_s = timeout_s
        self._on_expiry = on_expiry
        self._why = why
        self._start()

    def cancel(self) -> None:
        """Stop the timer, if it is still running."""
        if self._timer.active():
            self._timer.cancel()

    def _start(self) -> None:
        reactor: Any = self._connection.owner.reactor
        self._timer = reactor.callLater(self._timeout_s, self._check, self._moved_octets())

    def _check(self, before_octets: int) -> None:
        if self._moved_octets() - before_octets > PROGRESS_OCTETS_PER_S_MIN * self._timeout_s:
            self._start()
        else:
            self._on_expiry(self._why)

    def _moved_octets(self) -> int:
        return self._connection.received_octets + acknowledged_octets(self._connection.transport)


class SideChannel:
    """An accepted side connection to *peer*; *kind* is one of `hello.KINDS`."""

    def __init__(self, connection: PeerConnection, peer: Peer, kind: str) -> None:
        self.peer = peer
        self.kind = kind
        self._connection = connection
        self._received: deque[bytes] = deque()
        self._received_octets = 0
        self._reading: Deferred[None] | None = None
        self._writing: Deferred[None] | None = None
        self._why_closed = ""
        connection.drained.add_listener(self._on_drained)

    async def receive(self, timeout_s: float = 30.0) -> bytes:
        """Return the next frame. Raises ChannelClosedError when the connection has ended or has
        made no progress for *timeout_s*. Earlier frames that are still leaving count as progress,
        because the peer can't answer before it has them."""
        if not self._received:
            self._check_open()
            assert self._reading is None, "two readers of one channel"
            self._reading = Deferred()
            why = f"the peer was silent for {timeout_s:g} s"
            deadline = _Deadline(self._connection, timeout_s, self._on_timeout, why)
            try:
                await self._reading
            finally:
                self._reading = None
                deadline.cancel()
        if not self._received:
            self._check_open()
        octets = self._received.popleft()
        self._received_octets -= len(octets)
        if self._connection.is_reading_paused and self._received_octets < RECEIVE_OCTETS_MAX // 2:
            self._connection.resume_reading()
        return octets

    async def send(self, octets: bytes) -> None:
        """Send one frame, and wait while the socket's buffer is full.  Raises ChannelClosedError
        when the connection has ended, or when the peer has read nothing for a minute."""
        self._check_open()
        if not self._connection.send(octets):
            raise ChannelClosedError("the connection is closing")
        while self._connection.is_paused and not self._why_closed:
            self._writing = Deferred()
            why = f"the peer has read nothing for {UNREAD_S_MAX:g} s"
            deadline = _Deadline(self._connection, UNREAD_S_MAX, self._on_timeout, why)
            try:
                await self._writing
            finally:
                deadline.cancel()
        self._check_open()

    async def close_after_peer(self, timeout_s: float) -> None:
        """Wait until the peer has closed the connection or *timeout_s* has passed without progress,
        then close. Unlike `close`, this lets the last frame cross a slow link."""
        with suppress(ChannelClosedError):
            await self.receive(timeout_s)
        self.close()

    def close(self) -> None:
        """Close, and discard what has not left after a second; closing twice is harmless."""
        self._connection.close()

    def abort(self) -> None:
        """Close at once."""
        self._connection.abort()

    def frame_received(self, octets: bytes) -> None:
        """Queue one frame from the connection. Reading pauses while more than 4 MiB are queued."""
        self._received.append(octets)
        self._received_octets += len(octets)
        if self._received_octets > RECEIVE_OCTETS_MAX and not self._connection.is_reading_paused:
            self._connection.pause_reading()
        self._wake_reader()

    def connection_ended(self, why: str) -> None:
        """Wake the users of the channel: nothing more will arrive."""
        self._why_closed = self._why_closed or why
        self._wake_reader()
        self._on_drained()

    def _check_open(self) -> None:
        if self._why_closed:
            raise ChannelClosedError(self._why_closed)

    def _on_timeout(self, why: str) -> None:
        self._connection.abort()
        self.connection_ended(why)

    def _wake_reader(self) -> None:
        # The reader may run, and wait again, inside the callback.
        waiting, self._reading = self._reading, None
        if waiting is not None:
            waiting.callback(None)

    def _on_drained(self) -> None:
        waiting, self._writing = self._writing, None
        if waiting is not None:
            waiting.callback(None)
