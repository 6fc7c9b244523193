"""Read-only access to the store of a data directory, for workers, interfaces and zone transfers."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self

import lmdb

from dns_node.diagnostics.errors import StoreError
from dns_node.store import layout
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.lmdb_snapshot import LmdbSnapshot, Tables
from dns_node.store.rows import Meta
from dns_node.store.schema import check_schema
from dns_node.store.space import find_history_within
from dns_node.wire.rrset import WireName


class _Ended:
    """Replaces the transaction of a reader that another thread has ended; every read raises
    StoreError."""

    def __init__(self, transaction: Any):
        self.abort = transaction.abort

    def __getattr__(self, name: str) -> Any:
        raise StoreError("the store is being closed.")


class LmdbReader(LmdbSnapshot):
    """A snapshot of the store; `renew` moves it to the newest revision.

    Call `reset` when idle, because an open snapshot keeps old pages in use, and don't read again
    until `renew`. A new reader is ready for use. Only one thread may use it at a time. A ``with``
    block resets it at the end.
    """

    _meta: Meta | None = None

    def __init__(self, data_directory: Path | str, *, verifies: bool = True):
        """Open the current generation read-only; raises StoreError when there is none yet. If the
        reader *verifies*, reading a damaged row raises DamageError."""
        self._verifies = verifies
        self._data_directory = Path(data_directory)
        self._shared: Callable[[], Tables] | None = None
        self._transaction: Any = None
        self._generation = -1
        self.reopen()

    @classmethod
    def over(cls, current_tables: Callable[[], Tables], *, verifies: bool = True) -> Self:
        """Return a reader that shares an LMDB environment that is already open, for use in the
        writer's process. LMDB allows a process to open an environment only once.

        *current_tables* is called at each `renew` to get the open tables.
        """
        reader = cls.__new__(cls)
        reader._shared, reader._verifies = current_tables, verifies
        reader._transaction = None
        reader._tables = current_tables()
        reader.renew()
        return reader

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.reset()

    @property
    def path(self) -> Path:
        """The directory of the environment that is being read."""
        return self._tables.path

    def meta(self) -> Meta:
        """See `LmdbSnapshot.meta`. It is read once, because a snapshot never changes."""
        if self._meta is None:
            self._meta = super().meta()
        return self._meta

    def transaction_number(self) -> int:
        """Return the number of the LMDB transaction that this reader holds."""
        return int(self._transaction.id())

    def renew(self) -> None:
        """Move to the newest revision; raises StoreError.  This takes about a microsecond:
        LMDB keeps the reader's slot from the transaction that was reset."""
        LmdbReader.reset(self)
        if self._shared is not None:
            self._tables = self._shared()
        tables = self._tables
        try:
            if not tables.has_all_tables:
                tables.open_later_tables()  # The writer may have created them by now.
            begin = tables.map.read
            self._transaction = tables.begin_verified(begin) if self._verifies else begin()
        except BAD_PAGE as error:
            raise tables.damage.report(str(error)) from error
        except lmdb.Error as error:
            raise StoreError(f"cannot read the store {self._tables.path}: {error}.") from error

    def find_history_within(self, limits: tuple[int, int], rows_max: int) -> int:
        """Return the oldest revision to keep so that the history fits *limits* (octets, revisions),
        or 0 if it already fits. At most *rows_max* revisions are examined."""
        horizon, keys = self.meta().history_horizon, self.key_history()
        return find_history_within(self._tables, horizon, keys, limits, rows_max)

    def imported_files(self, start: bytes = b"") -> Iterator[tuple[bytes, layout.ImportedFile]]:
        """Yield the managed zone files of all nodes, each with its key in table `files`, from the
        key *start* on."""
        for key, value in self._from(self._tables.files, start):
            yield key, layout.parse_import(value)

    def has_zone(self, apex: WireName) -> bool:
        """Return whether there is a zone at exactly *apex*."""
        return self._get(layout.compose_zone_key(apex), self._tables.zones) is not None

    def gone_zones(self) -> set[WireName]:
        """Return the apexes of all zones that were deleted and have not been recreated."""
        apexes = (layout.parse_zone_key(key) for key, _ in self._from(self._tables.retired))
        return {apex for apex in apexes if not self.has_zone(apex)}

    def reset(self) -> None:
        """End the read transaction, so that LMDB can reuse the pages of its revision."""
        if self._transaction is not None:
            self._transaction.abort()
            self._transaction = self._meta = None

    def end(self) -> None:
        """Invalidate this reader from another thread: further reads raise StoreError."""
        if self._transaction is not None:
            self._transaction, self._meta = _Ended(self._transaction), None

    def reopen(self) -> bool:
        """Switch to the store generation that the file CURRENT names, which changes when a Raft
        snapshot is installed. Return whether the generation has changed.

        The reader is renewed in either case. Raises StoreError if there is no store; the previous
        generation then stays open and readable.
        """
        if self._shared is not None:
            self.renew()
            return False
        generation = current_generation(self._data_directory)
        if generation is None:
            raise StoreError(f"there is no store in {self._data_directory} yet.")
        if generation == self._generation:
            self.renew()
            return False
        tables = Tables(generation_path(self._data_directory, generation), may_write=False)
        check_schema(tables)
        if self._generation != -1:
            self.close()
        self._tables, self._generation = tables, generation
        self.renew()
        return True

    def close(self) -> None:
        """Close the store. If the reader was created by `over`, the environment that it shares
        stays open."""
        self.reset()
        if self._shared is None:
            self._tables.close()


@contextmanager
def open_copy(directory: Path) -> Iterator[LmdbReader]:
    """Yield a reader for the store that `StoreWriter.copy` wrote into *directory*; raises
    StoreError when there is none."""
    tables = Tables(directory, may_write=False)
    reader = LmdbReader.over(lambda: tables)
    try:
        yield reader
    finally:
        reader.reset()
        tables.close()


def describe_copy(directory: Path) -> tuple[int, int, str]:
    """Return (applied index, applied term, cluster uuid) of the store that `StoreWriter.copy` wrote
    into *directory*; raises StoreError when there is none."""
    with open_copy(directory) as reader:
        return (*reader.applied(), reader.cluster_uuid())
