"""One end of a control channel, the socket over which two processes of a node exchange messages.
The reactor reads it."""

import socket
from collections.abc import Callable
from typing import Any

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.system import pipe


@implementer(IReadDescriptor)
class Channel:
    """One end of a control channel. *on_message* is called on the reactor thread with each received
    message."""

    def __init__(self, descriptor: int, on_message: Callable[[dict[str, Any]], None]):
        self._end = socket.socket(fileno=descriptor)
        self._on_message = on_message

    def fileno(self) -> int:
        """Return the socket's file descriptor, for the reactor to watch."""
        return self._end.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "control"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing; Twisted calls this on every reader when the reactor stops."""

    def doRead(self) -> None:  # noqa: N802
        """Read the messages that have arrived; called by the reactor."""
        while (message := pipe.receive(self._end)) is not None:
            self._on_message(message)

    def send(self, message: dict[str, Any], attachment: bytes = b"") -> bool:
        """Send *message* without blocking. Return False if it was dropped, because the other
        process has gone or is not reading."""
        return pipe.send(self._end, message, attachment)
