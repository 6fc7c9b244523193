"""Switches to the reserve upstreams within the first question that finds all upstreams down.

One failed question proves little, because its domain may be slow or broken. So the upstreams get
control queries first. Their silence proves little too, because the line may be slow or down. So it
counts only if the reserve replies to a control query that both get at the same time. The background
probes (`root_probe`) find out when the upstreams work again.
"""

import math
from collections.abc import Callable
from typing import Final

from dns_node.resolver.failure_causes import Cause, cause_of_failures
from dns_node.resolver.iterator import ask_server
from dns_node.resolver.iterator.control_queries import (
    ROOT_SERVERS,
    ControlQueries,
    line_delay_s,
)
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import FALLBACK_S, RESERVE_S
from dns_node.resolver.question import Event, Question, Replied
from dns_node.resolver.upstreams.capabilities import Rank, Result, rank_of
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.line import SLOW_S
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import ClassifiedResponse
from dns_node.resolver.upstreams.server_sets import Finding, ServerSet
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY
from dns_node.wire.transport import UDP

CONTROL_S: Final = 0.45
"""The wait for the upstreams' control queries before the reserve gets one. With `RESERVE_S`, it
leaves time to answer the client. Both are lengthened by the delay of the line."""
GRACE_S: Final = 0.1
"""The least time by which the reserve must be quicker than the upstreams."""
HANDSHAKE_ROUND_TRIPS: Final = 3
"""The additional round trips of the first query on an encrypted connection."""


def ask_with_reserve(
    state: ResolutionState,
    upstreams: ServerSet,
    question: Question,
    ask: Callable[[Delegation], Subtask[ClassifiedResponse | None]],
) -> Subtask[ClassifiedResponse | None]:
    """Return the result of *ask* for *upstreams*, or for their reserve if all of them fail."""
    reserve = upstreams.reserve
    assert reserve is not None, "they have a reserve"
    if reserve.is_down or state.has_checked_upstreams:
        return (yield from ask(upstreams.delegation))
    until_s, deadline_s = state.until_s, state.budget.deadline_s
    began_s = state.budget.began_s if state.handover else state.now_s
    state.until_s = min(until_s, began_s + RESERVE_S + _allowance_s(upstreams))
    classified = yield from ask(upstreams.delegation)
    state.until_s = until_s = max(until_s, state.until_s)
    if classified is not None:
        return classified
    if not upstreams.is_replaced and state.now_s + CONTROL_S < deadline_s:
        state.has_checked_upstreams = True
        yield from _Comparison(state, upstreams, reserve, question).run()
        state.resolver.select_upstreams()
    if upstreams.is_replaced:
        state.step("all upstreams fail: asking the reserve upstreams")
        state.until_s = max(until_s, min(deadline_s, state.now_s + FALLBACK_S))
    return (yield from ask(upstreams.active.delegation))


def _allowance_s(upstreams: ServerSet) -> float:
    """Return the additional wait for *upstreams*. Lost ones have had it in their probe."""
    return 0.0 if upstreams.is_lost else line_delay_s(upstreams)


def _is_good(response: Result | bool) -> bool:
    return response if isinstance(response, bool) else rank_of(response) is not Rank.FAILURE


