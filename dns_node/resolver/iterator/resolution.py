"""Drives the resolution of one question without doing any I/O.

A `Resolution` returns `Ask`, `Forget` and `Recall` actions, is fed an `Event` for each `Ask` that
was not cancelled, and returns one `Outcome`.  Time (Unix time in seconds) is an argument.  Nothing
that servers send makes it raise.
"""

import math
from collections.abc import Iterable
from typing import Final

from dns_node.resolver.budget import Budget, BudgetExceeded
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.iterator.aliases import look_ahead, resolve_from_cache
from dns_node.resolver.iterator.background_queries import finish_background_query
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.stale_answers import unresolved_targets
from dns_node.resolver.question import (
    Ask,
    Event,
    ExtendedError,
    Forget,
    Outcome,
    Question,
    Recall,
    Security,
    Step,
)
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY, OTHER_ERROR

Action = Ask | Forget | Recall | Outcome

_NUMBERS_PER_TASK: Final = 1 << 20
"""Size of the range of query numbers reserved for each task of a resolution."""


class Resolution:
    """The resolution of one question, made by `Resolver.resolve`.

    It returns exactly one outcome. After that it may continue, to fill the cache or to measure
    servers, so keep sending its queries and feeding it events until `is_over`.
    At that point no query is outstanding: any that remained were cancelled with `Forget`.

    While the refresh of an expired alias is slow, additional tasks resolve the later names of the
    alias chain, so that a stale answer has current data for them.
    """

    __slots__ = (
        "_has_looked_ahead", "_main_task", "_bogus_ahead", "_tasks", "_was_woken",
        "_stale_timer_s", "_generation", "outcome",
    )  # fmt: skip

    def __init__(self, state: ResolutionState, part: Subtask[Outcome]):
        self._main_task = state
        self._generation = state.resolver.invalidations.applied.generation
        self._tasks = {state: part}
        self._was_woken = self._has_looked_ahead = False
        self._bogus_ahead: Outcome | None = None
        self.outcome: Outcome | None = None
        self._stale_timer_s = math.inf

    @property
    def is_over(self) -> bool:
        """Whether the outcome was returned and no query is outstanding."""
        return not self._tasks and not self._main_task.background

    @property
    def next_wake_s(self) -> float | None:
        """The time at which the caller must call `wake`, or None if no timer is needed."""
        timers_s = [state.timer_s for state in self._tasks]
        wake_s = min(self._stale_timer_s, self._give_up_s, *timers_s)
        return None if wake_s == math.inf else wake_s

    @property
    def _give_up_s(self) -> float:
        """The time at which the client gets SERVFAIL while the work goes on over a slow line."""
        budget = self._main_task.budget
        is_extended = self.outcome is None and budget.deadline_s > budget.answer_by_s
        return budget.answer_by_s if is_extended else math.inf

    @property
    def question(self) -> Question:
        """The question being resolved."""
        return self._main_task.question

    @property
    def is_cd(self) -> bool:
        """Whether the client set CD because it does its own validation."""
        return self._main_task.is_cd

    @property
    def budget(self) -> Budget:
        """The budget that limits the work for this question."""
        return self._main_task.budget

    @property
    def upstream(self) -> NameServer | None:
        """The server that gave the last answer about the question's name or its aliases."""
        return self._main_task.upstream

    @property
    def has_failed(self) -> bool:
        """Whether the outcome is a new failure, and not one from the cache or from the limit on the
        load of a zone."""
        is_error = self.outcome is not None and self.outcome.rcode == SERVFAIL
        return is_error and not self._main_task.is_known_failure

    @property
    def has_due(self) -> bool:
        """Whether Python has used a cache entry that is about to expire."""
        return self._main_task.has_due

    @property
    def steps(self) -> tuple[Step, ...]:
        """The trace of the resolution so far, for the WHY command; empty unless requested."""
        return tuple(self._main_task.steps or ())

    def begin(self, now_s: float) -> list[Action]:
        """Start the resolution; call this once, before anything else.  With cached data, the
        outcome comes at once."""
        return self._advance(self._main_task, None, now_s)

    def feed(self, event: Event, now_s: float) -> list[Action]:
        """Process the reply to a query, or its failure, and return the next actions. Events for
        queries that are not outstanding are ignored."""
        if exchange := self._main_task.background.pop(event.number, None):
            finish_background_query(exchange, event, now_s)
        for state in self._tasks:
            name_server = state.outstanding.pop(event.number, None)
            if name_server is not None:
                name_server.in_flight -= 1
                return self._advance(state, event, now_s)
        return []

    def recalled(self, entries: Iterable[RRsetEntry], now_s: float) -> list[Action]:
        """Resume after a `Recall` action, with the *entries* fetched from other workers."""
        state = next((state for state in self._tasks if state.is_recalling), None)
        if state is None:
            return []
        state.is_recalling = False
        if self._generation == state.resolver.invalidations.applied.generation:
            state.resolver.cache.load(entries, now_s)
        return self._advance(state, None, now_s)

    def wake(self, now_s: float) -> list[Action]:
        """Handle the timers, and return the resulting actions. Call this at `next_wake_s`; earlier
        calls do nothing."""
        actions = self._on_stale_timer(now_s) if now_s >= self._stale_timer_s else []
        for state in list(self._tasks):
            if now_s >= state.timer_s:
                actions += self._advance(state, None, now_s)
        if now_s >= self._give_up_s:
            error = ExtendedError(NO_REACHABLE_AUTHORITY, "the line is slow; ask again shortly")
            actions += self._answer_at_once(now_s)
            actions += self._deliver(Outcome(SERVFAIL, errors=(error,), steps=self.steps))
        return actions

    def _on_stale_timer(self, now_s: float) -> list[Action]:
        """Either start resolving the names after an expired alias, or answer with expired data if
        the client has waited for long enough (RFC 8767)."""
        state = self._main_task
        state.now_s = now_s
        if state.stale_target is not None and not self._has_looked_ahead:
            actions = self._look_ahead(now_s)
        elif now_s >= self._client_deadline_s():
            self._was_woken = True
            renewing = (task for task in self._tasks if task.is_renewing)
            state.resolver.overdue.update((task.sought, task.is_cd) for task in renewing)
            actions = self._answer_at_once(now_s)
        else:
            actions = []
        self._schedule_wake()
        return actions

    def stop(self, now_s: float) -> list[Action]:
        """Stop: cancel all outstanding queries, and return SERVFAIL if there was no outcome yet."""
        if self.is_over:
            return []
        error = ExtendedError(OTHER_ERROR, "the resolution was cancelled")
        actions = self._close_all() + self._cancel_background()
        return actions + self._deliver(Outcome(SERVFAIL, errors=(error,)))

    def _cancel_background(self) -> list[Action]:
        background = self._main_task.background
        actions: list[Action] = list(map(Forget, background))
        for exchange in background.values():
            exchange.name_server.in_flight -= 1
        background.clear()
        return actions

    def _advance(self, state: ResolutionState, event: Event | None, now_s: float) -> list[Action]:
        state.now_s = now_s
        state.resolver.invalidations.enter(self._generation)
        try:
            if event is None:
                next(self._tasks[state])
            else:
                self._tasks[state].send(event)
            while state.received:
                reply = state.received.pop(0)
                if name_server := state.outstanding.pop(reply.number, None):
                    name_server.in_flight -= 1
                    self._tasks[state].send(reply)
                elif exchange := state.background.pop(reply.number, None):
                    finish_background_query(exchange, reply, now_s)
        except StopIteration as end:
            return self._end(state, end.value)
        except BudgetExceeded as error:  # The task did not handle this itself.
            errors = (ExtendedError(OTHER_ERROR, str(error)),)
            return self._end(state, Outcome(SERVFAIL, errors=errors))
        except Exception:
            # A bug: clean up and let the caller handle it.
            self._close_all()
            self._cancel_background()
            raise
        finally:
            state.resolver.invalidations.enter(None)
        actions = state.actions
        state.actions = []
        if not state.outstanding and not state.is_recalling:
            raise AssertionError("a resolution is suspended without an outstanding query")
        if state.has_stale:
            self._schedule_wake()
        return actions

    def _end(self, state: ResolutionState, outcome: Outcome) -> list[Action]:
        """Finish the task *state* with its *outcome*; return the resulting actions."""
        actions = self._close(state)
        if state is not self._main_task:
            if state.is_bogus:
                errors = tuple(state.errors.values())
                self._bogus_ahead = Outcome(SERVFAIL, security=Security.BOGUS, errors=errors)
            return actions + self._answer_at_once(state.now_s) if self._was_woken else actions
        if outcome.is_stale and self._bogus_ahead is not None:
            outcome = self._bogus_ahead  # There may have been no time to ask for the target again.
        if self._tasks and not outcome.is_stale:
            actions += self._close_all()
        self._stale_timer_s = math.inf
        return actions + self._deliver(outcome)

    def _deliver(self, outcome: Outcome) -> list[Action]:
        if self.outcome is not None:
            return []
        self.outcome, self._stale_timer_s = outcome, math.inf
        return [outcome]

    def _close(self, state: ResolutionState) -> list[Action]:
        """End a task; return the actions that cancel its queries."""
        self._tasks.pop(state).close()
        state.drop_early_queries()
        for number in list(state.outstanding):
            state.forget(number)
        if not state.actions:
            return []
        asked = {action.number for action in state.actions if isinstance(action, Ask)}
        asked -= state.background.keys()
        return [
            # Queries made and cancelled within one step were never sent.
            action
            for action in state.actions
            if not isinstance(action, Ask | Forget) or action.number not in asked
        ]

    def _close_all(self) -> list[Action]:
        self._stale_timer_s = math.inf
        return [action for state in list(self._tasks) for action in self._close(state)]

    # ---- stale answers

    def _client_deadline_s(self, share: float = 1.0) -> float:
        state = self._main_task
        return state.budget.began_s + share * state.resolver.settings.cache.stale_client_timeout_s

    def _schedule_wake(self) -> None:
        if self.outcome is not None or self._was_woken:
            self._stale_timer_s = math.inf
        elif self._main_task.stale_target is not None and not self._has_looked_ahead:
            self._stale_timer_s = self._client_deadline_s(0.5)
        else:
            self._stale_timer_s = self._client_deadline_s()

    def _look_ahead(self, now_s: float) -> list[Action]:
        self._has_looked_ahead = True
        actions: list[Action] = []
        for number, question in enumerate(unresolved_targets(self._main_task), 1):
            state = self._main_task.fork(self.budget)
            state.sought, state.next_number, state.is_refresh = (
                question,
                number * _NUMBERS_PER_TASK,
                True,
            )
            self._tasks[state] = look_ahead(state)
            actions += self._advance(state, None, now_s)
        return actions

    def _answer_at_once(self, now_s: float) -> list[Action]:
        """Return the actions that answer the client from cached data, including stale data. Return
        none if the data is incomplete or a newer response was bogus."""
        is_bogus = self._bogus_ahead or any(state.is_bogus for state in self._tasks)
        if self.outcome is not None or is_bogus:
            return []
        self._main_task.now_s = now_s
        outcome = resolve_from_cache(self._main_task)
        if outcome is None:
            return []
        return ([] if outcome.is_stale else self._close_all()) + self._deliver(outcome)
