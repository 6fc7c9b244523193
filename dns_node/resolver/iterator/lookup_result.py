"""The result of looking up one name and type, whether from the cache, our own zones or servers."""

import math
from typing import Final

import msgspec

from dns_node.resolver.cache.negative_answers import WHOLE_NAME, NegativeAnswer
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.rrset_entry import FoundRRset, RRsetKey, key_of
from dns_node.resolver.cache.stale_entries import CNAME_EXEMPT_TYPES
from dns_node.resolver.question import OwnedRRset, Question, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.response_kinds import (
    AliasResponse,
    ClassifiedResponse,
    NameTooLong,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
)
from dns_node.resolver.validator.claim import ValidationResult
from dns_node.resolver.validator.proofs import wildcard_proofs
from dns_node.wire.codes import NOERROR, NXDOMAIN, YXDOMAIN
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME, DS, HTTPS, NS
from dns_node.wire.spelling import synthesize_cname

TTL_S_MAX: Final = 0x7FFF_FFFF
_RESULTS: Final = PositiveAnswer, AliasResponse, NoDataResponse, NxDomainResponse, NameTooLong


class LookupResult(msgspec.Struct, frozen=True, gc=False):
    """The data for one name and type.

    *target* is the name to continue with when the answer holds only aliases.  *ttl_s* is how long
    the whole result may be cached.  *is_local*: it comes from our own zones. *is_due*: it comes
    from a cache entry that is about to expire.
    """

    rcode: int
    answer: tuple[OwnedRRset, ...] = ()
    authority: tuple[OwnedRRset, ...] = ()
    target: WireName | None = None
    ttl_s: int = 0
    security: Security = Security.INDETERMINATE
    is_stale: bool = False
    is_local: bool = False
    is_due: bool = False


def from_cache(
    cache: RRsetCache,
    question: Question,
    now_s: float,
    *,
    needs_validated: bool,
    allows_stale: bool = False,
    boundary: WireName = ROOT,
) -> LookupResult | None:
    """Return the cached result for *question*, or None.

    With *needs_validated*, data that was never validated is ignored. Data about names above
    *boundary*, the domain that is responsible for the name, is always ignored.
    """
    qname, qtype = question.qname, question.qtype
    found = cache.find(qname, qtype, now_s, allows_stale=allows_stale, boundary=boundary)
    if found is not None and qtype == DS and _is_unproven_nxdomain(found):
        return None  # It may be from the child zone, which has no authority over its DS.
    if found is not None and not found.is_stale and _may_use(found, needs_validated):
        return _from_entry(found)
    if qtype not in CNAME_EXEMPT_TYPES:
        alias = cache.find_alias(
            qname, now_s, allows_stale=allows_stale, rrtype=qtype, boundary=boundary
        )
        if alias and _may_use(alias, needs_validated) and (found is None or not alias.is_stale):
            return _from_alias(qname, alias)
    if found is not None and _may_use(found, needs_validated):
        return _from_entry(found)
    return None


def _is_unproven_nxdomain(found: FoundRRset) -> bool:
    kept = found.kept
    is_nxdomain = isinstance(kept, NegativeAnswer) and kept.is_nxdomain
    return is_nxdomain and kept.security is not Security.SECURE


def _may_use(found: FoundRRset, needs_validated: bool) -> bool:
    return not needs_validated or found.kept.security is not Security.INDETERMINATE


def _from_entry(found: FoundRRset) -> LookupResult:
    kept = found.kept
    if isinstance(kept, OwnedRRset):
        return _from_found(found, NOERROR, (kept,), found.proofs)
    return _from_found(found, NXDOMAIN if kept.is_nxdomain else NOERROR, (), kept.authority)


def _from_alias(qname: WireName, found: FoundRRset) -> LookupResult:
    owned = found.kept
    assert isinstance(owned, OwnedRRset), "an alias is an RRset"
    target = owned.rrset.rdatas[0]
    if owned.rrset.rrtype == CNAME:
        return _from_found(found, NOERROR, (owned,), found.proofs, target)
    target = qname[: -len(owned.owner)] + target
    if len(target) > NAME_OCTETS_MAX:
        return _from_found(found, YXDOMAIN, (owned,), ())
    cname = OwnedRRset(qname, synthesize_cname(owned.rrset, target), owned.security)
    return _from_found(found, NOERROR, (owned, cname), (), target)


def _from_found(
    found: FoundRRset,
    rcode: int,
    answer: tuple[OwnedRRset, ...],
    authority: tuple[OwnedRRset, ...],
    target: WireName | None = None,
) -> LookupResult:
    ttl_s, security = found.ttl_s, found.kept.security
    return LookupResult(
        rcode, answer, authority, target, ttl_s, security, found.is_stale, is_due=found.is_due
    )


