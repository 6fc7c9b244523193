"""Decides how long a helper process that is started on demand waits for more work."""

from collections import deque
from typing import Final

IDLE_S: Final = 5.0
_STARTS: Final = 3


class IdleTimeout:
    """The timeout is `IDLE_S`. If the last starts were less than *steady_s* apart on average, it
    is *steady_s*, so that steady use does not start a process for each request."""

    def __init__(self, steady_s: float):
        self._steady_s = steady_s
        self._starts_s: deque[float] = deque(maxlen=_STARTS)

    def on_start(self, now_s: float) -> float:
        """Note that a process was started, and return its timeout in seconds."""
        self._starts_s.append(now_s)
        gap_s = (now_s - self._starts_s[0]) / (_STARTS - 1)
        is_steady = len(self._starts_s) == _STARTS and gap_s < self._steady_s
        return self._steady_s if is_steady else IDLE_S
