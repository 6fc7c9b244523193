"""A persistent cache of the results of reading zone files, so that only changed files are read
again after a restart."""

import os
import threading
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import batched, filterfalse
from pathlib import Path
from typing import BinaryIO, Final

import msgspec

from dns_node import __version__
from dns_node.diagnostics.errors import Problem
from dns_node.store.private_files import new_file
from dns_node.wire.rrset import WireName

FILE_NAME: Final = "zone-files-read"
_HEAD_OCTETS: Final = 8
"""A block begins with its size and its CRC-32, of four octets each."""
_BLOCK_READINGS: Final = 500
"""Number of cache entries per block of the file. Encoding a block takes under a millisecond."""
_WASTE_MAX: Final = 1000
"""The cache file is compacted when its outdated entries outnumber the current ones by this many."""

Stamp = tuple[str | None, int, int, int, int] | None
"""A file's `origins_text`, inode, size, mtime and ctime, or None if these might not reveal a
change."""


def origins_text(origins: tuple[str | None, ...]) -> str | None:
    """Return the configured *origins* of a file as one value."""
    return origins[0] if len(origins) == 1 else repr(origins)


class FileReading(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The result of reading a file: the digest of each zone, and the warnings. *cause* is a hash of
    the inputs (origin and text). The file is unchanged as long as its *stamp* is the same.
    *was_shared* stays true once the file has been listed for several zones."""

    stamp: Stamp
    cause: bytes
    zones: tuple[tuple[WireName, bytes], ...]
    warnings: tuple[Problem, ...]
    was_shared: bool = False


_Block = tuple[str, tuple[tuple[str, msgspec.Raw], ...]]
"""The release that wrote the block, and the encoded readings by path."""
_block_decoder = msgspec.msgpack.Decoder(_Block)
_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(FileReading)


class FileReadings:
    """The latest `FileReading` of each path, persisted in *file* if one is given. Thread-safe.

    Readings are kept encoded in memory, at a quarter of the size, because there may be half a
    million of them.
    """

    def __init__(self, file: Path | None = None):
        self._file = file
        self._known: dict[str, bytes] = {}
        self._fresh: dict[str, bytes] = {}
        self._written = 0
        self._is_read = file is None
        self._lock = threading.Lock()

    def get(self, path: str) -> FileReading | None:
        """Return the cached result of parsing the zone file at *path*, or None."""
        if not self._is_read:
            self._read()
        octets = self._known.get(path)
        return None if octets is None else _decoder.decode(octets)

    def is_of(self, path: str, stamp: Stamp) -> bool:
        """Return whether the cache has an entry for *path* with the same file metadata
        (*stamp*)."""
        if not self._is_read:
            self._read()
        octets = self._known.get(path)
        # The stamp is the first field: the others need not be decoded.
        return octets is not None and octets.startswith(_encoder.encode(stamp), 1)

    def was_shared(self, path: str) -> bool:
        """Return whether the file at *path* is known to have been listed for several zones."""
        reading = self.get(path)
        return reading is not None and reading.was_shared

    def put(self, path: str, reading: FileReading) -> None:
        """Cache the result of parsing the zone file at *path*."""
        self._known[path] = self._fresh[path] = _encoder.encode(reading)

    def save(self, is_kept: Callable[[str], bool] | None = None) -> None:
        """Write new cache entries to disk, after dropping the paths that *is_kept* rejects."""
        if self._file is None:
            return
        with self._lock:
            if is_kept is not None:
                for path in list(filterfalse(is_kept, self._known)):
                    del self._known[path]
            fresh, self._fresh = self._fresh, {}
            is_wasteful = self._written + len(fresh) > 2 * len(self._known) + _WASTE_MAX
            with suppress(OSError):  # Then all files are read again after a restart.
                if is_wasteful:
                    self._written = 0
                    self._append(dict(self._known), is_new=True)
                elif fresh:
                    self._append(fresh, is_new=False)

    def _append(self, readings: dict[str, bytes], *, is_new: bool) -> None:
        assert self._file is not None
        if is_new or not self._file.exists():
            new_file(self._file).close()
        with self._file.open("ab") as file:
            items = ((path, msgspec.Raw(octets)) for path, octets in readings.items())
            for some in batched(items, _BLOCK_READINGS):
                octets = _encoder.encode((__version__, some))
                head = len(octets).to_bytes(4) + zlib.crc32(octets).to_bytes(4)
                file.write(head + octets)
        self._written += len(readings)

    def _read(self) -> None:
        with self._lock:
            if self._is_read or self._file is None:
                return
            known: dict[str, bytes] = {}
            with suppress(OSError), self._file.open("rb") as file:
                for some in _blocks(file):
                    known.update((path, bytes(octets)) for path, octets in some)
                    self._written += len(some)
            self._known = known | self._known
            self._is_read = True


def _blocks(file: BinaryIO) -> Iterator[tuple[tuple[str, msgspec.Raw], ...]]:
    """Yield the cache entries in *file* block by block, stopping at the first damaged block."""
    left = os.fstat(file.fileno()).st_size
    while left >= _HEAD_OCTETS:
        head = file.read(_HEAD_OCTETS)
        size, crc = int.from_bytes(head[:4]), int.from_bytes(head[4:])
        left -= _HEAD_OCTETS + size
        block = file.read(size) if left >= 0 else b""
        if len(block) != size or zlib.crc32(block) != crc:
            return
        with suppress(msgspec.MsgspecError):
            release, some = _block_decoder.decode(block)
            if release == __version__:  # Another release may parse files differently.
                yield some
