"""The secondary zones that are due wait here, in a separate queue for each list of primaries. So a
dead or slow primary delays only its own zones."""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from itertools import islice
from typing import Final

from msgspec import Struct

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.printable import counted
from dns_node.transfers.client import Primary
from dns_node.wire.rrset import WireName

CHECKS_MAX: Final = 6
"""Maximum number of concurrent checks in one queue. A notified zone may add one."""
TOGETHER_MAX: Final = 100
"""Maximum number of missing zones that share one check."""
SLOW_FAILURE_S: Final = 1.0
PROBE_S: Final = 15.0
"""Minimum time between two optional queries to a silent primary."""
BACKLOG_S: Final = 30.0
"""How long a zone may wait in its queue before that is an alarm."""
_IF_SILENT: Final = (
    "Check that it runs, and that this node can reach it. Zones that have been copied are served "
    "until they expire."
)
_IF_BUSY: Final = "This is normal for a while after many changes. If it stays, raise REFRESH."

Primaries = tuple[Primary, ...]


class Reason(IntEnum):
    """Why a zone is due, the most urgent first."""

    NOTIFIED = 0
    MISSING = 1
    REFRESH = 2


_TURNS: Final = (Reason.NOTIFIED, Reason.MISSING) * 2 + (Reason.NOTIFIED, Reason.REFRESH)
"""The shares of the reasons while all have zones waiting. Unused turns go to the most urgent."""


@dataclass(slots=True, eq=False)
class _Queue:
    primaries: Primaries
    lines: tuple[deque[_Place], ...] = field(default_factory=lambda: (deque(), deque(), deque()))
    waiting: int = 0
    running: int = 0
    extra: WireName | None = None
    """The notified zone that is checked beyond the limit. It does not count in *running*."""
    turn: int = 0
    limit: int = CHECKS_MAX
    problem: str = ""
    """Why the last check failed."""


class _Place(Struct, eq=False, gc=False):
    apex: WireName
    queue: _Queue
    reason: Reason
    since_s: float
    timeout_s: float


class SilentPrimaries(dict[Primary, float]):
    """The primaries whose last query took `SLOW_FAILURE_S` to fail, each with the time of its next
    optional query. Without this, the check of every zone would wait for them."""

    def note(self, primary: Primary, started_s: float, now_s: float, *, has_failed: bool) -> None:
        """Record the end of a query to *primary*."""
        if has_failed and now_s - started_s >= SLOW_FAILURE_S:
            self[primary] = now_s + PROBE_S
        else:
            self.pop(primary, None)

    def should_skip(self, primary: Primary, now_s: float) -> bool:
        """Return whether to leave out an optional query. Otherwise the caller must send it."""
        if primary in self:
            if now_s < self[primary]:
                return True
            self[primary] = now_s + PROBE_S
        return False


class RefreshQueues:
    """Decides which of the due zones are checked next."""

    def __init__(self) -> None:
        self.silent = SilentPrimaries()
        self._queues: dict[Primaries, _Queue] = {}
        self._changed: dict[_Queue, None] = {}
        self._places: dict[WireName, _Place] = {}
        self._running: dict[WireName, tuple[_Queue, float, Reason]] = {}

    def add(
        self, apex: WireName, primaries: Primaries, reason: Reason, now_s: float, timeout_s: float
    ) -> None:
        """Queue a zone, unless it waits already. Waiting for *timeout_s* makes it a backlog."""
        queue = self._queues.get(primaries) or self._queues.setdefault(primaries, _Queue(primaries))
        if (place := self._places.get(apex)) and (place.queue, place.reason) == (queue, reason):
            return
        self.discard(apex)
        self._places[apex] = place = _Place(apex, queue, reason, now_s, timeout_s)
        queue.lines[reason].append(place)
        queue.waiting += 1
        self._changed[queue] = None

    def discard(self, apex: WireName) -> None:
        """Take a zone out of its queue, if it waits."""
        if place := self._places.pop(apex, None):
            place.queue.waiting -= 1
            self._changed[place.queue] = None

    def take(self, now_s: float) -> Iterator[WireName]:
        """Yield the zones whose checks may start. Each counts for its queue until `release`."""
        changed, self._changed = self._changed, {}
        for queue in changed:
            while place := self._next(queue):
                del self._places[place.apex]
                self._running[place.apex] = queue, now_s, place.reason
                queue.waiting -= 1
                yield place.apex
            if not (queue.waiting or queue.running or queue.extra):
                del self._queues[queue.primaries]
        if not self._places:
            self._places = {}  # An emptied dict keeps its size.

    def companions(self, apex: WireName) -> list[WireName]:
        """Return missing zones that could share the place of the missing zone *apex*, whose check
        has just begun. There are none while other zones wait, because that takes longer."""
        queue, _, reason = self._running[apex]
        notified, missing, refresh = queue.lines
        if reason is not Reason.MISSING or self._first(notified) or self._first(refresh):
            return []
        waiting = (place.apex for place in missing if self._places.get(place.apex) is place)
        return list(islice(waiting, min(TOGETHER_MAX - 1, queue.waiting // CHECKS_MAX)))

    def _next(self, queue: _Queue) -> _Place | None:
        if queue.running < queue.limit and queue.waiting:
            queue.turn, queue.running = (queue.turn + 1) % len(_TURNS), queue.running + 1
            lines = queue.lines[_TURNS[queue.turn]], *queue.lines
            return next(filter(None, map(self._first, lines)))
        if queue.extra is None and (place := self._first(queue.lines[Reason.NOTIFIED])):
            queue.extra = place.apex
            return place
        return None

    def _first(self, line: deque[_Place]) -> _Place | None:
        while line and self._places.get(line[0].apex) is not line[0]:
            line.popleft()
        return line[0] if line else None

    def release(self, apex: WireName, now_s: float, problem: str = "") -> None:
        """Note that the check of a zone no longer uses its primaries, if that is news."""
        if apex in self._running:
            queue, started_s, _ = self._running.pop(apex)
            is_silent = problem and now_s - started_s >= SLOW_FAILURE_S
            queue.limit, queue.problem = 1 if is_silent else CHECKS_MAX, problem
            if queue.extra == apex:
                queue.extra = None
            else:
                queue.running -= 1
            self._changed[queue] = None

    def backlogs(self, now_s: float) -> Iterator[tuple[str, AlarmText]]:
        """Yield (primaries, alarm message) for each queue in which a zone has waited too long."""
        for queue in self._queues.values():
            if any(
                now_s - place.since_s > max(BACKLOG_S, place.timeout_s if queue.limit > 1 else 0)
                for place in filter(None, map(self._first, queue.lines))
            ):
                name = ", ".join(map(str, queue.primaries))
                what = f"the primary {name} has a backlog of {counted(queue.waiting, 'zone')}: "
                silent = [f"{each} is silent" for each in queue.primaries if each in self.silent]
                cause = "; ".join(silent) or "more are due than can be copied at once"
                why = AlarmText.of(queue.problem or cause)
                advice = _IF_SILENT if silent or queue.limit == 1 else _IF_BUSY
                yield name, AlarmText.of(what, why.without_stop(), ". ", advice)