def from_servers(
    classified: ClassifiedResponse,
    validated: ValidationResult | None,
    settings: CacheSettings,
    delegation: Delegation,
    now_s: float,
    ttl_max_s: int = TTL_S_MAX,
) -> LookupResult:
    """Convert *classified*, a response from the servers of *delegation*, to a `LookupResult`.

    *validated* is the result of its DNSSEC validation, or None if it was not validated. The NS
    RRset of a zone expires with the delegation.
    """
    target, rcode, ttl_s = None, NOERROR, TTL_S_MAX
    assert isinstance(classified, _RESULTS), "the response is an answer"
    answer = classified.aliases
    if isinstance(classified, PositiveAnswer):
        answer += classified.answer
    elif isinstance(classified, AliasResponse):
        target = classified.target
    elif isinstance(classified, NameTooLong):
        rcode = YXDOMAIN
    else:
        rcode = NXDOMAIN if isinstance(classified, NxDomainResponse) else NOERROR
        is_bare = classified.soa is None and not classified.ttl_s
        ttl_s = settings.bare_negative_ttl_s if is_bare else classified.ttl_s
        ttl_s = min(ttl_s, settings.negative_ttl_max_s)
    authority, security = classified.authority, Security.INDETERMINATE
    if validated is not None:
        answer, authority, security = validated.answer, validated.authority, validated.security
        if security is Security.SECURE:
            rcode = validated.rcode
    if answer and answer[-1].rrset.rrtype == NS:
        answer = tuple(_cap_ttl(owned, delegation, now_s) for owned in answer)
    ttl_min_s, ttl_max_s = min(settings.ttl_min_s, ttl_max_s), min(settings.ttl_max_s, ttl_max_s)
    ttls_s = [owned.rrset.ttl_s for owned in answer]
    ttl_s = min(ttl_s, ttl_max_s, *ttls_s)
    if answer and max(ttls_s) > ttl_max_s:
        answer = tuple(_with_ttl(owned, min(owned.rrset.ttl_s, ttl_max_s)) for owned in answer)
    if ttl_s < ttl_min_s and answer and security is not Security.SECURE:
        ttl_s = ttl_min_s
    return LookupResult(rcode, answer, authority, target, ttl_s, security)


def _cap_ttl(owned: OwnedRRset, delegation: Delegation, now_s: float) -> OwnedRRset:
    rrset = owned.rrset
    left_s = delegation.limit_s(owned.owner, rrset.rrtype) - now_s
    if rrset.ttl_s <= left_s:
        return owned
    return _with_ttl(owned, max(0, math.ceil(left_s)))


def _with_ttl(owned: OwnedRRset, ttl_s: int) -> OwnedRRset:
    return OwnedRRset(owned.owner, owned.rrset.with_ttl(ttl_s), owned.security)


def cache_result(
    cache: RRsetCache,
    question: Question,
    classified: ClassifiedResponse,
    validated: ValidationResult | None,
    result: LookupResult,
    delegation: Delegation,
    now_s: float,
    ttl_max_s: int = TTL_S_MAX,
) -> list[RRsetKey]:
    """Cache the result for *question* from the servers of *delegation*; return the keys of its
    entries.

    Records about the zone's own name servers expire with the delegation. Data that can't be cached
    still invalidates older entries (RFC 8767 section 4).
    """
    assert isinstance(classified, _RESULTS), "the response is an answer"
    keys: list[RRsetKey] = []
    if result.security is Security.BOGUS or isinstance(classified, NameTooLong):
        return keys
    follows_signed_dname = False
    for owned in result.answer:
        keys.append(key_of(owned.owner, owned.rrset.rrtype))
        credibility = classified.credibility
        if isinstance(classified, (PositiveAnswer, AliasResponse)):
            credibility = classified.credibility_of(owned)
        until_s = min(delegation.limit_s(owned.owner, owned.rrset.rrtype), now_s + ttl_max_s)
        proofs = wildcard_proofs(owned, result.authority)
        # Validating clients need a synthesized CNAME together with its DNAME.
        if follows_signed_dname or not cache.put(owned, credibility, now_s, until_s, proofs):
            cache.put_tombstone(keys[-1], credibility, owned.security, now_s)
        follows_signed_dname = owned.rrset.rrtype == DNAME and bool(owned.rrset.signatures)
    if isinstance(classified, (NoDataResponse, NxDomainResponse)):
        rcode, security = result.rcode, result.security
        if validated is not None and validated.denial_zone is not None:
            # A proven denial is secure even if an unsigned alias has led to it.
            rcode, security = validated.rcode, Security.SECURE
        # Some load balancers send NXDOMAIN for these types although the name has an A record (RFC
        # 4074 section 4.2). Only the message cache keeps such an answer, for this type alone.
        is_doubtful = rcode == NXDOMAIN and question.qtype in (AAAA, HTTPS)
        is_doubtful = is_doubtful and not any(each.rrset.signatures for each in result.authority)
        rrtype = WHOLE_NAME if rcode == NXDOMAIN and not is_doubtful else question.qtype
        keys.append(key_of(classified.target, rrtype))
        negative = NegativeAnswer(classified.target, rrtype, result.authority, security)
        if is_doubtful or not cache.put_negative(
            negative, min(classified.ttl_s, ttl_max_s), classified.credibility, now_s
        ):
            cache.put_tombstone(keys[-1], classified.credibility, security, now_s)
    return keys
