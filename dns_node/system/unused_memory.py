"""Free a process's cyclic garbage, and return its free memory to the system.

Python collects garbage only after enough new objects, however much memory each of them holds. glibc
returns only the end of its heap. Left alone, a quiet process would keep its peak size for months.
"""

import ctypes
import gc
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from dns_node.system.world import Clock

INTERVAL_MIN_S: Final = 10.0
"""Minimum time between two periodic collections, and between two trims of the heap."""
COLLECTION_SHARE: Final = 0.0001
"""Share of the time that periodic collections may take."""
TRIM_SHARE: Final = 0.001
"""Share of the time that trimming the heap may take."""
YOUNG_COLLECTIONS_MAX: Final = 30
"""Number of collections of young objects after which a full collection comes early."""
LARGE_BLOCK_OCTETS: Final = 1 << 20
"""Size from which a block of memory returns to the system as soon as it is freed."""

_libc = ctypes.CDLL(None)
_M_MXFAST, _M_MMAP_THRESHOLD, _M_ARENA_MAX = 1, -3, -8


def configure_allocator() -> None:
    """Set up glibc for a process whose threads do large jobs. Call this before they start."""
    with suppress(AttributeError):  # Only glibc has this function.
        # The default threshold rises with use, and keeps up to 100 MiB after a large zone file.
        _libc.mallopt(_M_MMAP_THRESHOLD, LARGE_BLOCK_OCTETS)
        # By default each thread has its own heap, whose free end `malloc_trim` does not return.
        _libc.mallopt(_M_ARENA_MAX, 1)
        # Merge small blocks as they are freed. Merging them all later would block every thread.
        _libc.mallopt(_M_MXFAST, 0)


def _trim_heap() -> None:
    with suppress(AttributeError):  # Only glibc has this function.
        _libc.malloc_trim(ctypes.c_size_t(0))


class _PacedTask:
    """Repeats *work* seldom enough that it takes about *share* of the time on *clock*, or less."""

    def __init__(self, work: Callable[[], object], share: float, clock: Clock):
        self._work, self._share, self._clock = work, share, clock
        self._due_s = clock.monotonic() + INTERVAL_MIN_S

    def run_if_due(self) -> None:
        """Do the work if its interval has passed."""
        if self._clock.monotonic() >= self._due_s:
            self.run()

    def run(self) -> None:
        """Do the work now, and begin the next interval."""
        began_s = self._clock.thread_time()
        self._work()
        took_s = self._clock.thread_time() - began_s
        self._due_s = self._clock.monotonic() + max(INTERVAL_MIN_S, took_s / self._share)


class MemoryReclaimer:
    """Frees unused memory at intervals. A process calls one of the two methods regularly.
    Objects that `gc.freeze` has excluded are never visited."""

    def __init__(self, clock: Clock):
        self._collection = _PacedTask(gc.collect, COLLECTION_SHARE, clock)
        self._trim = _PacedTask(_trim_heap, TRIM_SHARE, clock)

    def assist_collector(self) -> None:
        """Do what is due in a process that has automatic collection. Does nothing during
        `gc_pauses.without_collection`."""
        if gc.isenabled():
            self._collection.run_if_due()
            self._trim.run_if_due()

    def replace_collector(self) -> None:
        """Do what is due in a process that has turned automatic collection off.

        An automatic collection runs in whichever thread happens to allocate, but the objects of the
        native core can only be freed by the thread that made them.
        """
        if gc.get_count()[1] >= YOUNG_COLLECTIONS_MAX:
            self._collection.run()
        else:
            self._collection.run_if_due()
        if gc.get_count()[0] >= gc.get_threshold()[0]:
            gc.collect(0)
        self._trim.run_if_due()
