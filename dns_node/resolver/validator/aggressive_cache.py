"""Answers questions from cached NSEC and NSEC3 records (RFC 8198).

A name that is covered by a validated record is known not to exist, so no query is needed. This
absorbs floods of queries for random names.

Only records from SECURE answers are cached, each no longer than negative answers of its zone (RFC
9077) and the configured TTL limits. NSEC3 records with opt-out are not used, and neither are
records that were made up for one name.
"""

from bisect import bisect_right, insort
from collections.abc import Iterable
from itertools import islice
from typing import Final

import msgspec

from dns_node.dns.dnssec import denial
from dns_node.dns.dnssec.denial import Absence, Proof
from dns_node.dns.dnssec.nsec3 import hash_name
from dns_node.dns.dnssec.records import Nsec, Nsec3
from dns_node.resolver.budget import Budget, BudgetExceeded
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.validator.claim import SynthesizedAnswer
from dns_node.resolver.validator.nsec3_proofs import Nsec3Proofs
from dns_node.resolver.validator.proofs import Proofs, collect
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.names import ROOT, ancestors, canonical_key, is_subdomain, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, CNAME, DS, RRSIG, SOA
from dns_node.wire.soa import negative_ttl_s

_ZONE_OCTETS: Final = 640
_RECORD_OCTETS: Final = 240
"""The memory of a zone and of a cached RRset, besides their variable parts."""

RECORDS_OF_ZONE_MAX: Final = 4096

LABELS_HASHED_MAX: Final = 8
"""Maximum depth below the closest encloser for NSEC3 lookups. For deeper names, hashing would cost
more than a query."""

ITERATIONS_MAX: Final = 10

_NEVER_ALIASED: Final = (25, DS)
"""Types (KEY and DS) for which no alias is synthesized."""


class _CachedProof(msgspec.Struct, frozen=True, gc=False):
    """A cached NSEC or NSEC3 record, with its signed RRset and its expiry time."""

    record: Nsec | Nsec3
    owned: OwnedRRset
    expires_s: float


class _Zone:
    """The cached records of one zone: NSEC records in canonical order, or NSEC3 records by hash.

    *salt* and *iterations* are the parameters of the NSEC3 records.
    """

    __slots__ = (
        "iterations",
        "keys",
        "kept",
        "records_octets",
        "salt",
        "soa",
        "soa_expires_s",
        "stamp",
        "wildcards",
    )

    def __init__(self, soa: OwnedRRset, soa_expires_s: float):
        self.soa, self.soa_expires_s = soa, soa_expires_s
        self.keys: list[tuple[bytes, ...]] = []
        self.kept: dict[tuple[bytes, ...], _CachedProof] = {}
        self.salt, self.iterations = b"", -1
        self.wildcards: dict[tuple[WireName, int], tuple[OwnedRRset, float]] = {}
        self.records_octets = self.stamp = 0

    @property
    def records(self) -> int:
        return 1 + len(self.keys) + len(self.wildcards)

    @property
    def size_octets(self) -> int:
        return _ZONE_OCTETS + _size_octets(self.soa) + self.records_octets

    def put(self, key: tuple[bytes, ...], kept: _CachedProof) -> None:
        if old := self.kept.get(key):
            self.records_octets -= _size_octets(old.owned)
        else:
            insort(self.keys, key)
        self.kept[key] = kept
        self.records_octets += _size_octets(kept.owned)

    def put_wildcard(self, wildcard: WireName, owned: OwnedRRset, expires_s: float) -> None:
        key = wildcard, owned.rrset.rrtype
        if old := self.wildcards.get(key):
            self.records_octets -= _size_octets(old[0])
        self.wildcards[key] = owned, expires_s
        self.records_octets += _size_octets(owned)

    def clear(self) -> None:
        self.keys.clear()
        self.kept.clear()
        self.wildcards.clear()
        self.records_octets = 0

    def nearest(self, key: tuple[bytes, ...], *, wraps: bool) -> _CachedProof | None:
        """Return the record at *key* or the closest one before it, possibly expired.  With
        *wraps*, the last record (NSEC3) covers the hashes before the first."""
        at = bisect_right(self.keys, key) - 1
        if at < 0 and not (wraps and self.keys):
            return None
        return self.kept[self.keys[at]]


