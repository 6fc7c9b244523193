"""Resolves a question, following aliases from name to name (RFC 1034 section 5.3.3)."""

import math
from contextlib import suppress
from typing import Final

from dns_node.resolver.budget import BudgetExceeded
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.iterator import (
    referrals,
    short_names,
    stale_answers,
    upstream_filter,
)
from dns_node.resolver.iterator.downgrade_checks import lacks_edns, restore_edns
from dns_node.resolver.iterator.lookup_result import (
    TTL_S_MAX,
    LookupResult,
    cache_result,
    from_servers,
)
from dns_node.resolver.iterator.own_data import find_own_answer
from dns_node.resolver.iterator.recall import note_learnt, recall
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.retry_order import note_better_server
from dns_node.resolver.iterator.validation import fetch, has_bogus_keys, validate
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.resolver.responsibility import Source
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import Refusal
from dns_node.resolver.validator import root_key_sentinel
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.edns_codes import (
    BLOCKING_CODES,
    BOGUS_CODES,
    CACHED_ERROR,
    DNSSEC_INDETERMINATE,
    NEGATIVE_TRUST_ANCHOR,
    NO_REACHABLE_AUTHORITY,
    OTHER_ERROR,
    SIGNATURE_EXPIRED_BEFORE_VALID,
    SYNTHESIZED,
    UNSUPPORTED_DNSKEY_ALGORITHM,
    UNSUPPORTED_DS_DIGEST_TYPE,
    UNSUPPORTED_NSEC3_ITERATIONS_VALUE,
)
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

BOGUS_RETRIES_MAX: Final = 2
"""How many more name servers are asked after a bogus response. Forwarders are all asked."""

CD_TIMEOUTS_MAX: Final = 3
"""Number of timeouts after which a question with CD stops looking for a valid response."""

UNCHECKED_TTL_S_MAX: Final = 300
"""Maximum TTL of data that was fetched for a client with CD, and may be bogus (RFC 4035 section
4.7)."""

_CODES_ON_SUCCESS: Final = frozenset((
    UNSUPPORTED_DNSKEY_ALGORITHM, UNSUPPORTED_DS_DIGEST_TYPE, DNSSEC_INDETERMINATE,
    SIGNATURE_EXPIRED_BEFORE_VALID, UNSUPPORTED_NSEC3_ITERATIONS_VALUE, SYNTHESIZED,
    NEGATIVE_TRUST_ANCHOR, *BLOCKING_CODES,
))  # fmt: skip
"""The extended error codes that may accompany a successful answer. Codes left over from failed
attempts are dropped."""

_NO_ANSWER: Final = LookupResult(SERVFAIL)


def resolve(state: ResolutionState) -> Subtask[Outcome]:
    """Resolve the question of *state* and return the outcome. No server response can make this
    raise."""
    try:
        outcome = yield from _follow(state)
    except BudgetExceeded as error:
        _explain_budget_error(state, error)
        outcome = None
    except Exception:
        _note_failure(state)  # A bug also counts as a failure for the client.
        raise
    if outcome is not None:
        if _fails_sentinel(state, outcome):
            state.step("the root key sentinel does not match (RFC 8509)")
            return Outcome(SERVFAIL, steps=tuple(state.steps or ()))
        return outcome
    _note_failure(state)
    errors, cache = tuple(state.errors.values()), state.resolver.cache
    # A failure from the cache may be about to expire, and must not start its time again.
    ttl_s = 1 if CACHED_ERROR in state.errors else cache.settings.failure_ttl_s
    if not state.is_known_failure and state.may_ask:
        cache.put_failure(state.question, ttl_s, state.now_s, errors, is_cd=state.is_cd)
    return Outcome(
        SERVFAIL,
        ttl_s=ttl_s,
        errors=errors,
        security=Security.BOGUS if state.is_bogus else Security.INDETERMINATE,
        steps=tuple(state.steps or ()),
    )


def resolve_from_cache(state: ResolutionState) -> Outcome | None:
    """Return the outcome from cached and local data alone, including expired entries, without
    querying servers. Return None if part of the alias chain is missing."""
    other = state.fork(None)
    other.may_ask, other.errors = False, dict(state.errors)
    other.steps = None if state.steps is None else list(state.steps)
    try:
        next(resolve(other))
    except StopIteration as end:
        outcome: Outcome = end.value
        return None if outcome.rcode == SERVFAIL else outcome
    raise AssertionError("a resolution that may not send queries is waiting for a reply")


