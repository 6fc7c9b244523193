"""Tests a route as a client would: a resolver that has the route is asked for names in its domain.

That resolver has the settings, zones and trust anchors of the real one, but its own empty caches.
"""

import dataclasses
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from msgspec import to_builtins
from msgspec.structs import replace

from dns_node.control.worker_requests import RouteResult, TryRoute
from dns_node.resolver.budget import Budget, BudgetExceeded
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.from_config import resolver_settings
from dns_node.resolver.iterator.own_lookups import find_addresses
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.iterator.validation import validate
from dns_node.resolver.pipeline.shared_questions import Questions, SharedQuestion
from dns_node.resolver.pipeline.view_settings import section_for
from dns_node.resolver.policy.decision import is_bogus
from dns_node.resolver.question import ExtendedError, Outcome, Question, Security
from dns_node.resolver.responsibility import Source
from dns_node.resolver.upstreams.response_kinds import NoDataResponse
from dns_node.wire.codes import NOERROR, NXDOMAIN, SERVFAIL
from dns_node.wire.edns_codes import DNSKEY_MISSING, NO_REACHABLE_AUTHORITY, RRSIGS_MISSING
from dns_node.wire.names import NAME_OCTETS_MAX, is_subdomain, labels, parse_name, reverse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR, SOA, A
lazy from dns_node.resolver.pipeline.worker_resolver import Resolving

_ADDRESS_LABELS: Final = {parse_name("in-addr.arpa."): 6, parse_name("ip6.arpa."): 34}
_NO_PROOF: Final = ExtendedError(NO_REACHABLE_AUTHORITY, "the public DNS did not reply in time")


def try_route(
    resolving: Resolving, request: TryRoute, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Test the route in *request*, and call *answer* once with the `RouteResult`."""
    settings, pipelines = resolving.answering.settings, resolving.start_for_own_lookups()
    section, route = settings.config.recursion, request.route
    if view := settings.views.section(request.view):
        section = section_for(section, view)
    routes = (*(each for each in section.routes if each.suffix != route.suffix), route)
    tried = resolver_settings(dataclasses.replace(section, routes=routes), settings.domain_sets)
    tried = replace(tried, limits=replace(tried.limits, time_max_s=request.timeout_s))
    pipeline, now_s = pipelines.by_view.get(request.view, pipelines.first), resolving.now_s
    resolver, domain = pipeline.resolver.variant(tried, now_s), parse_name(route.suffix)
    state = ResolutionState(resolver, Question(domain, SOA), now_s, find_addresses)
    if state.responsible(state.question).source is Source.OWN_ZONE:
        answer(to_builtins(RouteResult(is_hidden=True)))
        return

    def ask_names(checked: list[Outcome]) -> None:
        def conclude(outcomes: list[Outcome]) -> None:
            answer(to_builtins(_evaluate(checked[0], outcomes)))

        is_needed = checked[0].rcode != NOERROR or not request.is_only_validation
        questions = _questions(resolver, domain) if is_needed else []
        limits, at_s = tried.limits, resolving.now_s
        asked = [resolver.resolve(each, at_s, budget=Budget(limits, now_s)) for each in questions]
        _run_all(pipeline.questions, asked, conclude)

    _run_all(pipeline.questions, [Resolution(state, _check_unsigned(state))], ask_names)


def _run_all(
    questions: Questions, resolutions: list[Resolution], on_done: Callable[[list[Outcome]], None]
) -> None:
    outcomes: list[Outcome] = []

    def take(outcome: Outcome, _: SharedQuestion) -> None:
        outcomes.append(outcome)
        if len(outcomes) == len(resolutions):
            on_done(outcomes)

    for each in resolutions:
        questions.begin(questions.open(each.question, False, take), each)
    if not resolutions:
        on_done(outcomes)


def _check_unsigned(state: ResolutionState) -> Subtask[Outcome]:
    """Return NOERROR if an unsigned answer from the route's servers would be accepted."""
    domain = state.question.qname
    route = state.delegations.find(domain, state.now_s)
    if route is None or not state.validates:
        return Outcome(NOERROR)
    unsigned = NoDataResponse((), domain, None, (), Credibility.ANSWER, 0)
    with suppress(BudgetExceeded):
        validated = yield from validate(state, state.question, unsigned, route, 0)
        rcode = SERVFAIL if validated.security is Security.BOGUS else NOERROR
        return Outcome(rcode, errors=validated.errors)
    return Outcome(SERVFAIL, errors=(_NO_PROOF,))


def _questions(resolver: Resolver, domain: WireName) -> list[Question]:
    """Return questions in *domain*. Routers answer only some of them, and seldom the first."""
    found = [Question(domain, SOA), Question(b"\x0ddns-node-test" + domain, A)]
    for tree, count in _ADDRESS_LABELS.items():
        if is_subdomain(domain, tree):
            servers = (one for each in resolver.settings.routes for one in each.servers)
            texts = filter(None, (reverse_name(one.address) for one in servers))
            names = [each for each in map(parse_name, texts) if is_subdomain(each, domain)][:1]
            first = b"\x011" * (count - len(labels(domain))) + domain
            found[1:] = (Question(name, PTR) for name in dict.fromkeys([first, *names]))
    return [each for each in found if len(each.qname) <= NAME_OCTETS_MAX]


def _evaluate(unsigned: Outcome, outcomes: list[Outcome]) -> RouteResult:
    """Return the result for the *outcomes* of the questions. *unsigned* is that of an unsigned
    answer."""
    is_answered = any(each.rcode in (NOERROR, NXDOMAIN) for each in outcomes)
    bogus = list(filter(is_bogus, outcomes))
    will_fail = bool(bogus) or (unsigned.rcode != NOERROR and not is_answered)
    failed = (bogus or [unsigned]) if will_fail else () if is_answered else outcomes
    errors = [error for each in failed for error in each.errors if error.code != RRSIGS_MISSING]
    lacks_keys = any(each.code == DNSKEY_MISSING for each in errors)
    reason = errors[0].text if errors else ""
    return RouteResult(is_answered, will_fail, reason, bool(bogus), lacks_keys=lacks_keys)
