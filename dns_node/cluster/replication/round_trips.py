"""Measures the round trip to each peer from timestamps that every frame carries, as TCP does
(RFC 7323 section 4). No I/O.

A frame has its sender's monotonic time, and an echo of the last time that the sender has received
from the peer, plus the time that has passed since. The age of an echo is therefore the time that
two frames have spent on the way, including all queues.
"""

import math
from collections.abc import Callable, Set
from dataclasses import dataclass
from typing import Final

WINDOW_S: Final = 30.0
"""The shortest round trip is taken from the last one or two windows of this length."""


@dataclass(slots=True)
class _Link:
    offset_ms: int = 0
    """The peer's last timestamp minus this node's time when it arrived."""
    latest_s: float = 0.0
    shortest_s: float = math.inf
    before_s: float = math.inf
    """The value of `shortest_s` in the previous window."""
    window_end_s: float = 0.0


class RoundTrips:
    """The round trips to the connected peers; *seconds* is a monotonic clock. A round trip is 0
    while it is unknown."""

    def __init__(self, seconds: Callable[[], float]):
        self._seconds = seconds
        self._links: dict[str, _Link] = {}

    def stamp(self, node: str) -> tuple[int, int]:
        """Return the timestamp and the echo (0: none) for a frame that is sent to *node* now."""
        now_ms, link = _milliseconds(self._seconds()), self._links.get(node)
        return now_ms, 0 if link is None else max(0, now_ms + link.offset_ms)

    def hear(self, node: str, sent_ms: int, echo_ms: int) -> float:
        """Note the timestamps of a frame from *node*, and return the round trip that they show."""
        if not sent_ms:
            return 0.0
        now_s = self._seconds()
        now_ms = _milliseconds(now_s)
        if (link := self._links.get(node)) is None:
            link = self._links[node] = _Link()
        link.offset_ms = sent_ms - now_ms
        if echo_ms:
            link.latest_s = max(0, now_ms - echo_ms) / 1000
            if now_s >= link.window_end_s:
                link.before_s, link.shortest_s = link.shortest_s, math.inf
                link.window_end_s = now_s + WINDOW_S
            link.shortest_s = min(link.shortest_s, link.latest_s)
        return link.latest_s

    def forget(self, node: str) -> None:
        """Forget *node*, whose connection has ended."""
        self._links.pop(node, None)

    def latest_s(self, node: str) -> float:
        """Return the round trip that the last frame from *node* has shown."""
        link = self._links.get(node)
        return 0.0 if link is None else link.latest_s

    def shortest_s(self, node: str | None) -> float:
        """Return the round trip to *node* without queues."""
        link = None if node is None else self._links.get(node)
        if link is None or link.shortest_s == math.inf:
            return 0.0
        return min(link.shortest_s, link.before_s)

    def to_majority_s(self, others: Set[str]) -> float:
        """Return the round trip, without queues, in which a voter reaches enough of the *others*
        for a majority. If too few are connected, those that are count."""
        known = sorted(self.shortest_s(node) for node in others if node in self._links)
        return max(known[: (len(others) + 1) // 2], default=0.0)


def _milliseconds(seconds: float) -> int:
    return int(seconds * 1000) + 1  # 0 means that a frame has no timestamp.