def look_ahead(state: ResolutionState) -> Subtask[Outcome]:
    """Resolve an alias target (`state.sought`) early, while the expired alias that points to it is
    still being refreshed. If a stale answer is needed, the target is then already cached. Raises
    BudgetExceeded."""
    state.step(
        "the alias has no answer yet: looking up {name:found} {type:word} meanwhile", state.sought
    )
    outcome = yield from _follow(state)
    return outcome or Outcome(SERVFAIL)


def _explain_budget_error(state: ResolutionState, error: BudgetExceeded) -> None:
    is_time = error.limit == "time_max_s"
    state.explain(NO_REACHABLE_AUTHORITY if is_time else OTHER_ERROR, str(error))
    state.step("{limit:public}", error)


def _note_failure(state: ResolutionState) -> None:
    """Count the current question as failed in the health statistics of its upstream servers."""
    if state.is_refresh or not state.may_ask:
        return
    resolver, error = state.resolver, next(iter(state.errors), OTHER_ERROR)
    sets = [resolver.server_set_for(state.sought)]
    if state.delegations is resolver.fallback:
        sets.append(resolver.server_sets.root)
    for found in filter(None, sets):
        found.note_failure(state.sought, error, state.now_s)


def _note_answer(state: ResolutionState, question: Question) -> None:
    """Record in the health statistics that *question* was answered. If the answer came from falling
    back to iteration, also record a failure for the forwarders."""
    if state.is_refresh:
        return
    resolver = state.resolver
    found = resolver.server_set_for(question)
    if (
        found is not None
        and state.delegations is resolver.fallback
        and found.delegation.apex == ROOT
    ):
        found.note_failure(question, NO_REACHABLE_AUTHORITY, state.now_s)
        found = resolver.server_sets.root
    if found is not None:
        found.note_answer(question, state.now_s)


def _fails_sentinel(state: ResolutionState, outcome: Outcome) -> bool:
    validator = state.resolver.validator
    if validator is None or not state.validates or outcome.security is not Security.SECURE:
        return False
    return root_key_sentinel.contradicts(validator.anchors, state.question)


def _follow(state: ResolutionState) -> Subtask[Outcome | None]:
    """Follow the alias chain from `state.sought` to its end and return the outcome, or None on
    failure."""
    first = question = state.sought
    is_stale = False
    answer: tuple[OwnedRRset, ...] = ()
    proofs: tuple[OwnedRRset, ...] = ()
    security, ttl_s = Security.SECURE, TTL_S_MAX
    names: set[WireName] = {first.qname}
    while True:
        result = yield from _find(state, question)
        if result is _NO_ANSWER:
            return None
        if result.is_stale:
            is_stale = True
            _note_failure(state)
        answer += result.answer
        security = min(security, result.security)
        ttl_s = min(ttl_s, result.ttl_s)
        target = result.target
        if target is None:
            break
        # An alias expanded from a wildcard needs its proofs wherever the chain ends.
        proofs += result.authority
        if target in names or len(names) > state.resolver.settings.limits.aliases_max:
            state.explain(OTHER_ERROR, "alias loop, or too many aliases")
            state.step("alias loop, or too many aliases")
            return None
        names.add(target)
        state.budget.charge_restart()
        if state.steps is not None:
            state.step("an alias of {name:found}", target)
        question = state.sought = Question(target, first.qtype, first.qclass)
    validator = state.resolver.validator
    if state.steps is not None and state.validates and validator is not None:
        for line in validator.explain(
            question.qname, state.now_s, state.responsible(question).trust
        ):
            state.step(line)
    outcome = Outcome(
        result.rcode,
        answer,
        _distinct(result.authority + proofs),
        security,
        ttl_s,
        tuple([each for each in state.errors.values() if each.code in _CODES_ON_SUCCESS]),
        steps=tuple(state.steps or ()),
    )
    return stale_answers.as_stale(state, outcome) if is_stale else outcome


def _distinct(rrsets: tuple[OwnedRRset, ...]) -> tuple[OwnedRRset, ...]:
    """Return *rrsets* without duplicates, which may differ in their TTLs."""
    if len(rrsets) < 2:
        return rrsets
    found: dict[object, OwnedRRset] = {}
    for owned in rrsets:
        found.setdefault((owned.owner, owned.rrset.rdatas), owned)
    return tuple(found.values())


