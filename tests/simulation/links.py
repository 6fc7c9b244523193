"""Slow links: delay, rate, a bounded buffer, and the stalls with which TCP repairs a loss."""

import math
import random
from collections import deque
from dataclasses import dataclass
from typing import NamedTuple

SEGMENT_OCTETS = 1448


@dataclass(frozen=True)
class Link:
    """One direction of the path between two nodes."""

    delay_s: float = 0.0
    bits_per_s: float = math.inf
    buffer_octets: int = 8 << 20
    """A frame is refused if it would make the frames that wait for the link exceed this size."""
    stall_chance: float = 0.0
    """The probability that the stream stalls after a frame."""
    stall_s_max: float = 0.0


class _Frame(NamedTuple):
    sent_s: float
    """When it leaves the buffer."""
    begins_s: float
    """When its first segment arrives."""
    ends_s: float
    octets: bytes


class Pipe:
    """The frames that one connection has on a *link*. They arrive in order, and none is lost.

    All times are those of the pipe's own clock, which stands still during a stall.
    """

    def __init__(self, link: Link, rng: random.Random):
        self.link, self._rng = link, rng
        self._frames: deque[_Frame] = deque()
        self._now_s = self._free_s = self._stalled_s = self._noticed_s = 0.0

    def put(self, octets: bytes) -> bool:
        """Send a frame; return False if the buffer is full."""
        link = self.link
        waiting_octets = sum(len(each.octets) for each in self._frames if each.sent_s > self._now_s)
        if waiting_octets and waiting_octets + len(octets) > link.buffer_octets:
            return False
        start_s = max(self._now_s, self._free_s)
        first_s = start_s + 8 * min(len(octets), SEGMENT_OCTETS) / link.bits_per_s
        self._free_s = start_s + 8 * len(octets) / link.bits_per_s
        ends_s = self._free_s + link.delay_s
        self._frames.append(_Frame(start_s, first_s + link.delay_s, ends_s, octets))
        return True

    def advance(self, seconds: float):
        """Let *seconds* pass."""
        stalled_s = min(seconds, self._stalled_s)
        self._stalled_s -= stalled_s
        self._now_s += seconds - stalled_s

    def take(self) -> bytes | None:
        """Return the next frame if it has arrived completely."""
        if self._stalled_s or not self._frames or self._frames[0].ends_s > self._now_s:
            return None
        octets = self._frames.popleft().octets
        if self.link.stall_chance and self._rng.random() < self.link.stall_chance:
            self._stalled_s = self._rng.random() * self.link.stall_s_max
        return octets

    def take_segment(self) -> bool:
        """Return whether a part of the next frame has arrived since the last part was taken."""
        if self._stalled_s or not self._frames or self._frames[0].begins_s > self._now_s:
            return False
        if self._now_s - self._noticed_s < 8 * SEGMENT_OCTETS / self.link.bits_per_s:
            return False
        self._noticed_s = self._now_s
        return True

    def clear(self):
        """Drop all frames, because the connection has ended."""
        self._frames.clear()
