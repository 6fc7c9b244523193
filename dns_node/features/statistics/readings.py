"""A node's recent activity: counters, rates, latency, memory and CPU time.

Members exchange these values as `Readings`.
"""

import os
from collections import deque
from collections.abc import Iterable, Mapping
from typing import Annotated, Final

import msgspec
from msgspec import Meta, Struct

from dns_node.diagnostics.errors import WireError
from dns_node.diagnostics.metrics import (
    LATENCIES,
    UNCOUNTED,
    latency_quantile_us,
    without_uncounted,
)
from dns_node.service.workers import Workers
from dns_node.system.memory_use import MemoryUse
from dns_node.system.world import Clock
from dns_node.transfers.backend_state import BackendState
from dns_node.transfers.secondary_state import SERVERS_SHOWN, SecondaryState
from dns_node.transfers.secondary_zone_state import StalePage

RECENT_S: Final = 10
"""Length of the window over which rates and latencies are computed."""

COUNTED: Final = (
    "queries_udp", "queries_tcp", "noerror", "nxdomain", "servfail", "refused", "rate_dropped",
    "recursion_questions", "recursion_in_flight", "upstream_queries", "message_cache_hits",
    "message_cache_misses",
)  # fmt: skip
"""The most important counters, which are included in `Readings`."""

FILE_ZONES_MAX: Final = 1000

_RATED: Final = tuple(name for name in COUNTED if name != "recursion_in_flight")
_SAMPLED: Final = (*COUNTED, *LATENCIES, *UNCOUNTED.values())

_Name = Annotated[str, Meta(max_length=64)]
_ZoneName = Annotated[str, Meta(max_length=1100)]
_Subject = Annotated[str, Meta(max_length=1200)]
_Text = Annotated[str, Meta(max_length=1000)]
_Number = Annotated[int, Meta(ge=0, le=2**53)]
_Amount = Annotated[float, Meta(ge=0, le=2**53)]


class AlarmDetails(Struct, frozen=True):
    """The urgency, place and group of an alarm, as text, because a later release may add values."""

    urgency: _Name = ""
    place_kind: _Name = ""
    place_name: _Subject = ""
    group: _Name = ""


class Readings(Struct, frozen=True):
    """The current statistics of a node.

    *counters* are totals since the start, and *rates* their increase per second. *latencies* is the
    histogram of recent replies. *memory_octets* covers all processes. A *cpu_percent* of 100 is
    one core. *backends* and *secondaries* give the progress of the backends that the node updates
    and the secondary servers that it notifies.
    """

    counters: Annotated[dict[_Name, _Number], Meta(max_length=64)]
    rates: Annotated[dict[_Name, _Amount], Meta(max_length=64)]
    latencies: Annotated[list[_Number], Meta(min_length=len(LATENCIES), max_length=len(LATENCIES))]
    memory_octets: _Number = 0
    cpu_percent: _Amount = 0.0
    backends: Annotated[list[BackendState], Meta(max_length=64)] = []
    secondaries: Annotated[list[SecondaryState], Meta(max_length=SERVERS_SHOWN)] = []
    stale_page: StalePage | None = None
    """Set by the leader: secondary zones that it could not refresh. None if unknown."""

    heard_page: StalePage | None = None
    """The same from another node, for a new leader that lacks the ages."""

    file_secondaries: Annotated[list[_ZoneName], Meta(max_length=FILE_ZONES_MAX)] | None = None
    """The entries of `transfers.secondaries` in the node's file, without the expired zones. None if
    the list is too long."""

    alarms: Annotated[dict[_Subject, _Text], Meta(max_length=64)] = {}
    """Alarms about tasks that this node performs for the whole cluster, by subject."""

    summaries: Annotated[dict[_Subject, _Text], Meta(max_length=64)] = {}
    """The texts of `alarms` without console commands, by subject."""

    alarm_details: Annotated[dict[_Subject, AlarmDetails], Meta(max_length=64)] = {}
    """The urgency and the place of `alarms`, by subject."""

    lost_alarms: Annotated[list[_Subject], Meta(max_length=64)] = []
    """The subjects of alarms that the node has lost track of, so their faults may last."""

    def latency_us(self, quantile: float) -> int | None:
        """Return the given *quantile* of the recent reply latencies; None if there were no
        replies."""
        return latency_quantile_us(dict(zip(LATENCIES, self.latencies, strict=True)), quantile)


