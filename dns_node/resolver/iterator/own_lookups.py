"""Lookups that the resolver makes for itself: addresses of name servers."""

import math
from typing import Final

from msgspec.structs import replace

from dns_node.resolver.iterator.addresses import usable_addresses
from dns_node.resolver.iterator.lookup_result import (
    LookupResult,
    cache_result,
    from_cache,
    from_servers,
)
from dns_node.resolver.iterator.own_data import find_own_answer
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.validation import fetch
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.address_table import Addresses
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.response_kinds import ReferralResponse
from dns_node.wire.rrset import WireName

TTL_S_MIN: Final = 1.0
"""Minimum lifetime of a result, so that the question that needs it can use it."""

ABSENT_S_MAX: Final = 60.0
"""Maximum lifetime of the result for a name without usable addresses."""

ALIASES_MAX: Final = 3
"""Maximum number of aliases followed from the name of a server. RFC 2181 section 10.3 allows none,
but some zones depend on them."""


def find_addresses(
    state: ResolutionState, question: Question, depth: int, accepts_glue: bool
) -> Subtask[Addresses | None]:
    """Look up the address *question* without validation. Return None if that fails.

    *depth* counts the nested lookups. With *accepts_glue*, the glue of both families may stand in
    for the answer. Raises BudgetExceeded.
    """
    ttl_s = math.inf
    for number in range(ALIASES_MAX + 1):
        result = yield from _find(state, question, depth, accepts_glue and not number)
        if not isinstance(result, LookupResult):
            return result
        # Changes to our own zones should take effect at once.
        ttl_s = 0 if result.is_local else min(ttl_s, result.ttl_s)
        rdatas = usable_addresses(state, result.answer)
        if result.target is None:
            break
        state.budget.charge_address_lookup()
        question = Question(result.target, question.qtype)
    if not rdatas:
        ttl_s = min(ttl_s, ABSENT_S_MAX)
    return Addresses(rdatas, state.now_s + max(ttl_s, TTL_S_MIN))


def _find(
    state: ResolutionState, question: Question, depth: int, accepts_glue: bool
) -> Subtask[LookupResult | Addresses | None]:
    """Return the answer from our own zones, the cache or servers, or else the name's glue."""
    resolver, name = state.resolver, question.qname
    if own := find_own_answer(state, question):
        return own
    boundary = state.responsible(question).boundary
    cached = from_cache(
        resolver.cache, question, state.now_s, needs_validated=False, boundary=boundary
    )
    if cached is not None and cached.answer:
        return cached
    enclosing = state.delegations.deepest(name, state.now_s)
    if (
        accepts_glue
        and enclosing
        and len(enclosing.apex) >= len(boundary)
        and name in enclosing.glue
    ):
        return _glue_of(enclosing, name, state.now_s)
    if cached is not None:
        return cached
    answered = yield from fetch(state, question, depth, wants_glue=accepts_glue)
    if answered is None:
        return None
    classified, delegation, asked = answered
    if isinstance(classified, ReferralResponse):
        return _glue_of(delegation, name, state.now_s)
    result = from_servers(classified, None, resolver.settings.cache, delegation, state.now_s)
    cache_result(resolver.cache, asked, classified, None, result, delegation, state.now_s)
    left_s = delegation.limit_s(name, question.qtype) - state.now_s
    return replace(result, ttl_s=int(min(result.ttl_s, left_s)))


def _glue_of(delegation: Delegation, name: WireName, now_s: float) -> Addresses:
    expires_s = max(delegation.expires_s, now_s + TTL_S_MIN)
    return Addresses(delegation.glue[name], expires_s, is_glue=True)
