"""Serves all readable TCP connections of a worker in one call of the native core.

Connections that only wait for their next query are moved to a `SocketSet`. They remain Twisted's
connections, with their limits and timers.
"""

from typing import Any, Final, Protocol

from dns_node.transports.answering import Answering, ClientSocket, Remainder
from dns_node.transports.socket_set import SocketSet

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


class TcpFastPath:
    """The connections that the native core reads, at most *queries_max* queries at a time."""

    def __init__(self, answering: Answering, reactor: Any, queries_max: int):
        self._answering, self._reactor, self._queries_max = answering, reactor, queries_max
        self._connections: dict[int, Connection] = {}
        self._sockets: SocketSet[ClientSocket] = SocketSet(reactor, self._serve)

    def add(self, connection: Connection, socket: ClientSocket) -> None:
        """Read from *connection*, which the reactor must not do meanwhile."""
        self._sockets.add(socket.descriptor, socket)
        self._connections[socket.descriptor] = connection

    def remove(self, descriptor: int) -> None:
        """Stop reading from the connection with *descriptor*."""
        del self._connections[descriptor]
        self._sockets.remove(descriptor)

    def _serve(self, sockets: list[ClientSocket]) -> None:
        remainders = self._answering.serve_connections(
            sockets, self._queries_max, WAITING_PER_READ_MAX
        )
        now_s = self._reactor.seconds()
        for descriptor, _, _, _ in sockets:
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
