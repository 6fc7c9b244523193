"""The RRset cache of one worker: RRsets, negative answers and resolution failures.

- New data replaces an entry unless that entry is unexpired and more credible. Secure data outranks
  all other data; otherwise `Credibility` decides. Bogus data is never cached.
- TTLs are clamped to the configured bounds. The lower bound does not apply to negative answers, or
  to secure data, whose TTL ends with its signature.
- An NXDOMAIN also covers all names below (RFC 8020). Data at or below a name, or a NODATA answer
  for it, shows that the name exists. The most recent information wins.
- Expired entries are kept for another `stale_max_s`, to be served if no server answers (RFC 8767),
  unless a newer answer supersedes them (`stale_entries`).
- A withdrawn entry (`invalidations`) counts as missing, but keeps its slot until it is removed.
- Entries occupy numbered slots. Eviction uses the CLOCK algorithm: a hand moves over the slots and
  evicts entries that were not used since its last pass. At most `SECOND_CHANCES_MAX` used entries
  are skipped for each new entry. `sweep` has its own hand and removes expired entries.

Only class IN is cached.
"""

import math
from collections.abc import Iterable, Iterator
from typing import Final

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.resolver.cache.message_cache import PREFETCH
from dns_node.resolver.cache.negative_answers import (
    PROOFS_SIZE_OCTETS_MAX,
    WHOLE_NAME,
    NegativeAnswer,
    ResolutionFailure,
)
from dns_node.resolver.cache.rrset_entry import (
    CREDIBILITIES,
    CREDIBILITY_BITS,
    FAILURE,
    KIND_BITS,
    NEGATIVE,
    SECURITY_SHIFT,
    USED,
    FoundRRset,
    RRsetEntry,
    RRsetKey,
    failure_key,
    key_of,
    pack_failure,
    pack_negative,
    pack_rrset,
    ttl_s_of,
    unpack,
    unpack_failure,
    unpack_proofs,
)
from dns_node.resolver.cache.shared_entries import find_shared, publish, version_of
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.cache.stale_entries import (
    find_latest,
    find_superseded,
    is_alias,
    learnt_s_of,
    tombstone,
)
from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A

RRSET_SIZE_OCTETS_MAX: Final = 65_536
SECOND_CHANCES_MAX: Final = 32
FAILURE_TTL_S_MIN: Final = 1
FAILURE_TTL_S_MAX: Final = 300
"""Bounds on the time for which a resolution failure is cached (RFC 9520 section 3.2)."""

_WHOLE_NAME: Final = WHOLE_NAME.to_bytes(2, "big")
_CNAME_SUFFIX: Final = b"\0\5"
_DNAME_SUFFIX: Final = b"\0\x27"


