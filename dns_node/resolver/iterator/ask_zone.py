"""Asks the servers of one zone a question until one of them gives a usable response."""

import math
from functools import partial
from typing import Final

import msgspec

from dns_node.resolver.iterator import addresses, ask_server, parallel
from dns_node.resolver.iterator.local_data import is_elsewhere
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import MINIMISED_NAMES, query_kind
from dns_node.resolver.upstreams.name_servers import NameServer, choose
from dns_node.resolver.upstreams.outage import EXPLANATION
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ErrorResponse,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
    ReferralResponse,
    UnusableResponse,
)
from dns_node.wire.codes import AA, NOTAUTH, RA, REFUSED
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY, OTHER_ERROR
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrtypes import NS

TRIES_MAX: Final = 4
"""Maximum number of queries to one server for one question: three retries (RFC 9520 section
3.1)."""
PARTIAL_TRIES_MAX: Final = 2
"""Maximum number of queries to one server for a minimised name. Some servers never answer such
names, so the full name is tried early."""
_NEVER: Final = 1 << 20


def ask_zone(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer] = frozenset(),
    *,
    is_partial: bool = False,
) -> Subtask[ClassifiedResponse | None]:
    """Return the response of a server of *delegation* to *question*, None when no server gives a
    usable one.

    The response is never an `ErrorResponse` or `UnusableResponse`: these servers are passed over.
    Servers in *avoided* are not asked.  *is_partial*: the name is minimised, so a server may fail
    to understand the question.  Raises BudgetExceeded.
    """
    now_s, load, client = state.now_s, delegation.load, state.client
    kind = query_kind(question.qtype, is_partial=is_partial)
    is_probe = False
    if load.may_try(client, kind):
        delegation.reopen(now_s, kind)
    elif delegation.is_forwarder and delegation.is_closed(now_s):
        # A few clients whose questions the forwarder ignores must not block it for all.
        is_probe = load.may_probe(client, kind, now_s)
    is_learnt, outage = state.delegations.is_learnt(delegation), state.resolver.outage
    if is_learnt and outage.forbids(delegation, now_s):
        state.explain(NO_REACHABLE_AUTHORITY, EXPLANATION)
        state.step(EXPLANATION)
        return None
    if delegation.failed_until_s > now_s and not is_probe:
        state.explain(NO_REACHABLE_AUTHORITY, "the servers gave no answer just now")
        return None
    if not is_probe and delegation.is_overloaded(now_s, state.resolver.outstanding_max, client):
        state.is_known_failure = True
        state.explain(OTHER_ERROR, "too many questions to these servers are waiting or failing")
        state.step("too many questions to these servers are waiting or failing")
        return None
    load.begin(now_s, client)
    classified = None
    try:
        classified = yield from _ask_servers(
            state, delegation, question, depth, avoided, kind, is_probe
        )
    finally:
        load.end(client, kind, is_answered=classified is not None)
        if classified is not None:
            load.note_answer(state.now_s, kind)
        elif not delegation.is_forwarder:
            load.note_failure(state.now_s)
    return classified


def _ask_servers(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer],
    kind: int,
    is_probe: bool,
) -> Subtask[ClassifiedResponse | None]:
    if delegation.absent:
        addresses.retry_absent(delegation, state.now_s)
    if delegation.in_parallel > 1:
        return (yield from parallel.ask(state, delegation, question, avoided, is_probe))
    tries: dict[NameServer, int] = dict.fromkeys(avoided, _NEVER)
    is_partial, rng = kind == MINIMISED_NAMES, state.resolver.rng
    tries_max = PARTIAL_TRIES_MAX if is_partial else TRIES_MAX
    has_reply = False
    spare: ClassifiedResponse | None = None
    try:
        while True:
            at_s = math.inf if is_probe else state.now_s  # A probe ignores backoff.
            begun = state.asked_by_core(question, delegation.servers, tries)
            name_server = begun or choose(
                delegation.servers, tries, delegation.apex, at_s, rng, kind
            )
            number = _NEVER if name_server is None else tries.get(name_server, 0)
            if number and not has_reply and delegation.glue:
                addresses.discard_external_glue(state, delegation)
            if number and delegation.pending:
                is_more = yield from addresses.look_up_pending_servers(state, delegation, depth)
                if is_more:
                    continue
            is_late = begun is None and state.now_s >= state.until_s
            if name_server is None or number >= tries_max or is_late:
                break
            # A minimised question that servers may not understand is not worth a longer timeout.
            is_alone = not is_partial and len(delegation.servers) == 1 and not delegation.pending
            classified = yield from _ask_server(
                state, delegation, name_server, question, number, kind, is_alone
            )
            # A kind of question that the server usually ignores is asked once, in case that has
            # changed.
            tries[name_server] = _NEVER if name_server.ignores(kind) else number + 1
            if classified is None:
                if _check_outage(state, delegation):
                    break
                continue
            if not isinstance(classified, ErrorResponse | UnusableResponse):
                if delegation.failures:
                    delegation.note_answer()
                state.answered_by = name_server
                has_reply = True
                return classified
            tries[name_server] = _NEVER
            if isinstance(classified, UnusableResponse) and classified.is_resolver:
                spare = state.spare or spare
            has_reply |= _note_unusable(state, delegation, name_server, classified, is_partial)
    finally:
        if not has_reply:
            _note_silence(state, delegation, kind)
            if any(number < _NEVER for number in tries.values()):
                # The budget may run out before all servers were asked, so explain it here too.
                state.explain(NO_REACHABLE_AUTHORITY, _no_answer_from(delegation))
    if spare is not None:
        state.step("no authoritative answer: using a non-authoritative one")
        return spare
    state.explain(NO_REACHABLE_AUTHORITY, _no_answer_from(delegation))
    return None


