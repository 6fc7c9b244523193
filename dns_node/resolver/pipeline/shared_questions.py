"""Runs resolutions, each only once for all clients that ask the same question concurrently.

A `Resolution` does no I/O and returns actions. This module carries them out: it sends queries,
feeds replies back and runs timers. The outcome is delivered to every waiting client.
"""

from collections.abc import Callable, Iterable
from functools import partial
from operator import attrgetter
from typing import Any, Final

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.cache.shared_cache_link import SharedCacheLink, TakeEntries
from dns_node.resolver.iterator.resolution import Action, Resolution
from dns_node.resolver.question import Ask, Event, Failed, Forget, Outcome, Question, Recall
from dns_node.resolver.upstreams.deadlines import Deadlines
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries, Ticket
from dns_node.wire.transport import UDP

TakeOutcome = Callable[[Outcome, "SharedQuestion"], None]

_SENT: Final = INDEX["upstream_queries"]
_STREAMS: Final = INDEX["upstream_streams"]
_TIMEOUTS: Final = INDEX["upstream_timeouts"]
_FAILURES: Final = INDEX["upstream_failures"]
_NEAR_MISSES: Final = INDEX["upstream_near_misses"]


class SharedQuestion:
    """A question that several clients may wait for; *client* is the netblock of the first.

    - *has_local*: the outcome includes data from our own zones, so it may change at any time.
    - *is_outdated*: the view turned out to have overlay records, so the question must be resolved
      again.
    - *is_personal*: a pool selected members for the first client's view or location.
    """

    __slots__ = (
        "client", "has_local", "is_outdated", "is_personal", "key", "resolution", "takers",
        "tickets", "wake_s",
    )  # fmt: skip

    def __init__(self, key: object):
        self.key = key
        self.client = b""
        self.resolution: Resolution | None = None
        self.takers: list[TakeOutcome] = []
        self.tickets: dict[int, Ticket] = {}
        self.has_local = self.is_outdated = self.is_personal = False
        self.wake_s: float | None = None


