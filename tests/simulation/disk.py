"""A machine's disk: environments in memory, directory entries, and what a power loss takes."""

import os
import random
import shutil
from collections.abc import Callable
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import lmdb

from dns_node.cluster.replication import journal_disk, journal_repair, write_ahead
from dns_node.store import damaged_files, generation, private_files
from dns_node.store import lmdb_snapshot as lmdb_view
from tests.simulation import memory_lmdb
from tests.simulation.disk_thread import kill_paused_jobs, wait_for_flush
from tests.simulation.memory_file import File, Handle
from tests.simulation.memory_lmdb import Content, Crashed

WRITE_AHEAD_OCTETS = 9 * write_ahead.BLOCK_OCTETS
"""So small that it is often full."""


@dataclass(frozen=True, eq=False)
class Entry:
    """A change of *directory* that a power loss may take back, until the directory is synced."""

    directory: Path
    name: str
    undo: Callable[[], None]


@dataclass(frozen=True)
class SavedDisk:
    """An earlier state of a disk: its files, and its environments by name."""

    files: dict[Path, bytes]
    contents: dict[str, Content]
    written_ahead: dict[Path, bytes]


class Disk:
    """Everything below *directory*.  `point` is called before and after every step that changes
    what is durable: a crash can be placed there."""

    def __init__(self, directory: Path, rng: random.Random):
        self.directory, self._rng = directory, rng
        directory.mkdir(parents=True, exist_ok=True)
        self._contents: dict[str, Content] = {}
        self.files: dict[Path, File] = {}
        """The write-ahead files, which are never renamed."""
        self._number = 0
        self._entries: list[Entry] = []
        self._unwritten: set[str] = set()
        """Contents of which a power loss leaves nothing, until their file is synced."""
        self._empty: set[Path] = set()
        """Files of which a power loss leaves nothing, until they are synced."""
        self._synced: set[Path] = set()
        self.is_full = False
        self.full_in: int | None = None
        """How many writes from now the disk is full."""
        self.loses: Callable[[str], bool] | None = None
        """What a power loss takes of what it may take: by the name of a file or directory, or
        ``transactions``; None: chance decides."""
        self.crash_in: int | None = None
        """At how many points from now the machine dies."""
        self.on_point: Callable[[str], None] = lambda step: None
        self.crashed_at = ""

    def point(self, step: str):
        self.on_point(step)
        if self.crash_in is not None:
            self.crash_in -= 1
            if self.crash_in < 0:
                self.crash_in, self.crashed_at = None, step
                raise Crashed(step)

    def flush(self):
        wait_for_flush()

    def check_space(self):
        if self.full_in is not None:
            self.full_in -= 1
            if self.full_in < 0:
                self.full_in, self.is_full = None, True
        if self.is_full:
            raise lmdb.DiskError("No space left on device")

    def content(self, path: Path, create: bool) -> Content:
        """Return the content of the environment in *path*."""
        file = path / "data.mdb"
        if not file.exists():
            if not create:
                raise lmdb.Error(f"{path}: No such file or directory")
            path.mkdir(parents=True, exist_ok=True)
            within = path.relative_to(self.directory).parts
            for depth in range(1, len(within) + 1):
                made = self.directory.joinpath(*within[:depth])
                self._note(made, lambda made=made: shutil.rmtree(made, ignore_errors=True))
            self.add(path, Content())
        return self._contents[file.read_text()]

    def file(self, path: Path, create: bool) -> File:
        """Return the write-ahead file at *path*."""
        if path not in self.files:
            if not create:
                raise FileNotFoundError(path)
            self.files[path] = File()
            self._note(path, lambda: self.files.pop(path))
        return self.files[path]

    def add(self, path: Path, content: Content):
        """Put a new environment into the directory *path*."""
        self._number += 1
        name = f"environment {self._number}"
        (path / "data.mdb").write_text(name)
        self._contents[name] = content
        self._note(path / "data.mdb", lambda: self._remove(name))

    def take(self, content: Content, name: str) -> Path:
        """Put *content*, received from elsewhere, into a new directory and return that."""
        path = self.directory / name
        shutil.rmtree(path, ignore_errors=True)
        path.mkdir(parents=True)
        self.add(path, content)
        self._unwritten.add(f"environment {self._number}")
        return path

    def _note(self, path: Path, undo: Callable[[], None]):
        self._entries.append(Entry(path.parent, path.name, undo))

    def _remove(self, name: str):
        """Remove the environment *name*, wherever it was renamed to."""
        for file in self.directory.rglob("data.mdb"):
            if file.read_text() == name:
                file.unlink()

    def lose_power(self):
        """Take back what is not durable: of each environment some of the last transactions, of
        the directories any entries, of unsynced files what is in them; return how many."""
        lost = 0
        for name, content in self._contents.items():
            number = len(content.undurable)
            if self.loses is None:
                number = self._rng.randint(0, number)
            elif not self.loses("transactions"):
                number = 0
            lost += number
            content.lose(number)
            content.undurable.clear()
            if name in self._unwritten and self._is_lost("data.mdb"):
                content.tables.clear()
                lost += 1
        for path, file in self.files.items():
            lost += file.lose(partial(self._is_lost, path.name))
        for path in self._empty:
            if path.exists() and self._is_lost(path.name):
                path.write_bytes(b"")
                lost += 1
        self._unwritten.clear()
        self._empty.clear()
        kept = set()
        for entry in reversed(self._entries):
            # What came later of the same name is there, so what came before it doesn't matter.
            if (entry.directory, entry.name) in kept or not self._is_lost(entry.name):
                kept.add((entry.directory, entry.name))
                continue
            entry.undo()
            lost += 1
        self._entries.clear()
        return lost

    def _is_lost(self, name: str) -> bool:
        return self._rng.random() < 0.5 if self.loses is None else self.loses(name)

    def save(self) -> SavedDisk:
        """Return all that is on the disk now, as a snapshot of a virtual machine has it."""
        files = {
            path.relative_to(self.directory): path.read_bytes()
            for path in self.directory.rglob("*")
            if path.is_file()
        }
        contents = {name: each.copy() for name, each in self._contents.items()}
        return SavedDisk(files, contents, {path: each.octets for path, each in self.files.items()})

    def go_back(self, saved: SavedDisk):
        """Replace everything by what *saved* has."""
        self.wipe()
        for path, octets in saved.files.items():
            (self.directory / path).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / path).write_bytes(octets)
        self._contents = {name: each.copy() for name, each in saved.contents.items()}
        self.files = {path: File(octets) for path, octets in saved.written_ahead.items()}

    def wipe(self):
        """Replace the disk by an empty one."""
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(parents=True)
        self._contents.clear()
        self.files.clear()
        self._entries.clear()
        self._unwritten.clear()
        self._empty.clear()
        self.free()
        self.crash_in = None

    def free(self):
        """Give the disk space again."""
        self.is_full, self.full_in = False, None

    # What stands for the module `os` in the store's generations

    def rename(self, source: Path, target: Path):
        self.point(f"before the rename of {source.name}")
        os.rename(source, target)

        def back():
            if target.exists():
                os.rename(target, source)

        self._note(target, back)
        self.point(f"after the rename of {source.name}")

    def replace(self, source: Path, target: Path):
        self.point(f"before the replacement of {target.name}")
        old = target.read_bytes() if target.exists() else None
        os.replace(source, target)
        if source not in self._synced:
            self._empty.add(target)
        self._synced.discard(source)

        def back():
            if target.exists():
                target.unlink() if old is None else target.write_bytes(old)

        self._note(target, back)
        self.point(f"after the replacement of {target.name}")

    def sync_file(self, path: Path):
        self.flush()
        self.point(f"before the sync of {path.name}")
        self._synced.add(path)
        self._empty.discard(path)
        self._unwritten.discard(path.read_text())

    def sync_directory(self, path: Path):
        self.flush()
        self.point("before the sync of a directory")
        self._entries = [entry for entry in self._entries if entry.directory != path]


