"""Regular work: removing expired cache entries, refreshing popular ones, setting gauges."""

from collections.abc import Callable
from typing import Any, Final

from dns_node.cluster.replication.ticker import until_next
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.resolver.pipeline.native_pipeline import NativePipeline
from dns_node.resolver.pipeline.other_workers import OtherWorkers
from dns_node.resolver.pipeline.view_pipelines import Pipelines
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.transports.stage_times import Stage

TICK_S: Final = 0.2
"""Interval between checks for due prefetches; well below a tenth of the shortest TTL."""

TICKS_PER_SWEEP: Final = 5

EMPTY_SWEEP_S: Final = 10.0
"""Interval between sweeps while there are no queries and the caches are empty."""

SLOTS_MAX: Final = 2000
"""Maximum number of entries examined per cache in one sweep."""

RECLAIM_S: Final = 0.02
"""Interval between sweeps while these find many withdrawn entries."""

_PREFETCHES: Final = INDEX["recursion_prefetches"]
_QUERIES: Final = INDEX["message_cache_hits"], INDEX["message_cache_misses"]
_UDP, _TCP = INDEX["queries_udp"], INDEX["queries_tcp"]
_REMOVED: Final = INDEX["janitor_removed"]
_JOINED: Final = INDEX["upstream_joined"]
_UPSTREAM_IN_FLIGHT: Final = INDEX["upstream_in_flight"]
_GAUGES: Final = tuple(
    INDEX[name]
    for name in (
        "message_cache_entries", "message_cache_octets", "rrset_cache_entries",
        "rrset_cache_octets",
    )
)  # fmt: skip


class Housekeeper:
    """Runs a worker's periodic cache maintenance between `start` and `stop`.

    The callback *on_tick* runs on every tick, and *on_sweep* on every sweep. *has_work()* returns
    whether these callbacks need to run even when there are no queries.
    """

    def __init__(
        self,
        pipelines: Pipelines,
        asks: OutgoingQueries,
        counters: Counters,
        clock: Any,
        monotonic: Callable[[], float],
        report: Callable[[str, BaseException], None],
        on_tick: Callable[[float], None],
        on_sweep: Callable[[float], None],
        has_work: Callable[[], object],
        native_pipeline: Callable[[], NativePipeline | None],
        others: OtherWorkers,
    ):
        self._others = others
        self._pipelines = pipelines
        self._asks = asks
        self._counters = counters
        self._clock, self._monotonic = clock, monotonic
        self._report = report
        self._on_tick = on_tick
        self._on_sweep = on_sweep
        self._has_work = has_work
        self._native_pipeline = native_pipeline
        self._stage = Stage(counters, "janitor")
        self._metrics = Stage(counters, "metrics")
        self._ticks = 0
        self._queries: int | None = None
        self._seen: tuple[int, ...] = ()
        self._idle_until_s = 0.0
        self._timer: Any = None
        self._reclaiming: Any = None

    def start(self) -> None:
        """Start the timer."""
        self._timer = self._clock.callLater(TICK_S, self._tick)

    def stop(self) -> None:
        """Cancel the timer."""
        if self._timer is not None and self._timer.active():
            self._timer.cancel()

    def _poll_idle(self) -> None:
        """Stay idle until a query arrives. Polls once a second, aligned with the worker's own timer
        to save wake-ups."""
        now_s = self._monotonic()
        if now_s < self._idle_until_s and self._seen == self._activity() and not self._has_work():
            self._timer = self._clock.callLater(until_next(now_s, 1.0), self._poll_idle)
        else:
            self._tick()

    def _activity(self) -> tuple[int, ...]:
        numbers = self._counters.numbers
        return (
            numbers[_UDP],
            numbers[_TCP],
            len(self._asks),
            self._others.rrsets_size(self._pipelines.resolvers)[0],
        )

    def _tick(self) -> None:
        # Without queries no prefetch becomes due, so skip to the next tick that sweeps.
        is_sweep = (self._ticks + 1) % TICKS_PER_SWEEP == 0
        ticks = TICKS_PER_SWEEP if is_sweep and self._has_been_idle() else 1
        self._timer = self._clock.callLater(ticks * TICK_S, self._tick)
        began_s = self._monotonic()
        try:
            self.refresh_due()
            self._on_tick(self._clock.seconds())
            self._ticks += ticks  # After a rest, the next tick is a sweep again.
            if is_sweep:
                self.sweep()
                swept_s = self._monotonic()
                self._stage.done(swept_s - began_s)
                self.show()
                self._metrics.done(self._monotonic() - swept_s)
                if ticks > 1:
                    self._idle_if_empty()
        except Exception as error:
            self._stage.fail()
            self._report("the caches could not be swept", error)

    def _idle_if_empty(self) -> None:
        now_s, before, self._seen = self._monotonic(), self._seen, self._activity()
        if before == self._seen and not any(self._counters.numbers[at] for at in _GAUGES):
            self._idle_until_s = now_s + EMPTY_SWEEP_S
            self.stop()
            self._timer = self._clock.callLater(until_next(now_s, 1.0), self._poll_idle)

    def _has_been_idle(self) -> bool:
        """Return whether no query has arrived since the last call and no upstream query is
        outstanding."""
        before, self._queries = self._queries, sum(self._counters.numbers[at] for at in _QUERIES)
        return before == self._queries and not len(self._asks)

    def refresh_due(self) -> None:
        """Prefetch the replies that are in use and about to expire."""
        first = self._pipelines.first
        due, native = first.messages.take_due(), self._native_pipeline()
        if first.resolver.settings.cache.prefetch:
            for key in due:
                if native is not None:
                    questions_max = first.admission.limits.questions // 2  # Clients come first.
                    self._counters.add(_PREFETCHES, native.refresh(key, questions_max))
                elif pipeline := self._pipelines.of_scope(key.scope):
                    self._counters.add(_PREFETCHES, pipeline.refresh(key))

    def sweep(self) -> None:
        """Remove some expired entries."""
        now_s = self._clock.seconds()
        removed = self._pipelines.first.messages.sweep(now_s, SLOTS_MAX)
        removed += sum(resolver.sweep(now_s, SLOTS_MAX) for resolver in self._pipelines.resolvers)
        self._counters.add(_REMOVED, removed)
        self._on_sweep(now_s)
        self._others.sweep(self._pipelines.first.resolver)

    def reclaim(self) -> None:
        """Free withdrawn entries in the background, for as long as there are many."""
        if self._reclaiming is None or not self._reclaiming.active():
            self._reclaiming = self._clock.callLater(RECLAIM_S, self._reclaim_some)

    def _reclaim_some(self) -> None:
        now_s, resolvers = self._clock.seconds(), self._pipelines.resolvers
        slots = SLOTS_MAX // len(resolvers) + 1
        removed = self._pipelines.first.messages.sweep(now_s, slots)
        if removed + sum(resolver.sweep(now_s, slots) for resolver in resolvers) > slots // 10:
            self.reclaim()

    def show(self) -> None:
        """Update the metrics for cache sizes and upstream queries."""
        messages = self._pipelines.first.messages
        rrsets = self._others.rrsets_size(self._pipelines.resolvers)
        numbers = (len(messages), messages.size_octets, *rrsets)
        for index, number in zip(_GAUGES, numbers, strict=True):
            self._counters.put(index, number)
        native = self._native_pipeline()
        in_flight, joined = (0, 0) if native is None else native.upstream_counts()
        self._counters.put(_UPSTREAM_IN_FLIGHT, len(self._asks) + in_flight)
        self._counters.put(_JOINED, self._asks.joined + joined)
