"""Disk space: the unused pages of the store's file, and the room for a copy of the store."""

import math
import os
from collections import Counter
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO, Final

import lmdb

from dns_node.diagnostics.errors import StoreError
from dns_node.store.key_history import KeyHistory, holds_key_change
from dns_node.store.lmdb_snapshot import TABLES, Tables, used_octets
from dns_node.store.rows import parse_dead, parse_u64

META_PAGES = 2
FREED_OCTETS_MIN = 4 << 20
RESERVE_MIB: Final = 256
"""The default of `limits.disk_reserve_mib`."""
SHARE_MAX: Final = 10
"""The reserve is capped at a tenth of the file system, so that small file systems stay usable."""
PART_OCTETS: Final = 1 << 20
"""A copy is flushed in parts of this size, so that no other write has to wait long for the disk."""


class NoRoomError(StoreError):
    """A copy of the store does not fit on the disk, or the disk refuses it."""


@dataclass(frozen=True, slots=True)
class Space:
    """File system space in octets: *free* for this user, out of *total*. *reusable* is the space
    inside the store's file that can be written without growing it."""

    free: int
    total: int
    reusable: int = 0

    def reserve_octets(self, reserve_mib: int) -> int:
        """Return the reserve of this file system, given `limits.disk_reserve_mib`."""
        return min(reserve_mib << 20, self.total // SHARE_MAX)

    def free_octets_min(self, reserve_octets: int) -> int:
        """Return the free space that keeps the reserve. The store's free pages count for half of it
        at most, because the log and snapshots can't use them."""
        return max(reserve_octets - self.reusable, reserve_octets // 2)


def space_at(path: Path | str) -> Space:
    """Return the space of the file system that *path* lies on; raises OSError."""
    found = os.statvfs(path)
    return Space(found.f_bavail * found.f_frsize, found.f_blocks * found.f_frsize)


def check_room(directory: Path, size_octets: int, reserve_octets: int = 0) -> None:
    """Raise NoRoomError unless *size_octets* fit into *directory*, and leave *reserve_octets* free,
    with a margin for the changes that arrive meanwhile. Raises OSError."""
    missing_octets = size_octets + reserve_octets * 9 // 8 + PART_OCTETS - space_at(directory).free
    if missing_octets > 0:
        raise NoRoomError(
            f"a copy of the store needs at least {math.ceil(missing_octets / 2**20)} MiB more free "
            f"space at {directory}."
        )


def write_part(file: BinaryIO, octets: bytes, size_octets: int, reserve_octets: int = 0) -> None:
    """Durably write the next *octets* of a copy of *size_octets*. Raises NoRoomError and OSError.

    The rest of the copy must still fit, since another copy may be filling the same disk.
    """
    check_room(Path(file.name).parent, max(0, size_octets - file.tell()), reserve_octets)
    file.write(octets)
    file.flush()
    os.fsync(file.fileno())


def is_worth_compacting(used_octets: int, free_octets: int) -> bool:
    """Return whether a file has so many free pages that a compacted copy should replace it."""
    return free_octets >= max(FREED_OCTETS_MIN, used_octets // 2)


def measure_octets(tables: Tables) -> tuple[int, int]:
    """Return the total size of the used pages, which is that of a compacted copy, and of the free
    pages in the store's file. Raises StoreError."""
    environment = tables.environment
    try:
        with tables.map.read() as transaction:
            stats = [transaction.stat(getattr(tables, table)) for table in (*TABLES, "checksums")]
            main = environment.stat()
            pages = environment.info()["last_pgno"] + 1
    except lmdb.Error as error:
        raise StoreError(f"cannot read the store {tables.path}: {error}.") from error
    used = sum(map(used_octets, [main, *stats])) + META_PAGES * main["psize"]
    return min(used, pages * main["psize"]), max(0, pages * main["psize"] - used)


def find_history_within(
    tables: Tables, horizon: int, keys: KeyHistory, limits: tuple[int, int], rows_max: int
) -> int:
    """Return the first revision to keep so that the history fits *limits* (octets, revisions); 0 if
    it already fits.

    The history begins at *horizon*. Dropped zones that it can restore count towards its size; the
    key-only changes summarized in *keys* don't. At most *rows_max* revisions and zones are
    examined, so a later call may have to trim more.
    """
    kept_from = 0
    with tables.map.read(buffers=True) as transaction:  # This copies no values.
        dropped = _dropped_octets(tables, transaction, horizon, rows_max)
        history = transaction.stat(tables.history)
        excess_octets = used_octets(history) - keys.octets + sum(dropped.values()) - limits[0]
        excess_rows = history["entries"] - keys.rows - limits[1]
        for number, (key, value) in enumerate(transaction.cursor(tables.history)):
            if max(excess_octets, excess_rows) <= 0 or number == rows_max:
                break
            # A large row takes long to decode. Mistaking it only leaves some work to the next call.
            if keys.rows and len(value) < 16 << 10 and holds_key_change(bytes(value)):
                continue
            revision = parse_u64(bytes(key))
            excess_octets -= len(value) + dropped.get(revision, 0)
            excess_rows -= 1
            kept_from = revision + 1
    return kept_from


def _dropped_octets(tables: Tables, transaction: Any, horizon: int, rows_max: int) -> Counter[int]:
    """Return the approximate size of the restorable dropped zones, by the revision that dropped
    them."""
    names = transaction.stat(tables.names)
    octets_per_name = used_octets(names) // max(1, names["entries"])
    dropped: Counter[int] = Counter()
    for _, value in islice(transaction.cursor(tables.dead), rows_max):
        row = parse_dead(bytes(value))
        if row.header is not None and row.revision >= horizon:
            dropped[row.revision] += row.header.names * octets_per_name
    return dropped
