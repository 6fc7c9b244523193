"""Outgoing queries over UDP, each from a new socket (RFC 5452).

Every worker picks source ports at random from 1024 to 65535. The socket is connected, so datagrams
from other addresses never reach it. Datagrams from the server's address that don't match the query
are counted and ignored: a malformed packet must not end the wait for the real reply (the TuDoor
attack).
"""

import contextlib
import errno
import select
import socket
from collections.abc import Callable
from socket import SocketType
from typing import Any, Final

import msgspec
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.message import is_reply
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.system.local_addresses import socket_address

BINDS_MAX: Final = 16
"""Maximum number of random ports to try when binding fails."""

NEAR_MISSES_MAX: Final = 100
"""Number of mismatched datagrams after which a query fails."""

EVENTS_MAX: Final = 256
"""Maximum number of sockets read per reactor iteration."""

_RECEIVE_OCTETS: Final = 65_535
_IPV4: Final = socket.AF_INET, "0.0.0.0", socket.IPPROTO_IP, 10
_IPV6: Final = socket.AF_INET6, "::", socket.IPPROTO_IPV6, 23
"""A family, its wildcard address, and the level and number of its option MTU_DISCOVER. With an
empty address, `bind` would call `getaddrinfo`."""
_KIND: Final = socket.SOCK_DGRAM | socket.SOCK_NONBLOCK
_PMTUDISC_OMIT: Final = 5

OnReply = Callable[[bytes], None]
OnFailure = Callable[[Exception], None]


class DatagramQuery(msgspec.Struct, eq=False):
    """An outstanding UDP query; *near_misses* counts the received datagrams that did not match
    it."""

    query: bytes
    on_reply: OnReply
    on_failure: OnFailure
    socket: SocketType | None = None
    near_misses: int = 0

    def redirect(self, on_reply: OnReply, on_failure: OnFailure) -> None:
        """Pass the result to the callbacks of a new owner."""
        self.on_reply, self.on_failure = on_reply, on_failure


@implementer(IReadDescriptor)
class Datagrams:
    """The queries of one worker that wait for a reply over UDP."""

    def __init__(self, rng: RandomBits):
        self._rng = rng
        self._epoll = select.epoll()
        self._by_descriptor: dict[int, DatagramQuery] = {}

    def __len__(self) -> int:
        return len(self._by_descriptor)

    def start(self, reactor: Any) -> None:
        """Register with *reactor* to receive replies."""
        reactor.addReader(self)

    def send(
        self, server: Server, query: bytes, on_reply: OnReply, on_failure: OnFailure
    ) -> DatagramQuery:
        """Send *query* to *server*. Either *on_reply* or *on_failure* is called later, unless the
        query is cancelled with `forget`. Raises OSError if it can't be sent."""
        family, wildcard, level, option = _IPV6 if ":" in server.address else _IPV4
        # The subclass `socket.socket` is slower to make and close.
        made = SocketType(family, _KIND)
        try:
            with contextlib.suppress(OSError):
                # Spoofed ICMP messages must not change the path MTU.
                made.setsockopt(level, option, _PMTUDISC_OMIT)
            self._bind(made, wildcard)
            made.connect(socket_address(server.address, server.port))
            made.send(query)
            return self.adopt(made, query, on_reply, on_failure)
        except OSError:
            made.close()
            raise

    def adopt(
        self, made: SocketType, query: bytes, on_reply: OnReply, on_failure: OnFailure
    ) -> DatagramQuery:
        """Wait for the reply to *query*, which was sent from the connected socket *made*."""
        inquiry, descriptor = DatagramQuery(query, on_reply, on_failure, made), made.fileno()
        self._epoll.register(descriptor, select.EPOLLIN)
        self._by_descriptor[descriptor] = inquiry
        return inquiry

    def forget(self, inquiry: DatagramQuery) -> None:
        """Cancel *inquiry* and close its socket."""
        made, inquiry.socket = inquiry.socket, None
        if made is not None:
            del self._by_descriptor[made.fileno()]
            made.close()

    def close(self) -> None:
        """Cancel all outstanding queries and close the epoll descriptor."""
        for inquiry in list(self._by_descriptor.values()):
            self.forget(inquiry)
        self._epoll.close()

    def fileno(self) -> int:
        """Return the epoll descriptor, which is readable when replies have arrived."""
        return -1 if self._epoll.closed else self._epoll.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "recursion"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing; Twisted calls this on every reader when the reactor stops."""

    def doRead(self) -> None:  # noqa: N802
        """Read the replies that have arrived; called by the reactor."""
        for descriptor, _ in self._epoll.poll(0, EVENTS_MAX):
            inquiry = self._by_descriptor.get(descriptor)
            if inquiry is not None:  # An earlier callback may have cancelled it.
                self._read(inquiry)

    def _read(self, inquiry: DatagramQuery) -> None:
        made = inquiry.socket
        assert made is not None
        try:
            while True:
                octets = made.recv(_RECEIVE_OCTETS, socket.MSG_DONTWAIT)
                if is_reply(inquiry.query, octets):
                    self.forget(inquiry)
                    inquiry.on_reply(octets)
                    return
                inquiry.near_misses += 1
                if inquiry.near_misses >= NEAR_MISSES_MAX:
                    self.forget(inquiry)
                    inquiry.on_failure(OSError("too many datagrams that don't match the query"))
                    return
        except BlockingIOError:
            return
        except OSError as error:  # An ICMP error.
            self.forget(inquiry)
            inquiry.on_failure(error)

    def _bind(self, made: SocketType, wildcard: str) -> None:
        for left in range(BINDS_MAX, 0, -1):
            try:
                made.bind((wildcard, self._rng.port()))
                return
            except OSError as error:
                if error.errno not in (errno.EADDRINUSE, errno.EACCES) or left == 1:
                    raise
