"""The node's list of invalidations, in the memory file that its workers share.

The list is stored as its generation, its size, a CRC-32 and MessagePack. A writer holds a lock on
the file, which the kernel releases if the writer dies.
"""

import fcntl
import os
import struct
import zlib
from collections.abc import Callable
from typing import Final

import msgspec

from dns_node.resolver.cache.invalidations import InvalidationList
from dns_node.resolver.cache.shared_memory import INVALIDATIONS_AT, STORE_AT

Change = Callable[[InvalidationList], InvalidationList]

_HEAD: Final = struct.Struct("<III")
_OCTETS_MAX: Final = STORE_AT - INVALIDATIONS_AT - _HEAD.size


class SharedInvalidations:
    """The list in the file *descriptor*."""

    def __init__(self, descriptor: int):
        self._descriptor = descriptor

    @property
    def generation(self) -> int:
        """The latest generation."""
        return self._read_head()[0]

    def read(self) -> InvalidationList:
        """Return the list."""
        return self._read_intact() or self.update(lambda listed: listed)

    def update(self, change: Change) -> InvalidationList:
        """Apply *change* to the list, and return the result. If the last writer has died halfway,
        all entries become invalid."""
        fcntl.lockf(self._descriptor, fcntl.LOCK_EX)
        try:
            following = self.generation + 1
            listed = change(self._read_intact() or InvalidationList(following, floor=following))
            body = msgspec.msgpack.encode(listed)
            assert len(body) <= _OCTETS_MAX, "the list is short"
            head = _HEAD.pack(listed.generation, len(body), zlib.crc32(body))
            os.pwrite(self._descriptor, head + body, INVALIDATIONS_AT)
            return listed
        finally:
            fcntl.lockf(self._descriptor, fcntl.LOCK_UN)

    def _read_head(self) -> tuple[int, ...]:
        head = os.pread(self._descriptor, _HEAD.size, INVALIDATIONS_AT)
        return _HEAD.unpack(head.ljust(_HEAD.size, b"\0"))

    def _read_intact(self) -> InvalidationList | None:
        _, size, checksum = self._read_head()
        body = os.pread(self._descriptor, min(size, _OCTETS_MAX), INVALIDATIONS_AT + _HEAD.size)
        if zlib.crc32(body) != checksum:
            return None
        return msgspec.msgpack.decode(body, type=InvalidationList) if body else InvalidationList()
