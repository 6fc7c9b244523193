"""Decides when a resolution serves expired data in place of a fresh answer (RFC 8767).

Each name of an alias chain is evaluated separately: an expired alias whose servers fail still leads
to the current data of its target. Expired data is used in two cases:

- The servers have failed. It is then served without delay for `stale_ttl_s` (the failure recheck
  timer).
- The client has waited for `stale_client_timeout_s` (the client response timer). It is then served
  without delay for as long as the servers are still being queried.

A newer answer ends both cases (`stale_entries`).
"""

from collections.abc import Iterator

import msgspec

from dns_node.resolver.cache.shared_entries import answer_keys, other_keys
from dns_node.resolver.iterator.lookup_result import LookupResult, from_cache
from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import ExtendedError, Outcome, Question
from dns_node.wire.codes import NXDOMAIN
from dns_node.wire.edns_codes import STALE_ANSWER, STALE_NXDOMAIN_ANSWER


def find_cached(state: ResolutionState, question: Question) -> LookupResult | None:
    """Return the cached result for *question*, fresh or stale, or None.

    If this worker's result is missing, stale or about to expire, the shared table is read too.
    """
    cache, cached = state.resolver.cache, _from_own_cache(state, question)
    if not cache.is_shared or cached is not None and not (cached.is_stale or cached.is_due):
        return cached
    if cache.read_shared(answer_keys(question), state.now_s):
        cached = _from_own_cache(state, question)
    if cached is not None and not cached.is_stale:
        return cached
    if cache.read_shared(other_keys(question, has_stale=cached is not None), state.now_s):
        return _from_own_cache(state, question)
    return cached


def _from_own_cache(state: ResolutionState, question: Question) -> LookupResult | None:
    return from_cache(
        state.resolver.cache,
        question,
        state.now_s,
        needs_validated=state.validates,
        allows_stale=True,
        boundary=state.responsible(question).boundary,
    )


def serve_without_waiting(
    state: ResolutionState, question: Question, stale: LookupResult
) -> LookupResult | None:
    """Return the expired result *stale* if it should be served without querying the servers, e.g.
    because they are slow or have just failed. Otherwise return None."""
    resolver = state.resolver
    if not state.may_ask or (question, state.is_cd) in resolver.overdue:
        state.step("{name:found} {type:word} has no answer yet: using the expired one", question)
        # The answer may arrive at any moment, and a cached reply would hide it.
        return msgspec.structs.replace(stale, ttl_s=0)
    boundary = state.responsible(question).boundary
    hold = resolver.cache.find_refresh_failure(
        question, state.now_s, is_cd=state.is_cd, boundary=boundary
    )
    if hold is None:
        return None
    for error in hold.errors:
        state.explain(error.code, error.text)
    state.step("{name:found} {type:word} failed recently: using the expired answer", question)
    return stale


def note_failure(state: ResolutionState, question: Question, asked_s: float) -> None:
    """Record that the refresh of *question*, started at *asked_s*, has failed. Its expired data is
    then served without delay for a while."""
    resolver, budget = state.resolver, state.budget
    had_time = state.now_s - asked_s >= resolver.settings.cache.stale_client_timeout_s
    is_cut_short = state.now_s >= budget.deadline_s and not had_time
    # Skip a target whose lookup was cut short. Otherwise an alias that exhausts the budget could
    # prevent an arbitrary target from being refreshed.
    if question is state.question or not is_cut_short:
        errors = tuple(state.errors.values())
        resolver.cache.put_refresh_failure(question, state.now_s, errors, is_cd=state.is_cd)


def unresolved_targets(state: ResolutionState) -> Iterator[Question]:
    """Yield a question for each later name in the alias chain that has no fresh cached answer. The
    chain is followed through the cache, starting at the target of the expired alias that *state* is
    refreshing."""
    target, first = state.stale_target, state.question
    seen = {state.sought.qname}
    while target is not None and target not in seen:
        if len(seen) > state.resolver.settings.limits.aliases_max:
            return
        seen.add(target)
        question = Question(target, first.qtype, first.qclass)
        cached = find_cached(state, question)
        if cached is None or cached.is_stale:
            yield question
        target = None if cached is None else cached.target


def as_stale(state: ResolutionState, outcome: Outcome) -> Outcome:
    """Return *outcome* marked as stale, with the matching extended error (RFC 8914 sections 4.4 and
    4.20)."""
    code = STALE_NXDOMAIN_ANSWER if outcome.rcode == NXDOMAIN else STALE_ANSWER
    errors = (ExtendedError(code), *state.errors.values())
    return msgspec.structs.replace(outcome, errors=errors, is_stale=True)
