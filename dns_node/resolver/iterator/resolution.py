"""Drives the resolution of one question without doing any I/O.

A `Resolution` returns `Ask`, `Forget` and `Recall` actions, is fed an `Event` for each `Ask` that
was not cancelled, and returns one `Outcome`.  Time (Unix time in seconds) is an argument.  Nothing
that servers send makes it raise.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.resolver.budget import Budget, BudgetExceeded
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.iterator.aliases import look_ahead, resolve_from_cache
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
    Step,
)
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.edns_codes import OTHER_ERROR

Action = Ask | Forget | Recall | Outcome

_NUMBERS_PER_TASK: Final = 1 << 20
"""Size of the range of query numbers reserved for each task of a resolution."""


class Resolution:
    """The resolution of one question, made by `Resolver.resolve`.

    It returns exactly one outcome. After a stale outcome (`Outcome.is_stale`) it may continue in
    order to refresh the cache, so keep sending its queries and feeding it events until `is_over`.
    At that point no query is outstanding: any that remained were cancelled with `Forget`.

    While the refresh of an expired alias is slow, additional tasks resolve the later names of the
    alias chain, so that a stale answer has current data for them.
    """

    __slots__ = (
        "_has_looked_ahead", "_main_task", "_is_bogus_ahead", "_tasks", "_was_woken", "is_over",
        "next_wake_s", "outcome",
    )  # fmt: skip

    def __init__(self, state: ResolutionState, part: Subtask[Outcome]):
        self._main_task = state
        self._tasks = {state: part}
        self.is_over = self._was_woken = self._has_looked_ahead = self._is_bogus_ahead = False
        self.outcome: Outcome | None = None
        self.next_wake_s: float | None = None
        """The time at which the caller must call `wake`, or None if no timer is needed."""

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
        state.resolver.cache.load(entries, now_s)
        return self._advance(state, None, now_s)

    def wake(self, now_s: float) -> list[Action]:
        """Handle the timer for stale answers (RFC 8767), and return the resulting actions.

        Either start resolving the names after an expired alias, or answer with expired data if the
        client has waited for long enough. Call this at `next_wake_s`; earlier calls do nothing.
        """
        if self.next_wake_s is None or now_s < self.next_wake_s or self.is_over:
            return []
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
        return self._close_all() + self._deliver(Outcome(SERVFAIL, errors=(error,)))

    def _advance(self, state: ResolutionState, event: Event | None, now_s: float) -> list[Action]:
        state.now_s = now_s
        try:
            if event is None:
                next(self._tasks[state])
            else:
                self._tasks[state].send(event)
        except StopIteration as end:
            return self._end(state, end.value)
        except BudgetExceeded as error:  # The task did not handle this itself.
            errors = (ExtendedError(OTHER_ERROR, str(error)),)
            return self._end(state, Outcome(SERVFAIL, errors=errors))
        except Exception:
            # A bug: clean up and let the caller handle it.
            self._close_all()
            raise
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
            self._is_bogus_ahead |= state.is_bogus
            return actions + self._answer_at_once(state.now_s) if self._was_woken else actions
        if not outcome.is_stale:
            actions += self._close_all()
        self.next_wake_s = None
        return actions + self._deliver(outcome)

    def _deliver(self, outcome: Outcome) -> list[Action]:
        if self.outcome is not None:
            return []
        self.outcome, self.next_wake_s = outcome, None
        return [outcome]

    def _close(self, state: ResolutionState) -> list[Action]:
        """End a task; return the actions that cancel its queries."""
        self._tasks.pop(state).close()
        self.is_over = not self._tasks
        for number in list(state.outstanding):
            state.forget(number)
        asked = {action.number for action in state.actions if isinstance(action, Ask)}
        return [
            # Queries made and cancelled within one step were never sent.
            action
            for action in state.actions
            if not isinstance(action, Ask | Forget) or action.number not in asked
        ]

    def _close_all(self) -> list[Action]:
        self.next_wake_s = None
        return [action for state in list(self._tasks) for action in self._close(state)]

    # ---- stale answers

    def _client_deadline_s(self, share: float = 1.0) -> float:
        state = self._main_task
        return state.budget.began_s + share * state.resolver.settings.cache.stale_client_timeout_s

    def _schedule_wake(self) -> None:
        if self.outcome is not None or self._was_woken:
            self.next_wake_s = None
        elif self._main_task.stale_target is not None and not self._has_looked_ahead:
            self.next_wake_s = self._client_deadline_s(0.5)
        else:
            self.next_wake_s = self._client_deadline_s()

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
        is_bogus = self._is_bogus_ahead or any(state.is_bogus for state in self._tasks)
        if self.outcome is not None or is_bogus:
            return []
        self._main_task.now_s = now_s
        outcome = resolve_from_cache(self._main_task)
        if outcome is None:
            return []
        return ([] if outcome.is_stale else self._close_all()) + self._deliver(outcome)
