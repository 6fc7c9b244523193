"""Measures pauses of the node process: how late its reactor runs a timer."""

from collections import deque
from typing import Any, Final

from dns_node.cluster.replication.ticker import until_next
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.status import NodeStatus, reports
from dns_node.system.world import Clock

GRAIN_S: Final = 0.01
"""Pauses shorter than this are ignored."""

LATE_S: Final = 0.05
"""A pause longer than this counts as a blocked reactor."""

RECENT_S: Final = 10.0

BUSY_INTERVAL_S: Final = 0.02
IDLE_INTERVAL_S: Final = 1.0
"""An idle process wakes at each full second anyway, so this timer adds no wake-up."""


class Pauses:
    """Measures how late a periodic timer of *reactor* fires. A pause is measured from when the
    timer was due, so it can be underestimated by up to one interval.

    Sampling is more frequent for `RECENT_S` after any second in which the process used more than
    `LATE_S` of CPU time, in all its threads. Only the CPU time used during a pause is attributed to
    the process; for the rest of the pause, the process was not running.
    """

    def __init__(self, reactor: Any, clock: Clock):
        self._reactor, self._cpu_seconds = reactor, clock.process_time
        self._longest_s = self._longest_own_s = 0.0
        self._late = self._own_late = 0
        self._recent: deque[tuple[int, float, float]] = deque(maxlen=int(RECENT_S))
        self._busy_until_s = float("-inf")
        self._second = (0, 0.0)
        """The current second of the clock, and the processor time at its first sample."""

    @on(NodeEvent.STARTED)
    def start(self) -> None:
        """Start measuring."""
        now_s, cpu_s = self._reactor.seconds(), self._cpu_seconds()
        self._second, self._busy_until_s = (int(now_s), cpu_s), now_s + 1
        self._schedule(now_s, cpu_s)

    def _schedule(self, now_s: float, cpu_s: float) -> None:
        is_busy = now_s < self._busy_until_s
        delay_s = BUSY_INTERVAL_S if is_busy else until_next(now_s, IDLE_INTERVAL_S)
        self._reactor.callLater(delay_s, self._sample, now_s + delay_s, cpu_s)

    def _sample(self, due_s: float, previous_cpu_s: float) -> None:
        now_s, cpu_s = self._reactor.seconds(), self._cpu_seconds()
        if (late_s := now_s - due_s) >= GRAIN_S:
            self._note(now_s, late_s, min(late_s, cpu_s - previous_cpu_s))
        second, first_cpu_s = self._second
        if cpu_s - first_cpu_s > LATE_S:
            self._busy_until_s = now_s + RECENT_S
        if int(now_s) != second:
            self._second = int(now_s), cpu_s
        self._schedule(now_s, cpu_s)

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

    @reports(NodeStatus, "pauses")
    def status(self) -> dict[str, int]:
        """Return the longest pause since the start and in the last ten seconds, in milliseconds,
        and the number of pauses over 50 ms. The ``own`` entries count only the CPU time that this
        process used during a pause."""
        since = int(self._reactor.seconds()) - RECENT_S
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