_disks: dict[Path, Disk] = {}


def find_disk(path) -> Disk:
    path = Path(path)
    for directory in (path, *path.parents):
        if directory in _disks:
            return _disks[directory]
    raise KeyError(path)


def _sync_directory(directory):
    find_disk(directory).sync_directory(Path(directory))


def _sync_file(handle: int):
    path = Path(os.readlink(f"/proc/self/fd/{handle}"))
    find_disk(path).sync_file(path)


def _replace_environment(source: Path, target: Path):
    disk = find_disk(target)
    disk.sync_file(source)  # The file only names the content, which has syncs of its own.
    disk.replace(source, target)


class _Os(SimpleNamespace):
    def __getattr__(self, name):
        return getattr(os, name)


@contextmanager
def simulated_disks():
    """Within it the product's journal and store lie on the disks that `mount` made."""
    module = memory_lmdb.module(find_disk)
    own_os = _Os(
        rename=lambda source, target: find_disk(target).rename(source, target),
        replace=lambda source, target: find_disk(target).replace(source, target),
        fsync=_sync_file,
    )
    ahead_os = _Os(
        open=lambda path, flags, mode: Handle(find_disk(path), path, flags),
        pread=Handle.pread,
        pwrite=Handle.pwrite,
        fsync=lambda handle: handle.fsync(),
        posix_fadvise=lambda *_: None,
        close=lambda handle: None,
    )
    with ExitStack() as stack:
        for owner, name, double in (
            (journal_disk, "lmdb", module),
            (write_ahead, "os", ahead_os),
            (write_ahead, "FILE_OCTETS", WRITE_AHEAD_OCTETS),
            (lmdb_view, "lmdb", module),
            (generation, "os", own_os),
            (private_files, "os", own_os),
            (generation, "sync_directory", _sync_directory),
            (private_files, "sync_directory", _sync_directory),
            (journal_disk, "sync_directory", _sync_directory),
            (journal_repair, "os", _Os(replace=_replace_environment)),
            (journal_repair, "sync_directory", _sync_directory),
            (damaged_files, "sync_directory", _sync_directory),
            (journal_disk, "is_cut", lambda environment, file: False),
            (lmdb_view, "is_cut", lambda environment, file: False),
        ):
            stack.enter_context(patch.object(owner, name, double))
        try:
            yield
        finally:
            kill_paused_jobs()
            _disks.clear()


def mount(directory: Path, rng: random.Random) -> Disk:
    """Return a new disk at *directory*."""
    _disks[directory] = Disk(directory, rng)
    return _disks[directory]


def everything(name: str) -> bool:
    """The worst power loss."""
    return True