class _Comparison:
    """Finds out whether *upstreams*, which have not answered *question*, need their *reserve*."""

    def __init__(
        self, state: ResolutionState, upstreams: ServerSet, reserve: ServerSet, question: Question
    ):
        self._state = state
        self._upstreams = upstreams
        self._reserve = reserve
        self._question = question
        self._began_s = state.now_s
        self._to_upstreams = ControlQueries(state, upstreams)
        self._to_reserve = ControlQueries(state, reserve)
        self._with_errors: set[NameServer] = set()
        # A reserve in the local network could answer for the root without using the line.
        is_local = any(each.is_private for each in reserve.delegation.servers)
        self._control = question if is_local else ROOT_SERVERS
        self._is_comparing = self._is_reserve_heard = False

    def run(self) -> Subtask[None]:
        """Send the control queries, and record the result in the server sets."""
        state, upstreams = self._state, self._upstreams
        try:
            is_working = yield from self._await_upstreams()
            # On a slow line, the queries may time out before the upstreams have had their time.
            is_early = state.now_s < state.timer_s < math.inf and not upstreams.is_lost
        finally:
            state.timer_s = math.inf
            self._to_upstreams.detach()
            self._to_reserve.detach()
        failures = self._to_upstreams.failures
        is_cut_short = is_early and any(each.is_timeout for each in failures)
        if is_working:
            upstreams.delegation.note_answer()
        elif all(map(ask_server.was_sent, failures)) and not is_cut_short:
            if failures:
                finding = Finding(*cause_of_failures(failures))
            else:
                finding = Finding(Cause.ERRORS if self._with_errors else Cause.SILENT)
            upstreams.note_failure(state.sought, NO_REACHABLE_AUTHORITY, state.now_s)
            upstreams.conclude(state.now_s, finding)
            if self._is_reserve_heard:
                upstreams.is_replaced = True
            else:
                self._reserve.note_failure(state.sought, NO_REACHABLE_AUTHORITY, state.now_s)

    def _await_upstreams(self) -> Subtask[bool]:
        """Return whether an upstream works."""
        state, upstreams = self._state, self._upstreams
        # Some routers reject the question for the root, so the last answered one is repeated too.
        for question in filter(None, (ROOT_SERVERS, upstreams.answered)):
            self._to_upstreams.send(question)
        if state.timeouts:
            self._to_upstreams.send_early(self._question)  # Its reply may just be late.
        state.timer_s = state.now_s + CONTROL_S + _allowance_s(upstreams)
        while self._to_upstreams.pending or self._to_reserve.pending:
            event: Event | None = yield
            if event is None:
                if self._is_upstream_heard() or self._is_comparing:
                    break
                self._compare()
            elif event.number in self._to_reserve.pending:
                self._take_from_reserve(event)
            elif self._take_from_upstream(event):
                return True
            elif not (self._to_upstreams.pending or self._is_comparing):
                self._compare()
        return self._is_upstream_heard()

    def _compare(self) -> None:
        """Ask both sets the same question at the same time."""
        self._is_comparing, self._state.timer_s = True, math.inf
        if self._control == self._question:
            self._state.drop_early_queries()  # They may have been lost while the line was down.
        self._to_upstreams.send(self._control, is_repeat=True)
        self._to_reserve.send(self._control)

    def _take_from_reserve(self, event: Event) -> None:
        _, response = self._to_reserve.take(event)
        if not isinstance(event, Replied):
            return
        if _is_good(response):
            self._is_reserve_heard = True
            self._to_reserve.detach()
            self._state.timer_s = self._state.now_s + self._grace_s(event.rtt_s)
        elif self._control != self._question:
            self._control = self._question
            self._compare()

    def _grace_s(self, rtt_s: float) -> float:
        """Return how much longer to wait, now that the reserve has replied after *rtt_s*."""
        grace_s, delegation = max(GRACE_S, rtt_s / 2), self._upstreams.delegation
        transports = {
            each.server.transport_for(delegation.transport) for each in delegation.servers
        }
        if rtt_s < SLOW_S or self._upstreams.is_lost or transports == {UDP}:
            return grace_s
        return grace_s + HANDSHAKE_ROUND_TRIPS * rtt_s

    def _take_from_upstream(self, event: Event) -> bool:
        """Return whether *event* shows that an upstream works."""
        server, response = self._to_upstreams.take(event)
        if not isinstance(event, Replied):
            return False
        if _is_good(response):
            return True
        self._with_errors.add(server)
        return False

    def _is_upstream_heard(self) -> bool:
        """Return whether an upstream has meanwhile replied to a question of any client."""
        late = {each.name_server for each in self._state.sent_before(self._question) if each.reply}
        for server in set(self._upstreams.delegation.servers) - self._with_errors:
            server.read_shared()
            if server in late or server.replied_s > self._began_s:
                return True
        return False
