"""Many deadlines on one timer of the reactor. Most are never reached, so none is cancelled."""

import heapq
from collections.abc import Callable
from itertools import count
from typing import Any


class Deadlines[Item]:
    """Calls *expire* with an item and its deadline when the reactor *clock* has reached that time,
    if the item still *is_pending*."""

    def __init__(
        self,
        clock: Any,
        is_pending: Callable[[Item], object],
        expire: Callable[[Item, float], None],
    ):
        self._clock, self._is_pending, self._expire = clock, is_pending, expire
        self._heap: list[tuple[float, int, Item]] = []
        self._numbers = count()
        self._timer: Any = None
        self._timer_s = 0.0

    def add(self, item: Item, deadline_s: float) -> None:
        """Add a deadline for *item*."""
        heapq.heappush(self._heap, (deadline_s, next(self._numbers), item))
        if self._timer is None or deadline_s < self._timer_s:
            self._set_timer(deadline_s)

    def _set_timer(self, deadline_s: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer_s = deadline_s
        delay_s = max(0.0, deadline_s - self._clock.seconds())
        self._timer = self._clock.callLater(delay_s, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        heap, now_s = self._heap, self._clock.seconds()
        while heap and (heap[0][0] <= now_s or not self._is_pending(heap[0][2])):
            deadline_s, _, item = heapq.heappop(heap)
            if self._is_pending(item):
                self._expire(item, deadline_s)
        if heap:
            self._set_timer(heap[0][0])
