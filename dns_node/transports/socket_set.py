"""Sockets in an epoll set of their own, which the reactor watches as one reader.

The reactor takes longer to dispatch one read than the native core takes to answer a query. A set
costs one dispatch for all its readable sockets.
"""

import contextlib
import select
from collections.abc import Callable
from typing import Any, Final

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

SOCKETS_PER_BATCH_MAX: Final = 128
"""Maximum number of sockets that are served per reactor iteration."""


@implementer(IReadDescriptor)
class SocketSet[Member]:
    """Calls *serve* with the members whose sockets are readable. It must not raise, or the
    *reactor* would stop watching all of them."""

    def __init__(self, reactor: Any, serve: Callable[[list[Member]], None]):
        self._serve = serve
        self._epoll = select.epoll()
        self._members: dict[int, Member] = {}
        reactor.addReader(self)

    def add(self, descriptor: int, member: Member) -> None:
        """Watch the socket of *member*, from which the reactor must not read meanwhile."""
        self._epoll.register(descriptor, select.EPOLLIN)
        self._members[descriptor] = member

    def remove(self, descriptor: int) -> None:
        """Stop watching the socket with *descriptor*."""
        del self._members[descriptor]
        with contextlib.suppress(OSError):  # Closing the socket has removed it already.
            self._epoll.unregister(descriptor)

    def fileno(self) -> int:
        """Return the descriptor that is readable whenever one of the sockets is."""
        return self._epoll.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "tcp"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing: the reactor removes this reader only when the worker ends."""

    def doRead(self) -> None:  # noqa: N802
        """Serve the readable sockets; called by the reactor."""
        events = self._epoll.poll(0, SOCKETS_PER_BATCH_MAX)
        self._serve([self._members[descriptor] for descriptor, _ in events])
