"""The RRset cache in the native core, with the interface of `RRsetCache`."""

import math
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Final

import msgspec

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.negative_answers import NegativeAnswer, ResolutionFailure
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.rrset_entry import (
    CREDIBILITIES,
    CREDIBILITY_BITS,
    USED,
    FoundRRset,
    RRsetEntry,
    RRsetKey,
    pack_failure,
    unpack,
    unpack_failure,
    unpack_proofs,
)
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A

if TYPE_CHECKING:
    from dns_node import _native

_BATCH_SLOTS: Final = 1000
"""Number of slots copied at a time, so that saving the cache needs little memory."""


class NativeRRsetCache(RRsetCache):
    """An `RRsetCache` whose entries are stored by the module *native*.

    It inherits only the methods that are built on other public methods.
    """

    def __init__(
        self,
        native: Any,
        size_octets_max: int,
        settings: CacheSettings,
        *,
        trusts_unproven_nxdomain: bool = True,
        shared: SharedTable | None = None,
        invalidations: Invalidations | None = None,
    ):
        self.size_octets_max = size_octets_max
        self.settings = settings
        self.trusts_unproven_nxdomain = trusts_unproven_nxdomain
        self.native: _native.RRsetCache = native.RRsetCache(
            size_octets_max,
            msgspec.json.encode(settings),
            trusts_unproven_nxdomain,
            shared,
            invalidations and invalidations.for_module(native),
        )
        self._shared = shared

    def __len__(self) -> int:
        return self.native.count()

    @property
    def size_octets(self) -> int:  # type: ignore[override]
        """The total size of the entries."""
        return self.native.size_octets()

    @property
    def hits(self) -> int:  # type: ignore[override]
        """The number of searches that found fresh data."""
        return self.native.hits()

    @property
    def misses(self) -> int:  # type: ignore[override]
        """The number of searches that found no fresh data."""
        return self.native.misses()

    @property
    def evictions(self) -> int:  # type: ignore[override]
        """The number of entries removed for lack of room."""
        return self.native.evictions()

    def set_prefetch_percent(self, percent: int) -> None:
        """Set the last part of an entry's lifetime, in which a prefetch renews it."""
        self.native.set_prefetch_percent(percent)

    def put(
        self,
        owned: OwnedRRset,
        credibility: Credibility,
        now_s: float,
        until_s: float = math.inf,
        proofs: tuple[OwnedRRset, ...] = (),
    ) -> bool:
        """Store an RRset; return False if it was not stored."""
        return self.native.put(owned, credibility, now_s, until_s, proofs)

    def put_negative(
        self, negative: NegativeAnswer, ttl_s: int, credibility: Credibility, now_s: float
    ) -> bool:
        """Store a negative answer; return False if it was not stored."""
        return self.native.put_negative(negative, max(ttl_s, 0), credibility, now_s)

    def put_failure(
        self,
        question: Question,
        ttl_s: int,
        now_s: float,
        errors: tuple[ExtendedError, ...] = (),
        *,
        is_cd: bool = False,
    ) -> bool:
        """Record that *question* could not be resolved."""
        return self.native.put_failure(question, max(ttl_s, 0), now_s, pack_failure(errors), is_cd)

    def put_refresh_failure(
        self, question: Question, now_s: float, errors: tuple[ExtendedError, ...], *, is_cd: bool
    ) -> None:
        """Record that the expired data for *question* could not be refreshed."""
        self.native.put_refresh_failure(question, now_s, pack_failure(errors), is_cd)

    def put_tombstone(
        self, key: RRsetKey, credibility: Credibility, security: Security, now_s: float
    ) -> None:
        """Record that an uncacheable answer was received for *key*."""
        self.native.put_tombstone(key, credibility, security, now_s)

    def find(
        self,
        owner: WireName,
        rrtype: int,
        now_s: float,
        *,
        credibility_min: Credibility = Credibility.ANSWER,
        allows_stale: bool = False,
        boundary: WireName = ROOT,
    ) -> FoundRRset | None:
        """Return the cached RRset or negative answer, or None."""
        hit = self.native.find(owner, rrtype, now_s, credibility_min, allows_stale, boundary)
        return None if hit is None else _unpack_hit(hit)

    def find_alias(
        self,
        owner: WireName,
        now_s: float,
        *,
        allows_stale: bool = False,
        rrtype: int = A,
        boundary: WireName = ROOT,
    ) -> FoundRRset | None:
        """Return the cached CNAME of *owner*, or else the closest DNAME above it, or None."""
        hit = self.native.find_alias(owner, rrtype, now_s, allows_stale, boundary)
        return None if hit is None else _unpack_hit(hit)

    def find_failure(
        self, question: Question, now_s: float, *, is_cd: bool = False
    ) -> ResolutionFailure | None:
        """Return the recent failure to resolve *question*, or None."""
        row = self.native.find_failure(question, now_s, is_cd)
        return None if row is None else unpack_failure(question, RRsetEntry(*row))

    def find_refresh_failure(
        self, question: Question, now_s: float, *, is_cd: bool, boundary: WireName
    ) -> ResolutionFailure | None:
        """Return the recent failure to refresh the expired data for *question*, or None."""
        row = self.native.find_refresh_failure(question, now_s, is_cd, boundary)
        return None if row is None else unpack_failure(question, RRsetEntry(*row))

    def entry(self, key: RRsetKey) -> RRsetEntry | None:
        """Return a copy of the entry under *key*, without its slot and usage flags."""
        row = self.native.entry(key)
        return None if row is None else RRsetEntry(*row)

    def entries(self) -> Iterator[RRsetEntry]:
        """Yield copies of all entries. The cache must not change during the iteration."""
        for first_slot in range(0, self.native.slots(), _BATCH_SLOTS):
            for row in self.native.entries(first_slot, _BATCH_SLOTS):
                yield RRsetEntry(*row)

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove entries too old even for a stale answer from the next *slots_max* slots."""
        return self.native.sweep(now_s, slots_max)

    def has_no_data(self, owner: WireName, rrtype: int, now_s: float) -> bool:
        """Return whether any worker has a fresh NODATA for *owner* and *rrtype*."""
        return self.native.has_no_data(owner, rrtype, now_s)

    def read_shared(self, keys: Iterable[RRsetKey], now_s: float) -> bool:
        """Copy newer entries from the shared table; return whether the cache changed."""
        return self._shared is not None and self.native.read_shared(list(keys), now_s)

    def note_learnt(self, key: RRsetKey) -> None:
        """Queue *key*, whose entry was just received from servers, for `take_learnt`."""
        self.native.note_learnt(key)

    def take_learnt(self) -> set[RRsetKey]:
        """Return the keys queued since the last call. The first call starts the queue."""
        return self.native.take_learnt()

    def stop_publishing(self) -> None:
        """Discard the queued keys, and queue no more until the next `take_learnt`."""
        self.native.stop_publishing()

    def load(self, entries: Iterable[RRsetEntry], now_s: float) -> int:
        """Store the unexpired *entries* from an earlier `dump`; return the number stored."""
        load = self.native.load
        return sum(
            load(entry.key, entry.packed, entry.expires_s, entry.state & ~USED, now_s)
            for entry in entries
        )


def _unpack_hit(hit: _native.RRsetHit) -> FoundRRset:
    row, ttl_s, is_stale, is_due = hit
    entry = RRsetEntry(*row)
    kept, _, _ = unpack(entry, entry.owner, ttl_s, is_stale=is_stale)
    credibility = CREDIBILITIES[entry.state & CREDIBILITY_BITS]
    return FoundRRset(kept, ttl_s, credibility, is_stale, is_due, unpack_proofs(entry, ttl_s))
