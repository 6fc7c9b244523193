"""Carries a protocol of lines on an HTTP/1.1 connection after an upgrade (RFC 9110 section 7.8)."""

from collections.abc import Callable, Coroutine
from typing import Any, Final

from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.interfaces.http.client_request import BODIES, FILE_OCTETS_MAX, REPLIES, ClientRequest
from dns_node.interfaces.http.request_queue import RequestQueue

STUCK_S: Final = 3600.0
"""Time that the next request waits for the client to read earlier replies. It is long, because the
output of ``ctl`` may go to a pager."""
UNREAD_OCTETS_MAX: Final = 16 << 20
"""Maximum length of an incomplete line that is collected before the protocol sees it."""


class Tunnel:
    """The transport for *protocol* on the connection of *request*.

    The request stays in progress, so the connection counts towards its account's share. So do the
    input until `release_input`, and the output that the client is slow to read.
    """

    def __init__(self, request: ClientRequest, queue: RequestQueue, protocol: Any):
        self._request, self._queue, self._protocol = request, queue, protocol
        connection: Any = request.connection
        self._connection = connection
        self._unread, self._input_octets = bytearray(), 0
        self.disconnecting = False
        self.pauseProducing = connection.transport.pauseProducing
        self.resumeProducing = connection.transport.resumeProducing

    def receive(self, octets: bytes) -> None:
        """Pass the client's *octets* on. The protocol gets whole lines, because it would scan a
        long line again for each part."""
        if self._request.is_lost:
            return
        self._input_octets += len(octets)
        if self._input_octets > FILE_OCTETS_MAX:
            self._request.cut()
            return
        BODIES.take(self._request, len(octets))
        self._unread += octets
        if b"\n" in octets or len(self._unread) > UNREAD_OCTETS_MAX:
            lines, self._unread = bytes(self._unread), bytearray()
            self._protocol.dataReceived(lines)

    def release_input(self) -> None:
        """Stop counting the input so far, which the protocol does not hold any more."""
        self._input_octets = 0
        BODIES.leave(self._request)

    def write(self, octets: bytes) -> None:
        """Send *octets* to the client."""
        if self._request.is_lost or self.disconnecting:
            return
        self._connection.write(octets)
        if self._connection.is_stuck(self._request):
            self._request.hold_reply(len(octets))
        else:
            REPLIES.leave(self._request)

    async def take_turn(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Run *work* like a request of the account, once the client has read the earlier output."""
        request, done = self._request, Deferred[None]()

        def begin() -> None:
            if request.is_lost or self.disconnecting:
                done.callback(None)
            else:
                ensureDeferred(work()).chainDeferred(done)

        if not await self._connection.has_room(request, STUCK_S) and not request.is_lost:
            request.cut()
        self._queue.put(lambda: request.owner, self._connection, begin)
        await done

    def loseConnection(self) -> None:  # noqa: N802
        """Close the connection after sending the pending output."""
        self.disconnecting = True
        self._connection.close()

    def connectionLost(self) -> None:  # noqa: N802
        """Tell the protocol that the client is gone."""
        self._protocol.connectionLost()
