"""Distinguishes an upstream resolver that deliberately blocks a name from one that is broken.

A broken upstream may be bypassed by querying other servers, but a block must be respected. Many
filters mark their replies with an extended error (RFC 8914 sections 4.16 to 4.18). Others just send
REFUSED, or replace signed data with unsigned data. A broken upstream does that for all names, so
the two cases are told apart with a control query for the SOA of the forwarded suffix.
"""

from collections.abc import Callable
from typing import Final

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.ask_zone import ask_zone
from dns_node.resolver.iterator.control_queries import ROOT_SERVERS, ask_any, line_delay_s
from dns_node.resolver.iterator.lookup_result import LookupResult
from dns_node.resolver.iterator.recall import note_learnt
from dns_node.resolver.iterator.reserve_upstreams import ask_with_reserve
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import FALLBACK_S, UpstreamCheck
from dns_node.resolver.question import ExtendedError, Question, Security
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ErrorResponse,
    PositiveAnswer,
    Refusal,
    block_code_of,
)
from dns_node.wire.codes import REFUSED
from dns_node.wire.edns_codes import BLOCKED, CENSORED, NETWORK_ERROR
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import RRSIG, SOA

CHECK_VALID_S: Final = 10.0


def ask_before_fallback(
    state: ResolutionState,
    question: Question,
    ask: Callable[[], Subtask[ClassifiedResponse | None]],
) -> Subtask[ClassifiedResponse | None]:
    """Return the result of *ask*, which sends *question* to the upstreams. If the round trip to the
    root servers shows that the line is slow, they get more time than `FALLBACK_S`."""
    sets = state.resolver.server_sets
    upstreams, root = sets.of_route(ROOT), sets.root
    assert upstreams is not None and root is not None, "the upstreams have a fallback"
    if upstreams.is_lost:
        return (yield from ask())
    if not (line_delay_s(upstreams) or line_delay_s(root)):
        classified = yield from ask()
        if classified is not None or upstreams.is_lost or NETWORK_ERROR in state.errors:
            return classified
        state.step("the upstreams are late: measuring the line")
        yield from ask_any(state, root, ROOT_SERVERS, accepts_any=True)
        if not line_delay_s(root):
            return None
        upstreams.forget_failures()
    delay_s = max(line_delay_s(upstreams), line_delay_s(root))
    began_s = state.query_time_s(None, question)
    state.until_s = min(state.budget.deadline_s, began_s + FALLBACK_S + 2 * delay_s)
    return (yield from ask())


def ask_upstreams(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer],
) -> Subtask[ClassifiedResponse | None]:
    """Query the forwarders of *delegation* like `ask_zone`, but skip forwarders that answer REFUSED
    to every name.

    A `Refusal` is returned only if a forwarder deliberately blocks a name in the client's question
    or its alias chain.
    """

    def ask_set(servers: Delegation) -> Subtask[ClassifiedResponse | None]:
        return _ask_forwarders(state, servers, question, depth, avoided)

    def ask() -> Subtask[ClassifiedResponse | None]:
        upstreams = state.resolver.server_sets.with_reserve
        if upstreams is None or delegation != upstreams.delegation:
            return ask_set(delegation)
        return ask_with_reserve(state, upstreams, question, ask_set)

    has_fallback = state.resolver.fallback is not None and delegation.apex == ROOT
    return ask_before_fallback(state, question, ask) if has_fallback else ask()


def _ask_forwarders(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer],
) -> Subtask[ClassifiedResponse | None]:
    is_for_client = not state.in_progress
    if state.resolver.upstream_checks:
        others = avoided | _known_to_refuse(state, delegation)
        avoided = avoided if others.issuperset(delegation.servers) else others
    while True:
        classified = yield from ask_zone(state, delegation, question, depth, avoided)
        server = state.answered_by
        if classified is None or server is None:
            return classified
        code = block_code_of(classified)
        if not isinstance(classified, Refusal):
            if is_for_client and code:
                _explain_block(state, server, code)
            return classified
        # An operator that is ordered to stop serving a country sends Censored for all names.
        is_filter = code not in (0, CENSORED)
        if is_for_client and (
            is_filter or not (yield from _check(state, delegation, server)).refuses
        ):
            _explain_block(state, server, code or BLOCKED, classified.reason)
            return classified
        ask_server.explain_unusable(state, server, ErrorResponse(REFUSED, classified.reason))
        avoided |= {server}


def refused(state: ResolutionState, question: Question) -> LookupResult:
    """Return the REFUSED result for a blocked *question*, and invalidate any stale answer to it."""
    cache, key = state.resolver.cache, key_of(question.qname, question.qtype)
    cache.put_tombstone(key, Credibility.ANSWER, Security.INDETERMINATE, state.now_s)
    note_learnt(state.resolver, [key])
    result = state.heard[question] = LookupResult(REFUSED, ttl_s=cache.settings.failure_ttl_s)
    return result


def is_bogus_by_filter(
    state: ResolutionState, bogus: ClassifiedResponse, delegation: Delegation, server: NameServer
) -> Subtask[bool]:
    """Return whether the response *bogus* failed validation because *server* filters the name.
    Raises BudgetExceeded."""
    if not delegation.is_forwarder:
        return False
    if code := block_code_of(bogus):
        _explain_block(state, server, code)
        return True
    answer = bogus.answer if isinstance(bogus, PositiveAnswer) else ()
    rrsets = (*answer, *getattr(bogus, "authority", ()))
    if len(delegation.servers) == 1 or any(owned.rrset.signatures for owned in rrsets):
        return False
    if not (yield from _check(state, delegation, server)).signs:
        return False
    state.step(
        "{host:found} sends signatures for other names, so it may be a filter",
        server.server.address,
    )
    return True


def _explain_block(
    state: ResolutionState, server: NameServer, code: int, reason: ExtendedError | None = None
) -> None:
    """Make *code* the first extended error, which is the one that the client gets."""
    text = f"blocked by the upstream {server.server.address}"
    state.errors = {code: ExtendedError(code, text, reason), **state.errors}
    state.step("blocked by the upstream {host:found}", server.server.address)


def _known_to_refuse(state: ResolutionState, delegation: Delegation) -> set[NameServer]:
    return {
        server
        for (apex, server), check in state.resolver.upstream_checks.items()
        if apex == delegation.scope and check.refuses and check.until_s > state.now_s
    }


def _check(
    state: ResolutionState, delegation: Delegation, server: NameServer
) -> Subtask[UpstreamCheck]:
    """Probe *server* with a name that no filter blocks, or return the cached result of a recent
    probe. A server that does not reply counts as working, so that a lost datagram can't bypass its
    filter."""
    checks, key = state.resolver.upstream_checks, (delegation.scope, server)
    check = checks.get(key)
    if check is not None and check.until_s > state.now_s:
        return check
    question = Question(delegation.apex, SOA)
    response = yield from ask_server.ask(
        state, server, question, 0, query_kind(SOA), is_rd=True, transport=delegation.transport
    )
    if not isinstance(response, Message):
        return UpstreamCheck(refuses=False, signs=True, until_s=state.now_s)
    check = checks[key] = UpstreamCheck(
        refuses=response.rcode == REFUSED,
        signs=any(record.rrtype == RRSIG for record in response.answer),
        until_s=state.now_s + CHECK_VALID_S,
    )
    return check
