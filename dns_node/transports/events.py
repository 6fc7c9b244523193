"""A bounded queue that passes answered queries from the answer path to a thread that logs them."""

import threading
from collections import deque
from collections.abc import Sequence
from typing import Protocol

import msgspec

from dns_node.dns.answer.respond import Client
from dns_node.system.process import set_title
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN, RA, RD, SERVFAIL, YXDOMAIN

RING_SIZE_MAX = 8192
"""Maximum number of queued events; further ones are dropped and counted."""

BATCH_SIZE_MAX = 512

_RESOLVED_RCODES = (NOERROR, SERVFAIL, NXDOMAIN, YXDOMAIN)


class Event(msgspec.Struct, frozen=True, gc=False):
    """One query that was answered at *at_s*.

    *view_name* is the view that decided the answer.  *resolving_s* is how long the client waited
    for the resolver; None if the query was answered at once, from our zones or the message cache.
    """

    at_s: float
    client: Client
    local: tuple[str, int]
    query: bytes
    reply: bytes
    view_name: str = ""
    resolving_s: float | None = None

    @property
    def is_resolved(self) -> bool:
        """Whether the answer comes from the resolver or its cache, at least in part."""
        flags = int.from_bytes(self.reply[2:4])
        is_cached = flags & (AA | RD | RA) == RD | RA and flags & 15 in _RESOLVED_RCODES
        return is_cached or self.resolving_s is not None


class Writer(Protocol):
    """A destination for events. Called only from the ring's thread, and may block."""

    def write(self, events: Sequence[Event]) -> None:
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


class EventRing:
    """A bounded queue whose background thread, named *title*, passes query log events to *writer*.
    Adding an event never blocks or raises.

    *on_lost* is called by that thread with the number of events that the writer could not take
    and the reason.
    """

    def __init__(self, writer: Writer, title: str, on_lost: "LostCallback"):
        self._writer = writer
        self._on_lost = on_lost
        self._events: deque[Event] = deque()
        self._wakeup = threading.Event()
        self._is_ending = False
        self._thread = threading.Thread(target=self._run, name=title, daemon=True)
        self._thread.start()

    def put(self, event: Event) -> bool:
        """Queue *event*. Return False if the queue is full and the event was dropped."""
        if len(self._events) >= RING_SIZE_MAX:
            return False
        self._events.append(event)
        if not self._wakeup.is_set():
            self._wakeup.set()
        return True

    def close(self, timeout_s: float = 1.0) -> None:
        """Write the queued events and stop the thread, waiting at most *timeout_s*."""
        self._is_ending = True
        self._wakeup.set()
        self._thread.join(timeout_s)

    def _run(self) -> None:
        set_title(self._thread.name)
        while True:
            self._wakeup.wait()
            # Cleared before the ring is emptied: an event that comes in between sets it again.
            self._wakeup.clear()
            while self._events:
                count = min(len(self._events), BATCH_SIZE_MAX)
                batch = [self._events.popleft() for _ in range(count)]
                try:
                    self._writer.write(batch)
                except OSError as error:
                    self._on_lost(len(batch), error)
            if self._is_ending:
                self._writer.close()
                return


class LostCallback(Protocol):
    """A callback that is told how many query log events could not be written, and why."""

    def __call__(self, number: int, error: OSError) -> None:
        """Count the lost events, and optionally log the error."""
        ...
