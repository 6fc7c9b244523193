"""A checksum for every row of an LMDB environment, which has none of its own.

The table `checksums` maps ``tag of a table + key`` to the CRC-32 of the row's value. Because it
repeats the keys, it also reveals a row that has vanished or moved. Readers that don't verify, such
as the query path, never touch its pages.
"""

import struct
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, islice, takewhile
from operator import eq
from typing import Any, Final
from zlib import crc32

import lmdb

TABLE: Final = "checksums"
UNVERIFIED: Final = b""
"""The checksum of a row that may have been damaged before it got one. No value matches it."""

BAD_PAGE: Final = (
    lmdb.BadTxnError, lmdb.CorruptedError, lmdb.CursorFullError, lmdb.IncompatibleError,
    lmdb.InvalidError, lmdb.PageFullError, lmdb.PageNotFoundError, lmdb.VersionMismatchError,
)  # fmt: skip
"""The errors with which LMDB reports a malformed page."""

_MISMATCH: Final = "a row does not match its checksum"

_BATCH_ROWS: Final = 128
_BATCH_OCTETS: Final = 64 << 10

Row = tuple[bytes, bytes]


def checksum_of(value: bytes) -> bytes:
    """Return the checksum of a row with this *value*."""
    return crc32(value).to_bytes(4)


def _count_sound(
    keys: list[bytes], values: list[Any], sums: Sequence[bytes], found_keys: Iterator[bytes]
) -> int:
    """Return how many rows precede the first damaged one. *keys* are those of the checksums *sums*,
    and *values* were looked up by them. *found_keys* yields the keys that the table really has."""
    present = values[: values.index(None)] if None in values else values
    sound = len(present)
    if struct.pack(f"!{sound}I", *map(crc32, present)) != b"".join(sums):
        sound = _common_length(list(map(checksum_of, present)), list(sums))
    found = list(islice(found_keys, sound))
    return sound if found == keys else _common_length(found, keys)


def _common_length(one: list[bytes], other: list[bytes]) -> int:
    """Return the length of the common prefix of two lists."""
    return sum(takewhile(bool, map(eq, one, other, strict=False)))


@dataclass(frozen=True, slots=True)
class Checksums:
    """The checksums of one environment.

    *table* is the handle of their table, and *tags* maps the other handles to one octet each.
    *report(what, key)* is called on damage at or near a key, and returns the exception to raise.
    """

    table: Any
    tags: Mapping[Any, bytes]
    report: Callable[[str, bytes], Exception]


class VerifiedTransaction:
    """Wraps the LMDB *transaction*: verifies the rows that are read, and maintains the checksums of
    those that are written. The methods take py-lmdb's arguments."""

    def __init__(self, transaction: Any, checksums: Checksums):
        self.unverified, self.checksums = transaction, checksums
        self._sums, self._tags = checksums.table, checksums.tags

    def get(self, key: bytes, default: None, table: Any) -> bytes | None:
        """Return the value of a row, or None if there is none."""
        get = self.unverified.get
        try:
            value: bytes | None = get(key, None, table)
            stored = get(self._tags[table] + key, None, self._sums)
        except BAD_PAGE as error:
            raise self.checksums.report(str(error), key) from error
        if stored != (None if value is None else checksum_of(value)):
            raise self.checksums.report(_MISMATCH, key)
        return value

    def put(self, key: bytes, value: bytes, db: Any) -> None:
        """Write a row into the table *db*."""
        self.unverified.put(key, value, db=db)
        self.unverified.put(self._tags[db] + key, checksum_of(value), db=self._sums)

    def delete(self, key: bytes, db: Any) -> None:
        """Delete a row from the table *db*, if it is there."""
        self.unverified.delete(key, db=db)
        self.unverified.delete(self._tags[db] + key, db=self._sums)

    def cursor(self, table: Any) -> VerifiedCursor:
        """Return an unpositioned cursor for *table*."""
        try:
            return VerifiedCursor(self.unverified, self.checksums, table)
        except BAD_PAGE as error:
            raise self.checksums.report(str(error), b"") from error

    def add_checksums(self, table: Any, doubtful: tuple[bytes, ...] = ()) -> None:
        """Give all rows of *table* a checksum; `UNVERIFIED` if the key has a *doubtful* prefix."""
        tag, put = self._tags[table], self.unverified.put
        for key, value in self.unverified.cursor(table):
            checksum = UNVERIFIED if key.startswith(doubtful) else checksum_of(value)
            put(tag + key, checksum, db=self._sums)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.unverified, name)