def _find(state: ResolutionState, question: Question) -> Subtask[LookupResult]:
    """Look up one name of the alias chain in our own zones, in the cache, or at its servers. Return
    _NO_ANSWER on failure."""
    source = state.responsible(question).source
    if source is Source.OWN_ZONE and (own := find_own_answer(state, question)):
        return own
    # The target of an alias never takes this route.
    if source is Source.SHORT_NAMES_ROUTE and question == state.question:
        if _has_cached_failure(state, question) or not state.may_ask:
            return _NO_ANSWER
        return (yield from short_names.ask_route(state, question)) or _NO_ANSWER
    if state.handover is not None and question in state.handover.aliases:
        return state.heard.setdefault(question, state.handover.aliases[question])
    if question is state.question and state.is_refresh and not state.is_prefetch:
        return _synthesize(state, question, None) or (yield from _ask(state, question))
    cached = stale_answers.find_cached(state, question)
    if state.is_prefetch and cached is not None and (cached.is_due or cached.is_stale):
        cached = None
    if cached is not None and not cached.is_stale:
        if state.steps is not None:
            state.step(
                "{name:found} {type:word} is in the cache for {ttl:number} s more",
                question,
                cached.ttl_s,
            )
        state.has_due |= cached.is_due
        return cached
    known = state.heard.get(question) or _synthesize(state, question, cached)
    if known is not None:
        return known
    may_recall = state.resolver.has_others and state.may_ask and not state.is_prefetch
    if may_recall and (yield from recall(state, question)):
        cached = stale_answers.find_cached(state, question)
        if cached is not None and not cached.is_stale:
            state.step("{name:found} {type:word} is in the shared cache", question)
            return cached
    if _has_cached_failure(state, question):
        # Stale data does not stand in for a bogus answer.
        return _NO_ANSWER if cached is None or state.is_bogus else cached
    if cached is None:
        return (yield from _ask(state, question)) if state.may_ask else _NO_ANSWER
    at_once = stale_answers.serve_without_waiting(state, question, cached)
    return at_once or (yield from _renew(state, question, cached))


def _synthesize(
    state: ResolutionState, question: Question, stale: LookupResult | None
) -> LookupResult | None:
    """Return the result synthesized from cached NSEC or NSEC3 records (RFC 8198), or None if they
    don't cover *question*. A synthesized result invalidates the expired cache entry *stale*."""
    resolver = state.resolver
    if not state.validates or resolver.validator is None:
        return None
    made = resolver.validator.synthesize(
        question, state.now_s, state.responsible(question).boundary
    )
    if made is None:
        return None
    state.step("{name:found} {type:word} follows from cached proofs (RFC 8198)", question)
    if stale is not None:
        key = key_of(question.qname, question.qtype)
        resolver.cache.put_tombstone(key, Credibility.ANSWER, Security.SECURE, state.now_s)
        note_learnt(resolver, [key])
    return LookupResult(
        made.rcode, made.answer, made.authority, made.target, made.ttl_s, Security.SECURE
    )


def _has_cached_failure(state: ResolutionState, question: Question) -> bool:
    """Return whether a failure of *question* is cached (RFC 9520). If so, add its extended errors
    to *state*."""
    failure = state.resolver.cache.find_failure(question, state.now_s, is_cd=state.is_cd)
    if failure is None:
        return False
    state.is_known_failure |= question is state.question
    for error in failure.errors:
        state.explain(error.code, error.text, error.reason)
        state.is_bogus |= error.code in BOGUS_CODES
    state.explain(CACHED_ERROR)
    state.step("{name:found} {type:word} failed recently, and the failure is cached", question)
    return True


def _renew(
    state: ResolutionState, question: Question, stale: LookupResult
) -> Subtask[LookupResult]:
    """Query servers for *question*, whose cached result *stale* has expired. If they fail, return
    whatever the cache holds at that point."""
    asked_s, is_server_failure = state.now_s, True
    state.has_stale = state.is_renewing = True
    state.stale_target = stale.target
    try:
        result = yield from _ask(state, question)
    except BudgetExceeded as error:
        _explain_budget_error(state, error)
        result = _NO_ANSWER
        is_server_failure = question is state.question or error.limit == "time_max_s"
    finally:
        state.is_renewing, state.stale_target = False, None
        state.resolver.overdue.discard((question, state.is_cd))
    if result is not _NO_ANSWER or state.is_bogus:
        return result
    cached = stale_answers.find_cached(state, question)
    if cached is not None and cached.is_stale:
        state.step(
            "no server answers for {name:found} {type:word}: using the expired answer", question
        )
        if is_server_failure and not state.is_known_failure:
            stale_answers.note_failure(state, question, asked_s)
    return cached or _NO_ANSWER


def _ask(state: ResolutionState, question: Question) -> Subtask[LookupResult]:
    """Ask servers about *question*. Meanwhile the native core leaves it to Python, so that equal
    questions share their queries and the timer for stale answers."""
    state.resolver.count_asking(question, 1)
    try:
        result = yield from _ask_and_validate(state, question)
    finally:
        state.resolver.count_asking(question, -1)
    state.drop_early_queries()
    return result


