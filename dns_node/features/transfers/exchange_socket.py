"""A listening socket for workers. The node keeps that of the exchange process open, so that
connections wait in its backlog while no process runs."""

import socket
from collections.abc import Callable
from pathlib import Path
from typing import Any

from dns_node.features.transfers.processes.messages import BACKLOG
from dns_node.system.unix_socket import bind_privately


class ExchangeSocket:
    """The socket at *path*. After `watch`, a connection calls *on_connection* once."""

    def __init__(self, reactor: Any, path: Path, on_connection: Callable[[], None]):
        self._reactor, self._on_connection = reactor, on_connection
        self._path = path
        self._socket: socket.socket | None = None

    def is_open(self) -> bool:
        """Return whether workers can connect."""
        return self._socket is not None and self._path.exists()

    def open(self) -> None:
        """Listen on a new socket. Raises OSError."""
        self.close()
        self._socket = bind_privately(str(self._path.parent), self._path.name, socket.SOCK_STREAM)
        self._socket.listen(BACKLOG)
        self._socket.setblocking(False)

    def close(self) -> None:
        """Stop listening. The file stays, so workers wait for the next node process."""
        if self._socket is not None:
            self._reactor.removeReader(self)
            self._socket.close()
            self._socket = None

    def remove(self) -> bool:
        """Close the socket and delete its file; return whether there was one. Raises OSError."""
        self.close()
        if exists := self._path.exists():
            self._path.unlink()
        return exists

    def watch(self) -> None:
        """Wait for a connection, without accepting it."""
        if self._socket is not None:
            self._reactor.addReader(self)

    def accept(self) -> socket.socket:
        """Return the next connection. Raises OSError if none is waiting."""
        assert self._socket is not None
        return self._socket.accept()[0]

    def fileno(self) -> int:
        """Return the descriptor of the socket."""
        return -1 if self._socket is None else self._socket.fileno()

    def doRead(self) -> None:  # noqa: N802
        """Report the connection."""
        self._reactor.removeReader(self)
        self._on_connection()

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing; Twisted calls this on every reader when the reactor stops."""

    def logPrefix(self) -> str:  # noqa: N802
        """Return the name for Twisted's log."""
        return "exchange"
