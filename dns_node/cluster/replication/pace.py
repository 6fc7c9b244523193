"""When the leader appends the next log entry, and when work can wait for further ones.  Pure."""

from collections import deque
from collections.abc import Set
from itertools import islice

ENTRIES_IN_FLIGHT = 8
"""The most entries that a leader has appended and not applied yet.  Without this limit, slow
commands would fill the log faster than it empties, and later commands would wait for all of
them."""
GROWTH = 4
"""An entry costs as much as ten commands.  So for each entry in flight, the next one needs this
many times more commands; and as many as all of those have together, up to `ENOUGH`."""
ENOUGH = 64
PATIENCE_S = 0.03
"""Fewer wait until an entry is applied, or for this long: on slow disks and lines, the log is
filled while earlier entries are on their way."""

STEADY_ENTRIES = 16
STEADY_GAP_S = 0.015
"""A stream is steady after so many entries, each within this time of the one before."""
PAUSE_S = 0.1
"""After this time without an entry, the count starts again."""


class Pace:
    """Remembers the last entries that were appended."""

    def __init__(self) -> None:
        self._appended_s = float("-inf")
        self._sizes: deque[int] = deque(maxlen=ENTRIES_IN_FLIGHT)
        """How many commands waited for each, the newest first."""

    def may_append(self, in_flight: int, waiting: int, now_s: float) -> bool:
        """Return whether to append an entry at *now_s*, while *in_flight* entries are not applied
        yet and *waiting* commands wait; the caller then does so."""
        if not waiting or in_flight >= ENTRIES_IN_FLIGHT:
            return False
        needed = max(GROWTH**in_flight, min(ENOUGH, sum(islice(self._sizes, in_flight))))
        if waiting < needed and now_s - self._appended_s < PATIENCE_S:
            return False
        self._appended_s = now_s
        self._sizes.appendleft(waiting)
        return True


class Stream:
    """Whether entries follow each other so steadily that work can wait for the next ones.

    The leader then sends an entry at once only to a majority, and no message only to say that it is
    committed.  The rest waits for its next tick, and followers apply several entries in one
    transaction.  A few changes, or those that somebody waits for on another node, never make a
    steady stream.
    """

    def __init__(self) -> None:
        self._index = self._count = 0
        self._grown_s = float("-inf")

    def is_steady(self, last_index: int, now_s: float) -> bool:
        """Return whether the stream is steady at *now_s*, when the log ends with *last_index*."""
        gap_s = now_s - self._grown_s
        if last_index != self._index:
            self._index, self._grown_s = last_index, now_s
            self._count = 0 if gap_s > PAUSE_S else self._count + (gap_s <= STEADY_GAP_S)
        return self._count > STEADY_ENTRIES and gap_s <= STEADY_GAP_S

    def interrupt(self) -> bool:
        """Note that somebody waits for what was put off; return whether there may be any."""
        was_steady, self._count = self._count > STEADY_ENTRIES, 0
        return was_steady


class Quickest:
    """The followers that confirm entries first."""

    def __init__(self) -> None:
        self._reached: dict[str, int] = {}
        """How far each has confirmed the log, in the order in which they did."""

    def note(self, node: str, index: int) -> None:
        """Note that *node* has just confirmed the log up to *index*."""
        if self._reached.get(node) != index:
            self._reached.pop(node, None)
            self._reached[node] = index

    def forget(self, node: str) -> None:
        """Note that *node* can't be reached."""
        self._reached.pop(node, None)

    def choose(self, voters: Set[str]) -> list[str]:
        """Return as many of the other *voters* as make a majority with the leader: those that have
        confirmed most, and did so first.  Return none if too few have confirmed anything."""
        ranked = sorted(self._reached, key=self._reached.__getitem__, reverse=True)
        found, needed = list(filter(voters.__contains__, ranked)), (len(voters) + 1) // 2
        return found[:needed] if len(found) >= needed else []
