"""An awaitable channel of ordered frames over a side connection.

A side connection is a short-lived connection separate from the Raft link, used for snapshots,
joins, keys and statistics.
"""

from collections import deque
from typing import Any

from twisted.internet.defer import Deferred

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.peer_connection import PeerConnection

RECEIVE_OCTETS_MAX = 4 * 1024 * 1024
UNREAD_S_MAX = 60.0
"""Timeout for sending a frame to a peer that has stopped reading."""


class ChannelClosedError(Exception):
    """The side connection has ended, or the peer was silent for too long; ``str`` gives the
    reason."""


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
        """Return the next frame. Raises ChannelClosedError when the connection has ended or no
        frame arrives within *timeout_s*."""
        if not self._received:
            self._check_open()
            assert self._reading is None, "two readers of one channel"
            self._reading = Deferred()
            reactor: Any = self._connection.owner.reactor
            why = f"the peer was silent for {timeout_s:g} s"
            timer = reactor.callLater(timeout_s, self._on_timeout, why)
            try:
                await self._reading
            finally:
                self._reading = None
                if timer.active():
                    timer.cancel()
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
            reactor: Any = self._connection.owner.reactor
            why = f"the peer has read nothing for {UNREAD_S_MAX:g} s"
            timer = reactor.callLater(UNREAD_S_MAX, self._on_timeout, why)
            try:
                await self._writing
            finally:
                if timer.active():
                    timer.cancel()
        self._check_open()

    def close(self) -> None:
        """Close after everything was sent; closing twice is harmless."""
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