class VerifiedCursor:
    """Moves through *table* and its checksums in step.

    LMDB aborts the process if a cursor steps onto a malformed page, whereas a lookup only fails. So
    each row is looked up by the key of its checksum before the table's cursor steps onto it.
    """

    def __init__(self, transaction: Any, checksums: Checksums, table: Any):
        # Unlike a transaction, a cursor finds a key on its current page without a new descent.
        self._get, self._report = transaction.cursor(table).get, checksums.report
        self._rows, self._sums = transaction.cursor(table), transaction.cursor(checksums.table)
        self._tag = checksums.tags[table]
        self._key = self._value = b""

    def key(self) -> bytes:
        """Return the key of the current row."""
        return self._key

    def value(self) -> bytes:
        """Return the value of the current row."""
        return self._value

    def first(self) -> bool:
        """Go to the first row; like all moves, return whether there is one."""
        return self._move(lambda: self._sums.set_range(self._tag), self._rows.first)

    def last(self) -> bool:
        """Go to the last row."""
        sums, end = self._sums, bytes((self._tag[0] + 1,))
        return self._move(
            lambda: sums.prev() if sums.set_range(end) else sums.last(), self._rows.last
        )

    def set_range(self, key: bytes) -> bool:
        """Go to the first row at or after *key*."""
        return self._move(
            lambda: self._sums.set_range(self._tag + key), lambda: self._rows.set_range(key)
        )

    def next(self) -> bool:
        """Go from the current row to the next."""
        return self._move(self._sums.next, self._rows.next)

    def prev(self) -> bool:
        """Go from the current row to the one before."""
        return self._move(self._sums.prev, self._rows.prev)

    def __iter__(self) -> Iterator[Row]:
        """Yield the rows from the current one on, or from the first if there is no current one."""
        return self.scan(self._key, b"")

    def iterprev(self) -> Iterator[Row]:
        """Yield the current row, which must exist, and then those before it."""
        key, found_keys = self._key, self._rows.iterprev(values=False)
        try:
            for tagged, stored in self._sums.iterprev():
                if tagged[:1] != self._tag or not (key := tagged[1:]):
                    break
                value = self._get(key)
                is_sound = value is not None and crc32(value).to_bytes(4) == stored
                if not is_sound or next(found_keys, b"") != key:
                    raise self._report(_MISMATCH, key)
                yield key, value
            if key := next(found_keys, b""):
                raise self._report(_MISMATCH, key)
        except BAD_PAGE as error:
            raise self._report(str(error), key) from error

    def scan(self, start: bytes, prefix: bytes, expected: int = 0) -> Iterator[Row]:
        """Yield the rows from *start* on, as long as their keys have *prefix*. A damaged value
        beyond them is no error. The *expected* number of rows is read in one batch."""
        size = expected + 1 if expected < _BATCH_ROWS else _BATCH_ROWS
        return chain.from_iterable(self._batches(start, prefix, size))

    def _batches(self, start: bytes, prefix: bytes, size: int) -> Iterator[Iterable[Row]]:
        """Yield the rows of `scan` in growing batches, which take no Python call for each row."""
        key, tagged = b"", self._tag + prefix
        try:
            sums = iter(self._sums if self._sums.set_range(self._tag + start) else ())
            found_keys = chain.from_iterable(self._seek_keys(start))
            while batch := list(islice(sums, size)):
                listed, stored = zip(*batch, strict=True)
                end = count = len(listed)
                while end and not listed[end - 1].startswith(tagged):
                    end -= 1
                # The cursor also steps onto the row after the end, so that is looked up too.
                keys = [each[1:] or b"\0" for each in listed[: end + 1]]
                key = keys[0]
                values = list(map(self._get, keys))[:end]
                if end:
                    sound = _count_sound(keys[:end], values, stored[:end], found_keys)
                    yield zip(keys[:sound], values, strict=False)
                    if sound < end:
                        raise self._report(_MISMATCH, keys[sound])
                if end < count:
                    break
                fitting = size * _BATCH_OCTETS // (sum(map(len, values)) or 1)
                size = min(4 * size, _BATCH_ROWS, fitting or 1)
            if (key := next(found_keys, b"")) and key.startswith(prefix):
                raise self._report(_MISMATCH, key)
        except BAD_PAGE as error:
            raise self._report(str(error), key) from error

    def _seek_keys(self, start: bytes) -> Iterator[Iterator[bytes]]:
        """Yield one iterator over the keys of the table from *start* on. This is a generator, so
        that the cursor moves only when the keys are read."""
        if self._rows.set_range(start) if start else self._rows.first():
            yield self._rows.iternext(values=False)

    def putmulti(self, rows: list[Row]) -> None:
        """Write *rows* into the table."""
        self._rows.putmulti(rows)
        self._sums.putmulti([(self._tag + key, checksum_of(value)) for key, value in rows])

    def _move(self, move_sums: Callable[[], bool], move_rows: Callable[[], bool]) -> bool:
        key = value = b""
        try:
            tagged, stored = self._sums.item() if move_sums() else (b"", b"")
            if tagged[:1] == self._tag and (key := tagged[1:]):
                value = self._get(key)
                if value is None or checksum_of(value) != stored:
                    raise self._report(_MISMATCH, key)
            found = self._rows.key() if move_rows() else b""
        except BAD_PAGE as error:
            raise self._report(str(error), key) from error
        if found != key:
            raise self._report(_MISMATCH, found or key)
        self._key, self._value = key, value
        return bool(key)
