"""The file that keeps the RRset cache across a restart.

The first line names the format and its version.  Blocks follow: size and CRC-32 of the payload,
four octets each, then the payload, a MessagePack list of entries as (key, data, expiry time,
state).  Expiry times are absolute, so entries expire while the resolver is down.  Reading stops at
the first damaged block and keeps the entries before it.  Only the node may have access to the file:
its entries are trusted like those in memory.
"""

import struct
import zlib
from collections.abc import Iterable, Iterator
from itertools import batched
from typing import Final

import msgspec

from dns_node.resolver.cache.rrset_entry import USED, RRsetEntry, check

MAGIC: Final = b"dns-node RRset cache 1\n"

BLOCK_ROWS: Final = 1000

_HEAD: Final = struct.Struct(">II")


_encoder: Final = msgspec.msgpack.Encoder()
_decoder: Final = msgspec.msgpack.Decoder(list[tuple[bytes, bytes, float, int]])


def compose_blocks(entries: Iterable[RRsetEntry]) -> Iterator[bytes]:
    """Yield the octets of the file in blocks; `RRsetCache.dump` returns the *entries*."""
    yield MAGIC
    rows = ((entry.key, entry.packed, entry.expires_s, entry.state & ~USED) for entry in entries)
    for block in batched(rows, BLOCK_ROWS):
        payload = _encoder.encode(block)
        yield _HEAD.pack(len(payload), zlib.crc32(payload)) + payload


def parse_blocks(octets: bytes | memoryview) -> Iterator[RRsetEntry]:
    """Yield the entries of a file, for `RRsetCache.load`, up to the first damaged block.

    Never raises; a file in another format has no entries.
    """
    view = memoryview(octets)
    if bytes(view[: len(MAGIC)]) != MAGIC:
        return
    offset = len(MAGIC)
    while offset + _HEAD.size <= len(view):
        size, checksum = _HEAD.unpack_from(view, offset)
        offset += _HEAD.size
        payload = view[offset : offset + size]
        if len(payload) != size or zlib.crc32(payload) != checksum:
            return
        try:
            entries = [RRsetEntry(*row) for row in _decoder.decode(payload)]
            for entry in entries:
                check(entry)
        except msgspec.DecodeError, ValueError, IndexError:
            return
        yield from entries
        offset += size
