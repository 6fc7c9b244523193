"""Queries that test a whole set of servers (`server_sets`), and measure the line to them."""

from typing import Final

from dns_node.resolver.failure_causes import (
    Cause,
    cause_of_failures,
)
from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.handover import Exchange
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import Event, Failed, Question
from dns_node.resolver.upstreams.attempt import Attempt, first_attempt
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.outage import LOOK_S
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ErrorResponse,
    Refusal,
    UnusableResponse,
)
from dns_node.resolver.upstreams.server_sets import Finding, ServerSet
from dns_node.resolver.upstreams.stated_reasons import describe_error
from dns_node.wire.codes import AA, RA, REFUSED
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import NS
from dns_node.wire.transport import UDP, Transport

SERVERS_MAX: Final = 6
"""Maximum number of servers probed at once, counting both address families."""
ROOT_SERVERS: Final = Question(ROOT, NS)
"""The question that root servers and resolvers answer without delay."""


def line_delay_s(server_set: ServerSet) -> float:
    """Return the time that a slow line adds to a query to *server_set*, or 0."""
    transport = server_set.delegation.transport
    delays_s = (
        each.line.delay_s * round_trips(each.server.transport_for(transport))
        for each in server_set.delegation.servers
    )
    return max(delays_s, default=0.0)


def round_trips(transport: Transport) -> int:
    """Return how many round trips a query over *transport* counts as."""
    return 1 if transport is UDP else 2


class ControlQueries:
    """Concurrent queries to the servers of *server_set*, except *avoided*. Their timeout is long,
    however near the servers used to be. *failures* has the queries that got no reply."""

    def __init__(
        self, state: ResolutionState, server_set: ServerSet, avoided: NameServer | None = None
    ):
        self._state = state
        self._delegation = server_set.delegation
        self._timeout_s = LOOK_S + line_delay_s(server_set)
        if server_set.is_root:
            servers = _pick_root_servers(state)
        else:  # Servers that time out make room for the others.
            servers = sorted(self._delegation.servers, key=lambda each: each.timeouts)
        self._servers = [each for each in servers if each != avoided][:SERVERS_MAX]
        self.pending: dict[int, tuple[Exchange, Attempt]] = {}
        self.failures: list[Failed] = []
        self.has_reply = False

    def send(self, question: Question, *, is_repeat: bool = False) -> None:
        """Send *question* to all the servers. Raises BudgetExceeded."""
        for server in self._servers:
            attempt = self._attempt(server, question)
            attempt.is_repeat = is_repeat
            self._send(server, question, attempt)

    def send_early(self, question: Question) -> None:
        """Send *question* to all the servers, and leave the replies to a later step."""
        self._state.drop_early_queries()
        for server in self._servers:
            exchange = self._send(server, question, self._attempt(server, question))
            del self.pending[exchange.ask.number]
            self._state.keep_early(exchange)

    def take(self, event: Event) -> tuple[NameServer, Message | UnusableResponse | bool]:
        """Return the server of *event*, and its result as in `ask_server.process_event`. If that is
        True, the query was sent again. Raises BudgetExceeded."""
        exchange, attempt = self.pending.pop(event.number)
        server, question = exchange.name_server, exchange.question
        result = ask_server.process_event(self._state, server, question, attempt, event)
        if isinstance(event, Failed):
            self.failures.append(event)
            return server, False
        if question == ROOT_SERVERS and not self.has_reply:
            server.line.reset(event.rtt_s / round_trips(exchange.ask.transport))
        self.has_reply = True
        if result is True:
            self._send(server, question, attempt)
        return server, result

    def cancel(self) -> None:
        """Cancel the pending queries."""
        while self.pending:
            self._state.forget(self.pending.popitem()[0])

    def detach(self) -> None:
        """Leave the pending queries in the background, where they measure their servers."""
        while self.pending:
            self._state.detach(self.pending.popitem()[1][0])

    def _attempt(self, server: NameServer, question: Question) -> Attempt:
        is_rd = self._delegation.is_forwarder
        return first_attempt(
            server,
            self._state.now_s,
            query_kind(question.qtype),
            is_rd=is_rd,
            is_cd=is_rd and self._state.asks_with_cd,
            transport=self._delegation.transport,
        )

    def _send(self, server: NameServer, question: Question, attempt: Attempt) -> Exchange:
        state, until_s = self._state, self._state.until_s
        attempt.timeout_min_s = self._timeout_s
        state.until_s = min(state.budget.deadline_s, state.now_s + self._timeout_s)
        exchange = ask_server.send_query(state, server, question, attempt, 0)
        state.until_s = until_s
        self.pending[exchange.ask.number] = exchange, attempt
        return exchange


def ask_any(
    state: ResolutionState,
    server_set: ServerSet,
    question: Question,
    *,
    accepts_any: bool = False,
    avoided: NameServer | None = None,
) -> Subtask[ClassifiedResponse | Finding | None]:
    """Query several servers of *server_set* in parallel.

    Return the first usable response, otherwise a `Finding` with the cause, or None if no server
    could be queried. With *accepts_any*, the first reply ends the probe, even if it is unusable.
    """
    queries, finding = ControlQueries(state, server_set, avoided), None
    queries.send(question)
    while queries.pending:
        server, response = queries.take((yield))
        if not isinstance(response, bool):
            result = _evaluate(server_set, question, response)
            if accepts_any or not isinstance(result, Finding):
                queries.cancel()
                state.answered_by = server
                return result
            finding = result
        elif accepts_any and queries.has_reply:
            queries.cancel()
            return Finding()
    if queries.has_reply:
        return finding or Finding(Cause.ERRORS, "truncated replies, and none over TCP")
    failures = list(filter(ask_server.was_sent, queries.failures))
    return Finding(*cause_of_failures(failures)) if failures else None


def _evaluate(
    server_set: ServerSet, question: Question, response: Message | UnusableResponse
) -> ClassifiedResponse | Finding:
    """Return the classified *response* of a server of *server_set*, or why it is unusable."""
    result: ClassifiedResponse
    if isinstance(response, UnusableResponse):
        result = response
    elif server_set.is_root and response.flags & RA and not response.flags & AA:
        return Finding(Cause.INTERCEPTED, "the reply comes from a resolver")
    else:
        apex, is_forwarder = server_set.delegation.apex, server_set.delegation.is_forwarder
        result = classify_response(response, question, apex, is_forwarder=is_forwarder)
    if isinstance(result, Refusal):
        result = ErrorResponse(REFUSED, result.reason)
    if isinstance(result, ErrorResponse):
        cause = Cause.REFUSED if result.rcode == REFUSED else Cause.ERRORS
        detail = describe_error(result.rcode, result.reason)
    elif isinstance(result, UnusableResponse):
        cause, detail = Cause.ERRORS, result.reason
    else:
        return result
    # A real root server never rejects the question for the root servers.
    return Finding(Cause.INTERCEPTED if server_set.is_root else cause, detail)


def _pick_root_servers(state: ResolutionState) -> list[NameServer]:
    """Return root servers at random, equally many of each address family if possible."""
    servers, rng = state.resolver.hints.servers, state.resolver.rng
    families: tuple[list[NameServer], list[NameServer]] = [], []
    for known in servers:
        families[":" in known.server.address].append(known)
    chosen: list[NameServer] = []
    while len(chosen) < SERVERS_MAX and any(families):
        chosen += [family.pop(rng(16) % len(family)) for family in families if family]
    return chosen
