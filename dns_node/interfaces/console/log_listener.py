"""Receives the log lines of all processes of a node, so that they appear above the prompt.

A process that finds no listener writes to the terminal itself; see `diagnostics.logs`.
"""

import contextlib
import os
import socket
from collections.abc import Callable
from typing import Final

from dns_node.diagnostics.logs import send_to_console
from dns_node.system.unix_socket import bind_privately
from dns_node.system.world import World

MESSAGE_OCTETS_MAX: Final = 1 << 18
TIMEOUT_S: Final = 1.0


class LogListener:
    """Passes each log record that arrives at the socket *path* to *say*, in a thread of its own.
    Raises OSError if it can't listen.

    Each record has its own connection, because a datagram socket may queue as few as ten.
    """

    def __init__(self, world: World, path: str, say: Callable[[str], None]):
        self._path, self._say = path, say
        self._socket = bind_privately(*os.path.split(path), socket.SOCK_SEQPACKET)
        self._socket.listen(socket.SOMAXCONN)
        self._thread = world.start_thread("console log", self._run)

    def enqueue(self, text: str) -> None:
        """Print *text* after the records that have arrived, or at once if it can't be queued."""
        try:
            send_to_console(self._path, text)
        except OSError:
            self._say(text)

    def stop(self) -> None:
        """Print the records that have arrived, and stop listening."""
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
            os.unlink(self._path)
        self._thread.join(TIMEOUT_S)

    def _run(self) -> None:
        with self._socket, contextlib.suppress(OSError):
            while True:
                link, _ = self._socket.accept()
                with link, contextlib.suppress(OSError):
                    link.settimeout(TIMEOUT_S)
                    if octets := link.recv(MESSAGE_OCTETS_MAX):
                        self._say(octets.decode(errors="replace"))
