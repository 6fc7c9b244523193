"""Unix time together with the timers of a reactor that runs on the monotonic clock."""

import time
from typing import Any


class UnixClock:
    """*reactor* with Unix time for `seconds`, for the resolver: signatures end at dates.  Its
    timers are the reactor's, and take a delay."""

    def __init__(self, reactor: Any) -> None:
        self._reactor = reactor

    def seconds(self) -> float:
        """Return the time (Unix)."""
        return time.time()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._reactor, name)
