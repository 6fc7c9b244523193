"""Decides when the store that workers share is swept, and which of its records are obsolete."""

import math
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final

from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.shared_entries import needed_until_s
from dns_node.resolver.cache.shared_memory import SharedMemory
from dns_node.resolver.cache.shared_store import Kind, Record
from dns_node.resolver.cache.shared_sweep import Sweep
from dns_node.resolver.settings import CacheSettings
from dns_node.resolver.upstreams import address_table, delegation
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
