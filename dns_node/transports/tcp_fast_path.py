"""Serves all readable TCP connections of a worker in one call of the native core.

The reactor takes longer to dispatch one read than the core takes to answer a query. So connections
that only wait for their next query are moved to an epoll set of their own, which the reactor
watches as one reader. They remain Twisted's connections, with their limits and timers.
"""

import contextlib
import select
from typing import Any, Final, Protocol

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.transports.answering import Answering, ClientSocket, Remainder

CONNECTIONS_PER_BATCH_MAX: Final = 128
"""Maximum number of connections that are served per reactor iteration."""

WAITING_PER_READ_MAX: Final = 32
"""Maximum number of queries from one read that may wait for the resolver."""


class Connection(Protocol):
    """A connection without TLS that has no buffered octets (`tcp.TcpConnection`)."""

    transport: Any

    def note_activity(self, now_s: float) -> None:
        """Note that a query was answered at *now_s*."""
        ...

    def buffer_remainder(self, remainder: Remainder) -> None:
        """Buffer the octets of *remainder*, and wait for its tickets."""
        ...

    def continue_after(self, remainder: Remainder) -> None:
        """Go on where the native core has stopped."""
        ...


@implementer(IReadDescriptor)
class TcpFastPath:
    """The connections that the native core reads, at most *queries_max* queries at a time."""

    def __init__(self, answering: Answering, reactor: Any, queries_max: int):
        self._answering, self._reactor, self._queries_max = answering, reactor, queries_max
        self._epoll = select.epoll()
        self._connections: dict[int, Connection] = {}
        self._sockets: dict[int, ClientSocket] = {}
        reactor.addReader(self)

    def add(self, connection: Connection, socket: ClientSocket) -> None:
        """Read from *connection*, which the reactor must not do meanwhile."""
        self._epoll.register(socket.descriptor, select.EPOLLIN)
        self._connections[socket.descriptor] = connection
        self._sockets[socket.descriptor] = socket

    def remove(self, descriptor: int) -> None:
        """Stop reading from the connection with *descriptor*."""
        del self._connections[descriptor], self._sockets[descriptor]
        with contextlib.suppress(OSError):  # Closing the socket has removed it already.
            self._epoll.unregister(descriptor)

    def fileno(self) -> int:
        """Return the descriptor that is readable whenever one of the connections is."""
        return self._epoll.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "tcp"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing: the reactor removes this reader only when the worker ends."""

    def doRead(self) -> None:  # noqa: N802
        """Answer the queries that have arrived; called by the reactor."""
        events = self._epoll.poll(0, CONNECTIONS_PER_BATCH_MAX)
        sockets = [self._sockets[descriptor] for descriptor, _ in events]
        remainders = self._answering.serve_connections(
            sockets, self._queries_max, WAITING_PER_READ_MAX
        )
        now_s = self._reactor.seconds()
        for descriptor, _ in events:
            if descriptor not in remainders:
                self._connections[descriptor].note_activity(now_s)
        if remainders:
            self._fall_back([(self._connections[key], left) for key, left in remainders.items()])

    def _fall_back(self, unfinished: list[tuple[Connection, Remainder]]) -> None:
        # One connection's query may release a deferred reply on another, which must not be
        # written into the middle of a partly sent reply. So all octets are buffered first.
        for connection, remainder in unfinished:
            connection.buffer_remainder(remainder)
        for connection, remainder in unfinished:
            try:
                connection.continue_after(remainder)
            except Exception as error:  # The reactor would stop reading all the others.
                self._answering.report("a TCP connection failed", error)
                connection.transport.abortConnection()
