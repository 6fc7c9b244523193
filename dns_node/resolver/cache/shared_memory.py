"""The memory file that makes the workers of a node one resolver.

It holds the claims and the replies of `upstreams.shared_queries`, the list of
`shared_invalidations`, and then the store of all that the workers have learnt. The supervisor
creates the file empty, and the workers extend it.
"""

import mmap
import os
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.shared_store import GROUP_OCTETS, Kind, Ring, SharedTable

CLAIMS_OCTETS: Final = 256 << 10
INVALIDATIONS_AT: Final = CLAIMS_OCTETS + (1 << 20)
STORE_AT: Final = INVALIDATIONS_AT + (128 << 10)
NO_GROUP: Final = bytes(GROUP_OCTETS)


class SharedMemory:
    """A mapping of the file *descriptor*, with a store of *store_octets*. *secret* is the node's
    hash key. Raises OSError."""

    def __init__(self, descriptor: int, secret: bytes, store_octets: int):
        self.store_octets = store_octets
        self._descriptor = descriptor
        self._secret = secret
        # A store of another size has another layout, and its records must not be read.
        self._store_secret = blake2b(b"%d" % store_octets, key=secret, digest_size=16).digest()
        end = STORE_AT + store_octets
        os.posix_fallocate(descriptor, end - 1, 1)  # Other workers may map more: never truncate.
        self._map = mmap.mmap(descriptor, 0)
        self._octets = memoryview(self._map)[:end]
        self._native: Any = None
        self.claims = self._octets[:CLAIMS_OCTETS].cast("Q")
        self.ring = Ring(self._octets[STORE_AT:], self._store_secret)
        if len(self._map) > end:
            self._map.madvise(mmap.MADV_REMOVE, end)

    def table(
        self,
        kind: Kind,
        group: bytes = NO_GROUP,
        native: Any = None,
        invalidations: Invalidations | None = None,
    ) -> SharedTable:
        """Return the table of *kind* and *group*, for the classes of the module *native* if that is
        given."""
        if kind is Kind.REPLY:
            start, end, secret = CLAIMS_OCTETS, INVALIDATIONS_AT, self._secret
        else:
            start, end, secret = STORE_AT, len(self._octets), self._store_secret
        checked: Any = invalidations and invalidations.for_module(native)
        if native is None:
            return SharedTable(self._octets[start:end], secret, kind, group, checked)
        table: SharedTable = self.mapped_by(native).table(start, end, secret, kind, group, checked)
        return table

    def mapped_by(self, native: Any) -> Any:
        """Return the mapping of the module *native*, which lasts until the process ends."""
        if self._native is None:
            self._native = native.SharedMemory(self._descriptor)
        return self._native

    def free(self, position: int, words: int) -> None:
        """Free the whole pages within *words* of the ring, from *position* on."""
        ring_at, ring_words = STORE_AT + self.ring.ring_at_octets, self.ring.ring_words
        first = position % ring_words
        last = first + words
        for start, end in (first, min(last, ring_words)), (0, last - ring_words):
            start_at, end_at = ring_at + start * 8, ring_at + end * 8
            start_at += -start_at % mmap.PAGESIZE
            end_at -= end_at % mmap.PAGESIZE
            if start_at < end_at:
                self._map.madvise(mmap.MADV_REMOVE, start_at, end_at - start_at)

    def clear(self) -> None:
        """Empty the store, and free its memory."""
        self._map.madvise(mmap.MADV_REMOVE, STORE_AT)


class SharedState(NamedTuple):
    """The *memory* that a resolver shares with its equals in all *workers*. Equal resolvers have
    the same *identity*. *queries* is the native core's `SharedQueries`, if there is a core."""

    memory: SharedMemory
    workers: int
    identity: bytes
    queries: Any = None

    def table(
        self,
        kind: Kind,
        native: Any = None,
        variant: bytes = b"",
        invalidations: Invalidations | None = None,
    ) -> SharedTable:
        """Return the resolver's table of *kind*. *variant* tells two such tables apart."""
        group = blake2b(self.identity, digest_size=GROUP_OCTETS, person=variant).digest()
        return self.memory.table(kind, group, native, invalidations)
