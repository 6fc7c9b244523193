"""The journal's write-ahead file, in which one system call makes a record durable.

The file has a fixed size, so a write needs no flush of file system metadata. Its first block holds
a random mark. Records follow, each starting in a new block, so a torn write can't damage an earlier
record. A record consists of a CRC-32 of the remaining fields, the mark, a sequence number, the size
of the payload, and the payload. Once the records are stored elsewhere, the next pass over the file
(a *lap*) overwrites them.

The mark never leaves the machine, so leftover payload from an earlier lap can't be mistaken for a
record.

A *trailer* follows the last record. It is written once that record is durable, so it tells a
damaged record from a torn one. It has the layout and the number of the record, but the mark is
reversed. It is not flushed, and the next record overwrites it.
"""

import errno
import os
import struct
import weakref
import zlib
from contextlib import ExitStack, suppress
from pathlib import Path
from random import Random

from dns_node.store.private_files import FILE_MODE

FILE_NAME = "write-ahead"
BLOCK_OCTETS = 4096
FILE_OCTETS = 256 * BLOCK_OCTETS
MARK_OCTETS = 16

_FLAGS = os.O_RDWR | os.O_DSYNC | os.O_NOFOLLOW | os.O_CLOEXEC
_checksum = struct.Struct(">I")
_head = struct.Struct(f">{MARK_OCTETS}sQI")


class WriteAheadDamageError(Exception):
    """The file has lost records that were durable."""


def _find_records(octets: bytes, mark: bytes) -> dict[int, bytes]:
    """Return the payloads of all sound records with *mark*, by sequence number."""
    found = {}
    for offset in range(BLOCK_OCTETS, len(octets) - BLOCK_OCTETS + 1, BLOCK_OCTETS):
        start = offset + _checksum.size
        its_mark, sequence, size_octets = _head.unpack_from(octets, start)
        if its_mark == mark:
            record = octets[start : start + _head.size + size_octets]
            if _checksum.unpack_from(octets, offset)[0] == zlib.crc32(record):
                found[sequence] = record[_head.size :]
    return found


def parse_records(octets: bytes, mark: bytes, reached: int) -> list[bytes]:
    """Return the payloads of the records with sequence numbers above *reached*, from the file
    contents *octets*.

    A corrupt last record without a trailer is ignored as an incomplete write. Raises
    WriteAheadDamageError if the file is truncated or does not start with *mark*, or if any other
    record is missing.
    """
    if len(octets) < FILE_OCTETS:
        raise WriteAheadDamageError("is truncated")
    if not octets.startswith(mark):
        raise WriteAheadDamageError("belongs to another journal")
    records = _find_records(octets, mark)
    last = max((reached, *records, *_find_records(octets, mark[::-1])))
    try:
        return [records[sequence] for sequence in range(reached + 1, last + 1)]
    except KeyError as error:
        raise WriteAheadDamageError(f"lacks record {error}") from None


def _compose_record(mark: bytes, sequence: int, payload: bytes) -> bytes:
    record = _head.pack(mark, sequence, len(payload)) + payload
    record = _checksum.pack(zlib.crc32(record)) + record
    return record + bytes(-len(record) % BLOCK_OCTETS)


class WriteAhead:
    """The write-ahead file in *directory*, opened by `create` or `read`. `append` accepts no record
    until `rewind` is called. Every method raises OSError when the disk fails."""

    def __init__(self, directory: Path):
        self._path = directory / FILE_NAME
        self._handle = self._unsynced_handle = -1
        self._offset = FILE_OCTETS
        self._close: weakref.finalize[..., WriteAhead] | None = None
        self.mark = b""
        self._sequence = 0

    def create(self, rng: Random) -> None:
        """Create an empty file with a new random marker. The caller must sync the directory."""
        self._open(os.O_CREAT)
        mark = rng.randbytes(MARK_OCTETS)
        # Real zeros: the first write into a hole or a reserved extent would have to flush metadata.
        self._write(mark.ljust(FILE_OCTETS, b"\0"), 0)
        self._drop_cache()
        self.mark = mark

    def read(self, mark: bytes, reached: int) -> list[bytes]:
        """Open and flush the file, and return the payloads of the records after sequence number
        *reached* (`parse_records`). Raises WriteAheadDamageError."""
        try:
            self._open(0)
        except FileNotFoundError:
            raise WriteAheadDamageError("is missing") from None
        # A killed process may have written a record without flushing it.  And after a failed flush,
        # the cache may show a record that the disk does not have.
        os.fsync(self._handle)
        self._drop_cache()
        payloads = parse_records(os.pread(self._handle, FILE_OCTETS, 0), mark, reached)
        self._drop_cache()
        self.mark, self._sequence = mark, reached + len(payloads)
        return payloads

    def salvage(self, mark: bytes, reached: int) -> tuple[list[bytes], bytes | None]:
        """After `read` has found damage, return the payloads of the sound records after *reached*,
        and that of the trailer, or None if the end of the records is lost."""
        octets = b"" if self._handle == -1 else os.pread(self._handle, FILE_OCTETS, 0)
        records, trailers = _find_records(octets, mark), _find_records(octets, mark[::-1])
        payloads = [records[sequence] for sequence in sorted(records) if sequence > reached]
        return payloads, trailers.get(max((reached, *records, *trailers)))

    def write_trailer(self, payload: bytes) -> None:
        """Mark the records so far as complete. This never fails, because they are durable."""
        trailer = _compose_record(self.mark[::-1], self._sequence, payload)
        if self._offset + len(trailer) <= FILE_OCTETS:
            with suppress(OSError):
                os.pwrite(self._unsynced_handle, trailer, self._offset)

    def append(self, payload: bytes) -> bool:
        """Write a record durably; return False, and write nothing, when there is no room."""
        record = _compose_record(self.mark, self._sequence + 1, payload)
        offset = self._offset
        if offset + len(record) + BLOCK_OCTETS > FILE_OCTETS:  # The trailer needs a block too.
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
        handles = ExitStack()
        self._close = weakref.finalize(self, handles.close)
        self._handle = os.open(self._path, _FLAGS | flags, FILE_MODE)
        handles.callback(os.close, self._handle)
        self._unsynced_handle = os.open(self._path, _FLAGS & ~os.O_DSYNC, FILE_MODE)
        handles.callback(os.close, self._unsynced_handle)

    def _write(self, octets: bytes, offset: int) -> None:
        if os.pwrite(self._handle, octets, offset) < len(octets):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def _drop_cache(self) -> None:
        # Linux caches large reads and writes in large pages, which some file systems write whole.
        os.posix_fadvise(self._handle, 0, 0, os.POSIX_FADV_DONTNEED)
