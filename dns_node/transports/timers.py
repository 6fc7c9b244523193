"""A reactor wrapper that reports Unix time, while its timers stay on the monotonic clock."""

from typing import Any

from dns_node.system.world import Clock


class UnixClock:
    """A proxy for *reactor* whose `seconds` returns Unix time, which the resolver needs to check
    signature expiry. Timers take relative delays, and still run on the reactor's monotonic
    clock."""

    def __init__(self, reactor: Any, clock: Clock) -> None:
        self._reactor, self._clock = reactor, clock

    def seconds(self) -> float:
        """Return the time (Unix)."""
        return self._clock.time()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._reactor, name)