def _ask_and_validate(
    state: ResolutionState, question: Question, depth: int = 0
) -> Subtask[LookupResult]:
    """Ask servers about *question*, validate their answer and cache it."""
    resolver = state.resolver
    avoided: frozenset[NameServer] = frozenset()
    validated, ttl_max_s = None, TTL_S_MAX
    while True:
        found = yield from fetch(state, question, depth, avoided)
        if found is None:
            if state.falls_back():
                continue
            return _NO_ANSWER
        state.upstream = state.answered_by
        if state.is_cd and resolver.validator is not None:
            found, ttl_max_s = yield from _prefer_valid(state, question, found)
        classified, delegation, asked = found
        if isinstance(classified, Refusal):
            return upstream_filter.refused(state, question)
        if not state.validates:
            break
        if (answered_by := state.answered_by) is None:  # It is from our copy of the zone.
            validated = yield from validate(state, asked, classified, delegation, depth)
            break
        was_plain = lacks_edns(state, answered_by) and answered_by not in state.edns_checked
        validated = yield from validate(state, asked, classified, delegation, depth)
        if validated.security is not Security.BOGUS:
            note_better_server(state, delegation, answered_by, avoided)
            break
        if was_plain and (yield from restore_edns(state, delegation, answered_by, asked)):
            continue
        state.is_bogus = True
        state.errors.clear()
        for error in validated.errors:
            state.explain(error.code, error.text)
        if (
            yield from upstream_filter.is_bogus_by_filter(
                state, classified, delegation, answered_by
            )
        ):
            return _NO_ANSWER
        avoided |= {answered_by}
        if not _note_bogus(state, delegation, answered_by, avoided):
            return _NO_ANSWER
        state.step("the response is bogus: trying other servers")
    if avoided:
        state.is_bogus = False
        state.errors.clear()
    result = from_servers(
        classified, validated, resolver.settings.cache, delegation, state.now_s, ttl_max_s
    )
    if validated is not None:
        for error in validated.errors:
            state.explain(error.code, error.text)
    if not state.delegations.is_parent_side(asked):
        cache, now_s = resolver.cache, state.now_s
        keys = cache_result(
            cache, asked, classified, validated, result, delegation, now_s, ttl_max_s
        )
        note_learnt(resolver, keys)
    state.heard[question] = result
    if state.responsible(question).source is not Source.OWN_DELEGATION:
        _note_answer(state, question)
    return result


def _note_bogus(
    state: ResolutionState, zone: Delegation, server: NameServer, avoided: frozenset[NameServer]
) -> bool:
    """Record a bogus response of *server*, the latest of *avoided*. Return whether to ask another
    server of *zone*."""
    if not has_bogus_keys(state, zone.apex):  # Otherwise no server could have done better.
        state.resolver.history.note_failure(zone.apex, server, state.now_s)
    if len(avoided) > BOGUS_RETRIES_MAX and not zone.is_forwarder:
        return False
    return state.resolver.has_other_servers(zone, avoided, state.now_s)


def _prefer_valid(
    state: ResolutionState, question: Question, first: referrals.Found
) -> Subtask[tuple[referrals.Found, int]]:
    """Return the response *first* to a question with CD, unless it is bogus and another server of
    the signed zone has a valid one. A client that validates can't ask that server itself. Also
    return the maximum TTL for the response."""
    resolver, zone = state.resolver, first[1]
    avoided = frozenset(filter(None, [state.answered_by]))
    is_signed = zone.ds is not None and zone.ds.answer
    ttl_max_s = UNCHECKED_TTL_S_MAX if is_signed or zone.ds is None else TTL_S_MAX
    if not is_signed or not resolver.has_other_servers(zone, avoided, state.now_s):
        return first, ttl_max_s
    found: referrals.Found | None = first
    # The client may have set CD because the keys can't be had, so it must not wait long for them.
    state.timeouts_max = state.timeouts + CD_TIMEOUTS_MAX
    with suppress(BudgetExceeded):
        while found is not None and (server := state.answered_by):
            classified, delegation, asked = found
            validated = yield from validate(state, asked, classified, delegation, 0)
            if validated.security is not Security.BOGUS:
                note_better_server(state, delegation, server, avoided)
                first, ttl_max_s = found, TTL_S_MAX
                break
            if not _note_bogus(state, delegation, server, avoided):
                break
            found = yield from fetch(state, question, 0, avoided)
            avoided |= set(filter(None, [state.answered_by]))
    state.timeouts_max = math.inf
    return first, ttl_max_s
