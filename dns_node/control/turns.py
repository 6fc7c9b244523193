"""Changes that would get in each other's way take turns."""

from collections import deque
from typing import Any

from twisted.internet.defer import Deferred


class Turns:
    """A lock whose callers are served in order, by the reactor *clock*.  Unlike with a
    `DeferredLock`, any number of them may end their turns at once without deepening the stack.
    With *is_taken*, whoever makes it has the first turn."""

    def __init__(self, clock: Any, *, is_taken: bool = False):
        self._clock = clock
        self._waiting: deque[Deferred[bool]] = deque()
        self._is_taken, self._is_calling = is_taken, False

    async def take(self, patience_s: float | None = None) -> bool:
        """Return True when it is the caller's turn, which it has to `end`; False if that takes
        longer than *patience_s*."""
        if not self._is_taken and not self._waiting:
            self._is_taken = True
            return True
        self._waiting.append(waiting := Deferred[bool]())
        if patience_s is None:
            return await waiting
        timer = self._clock.callLater(patience_s, waiting.callback, False)
        try:
            return await waiting
        finally:
            if timer.active():
                timer.cancel()

    def end(self) -> None:
        """End the current turn, and begin the next one."""
        self._is_taken = False
        if self._is_calling:
            return  # The loop below goes on.
        self._is_calling = True
        while self._waiting and not self._is_taken:
            waiting = self._waiting.popleft()
            if not waiting.called:
                self._is_taken = True
                waiting.callback(True)
        self._is_calling = False
