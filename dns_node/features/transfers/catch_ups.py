"""Catches up for the processes that are about to refuse an unauthenticated update."""

import logging
import socket
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from math import inf
from pathlib import Path
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.features.transfers.exchange_socket import ExchangeSocket
from dns_node.features.transfers.processes.messages import BACKLOG, CATCH_UP_SOCKET, END
from dns_node.transports.catch_up_queue import CatchUpQueue
from dns_node.transports.relaying import CaughtUp

INTERVAL_S: Final = 0.05
"""Minimum average time between two catch-ups."""
BURST: Final = 20
"""Number of catch-ups that need not wait after a quiet time."""

_log = logging.getLogger("dns_node.exchange")


class LimitedCatchUps:
    """Runs *catch_up*, which returns whether it has succeeded, at a limited rate. Requests come
    through `queue`, and from workers through a socket in *data_directory*."""

    def __init__(
        self, reactor: Any, data_directory: Path, catch_up: Callable[[], Coroutine[Any, Any, bool]]
    ):
        self._reactor, self._catch_up = reactor, catch_up
        self._socket = ExchangeSocket(reactor, data_directory / CATCH_UP_SOCKET, self._accept)
        self._due_s = -inf
        self.queue = CatchUpQueue(self._schedule, BACKLOG)

    def listen(self) -> None:
        """Let workers connect."""
        try:
            self._socket.open()
        except OSError as error:
            _log.warning("workers will refuse updates without catching up: %s", error)
        else:
            self._socket.watch()

    def stop(self) -> None:
        """Remove the socket."""
        with suppress(OSError):
            self._socket.remove()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                self.queue.hold(partial(_reply, self._socket.accept()))
        self._reactor.callLater(INTERVAL_S, self._socket.watch)

    def _schedule(self, done: CaughtUp) -> None:
        async def run() -> None:
            done(await self._catch_up())

        now_s = self._reactor.seconds()
        self._due_s = max(self._due_s, now_s - BURST * INTERVAL_S) + INTERVAL_S
        self._reactor.callLater(max(self._due_s - now_s, 0), lambda: ensureDeferred(run()))


def _reply(connection: socket.socket, is_current: bool) -> None:
    with connection, suppress(OSError):
        if is_current:
            connection.send(END)