def _check_outage(state: ResolutionState, delegation: Delegation) -> bool:
    """Report a timeout of a server of *delegation* to the outage detector. Return whether this node
    is cut off from the Internet, so that asking the other servers is pointless."""
    if not state.delegations.is_learnt(delegation):
        return False
    state.resolver.outage.note_silence(state.now_s)
    if not state.resolver.outage.is_on(state.now_s):
        return False
    state.explain(NO_REACHABLE_AUTHORITY, EXPLANATION)
    state.step(EXPLANATION)
    return True


def _no_answer_from(delegation: Delegation) -> str:
    if delegation.is_forwarder:
        who = "configured resolver"
    elif delegation.apex == ROOT:
        who = "root server"
    else:
        who = f"name server of {name_text(delegation.apex)}"
    return f"no {who} gave a usable answer"


def _ask_server(
    state: ResolutionState,
    delegation: Delegation,
    name_server: NameServer,
    question: Question,
    tries: int,
    kind: int,
    is_alone: bool,
) -> Subtask[ClassifiedResponse | None]:
    """Return the classified response of one server to *question*, None when there is none."""
    is_forwarder = delegation.is_forwarder
    response = yield from ask_server.ask(
        state,
        name_server,
        question,
        tries,
        kind,
        is_rd=is_forwarder,
        is_cd=is_forwarder and state.asks_with_cd,
        transport=delegation.transport,
        is_alone=is_alone,
        scope=delegation.scope,
    )
    if response is None or isinstance(response, UnusableResponse):
        return response
    classified = classify_response(
        response,
        question,
        delegation.apex,
        is_forwarder=is_forwarder,
        is_spoof_proof=state.is_spoof_proof,
        is_elsewhere=partial(is_elsewhere, state, delegation.apex, question.qtype),
    )
    is_answer = isinstance(classified, PositiveAnswer | NoDataResponse | NxDomainResponse)
    if is_answer and response.flags & AA:
        _add_child_servers(state, delegation, response)
    if isinstance(classified, UnusableResponse) and classified.is_resolver:
        state.spare = _as_authoritative(state, response, question, delegation)
        state.answered_by = name_server
    return classified


def _as_authoritative(
    state: ResolutionState, response: Message, question: Question, delegation: Delegation
) -> ClassifiedResponse | None:
    """Classify the *response* of a name server that answered like a recursive resolver, as if it
    had answered authoritatively. The result is used only as a last resort. Return None if the
    response is an error, a referral or otherwise unusable."""
    apex = delegation.apex
    others = partial(is_elsewhere, state, apex, question.qtype)
    plain = msgspec.structs.replace(response, flags=response.flags & ~RA)
    classified = classify_response(plain, question, apex, is_elsewhere=others)
    if isinstance(classified, UnusableResponse):
        # An empty response needs AA to count as NODATA.
        plain = msgspec.structs.replace(plain, flags=plain.flags | AA)
        classified = classify_response(plain, question, apex, is_elsewhere=others)
    return (
        None
        if isinstance(classified, ErrorResponse | UnusableResponse | ReferralResponse)
        else classified
    )


def _add_child_servers(state: ResolutionState, delegation: Delegation, response: Message) -> None:
    """Add the name servers that the child zone's NS RRset lists but the parent's does not.

    They are looked up only when the servers from the parent zone fail, and they expire with the
    parent's delegation.
    """
    if delegation.is_forwarder:
        return
    names = tuple(
        record.rdata
        for records in (response.answer, response.authority)
        for record in records
        if record.rrtype == NS and record.owner == delegation.apex and record.rdata != b"\0"
    )
    if any(name not in delegation.names for name in names):
        names_max = state.resolver.settings.limits.name_servers_max
        state.delegations.add_names(delegation, names, names_max)


def _note_silence(state: ResolutionState, delegation: Delegation, kind: int) -> None:
    """Start the backoff of the zone after a question went unanswered, but only if all of its
    servers are lame or in backoff.

    A timeout for one name is not enough, because servers that drop some questions answer others.
    """
    servers, now_s = delegation.servers, state.now_s
    if any(server.ignores(kind) for server in servers):
        state.step("the servers only answer questions for other types")
    is_left = choose(servers, {}, delegation.apex, now_s, state.resolver.rng)
    if is_left is None and not delegation.pending:
        delegation.note_failure(now_s)


def _note_unusable(
    state: ResolutionState,
    delegation: Delegation,
    name_server: NameServer,
    classified: ErrorResponse | UnusableResponse,
    is_partial: bool,
) -> bool:
    """Record why a server's response is unusable; return whether the server may be good for other
    questions."""
    ask_server.explain_unusable(state, name_server, classified)
    if delegation.is_forwarder:
        return True
    if isinstance(classified, UnusableResponse):
        is_good = is_partial or classified.serves_zone or classified.is_resolver
    else:
        is_good = is_partial or classified.rcode not in (REFUSED, NOTAUTH)
    if is_good:
        return True
    name_server.note_lame(delegation.apex, state.now_s)
    return False
