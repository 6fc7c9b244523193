"""The memory map of an LMDB environment, which grows with the contents of its file.

Each process has its own map, and can replace it only while it has no transaction open. So the map
is enlarged long before it is full, at the first moment without one, and nobody waits. If no such
moment comes in time, one transaction fails with an LMDB error, as it would on a full disk.
"""

import mmap
import os
import resource
import threading
from pathlib import Path
from typing import Any, Final

import lmdb

HEADROOM_OCTETS: Final = 4 << 30
"""A map grows when it has less room than this beyond twice its contents."""
_LIMIT_SHARE: Final = 64
"""Under a limit of address space, the headroom is at most the limit divided by this number."""
_STEP_OCTETS: Final = 1 << 20
"""The size of a map is a multiple of this, and so of every page size."""


def first_map_octets(file: Path) -> int:
    """Return the size of the map with which to open the data file *file*, which may be missing.
    It overrides the size in the file's header, where older releases have recorded 1 TiB."""
    try:
        used_octets = file.stat().st_size
    except OSError:
        used_octets = 0  # LMDB creates the file, or reports why it can't be opened.
    return _affordable_octets(used_octets, _wanted_octets(used_octets))


class GrowingMap:
    """Begins the transactions of *environment*, and enlarges its map between them.

    Any thread may read, and one at a time may write. Calls of the environment itself, such as
    `info` or `copyfd`, fail while the map is replaced. Threads other than the writer's make them
    within a read transaction, which prevents that.
    """

    def __init__(self, environment: Any, *, may_write: bool):
        self._environment = environment
        self._may_write = may_write
        self._replacing = threading.Lock()
        self._page_octets = environment.stat()["psize"]
        self._headroom_octets = _headroom_octets()
        self._expected_octets = 0
        # A file that never changes keeps its first map. It may have no table of readers.
        self._checked_id = environment.info()["last_txnid"]

    def read(self, table: Any = None, *, buffers: bool = False) -> Any:
        """Return a read transaction whose default table is *table*. Raises lmdb.Error."""
        with self._replacing:
            try:
                transaction = self._environment.begin(table, None, False, buffers)
            except lmdb.MapResizedError:  # The writer's process has outgrown this map.
                self._grow()
                return self._environment.begin(table, None, False, buffers)
            # In the writer's process only `write` grows the map, as no write may be under way.
            if self._may_write or (newest_id := transaction.id()) == self._checked_id:
                return transaction
            if not self._needs_room():
                self._checked_id = newest_id
                return transaction
            # Grow first: this transaction may stay open while the rest of the map fills up.
            transaction.abort()
            if self._grow():
                self._checked_id = newest_id
            return self._environment.begin(table, None, False, buffers)

    def write(self, table: Any = None) -> Any:
        """Return a write transaction whose default table is *table*. Raises lmdb.Error."""
        if self._needs_room():
            with self._replacing:
                self._grow()
        return self._environment.begin(table, None, True)

    def newest_id(self) -> int:
        """Return the id of the last committed transaction, even if all reader slots are taken."""
        with self._replacing:
            return int(self._environment.info()["last_txnid"])

    def expect(self, size_octets: int) -> None:
        """Make the next write transaction begin with room for contents of *size_octets*."""
        self._expected_octets = size_octets

    def note_failure(self, error: Exception) -> None:
        """If a write has failed with *error* because the map was full, make room for a retry."""
        if isinstance(error, lmdb.MapFullError):
            self.expect(self._sizes()[0])

    def _sizes(self) -> tuple[int, int]:
        """Return the size of the map, and that of the pages in use."""
        facts = self._environment.info()
        return facts["map_size"], (facts["last_pgno"] + 1) * self._page_octets

    def _needs_room(self) -> bool:
        map_octets, used_octets = self._sizes()
        return map_octets < 2 * max(used_octets, self._expected_octets) + self._headroom_octets

    def _grow(self) -> bool:
        """Enlarge the map as far as the address space allows. Return False, and leave the map as it
        is, if this process has a transaction open."""
        if any(pid == os.getpid() for pid, _ in active_readers(self._environment)):
            return False
        map_octets, used_octets = self._sizes()
        least_octets = max(map_octets, used_octets)
        wanted_octets = _wanted_octets(max(used_octets, self._expected_octets))
        size_octets = _affordable_octets(least_octets, wanted_octets)
        if size_octets > least_octets:
            self._environment.set_mapsize(size_octets)
        self._expected_octets = 0
        return True


def active_readers(environment: Any) -> set[tuple[int, int]]:
    """Return (process id, transaction id) of the open read transactions of all processes."""
    rows = (line.split() for line in environment.readers().splitlines())
    return {
        (int(row[0]), int(row[2]))
        for row in rows
        if len(row) == 3 and row[0].isdigit() and row[2].isdigit()
    }


def _headroom_octets() -> int:
    limit, _ = resource.getrlimit(resource.RLIMIT_AS)
    if limit == resource.RLIM_INFINITY:
        return HEADROOM_OCTETS
    return min(HEADROOM_OCTETS, limit // _LIMIT_SHARE)


def _wanted_octets(used_octets: int) -> int:
    return 3 * used_octets + 2 * _headroom_octets()


def _affordable_octets(least_octets: int, wanted_octets: int) -> int:
    """Return *wanted_octets*, or less if the address space is short, but *least_octets* or more.

    The size is tried first, because an environment whose map can't be replaced is lost.
    """
    while (size_octets := wanted_octets // _STEP_OCTETS * _STEP_OCTETS) > least_octets:
        try:
            mmap.mmap(-1, size_octets, flags=mmap.MAP_PRIVATE, prot=0).close()
        except OSError:
            wanted_octets = (least_octets + size_octets) // 2
        else:
            return size_octets
    return least_octets
