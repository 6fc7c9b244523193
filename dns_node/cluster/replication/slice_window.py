"""Flow control for the slices of large changes. No I/O.

A change waits behind all entries before it, on the link to each member. So slices must not pile up
in the queues of a slow link.
"""

from collections import deque
from collections.abc import Callable, Iterable
from typing import Final

SIZE_MAX: Final = 4
QUEUE_S_MAX: Final = 0.25
"""Slices may keep other frames waiting for about this long, unless a single one takes longer."""
LAG_S_MAX: Final = 0.5
"""Slices are held back while a voter lags by more than this, apart from round trips."""
LEFT_BEHIND_S: Final = 5.0
"""A voter that lags by this much is no longer waited for, so that it can't stall the others."""


class SliceWindow:
    """Limits the number of this node's slices that are on their way.

    The window begins with one slice, and grows while slices are applied promptly. *seconds* is a
    monotonic clock, and *round_trip_s()* returns the round trip to the leader or a majority.
    *own_applied()* and *voters_applied()* return the applied indexes of this node and of the live
    voters.
    """

    def __init__(
        self,
        seconds: Callable[[], float],
        round_trip_s: Callable[[], float],
        own_applied: Callable[[], int],
        voters_applied: Callable[[], Iterable[int]],
    ):
        self._seconds, self._round_trip_s = seconds, round_trip_s
        self._own_applied, self._voters_applied = own_applied, voters_applied
        self._size = 1
        self._admitted_s: dict[bytes, float] = {}
        self._recent: deque[tuple[float, int]] = deque()
        """The time and this node's applied index at the end of each recent slice."""
        self._left_behind_index = 0

    def admit(self, operation_id: bytes) -> bool:
        """Return whether the slice *operation_id* may be sent, and count it if so."""
        if operation_id in self._admitted_s:
            return True
        if len(self._admitted_s) >= self._size or self.waits_for_voter():
            return False
        self._admitted_s[operation_id] = self._seconds()
        return True

    def release(self, operation_id: bytes) -> None:
        """Note that the command *operation_id* has ended. Others than slices are ignored."""
        if (admitted_s := self._admitted_s.pop(operation_id, None)) is None:
            return
        now_s = self._seconds()
        self._recent.append((now_s, self._own_applied()))
        # A slice travels to the leader, and from there to a majority.
        queued_s = now_s - admitted_s - 2 * self._round_trip_s()
        if queued_s > QUEUE_S_MAX:
            self._size = max(1, self._size // 2)
        elif queued_s < QUEUE_S_MAX / 2:
            self._size = min(self._size + 1, SIZE_MAX)

    def waits_for_voter(self) -> bool:
        """Return whether slices are held back so that a slower voter can keep up."""
        now_s = self._seconds()
        while self._recent and self._recent[0][0] <= now_s - LEFT_BEHIND_S:
            _, self._left_behind_index = self._recent.popleft()
        due_s = now_s - LAG_S_MAX - 2 * self._round_trip_s()
        due_index = max((index for ended_s, index in self._recent if ended_s <= due_s), default=0)
        return any(self._left_behind_index <= each < due_index for each in self._voters_applied())
