"""The journal's write-ahead file, in which one system call makes a record durable.

The file has a fixed size, so a write needs no flush of file system metadata. Its first block holds
a random mark. Records follow, each starting in a new block, so a torn write can't damage an earlier
record. A record consists of a CRC-32 of the remaining fields, the mark, a sequence number, the size
of the payload, and the payload. Once the records are stored elsewhere, the next pass over the file
(a *lap*) overwrites them.

The mark never leaves the machine, so leftover payload from an earlier lap can't be mistaken for a
record.
"""

import errno
import os
import struct
import weakref
import zlib
from pathlib import Path

from dns_node.store.private_files import FILE_MODE

FILE_NAME = "write-ahead"
BLOCK_OCTETS = 4096
FILE_OCTETS = 256 * BLOCK_OCTETS
MARK_OCTETS = 16

_FLAGS = os.O_RDWR | os.O_DSYNC | os.O_NOFOLLOW | os.O_CLOEXEC
_checksum = struct.Struct(">I")
_head = struct.Struct(f">{MARK_OCTETS}sQI")


class DamageError(Exception):
    """The file has lost records that were durable."""


def parse_records(octets: bytes, mark: bytes, reached: int) -> list[bytes]:
    """Return the payloads of the records with sequence numbers above *reached*, from the file
    contents *octets*.

    A corrupt last record is ignored as an incomplete write. Raises DamageError if the file is
    truncated or does not start with *mark*, or if there is a gap in the sequence numbers.
    """
    if len(octets) < FILE_OCTETS:
        raise DamageError("is truncated")
    if not octets.startswith(mark):
        raise DamageError("belongs to another journal")
    payloads: list[bytes] = []
    for offset in range(BLOCK_OCTETS, FILE_OCTETS, BLOCK_OCTETS):
        start = offset + _checksum.size
        its_mark, sequence, size_octets = _head.unpack_from(octets, start)
        if its_mark != mark or sequence <= reached:
            continue
        record = octets[start : start + _head.size + size_octets]
        if _checksum.unpack_from(octets, offset)[0] != zlib.crc32(record):
            continue
        expected = reached + len(payloads) + 1
        if sequence != expected:
            raise DamageError(f"has record {sequence}, but not record {expected}")
        payloads.append(record[_head.size :])
    return payloads


class WriteAhead:
    """The write-ahead file in *directory*, opened by `create` or `read`. `append` accepts no record
    until `rewind` is called. Every method raises OSError when the disk fails."""

    def __init__(self, directory: Path):
        self._path = directory / FILE_NAME
        self._handle = -1
        self._offset = FILE_OCTETS
        self._close: weakref.finalize[[int], WriteAhead] | None = None
        self.mark = b""
        self._sequence = 0

    def create(self) -> None:
        """Create an empty file with a new random marker. The caller must sync the directory."""
        self._open(os.O_CREAT)
        mark = os.urandom(MARK_OCTETS)
        # Real zeros: the first write into a hole or a reserved extent would have to flush metadata.
        self._write(mark.ljust(FILE_OCTETS, b"\0"), 0)
        self._drop_cache()
        self.mark = mark

    def read(self, mark: bytes, reached: int) -> list[bytes]:
        """Open and flush the file, and return the payloads of the records after sequence number
        *reached* (`parse_records`). Raises DamageError."""
        try:
            self._open(0)
        except FileNotFoundError:
            raise DamageError("is missing") from None
        # A killed process may have written a record without flushing it.  And after a failed flush,
        # the cache may show a record that the disk does not have.
        os.fsync(self._handle)
        self._drop_cache()
        payloads = parse_records(os.pread(self._handle, FILE_OCTETS, 0), mark, reached)
        self._drop_cache()
        self.mark, self._sequence = mark, reached + len(payloads)
        return payloads

    def append(self, payload: bytes) -> bool:
        """Write a record durably; return False, and write nothing, when there is no room."""
        record = _head.pack(self.mark, self._sequence + 1, len(payload)) + payload
        record = _checksum.pack(zlib.crc32(record)) + record
        record += bytes(-len(record) % BLOCK_OCTETS)
        offset = self._offset
        if offset + len(record) > FILE_OCTETS:
            return False
        self._offset = FILE_OCTETS  # Nothing may follow a write that failed.
        self._write(record, offset)
        self._offset = offset + len(record)
        self._sequence += 1
        return True

    def end_lap(self) -> int:
        """End the current pass over the file: accept no more records, and return the last sequence
        number of the pass. One extra number is consumed, so that the number of a torn record is
        never reused."""
        self._offset = FILE_OCTETS
        self._sequence += 1
        return self._sequence

    def rewind(self) -> None:
        """Resume writing at the start of the file. The existing records, and the sequence number
        returned by `end_lap`, must already be durable elsewhere."""
        self._offset = BLOCK_OCTETS

    def close(self) -> None:
        """Close the file, if it is open."""
        self._offset, self._handle = FILE_OCTETS, -1
        if self._close is not None:
            self._close()

    def _open(self, flags: int) -> None:
        self.close()
        self._handle = os.open(self._path, _FLAGS | flags, FILE_MODE)
        self._close = weakref.finalize(self, os.close, self._handle)

    def _write(self, octets: bytes, offset: int) -> None:
        if os.pwrite(self._handle, octets, offset) < len(octets):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def _drop_cache(self) -> None:
        # Linux caches large reads and writes in large pages, which some file systems write whole.
        os.posix_fadvise(self._handle, 0, 0, os.POSIX_FADV_DONTNEED)
