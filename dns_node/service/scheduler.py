"""Background tasks: how features declare them, and when they run."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from inspect import isawaitable
from math import inf
from types import MethodType
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.ticker import Ticker, until_next
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.service.alarms import Alarms, Audience, Place, Subject, failure_of, is_cluster_work
from dns_node.service.features import Features, declare
from dns_node.service.node import NodeApi

BUSY_S: Final = 0.25
"""Tick interval while the node is busy. Tasks are staggered over a second, because running them all
at once would delay requests."""
RESTING_S: Final = 1.0
"""Interval at which an idle scheduler checks whether tasks have work."""
AWAKE_S: Final = 3.0
SPARE_S: Final = 30.0
"""Interval at which an idle scheduler runs even the tasks that report no work."""
RETRY_S_MAX: Final = 30.0
BATCH_S: Final = 0.02
"""After this time, no further task starts until the reactor has served others."""


@dataclass(frozen=True, slots=True)
class Task:
    """The options of a background task, as given to the `task` decorator."""

    interval_s: float
    has_work: Callable[[Any], object] | None
    follows_log: bool
    follows_settings: bool
    is_leader_only: bool
    on_step_down: Callable[[Any], object] | None
    retry_s_max: float
    alarm: Subject


def task[Function: Callable[..., Any]](
    name: str,
    *,
    interval_s: float,
    has_work: Callable[[Any], object] | None = None,
    follows_log: bool = False,
    follows_settings: bool = False,
    is_leader_only: bool = False,
    on_step_down: Callable[[Any], object] | None = None,
    retry_s_max: float = RETRY_S_MAX,
    place: Place | None = None,
    audience: Audience = Audience.NODE,
) -> Callable[[Function], Function]:
    """Declare a method without parameters as a background task that runs every *interval_s*.

    The method may be a coroutine; its runs never overlap. If it returns True, work remains, and it
    runs again as soon as the reactor has served others. If it raises an exception, it is retried at
    doubling intervals of up to *retry_s_max*, and the alarm ``duty NAME``, which links to *place*,
    is shown to *audience* until it succeeds.

    While the cluster is idle, a task for which *has_work(self)* is false runs only every `SPARE_S`.
    Plain changes of records (`store.recent_changes`) leave the cluster idle. Pass *follows_log* if
    the task depends on them, or on the progress of replication.
    With *follows_settings*, the task is also started before a change of settings is acknowledged.

    With *is_leader_only*, only the leader runs the task, once its store `is_upgraded`, and all
    nodes show its alarm. When the node is found not to lead, the alarm is withdrawn and
    *on_step_down(self)* is called once, between runs, to drop caches and the task's other alarms.
    """
    alarm = failure_of(name, Audience.CLUSTER if is_leader_only else audience, place).about()
    return declare(
        Task(
            interval_s,
            has_work,
            follows_log,
            follows_settings,
            is_leader_only,
            on_step_down,
            retry_s_max,
            alarm,
        )
    )


def never(part: object) -> bool:
    """Return False. Pass this as *has_work* to `task` if the task never has work while the cluster
    is idle."""
    return False


class RunQueue:
    """Starts tasks in order, and only as many in one iteration of the reactor as fit in `BATCH_S`.
    After a large change, many tasks have a batch of work at the same time."""

    def __init__(self, clock: Any):
        self._clock = clock
        self._waiting: dict[Callable[[], object], None] = {}
        self._timer: Any = None

    def run(self, step: Callable[[], object], began_s: float) -> None:
        """Call *step* now if the batch that began at *began_s* has time left, or else later."""
        if self._waiting or self._clock.seconds() >= began_s + BATCH_S:
            self.add(step)
        else:
            step()

    def add(self, step: Callable[[], object]) -> None:
        """Call *step* in a later iteration of the reactor, unless it is waiting already."""
        self._waiting[step] = None
        self._plan()

    def clear(self) -> None:
        """Drop the steps that are waiting."""
        self._waiting.clear()

    def _plan(self) -> None:
        if self._waiting and not (self._timer and self._timer.active()):
            self._timer = self._clock.callLater(0, self._run_batch)

    def _run_batch(self) -> None:
        end_s = self._clock.seconds() + BATCH_S
        try:
            for step in list(self._waiting):
                self._waiting.pop(step, None)
                step()
                if self._clock.seconds() >= end_s:
                    break
        finally:
            self._plan()


@dataclass(slots=True)
class _Entry:
    step: Callable[[], object]
    interval_s: float
    has_work: Callable[[], object] | None
    last_s: float = 0.0

    def run_if_due(self, queue: RunQueue, now_s: float, shift_s: float = 0.0) -> None:
        if (now_s + shift_s) // self.interval_s != (self.last_s + shift_s) // self.interval_s:
            self.last_s = now_s
            queue.run(self.step, now_s)


class Scheduler:
    """Runs background tasks on *clock*. Wake its `ticker` after any change that the tasks depend
    on. `AWAKE_S` later it becomes idle, and then runs all due tasks together in a single
    wake-up, as far as its `queue` allows."""

    def __init__(self, clock: Any):
        self.clock, self.queue = clock, RunQueue(clock)
        self._entries: list[_Entry] = []
        self._frequent: list[_Entry] = []
        """The tasks that had work at the last check, and are due again before the next one."""
        self._rested_s = 0.0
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
            entry.last_s = self.clock.seconds()
            entry.step()

    def _idle_delay_s(self, now_s: float) -> float:
        intervals_s = [RESTING_S, *(entry.interval_s for entry in self._frequent)]
        return min([until_next(now_s, interval_s) for interval_s in intervals_s])

    def _run_due(self) -> None:
        now_s = self.clock.seconds()
        if not self.ticker.is_resting:
            self._frequent = [entry for entry in self._entries if entry.interval_s < RESTING_S]
            for number, entry in enumerate(self._entries):
                entry.run_if_due(self.queue, now_s, number * BUSY_S)
            return
        last_s, self._rested_s = self._rested_s, now_s
        if now_s // RESTING_S == last_s // RESTING_S:
            for entry in self._frequent:
                entry.run_if_due(self.queue, now_s)
            return
        is_spare, self._frequent = now_s // SPARE_S != last_s // SPARE_S, []
        for entry in self._entries:
            if entry.has_work is None or entry.has_work():
                if entry.interval_s < RESTING_S:
                    self._frequent.append(entry)
                entry.run_if_due(self.queue, now_s)
            elif is_spare:
                entry.run_if_due(self.queue, now_s)


class TaskRunner:
    """Runs *method* as `task` describes. *is_explained(error)* returns whether another alarm
    already reports the cause of a failure. If work remains, the next run waits in *queue*."""

    def __init__(
        self,
        declared: Task,
        method: MethodType,
        clock: Any,
        alarms: Alarms,
        is_leading: Callable[[], bool],
        is_explained: Callable[[Exception], bool] = never,
        queue: RunQueue | None = None,
    ):
        self.declared, self._method, self._clock = declared, method, clock
        self._alarms, self._is_leading, self._is_explained = alarms, is_leading, is_explained
        self._is_running = self._is_stopped = self._has_stepped_down = False
        self._delay_s = self._retry_at_s = 0.0
        self._started_s = -inf
        self._queue = queue or RunQueue(clock)
        self._was_skipped = False
        """Whether a run was due during the last one, which may then have missed a change."""

    def has_work(self, changed_s: float = -inf) -> bool:
        """Return whether the task must run although the cluster is idle. *changed_s* is when its
        input last changed; it then runs for `AWAKE_S`, as it would after a wake-up."""
        if not self._may_run():
            return not self._has_stepped_down
        has_work = self.declared.has_work
        if self._delay_s or self._was_skipped or has_work is None:
            return True
        if self._started_s < changed_s + AWAKE_S:
            return True
        try:
            return bool(has_work(self._method.__self__))
        except DamageError:
            return False

    def start(self) -> None:
        """Start a run, unless one is in progress or the task is backing off."""
        self._was_skipped = self._is_running
        if self._is_running or self._is_stopped:
            return
        if self._delay_s and self._clock.seconds() < self._retry_at_s and self._may_run():
            return
        self._is_running, self._started_s = True, self._clock.seconds()
        ensureDeferred(self._run_and_continue())

    def stop(self) -> None:
        """Start no more runs, and ignore a failure of the current one."""
        self._is_stopped = True

    def end_back_off(self) -> None:
        """Let a failed task run at its next interval."""
        self._retry_at_s = 0.0

    async def run_once(self) -> bool:
        """Run the task if this node may, and update its alarm. Return whether work remains."""
        try:
            if self._may_run():
                self._has_stepped_down = False
                result = self._method()
                if result is not None and isawaitable(result):
                    result = await result
            else:
                result = False
                self._step_down()
        except Exception as error:
            if not (self._is_stopped or self._is_explained(error)) and self._may_run():
                self._note(error)
            return False
        self._note(None)
        return result is True

    async def _run_and_continue(self) -> None:
        try:
            if await self.run_once():
                self._queue.add(self.start)
        finally:
            self._is_running = False

    def _may_run(self) -> bool:
        return not self.declared.is_leader_only or self._is_leading()

    def _step_down(self) -> None:
        if not self._has_stepped_down:
            self._alarms.doubt(is_cluster_work)
            if self.declared.on_step_down:
                self.declared.on_step_down(self._method.__self__)
        self._has_stepped_down = True

    def _note(self, error: Exception | None) -> None:
        declared = self.declared
        if error is None:
            self._delay_s = 0.0
        else:
            self._delay_s = min(2 * self._delay_s or declared.interval_s / 2, declared.retry_s_max)
            self._retry_at_s = self._clock.seconds() + self._delay_s
        self._alarms.note_failure(declared.alarm, error)


class BackgroundTasks:
    """Runs the tasks of *features* with *scheduler*, which the activity of *replica* wakes."""

    def __init__(
        self,
        scheduler: Scheduler,
        api: NodeApi,
        replica: Replica,
        features: Features,
        is_leading: Callable[[], bool],
    ):
        self._scheduler, self._api, self._replica = scheduler, api, replica
        self._settings: object = None
        self._runners = [
            TaskRunner(
                declared,
                method,
                scheduler.clock,
                api.alarms,
                is_leading,
                self._is_explained,
                scheduler.queue,
            )
            for declared, method in features.methods(Task)
        ]
        replica.followers.append(scheduler.ticker)
        scheduler.add(self._wake_if_busy, RESTING_S)
        for runner in self._runners:
            has_work: Callable[[], bool] = runner.has_work
            if runner.declared.follows_log:
                has_work = partial(self._has_work_from_log, runner)
            scheduler.add(runner.start, runner.declared.interval_s, has_work)

    def follow_settings(self) -> None:
        """Start the tasks declared with `follows_settings` now, unless the scheduler is stopped.
        New settings may cure a failure, so all back-off ends."""
        if self._scheduler.ticker.is_running:
            for runner in self._runners:
                runner.end_back_off()
                if runner.declared.follows_settings:
                    runner.start()

    def stop(self) -> None:
        """Stop the scheduler, and the tasks that have work left."""
        self._scheduler.ticker.stop()
        self._scheduler.queue.clear()
        for runner in self._runners:
            runner.stop()

    def _has_work_from_log(self, runner: TaskRunner) -> bool:
        return runner.has_work(changed_s=self._replica.activity.busy_s)

    def _wake_if_busy(self) -> None:
        """Wake the scheduler during startup and on new settings, which the replica does not
        signal."""
        with suppress(StoreError):  # The tasks report it.
            if self._api.settings is not self._settings or self._api.waiting():
                self._settings = self._api.settings
                self._scheduler.ticker.wake()

    def _is_explained(self, error: Exception) -> bool:
        # Damage, and replication that has stopped, have alarms of their own.
        if isinstance(error, DamageError):
            return True
        return isinstance(error, StoreError) and bool(self._replica.failure)
