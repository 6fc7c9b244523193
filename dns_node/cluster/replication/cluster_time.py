"""Cluster time: the median of the voters' clocks.

Applying an entry never depends on a clock. The node that proposes to remove an expired join token,
secret or history entry evaluates the expiry against cluster time, so one wrong clock can't make
anything expire.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

WINDOW_S = 5.0
"""Window over which the largest clock offset of a peer is kept. Network delay only ever makes the
sender's clock look slow."""
SILENT_S = 15.0
"""A member's clock is ignored when no frame has arrived from that member for this long."""


def median_time(clocks_ms: Iterable[int]) -> int:
    """Return the median of *clocks_ms*, which must not be empty. For an even count, return the
    lower of the two middle values."""
    ordered = sorted(clocks_ms)
    return ordered[(len(ordered) - 1) // 2]


@dataclass(slots=True)
class _Heard:
    """How far a member's clock is ahead of this node's monotonic clock, in milliseconds."""

    ahead_ms: float
    before_ms: float
    """The value of `ahead_ms` in the previous window."""
    since_s: float
    heard_s: float


class Clocks:
    """Estimates of the members' clocks. *own* is this node's id, *seconds* its monotonic clock, and
    *read_ms* its system clock (Unix time in milliseconds)."""

    def __init__(self, own: str, seconds: Callable[[], float], read_ms: Callable[[], int]):
        self._own, self._seconds = own, seconds
        self.read_ms = read_ms
        self._heard: dict[str, _Heard] = {}

    def hear(self, node: str, clock_ms: int) -> None:
        """Note that the clock of *node* showed *clock_ms* when it sent the frame that has just
        arrived."""
        now_s = self._seconds()
        ahead_ms = clock_ms - now_s * 1000
        known = self._heard.get(node)
        if known is None or now_s - known.since_s > 2 * WINDOW_S:
            self._heard[node] = _Heard(ahead_ms, ahead_ms, now_s, now_s)
            return
        if now_s - known.since_s > WINDOW_S:
            known.before_ms, known.ahead_ms, known.since_s = known.ahead_ms, ahead_ms, now_s
        known.ahead_ms = max(known.ahead_ms, ahead_ms)
        known.heard_s = now_s

    def show(self, roles: Mapping[str, str]) -> dict[str, int]:
        """Return the estimated current time on this node and on each member in *roles* that has
        sent a frame recently."""
        now_s = self._seconds()
        shown = {
            node: int(max(heard.ahead_ms, heard.before_ms) + now_s * 1000)
            for node, heard in self._heard.items()
            if node in roles and now_s - heard.heard_s <= SILENT_S
        }
        return {**shown, self._own: self.read_ms()}

    def now_ms(self, roles: Mapping[str, str]) -> int:
        """Return the cluster time, given the members' *roles*. Falls back to this node's clock when
        no voter has sent a frame recently."""
        now_s = self._seconds()
        found = [
            int(max(heard.ahead_ms, heard.before_ms) + now_s * 1000)
            for node, heard in self._heard.items()
            if now_s - heard.heard_s <= SILENT_S and roles.get(node) == "voter"
        ]
        if not found or roles.get(self._own) == "voter":
            found.append(self.read_ms())
        return median_time(found)
