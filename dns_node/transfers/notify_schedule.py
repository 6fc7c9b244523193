"""Tracks the serials of secondary servers, and schedules NOTIFY messages and SOA checks (RFC 1996).

No I/O: the caller passes the time of a monotonic clock, and sends the returned tasks.
"""

from collections.abc import Iterable
from functools import lru_cache
from math import inf
from typing import Final, Literal

import msgspec

from dns_node.diagnostics.backoff import backoff_s
from dns_node.system.due_times import DueTimes
from dns_node.wire.codes import NOERROR
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

COALESCED_S: Final = 1.0
"""Minimum interval between NOTIFY messages to one server for one zone."""
FIRST_WAIT_S: Final = 0.5
WAIT_S_MAX: Final = 900.0
RENOTIFY_AFTER_CHECKS: Final = 4
"""Number of SOA checks (about eight seconds) after which a notified server that is still behind is
notified again."""
REFUSED_S: Final = 60.0
"""Minimum time before a refused NOTIFY is repeated. SOA checks continue meanwhile, because the
server may get the zone without a NOTIFY, for example through a catalog."""
ASKED_AT_ONCE: Final = 64
"""Maximum number of unanswered messages to one server."""
ASKED_IF_SILENT: Final = 4
"""The same, after as many messages in a row have failed."""
SETTLED_MAX: Final = 200
"""Number of zones that need no more messages whose state is kept for each server."""

Cause = Literal["change", "comparison", "request"]


class Secondary(msgspec.Struct, frozen=True, order=True):
    """A secondary server that transfers zones from us, and sees the view *view_name*.

    *key* is the name of its TSIG key, or b'' for none.  *is_listed* is true if the server is in the
    configuration, and false if it was found through NS records.
    """

    address: str
    port: int
    key: WireName = b""
    is_listed: bool = True
    view_name: str = ""


class Task(msgspec.Struct, frozen=True):
    """A message to send to *server* now: a NOTIFY, or an SOA query."""

    kind: Literal["notify", "soa"]
    server: Secondary
    apex: WireName
    serial: int


class TaskResult(msgspec.Struct, frozen=True):
    """The outcome of a `Task`: the server's SOA *serial* if it reported one, and an *error* or ''.
    *is_refused* means that the server replied but rejected the request. *rcode* is that of an error
    reply, even if it lacks a signature."""

    serial: int | None = None
    error: str = ""
    is_refused: bool = False
    rcode: int = NOERROR


class NotifyState(msgspec.Struct, gc=False):
    """The state of one zone on one secondary server.

    *wanted* is the serial that the server should have, and *serial* the one it last reported (None
    if unknown).  *is_told* means that it has answered a NOTIFY since the last change, and
    *is_refused* that it rejected the last one.
    """

    wanted: int
    serial: int | None = None
    is_told: bool = False
    is_refused: bool = False
    attempts: int = 0
    told_s: float = 0.0
    error: str = ""

    @property
    def is_current(self) -> bool:
        """Whether the server has the wanted serial or a later one.  Some secondaries sign the zone
        and use their own serials, so a later one proves nothing after a refused NOTIFY."""
        if self.is_refused:
            return self.serial == self.wanted
        return self.serial is not None and not is_later(self.wanted, self.serial)

    def record(self, task: Task, reply: TaskResult, *, is_final: bool) -> None:
        """Store the result of *task*. A refused NOTIFY remains the error while the server is
        behind. The error of a reply that *is_final* is ignored."""
        self.serial = self.serial if reply.serial is None else reply.serial
        if task.kind == "notify":
            self.is_refused = reply.is_refused
        elif self.is_refused and not self.is_current:
            return
        self.error = "" if is_final else reply.error


