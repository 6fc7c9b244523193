"""Reads the pages of an LMDB file (format 0.9, 64 bits) without the library.

LMDB itself refuses a file whose first page is damaged, crashes on missing or malformed pages, and
can't reach the sound pages below a damaged one.
"""

import mmap
import os
import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

_PAGE: Final = struct.Struct("=Q2xHH2x")
"""The header of a page: its number, its kind, and the end of its list of node offsets."""
_UNUSED: Final = struct.Struct("=10xHHH")
"""The kind of a page, and where its unused space begins and ends."""
_RUN: Final = struct.Struct("=12xI")
"""The number of pages that a large value takes. Only the first of them has a header."""
_NODE: Final = struct.Struct("=IHH")
"""The header of a node: the size of the value or a child's page, flags, and the size of the key."""
_TABLE: Final = struct.Struct("=32xQQ")
_META: Final = struct.Struct("=128xQ")
_EXTENT: Final = struct.Struct("=40xI92xQ")
"""The page size and the number of the last page, in a meta page."""
_UNWRITTEN_OCTETS_MAX: Final = 64 << 20
_NUMBER: Final = struct.Struct("=Q")
_MAGIC: Final = struct.pack("=I", 0xBEEFC0DE)
_BRANCH, _LEAF, _OVERFLOW = 1, 2, 4
_HAS_OVERFLOW, _IS_TABLE = 1, 2
_KEY_OCTETS_MAX: Final = 511


class Table(NamedTuple):
    """The number of *rows* that a table should have, and its *root* page."""

    rows: int = 0
    root: int = 0


class Pages:
    """The pages of *file*. Whatever is missing, unreadable or malformed is skipped. The rows that
    remain may still be damaged."""

    def __init__(self, file: BinaryIO):
        self._descriptor = file.fileno()
        self.size_octets = os.fstat(self._descriptor).st_size
        sizes = (4096 << shift for shift in range(4))
        found = (size for size in sizes if self._read(size + _PAGE.size, 4) == _MAGIC)
        self._page_octets = next(found, mmap.PAGESIZE)
        self._numbers = range(2, -(-self.size_octets // self._page_octets))

    def has_impossible_extent(self) -> bool:
        """Return whether a meta page has a wrong page size, or far more pages than the file."""
        limit_octets = 2 * self.size_octets + _UNWRITTEN_OCTETS_MAX
        extents = (_EXTENT.unpack_from(self._page(number)) for number in (0, 1))
        return any(
            size not in (0, self._page_octets) or size * last > limit_octets
            for size, last in extents
        )

    def committed_versions(self) -> list[dict[bytes, Table]]:
        """Return the tables of the last two transactions, by name, as the meta pages list them."""
        roots = (_META.unpack_from(self._page(number))[0] for number in (0, 1))
        return list(filter(None, map(self._tables, roots)))

    def all_versions(self) -> list[dict[bytes, Table]]:
        """Return every list of tables in the file. Their pages may have been reused since."""
        return list(filter(None, map(self._tables, self._numbers)))

    def rows(self, table: Table) -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) for the rows of *table* that can be reached from its root."""
        waiting, seen = [table.root], set[int]()
        while waiting:
            if (number := waiting.pop()) in self._numbers and number not in seen:
                seen.add(number)
                page = self._page(number)
                waiting += reversed([child for child, *_ in _nodes(page, _BRANCH)])
                yield from self._leaf_rows(page)

    def all_rows(self) -> Iterator[tuple[bytes, bytes]]:
        """Yield the rows of all tables, including earlier versions on free pages."""
        for number in self._numbers:
            yield from self._leaf_rows(self._page(number))

    def _tables(self, number: int) -> dict[bytes, Table]:
        page = self._page(number)
        return {
            key: Table(*_TABLE.unpack_from(page, at))
            for _, flags, key, at in _nodes(page, _LEAF)
            if flags == _IS_TABLE and at + _TABLE.size <= len(page)
        }

    def _leaf_rows(self, page: bytes) -> Iterator[tuple[bytes, bytes]]:
        for size, flags, key, at in _nodes(page, _LEAF):
            if not 0 < len(key) <= _KEY_OCTETS_MAX:
                continue
            if at + size <= len(page) and (flags != _HAS_OVERFLOW or size < len(page) // 4):
                yield key, page[at : at + size]
            elif flags & _HAS_OVERFLOW and at + _NUMBER.size <= len(page):
                first = _NUMBER.unpack_from(page, at)[0]
                yield key, self._read(first * self._page_octets + _PAGE.size, size)

    def _page(self, number: int) -> bytes:
        size = self._page_octets
        return self._read(number * size, size).ljust(size, b"\0")

    def _read(self, at: int, size: int) -> bytes:
        if at >= self.size_octets:
            return b""
        try:
            return os.pread(self._descriptor, min(size, self.size_octets - at), at)
        except OSError:  # A bad sector
            return b""


def has_damaged_header(path: Path) -> bool:
    """Return whether damage explains why LMDB can't map the file *path*. The library reports that
    as a lack of memory or an invalid argument."""
    with suppress(OSError), open(path, "rb") as file:
        return Pages(file).has_impossible_extent()
    return False


def clear_unused_space(parts: Iterable[bytes], page_octets: int) -> Iterator[bytes]:
    """Yield the *parts* of a compacted copy, each a whole number of pages, with zeros in the unused
    space of the pages. LMDB leaves rows of other pages there, which compress badly."""
    at = 0
    for part in map(bytearray, parts):
        while at + page_octets <= len(part):
            kind, start, end = _UNUSED.unpack_from(part, at)
            if kind in (_BRANCH, _LEAF) and start < end <= page_octets:
                part[at + start : at + end] = bytes(end - start)
            pages = _RUN.unpack_from(part, at)[0] if kind == _OVERFLOW else 1
            at += max(1, pages) * page_octets
        at -= len(part)
        yield bytes(part)


def _nodes(page: bytes, kind: int) -> Iterator[tuple[int, int, bytes, int]]:
    """If *page* is of this *kind*, yield (size or child, flags, key, offset of the value)."""
    _, found, end = _PAGE.unpack_from(page)
    if found & (_BRANCH | _LEAF) != kind:
        return
    for at in memoryview(page)[_PAGE.size : end & ~1].cast("H"):
        if _PAGE.size < at <= len(page) - _NODE.size:
            size, flags, key_octets = _NODE.unpack_from(page, at)
            value_at = at + _NODE.size + key_octets
            yield size, flags, page[at + _NODE.size : value_at], value_at
