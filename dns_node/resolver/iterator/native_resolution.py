"""Resolutions that begin in the native core, and continue in Python if the core falls back."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from msgspec.structs import astuple, replace

from dns_node.resolver.iterator.aliases import resolve
from dns_node.resolver.iterator.background_queries import is_server_fault
from dns_node.resolver.iterator.handover import Handover
from dns_node.resolver.iterator.resolution import Action, Resolution
from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import Ask, Event, Forget, Outcome, Question, Replied
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A

if TYPE_CHECKING:
    from dns_node import _native


class NativeResolution(Resolution):
    """A resolution that the core runs, while the caller does the I/O as for any other.

    With a *handover*, the core has already tried the question with its own sockets, and Python
    continues at once. *fallback* is the reason why Python has taken over, or None.
    """

    __slots__ = ("_core", "_handover", "_sent", "_spent_before", "fallback")

    def __init__(self, state: ResolutionState, handover: Handover | None):
        super().__init__(state, resolve(state))
        self._handover = handover
        self._core: _native.Resolution | None = None
        self._spent_before = state.budget.spent
        self._sent: set[int] = set()
        """The numbers of the core's queries that are outstanding with the caller."""
        self.fallback: str | None = None

    @property
    def next_wake_s(self) -> float | None:
        """The time at which the caller must call `wake`, or None if no timer is needed."""
        if self._core is None:
            return super().next_wake_s
        return min(self._core.deadline_s(), self._core.hedge_s())

    def begin(self, now_s: float) -> list[Action]:
        """Start the resolution; see `Resolution.begin`."""
        if self._handover is not None:
            return self._take_over(self._handover, now_s)
        state, spent = self._main_task, astuple(self._spent_before)
        assert state.resolver.core is not None, "the resolver has a core"
        state.resolver.sync_core(now_s)
        self._core = state.resolver.core.resolve(
            state.question,
            state.budget.began_s,
            spent,
            state.client,
            state.is_cd,
            state.is_refresh,
            state.is_prefetch,
        )
        return self._run(self._core, now_s)

    def feed(self, event: Event, now_s: float) -> list[Action]:
        """Process the reply to a query, or its failure; see `Resolution.feed`."""
        if self._core is None or event.number not in self._sent:
            return super().feed(event, now_s)
        if isinstance(event, Replied) and not event.near_misses:
            self._sent.remove(event.number)
            self._core.feed(event.number, event.octets, event.rtt_s, now_s)
            return self._run(self._core, now_s)
        if self._core.fail_in_background(event.number, is_server_fault(event), now_s):
            self._sent.remove(event.number)
            return []
        if isinstance(event, Replied):
            return self._fall_back(self._core, "response", now_s, event)
        return self._fall_back(
            self._core, "timeout" if event.is_timeout else "server", now_s, event
        )

    def wake(self, now_s: float) -> list[Action]:
        """Let the core hedge, or take over its slow resolution; see `Resolution.wake`."""
        if self._core is None:
            return super().wake(now_s)
        if now_s < self._core.deadline_s():
            self._core.wake(now_s)
            return self._run(self._core, now_s)
        return _without_cancelled(
            self._fall_back(self._core, "timeout", now_s) + super().wake(now_s)
        )

    def stop(self, now_s: float) -> list[Action]:
        """Cancel the resolution; see `Resolution.stop`."""
        if self._core is None:
            return super().stop(now_s)
        self._close_core(self._core)
        return [*map(Forget, self._sent), *super().stop(now_s)]

    def _run(self, core: _native.Resolution, now_s: float) -> list[Action]:
        actions: list[Action] | str = core.advance(now_s, self._is_ours)
        if isinstance(actions, str):
            return self._fall_back(core, actions, now_s)
        for action in actions:
            if isinstance(action, Ask):
                self._sent.add(action.number)
            elif isinstance(action, Forget):
                self._sent.discard(action.number)
            elif isinstance(action, Outcome):
                if self._sent:
                    self._main_task.adopt_background(core.handover("", now_s).background)
                self._close_core(core)
                self._end(self._main_task, action)
                self._main_task.resolver.sync_core(now_s)
        return actions

    def _is_ours(self, name: WireName) -> bool:
        """Return whether *name* is in our zones. A copy of the root counts only for the root."""
        asked = self.question if name == self.question.qname else Question(name, A)
        own = self._main_task.responsible(asked).own
        return own is not None and (name == ROOT or own.apex != ROOT or not own.is_copy)

    def _close_core(self, core: _native.Resolution) -> None:
        self._core = None
        self._main_task.upstream = core.take_upstream()
        self.budget.add(core.close(), self._spent_before)

    def _fall_back(
        self, core: _native.Resolution, reason: str, now_s: float, *events: Event
    ) -> list[Action]:
        handover = core.handover(reason, now_s)
        self._main_task.upstream = core.take_upstream()
        core.close()
        self._core = None
        return self._take_over(handover, now_s, events)

    def _take_over(
        self, handover: Handover, now_s: float, events: Iterable[Event] = ()
    ) -> list[Action]:
        """Start the question in Python, and replay the core's replies and then *events*."""
        state, before = self._main_task, self._spent_before
        self.fallback = handover.reason
        state.resolver.sync_core(now_s)
        # Python follows the aliases again, and charges them then.
        self.budget.add(replace(handover.spent, restarts=before.restarts), before)
        state.resume(handover)
        state.next_number = first_number = handover.spent.queries
        actions = super().begin(now_s)
        for event in events:
            self._sent.remove(event.number)
            actions += super().feed(event, now_s)
        state.handover = None
        wanted = state.outstanding.keys() | state.background.keys()
        unwanted = self._sent - wanted
        unsent = wanted - self._sent
        return [
            *map(Forget, unwanted),
            *(
                action
                for action in _without_cancelled(actions)
                if not isinstance(action, Ask | Forget)
                or action.number >= first_number
                or action.number in unsent
            ),
        ]


def _without_cancelled(actions: list[Action]) -> list[Action]:
    """Return *actions* without the queries that are both made and cancelled in them."""
    asked = {action.number for action in actions if isinstance(action, Ask)}
    both = asked & {action.number for action in actions if isinstance(action, Forget)}
    return [
        each for each in actions if not isinstance(each, Ask | Forget) or each.number not in both
    ]
