"""Health probes for the servers that all resolution depends on: the root servers, to detect the
start and end of an outage, and the configured servers.

A probe queries the apex of the server set, which no client or broken domain can influence, and
validates the answer. The step at which the probe fails determines the cause (`failure_causes`).
"""

from collections.abc import Iterator
from typing import Final

from dns_node.resolver.budget import Budget
from dns_node.resolver.failure_causes import (
    UNREACHABLE,
    Cause,
    cause_of_bogus,
)
from dns_node.resolver.iterator.control_queries import ROOT_SERVERS, ask_any
from dns_node.resolver.iterator.downgrade_checks import check_guess
from dns_node.resolver.iterator.own_lookups import find_addresses
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import ResolverState
from dns_node.resolver.iterator.validation import fetch_needed, validate
from dns_node.resolver.question import ExtendedError, Outcome, Question, Security
from dns_node.resolver.settings import Limits
from dns_node.resolver.upstreams.outage import Outage
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ReferralResponse,
)
from dns_node.resolver.upstreams.server_sets import Finding, ServerSet
from dns_node.resolver.validator.claim import ValidationResult, Wanted
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, NS, SOA

_LIMITS: Final = Limits(time_max_s=20.0)
"""The resolution limits for probes. They are fixed, so that a probe can finish however low
`recursion.limits` are set."""


def probe_root_servers(resolver: ResolverState, now_s: float) -> Resolution | None:
    """Return a resolution that probes some root servers to detect an outage, or None if no probe is
    due. The resolution only updates `resolver.upstreams.outage`, so its outcome contains no
    answer."""
    outage = resolver.outage
    if not outage.is_due(now_s) or not resolver.hints.servers:
        return None
    outage.begin_probe(now_s)
    state = _probe_state(resolver, ROOT_SERVERS, now_s)
    return Resolution(state, _probe(state, outage))


def probe_lost_servers(resolver: ResolverState, now_s: float) -> Iterator[Resolution]:
    """Yield a resolution that probes each set of servers (`server_sets`) that is due for a probe,
    because its questions are failing or its last probe failed. Also yield one for each downgrade
    that is due for a check."""
    for guess in resolver.downgrades.take_due(now_s):
        state = _probe_state(resolver, guess.question, now_s)
        yield Resolution(state, check_guess(state, guess))
    for server_set in resolver.server_sets:
        # During an outage, `probe_root_servers` probes the root servers.
        if server_set.is_due(now_s) and not (server_set.is_root and resolver.outage.is_on(now_s)):
            server_set.begin_probe()
            apex = server_set.delegation.apex
            question = Question(apex, NS if apex == ROOT else SOA)
            state = _probe_state(resolver, question, now_s)
            if server_set.is_root and resolver.fallback is not None:
                state.delegations = resolver.fallback
            yield Resolution(state, _probe_set(state, server_set))


def note_outage(resolver: ResolverState, now_s: float) -> None:
    """Mark the root server set as unreachable because of an outage, which another worker may have
    detected."""
    root = resolver.server_sets.root
    if root is not None and root.finding.cause not in UNREACHABLE:
        root.conclude(now_s, Finding(Cause.SILENT))


def _probe_state(resolver: ResolverState, question: Question, now_s: float) -> ResolutionState:
    budget = Budget(_LIMITS, now_s)
    state = ResolutionState(
        resolver, question, now_s, find_addresses, is_refresh=True, budget=budget
    )
    state.until_s = budget.deadline_s
    return state


def _probe(state: ResolutionState, outage: Outage) -> Subtask[Outcome]:
    """Probe the root servers and record the result in *outage*. Any reply counts, even an error."""
    root, has_reply = state.resolver.server_sets.root, None
    assert root is not None, "names are resolved from the root down"
    try:
        result = yield from ask_any(state, root, state.question, accepts_any=True)
        if isinstance(result, Finding) and result.cause in UNREACHABLE:
            has_reply = False
            root.conclude(state.now_s, result)
        elif result is not None:
            has_reply = True
            if root.finding.cause in UNREACHABLE:
                root.conclude(state.now_s, result if isinstance(result, Finding) else Finding())
    finally:
        outage.end_probe(state.now_s, has_reply=has_reply)
    return Outcome(NOERROR)


