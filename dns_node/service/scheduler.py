"""Background tasks: how features declare them, and when they run."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.ticker import Ticker, until_next
from dns_node.diagnostics.errors import StoreError
from dns_node.service.features import Features, Function, declare
from dns_node.service.node import NodeApi

BUSY_S: Final = 0.25
"""Tick interval while the node is busy. Tasks are staggered over a second, because running them all
at once would delay requests."""
RESTING_S: Final = 1.0
"""Interval at which an idle scheduler checks whether tasks have work."""
AWAKE_S: Final = 3.0
SPARE_S: Final = 30.0
"""Interval at which an idle scheduler runs even the tasks that report no work."""


@dataclass(frozen=True, slots=True)
class Task:
    """The options of a background task, as given to the `task` decorator."""

    name: str
    interval_s: float
    has_work: Callable[[Any], object] | None
    follows_settings: bool


def task(
    name: str,
    *,
    interval_s: float,
    has_work: Callable[[Any], object] | None = None,
    follows_settings: bool = False,
) -> Callable[[Function], Function]:
    """Declare a method without parameters as a background task that runs every *interval_s*.

    If it raises an exception, the alarm ``duty NAME`` is active until it succeeds again. While the
    cluster is idle, a task for which *has_work(self)* is false runs only every `SPARE_S`. With
    *follows_settings*, the task also runs before a change of settings is acknowledged.
    """
    return declare(Task(name, interval_s, has_work, follows_settings))


def never(part: object) -> bool:
    """Return False. Pass this as *has_work* to `task` if the task never has work while the cluster
    is idle."""
    return False


@dataclass(slots=True)
class _Entry:
    step: Callable[[], object]
    interval_s: float
    has_work: Callable[[], object] | None
    last_s: float = 0.0

    def run_if_due(self, now_s: float, shift_s: float = 0.0) -> None:
        if (now_s + shift_s) // self.interval_s != (self.last_s + shift_s) // self.interval_s:
            self.last_s = now_s
            self.step()


class Scheduler:
    """Runs background tasks on *clock*. Wake its `ticker` after any change that the tasks depend
    on. `AWAKE_S` later it becomes idle, and then runs all due tasks together in a single
    wake-up."""

    def __init__(self, clock: Any):
        self._clock = clock
        self._entries: list[_Entry] = []
        self._intervals_s = {BUSY_S}
        self._spare_s = 0.0
        self.ticker = Ticker(clock, self._run_due, self._idle_delay_s, BUSY_S, AWAKE_S)

    def add(
        self,
        step: Callable[[], object],
        interval_s: float,
        has_work: Callable[[], object] | None = None,
    ) -> None:
        """Call *step* every *interval_s*. While idle, do so only if *has_work* is None or returns
        true, and otherwise every `SPARE_S`."""
        self._entries.append(_Entry(step, interval_s, has_work))

    def start(self) -> None:
        """Run all tasks once now, and start scheduling them."""
        self.ticker.start()
        for entry in self._entries:
            entry.last_s = self._clock.seconds()
            entry.step()

    def _idle_delay_s(self, now_s: float) -> float:
        return min([until_next(now_s, interval_s) for interval_s in self._intervals_s])

    def _run_due(self) -> None:
        now_s = self._clock.seconds()
        if not self.ticker.is_resting:
            self._intervals_s = {BUSY_S}
            for number, entry in enumerate(self._entries):
                entry.run_if_due(now_s, number * BUSY_S)
            return
        is_spare, self._spare_s = now_s // SPARE_S != self._spare_s // SPARE_S, now_s
        self._intervals_s = {RESTING_S}
        for entry in self._entries:
            if entry.has_work is None or entry.has_work():
                if entry.interval_s < RESTING_S:
                    self._intervals_s.add(entry.interval_s)
                entry.run_if_due(now_s)
            elif is_spare:
                entry.run_if_due(now_s)


class BackgroundTasks:
    """Runs the tasks of *features* with *scheduler*, and turns their failures into alarms.  Every
    change in *replica* wakes the scheduler."""

    def __init__(self, scheduler: Scheduler, api: NodeApi, replica: Replica, features: Features):
        self._scheduler, self._api, self._replica = scheduler, api, replica
        self._settings: object = None
        self._following_settings: list[Callable[[], None]] = []
        replica.followers.append(scheduler.ticker)
        scheduler.add(partial(self._run, "following the settings", self._wake_if_busy), RESTING_S)
        for declared, method in features.methods(Task):
            step = partial(self._run, declared.name, method)
            has_work = declared.has_work and partial(declared.has_work, method.__self__)
            scheduler.add(step, declared.interval_s, has_work)
            if declared.follows_settings:
                self._following_settings.append(step)

    def follow_settings(self) -> None:
        """Run the tasks declared with `follows_settings` now, unless the scheduler is stopped."""
        if self._scheduler.ticker.is_running:
            for step in self._following_settings:
                step()

    def _wake_if_busy(self) -> None:
        """Wake the scheduler during startup and on new settings, which the replica does not
        signal."""
        if self._api.settings is not self._settings or self._api.waiting():
            self._settings = self._api.settings
            self._scheduler.ticker.wake()

    def _run(self, name: str, step: Callable[[], object]) -> None:
        why: Exception | None = None
        try:
            step()
        except Exception as error:
            # Replication that has stopped has an alarm of its own.
            is_known = isinstance(error, StoreError) and self._replica.failure
            why = None if is_known else error
        self._api.alarms.note_task(name, why)
