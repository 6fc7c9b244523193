"""A decoder for HTTP/2 header blocks (HPACK, RFC 7541), tuned for many small requests.

The `hpack` library takes ten times as long to decode a block, so only its tables are used.
"""

from functools import lru_cache
from typing import Final

from hpack.huffman_table import (
    HUFFMAN_COMPLETE,
    HUFFMAN_EMIT_SYMBOL,
    HUFFMAN_FAIL,
    HUFFMAN_TABLE,
)
from hpack.table import HeaderTable

Fields = tuple[tuple[bytes, bytes], ...]

TABLE_OCTETS_MAX: Final = 4096
"""Maximum size of a client's dynamic table; this is the protocol's default."""

FIELDS_OCTETS_MAX: Final = 16_384
"""Maximum decoded size of a request's fields: names, values, and 32 octets per field (RFC 9113
section 6.5.2)."""

_FIELD_OCTETS: Final = 32
STATIC_FIELDS: Final = tuple((name, value) for name, value in HeaderTable.STATIC_TABLE)
_KNOWN_MAX: Final = 16


class HeaderError(ValueError):
    """A header block is malformed or too large. The connection must be closed."""


class HeaderDecoder:
    """Decodes the HPACK header blocks of one connection, which must be passed in order."""

    def __init__(self) -> None:
        self.entries: Fields = ()
        """The dynamic table, the newest field first."""
        self._octets = 0
        self._octets_max = TABLE_OCTETS_MAX
        self._known: dict[bytes, Fields] = {}
        """The fields of blocks that were decoded since the table last changed."""

    def decode(self, block: bytes) -> Fields:
        """Return the fields of *block*; raises HeaderError."""
        if (known := self._known.get(block)) is not None:
            return known
        try:
            found, is_changed = self._decode(block)
        except IndexError:
            raise HeaderError("malformed header block") from None
        if is_changed or len(self._known) >= _KNOWN_MAX:
            self._known.clear()
        if not is_changed:
            self._known[block] = found
        return found

    def _decode(self, block: bytes) -> tuple[Fields, bool]:
        found: list[tuple[bytes, bytes]] = []
        at, end, size_octets, is_changed = 0, len(block), 0, False
        while at < end:
            first = block[at]
            if 0x80 < first <= 0x80 + len(STATIC_FIELDS):  # most fields, without a call
                field = STATIC_FIELDS[first - 0x81]
                at += 1
            elif first & 0x80:
                index, at = _integer(block, at, 0x7F)
                field = self._field(index)
            elif first & 0xE0 == 0x20:
                if found:
                    raise HeaderError("dynamic table size update after a header field")
                size, at = _integer(block, at, 0x1F)
                self._resize(size)
                is_changed = True
                continue
            else:
                is_added = bool(first & 0x40)
                index, at = _integer(block, at, 0x3F if is_added else 0x0F)
                name = self._field(index)[0] if index else b""
                if not index:
                    name, at = _string(block, at)
                value, at = _string(block, at)
                field = name, value
                if is_added:
                    self._add(field)
                    is_changed = True
            # An index of one octet may stand for thousands.
            size_octets += len(field[0]) + len(field[1]) + _FIELD_OCTETS
            if size_octets > FIELDS_OCTETS_MAX:
                raise HeaderError("too many header fields")
            found.append(field)
        return tuple(found), is_changed

    def _field(self, index: int) -> tuple[bytes, bytes]:
        if not index:
            raise HeaderError("invalid table index 0")
        if index <= len(STATIC_FIELDS):
            return STATIC_FIELDS[index - 1]
        return self.entries[index - len(STATIC_FIELDS) - 1]

    def _add(self, field: tuple[bytes, bytes]) -> None:
        self._octets += len(field[0]) + len(field[1]) + _FIELD_OCTETS
        self.entries = (field, *self.entries)
        self._evict()

    def _resize(self, octets_max: int) -> None:
        if octets_max > TABLE_OCTETS_MAX:
            raise HeaderError("dynamic table size exceeds the limit")
        self._octets_max = octets_max
        self._evict()

    def _evict(self) -> None:
        while self._octets > self._octets_max:
            (name, value), self.entries = self.entries[-1], self.entries[:-1]
            self._octets -= len(name) + len(value) + _FIELD_OCTETS


def _integer(block: bytes, at: int, mask: int) -> tuple[int, int]:
    """Decode the HPACK integer at offset *at* of *block* (RFC 7541 section 5.1); return its value
    and the offset after it. *mask* selects the prefix bits of the first octet."""
    number = block[at] & mask
    at += 1
    if number < mask:
        return number, at
    shift = 0
    while True:
        octet = block[at]
        at += 1
        number += (octet & 0x7F) << shift
        if octet < 0x80:
            return number, at
        shift += 7
        if shift > 21:
            raise HeaderError("integer too large")


def _decode_text(octets: bytes) -> bytes:
    """Decode the Huffman-coded *octets* (RFC 7541 section 5.2)."""
    parts, state, is_complete = [], 0, True
    for octet in octets:
        part, state, is_complete = _steps.get(state | octet) or _compute_step(state | octet)
        parts.append(part)
    if not is_complete:
        raise HeaderError("truncated Huffman code")
    return b"".join(parts)


_decode_short = lru_cache(4096)(_decode_text)
"""Cached `_decode_text` for short strings: the same question yields the same URL (RFC 8484 section
4.1)."""

_SHORT_OCTETS: Final = 128

_steps: dict[int, tuple[bytes, int, bool]] = {}
"""Lazily built Huffman transition table. Maps a state and an input octet to the decoded text, the
next state, and whether the code may end there. The table of `hpack` needs two steps per octet."""


def _compute_step(key: int) -> tuple[bytes, int, bool]:
    state, flags, text = key >> 8, 0, bytearray()
    for half in (key >> 4 & 15, key & 15):
        state, flags, letter = HUFFMAN_TABLE[state * 16 + half]
        if flags & HUFFMAN_FAIL:
            raise HeaderError("invalid Huffman code")
        if flags & HUFFMAN_EMIT_SYMBOL:
            text.append(letter)
    step = _steps[key] = bytes(text), state << 8, bool(flags & HUFFMAN_COMPLETE)
    return step


def _string(block: bytes, at: int) -> tuple[bytes, int]:
    first = block[at]
    size, at = (first & 0x7F, at + 1) if first & 0x7F < 0x7F else _integer(block, at, 0x7F)
    end = at + size
    if end > len(block):
        raise HeaderError("truncated string")
    octets = block[at:end]
    if first & 0x80:
        octets = _decode_short(octets) if size <= _SHORT_OCTETS else _decode_text(octets)
    return octets, end