def _probe_set(state: ResolutionState, server_set: ServerSet) -> Subtask[Outcome]:
    finding = None
    try:
        finding = yield from _diagnose(state, server_set)
    finally:
        server_set.end_probe(state.now_s, finding)
        state.resolver.select_upstreams()
    return Outcome(NOERROR)


def _diagnose(state: ResolutionState, server_set: ServerSet) -> Subtask[Finding | None]:
    """Probe *server_set* and return the diagnosis, or None if no server could be
    queried."""
    question = state.question
    result = yield from ask_any(state, server_set, question)
    if isinstance(result, Finding) and result.cause in (Cause.REFUSED, Cause.ERRORS):
        # Some routers reject the query for the apex but answer all client queries.
        return Finding() if (yield from _answers_again(state, server_set)) else result
    if result is None or isinstance(result, Finding):
        return result
    if server_set.is_lost:
        _forget_failures(state, server_set)
    first = state.answered_by
    error = yield from _check_apex(state, server_set, result)
    if error is None or (yield from _answers_again(state, server_set, must_be_secure=True)):
        return Finding()
    # A resolution tries other servers after a bogus answer, so one bad server does no harm.
    result = yield from ask_any(state, server_set, question, avoided=first)
    if result is not None and not isinstance(result, Finding):
        other_error = yield from _check_apex(state, server_set, result)
        if other_error is None:
            return Finding()
    return Finding((yield from _explain_bogus(state, question.qname, error)), error.text)


def _check_apex(
    state: ResolutionState, server_set: ServerSet, result: ClassifiedResponse
) -> Subtask[ExtendedError | None]:
    """Validate *result*, the response of *server_set* to the probe. Return the extended
    error if it is bogus, otherwise None."""
    validated = yield from _validate(state, server_set, state.question, result)
    if validated is None or validated.security is not Security.BOGUS:
        return None
    return validated.errors[0]


def _answers_again(
    state: ResolutionState, server_set: ServerSet, *, must_be_secure: bool = False
) -> Subtask[bool]:
    """Repeat the last question that the configured servers in *server_set* answered, and return
    whether they still answer it. With *must_be_secure*, the answer must also validate as secure."""
    question = server_set.answered
    if question is None or server_set.is_root:
        return False
    result = yield from ask_any(state, server_set, question)
    if result is None or isinstance(result, Finding):
        return False
    if not must_be_secure:
        return True
    validated = yield from _validate(state, server_set, question, result)
    return validated is not None and validated.security is Security.SECURE


def _forget_failures(state: ResolutionState, server_set: ServerSet) -> None:
    """Clear the backoff, lame and bogus state of a server set that responds again, so that
    questions reach it immediately."""
    apex = server_set.delegation.apex
    delegation = state.delegations.deepest(apex, state.now_s) or server_set.delegation
    delegation.note_answer()
    for known in state.resolver.servers_of(delegation, state.now_s):
        known.forget_lameness(apex)
    if state.resolver.validator is not None:
        state.resolver.validator.forget_bogus(apex, state.now_s)


def _validate(
    state: ResolutionState, server_set: ServerSet, question: Question, result: ClassifiedResponse
) -> Subtask[ValidationResult | None]:
    """Validate *result*, the response of *server_set* to *question*, without caching it.
    Return None if validation is off or the response is a referral."""
    if not state.validates or isinstance(result, ReferralResponse):
        return None
    state.until_s = state.budget.deadline_s
    return (yield from validate(state, question, result, server_set.delegation, 0))


def _explain_bogus(state: ResolutionState, apex: WireName, error: ExtendedError) -> Subtask[Cause]:
    """Return why the answer about *apex* has failed validation with *error*."""
    assert state.resolver.validator is not None, "it was validated"
    is_route = state.resolver.validator.anchors.closest(apex) != apex
    if (cause := cause_of_bogus(error.code, is_route=is_route)) is not None:
        return cause
    keys = yield from fetch_needed(state, Wanted(Question(apex, DNSKEY), True), 0)
    has_keys = keys is not None and any(owned.rrset.rrtype == DNSKEY for owned in keys.answer)
    return Cause.TRUST_ANCHOR if has_keys else Cause.STRIPPED
