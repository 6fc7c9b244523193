"""Deduplicates concurrent calls of an expensive function (single flight)."""

from collections.abc import Awaitable, Callable
from typing import Final

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.python.failure import Failure

FRESH_S: Final = 5.0
"""Minimum time for which a result is cached."""
SHARE: Final = 4
"""A result is cached for at least this multiple of its run time, which caps the load at one
fifth."""


class SingleFlight[T]:
    """Runs one computation at a time, shares it among concurrent callers, and briefly caches the
    result."""

    def __init__(self, seconds: Callable[[], float]) -> None:
        self._seconds = seconds
        self._waiting: list[Deferred[T]] = []
        self._last: tuple[float, T] | None = None

    async def result(self, work: Callable[[], Awaitable[T]]) -> T:
        """Return the result of *work*, or a recently cached result. Exceptions propagate to all
        waiters."""
        if self._last is not None and self._seconds() < self._last[0]:
            return self._last[1]
        waiting: Deferred[T] = Deferred()
        self._waiting.append(waiting)
        if len(self._waiting) == 1:
            # Run it separately, so that it continues if the first client disconnects.
            ensureDeferred(self._run(work))
        return await waiting

    async def _run(self, work: Callable[[], Awaitable[T]]) -> None:
        began_s = self._seconds()
        found: T | Failure
        try:
            found = await work()
        except Exception:
            found = Failure()
        else:
            now_s = self._seconds()
            self._last = now_s + max(FRESH_S, SHARE * (now_s - began_s)), found
        waiting, self._waiting = self._waiting, []
        for each in waiting:
            each.callback(found)
