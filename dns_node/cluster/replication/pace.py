"""How often a replica ticks.

Messages and the disks drive a change. Ticks only send heartbeats, do the housekeeping, and notice
timeouts, so they need not become more frequent with every change.
"""

from collections.abc import Callable
from math import inf
from typing import Any, Final

from dns_node.cluster.replication.ticker import Ticker, until_next

BUSY_S: Final = 0.1
"""The interval of ticks and housekeeping while the cluster is changing, or work is under way."""
AWAKE_S: Final = 0.5
ACTIVE_S: Final = 0.25
"""The interval of ticks while changes follow each other within this time."""
SETTLE_S: Final = 1.0
"""After the last change, the replica is busy until this much time has passed, so that the members
flush their stores and empty their logs."""
RESTING_S: Final = 1.0
"""The interval of housekeeping while the replica is not busy."""


class Pace:
    """Calls *tick(now_s, is_housekeeping_due)* with the timers of *clock*.

    *has_work()* returns whether the replica must be busy. *limit_s(now_s)* returns the longest
    pause that Raft's timers allow.
    """

    def __init__(
        self,
        clock: Any,
        tick: Callable[[float, bool], None],
        has_work: Callable[[], bool],
        limit_s: Callable[[float], float],
    ):
        self._seconds: Callable[[], float] = clock.seconds
        self._tick, self._has_work, self._limit_s = tick, has_work, limit_s
        self.ticker = Ticker(clock, self._beat, self._delay_s, BUSY_S)
        self._changed_s = self._woken_s = -inf
        self._housekeeping_s = self._seconds()
        self.is_busy = True
        self.is_resting = False
        """Whether the replica is neither busy nor active."""

    def wake(self) -> None:
        """Make the replica busy for `AWAKE_S`."""
        self._woken_s, self.is_busy = self._seconds(), True
        self.ticker.run_within(until_next(self._woken_s, BUSY_S))

    def note_change(self) -> None:
        """Note that a change has made progress."""
        now_s = self._seconds()
        if now_s - self._changed_s >= ACTIVE_S:
            self.ticker.run_within(until_next(now_s, ACTIVE_S))
        self._changed_s = now_s

    def _beat(self) -> None:
        now_s = self._seconds()
        is_settling = ACTIVE_S <= now_s - self._changed_s < SETTLE_S
        self.is_busy = is_settling or now_s - self._woken_s < AWAKE_S or self._has_work()
        self.is_resting = not self.is_busy and now_s - self._changed_s >= ACTIVE_S
        period_s = BUSY_S if self.is_busy else RESTING_S
        is_due = now_s // period_s != self._housekeeping_s // period_s
        self._housekeeping_s = now_s
        self._tick(now_s, is_due)

    def _delay_s(self, now_s: float) -> float:
        period_s = BUSY_S if self.is_busy else RESTING_S if self.is_resting else ACTIVE_S
        return min(until_next(now_s, period_s), self._limit_s(now_s))
