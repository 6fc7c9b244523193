"""Read access to the node's store for a separate, multi-threaded process.

LMDB allows an environment to be opened only once per process. So all threads share one environment,
and each takes its own snapshots.
"""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from dns_node.diagnostics.errors import StoreError
from dns_node.store.generation import current_generation, generation_path, pointer_path
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.reader import LmdbReader
from dns_node.store.schema import check_schema


class SharedStore:
    """Thread-safe read access to the store in *data_directory*. Create only one instance per
    process."""

    def __init__(self, data_directory: Path):
        self._data_directory = data_directory
        self._opening = threading.Lock()
        self._pointer = str(pointer_path(data_directory))
        self._seen: tuple[int, int] | None = None
        self._tables: Tables | None = None

    @contextmanager
    def snapshot(self, kind: type[LmdbReader] = LmdbReader) -> Iterator[LmdbReader]:
        """Yield a snapshot of the newest revision, read by a reader of *kind*. Keep the block
        short, since the snapshot pins pages. Raises StoreError while there is no store."""
        tables = self._follow()
        reader = kind.over(lambda: tables)
        try:
            yield reader
        finally:
            reader.reset()

    def _follow(self) -> Tables:
        """Return the tables of the newest generation. An older generation stays open until its
        snapshots end."""
        with self._opening:
            try:
                found = os.stat(self._pointer)
            except FileNotFoundError:
                raise StoreError(f"there is no store in {self._data_directory} yet.") from None
            # The pointer is replaced, never changed.
            if (version := (found.st_ino, found.st_mtime_ns)) != self._seen or not self._tables:
                generation = current_generation(self._data_directory)
                assert generation is not None, "CURRENT is never removed"
                tables = Tables(generation_path(self._data_directory, generation), may_write=False)
                check_schema(tables)
                self._tables, self._seen = tables, version
            return self._tables
