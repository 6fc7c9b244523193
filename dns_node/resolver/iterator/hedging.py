"""Hedged queries: asks further servers while a query is outstanding, and takes the first reply.

A *race* begins with a query to the nearest server. A *probe* may go to a second server at the same
time, to measure its distance. Whenever the latest query is overdue, a *hedge* follows. All queries
stay open until the race ends, so a slow reply is still used. Those that lose remain in the
background (`background_queries`).
"""

import math
from typing import Final

from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.handover import Exchange
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import Event, Question, Replied
from dns_node.resolver.upstreams.attempt import Attempt, first_attempt
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.name_servers import NameServer, choose_probe, usable_servers
from dns_node.resolver.upstreams.response_kinds import UnusableResponse
from dns_node.wire.messages import Message
from dns_node.wire.transport import UDP

QUERIES_MAX: Final = 4
"""Maximum number of queries in one race."""
RACE_S_MAX: Final = 1.2
"""A race lasts as long as asking its servers one after the other would take, up to this time."""
BACKOFF: Final = 3
"""The factor by which each hedge lengthens the wait for the next one."""
FORWARDER_OVERDUE_S: Final = 0.1
"""Minimum wait for a forwarder. A run of quick replies from its cache does not predict the next."""
IN_FLIGHT_MAX: Final = 32
"""Number of outstanding queries from which a server gets no hedges or probes. They would only add
to an overload."""


def has_spare_queries(state: ResolutionState) -> bool:
    """Return whether the budget has room for queries that the question can do without."""
    return state.budget.queries < state.budget.limits.queries_max // 3


def begin_probe(state: ResolutionState, servers: list[NameServer]) -> NameServer | None:
    """Return the one of *servers* that the caller should probe now, if any."""
    server = choose_probe(servers, state.now_s, state.resolver.rng(16))
    if server is not None:
        server.probed_s = state.now_s
        server.write_shared()
    return server