class Questions:
    """The questions that one worker is resolving.

    If a resolution raises an unexpected exception, *report* is called and its clients get the
    outcome *on_fault*.
    """

    def __init__(
        self,
        asks: OutgoingQueries,
        clock: Any,
        counters: Counters,
        report: Callable[[str, BaseException], None],
        on_fault: Outcome,
        shared_cache: SharedCacheLink | None,
    ):
        self._asks = asks
        self._clock = clock
        self._counters = counters
        self._report = report
        self._on_fault = on_fault
        self._look_up = _look_up_nothing if shared_cache is None else shared_cache.look_up
        self._shared: dict[object, SharedQuestion] = {}
        self._running: set[SharedQuestion] = set()
        self._wakes = Deadlines[SharedQuestion](clock, attrgetter("resolution"), self._wake)

    def __len__(self) -> int:
        """Return the number of running resolutions."""
        return len(self._running)

    def find(self, question: Question, is_cd: bool, resolver: object) -> SharedQuestion | None:
        """Return the shared question if *resolver* is already resolving *question*, else None."""
        return self._shared.get((question, is_cd, resolver))

    def join(self, shared: SharedQuestion, take: TakeOutcome) -> None:
        """Add *take* to the callbacks that receive the outcome of *shared*."""
        shared.takers.append(take)

    def open(
        self, question: Question, is_cd: bool, take: TakeOutcome, *, shared_by: object = None
    ) -> SharedQuestion:
        """Return a new shared question whose outcome goes to *take*. If *shared_by* is a resolver,
        other clients of that resolver can `find` and `join` the question."""
        shared = SharedQuestion(object() if shared_by is None else (question, is_cd, shared_by))
        shared.takers.append(take)
        self._shared[shared.key] = shared
        return shared

    def begin(self, shared: SharedQuestion, resolution: Resolution) -> None:
        """Resolve *shared*; its clients get the outcome within this call if no server has to be
        asked."""
        shared.resolution = resolution
        self._running.add(shared)
        self._advance(shared, resolution.begin)

    def stop_sharing(self) -> None:
        """Let no more clients join the questions that are being resolved."""
        self._shared.clear()

    def stop(self) -> None:
        """Abort all resolutions; waiting clients get SERVFAIL."""
        for shared in list(self._running):
            resolution = shared.resolution
            assert resolution is not None
            try:
                self._execute(shared, resolution.stop(self._clock.seconds()))
            except Exception as error:
                self._on_internal_error(shared, error)

    # ---- carrying out the actions of a resolution

    def _advance(
        self, shared: SharedQuestion, step: Callable[..., list[Action]], *arguments: object
    ) -> None:
        """Call *step*, a method of the resolution, with *arguments* and the time."""
        try:
            actions = step(*arguments, self._clock.seconds())
        except Exception as error:
            self._on_internal_error(shared, error)
        else:
            self._execute(shared, actions)

    def _execute(self, shared: SharedQuestion, actions: list[Action]) -> None:
        resolution = shared.resolution
        assert resolution is not None
        for action in actions:
            if isinstance(action, Ask):
                self._put(shared, action)
            elif isinstance(action, Forget):
                ticket = shared.tickets.pop(action.number, None)
                if ticket is not None:
                    self._asks.forget(ticket)
            elif isinstance(action, Recall):
                self._look_up(action.group, action.keys, partial(self._on_shared_entries, shared))
            else:
                self._deliver(shared, action)
        if resolution.is_over:
            self._end(shared)
        elif (wake_s := resolution.next_wake_s) is not None and wake_s != shared.wake_s:
            shared.wake_s = wake_s
            self._wakes.add(shared, wake_s)

    def _put(self, shared: SharedQuestion, ask: Ask) -> None:
        if not ask.is_counted:
            self._counters.add(_SENT)
            if ask.transport is not UDP:
                self._counters.add(_STREAMS)
        shared.tickets[ask.number] = self._asks.put(ask, partial(self.feed, shared), shared.client)

    def feed(self, shared: SharedQuestion, event: Event) -> None:
        """Pass an upstream reply or failure to the resolution of *shared*."""
        shared.tickets.pop(event.number, None)
        count_event(self._counters, event)
        resolution = shared.resolution
        if resolution is not None and not resolution.is_over:
            self._advance(shared, resolution.feed, event)

    def _on_shared_entries(self, shared: SharedQuestion, entries: Iterable[RRsetEntry]) -> None:
        if shared.resolution is not None:
            self._advance(shared, shared.resolution.recalled, entries)

    def _deliver(self, shared: SharedQuestion, outcome: Outcome) -> None:
        if self._shared.get(shared.key) is shared:
            del self._shared[shared.key]
        takers, shared.takers = shared.takers, []
        for take in takers:
            take(outcome, shared)

    def _end(self, shared: SharedQuestion) -> None:
        self._running.discard(shared)
        for ticket in shared.tickets.values():
            self._asks.forget(ticket)
        shared.tickets.clear()
        shared.resolution = None

    def _on_internal_error(self, shared: SharedQuestion, error: Exception) -> None:
        self._report("a question could not be resolved", error)
        self._end(shared)
        self._deliver(shared, self._on_fault)

    def _wake(self, shared: SharedQuestion, wake_s: float) -> None:
        if shared.resolution is not None and wake_s == shared.wake_s:
            shared.wake_s = None
            self._advance(shared, shared.resolution.wake)


def count_event(counters: Counters, event: Event) -> None:
    """Count the failure and the near misses of an upstream query."""
    if event.near_misses:
        counters.add(_NEAR_MISSES, event.near_misses)
    if isinstance(event, Failed):
        counters.add(_TIMEOUTS if event.is_timeout else _FAILURES)


def _look_up_nothing(_group: bytes, _keys: tuple[bytes, ...], take: TakeEntries) -> None:
    take(())
