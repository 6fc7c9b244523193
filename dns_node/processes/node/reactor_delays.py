"""Measures delays of the reactor: how long something blocked the node process."""

import time
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, Final

GRAIN_S: Final = 0.01
"""A shorter pause does not count."""

LATE_S: Final = 0.05
"""A longer pause counts as blocked."""

RECENT_S: Final = 10.0


class _Poller:
    """*poller* with *poll(poller, timeout, events)* in place of its own."""

    def __init__(self, poller: Any, poll: Callable[..., Any]):
        self.poll = partial(poll, poller)
        self.register, self.modify = poller.register, poller.modify
        self.unregister = poller.unregister


class Pauses:
    """Remembers for how long a reactor did not look at its sockets and timers.  It needs no timer
    of its own, which would keep an idle process awake.

    *cpu_seconds()* is what the process has used, all threads: of a pause only so much can be its
    own doing, the rest is a machine that had no time for it.
    """

    def __init__(
        self,
        seconds: Callable[[], float] = time.monotonic,
        cpu_seconds: Callable[[], float] = time.process_time,
    ):
        self._seconds, self._cpu_seconds = seconds, cpu_seconds
        self._longest_s = self._longest_own_s = 0.0
        self._late = self._own_late = 0
        self._recent: deque[tuple[int, float, float]] = deque(maxlen=int(RECENT_S))
        self._woke_s = self._looked_s = self._cpu_s = 0.0

    def watch(self, reactor: Any) -> None:
        """Measure the turns of *reactor*, which uses epoll, from now on."""
        self._woke_s, self._cpu_s = self._seconds(), self._cpu_seconds()
        reactor._poller = _Poller(reactor._poller, self._poll)

    def _poll(self, poller: Any, timeout_s: float | None, events_max: int) -> Any:
        began_s = self._seconds()
        self._look(began_s, began_s - self._woke_s)
        try:
            return poller.poll(timeout_s, events_max)
        finally:
            self._woke_s = self._seconds()
            if timeout_s is not None and timeout_s >= 0:
                # A sleep that lasts longer than it should is a pause as well.
                self._woke_s = min(self._woke_s, began_s + timeout_s)

    def _look(self, now_s: float, late_s: float) -> None:
        if now_s - self._looked_s < GRAIN_S:
            return
        cpu_s = self._cpu_seconds()
        if late_s >= GRAIN_S:
            self._note(now_s, late_s, min(late_s, cpu_s - self._cpu_s))
        self._looked_s, self._cpu_s = now_s, cpu_s

    def _note(self, now_s: float, late_s: float, own_s: float) -> None:
        self._longest_s = max(self._longest_s, late_s)
        self._longest_own_s = max(self._longest_own_s, own_s)
        self._late += late_s > LATE_S
        self._own_late += own_s > LATE_S
        second = int(now_s)
        if self._recent and self._recent[-1][0] == second:
            _, longest_s, longest_own_s = self._recent.pop()
            late_s, own_s = max(late_s, longest_s), max(own_s, longest_own_s)
        self._recent.append((second, late_s, own_s))

    def status(self) -> dict[str, int]:
        """Return in milliseconds the longest pause since the start and in the last ten seconds,
        and how many pauses were longer than 50 ms; ``own``: as far as this process used the
        processor meanwhile."""
        since = int(self._seconds()) - RECENT_S
        recent = [(late_s, own_s) for second, late_s, own_s in self._recent if second > since]
        return {
            "longest pause ms": _ms(self._longest_s),
            "own ms": _ms(self._longest_own_s),
            "recent pause ms": _ms(max((late_s for late_s, _ in recent), default=0.0)),
            "recent own ms": _ms(max((own_s for _, own_s in recent), default=0.0)),
            "over 50 ms": self._late,
            "own over 50 ms": self._own_late,
        }


def _ms(seconds: float) -> int:
    return round(seconds * 1000)
