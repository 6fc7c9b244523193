"""Measures the store's file, in which LMDB reuses freed pages but never returns them."""

from collections import Counter
from itertools import islice
from typing import Any

import lmdb

from dns_node.diagnostics.errors import StoreError
from dns_node.store.key_history import KeyHistory, holds_key_change
from dns_node.store.lmdb_snapshot import TABLES, Tables, used_octets
from dns_node.store.rows import parse_dead, parse_u64

META_PAGES = 2
FREED_OCTETS_MIN = 4 << 20


def is_worth_compacting(used_octets: int, free_octets: int) -> bool:
    """Return whether a file has so many free pages that a compacted copy should replace it."""
    return free_octets >= max(FREED_OCTETS_MIN, used_octets // 2)


def reusable_octets(tables: Tables) -> int:
    """Return the total size of the free pages in the store's file. Raises StoreError."""
    environment = tables.environment
    try:
        with tables.map.read() as transaction:
            stats = [transaction.stat(getattr(tables, table)) for table in (*TABLES, "checksums")]
            main = environment.stat()
            pages = environment.info()["last_pgno"] + 1 - META_PAGES
    except lmdb.Error as error:
        raise StoreError(f"cannot read the store {tables.path}: {error}.") from error
    return max(0, pages * main["psize"] - sum(map(used_octets, [main, *stats])))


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
            if keys.rows and holds_key_change(bytes(value)):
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
