"""The single writer of a node's store."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import lmdb
from msgspec.structs import replace

from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.store import generation, layout, retention
from dns_node.store.audit_process import copy_store
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.garbage import delete_garbage
from dns_node.store.growing_map import active_readers
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.private_files import make_directory, new_file
from dns_node.store.reader import LmdbReader
from dns_node.store.schema import check_schema
from dns_node.store.space import check_room, measure_octets
from dns_node.store.transaction import WriteTransaction
from dns_node.store.write_buffer import WriteBuffer, failure
from dns_node.store.zone_totals import KEY as TOTALS
from dns_node.store.zone_totals import ZoneTotals, compose_totals
from dns_node.system.world import World

FIRST_ZONE_ID = 1
"""Zone id 0 means: no zone."""
UNLIMITED: Final = (1 << 62, 1 << 62)
RETURN_S: Final = 2.0
"""Time that `close` waits for another thread to return a reader from `lend`."""


class StoreWriter:
    """Opens the current generation of the store, or creates the first one.

    One thread calls `begin`, and must commit or abort before the next call; another thread may call
    and use `reader`.  Raises StoreError with a hint when the directory can't be used.
    """

    def __init__(self, data_directory: Path | str):
        self._data_directory = Path(data_directory)
        self._is_writing = False
        self.flushes = 0
        """The number of finished steps that may have waited for the disk."""
        self._old: list[Tables] = []
        self._lending = threading.Lock()
        self._lent: dict[LmdbReader, threading.Event] = {}
        """The readers from `lend`, each with the event that it was returned."""
        self._is_closed = False
        self.key_history_max = UNLIMITED
        """The limit (octets, rows) for history rows that change only the key-value store."""
        retention.repair_pointer(self._data_directory)
        current = generation.current_generation(self._data_directory)
        if current is None:
            current = self._create()
        path = generation.generation_path(self._data_directory, current)
        if not (path / "data.mdb").exists() or not (path / "data.mdb").stat().st_size:
            raise DamageError(f"CURRENT names generation {current}, but {path} holds no store")
        self._tables = Tables(path, may_write=True)
        self._buffer = WriteBuffer(self._tables)
        check_schema(self._tables)
        # Data from a process that was killed may not be on disk yet.  It counts as durable from now
        # on, and the log is shortened accordingly.
        generation.sync_current(self._data_directory, current)
        self.sync()

    def resume(self) -> bool:
        """Prepare to write again after a failure, discarding cached rows; readers are not
        disturbed. Return False if the store has to be closed and opened again. Raises
        StoreError."""
        assert not self._is_writing
        current = generation.current_generation(self._data_directory)
        if (
            current is None
            or generation.generation_path(self._data_directory, current) != self.path
        ):
            return False  # `install` has failed half way.
        try:
            # LMDB refuses all transactions after it has failed to write a meta page.
            self._tables.map.read().abort()
        except lmdb.Error:
            return False
        self._buffer = WriteBuffer(self._tables)
        self.sync()
        return True

    def _create(self) -> int:
        path = generation.generation_path(self._data_directory, 1)
        try:
            make_directory(path)
        except OSError as error:
            raise StoreError(f"cannot create {path}: {error.strerror}.") from error
        tables = Tables(path, may_write=True)
        try:
            with tables.map.write() as transaction:
                state = layout.compose_state(0, 0, 0, FIRST_ZONE_ID, 0, 0, bytes(32))
                transaction.put(b"state", state, overwrite=False, db=tables.meta)
                transaction.put(TOTALS, compose_totals(ZoneTotals()), db=tables.meta)
            tables.environment.sync(True)
        except lmdb.Error as error:
            raise failure(tables, error) from error
        finally:
            tables.close()
        generation.point_at(self._data_directory, 1)
        return 1

    @property
    def path(self) -> Path:
        """The directory of the environment that is being written."""
        return self._tables.path

    @property
    def tables(self) -> Tables:
        """The tables of the current generation."""
        return self._tables

    @property
    def version(self) -> object:
        """An object that is replaced whenever the contents of the store may have changed."""
        return self._buffer.version

    def begin(self) -> WriteTransaction:
        """Return a write transaction; raises StoreError when LMDB fails."""
        assert not self._is_writing, "one transaction at a time"
        transaction = WriteTransaction(self._buffer, self._ended)
        self._is_writing = True
        return transaction

    def _ended(self) -> None:
        self.flushes += 1
        self._is_writing = False

    def _count_flush(self) -> None:
        self.flushes += 1

    def reader(self, kind: type[LmdbReader] = LmdbReader) -> LmdbReader:
        """Return a reader for this process (LMDB may be opened only once per process).  After
        `install`, its next `renew` switches to the new store."""
        return kind.over(lambda: self._tables)

    @contextmanager
    def lend(self, world: World, kind: type[LmdbReader] = LmdbReader) -> Iterator[LmdbReader]:
        """Yield a reader for long work in another thread.  Once the store is being closed, reading
        raises StoreError."""
        with self._lending:
            if self._is_closed:
                raise StoreError("the store is closed.")
            reader = self.reader(kind)
            returned = self._lent[reader] = world.new_event()
        try:
            yield reader
        finally:
            reader.reset()
            with self._lending:
                del self._lent[reader]
            returned.set()

    def sync(self) -> None:
        """Make every commit durable, including LMDB's meta pages; raises StoreError.  Only after
        this may applied entries count as durably applied."""
        try:
            self._tables.environment.sync(True)
            self.flushes += 1
        except lmdb.Error as error:
            raise failure(self._tables, error) from error

    def readers(self) -> tuple[int, set[tuple[int, int]]]:
        """Return the newest LMDB transaction id, and (process id, transaction id) of every active
        reader.  Raises StoreError."""
        with self._reading() as environment:
            found = active_readers(environment)
            return self._tables.map.newest_id(), found

    def free_dead_readers(self) -> int:
        """Free the slots of readers whose process has died, which would keep old pages in use.
        Return how many there were.  Raises StoreError."""
        with self._reading() as environment:
            return int(environment.reader_check())

    @contextmanager
    def _reading(self) -> Iterator[Any]:
        try:
            yield self._tables.environment
        except lmdb.Error as error:
            raise StoreError(f"cannot read the store {self.path}: {error}.") from error

    def reusable_octets(self) -> int:
        """Return the total size of the free pages in the store's file. Raises StoreError."""
        return measure_octets(self._tables)[1]

    @property
    def has_garbage(self) -> bool:
        """Whether `collect_garbage` may find rows to delete."""
        known = self._buffer.summary
        return not (known and known.is_swept and known.key_history.is_within(self.key_history_max))

    def collect_garbage(self, max_rows: int) -> int:
        """Delete up to about *max_rows* garbage rows in a separate transaction; return how many, 0
        when nothing is left. Raises StoreError."""
        limits, buffer = self.key_history_max, self._buffer
        if not self.has_garbage:
            return 0
        transaction = self.begin()
        try:
            done = delete_garbage(transaction, max_rows, limits)
            if done:
                transaction.commit()
            elif buffer.summary is not None:
                buffer.summary = replace(buffer.summary, is_swept=True)
            return done
        finally:
            transaction.abort()

    def copy(self, world: World, target: Path, reserve_octets: int = 0) -> None:
        """Copy the environment into the empty directory *target*, without stopping other threads.
        Raises OSError, and the errors of `copy_store`."""
        tables = self._tables
        if tables.damage.first:
            raise DamageError(tables.damage.first)
        check_room(self._data_directory, measure_octets(tables)[0], reserve_octets)
        with new_file(target / FILE_NAME) as file:
            copy_store(world, tables.path, file, reserve_octets, tables.damage)

    def install(self, copy: Path | str) -> None:
        """Make the environment in the directory *copy* the store, durably, as a new generation.

        Readers in other processes switch with `LmdbReader.reopen`; the old generation stays
        readable until `remove_old_generations`.  After a StoreError, the old one is still current.
        """
        assert not self._is_writing, "commit or abort before the switch"
        candidate = Tables(Path(copy), may_write=False)
        check_schema(candidate)
        candidate.close()
        if self._tables.damage.first:
            retention.keep_damaged(self._data_directory)
            self.flushes += 1
        fresh = generation.adopt(self._data_directory, Path(copy), self._count_flush)
        old = self._tables
        self._tables = Tables(
            generation.generation_path(self._data_directory, fresh), may_write=True
        )
        self._buffer = WriteBuffer(self._tables)
        self._old.append(old)

    def remove_old_generations(self) -> None:
        """Delete all generations but the current one.  Call it when no process is about to open or
        install one. One that this process still reads is closed when its last reader is dropped."""
        for tables in self._old:
            if all(pid != os.getpid() for pid, _ in active_readers(tables.environment)):
                tables.close()
        self._old.clear()
        if not self._tables.damage.first:
            retention.retire_others(self._data_directory, self.reader())

    def close(self) -> None:
        """Close the store."""
        assert not self._is_writing
        with self._lending:
            self._is_closed, awaited = True, list(self._lent.values())
            for reader in self._lent:
                reader.end()
        # Closing the environment while another thread reads it would crash the process.
        for returned in awaited:
            if not returned.wait(RETURN_S):
                break
        for tables in [*self._old, self._tables]:
            tables.close()
