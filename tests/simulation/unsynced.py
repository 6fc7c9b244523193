"""The syncs switched off, one at a time; and what a rule that is switched off is."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from unittest.mock import patch

from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.journal_disk import JournalDisk
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.store import generation
from dns_node.store.reader import describe_copy
from dns_node.store.writer import StoreWriter
from tests.simulation import disk, memory_file, memory_lmdb


@dataclass(frozen=True)
class Mutation:
    """One rule and how it is switched off; *unit_test* covers it where no run can."""

    name: str
    rule: str
    switch: Callable[[], object]
    unit_test: str = ""


def method(owner, name: str, replacement):
    return lambda: patch.object(owner, name, replacement)


@contextmanager
def _opened(**flags) -> Iterator[None]:
    real = memory_lmdb.module

    def module(find_disk):
        made = real(find_disk)
        open_ = made.open

        def changed(path, **keywords):
            is_journal = str(path).endswith("journal")
            return open_(path, **{**keywords, **(flags if is_journal else {})})

        made.open = changed
        return made

    with patch.object(memory_lmdb, "module", module):
        yield


def _no_sync(self):
    pass


_install = StoreMachine.install


def _drop_overtaken(self, copy, is_forked=False):
    swap = _install(self, copy, is_forked)

    def unsynced():
        is_overtaken = describe_copy(copy)[0] <= self._index and not is_forked
        return (self._index, self._term) if is_overtaken else swap()

    return unsynced


def _skipping(owner, function: str, sync: str, number: int):
    """Skip the call of that *number* (from 0) to *sync*, of those that *function* makes."""

    @contextmanager
    def switch() -> Iterator[None]:
        of, name = _SYNCS[sync]
        real, really_sync = getattr(owner, function), getattr(of, name)

        def without(*arguments, **keywords):
            calls = iter(range(1 << 30))

            def counted(*about):
                return None if next(calls) == number else really_sync(*about)

            with patch.object(of, name, counted):
                return real(*arguments, **keywords)

        with patch.object(owner, function, without):
            yield

    return switch


_SYNCS = {
    "environment": (memory_lmdb.Environment, "sync"),
    "write-ahead": (memory_file.Handle, "fsync"),
    "store": (StoreWriter, "sync"),
    "file": (disk.Disk, "sync_file"),
    "directory": (disk.Disk, "sync_directory"),
}


SYNCS = (
    Mutation("journal sync", "the journal is synced with each commit",
             lambda: _opened(sync=False)),
    Mutation("journal metasync", "the journal's meta page is synced too",
             lambda: _opened(metasync=False)),
    Mutation("write-ahead sync", "the write-ahead file is synced with each record",
             method(write_ahead, "_FLAGS", os.O_RDWR)),
    Mutation("write-ahead at start", "records found in the write-ahead file at start are synced",
             _skipping(JournalDisk, "__init__", "write-ahead", 0)),
    Mutation("store sync", "the store is synced before the log is shortened",
             method(StoreMachine, "sync", _no_sync)),
    Mutation("overtaking", "entries that overtook a snapshot are synced when it is dropped",
             method(StoreMachine, "install", _drop_overtaken)),
    Mutation("journal at start", "entries found in the journal at start are synced",
             _skipping(JournalDisk, "__init__", "environment", 0)),
    Mutation("journal in its directory", "the directory of a new journal is synced",
             _skipping(JournalDisk, "write", "directory", 0)),
    Mutation("directory of the journal", "the directory of journal and store is synced",
             _skipping(JournalDisk, "__init__", "directory", 0)),
    Mutation("new store", "a new store is whole before it is current",
             _skipping(StoreWriter, "_create", "environment", 0)),
    Mutation("store at start", "changes found in the store at start are synced",
             _skipping(StoreWriter, "__init__", "store", 0)),
    Mutation("store in its directory", "the directory of a new store is synced",
             _skipping(generation, "sync_current", "directory", 0)),
    Mutation("current at start", "the generation found at start is synced",
             _skipping(generation, "sync_current", "directory", 1)),
    Mutation("snapshot", "a snapshot's file is synced before it becomes a generation",
             _skipping(generation, "adopt", "file", 0)),
    Mutation("snapshot in its directory", "the directory of a snapshot is synced too",
             _skipping(generation, "adopt", "directory", 0)),
    Mutation("generation", "a new generation is in its directory before it is current",
             _skipping(generation, "adopt", "directory", 1)),
    Mutation("CURRENT", "the file CURRENT is synced before it replaces the old one",
             _skipping(generation, "point_at", "file", 0)),
)  # fmt: skip
