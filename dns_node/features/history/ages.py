"""Measures the age of changes by the time that this node has been running since it applied them.

A wrong system clock can't make a change look old, as it can with the time in a history row.
"""

import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from dns_node.store import write_behind
from dns_node.system.world import World

FILE_NAME: Final = "history-ages"
DOWNTIME_S_MAX: Final = 86_400.0
"""At most this much of each downtime counts, since only the system clock can tell its length."""
PRECISION: Final = 0.01
"""An age may be too low by this share, or by `STEP_S`."""
STEP_S: Final = 60.0


class Mark(msgspec.Struct, frozen=True, array_like=True):
    """At the running time *at_s*, the store had reached the log entry *index* and *revision*."""

    at_s: float = 0.0
    index: int = 0
    revision: int = 0


class _Saved(msgspec.Struct, frozen=True):
    running_s: float
    latest_ms: int
    marks: list[Mark]
    examined: dict[str, int] = {}


class Ages:
    """Continues the measurement that is saved in *directory*; without a sound file, all changes
    count as new. *seconds* is a monotonic clock, and *now_ms* the Unix time."""

    def __init__(self, world: World, directory: Path, seconds: Callable[[], float], now_ms: int):
        self._world, self._path, self._seconds = world, directory / FILE_NAME, seconds
        saved = _Saved(0.0, now_ms, [])
        with suppress(OSError, msgspec.DecodeError):
            octets = self._path.read_bytes()
            if zlib.crc32(octets[4:]) == int.from_bytes(octets[:4]):
                saved = msgspec.msgpack.decode(octets[4:], type=_Saved)
        downtime_s = min(max(0.0, (now_ms - saved.latest_ms) / 1000), DOWNTIME_S_MAX)
        self._started_s = seconds() - saved.running_s - downtime_s
        self._marks = saved.marks
        self.examined = saved.examined
        """The last revision that each search of the history has dealt with."""
        self._latest_ms = max(now_ms, saved.latest_ms)
        """The latest Unix time seen, so that a clock that goes back and forth gains nothing."""

    def _running_s(self) -> float:
        return self._seconds() - self._started_s

    def note(self, index: int, revision: int) -> None:
        """Record that the store is now at the log entry *index* and at *revision*."""
        marks, now_s = self._marks, self._running_s()
        while marks and (marks[-1].index > index or marks[-1].revision > revision):
            marks.pop()  # An earlier store has replaced this one.
            self.examined.clear()
        if marks and marks[-1].at_s // STEP_S == now_s // STEP_S:
            marks.pop()
        marks.append(Mark(now_s, index, revision))

    def older_than(self, age_s: float) -> Mark:
        """Return how far the store had come at least *age_s* ago."""
        until_s = self._running_s() - age_s
        return next((each for each in reversed(self._marks) if each.at_s <= until_s), Mark())

    def save(self, now_ms: int) -> None:
        """Thin out the old marks, and write the file if the disk allows it."""
        now_s, marks = self._running_s(), list[Mark]()
        for mark in self._marks:
            if len(marks) > 1 and mark.at_s - marks[-2].at_s < (now_s - mark.at_s) * PRECISION:
                marks.pop()
            marks.append(mark)
        self._marks, self._latest_ms = marks, max(now_ms, self._latest_ms)
        octets = msgspec.msgpack.encode(_Saved(now_s, self._latest_ms, marks, self.examined))
        with suppress(OSError):  # An outdated file only delays the expiry.
            write_behind.replace(self._path, zlib.crc32(octets).to_bytes(4) + octets, self._world)
