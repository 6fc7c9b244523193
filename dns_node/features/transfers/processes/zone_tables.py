"""What a node has learnt about its secondary zones, in tables that its processes share.

Nothing waits for the disk. A damaged file is deleted, and a deleted file is created again.
"""

import os
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final
lazy import sqlite3

from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.store.private_files import FILE_MODE, make_directory
from dns_node.wire.rrset import WireName

NOTIFIED: Final = "notified"
"""Written by the exchange process: the sender of a NOTIFY whose zone has not been checked yet."""
STATES: Final = "states"
"""Written by the copying process: a `CopyState`."""
ROWS_AT_ONCE: Final = 400
"""SQLite before 3.32 allows 999 variables in a statement."""

_SETUP: Final = """PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; PRAGMA cache_size = -512;
    PRAGMA journal_size_limit = 1000000;
    CREATE TABLE IF NOT EXISTS zones
    (number INTEGER PRIMARY KEY AUTOINCREMENT, apex UNIQUE, value)"""


class ZoneTable:
    """An SQLite file *name* with one value for each zone. Every write gives its row a higher number
    than all before. The methods raise OSError."""

    def __init__(self, data_directory: Path, name: str):
        path = data_directory / DIRECTORY / f"{name}.db"
        self._path, self._files = path, (f"{path}-shm", f"{path}-wal", f"{path}")
        self._connection: Any = None
        self._inodes: tuple[int, ...] = ()
        self.was_replaced = False
        """Whether rows may be lost, and the numbers have started over. The caller resets it."""

    def get(self, apexes: Collection[WireName]) -> dict[WireName, bytes]:
        """Return the values of those *apexes* that have one; `ROWS_AT_ONCE` at most."""
        marks = ",".join("?" * len(apexes))
        return dict(self._read(f"SELECT apex, value FROM zones WHERE apex IN ({marks})", *apexes))

    def put(self, values: Mapping[WireName, bytes]) -> None:
        """Write *values*."""
        self._write("REPLACE INTO zones VALUES (NULL, ?, ?)", values.items())

    def after(self, number: int) -> list[tuple[int, WireName, bytes]]:
        """Return the next rows after the row *number*, as (number, apex, value)."""
        query = "SELECT * FROM zones WHERE number > ? ORDER BY number LIMIT ?"
        return self._read(query, number, ROWS_AT_ONCE)

    def rows(self) -> Iterator[tuple[int, WireName, bytes]]:
        """Yield all rows. A row that is written meanwhile comes again."""
        number = 0
        while rows := self.after(number):
            yield from rows
            number = rows[-1][0]

    def remove(self, apexes: Iterable[WireName], number_max: int = 2**62) -> None:
        """Remove the rows of *apexes*, unless they were written after the row *number_max*."""
        if rows := [(apex, number_max) for apex in apexes]:
            self._write("DELETE FROM zones WHERE apex = ? AND number <= ?", rows)

    def close(self) -> None:
        """Close the file. The next call opens it again."""
        if self._connection is not None:
            self._connection.close()
        self._connection = None

    def _read(self, query: str, *arguments: object) -> list[Any]:
        if self._connection is None and not self._path.exists():
            return []
        with self._transaction() as connection:
            return list(connection.execute(query, arguments))

    def _write(self, statement: str, rows: Iterable[tuple[object, ...]]) -> None:
        with self._transaction() as connection:
            connection.executemany(statement, rows)

    @contextmanager
    def _transaction(self) -> Iterator[Any]:
        if self._connection is not None and self._read_inodes() != self._inodes:
            self.close()
            self.was_replaced = True
        try:
            if self._connection is None:
                make_directory(self._path.parent)
                if not self._path.exists():  # Closing another descriptor would drop the locks.
                    self._path.touch(FILE_MODE)
                self._connection = sqlite3.connect(self._path, cached_statements=8)
                self._connection.executescript(_SETUP)
                self._inodes = self._read_inodes()
            with self._connection:
                yield self._connection
        except sqlite3.DatabaseError as error:
            self.close()
            self.was_replaced = True
            if not isinstance(error, sqlite3.OperationalError):
                for name in self._files:
                    Path(name).unlink(missing_ok=True)
            raise OSError(f"{self._path}: {error}") from error

    def _read_inodes(self) -> tuple[int, ...]:
        try:
            return tuple(os.stat(name).st_ino for name in self._files)
        except FileNotFoundError:
            return ()