class Race:
    """The concurrent queries of *kind* for one *question* to the *servers* of *delegation*.
    *is_alone*: the zone has only one server. *unanswered* has the server of each failed query."""

    def __init__(
        self,
        state: ResolutionState,
        delegation: Delegation,
        servers: list[NameServer],
        question: Question,
        kind: int,
        is_alone: bool,
    ):
        self._state = state
        self._delegation = delegation
        self._servers = servers
        self._question = question
        self._kind = kind
        self._is_alone = is_alone
        self._sent: list[Exchange] = []
        self._pending: dict[int, tuple[Exchange, Attempt]] = {}
        self._hedge_s = math.inf
        self._tries = 0
        self.unanswered: list[NameServer] = []

    def begin(self, first: NameServer, attempt: Attempt, tries: int, may_probe: bool) -> bool:
        """Ask the server *first*, which has had *tries* queries for the question. Return False if
        the race continues with queries that were sent before. Raises BudgetExceeded."""
        self._tries = tries
        budget = self._state.budget
        sent = self._state.sent_before(self._question)
        if sent := [each for each in sent if each.name_server in self._servers]:
            self._resume(sent)
            return False
        is_retry = tries or attempt.trial is not None or attempt.tests_errors
        if is_retry or budget.queries >= budget.limits.queries_max // 2:
            self._send(first, attempt)
        else:
            others = self._others(first)
            self._send_first(first, attempt, others)
            if may_probe and others:
                self._probe(first, others)
        return True

    def begin_early(self, first: NameServer) -> None:
        """Ask the server *first*, and leave the rest of the race to a later step."""
        exchange = self._send_first(first, self._attempt(first), self._others(first))
        exchange.hedge_s = self._hedge_s
        self._state.keep_early(exchange)

    def finish(self) -> Subtask[tuple[NameServer, Message | UnusableResponse | None] | None]:
        """Return the first server to reply, with its result as in `ask_server.ask`. Return None if
        all queries fail. Raises BudgetExceeded."""
        state, question, outage = self._state, self._question, self._state.resolver.outage
        while self._pending:
            # Later queries have long timeouts, which are not worth waiting for in an outage.
            awaits_probe = state.timeouts and state.now_s < outage.decided_s < self._hedge_s
            state.timer_s = outage.decided_s if awaits_probe else self._hedge_s
            event: Event | None = yield
            state.timer_s = math.inf
            if event is None:
                if not awaits_probe:
                    self._hedge()
                elif outage.is_on(state.now_s) and state.delegations.is_learnt(self._delegation):
                    self._detach_others()
                continue
            exchange, attempt = self._pending.pop(event.number)
            server = exchange.name_server
            if isinstance(event, Replied):
                self._detach_others()
            elif exchange.ask.is_repeat:
                continue  # The failure of the first query counts for both.
            result = ask_server.process_event(state, server, question, attempt, event)
            if result is False:
                self.unanswered.append(server)
                continue
            self._detach_others()
            if len(self._sent) > 1 and isinstance(event, Replied):
                state.step("{server} is the first to reply", server.server.label)
            has_others = self._servers.count(server) < len(self._servers)
            attempt.has_alternative = has_others and not self._tries
            response = yield from ask_server.retry(
                state, server, question, attempt, result, self._tries, self._is_alone
            )
            return server, response
        return None

    def _resume(self, sent: list[Exchange]) -> None:
        if sent[0].reply is not None:
            del sent[1:]  # That query has won, so the others belong to later steps.
        self._hedge_s = min(each.hedge_s for each in sent)
        for each in sent:
            self._send(each.name_server, self._attempt(each.name_server))

    def _send_first(
        self, first: NameServer, attempt: Attempt, others: list[NameServer]
    ) -> Exchange:
        attempt.timeout_min_s = min((1 + len(others)) * first.timeout_s(0), RACE_S_MAX)
        exchange = self._send(first, attempt)
        self._hedge_s = self._state.now_s + self._overdue_s(exchange)
        return exchange

    def _probe(self, first: NameServer, others: list[NameServer]) -> None:
        if others[0].in_flight >= IN_FLIGHT_MAX or not has_spare_queries(self._state):
            return
        if first.rtt_s < 0.0 and not others[0].timeouts:
            self._send_extra(others[0])  # The first server may be the farthest.
        elif server := begin_probe(self._state, others):
            self._send_extra(server)

    def _hedge(self) -> None:
        state, self._hedge_s = self._state, math.inf
        if state.now_s >= min(state.until_s, self._sent[0].until_s):
            return
        if state.budget.queries >= state.budget.limits.queries_max:
            return
        if (server := self._next_server()) is None or server.in_flight >= IN_FLIGHT_MAX:
            return
        state.step("the reply is overdue")
        exchange = self._send_extra(server)
        if len(self._sent) < QUERIES_MAX:
            wait_s = self._overdue_s(exchange) * BACKOFF ** (len(self._sent) - 1)
            self._hedge_s = state.now_s + min(wait_s, server.timeout_s(0))

    def _next_server(self) -> NameServer | None:
        """Return the nearest server that was not asked yet, unless it is so far away that a second
        query to the first server is worth a try."""
        first = self._sent[0].name_server
        other = next(iter(self._others(first)), None)
        may_repeat = (
            self._sent[0].ask.transport is UDP
            and first.rtt_s >= 0.0
            and not (first.timeouts or first.ignores(self._kind))
            and first.in_flight < IN_FLIGHT_MAX
            and not any(each.ask.is_repeat for each in self._sent)
        )
        if may_repeat and (other is None or other.expected_s > 2 * first.overdue_s):
            return first
        return other

    def _others(self, first: NameServer) -> list[NameServer]:
        """Return the servers besides *first* that may still join the race, the nearest first."""
        asked = [first, *[each.name_server for each in self._sent]]
        free = [each for each in self._servers if each not in asked]
        return free and usable_servers(free, self._delegation.apex, self._state.now_s, self._kind)

    def _overdue_s(self, exchange: Exchange) -> float:
        overdue_s = exchange.name_server.overdue_s
        if exchange.ask.transport is not UDP:
            overdue_s *= 2  # The round-trip time counts as half the time of a query over a stream.
        return max(overdue_s, FORWARDER_OVERDUE_S) if self._delegation.is_forwarder else overdue_s

    def _attempt(self, server: NameServer) -> Attempt:
        """Return the parameters of a query that starts no test of a silent server."""
        state, delegation = self._state, self._delegation
        attempt = first_attempt(
            server,
            state.query_time_s(server, self._question),
            self._kind,
            is_rd=delegation.is_forwarder,
            is_cd=delegation.is_forwarder and state.asks_with_cd,
            transport=delegation.transport,
        )
        if attempt.transport is UDP:
            attempt.scope = delegation.scope
        return attempt

    def _send_extra(self, server: NameServer) -> Exchange:
        attempt = self._attempt(server)
        attempt.is_repeat = server == self._sent[0].name_server
        attempt.timeout_min_s = self._sent[0].until_s - self._state.now_s
        return self._send(server, attempt)

    def _send(self, server: NameServer, attempt: Attempt) -> Exchange:
        is_alone = self._is_alone and not self._sent
        exchange = ask_server.send_query(
            self._state, server, self._question, attempt, self._tries, is_alone=is_alone
        )
        self._sent.append(exchange)
        self._pending[exchange.ask.number] = exchange, attempt
        return exchange

    def _detach_others(self) -> None:
        for exchange, _ in self._pending.values():
            self._state.detach(exchange)
        self._pending.clear()
