"""The clock for the deadlines of changes. It slows down while a slow link is making progress."""

from collections.abc import Callable
from typing import Final

SLOWDOWN: Final = 24
"""A timeout of five seconds lasts up to two minutes while data keeps arriving."""
PROGRESS_S: Final = 1.0
"""A transfer counts as moving for this long after its last sign of progress."""


class DeadlineClock:
    """Follows the monotonic clock *seconds*, but runs `SLOWDOWN` times slower during transfers. So
    a change times out soon if nothing moves, and only much later if it waits for data."""

    def __init__(self, seconds: Callable[[], float]):
        self._seconds = seconds
        self._lost_s = 0.0
        """How far this clock had fallen behind at the last sign of progress."""
        self._progress_s: float | None = None

    def seconds(self) -> float:
        """Return the time of this clock."""
        now_s = self._seconds()
        return now_s - self._lost_until(now_s)

    def note_progress(self) -> None:
        """Note that a transfer which changes depend on has just moved."""
        now_s = self._seconds()
        self._lost_s, self._progress_s = self._lost_until(now_s), now_s

    def _lost_until(self, now_s: float) -> float:
        if self._progress_s is None:
            return 0.0
        return self._lost_s + min(now_s - self._progress_s, PROGRESS_S) * (1 - 1 / SLOWDOWN)
