"""Lookups that the resolver makes for itself: addresses of name servers."""

from dns_node.resolver.iterator import local_data, referrals
from dns_node.resolver.iterator.lookup_result import (
    LookupResult,
    cache_result,
    from_cache,
    from_servers,
)
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.upstreams.response_kinds import PositiveAnswer, ReferralResponse


def find_rrset(
    state: ResolutionState, question: Question, depth: int
) -> Subtask[tuple[OwnedRRset, ...] | None]:
    """Look up *question* for the resolver's own use, without following aliases and without
    validation.

    Return the RRsets found, () if the name has no such records, or None if the lookup fails. Raises
    BudgetExceeded.
    """
    resolver = state.resolver
    local = None
    if state.local is not None:
        found = local_data.look_up(state, question)
        if isinstance(found, LookupResult):
            return found.answer
        local = found
    route = state.delegations.route(question)
    cached = from_cache(resolver.cache, question, state.now_s, needs_validated=False, route=route)
    if cached is not None:
        return cached.answer if cached.target is None else ()
    if resolver.cache.find_failure(question, state.now_s, is_cd=True) is not None:
        return None
    wants_glue = question.qname not in state.doubted
    answered = yield from referrals.follow(
        state, question, depth, local=local, wants_glue=wants_glue
    )
    if answered is None:
        hold_s = resolver.settings.cache.failure_ttl_s
        resolver.cache.put_failure(question, hold_s, state.now_s, is_cd=True)
        return None
    classified, delegation, asked = answered
    if isinstance(classified, ReferralResponse):
        return tuple(owned for owned in classified.glue if owned.owner == question.qname)
    result = from_servers(classified, None, resolver.settings.cache, delegation, state.now_s)
    cache_result(resolver.cache, asked, classified, None, result, delegation, state.now_s)
    if isinstance(classified, PositiveAnswer) and not classified.aliases:
        return classified.answer
    return ()
