"""Batching policy: decides when the leader appends the next log entry."""

from collections import deque
from itertools import islice

ENTRIES_IN_FLIGHT = 8
"""Maximum number of entries that a leader has appended but not yet applied. Without this limit,
slow commands would pile up in the log, and later commands would wait for all of them."""
GROWTH = 4
"""Factor by which the minimum batch size grows with each entry in flight, since an entry costs as
much as ten commands. A batch must also be as large as all batches in flight together, up to
`ENOUGH` commands."""
ENOUGH = 64
TIMEOUT_S = 0.03
"""Maximum delay for a batch below the minimum size. The timeout keeps the pipeline filled on slow
disks and networks."""


class BatchPolicy:
    """Decides when to append, from the sizes of recent batches and the time of the last append."""

    def __init__(self) -> None:
        self._appended_s = float("-inf")
        self._sizes: deque[int] = deque(maxlen=ENTRIES_IN_FLIGHT)
        """The number of commands that were waiting at each recent append, newest first."""

    def may_append(self, in_flight: int, waiting: int, now_s: float) -> bool:
        """Return whether the leader should append an entry at *now_s*. If so, the append is
        recorded, so the caller must make it.

        *in_flight* is the number of entries that are appended but not applied yet, and *waiting*
        the number of queued commands.
        """
        if not waiting or in_flight >= ENTRIES_IN_FLIGHT:
            return False
        needed = max(GROWTH**in_flight, min(ENOUGH, sum(islice(self._sizes, in_flight))))
        if waiting < needed and now_s - self._appended_s < TIMEOUT_S:
            return False
        self._appended_s = now_s
        self._sizes.appendleft(waiting)
        return True
