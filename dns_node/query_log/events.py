"""A bounded queue that passes answered queries from the answer path to a thread that logs them."""

from collections import deque
from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import Any, Protocol

import msgspec

from dns_node.dns.answer.client import Client
from dns_node.system.process import set_title
from dns_node.system.world import World
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN, RA, RD, SERVFAIL, YXDOMAIN

RING_SIZE_MAX = 8192
"""Maximum number of queued events; further ones are dropped and counted."""

BATCH_SIZE_MAX = 512

LINES_PER_PLACE = 8
"""Number of finished lines that count as one event in the queue, since they are written faster."""

_RESOLVED_RCODES = (NOERROR, SERVFAIL, NXDOMAIN, YXDOMAIN)


class Source(StrEnum):
    """The part of the node that supplied an answer."""

    ZONE = "zone"
    LOCAL = "local"
    """The resolver's policy alone, as for local and special-use names."""
    CACHE = "cache"
    UPSTREAM = "upstream"


class Event(msgspec.Struct, frozen=True, gc=False):
    """One query that was answered at *at_s*.

    *view_name* is the view that decided the answer.  *resolving_s* is how long the client waited
    for the resolver; None if the query was answered at once, from our zones or the message cache.
    *upstream* is the server that answered. *is_ignored* tells which names must not be logged.
    """

    at_s: float
    client: Client
    local: tuple[str, int]
    query: bytes
    reply: bytes
    view_name: str = ""
    resolving_s: float | None = None
    source: Source = Source.ZONE
    upstream: str | None = None
    is_ignored: Callable[[str], bool] | None = None

    @property
    def is_resolved(self) -> bool:
        """Whether the answer comes from the resolver or its cache, at least in part."""
        flags = int.from_bytes(self.reply[2:4])
        is_cached = flags & (AA | RD | RA) == RD | RA and flags & 15 in _RESOLVED_RCODES
        return is_cached or self.resolving_s is not None or self.source is not Source.ZONE


class Lines(msgspec.Struct, frozen=True, gc=False):
    """*count* lines of the query log that the native core has composed."""

    octets: bytes
    count: int


class PartlyWrittenError(OSError):
    """A writer has lost only the *rest* of a batch."""

    def __init__(self, reason: str, rest: Sequence[Lines]):
        super().__init__(reason)
        self.rest = rest


class Writer[Item: Event | Lines](Protocol):
    """A destination for events. Called only from the ring's thread, and may block."""

    def write(self, events: Sequence[Item]) -> None:
        """Write *events* to the destination. Raises OSError if they could not be written and are
        lost."""
        ...

    def close(self) -> None:
        """Finish the stream or file."""
        ...


class Sink(Protocol):
    """A consumer of answered queries, such as the query log. It must never block."""

    def put(self, event: Event) -> bool:
        """Accept an event; return False if it was dropped."""
        ...


class EventRing[Item: Event | Lines]:
    """A bounded queue whose background thread, named *title*, passes query log events to *writer*.
    Adding an event never blocks or raises.

    *on_lost* is called by that thread with the number of events that the writer could not take
    and the reason. The thread lets events gather for *linger_s* before it writes them. It
    passes each batch through *prepare*, which returns what may be written.
    """

    def __init__(
        self,
        world: World,
        writer: Writer[Item],
        title: str,
        on_lost: LostCallback,
        linger_s: float = 0,
        prepare: Callable[[Sequence[Any]], Sequence[Item]] = list,
    ):
        self._writer, self._title, self._prepare = writer, title, prepare
        self._clock, self._linger_s = world.clock, linger_s
        self._places_filled = self._places_freed = 0  # Each is written by one thread only.
        self._on_lost = on_lost
        self._events: deque[Item] = deque()
        self._wakeup = world.new_event()
        self._is_ending = self._must_probe = self._has_overflowed = False
        self._unwritten: Sequence[Item] = ()
        self.error: OSError | None = None
        """Why the last write failed; None if it succeeded."""
        self._thread = world.start_thread(title, self._run)

    def put(self, event: Item) -> bool:
        """Queue *event*. Return False if the queue is full and the event was dropped."""
        if self._places_filled - self._places_freed >= RING_SIZE_MAX:
            self._has_overflowed = True
            return False
        self._places_filled += _places(event)
        self._events.append(event)
        if not self._wakeup.is_set():
            self._wakeup.set()
        return True

    def take_overflow(self) -> bool:
        """Return whether `put` has dropped an event since the last call."""
        found, self._has_overflowed = self._has_overflowed, False
        return found

    def probe(self) -> None:
        """Let the thread update `error`, even if no event arrives. It writes the last lost event
        again, because a file on a full disk can still be opened."""
        self._must_probe = True
        self._wakeup.set()

    def close(self, timeout_s: float = 1.0) -> None:
        """Write the queued events and stop the thread, waiting at most *timeout_s*."""
        self._is_ending = True
        self._wakeup.set()
        self._thread.join(timeout_s)

    def _run(self) -> None:
        set_title(self._title)
        while True:
            self._wakeup.wait()
            if self._linger_s:
                self._clock.sleep(self._linger_s)
            # Cleared before the ring is emptied: an event that comes in between sets it again.
            self._wakeup.clear()
            while self._events:
                count = min(len(self._events), BATCH_SIZE_MAX)
                batch = [self._events.popleft() for _ in range(count)]
                self._places_freed += sum(map(_places, batch))
                if (kept := self._prepare(batch)) and (lost := self._write(kept)) and self.error:
                    self._on_lost(lost, self.error)
            if self._must_probe:
                self._must_probe = False
                self._write(self._unwritten)
            if self._is_ending:
                self._writer.close()
                return

    def _write(self, batch: Sequence[Item]) -> int:
        """Write *batch*, update `error`, and return the number of queries that are lost."""
        lost: Sequence[Any] = ()
        try:
            self._writer.write(batch)
        except OSError as error:
            lost = error.rest if isinstance(error, PartlyWrittenError) else batch
            self.error = error.with_traceback(None)
        else:
            self.error = None
        self._unwritten = lost[-1:]
        return sum(map(count_queries, lost))


def count_queries(item: Event | Lines) -> int:
    """Return the number of queries that *item* describes."""
    return item.count if isinstance(item, Lines) else 1


def _places(item: Event | Lines) -> int:
    return 1 + count_queries(item) // LINES_PER_PLACE


class LostCallback(Protocol):
    """A callback that is told how many query log events could not be written, and why."""

    def __call__(self, number: int, error: OSError) -> None:
        """Count the lost events, and optionally log the error."""
        ...