class AggressiveCache:
    """The cached NSEC and NSEC3 records of all zones. The least recently used zone is evicted
    first."""

    def __init__(
        self,
        settings: ResolverSettings,
        size_octets_max: int,
        invalidations: Invalidations | None = None,
    ):
        self._limits = settings.limits
        self._invalidations = invalidations or Invalidations()
        self._ttl_max_s = min(settings.cache.ttl_max_s, settings.cache.negative_ttl_max_s)
        self._size_octets_max = size_octets_max
        self._zones: dict[WireName, _Zone] = {}
        self._size_octets = 0

    def __len__(self) -> int:
        return sum(zone.records for zone in self._zones.values())

    def learn(
        self,
        apex: WireName,
        authority: Iterable[OwnedRRset],
        wildcards: Iterable[tuple[WireName, OwnedRRset]],
        now_s: float,
    ) -> None:
        """Cache the SOA, NSEC and NSEC3 RRsets in *authority*, which must be SECURE and belong to
        the zone *apex*.

        *wildcards* holds a (wildcard name, RRset) pair for each answer that was expanded from a
        wildcard. These are cached too.
        """
        authority = tuple(authority)
        zone = self._pop(apex)
        if zone is not None and not self._is_valid(apex, zone):
            zone = None
        soa = next((owned for owned in authority if owned.rrset.rrtype == SOA), None)
        if soa is not None:
            ttl_s = min(negative_ttl_s(soa.rrset), self._ttl_max_s)
            if zone is None:
                zone = _Zone(soa, now_s + ttl_s)
            zone.soa, zone.soa_expires_s = soa, now_s + ttl_s
        if zone is None:
            # Without the SOA the TTL of negative answers is unknown.
            return
        zone.stamp = self._invalidations.stamp
        self._add_proofs(zone, collect(apex, authority), now_s)
        if soa is None:
            for wildcard, owned in wildcards:
                zone.put_wildcard(wildcard, owned, now_s + min(owned.rrset.ttl_s, self._ttl_max_s))
        if zone.records > RECORDS_OF_ZONE_MAX or zone.size_octets > self._size_octets_max // 2:
            zone.clear()
        self._zones[apex] = zone
        self._size_octets += zone.size_octets
        while self._size_octets > self._size_octets_max:
            self._pop(next(iter(self._zones)))

    def _pop(self, apex: WireName) -> _Zone | None:
        zone = self._zones.pop(apex, None)
        if zone is not None:
            self._size_octets -= zone.size_octets
        return zone

    def _add_proofs(self, zone: _Zone, proofs: Proofs, now_s: float) -> None:
        ttl_max_s = max(0.0, zone.soa_expires_s - now_s)
        records: tuple[Nsec | Nsec3, ...] = proofs.nsecs or proofs.nsec3s
        if proofs.nsecs and proofs.nsec3s:
            return
        for record, owned in zip(records, proofs.owned, strict=True):
            if _is_minimal(record):
                continue
            kept = _CachedProof(record, owned, now_s + min(owned.rrset.ttl_s, ttl_max_s))
            if isinstance(record, Nsec):
                if zone.iterations >= 0:
                    zone.clear()
                    zone.iterations = -1
                zone.put(canonical_key(record.owner), kept)
            elif record.iterations <= ITERATIONS_MAX and not record.is_opt_out:
                if (zone.salt, zone.iterations) != (record.salt, record.iterations):
                    zone.clear()
                    zone.salt, zone.iterations = record.salt, record.iterations
                zone.put((record.owner_hash,), kept)

    def synthesize(
        self, question: Question, now_s: float, boundary: WireName = ROOT
    ) -> SynthesizedAnswer | None:
        """Synthesize the answer to *question* from cached NSEC or NSEC3 records, or return None if
        they don't cover it. Only zones at or below *boundary* are used."""
        qname, qtype = question.qname, question.qtype
        if not self._zones or qtype in (ANY, RRSIG):
            return None
        start = parent(qname) if qtype == DS and qname[0] else qname
        apex = next(filter(self._zones.__contains__, ancestors(start)), None)
        if apex is None or len(apex) < len(boundary):
            return None
        zone = self._zones[apex]
        if now_s >= zone.soa_expires_s or not self._is_valid(apex, zone):
            self._pop(apex)
            return None
        if zone.iterations < 0:
            found = self._by_nsec(apex, zone, qname, qtype, now_s)
        else:
            found = self._by_nsec3(apex, zone, qname, qtype, now_s)
        if found is not None:
            self._zones[apex] = self._zones.pop(apex)
        return found

    def _by_nsec(
        self, apex: WireName, zone: _Zone, qname: WireName, qtype: int, now_s: float
    ) -> SynthesizedAnswer | None:
        nearest = zone.nearest(canonical_key(qname), wraps=False)
        if nearest is None or not isinstance(nearest.record, Nsec):
            return None
        record, used = nearest.record, [nearest]
        if record.owner != qname and not is_subdomain(record.next_name, qname):
            if not denial.covers(record, qname, apex):
                return None
            wildcard = b"\1*" + denial.closest_encloser(record, qname)
            wildcard_proof = zone.nearest(canonical_key(wildcard), wraps=False)
            if wildcard_proof is None or not isinstance(wildcard_proof.record, Nsec):
                return None
            if wildcard_proof is not nearest:
                used.append(wildcard_proof)
            if wildcard_proof.record.owner == wildcard:
                if wildcard_proof.record.has(qtype):
                    return _expanded(zone, wildcard, qname, qtype, [nearest], now_s)
                if wildcard_proof.record.has(CNAME) and qtype not in _NEVER_ALIASED:
                    return _expanded(zone, wildcard, qname, CNAME, [nearest], now_s, is_alias=True)
        records = [kept.record for kept in used if isinstance(kept.record, Nsec)]
        proof = denial.prove_absence(qname, qtype, apex, records)
        return _negative(zone, proof, used, now_s)

    def _by_nsec3(
        self, apex: WireName, zone: _Zone, qname: WireName, qtype: int, now_s: float
    ) -> SynthesizedAnswer | None:
        def find(name: WireName, *, is_match: bool) -> _CachedProof | None:
            key = (hash_name(name, zone.salt, zone.iterations),)
            kept = zone.nearest(key, wraps=not is_match)
            return kept if kept is None or not is_match or zone.kept.get(key) is kept else None

        used: list[_CachedProof] = []
        next_closer: WireName | None = None
        for number, name in enumerate(ancestors(qname)):
            if number > LABELS_HASHED_MAX or len(name) < len(apex):
                return None
            if (encloser := find(name, is_match=True)) is not None:
                used.append(encloser)
                break
            next_closer = name
        else:
            return None
        if next_closer is not None:
            wildcard = b"\1*" + parent(next_closer)
            for name in (next_closer, wildcard):
                kept = find(name, is_match=False)
                if kept is None:
                    return None
                if kept not in used:
                    used.append(kept)
        records = [kept.record for kept in used if isinstance(kept.record, Nsec3)]
        try:
            proof = Nsec3Proofs(apex, records, Budget(self._limits, now_s)).prove_absence(
                qname, qtype
            )
        except BudgetExceeded:
            return None
        return _negative(zone, proof, used, now_s)

    def _is_valid(self, apex: WireName, zone: _Zone) -> bool:
        return self._invalidations.is_valid(zone.stamp, Table.PROOF, apex)

    def sweep(self, now_s: float, zones_max: int) -> int:
        """Check the *zones_max* least recently used zones and remove the expired ones; return the
        number removed."""
        removed = 0
        for name in list(islice(self._zones, zones_max)):
            if now_s >= self._zones[name].soa_expires_s:
                self._pop(name)
                removed += 1
        return removed


