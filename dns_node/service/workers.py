"""The node's connections to its workers: counters, health checks, settings updates and requests."""

import itertools
import mmap
from collections.abc import Callable, Sequence
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.event import Event
from dns_node.config.live_changes import find_changes
from dns_node.config.worker_settings import WorkerSettings
from dns_node.control.control_channel import Channel
from dns_node.control.worker_control import (
    ApplySettings,
    ChangeSettings,
    Command,
    FromWorker,
    OpenGeneration,
    Ping,
    Ready,
    Response,
    RunRequest,
)
from dns_node.control.worker_requests import WorkerRequest
from dns_node.diagnostics.metrics import BLOCK_SIZE_OCTETS, GAUGES, INDEX, NAMES, Counters
from dns_node.service.status import WorkerStatus
from dns_node.system.typed_messages import parse_message

MISSED_CHECKS_MAX: Final = 5
"""A worker counts as hanging after this many calls of `Workers.count_silence` with an unanswered
ping."""


class WorkerLink:
    """The node's link to one worker: its control channel, its counters, and its pid while it
    runs."""

    def __init__(
        self,
        number: int,
        start: dict[str, int],
        on_ready: Callable[[int], None],
        on_reply: Callable[[int, int, dict[str, Any]], None],
    ):
        self.number = number
        self.pid = 0
        self.has_ended = False
        """Whether the worker has exited and its replacement is not ready yet."""
        self.starts = 0
        self.pings = 0
        """Number of pings sent since the worker's last message."""
        self.missed_checks = 0
        """Number of consecutive health checks that found a ping unanswered."""
        self.data_path = ""
        self.unapplied: tuple[str, ...] = ()
        """The settings that the worker failed to apply."""
        self._settings: WorkerSettings | None = None
        """The settings that were last sent to the worker's current process."""
        self._on_ready, self._on_reply = on_ready, on_reply
        self.channel = Channel(start["control"], self._take)
        self.counters = Counters(mmap.mmap(start["counters"], BLOCK_SIZE_OCTETS))

    def _take(self, message: dict[str, Any]) -> None:
        self.pings = self.missed_checks = 0
        match parse_message(message, FromWorker):
            case Ready(pid=pid, data_path=data_path, unapplied=unapplied):
                if pid != self.pid:
                    self._settings = None
                self.starts += pid != self.pid
                self.pid, self.has_ended = pid, False
                self.data_path, self.unapplied = data_path, unapplied
                self._on_ready(self.number)
            case Response(token, reply):
                self._on_reply(token, self.number, reply)

    def send_settings(self, settings: WorkerSettings) -> None:
        """Send *settings* to the worker: only the changes, if it has an earlier version."""
        command: Command
        if self._settings is None:
            command = ApplySettings(msgspec.to_builtins(settings))
        else:
            command = ChangeSettings(list(find_changes(self._settings, settings)))
        if self.channel.send(msgspec.to_builtins(command)):
            self._settings = settings

    def lacks(self, settings: WorkerSettings) -> bool:
        """Return whether *settings* have yet to be sent to the worker's current process."""
        return settings is not self._settings

    def status(self) -> WorkerStatus:
        """Return the worker's pid and counters."""
        return WorkerStatus(self.number, self.pid or None, self.count())

    def count(self) -> dict[str, int]:
        """Return the worker's counters. Gauges are zero while it is not running, whatever values it
        left in shared memory."""
        found = self.counters.snapshot()
        return found if self.pid else found | dict.fromkeys(GAUGES, 0)


class _PendingRequest:
    """A request in flight to several workers, with the replies received so far."""

    def __init__(self, waits_for: set[int]):
        self._waits_for = waits_for
        self.replies: dict[int, dict[str, Any]] = {}
        self.done: Deferred[None] = Deferred()

    def take(self, number: int, reply: dict[str, Any]) -> None:
        self.replies[number] = reply
        self._waits_for.discard(number)
        if not self._waits_for:
            self.end()

    def end(self) -> None:
        if not self.done.called:
            self.done.callback(None)


