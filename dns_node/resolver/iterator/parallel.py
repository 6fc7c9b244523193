"""Asks several resolvers at once; the first good answer counts, and the other queries are
cancelled."""

import math
from functools import partial
from typing import Final

from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.hedging import begin_probe
from dns_node.resolver.iterator.own_data import is_elsewhere
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.attempt import Attempt, first_attempt
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.name_servers import NameServer, choose, usable_servers
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ErrorResponse,
    NxDomainResponse,
    Refusal,
    UnusableResponse,
    block_code_of,
)
from dns_node.wire.codes import NOERROR, NXDOMAIN

ROUNDS_MAX: Final = 4
"""Maximum number of queries to each resolver for one question (RFC 9520 section 3.1). With fewer
rounds, all timeouts would expire before a slow resolver has answered."""
_NEVER: Final = 1 << 20


class _PendingQuery:
    """An outstanding query."""

    __slots__ = ("attempt", "name_server", "tries")

    def __init__(self, name_server: NameServer, attempt: Attempt, tries: int):
        self.name_server, self.attempt, self.tries = name_server, attempt, tries


def ask(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    avoided: frozenset[NameServer],
    is_probe: bool = False,
) -> Subtask[ClassifiedResponse | None]:
    """Return the first good answer to *question*, or None if all resolvers fail.

    The best `Delegation.in_parallel` servers are queried at once, and one more after each failure.
    An answer whose rcode is not among the configured success rcodes is used only as a last resort,
    unless it shows that the upstream resolver blocked the name. *is_probe*: servers in backoff are
    queried too. Raises BudgetExceeded.
    """
    success_rcodes = state.resolver.settings.success_rcodes
    others = partial(is_elsewhere, state, delegation.apex, question.qtype)
    tries: dict[NameServer, int] = dict.fromkeys(avoided, _NEVER)
    pending: dict[int, _PendingQuery] = {}
    last_resort: ClassifiedResponse | None = None
    _ask_next(state, delegation, question, tries, pending, is_probe)
    while pending:
        event = yield
        one = pending.pop(event.number)
        name_server, attempt = one.name_server, one.attempt
        response = ask_server.process_event(state, name_server, question, attempt, event)
        if response is True:
            number = ask_server.send_query(
                state, name_server, question, attempt, one.tries
            ).ask.number
            pending[number] = one
            continue
        if response is not False:
            is_spoof_proof = attempt.is_spoof_proof
            classified: ClassifiedResponse
            if isinstance(response, UnusableResponse):
                classified = response
            else:
                classified = classify_response(
                    response,
                    question,
                    delegation.apex,
                    is_forwarder=True,
                    is_spoof_proof=is_spoof_proof,
                    is_elsewhere=others,
                )
            tries[name_server] = _NEVER
            rcode = NXDOMAIN if isinstance(classified, NxDomainResponse) else NOERROR
            if isinstance(classified, ErrorResponse | UnusableResponse):
                ask_server.explain_unusable(state, name_server, classified)
                if isinstance(classified, UnusableResponse) and classified.last_resort:
                    last_resort, state.answered_by = classified.last_resort, name_server
            elif (
                rcode in success_rcodes or block_code_of(classified) or type(classified) is Refusal
            ):
                for number in pending:
                    state.forget(number)
                state.answered_by, state.is_spoof_proof = name_server, is_spoof_proof
                return classified
            else:
                last_resort, state.answered_by = classified, name_server
        _ask_next(state, delegation, question, tries, pending, is_probe)
    return last_resort


def _ask_next(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    tries: dict[NameServer, int],
    pending: dict[int, _PendingQuery],
    is_probe: bool,
) -> None:
    """Ask the best remaining resolvers until enough queries are outstanding."""
    kind = query_kind(question.qtype)
    busy = {one.name_server for one in pending.values()}
    free = [each for each in delegation.servers if each not in busy]
    now_s = state.now_s
    # The native core has asked enough servers, although it may have cancelled some queries since.
    is_replay = state.asked_before(question, free, tries) is not None
    while len(pending) < delegation.in_parallel:
        begun = state.asked_before(question, free, tries)
        if begun is None and (is_replay or now_s >= state.until_s):
            return
        at_s = math.inf if is_probe else now_s
        if begun is None and len(pending) == len(tries) == delegation.in_parallel - 1:
            # The last place goes to a server that is worth measuring.
            begun = begin_probe(state, usable_servers(free, delegation.apex, now_s, kind))
        name_server = begun or choose(free, tries, delegation.apex, at_s, kind)
        number = ROUNDS_MAX if name_server is None else tries.get(name_server, 0)
        if name_server is None or number >= ROUNDS_MAX:
            return
        free.remove(name_server)
        tries[name_server] = number + 1
        attempt = first_attempt(
            name_server,
            state.query_time_s(name_server, question),
            kind,
            is_rd=True,
            is_cd=state.asks_with_cd,
            transport=delegation.transport,
            scope=delegation.scope,
            timeouts=name_server.timeouts,
            is_retry=number > 0,
        )
        one = _PendingQuery(name_server, attempt, number)
        pending[ask_server.send_query(state, name_server, question, attempt, number).ask.number] = (
            one
        )
