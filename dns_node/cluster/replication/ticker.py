"""A periodic timer that slows down while the node is idle.

For an idle process, waking up costs more than the work itself. So idle tickers fire at multiples of
their period, which lets them share wake-ups.
"""

from collections.abc import Callable
from math import inf
from typing import Any

PAST_S = 0.001
"""Margin added to each aligned delay, so that rounding can't make a timer fire just before the
boundary."""


def until_next(now_s: float, period_s: float) -> float:
    """Return the time from *now_s* until the next multiple of *period_s*."""
    return period_s - now_s % period_s + PAST_S


class Ticker:
    """Calls *step* periodically, using the timers of *clock*.

    The interval is *busy_s* until *awake_s* have passed since the last `wake`. After that,
    *idle_delay_s(now_s)* returns the time to sleep, or 0 to keep the busy interval.
    """

    def __init__(
        self,
        clock: Any,
        step: Callable[[], None],
        idle_delay_s: Callable[[float], float],
        busy_s: float = 0.0,
        awake_s: float = 0.0,
    ):
        self._clock, self._step, self._idle_delay_s = clock, step, idle_delay_s
        self._busy_s, self._awake_s = busy_s, awake_s
        self._awake_until_s, self._due_s = -inf, inf
        self._timer: Any = None
        self.is_running = self.is_resting = False

    @classmethod
    def every(cls, period_s: float, clock: Any, step: Callable[[], None]) -> Ticker:
        """Return a ticker that calls *step* at each multiple of *period_s*."""
        return cls(clock, step, lambda now_s: until_next(now_s, period_s))

    def start(self) -> None:
        """Start the ticker if it is not running. The first call of *step* is scheduled, not
        immediate."""
        if not self.is_running:
            self.wake()
            self.is_running = True
            self._plan()

    def stop(self) -> None:
        """Stop the ticker and cancel its timer."""
        self.is_running = self.is_resting = False
        self._cancel()

    def wake(self) -> None:
        """Switch to the busy interval for the next *awake_s* seconds."""
        self._awake_until_s = self._clock.seconds() + self._awake_s
        if self.is_resting:
            self._plan()

    def run_within(self, delay_s: float) -> None:
        """Bring the next call of *step* forward, unless it comes within *delay_s* anyway."""
        if self.is_running and (due_s := self._clock.seconds() + delay_s) < self._due_s:
            self._cancel()
            self._timer, self._due_s = self._clock.callLater(delay_s, self._beat), due_s

    def _cancel(self) -> None:
        timer, self._timer, self._due_s = self._timer, None, inf
        if timer is not None:
            timer.cancel()

    def _plan(self) -> None:
        now_s, rest_s = self._clock.seconds(), 0.0
        try:
            if now_s >= self._awake_until_s:
                rest_s = self._idle_delay_s(now_s)
        finally:  # An exception must not stop the ticker.
            self.is_resting = rest_s > 0
            self.run_within(rest_s or self._busy_s)

    def _beat(self) -> None:
        self._timer, self._due_s = None, inf
        try:
            self._step()
        finally:
            if self.is_running:
                self._plan()
