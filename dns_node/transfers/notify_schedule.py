"""Tracks the serials of secondary servers, and schedules NOTIFY messages and SOA checks (RFC 1996).

No I/O: the caller passes the time of a monotonic clock, and sends the returned tasks.
"""

import heapq
from collections import OrderedDict
from collections.abc import Iterable
from typing import Final, Literal

import msgspec

from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

COALESCED_S: Final = 1.0
"""Minimum interval between NOTIFY messages to one server for one zone."""
FIRST_WAIT_S: Final = 0.5
WAIT_S_MAX: Final = 900.0
RENOTIFY_AFTER_CHECKS: Final = 4
"""Number of SOA checks (about eight seconds) after which a notified server that is still behind is
notified again."""
REFUSED_ATTEMPTS: Final = 7
"""The backoff step to jump to when a server refuses a NOTIFY, which delays the retry by a
minute."""
ZONES_MAX: Final = 50_000
"""Number of tracked zones above which zones that are up to date on all servers are forgotten."""


class Secondary(msgspec.Struct, frozen=True):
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
    *is_refused* means that the server replied but rejected the request."""

    serial: int | None = None
    error: str = ""
    is_refused: bool = False


class NotifyState(msgspec.Struct):
    """The state of one zone on one secondary server.

    *wanted* is the serial that the server should have, and *serial* the one it last reported (None
    if unknown).  *is_told* means that it has acknowledged a NOTIFY since the last change.
    *behind_since_s* is None if the server is up to date or its state can't be determined.
    """

    wanted: int
    due_s: float = -1.0
    serial: int | None = None
    is_told: bool = False
    attempts: int = 0
    told_s: float = 0.0
    behind_since_s: float | None = None
    error: str = ""

    @property
    def is_current(self) -> bool:
        """Whether the server has the wanted serial or a later one.  Some secondaries sign the zone
        and use their own serials."""
        return self.serial is not None and not is_later(self.wanted, self.serial)


class NotifyScheduler:
    """The NOTIFY scheduler.  `zones` holds the state of each zone on each secondary, by apex and
    server."""

    def __init__(self) -> None:
        self.zones: OrderedDict[WireName, dict[Secondary, NotifyState]] = OrderedDict()
        self._queue: list[tuple[float, int, WireName, Secondary]] = []
        self._number = 0

    def want(self, server: Secondary, apex: WireName, serial: int, now_s: float) -> None:
        """Schedule a NOTIFY to *server*, as soon as allowed, for the new *serial* of the zone at
        *apex*."""
        states = self.zones.setdefault(apex, {})
        state = states.get(server)
        if state is None:
            state = states[server] = NotifyState(serial)
        elif state.wanted == serial and state.is_told:
            return
        state.wanted, state.is_told, state.attempts = serial, False, 0
        if not state.is_current:
            state.behind_since_s = state.behind_since_s or now_s
            self._schedule(apex, server, state, max(now_s, state.told_s + COALESCED_S))

    def forget_serials(self, apex: WireName) -> None:
        """Forget what the servers have of the zone at *apex*, so that `want` notifies them all."""
        for state in self.zones.get(apex, {}).values():
            state.serial, state.is_told = None, False

    def check(self, server: Secondary, apex: WireName, serial: int, due_s: float) -> None:
        """Schedule an SOA query to *server* at *due_s*, followed by a NOTIFY only if the server
        does not have *serial*.  Does nothing if the zone is already tracked for that server."""
        states = self.zones.setdefault(apex, {})
        if server not in states:
            states[server] = NotifyState(serial, is_told=True)
            self._schedule(apex, server, states[server], due_s)

    def restore(self, server: Secondary, apex: WireName, state: NotifyState) -> None:
        """Continue with the *state* that another scheduler had for *server* and *apex*."""
        self.zones.setdefault(apex, {})[server] = state
        if state.due_s >= 0:
            self._schedule(apex, server, state, state.due_s)

    @property
    def next_due_s(self) -> float | None:
        """The earliest time at which a task may be due, or None if none is scheduled."""
        return self._queue[0][0] if self._queue else None

    def keep_only(self, apex: WireName, servers: Iterable[Secondary]) -> None:
        """Stop tracking the zone at *apex* on all secondaries except *servers*."""
        states = self.zones.get(apex, {})
        for server in set(states).difference(servers):
            del states[server]
        if not states:
            self.zones.pop(apex, None)

    def take_due(self, now_s: float, tasks_max: int) -> list[Task]:
        """Return up to *tasks_max* tasks that are due.  The caller must report each result to
        `on_reply`."""
        found: list[Task] = []
        while self._queue and self._queue[0][0] <= now_s and len(found) < tasks_max:
            due_s, _, apex, server = heapq.heappop(self._queue)
            state = self.zones.get(apex, {}).get(server)
            if state is None or state.due_s != due_s:
                continue  # It has been rescheduled.
            state.due_s = -1.0
            if not state.is_told:
                state.told_s = now_s
            found.append(Task("soa" if state.is_told else "notify", server, apex, state.wanted))
        return found

    def on_reply(self, task: Task, reply: TaskResult, now_s: float) -> None:
        """Record the result of *task*, and schedule a retry or follow-up if needed."""
        state = self.zones.get(task.apex, {}).get(task.server)
        if state is None:
            return
        was_silent, state.error = bool(state.error), reply.error
        state.serial = state.serial if reply.serial is None else reply.serial
        if state.is_current:
            state.behind_since_s, state.due_s, state.is_told = None, -1.0, True
            self._evict(task.apex)
            return
        if state.wanted != task.serial:
            return  # The zone changed again meanwhile, and a task for that is already scheduled.
        state.behind_since_s = state.behind_since_s or now_s
        if task.kind == "soa" and not state.told_s:
            # A new leader's first check found the server behind, or got no serial.
            state.is_told, state.attempts = False, 0
            self._schedule(task.apex, task.server, state, now_s)
            return
        if reply.is_refused and (task.kind == "soa" or not task.server.is_listed):
            # The server does not reveal its serial, or is not one of our secondaries.
            state.behind_since_s = None
            return
        if reply.is_refused:
            state.attempts = max(state.attempts, REFUSED_ATTEMPTS)
        elif task.kind == "notify" and not reply.error:
            state.is_told = True
            state.attempts = 0 if was_silent else state.attempts
        delay_s = min(FIRST_WAIT_S * 2**state.attempts, WAIT_S_MAX)
        state.attempts = min(state.attempts + 1, 8 * RENOTIFY_AFTER_CHECKS)
        if task.kind == "soa" and state.attempts % RENOTIFY_AFTER_CHECKS == 0:
            state.is_told = False
        self._schedule(task.apex, task.server, state, now_s + delay_s)

    def _schedule(
        self, apex: WireName, server: Secondary, state: NotifyState, due_s: float
    ) -> None:
        state.due_s = due_s
        self._number += 1
        heapq.heappush(self._queue, (due_s, self._number, apex, server))

    def _evict(self, apex: WireName) -> None:
        """Mark *apex* as recently updated, and evict the oldest up-to-date zones beyond
        `ZONES_MAX`."""
        self.zones.move_to_end(apex)
        while len(self.zones) > ZONES_MAX:
            oldest = next(iter(self.zones))
            if not all(state.is_current for state in self.zones[oldest].values()):
                break
            del self.zones[oldest]
