"""A reactor wrapper that reports Unix time, while its timers stay on the monotonic clock."""

import time
from typing import Any


class UnixClock:
    """A proxy for *reactor* whose `seconds` returns Unix time, which the resolver needs to check
    signature expiry. Timers take relative delays, and still run on the reactor's monotonic
    clock."""

    def __init__(self, reactor: Any) -> None:
        self._reactor = reactor

    def seconds(self) -> float:
        """Return the time (Unix)."""
        return time.time()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._reactor, name)
