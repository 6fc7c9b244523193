"""Tells a disk that hangs from one that is only slow, by watching the thread that writes to it."""

from collections import deque
from collections.abc import Callable
from typing import Final

from dns_node.cluster.replication.executor import Executor

SLOW_S: Final = 0.5
STALL_S: Final = 7.0
"""A write without progress for this long counts as hanging, unless the disk is usually slow."""
STALL_S_MAX: Final = 60.0
USUAL_FACTOR: Final = 3
"""On a slow disk, a write may take this many times as long as the recent ones."""
WAITS_REMEMBERED: Final = 8
LOOK_S_MAX: Final = 0.5
"""At most this much of the time between two looks counts. The process may have been paused."""
COMPUTING_SHARE: Final = 0.02
"""A thread that uses more of a processor than this is computing, not waiting for the disk."""


class DiskWatch:
    """An `Executor` that runs its jobs in *executor*, and measures how long they wait.

    *flushes()* counts the finished flushes, so that a job with several of them shows progress.
    """

    def __init__(self, executor: Executor, flushes: Callable[[], int]):
        self._executor, self._flushes = executor, flushes
        self._unfinished: deque[None] = deque()  # Unlike a counter, it is safe in all threads.
        self._finished = 0
        self._seen = 0, 0, False
        self._looked_s = self._processor_s = self._waited_s = 0.0
        self._waits_s = deque([0.0] * WAITS_REMEMBERED, WAITS_REMEMBERED)

    def submit(self, job: Callable[[], None]) -> None:
        """Run *job* in the executor."""

        def watched() -> None:
            try:
                job()
            finally:
                self._finished += 1
                self._unfinished.pop()

        self._unfinished.append(None)
        self._executor.submit(watched)

    def stop(self) -> None:
        """Stop the executor."""
        self._executor.stop()

    def processor_s(self) -> float:
        """Return the processor time of the executor."""
        return self._executor.processor_s()

    @property
    def is_busy(self) -> bool:
        """Whether `look` has to be called several times a second."""
        return bool(self._unfinished) or self._waited_s > 0

    def look(self, now_s: float) -> None:
        """Update the measurement."""
        seen = self._finished, self._flushes(), bool(self._unfinished)
        if seen == self._seen and not self._unfinished:
            return
        processor_s = self.processor_s()
        is_computing = processor_s - self._processor_s > COMPUTING_SHARE * max(self._waited_s, 1.0)
        if seen == self._seen and not is_computing:
            self._waited_s += min(now_s - self._looked_s, LOOK_S_MAX)
        else:
            self._waits_s.append(self._waited_s)
            self._waited_s, self._processor_s = 0.0, processor_s
        self._seen, self._looked_s = seen, now_s

    @property
    def is_slow(self) -> bool:
        """Whether a write is taking noticeably long."""
        return self._waited_s >= SLOW_S

    @property
    def is_stalled(self) -> bool:
        """Whether a write is taking far longer than is usual for this disk."""
        if self._waited_s < STALL_S:
            return False
        usual_s = sorted(self._waits_s)[-2]  # One long wait does not make a slow disk.
        return self._waited_s >= min(USUAL_FACTOR * usual_s, STALL_S_MAX)
