"""Switches to the reserve upstreams within the first question that finds all upstreams down.

One failed question proves little, because its domain may be slow or broken. So the upstreams get
control queries first. The background probes (`root_probe`) find out when they work again.
"""

from collections.abc import Callable
from itertools import product
from typing import Final

from dns_node.resolver.failure_causes import Cause, cause_of_failures
from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import FALLBACK_S, RESERVE_S
from dns_node.resolver.question import Failed, Question
from dns_node.resolver.upstreams.attempt import first_attempt
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.response_kinds import ClassifiedResponse
from dns_node.resolver.upstreams.server_sets import Finding, ServerSet
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import NS

CONTROL_S: Final = 0.6
"""Timeout of the control queries. With `RESERVE_S`, it leaves time to answer the client."""


def ask_with_reserve(
    state: ResolutionState,
    upstreams: ServerSet,
    ask: Callable[[Delegation], Subtask[ClassifiedResponse | None]],
) -> Subtask[ClassifiedResponse | None]:
    """Return the result of *ask* for *upstreams*, or for their reserve if all of them fail."""
    until_s, deadline_s = state.until_s, state.budget.deadline_s
    began_s = state.budget.began_s if state.handover else state.now_s
    state.until_s = min(until_s, began_s + RESERVE_S)
    classified = yield from ask(upstreams.delegation)
    if classified is not None:
        state.until_s = max(until_s, state.until_s)
        return classified
    state.until_s = state.now_s + CONTROL_S
    may_check = not upstreams.is_lost and state.until_s < deadline_s
    if may_check and (finding := (yield from _find_fault(state, upstreams))):
        upstreams.note_failure(state.sought, NO_REACHABLE_AUTHORITY, state.now_s)
        upstreams.conclude(state.now_s, finding)
        state.resolver.select_upstreams()
    state.until_s = until_s
    if upstreams.is_lost:
        state.step("all upstreams fail: asking the reserve upstreams")
        state.until_s = max(until_s, min(deadline_s, state.now_s + FALLBACK_S))
    return (yield from ask(upstreams.active.delegation))


def _find_fault(state: ResolutionState, upstreams: ServerSet) -> Subtask[Finding | None]:
    """Send the control queries to all *upstreams* at once. Return why they fail, or None if one
    works or could not be asked."""
    delegation, asked = upstreams.delegation, {}
    # Some routers reject the question for the root, so the last answered one is repeated too.
    questions = filter(None, (Question(ROOT, NS), upstreams.answered))
    for question, server in product(questions, delegation.servers):
        attempt = first_attempt(
            server,
            state.now_s,
            query_kind(question.qtype),
            is_rd=True,
            is_cd=state.asks_with_cd,
            transport=delegation.transport,
        )
        number = ask_server.send_query(
            state, server, question, attempt, 2
        ).ask.number  # A long timeout.
        asked[number] = server, question, attempt
    failures: list[Failed] = []
    while asked:
        event = yield
        response = ask_server.process_event(state, *asked.pop(event.number), event)
        if isinstance(event, Failed):
            failures.append(event)
        elif (
            response is True
            or isinstance(response, Message)
            and response.rcode in (NOERROR, NXDOMAIN)
        ):
            for number in asked:
                state.forget(number)
            delegation.note_answer()
            return None
    if not all(map(ask_server.was_sent, failures)):
        return None
    return Finding(*cause_of_failures(failures)) if failures else Finding(Cause.ERRORS)