_decoder = msgspec.json.Decoder(Readings)


def compose_readings(readings: Readings) -> bytes:
    """Return *readings* as octets for another member."""
    return msgspec.json.encode(readings)


def parse_readings(octets: bytes) -> Readings:
    """Parse another member's readings, which may have different counters if it runs another
    release. Raises WireError if they are malformed."""
    try:
        found = _decoder.decode(octets)
        return msgspec.structs.replace(
            add_readings((found,)),
            stale_page=found.stale_page,
            heard_page=found.heard_page,
            file_secondaries=found.file_secondaries,
            alarms=found.alarms,
            summaries=found.summaries,
            alarm_details=found.alarm_details,
            lost_alarms=found.lost_alarms,
        )
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"malformed statistics: {error}") from error


def add_readings(every: Iterable[Readings]) -> Readings:
    """Combine the current statistics of several nodes into one total."""
    every = tuple(every)
    return Readings(
        {name: sum(each.counters.get(name, 0) for each in every) for name in COUNTED},
        {name: round(sum(each.rates.get(name, 0.0) for each in every), 1) for name in _RATED},
        [sum(numbers) for numbers in zip(*(each.latencies for each in every), strict=True)]
        or [0] * len(LATENCIES),
        sum(each.memory_octets for each in every),
        round(sum(each.cpu_percent for each in every), 1),
        [backend for each in every for backend in each.backends],
        [secondary for each in every for secondary in each.secondaries],
    )


def read_cpu_s(clock: Clock, pid: int) -> float | None:
    """Return the CPU time of the process *pid*; None if it is unavailable."""
    try:
        return clock.clock_gettime(~pid << 3 | 2)  # As clock_getcpuclockid(3), which Python lacks.
    except OSError:
        return None


class _Sample(Struct, frozen=True):
    at_s: float
    counters: Mapping[str, int]
    cpu_s: Mapping[int, float | None]
    """CPU time used, by process id."""


class OwnStatistics:
    """Computes this node's readings from recent samples of the counters of *workers*. Call `sample`
    once per second."""

    def __init__(self, workers: Workers, clock: Clock):
        self._workers, self._clock = workers, clock
        self._samples: deque[_Sample] = deque(maxlen=RECENT_S + 1)
        self._memory = MemoryUse(clock=clock)
        self._memory_octets: int | None = None

    def sample(self) -> None:
        """Record the current counter values."""
        self._samples.append(self._take())
        self._memory_octets = None

    def _take(self) -> _Sample:
        cpu_s = {pid: read_cpu_s(self._clock, pid) for pid in (os.getpid(), *self._workers.pids())}
        counters = without_uncounted(self._workers.totals(_SAMPLED))
        return _Sample(self._clock.monotonic(), counters, cpu_s)

    def memory_octets(self) -> int:
        """Return the memory used by all processes of this node. The value is cached until the
        next `sample`."""
        if self._memory_octets is None:
            self._memory_octets = self._memory.of_node(self._workers.pids())
        return self._memory_octets

    def readings(self) -> Readings:
        """Return this node's current readings."""
        now = self._take()
        before = self._samples[0] if self._samples else now
        elapsed_s = max(now.at_s - before.at_s, 0.001)
        # A counter decreases when a worker is replaced, and a new process has no earlier sample.
        risen = {name: max(0, now.counters[name] - before.counters[name]) for name in now.counters}
        cpu_s = sum(
            max(0.0, used_s - before_s)
            for pid, used_s in now.cpu_s.items()
            if used_s is not None and (before_s := before.cpu_s.get(pid)) is not None
        )
        return Readings(
            {name: now.counters[name] for name in COUNTED},
            {name: round(risen[name] / elapsed_s, 1) for name in _RATED},
            [risen[name] for name in LATENCIES],
            self.memory_octets(),
            round(100 * cpu_s / elapsed_s, 1),
        )
