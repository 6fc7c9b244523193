"""Lets many requests share one catch-up of the node's store."""

from collections.abc import Callable
from typing import Final

from dns_node.transports.relaying import FORGEABLE_MAX, CaughtUp

UNAUTHENTICATED_MAX: Final = FORGEABLE_MAX // 2
"""Maximum number of unauthenticated updates that wait for a catch-up. A flood of them thus leaves
room for the other requests that a worker relays."""


class CatchUpQueue:
    """Holds up to *size_max* requests, and runs one *catch_up* at a time for them."""

    def __init__(self, catch_up: Callable[[CaughtUp], object], size_max: int):
        self._catch_up, self._size_max = catch_up, size_max
        self._running: list[CaughtUp] = []
        self._waiting: list[CaughtUp] = []

    def hold(self, resume: CaughtUp) -> None:
        """Call *resume* with the result of a catch-up that starts after this call, or at once with
        False if the queue is full. It must not raise."""
        if len(self._running) + len(self._waiting) >= self._size_max:
            resume(False)
            return
        self._waiting.append(resume)
        self._start()

    def _start(self) -> None:
        if self._waiting and not self._running:
            self._running, self._waiting = self._waiting, []
            self._catch_up(self._finish)

    def _finish(self, is_current: bool) -> None:
        finished, self._running = self._running, []
        for resume in finished:
            resume(is_current)
        self._start()
