"""A connection between nodes that the reactor has lent to a thread, whose calls block."""

import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from OpenSSL import SSL

from dns_node.cluster.members.frames import DATA, FrameReader, compose_frame
from dns_node.transports.sending import has_unsent

READ_OCTETS = 1 << 15


def is_idle(transport: Any) -> bool:
    """Return whether Twisted leaves the TLS *transport* alone, given that it does not read it."""
    return not (transport.transport.disconnecting or has_unsent(transport.transport))


class LentLink:
    """Uses the socket and the TLS session of Twisted's *transport*.  Nobody else may touch them
    until the thread calls *give_back*: OpenSSL runs without the interpreter's lock."""

    def __init__(self, transport: Any, silent_s_max: float, give_back: Callable[[], None]):
        self._session: SSL.Connection = transport.getHandle()
        self._socket: socket.socket = transport.transport.getHandle().dup()
        self._socket.settimeout(silent_s_max)
        self.give_back = give_back
        self._reader = FrameReader()
        self._reader.accept_all()

    def receive(self) -> bytes:
        """Return the next data frame.  Raises EOFError when the connection has ended, failed or
        gone silent, and WireError for a malformed frame."""
        try:
            while True:
                while (frame := self._reader.next_frame()) is not None:
                    if frame[0] == DATA:
                        return frame[1]
                self._read()
        except (OSError, SSL.Error) as error:
            raise EOFError from error

    def _read(self) -> None:
        try:
            octets = self._session.recv(READ_OCTETS)
        except SSL.WantReadError:
            if not (records := self._socket.recv(READ_OCTETS)):
                raise EOFError from None
            self._session.bio_write(records)
        else:
            self._reader.feed(octets)

    def send(self, octets: bytes) -> None:
        """Send a small data frame; raises EOFError."""
        try:
            self._session.send(compose_frame(DATA, octets))
            self._socket.sendall(self._session.bio_read(READ_OCTETS))
        except (OSError, SSL.Error) as error:
            raise EOFError from error

    def interrupt(self) -> None:
        """Make the other calls raise EOFError; for the reactor's thread."""
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        """Let go of the socket, once the link is given back."""
        self._socket.close()