class ServerQueue:
    """The zones of one secondary server. Each server has its own queue and limit, so a dead one
    delays no other."""

    def __init__(self) -> None:
        self.zones = 0
        """The number of zones that the server should have."""
        self.states: dict[WireName, NotifyState] = {}
        """The zones that need further messages."""
        self.settled: dict[WireName, NotifyState] = {}
        """The last of the other zones."""
        self.behind: dict[WireName, float] = {}
        """Since when the server lacks a version of each zone, the longest time first."""
        self._news: DueTimes[WireName] = DueTimes()
        """The first messages after changes, which go before checks and retries."""
        self._checks: DueTimes[WireName] = DueTimes()
        self._asked = self._failures = 0

    @property
    def unchecked(self) -> int:
        """The number of zones whose first SOA query has no result yet."""
        return len(self.states) - len(self.behind)

    @property
    def _free_slots(self) -> int:
        is_silent = self._failures >= ASKED_AT_ONCE
        return max(0, (ASKED_IF_SILENT if is_silent else ASKED_AT_ONCE) - self._asked)

    @property
    def next_s(self) -> float:
        """When the next message can be sent; infinity if that takes a change or a reply."""
        return min(self._news.next_s, self._checks.next_s) if self._free_slots else inf

    def want(self, apex: WireName, serial: int, now_s: float, *, is_forced: bool) -> None:
        """Schedule a NOTIFY for the new *serial*, as soon as allowed. Unless it *is_forced*, a
        server that is known to have that serial gets none."""
        state = self.states.get(apex) or self.settled.pop(apex, None) or NotifyState(serial)
        self.states[apex] = state
        state.wanted, state.is_told, state.attempts = serial, False, 0
        state.serial = None if is_forced else state.serial
        if state.serial == serial:
            self._settle(apex)
            return
        self.behind.setdefault(apex, now_s)
        self._checks.discard(apex)
        due_s = max(now_s, state.told_s + COALESCED_S)
        self._news.schedule(apex, min(due_s, self._news.due_s(apex)))

    def check(self, apex: WireName, serial: int, now_s: float) -> None:
        """Schedule an SOA query, followed by a NOTIFY only if the server does not have *serial*."""
        self.states[apex] = NotifyState(serial, is_told=True)
        self._checks.schedule(apex, now_s)

    def drop(self, apex: WireName) -> None:
        """Forget the state of the zone at *apex*."""
        for each in (self.states, self.settled, self.behind):
            each.pop(apex, None)
        self._news.discard(apex)
        self._checks.discard(apex)

    def take_due(self, server: Secondary, now_s: float, tasks_max: int) -> list[Task]:
        """Return up to *tasks_max* tasks that are due for this *server*."""
        tasks_max = min(tasks_max, self._free_slots)
        apexes = self._news.take(now_s, tasks_max)
        apexes += self._checks.take(now_s, tasks_max - len(apexes))
        self._asked += len(apexes)
        found = []
        for apex in apexes:
            state = self.states[apex]
            state.told_s = state.told_s if state.is_told else now_s
            found.append(Task("soa" if state.is_told else "notify", server, apex, state.wanted))
        return found

    def on_reply(self, task: Task, reply: TaskResult, now_s: float, *, is_final: bool) -> None:
        """Record the result of *task*, and schedule a retry or follow-up if needed. If the reply
        *is_final*, its error is no fault, and the server gets only one NOTIFY."""
        self._asked = max(0, self._asked - 1)
        self._failures = self._failures + 1 if reply.error and not reply.is_refused else 0
        if (state := self.states.get(apex := task.apex)) is None:
            return
        was_silent = bool(state.error)
        state.record(task, reply, is_final=is_final)
        if state.wanted != task.serial or apex in self._news:
            return  # The zone changed again meanwhile, and a task for that is already scheduled.
        if reply.serial is not None and state.is_current:
            self._settle(apex)
            return
        self.behind.setdefault(apex, now_s)
        is_retry_due = state.is_refused and now_s >= state.told_s + REFUSED_S
        if task.kind == "soa" and (is_retry_due or not state.told_s):
            # The server is behind or gave no serial, and has not accepted a NOTIFY.
            state.is_told = False
            self._checks.schedule(apex, now_s)
            return
        hides_serial = reply.is_refused and not state.is_refused
        if is_final or hides_serial or (reply.is_refused and not task.server.is_listed):
            self._settle(apex)  # It does not reveal its serial, or is not one of our secondaries.
            return
        if state.is_refused:
            state.is_told = True
        elif task.kind == "notify" and not reply.error:
            state.is_told = True
            state.attempts = 0 if was_silent else state.attempts
        delay_s = backoff_s(state.attempts, FIRST_WAIT_S, WAIT_S_MAX)
        state.attempts = min(state.attempts + 1, 8 * RENOTIFY_AFTER_CHECKS)
        if task.kind == "soa" and not (state.is_refused or state.attempts % RENOTIFY_AFTER_CHECKS):
            state.is_told = False
        self._checks.schedule(apex, now_s + delay_s)

    def _settle(self, apex: WireName) -> None:
        state = self.states[apex]
        self.drop(apex)
        self.settled[apex] = state
        if len(self.settled) > SETTLED_MAX:
            del self.settled[next(iter(self.settled))]


@lru_cache(maxsize=1024)
def _shared(servers: frozenset[Secondary]) -> frozenset[Secondary]:
    """Return an equal set, because most zones have the same servers."""
    return servers


class NotifyScheduler:
    """The queues of all secondary `servers`, and the serial and the servers of all `zones`."""

    def __init__(self) -> None:
        self.servers: dict[Secondary, ServerQueue] = {}
        self.zones: dict[WireName, tuple[int, frozenset[Secondary]]] = {}
        self._due: DueTimes[Secondary] = DueTimes()

    def follow(
        self,
        apex: WireName,
        serial: int,
        servers: Iterable[Secondary],
        now_s: float,
        cause: Cause = "change",
    ) -> None:
        """Note that exactly the *servers* should have *serial* of the zone at *apex*.

        They are notified if the serial is new, or on request. A server that is found by a
        comparison is first asked for its serial.
        """
        serial_before, before = self.zones.pop(apex, (serial, frozenset()))
        if after := _shared(frozenset(servers)):
            self.zones[apex] = serial, after
        for server in sorted(before | after):
            if server not in self.servers:
                self.servers[server] = ServerQueue()
            queue = self.servers[server]
            queue.zones += (server in after) - (server in before)
            if server not in after:
                queue.drop(apex)
            elif server not in before and cause == "comparison":
                queue.check(apex, serial, now_s)
            elif server not in before or serial != serial_before or cause == "request":
                queue.want(apex, serial, now_s, is_forced=cause == "request")
            self._due.schedule(server, queue.next_s)
            if not queue.zones:
                del self.servers[server]

    def take_due(self, now_s: float, tasks_max: int) -> list[Task]:
        """Return up to *tasks_max* tasks that are due.  The caller must report each result to
        `on_reply`."""
        found: list[Task] = []
        while len(found) < tasks_max and (servers := self._due.take(now_s, 1)):
            queue = self.servers[server := servers[0]]
            found += queue.take_due(server, now_s, tasks_max - len(found))
            self._due.schedule(server, max(now_s, queue.next_s))
        return found

    def on_reply(
        self, task: Task, reply: TaskResult, now_s: float, *, is_final: bool = False
    ) -> None:
        """Record the result of *task*; see `ServerQueue.on_reply`."""
        if queue := self.servers.get(task.server):
            queue.on_reply(task, reply, now_s, is_final=is_final)
            self._due.schedule(task.server, max(now_s, queue.next_s))
