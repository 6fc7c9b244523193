"""Measures the delay that all servers have in common, such as that of a satellite link or a full
upload queue. It lengthens the timeouts of servers that are new, or were measured in better times.
"""

from collections import deque
from typing import Final

SAMPLES: Final = 8
SLOW_S: Final = 0.25
"""The round trip from which a line is slow. The usual timeouts allow for a shorter one."""


class Line:
    """The way to the servers with public addresses, or to those with private ones.

    *delay_s* is the shortest of the last round trips if all of them were slow, and otherwise 0.
    """

    __slots__ = ("_recent_s", "delay_s")

    def __init__(self) -> None:
        self._recent_s = deque([0.0], maxlen=SAMPLES)
        self.delay_s = 0.0

    def note_reply(self, rtt_s: float) -> None:
        """Record the round trip to any server."""
        is_slow = rtt_s >= SLOW_S
        self._recent_s.append(rtt_s if is_slow else 0.0)
        self.delay_s = min(self._recent_s) if is_slow else 0.0

    def reset(self, rtt_s: float) -> None:
        """Replace all samples with *rtt_s*, a round trip that only the line can have delayed."""
        for _ in range(SAMPLES):
            self.note_reply(rtt_s)