class RRsetCache:
    """The RRset cache, limited to *size_octets_max*.

    *settings* gives the limits for TTLs and stale data. Unless *trusts_unproven_nxdomain* is set,
    an NXDOMAIN covers the names below it only if it is DNSSEC-secure. New entries are also written
    to *shared*, the table of all workers.
    """

    def __init__(
        self,
        size_octets_max: int,
        settings: CacheSettings = CacheSettings(),  # noqa: B008 (it is immutable)
        *,
        trusts_unproven_nxdomain: bool = True,
        shared: SharedTable | None = None,
        invalidations: Invalidations | None = None,
    ):
        self.size_octets_max = size_octets_max
        self.settings = settings
        self.trusts_unproven_nxdomain = trusts_unproven_nxdomain
        self.hits = self.misses = self.evictions = 0
        self._prefetch_percent = PREFETCH.percent
        self._shared = shared
        self._learnt: set[RRsetKey] | None = None
        self._invalidations = invalidations or Invalidations()
        self.size_octets = 0
        self._entries: dict[RRsetKey, RRsetEntry] = {}
        self._slots: list[RRsetEntry | None] = []
        self._free: list[int] = []
        self._hand = 0
        self._next_swept = 0
        self._nxdomains = self._dnames = 0

    def __len__(self) -> int:
        return len(self._entries)

    @property
    def is_shared(self) -> bool:
        """Whether there is a table of all workers behind this cache."""
        return self._shared is not None

    def set_prefetch_percent(self, percent: int) -> None:
        """Set the last part of an entry's lifetime, in which a prefetch renews it."""
        self._prefetch_percent = percent

    # Storing

    def put(
        self,
        owned: OwnedRRset,
        credibility: Credibility,
        now_s: float,
        until_s: float = math.inf,
        proofs: tuple[OwnedRRset, ...] = (),
    ) -> bool:
        """Store an RRset, expiring no later than *until_s*; return False if it was not stored.

        *until_s* prevents a zone's records about its own name servers from outliving its delegation
        (ghost domains). An RRset that was expanded from a wildcard expires with its *proofs*.
        """
        rrset, settings = owned.rrset, self.settings
        ttl_s = min(rrset.ttl_s, settings.ttl_max_s, *[each.rrset.ttl_s for each in proofs])
        if owned.security is not Security.SECURE:
            ttl_s = max(ttl_s, settings.ttl_min_s)
        if until_s < now_s + ttl_s:
            ttl_s = int(until_s - now_s)
        if owned.security is Security.BOGUS or not rrset.rdatas or ttl_s <= 0:
            return False
        state = credibility | owned.security << SECURITY_SHIFT
        key = key_of(owned.owner, rrset.rrtype)
        packed = pack_rrset(rrset, ttl_s, proofs)
        return self._put(RRsetEntry(key, packed, now_s + ttl_s, state), now_s)

    def put_negative(
        self, negative: NegativeAnswer, ttl_s: int, credibility: Credibility, now_s: float
    ) -> bool:
        """Store a negative answer for *ttl_s* at most; return False if it was not stored."""
        ttl_s = min(ttl_s, self.settings.negative_ttl_max_s)
        if negative.security is Security.BOGUS or ttl_s <= 0:
            return False
        packed = pack_negative(negative, ttl_s)
        if len(packed) > PROOFS_SIZE_OCTETS_MAX:
            return False
        state = credibility | negative.security << SECURITY_SHIFT | NEGATIVE
        key = key_of(negative.owner, negative.rrtype)
        return self._put(RRsetEntry(key, packed, now_s + ttl_s, state), now_s)

    def put_failure(
        self,
        question: Question,
        ttl_s: int,
        now_s: float,
        errors: tuple[ExtendedError, ...] = (),
        *,
        is_cd: bool = False,
    ) -> bool:
        """Record that *question* could not be resolved.  Failures with CD are separate, as a failed
        validation does not concern clients that validate themselves."""
        ttl_s = min(max(ttl_s, FAILURE_TTL_S_MIN), FAILURE_TTL_S_MAX)
        key = failure_key(question, is_cd)
        return self._put(RRsetEntry(key, pack_failure(errors), now_s + ttl_s, FAILURE), now_s)

    def put_refresh_failure(
        self, question: Question, now_s: float, errors: tuple[ExtendedError, ...], *, is_cd: bool
    ) -> None:
        """Record that the expired data for *question* could not be refreshed. This starts the
        failure recheck timer of RFC 8767."""
        key, until_s = _hold_key(question, is_cd), now_s + self.settings.stale_ttl_s
        self._put(RRsetEntry(key, pack_failure(errors), until_s, FAILURE), now_s)

    def put_tombstone(
        self, key: RRsetKey, credibility: Credibility, security: Security, now_s: float
    ) -> None:
        """Record that an uncacheable answer, such as one with a TTL of 0, was received for *key*.
        Older entries are then no longer served, not even as stale data."""
        self._put(tombstone(key, credibility | security << SECURITY_SHIFT, now_s), now_s)

    def _put(self, entry: RRsetEntry, now_s: float) -> bool:
        is_stored = self._store(entry, now_s)
        if is_stored and self._shared is not None:
            publish(self._shared, entry, now_s)
        return is_stored

    def _store(self, entry: RRsetEntry, now_s: float) -> bool:
        key, size_octets = entry.key, entry.size_octets
        if size_octets > min(RRSET_SIZE_OCTETS_MAX, self.size_octets_max // 4):
            return False
        old = self._entries.get(key)
        if old is not None:
            if now_s < old.expires_s and old.strength > entry.strength and self._is_valid(old):
                return False
            self._remove(old)
        entry.stamp = self._invalidations.stamp
        self._count(entry, 1)
        for refuted in find_superseded(self.entry, entry, self._denials):
            self._invalidate(refuted, now_s)
        if self.size_octets + size_octets > self.size_octets_max:
            self._evict(size_octets)
        if self._free:
            entry.slot = self._free.pop()
            self._slots[entry.slot] = entry
        else:
            entry.slot = len(self._slots)
            self._slots.append(entry)
        self._entries[key] = entry
        self.size_octets += size_octets
        return True

    def _invalidate(self, entry: RRsetEntry, now_s: float) -> None:
        """Replace *entry* with a tombstone, an entry without data. The tombstone keeps older
        entries, which *entry* superseded, from being served again."""
        ended = tombstone(entry.key, entry.state, learnt_s_of(entry))
        ended.slot, ended.stamp = entry.slot, self._invalidations.stamp
        self._count(entry, -1)
        self.size_octets -= len(entry.packed)
        self._entries[entry.key] = self._slots[entry.slot] = ended
        if self._shared is not None:
            publish(self._shared, ended, now_s)

    # Finding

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
        """Return the cached RRset or negative answer for *owner* and *rrtype*, or None. The
        negative answer may be an NXDOMAIN for an ancestor.

        Entries above *boundary*, the domain that is responsible for *owner*, are ignored.
        Aliases are not followed; see `find_alias`. With *allows_stale*, stale data is returned if
        there is nothing fresh.
        """
        entry = self.entry(key_of(owner, rrtype))
        if (
            entry is not None
            and now_s < entry.expires_s
            and entry.packed
            and entry.state & CREDIBILITY_BITS >= credibility_min
            and not (self._nxdomains and self._is_hidden(owner, entry, now_s))
        ):
            self.hits += 1
            return self._found(entry, owner, now_s)
        denials = self._denials(owner)
        for denial in denials:
            if (
                len(denial.owner) >= len(boundary)
                and denial.state & CREDIBILITY_BITS >= credibility_min
                and now_s < denial.expires_s
                and denial.packed
                and (denial.owner == owner or self.trusts_unproven_nxdomain or denial.is_secure)
            ):
                self.hits += 1
                return self._found(denial, denial.owner, now_s)
        self.misses += 1
        if not allows_stale or entry is None and not denials:
            return None
        entry = self._stale(owner, rrtype, now_s, boundary, credibility_min)
        if entry is None or is_alias(entry, owner, rrtype):
            return None
        return self._found(entry, entry.owner, now_s, is_stale=True)

    def find_alias(
        self,
        owner: WireName,
        now_s: float,
        *,
        allows_stale: bool = False,
        rrtype: int = A,
        boundary: WireName = ROOT,
    ) -> FoundRRset | None:
        """Return the cached CNAME of *owner*, or else the closest DNAME above it but within
        *boundary*, or None. A stale alias is returned only if there is no newer entry for
        *owner* and *rrtype*."""
        suffix, has_expired, live = _CNAME_SUFFIX, False, None
        for name in ancestors(owner) if self._dnames else (owner,):
            if len(name) < len(boundary):
                break
            entry = self.entry(name + suffix)
            suffix = _DNAME_SUFFIX
            if entry is None or entry.state & KIND_BITS:
                continue
            if now_s >= entry.expires_s:
                has_expired = True
            elif entry.state & CREDIBILITY_BITS >= Credibility.ANSWER:
                live = self._found(entry, name, now_s)
                break
        entry = (
            self._stale(owner, rrtype, now_s, boundary) if allows_stale and has_expired else None
        )
        if entry is None or not is_alias(entry, owner, rrtype):
            return live
        return self._found(entry, entry.owner, now_s, is_stale=True)

    def find_failure(
        self, question: Question, now_s: float, *, is_cd: bool = False
    ) -> ResolutionFailure | None:
        """Return the recent failure to resolve *question*, None when there is none."""
        entry = self.entry(failure_key(question, is_cd))
        if entry is None or now_s >= entry.expires_s:
            return None
        entry.state |= USED
        return unpack_failure(question, entry)

    def find_refresh_failure(
        self, question: Question, now_s: float, *, is_cd: bool, boundary: WireName
    ) -> ResolutionFailure | None:
        """Return the recent failure to refresh the expired data for *question*
        (`put_refresh_failure`). Return None if there is none, or if servers have answered since."""
        hold = self.entry(_hold_key(question, is_cd))
        if hold is None or now_s >= hold.expires_s:
            return None
        stale = self._stale(question.qname, question.qtype, now_s, boundary)
        if stale is None or learnt_s_of(stale) > hold.expires_s - self.settings.stale_ttl_s:
            return None
        return unpack_failure(question, hold)

    def entry(self, key: RRsetKey) -> RRsetEntry | None:
        """Return the entry under *key* as it is: live, expired or a tombstone."""
        entry = self._entries.get(key)
        return entry if entry is None or self._is_valid(entry) else None

    def _is_valid(self, entry: RRsetEntry) -> bool:
        return self._invalidations.is_valid(entry.stamp, Table.RRSET, entry.key)

    def _denials(self, owner: WireName) -> list[RRsetEntry]:
        """Return the NXDOMAINs at and above *owner* and their tombstones, the closest first. The
        list is empty while the cache has no NXDOMAIN."""
        names = ancestors(owner) if self._nxdomains else ()
        found = [entry for name in names if (entry := self._entries.get(name + _WHOLE_NAME))]
        return found and list(filter(self._is_valid, found))

    def entries(self) -> Iterator[RRsetEntry]:
        """Yield all entries as they are. The cache must not change during the iteration."""
        return filter(self._is_valid, filter(None, self._slots))

    def has_no_data(self, owner: WireName, rrtype: int, now_s: float) -> bool:
        """Return whether any worker has a fresh NODATA for *owner* and *rrtype*, however
        credible."""
        key = key_of(owner, rrtype)
        self._copy_shared([key], now_s)
        entry = self.entry(key)
        if entry is None or entry.state & KIND_BITS != NEGATIVE or now_s >= entry.expires_s:
            return False
        entry.state |= USED
        return True

    def _stale(
        self,
        owner: WireName,
        rrtype: int,
        now_s: float,
        boundary: WireName,
        credibility_min: Credibility = Credibility.ANSWER,
    ) -> RRsetEntry | None:
        """Return the latest entry about *owner* and *rrtype* if it may be served as stale."""
        believes = self.trusts_unproven_nxdomain
        entry = find_latest(
            self.entry, owner, rrtype, boundary, credibility_min, trusts_unproven_nxdomain=believes
        )
        if entry is None or not entry.packed:
            return None
        return entry if 0 <= now_s - entry.expires_s < self.settings.stale_max_s else None

    def _is_hidden(self, owner: WireName, entry: RRsetEntry, now_s: float) -> bool:
        """Return whether *entry* is overridden by a cached NXDOMAIN for *owner* that is at least as
        secure.

        Their ages need not be compared: storing newer data that is at least as secure invalidates
        the NXDOMAIN (`find_superseded`).
        """
        hiding = self.entry(owner + _WHOLE_NAME)
        return (
            hiding is not None
            and hiding is not entry
            and hiding.hides
            and now_s < hiding.expires_s
            and hiding.is_secure >= entry.is_secure
        )

    def _found(
        self, entry: RRsetEntry, owner: WireName, now_s: float, *, is_stale: bool = False
    ) -> FoundRRset:
        """Decode *entry* as a cache hit with its remaining TTL, and mark the entry as used."""
        left_s = self.settings.stale_ttl_s if is_stale else math.ceil(entry.expires_s - now_s)
        kept, left_s, ttl_s = unpack(entry, owner, left_s, is_stale=is_stale)
        state = entry.state
        # The TTL of a cached reply is rounded, so its prefetch may come a second earlier.
        is_due = not is_stale and left_s <= ttl_s * self._prefetch_percent // 100 + 1
        entry.state |= USED
        credibility = CREDIBILITIES[state & CREDIBILITY_BITS]
        return FoundRRset(kept, left_s, credibility, is_stale, is_due, unpack_proofs(entry, left_s))

    # Removing

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove the entries that are withdrawn, or too old even for a stale answer, from the next
        *slots_max* slots; return their number."""
        removed, stale_s = 0, self.settings.stale_max_s
        for _ in range(min(slots_max, len(self._slots))):
            self._next_swept %= len(self._slots)
            entry = self._slots[self._next_swept]
            self._next_swept += 1
            if entry is None:
                continue
            if now_s >= entry.expires_s + (
                0 if entry.is_failure else stale_s
            ) or not self._is_valid(entry):
                self._remove(entry)
                removed += 1
        return removed

    def _evict(self, size_octets: int) -> None:
        skips_left, slots = SECOND_CHANCES_MAX, self._slots
        while self.size_octets + size_octets > self.size_octets_max:
            self._hand %= len(slots)
            entry = slots[self._hand]
            self._hand += 1
            if entry is None:
                continue
            if entry.state & USED and skips_left:
                skips_left -= 1
                entry.state &= ~USED
            else:
                self.evictions += 1
                self._remove(entry)

    def _remove(self, entry: RRsetEntry) -> None:
        del self._entries[entry.key]
        self._slots[entry.slot] = None
        self._free.append(entry.slot)
        self.size_octets -= entry.size_octets
        self._count(entry, -1)

    def _count(self, entry: RRsetEntry, number: int) -> None:
        """Add *number* to the count of NXDOMAIN or DNAME entries, if *entry* is one. Lookups search
        ancestor names only while these counts are nonzero."""
        suffix = entry.key[-2:]
        if suffix == _WHOLE_NAME and entry.hides:
            self._nxdomains += number
        elif suffix == _DNAME_SUFFIX:
            self._dnames += number

    # Sharing with other workers

    def read_shared(self, keys: Iterable[RRsetKey], now_s: float) -> bool:
        """Copy the entries under *keys* that are newer in the shared table. Return whether the
        cache changed; the caller then repeats its search, so the last miss does not count."""
        has_changed = self._copy_shared(keys, now_s)
        self.misses = max(0, self.misses - has_changed)
        return has_changed

    def _copy_shared(self, keys: Iterable[RRsetKey], now_s: float) -> bool:
        if self._shared is None:
            return False
        has_changed = False
        for key in keys:
            entry, own = find_shared(self._shared, key, now_s), self.entry(key)
            if entry is not None and (own is None or version_of(own) < version_of(entry)):
                has_changed |= self._store(entry, version_of(entry))
        return has_changed

    def note_learnt(self, key: RRsetKey) -> None:
        """Queue *key*, whose entry was just received from servers, for `take_learnt`."""
        if self._learnt is not None:
            self._learnt.add(key)

    def take_learnt(self) -> set[RRsetKey]:
        """Return the keys queued since the last call. The first call starts the queue."""
        keys, self._learnt = self._learnt, set()
        return keys or set()

    def stop_publishing(self) -> None:
        """Discard the queued keys, and queue no more until the next `take_learnt`."""
        self._learnt = None

    # Export and import

    def dump(self, now_s: float, keys: Iterable[RRsetKey] | None = None) -> Iterator[RRsetEntry]:
        """Yield the unexpired RRsets and negative answers, all of them or only those for *keys*.
        The cache must not change during the iteration."""
        for entry in self.entries() if keys is None else map(self.entry, keys):
            if entry and now_s < entry.expires_s and entry.packed and not entry.is_failure:
                yield entry

    def load(self, entries: Iterable[RRsetEntry], now_s: float) -> int:
        """Store the unexpired *entries* from an earlier `dump`, whose times must be from the same
        clock. Return the number stored."""
        number = 0
        for entry in entries:
            ttl_s, own = ttl_s_of(entry), self.entry(entry.key)
            is_ended = own and not own.packed and own.expires_s >= entry.expires_s - ttl_s
            if now_s < entry.expires_s <= now_s + ttl_s and not is_ended:
                number += self._put(entry, now_s)
        return number


def _hold_key(question: Question, is_cd: bool) -> RRsetKey:
    """Return the cache key for a failed refresh of *question*. It has the layout of `failure_key`,
    with a different flag octet."""
    return question.qname + (b"\3" if is_cd else b"\2") + question.qtype.to_bytes(2, "big")