def _size_octets(owned: OwnedRRset) -> int:
    return _RECORD_OCTETS + len(owned.owner) + owned.data_octets


def _is_minimal(record: Nsec | Nsec3) -> bool:
    """Return whether *record* covers only one name, so that it was made for one reply (RFC 4470,
    RFC 7129 appendix B). Some online signers list types in it that suit only that question."""
    if isinstance(record, Nsec):
        return record.next_name == b"\1\0" + record.owner
    owner, following = record.owner_hash, record.next_hash
    return owner != following and following.startswith(owner[: len(owner) // 2])


def _negative(
    zone: _Zone, proof: Proof | None, used: list[_CachedProof], now_s: float
) -> SynthesizedAnswer | None:
    if proof is None or proof.is_opt_out:
        return None
    rcode = NXDOMAIN if proof.absence is Absence.NAME else NOERROR
    ends_s = min(zone.soa_expires_s, *(kept.expires_s for kept in used))
    ttl_s = int(ends_s - now_s)
    if ttl_s <= 0:
        return None
    owned = (zone.soa, *(kept.owned for kept in used))
    return SynthesizedAnswer(rcode, (), tuple(_cap_ttl(each, ttl_s) for each in owned), ttl_s)


def _expanded(
    zone: _Zone,
    wildcard: WireName,
    qname: WireName,
    rrtype: int,
    used: list[_CachedProof],
    now_s: float,
    *,
    is_alias: bool = False,
) -> SynthesizedAnswer | None:
    found = zone.wildcards.get((wildcard, rrtype))
    if found is None:
        return None
    owned, expires_s = found
    ttl_s = int(min(expires_s, *(kept.expires_s for kept in used)) - now_s)
    if ttl_s <= 0:
        return None
    answer = _cap_ttl(msgspec.structs.replace(owned, owner=qname), ttl_s)
    target = owned.rrset.rdatas[0] if is_alias else None
    proofs = tuple(_cap_ttl(each.owned, ttl_s) for each in used)
    return SynthesizedAnswer(NOERROR, (answer,), proofs, ttl_s, target)


def _cap_ttl(owned: OwnedRRset, ttl_s: int) -> OwnedRRset:
    rrset = msgspec.structs.replace(owned.rrset, ttl_s=min(owned.rrset.ttl_s, ttl_s))
    return msgspec.structs.replace(owned, rrset=rrset)
