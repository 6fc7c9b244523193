"""Connects the resolvers of a worker to those of the node's other workers."""

import math
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.shared_entries import needed_until_s
from dns_node.resolver.cache.shared_memory import CLAIMS_OCTETS, SharedMemory, SharedState
from dns_node.resolver.cache.shared_store import Kind, Record
from dns_node.resolver.cache.shared_sweep import Sweep
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.settings import CacheSettings, ResolverSettings
from dns_node.resolver.table_sizes import store_octets
from dns_node.resolver.upstreams import address_table, delegation
from dns_node.resolver.upstreams.shared_queries import SharedQueries
from dns_node.resolver.validator import zone_status

SAMPLE_INTERVAL_S: Final = 2.5
OBSOLETE_SHARE_MAX: Final = 1 / 8
SWEEP_INTERVAL_S_MAX: Final = 3600.0
"""Samples don't show the room of replaced records, so a sweep also starts after this time."""
PAUSE_PER_RECORD_S: Final = 0.002
"""The pause after a sweep, for each remaining record. It bounds the processor time of sweeps."""
FIRST_STEP_S: Final = 0.2
"""Time for other workers to finish their appends. Until then, the room of these looks unused."""
STEP_INTERVAL_S: Final = 0.002


class SharedSweeper:
    """Runs sweeps on the reactor *clock*, in short steps between queries."""

    def __init__(self, clock: Any, report: Callable[[str, BaseException], None]):
        self._clock = clock
        self._report = report
        self._timer: Any = None
        self._samples = 0
        self._sampled_s = self._swept_s = clock.seconds()
        self._pause_s = 0.0
        self.sweeps = 0
        """The number of finished sweeps."""

    def start_if_due(
        self, memory: SharedMemory, settings: CacheSettings, invalidations: Invalidations
    ) -> None:
        """Start a sweep of *memory* if much of it is obsolete, or the last sweep is long ago."""
        now_s = self._clock.seconds()
        is_paused = 0 <= now_s - self._sampled_s < self._pause_s
        if self._timer is not None or is_paused or not memory.ring.head:
            return
        self._sampled_s, self._pause_s = now_s, SAMPLE_INTERVAL_S
        self._samples += 1
        sweep = Sweep(memory, partial(_is_obsolete, settings, invalidations, now_s))
        is_overdue = abs(now_s - self._swept_s) >= SWEEP_INTERVAL_S_MAX
        if is_overdue or sweep.obsolete_share(self._samples) > OBSOLETE_SHARE_MAX:
            self._swept_s = now_s
            self._timer = self._clock.callLater(FIRST_STEP_S, self._step, sweep, sweep.steps())

    def stop(self) -> None:
        """Abandon the current sweep, if there is one."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _step(self, sweep: Sweep, steps: Iterator[None]) -> None:
        self._timer = None
        try:
            next(steps)
        except StopIteration:
            self.sweeps += 1
            self._pause_s += sweep.kept * PAUSE_PER_RECORD_S
        except Exception as error:
            self._report("the caches could not be swept", error)
        else:
            self._timer = self._clock.callLater(STEP_INTERVAL_S, self._step, sweep, steps)


def _is_obsolete(
    settings: CacheSettings, invalidations: Invalidations, now_s: float, record: Record
) -> bool:
    if now_s >= _expiry_s(record, settings):
        return True
    return invalidations.is_withdrawn(record.stamp, record.kind, record.key)


def _expiry_s(record: Record, settings: CacheSettings) -> float:
    match record.kind:
        case Kind.RRSET:
            return needed_until_s(record.value, settings)
        case Kind.DELEGATION:
            return delegation.shared_expiry_s(record.value)
        case Kind.ADDRESS:
            return address_table.shared_expiry_s(record.value)
        case Kind.ZONE_STATUS:
            return zone_status.shared_expiry_s(record.value)
        case _:
            return math.inf


class OtherWorkers:
    """A worker's use of the node's *memory_file*, if it has one. *clock* is the reactor.

    Worker 0 does what only one should do: it saves, sweeps and counts the shared entries.
    """

    def __init__(
        self,
        memory_file: int | None,
        block: SharedBlock,
        clock: Any,
        report: Callable[[str, BaseException], None],
        on_wake: Callable[[], None],
    ):
        self._on_wake = on_wake
        self._file = memory_file
        self._block = block
        self._worker = block.worker or 0
        self._clock = clock
        self._report = report
        self._memory: SharedMemory | None = None
        self._native_queries: Any = None
        self._sweeper = SharedSweeper(clock, report)
        self._sizes: dict[Kind, tuple[object, tuple[int, int]]] = {}
        """The last result of `size` for each kind, with the state of the store at that time."""
        self.queries: SharedQueries | None = None
        self.workers = self._running()
        """The number of workers among which the memory is divided."""

    def _running(self) -> int:
        return 1 if self._file is None else self._block.running[0]

    def recount(self) -> bool:
        """Update `workers`, and return whether the number has changed."""
        before, self.workers = self.workers, self._running()
        return self.workers != before

    @property
    def is_first(self) -> bool:
        """Whether this worker looks after the shared entries."""
        return self._worker == 0

    def state_for(
        self, settings: ResolverSettings, identity: bytes, native: Any
    ) -> SharedState | None:
        """Return the shared state for a resolver, or None if this worker has to do without."""
        if self._file is None or self.workers == 1:
            return None
        size_octets, slots = store_octets(settings.cache), self._block.workers
        try:
            if self._memory is None or self._memory.store_octets != size_octets:
                self.stop_sweep()
                self._memory = SharedMemory(self._file, self._block.hash_key, size_octets)
            memory = self._memory
            mapped = native and memory.mapped_by(native)
            if self.queries is None:
                self.queries = SharedQueries(
                    memory, self._worker, slots, self._clock, self._on_wake
                )
                self._clock.addReader(self.queries)
            if mapped and self._native_queries is None:
                replies = memory.table(Kind.REPLY, native=native)
                self._native_queries = mapped.queries(CLAIMS_OCTETS, replies, self._worker, slots)
        except OSError as error:
            self._report("this worker can't share its cache with the others", error)
            return None
        return SharedState(memory, self.workers, identity, self._native_queries)

    def note_start(self) -> bool:
        """Return whether the shared entries have outlived an earlier process of this worker. The
        saved cache is then older."""
        starts = self._block.resolver_starts[self._worker]
        starts[0] += 1
        return self._memory is not None and starts[0] > 1

    def wake(self) -> None:
        """Make all workers call their *on_wake*."""
        if self.queries is not None:
            self.queries.wake()

    def clear(self) -> None:
        """Remove all shared entries."""
        if self._memory is not None:
            self.stop_sweep()
            self._memory.clear()

    def sweep(self, resolver: Resolver) -> None:
        """Start a sweep of the shared entries if one is due. Any *resolver* will do, because all
        have the same cache settings."""
        if self.is_first and self._memory is not None:
            self._sweeper.start_if_due(
                self._memory, resolver.settings.cache, resolver.invalidations
            )

    def stop_sweep(self) -> None:
        """Abandon the current sweep of the shared entries, if there is one."""
        self._sweeper.stop()

    def size(self, resolvers: Sequence[Resolver], kind: Kind) -> tuple[int, int] | None:
        """Return the number and the size of the shared entries of *kind* that this worker reports,
        or None if its *resolvers* share nothing."""
        if self._memory is None or (table := resolvers[0].shared_table(kind)) is None:
            return None
        if not self.is_first:
            return 0, 0
        state = self._memory.ring.head, resolvers[0].invalidations.stamp, self._sweeper.sweeps
        if kind not in self._sizes or self._sizes[kind][0] != state:
            self._sizes[kind] = state, table.size()
        return self._sizes[kind][1]

    def rrsets_size(self, resolvers: Sequence[Resolver]) -> tuple[int, int]:
        """Return the number and the size of the cached RRsets that this worker reports."""
        caches = [resolver.cache for resolver in resolvers]
        own = sum(map(len, caches)), sum(cache.size_octets for cache in caches)
        return self.size(resolvers, Kind.RRSET) or own

    def evictions(self, resolvers: Sequence[Resolver]) -> int:
        """Return the number of RRsets that were removed for lack of room; an estimate if shared."""
        if self._memory is None or (size := self.size(resolvers, Kind.RRSET)) is None:
            return sum(resolver.cache.evictions for resolver in resolvers)
        return round(size[0] * self._memory.ring.turnovers)
