"""Tables on disk with a row for each secondary zone, which the processes of a node share.

They take the place of a copy of the list in each process. A reader finds the rows that have changed
by their numbers. Nothing waits for the disk, and a damaged file is deleted.
"""

import os
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final

from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.store.private_files import FILE_MODE, make_directory
from dns_node.wire.rrset import WireName

LISTED: Final = "listed"
"""Written by the node: a `ListedSecondaryZone`, or an empty value if the zone has left the list."""
NOTIFIED: Final = "notified"
"""Written by the exchange process: the sender of a NOTIFY whose zone has not been checked yet."""
STATES: Final = "states"
"""Written by the copying process: a `CopyState`."""
ROWS_AT_ONCE: Final = 400

_SETUP: Final = """PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; PRAGMA cache_size = -512;
    PRAGMA journal_size_limit = 1000000;"""
_ZONES: Final = """CREATE TABLE IF NOT EXISTS zones
    (number INTEGER PRIMARY KEY AUTOINCREMENT, apex UNIQUE, value)"""


class Database:
    """An SQLite file *name* with the tables in *schema*. It is created by the first write."""

    def __init__(self, data_directory: Path, name: str, schema: str):
        self._path, self._schema = data_directory / DIRECTORY / f"{name}.db", schema
        self._connection: Any = None
        self._inode = 0

    def run(self, statement: str, *arguments: object) -> list[Any]:
        """Return the rows of an SQL *statement*. Raises OSError, also once after the file was
        deleted, because whatever the caller remembers about its contents is then wrong."""
        inode = 0
        with suppress(FileNotFoundError):
            status = os.stat(self._path)
            inode = status.st_ino if status.st_size else 0  # An empty file is being created.
        if self._connection is not None and inode != self._inode:
            self.close()
            raise OSError(f"{self._path} was deleted")
        if not inode and not statement.startswith("REPLACE"):
            return []
        import sqlite3  # Most nodes have no secondary zones, and save its memory.

        try:
            if self._connection is None:
                make_directory(self._path.parent)
                if not inode:
                    self._path.touch(FILE_MODE)
                self._inode = os.stat(self._path).st_ino
                # Statements for many rows are large, so few are cached.
                self._connection = sqlite3.connect(
                    self._path, isolation_level=None, cached_statements=8
                )
                self._connection.executescript(_SETUP + self._schema)
            return list(self._connection.execute(statement, arguments))
        except sqlite3.DatabaseError as error:
            self.close()
            if not isinstance(error, sqlite3.OperationalError):
                self.delete()
            raise OSError(f"{self._path}: {error}") from error

    def replace(self, table: str, rows: Collection[tuple[object, ...]]) -> None:
        """Write *rows* to *table*. Many go into one statement, which is much faster."""
        left = iter(rows)
        while some := list(islice(left, ROWS_AT_ONCE)):
            values = ",".join([f"({marks(some[0])})"] * len(some))
            self.run(f"REPLACE INTO {table} VALUES {values}", *chain.from_iterable(some))

    def close(self) -> None:
        """Close the file. The next statement opens it again."""
        if self._connection is not None:
            self._connection.close()
        self._connection = None

    def delete(self) -> None:
        """Delete the file."""
        self.close()
        for suffix in ("-wal", "-shm", ""):
            Path(f"{self._path}{suffix}").unlink(missing_ok=True)


def marks(values: Collection[object]) -> str:
    """Return the SQL placeholders for *values*."""
    return ",".join("?" * len(values))


class ZoneTable(Database):
    """One value for each zone. Every write gives its row a higher number than all before."""

    def __init__(self, data_directory: Path, name: str):
        super().__init__(data_directory, name, _ZONES)

    def get(self, apexes: Collection[WireName]) -> dict[WireName, bytes]:
        """Return the values of those *apexes* that have one."""
        query = f"SELECT apex, value FROM zones WHERE apex IN ({marks(apexes)})"
        return {apex: value for apex, value in self.run(query, *apexes) if value}

    def put(self, values: Mapping[WireName, bytes]) -> None:
        """Write *values*."""
        self.replace("zones", [(None, *each) for each in values.items()])

    def after(self, number: int) -> list[tuple[int, WireName, bytes]]:
        """Return the next rows after the row *number*, as (number, apex, value)."""
        query = "SELECT * FROM zones WHERE number > ? ORDER BY number LIMIT ?"
        return self.run(query, number, ROWS_AT_ONCE)

    def rows(self) -> Iterator[tuple[int, WireName, bytes]]:
        """Yield all rows. A row that is written meanwhile comes again."""
        number = 0
        while rows := self.after(number):
            yield from rows
            number = rows[-1][0]

    def remove(self, apexes: Collection[WireName], number_max: int = 2**62) -> None:
        """Remove the rows of *apexes*, unless they were written after the row *number_max*."""
        if apexes:
            statement = f"DELETE FROM zones WHERE apex IN ({marks(apexes)}) AND number <= ?"
            self.run(statement, *apexes, number_max)
