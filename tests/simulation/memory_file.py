"""The journal's write-ahead file in memory, with what a kill and a power loss leave of it."""

import errno
import os
from collections.abc import Callable
from pathlib import Path

import lmdb

SECTOR_OCTETS = 512


class File:
    """A process reads *octets*; only *durable* is sure to be on the disk."""

    def __init__(self, octets: bytes = b""):
        self.octets = self.durable = octets

    def lose(self, is_lost: Callable[[], bool]) -> int:
        """Take back the sectors that are not durable and that *is_lost* picks; return how many."""
        if self.octets is self.durable:
            return 0
        sectors, lost = [], 0
        for at in range(0, len(self.octets), SECTOR_OCTETS):
            new, old = (each[at : at + SECTOR_OCTETS] for each in (self.octets, self.durable))
            if new != old and is_lost():
                new, lost = old.ljust(len(new), b"\0"), lost + 1
            sectors.append(new)
        self.octets = self.durable = b"".join(sectors)
        return lost


class Handle:
    """An open *file* on *disk*; its methods stand for the functions of `os`."""

    def __init__(self, disk, path: Path, flags: int):
        self._disk, self._name, self._is_synced = disk, path.name, bool(flags & os.O_DSYNC)
        self._file: File = disk.file(path, bool(flags & os.O_CREAT))

    def pread(self, size_octets: int, offset: int) -> bytes:
        return self._file.octets[offset : offset + size_octets]

    def pwrite(self, octets: bytes, offset: int) -> int:
        file = self._file
        if self._is_synced:
            self._disk.flush()
        self._disk.point(f"before a write to {self._name}")
        try:
            self._disk.check_space()  # as on a file system that copies on write
        except lmdb.DiskError as error:
            raise OSError(errno.ENOSPC, str(error)) from None
        file.octets = file.octets[:offset] + octets + file.octets[offset + len(octets) :]
        self._disk.point(f"within a write to {self._name}")
        if self._is_synced:
            file.durable = file.octets
        self._disk.point(f"after a write to {self._name}")
        return len(octets)

    def fsync(self):
        self._disk.point(f"before a sync of {self._name}")
        self._file.durable = self._file.octets