class Workers:
    """The node's links to its worker processes. *starts* has the file descriptors for each possible
    worker; the first *running* of them (default: all) are expected to run."""

    def __init__(
        self,
        starts: list[dict[str, int]],
        running: int | None = None,
        on_data_path: Callable[[str], None] = lambda _: None,
    ):
        self._workers = [
            WorkerLink(number, start, self._on_ready, self._take_reply)
            for number, start in enumerate(starts)
        ]
        self._running = len(starts) if running is None else running
        self.ready: Event[[int]] = Event()
        """Emitted with the number of a worker that has become ready."""
        self._on_data_path = on_data_path
        self._reported_data_path = ""
        self._settings: WorkerSettings | None = None
        self._tokens = itertools.count(1)
        self._pending: dict[int, _PendingRequest] = {}
        self.answering: Deferred[None] = Deferred()
        """Fires once DNS is answered: a worker runs, and none is still starting."""

    def __len__(self) -> int:
        return self._running

    @property
    def room(self) -> int:
        """Maximum number of workers that can run without restarting the node."""
        return len(self._workers)

    def use(self, number: int) -> None:
        """Set the number of workers expected to run, capped at `room`."""
        for worker in self._workers[self._running : number]:
            worker.has_ended, worker.missed_checks = False, 0
        self._running = min(number, self.room)

    def start(self, reactor: Any) -> None:
        """Start reading the workers' control channels in *reactor*."""
        for worker in self._workers:
            reactor.addReader(worker.channel)

    @property
    def data_path(self) -> str:
        """The implementation with which the workers answer queries: ``native``, or ``Python`` with
        the reason. Empty until a worker is ready."""
        return ", ".join(dict.fromkeys(w.data_path for w in self._expected() if w.data_path))

    @property
    def unapplied(self) -> tuple[str, ...]:
        """The settings that at least one worker failed to apply."""
        return tuple(dict.fromkeys(name for one in self._expected() for name in one.unapplied))

    def _expected(self) -> list[WorkerLink]:
        return self._workers[: self._running]

    def _on_ready(self, number: int) -> None:
        if self._settings is not None and self._workers[number].lacks(self._settings):
            self._workers[number].send_settings(self._settings)
        self.ready.emit(number)
        self._report_data_path()
        self._note_answering()

    def _note_answering(self) -> None:
        is_answering = len(self.absent()) < len(self) and not self.starting()
        if is_answering and not self.answering.called:
            self.answering.callback(None)

    def _report_data_path(self) -> None:
        if self.data_path != self._reported_data_path:
            self._reported_data_path = self.data_path
            self._on_data_path(self.data_path)

    def send_settings(self, settings: WorkerSettings) -> None:
        """Send *settings* to every worker, also to those that become ready later."""
        self._settings = settings
        for worker in self._workers:
            if worker.pid or worker.number < self._running:
                worker.send_settings(settings)

    def tell(self, command: Command) -> None:
        """Send *command* to every worker."""
        self._broadcast(msgspec.to_builtins(command))

    def _broadcast(self, message: dict[str, Any]) -> None:
        for worker in self._workers:
            if worker.pid or worker.number < self._running:
                worker.channel.send(message)

    def order(self, request: WorkerRequest) -> None:
        """Send *request* to every worker, without waiting for replies."""
        self._broadcast(_compose(request))

    def order_one(self, number: int, request: WorkerRequest) -> None:
        """Send *request* to worker *number* without waiting for a reply."""
        self._workers[number].channel.send(_compose(request))

    def follow_store(self, clock: Any, done: Callable[[], None]) -> None:
        """Tell the workers to reopen the store after it was replaced. Calls *done* once they have,
        or after a timeout."""
        asking = ensureDeferred(self._ask(clock, msgspec.to_builtins(OpenGeneration()), 1.0))
        asking.addBoth(lambda _: done())

    async def ask(
        self, clock: Any, request: WorkerRequest, timeout_s: float, only: int | None = None
    ) -> dict[int, dict[str, Any]]:
        """Return the replies of the running workers (or *only* of one) to *request*, by number.
        Workers that have not replied after *timeout_s* are left out."""
        return await self._ask(clock, _compose(request), timeout_s, only)

    async def _ask(
        self, clock: Any, message: dict[str, Any], timeout_s: float, only: int | None = None
    ) -> dict[int, dict[str, Any]]:
        asked = [one for one in self._expected() if one.pid and only in (None, one.number)]
        token = next(self._tokens)
        asking = _PendingRequest({worker.number for worker in asked})
        if not asked:
            return {}
        self._pending[token] = asking
        timer = clock.callLater(timeout_s, asking.end)
        for worker in asked:
            worker.channel.send(message | {"token": token})
        try:
            await asking.done
        finally:
            del self._pending[token]
            if timer.active():
                timer.cancel()
        return asking.replies

    def _take_reply(self, token: int, number: int, reply: dict[str, Any]) -> None:
        asking = self._pending.get(token)
        if asking is not None:
            asking.take(number, reply)

    def ping(self, missed_max: int) -> list[int]:
        """Ping the running workers; return the numbers of those that missed *missed_max* pings in a
        row. Pings are counted instead of timed, because the whole machine may have been paused."""
        running = [worker for worker in self._expected() if worker.pid]
        silent = [worker.number for worker in running if worker.pings >= missed_max]
        for worker in running:
            worker.pings += 1
            worker.channel.send(msgspec.to_builtins(Ping()))
        return silent

    def has_open_pings(self) -> bool:
        """Return whether a worker that runs has not answered its last ping yet."""
        return any(worker.pings and worker.pid for worker in self._expected())

    def count_silence(self) -> None:
        """Count one more missed check for each worker with an unanswered ping. Like `ping`, this
        uses no clock."""
        for worker in self._expected():
            if worker.pings and worker.pid:
                worker.missed_checks += 1

    def hanging(self) -> list[int]:
        """Return the numbers of the workers that hang (see `MISSED_CHECKS_MAX`). A number stays in
        the list until that worker, or the process that replaces it, responds."""
        return [one.number for one in self._expected() if one.missed_checks >= MISSED_CHECKS_MAX]

    def is_any_answering(self) -> bool:
        """Return whether a worker runs and does not hang."""
        return any(one.pid and one.missed_checks < MISSED_CHECKS_MAX for one in self._expected())

    def ended(self, number: int) -> None:
        """Record the supervisor's report that worker *number* has exited."""
        self._workers[number].pid = 0
        self._workers[number].has_ended = True
        self._note_answering()

    def absent(self) -> list[int]:
        """Return the numbers of the workers that don't run."""
        return [worker.number for worker in self._expected() if not worker.pid]

    def starting(self) -> list[int]:
        """Return the numbers of the workers that are neither ready nor have exited."""
        return [one.number for one in self._expected() if not one.pid and not one.has_ended]

    def by_pid(self, pid: int) -> int | None:
        """Return the number of the worker that runs as process *pid*."""
        return next((worker.number for worker in self._workers if worker.pid == pid), None)

    def status(self) -> tuple[WorkerStatus, ...]:
        """Return the state of each worker."""
        return tuple(worker.status() for worker in self._expected())

    def pids(self) -> list[int]:
        """Return the process ids of the workers that run."""
        return [worker.pid for worker in self._workers if worker.pid]

    def totals(self, names: Sequence[str] = NAMES) -> dict[str, int]:
        """Return the counters called *names*, of all workers together."""
        found = dict.fromkeys(names, 0)
        for worker in self._workers:
            numbers = worker.counters.numbers
            for name in names:
                if worker.pid or name not in GAUGES:  # See `WorkerLink.count`.
                    found[name] += numbers[INDEX[name]]
        return found


def _compose(request: WorkerRequest) -> dict[str, Any]:
    """Return the control message for *request* when no reply is awaited. Its token, which matches
    replies to requests, is 0."""
    return {**msgspec.to_builtins(RunRequest(token=0)), **msgspec.to_builtins(request)}
