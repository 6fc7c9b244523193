"""Cluster time: the median of the voters' clocks.

Applying an entry never depends on a clock. The node that proposes to remove an expired join token,
secret or history entry evaluates the expiry against cluster time, so one wrong clock can't make
anything expire.

Signatures and key rollovers also need to know how far that time can be trusted: whether a majority
of the clocks agrees with it, and whether it has jumped (`Clocks.read`).
"""

import math
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass

from dns_node.dns.dnssec.validity import AGREED_MS, SigningTime

WINDOW_S = 5.0
"""Window over which the largest clock offset of a peer is kept. Network delay only ever makes the
sender's clock look slow."""
DELAY_S_MIN, DELAY_S_MAX = 0.01, 120.0
"""The range of the time that is allowed for a frame's way through the network and its queues."""
SILENT_S = 15.0
"""A member's clock is ignored when no frame has arrived from that member for this long."""
JUMP_MS = AGREED_MS
"""Cluster time has jumped if it gains or loses this much against the monotonic clock at once."""
IDLE_MS_MAX = 8 * 86_400_000
"""Signatures are renewed every week. So if the last change is older than this at a start, either
the cluster was down or the clock has jumped."""
DOUBTED_S = 7 * 86_400.0
"""After a jump, the time before it may still be the right one for this long."""
HARMLESS_MS = 3 * 86_400_000
"""Signatures from a clock that is less than this behind are still renewed before they expire."""
SPAN_MS_MAX = 60 * 365 * 86_400_000
"""Longest span of clock readings that one signature covers (RFC 4034 section 3.1.5)."""


def median_time(clocks_ms: Iterable[int]) -> int:
    """Return the median of *clocks_ms*, which must not be empty. For an even count, return the
    lower of the two middle values."""
    ordered = sorted(clocks_ms)
    return ordered[(len(ordered) - 1) // 2]


def is_confirmed(
    now_ms: int, shown: Mapping[str, int], roles: Mapping[str, str], within_ms: int
) -> bool:
    """Return whether a majority of the clocks *shown*, by member, is within *within_ms* of the
    cluster time *now_ms*. Members without a vote count only beside fewer than three voters."""
    voters = [clock_ms for node, clock_ms in shown.items() if roles.get(node) == "voter"]
    counted: Collection[int] = voters if len(voters) >= 3 else shown.values()
    return 2 * sum(abs(clock_ms - now_ms) <= within_ms for clock_ms in counted) > len(counted)


@dataclass(slots=True)
class _Heard:
    """How far a member's clock is ahead of this node's monotonic clock, in milliseconds."""

    ahead_ms: float
    before_ms: float
    """The value of `ahead_ms` in the previous window."""
    since_s: float
    heard_s: float

    @property
    def best_ms(self) -> float:
        """The estimate from the frame that was quickest on its way."""
        return max(self.ahead_ms, self.before_ms)


class Clocks:
    """Estimates of the members' clocks. *own* is this node's id, *seconds* its monotonic clock, and
    *read_ms* its system clock (Unix time in milliseconds)."""

    def __init__(self, own: str, seconds: Callable[[], float], read_ms: Callable[[], int]):
        self._own, self._seconds = own, seconds
        self.read_ms = read_ms
        self._heard: dict[str, _Heard] = {}
        self._ahead_ms: float | None = None
        """How far cluster time was ahead of the monotonic clock when it was last read."""
        self._trusted_ahead_ms: float | None = None
        """The same for the last time that there was no reason to doubt."""
        self._doubted_until_s = float("-inf")
        self._jumped_ms = 0

    def start_from(self, changed_at_ms: int | None) -> None:
        """Note the time of the last change in the store that this node starts with, if any."""
        if changed_at_ms is not None and self._ahead_ms is None:
            self._trusted_ahead_ms = changed_at_ms - self._seconds() * 1000

    def hear(self, node: str, clock_ms: int, round_trip_s: float = 0.0) -> None:
        """Note that the clock of *node* showed *clock_ms* when it sent the frame that has just
        arrived. The frame may have been on its way for up to *round_trip_s*, so the clock counts as
        behind this node's only by what that does not explain."""
        now_s = self._seconds()
        if round_trip_s > DELAY_S_MIN:
            delay_ms_max = int(min(round_trip_s, DELAY_S_MAX) * 1000)
            clock_ms += max(0, min(self.read_ms() - clock_ms, delay_ms_max))
        ahead_ms = clock_ms - now_s * 1000
        known = self._heard.get(node)
        is_set_back = known is not None and known.best_ms - ahead_ms > JUMP_MS
        if known is None or is_set_back or now_s - known.since_s > 2 * WINDOW_S:
            self._heard[node] = _Heard(ahead_ms, ahead_ms, now_s, now_s)
            return
        if now_s - known.since_s > WINDOW_S:
            known.before_ms, known.ahead_ms, known.since_s = known.ahead_ms, ahead_ms, now_s
        known.ahead_ms = max(known.ahead_ms, ahead_ms)
        known.heard_s = now_s

    def show(self, roles: Mapping[str, str], silent_s: float = SILENT_S) -> dict[str, int]:
        """Return the estimated current time on this node and on each member in *roles* that has
        sent a frame in the last *silent_s*."""
        now_s = self._seconds()
        shown = {
            node: int(heard.best_ms + now_s * 1000)
            for node, heard in self._heard.items()
            if node in roles and now_s - heard.heard_s <= silent_s
        }
        return {**shown, self._own: self.read_ms()}

    def now_ms(self, roles: Mapping[str, str]) -> int:
        """Return the cluster time, given the members' *roles*. Falls back to this node's clock when
        no voter has sent a frame recently. Of two middle clocks, the earlier one counts, unless it
        shows a time that the cluster has already left behind."""
        now_s = self._seconds()
        found = [
            int(heard.best_ms + now_s * 1000)
            for node, heard in self._heard.items()
            if now_s - heard.heard_s <= SILENT_S and roles.get(node) == "voter"
        ]
        if not found or roles.get(self._own) == "voter":
            found.append(self.read_ms())
        median_ms = median_time(found)
        if len(found) % 2 == 0 and self._is_past(median_ms):
            later_ms = sorted(found)[len(found) // 2]
            return median_ms if self._is_past(later_ms) else later_ms
        return median_ms

    def _trusted_ms(self) -> int | None:
        """Return the last trusted time, plus the time that has passed since."""
        if self._trusted_ahead_ms is None:
            return None
        return int(self._trusted_ahead_ms + self._seconds() * 1000)

    def _is_past(self, clock_ms: int) -> bool:
        """Return whether *clock_ms* is a time that the cluster has already left behind."""
        trusted_ms = self._trusted_ms()
        return trusted_ms is not None and clock_ms < trusted_ms - AGREED_MS

    def read(self, roles: Mapping[str, str]) -> SigningTime:
        """Return the cluster time, and how far it can be trusted."""
        now_ms, shown = self.now_ms(roles), self.show(roles)
        voters = [node for node, role in roles.items() if role == "voter"]
        is_disputed = not is_confirmed(now_ms, shown, roles, AGREED_MS)
        if 2 * sum(node in shown for node in voters) > len(voters):
            self._follow(now_ms, is_disputed)
        else:
            # After a pause, a leader signs before it has heard the other clocks again.
            shown = self.show(roles, silent_s=math.inf)
            is_disputed = not is_confirmed(now_ms, shown, roles, AGREED_MS)
        possible = [now_ms]
        if is_disputed:
            # A member without a vote must not prolong signatures, which could then be replayed.
            possible += (ms for node, ms in shown.items() if node in voters or ms < now_ms)
        if self._is_past(now_ms):
            possible.append(self._trusted_ms() or now_ms)
        earliest_ms = min(ms for ms in possible if now_ms - ms <= SPAN_MS_MAX)
        latest_ms = max(ms for ms in possible if ms - earliest_ms <= SPAN_MS_MAX)
        return SigningTime(now_ms, earliest_ms, latest_ms, is_disputed, self._jumped_ms)

    def _follow(self, now_ms: int, is_disputed: bool) -> None:
        """Note whether cluster time has jumped to *now_ms*, and trust it if it has long been
        steady. A time that has gone far back is not trusted until the node is restarted."""
        now_s, trusted_ms = self._seconds(), self._trusted_ms()
        ahead_ms = now_ms - now_s * 1000
        if self._ahead_ms is not None:
            has_jumped = abs(ahead_ms - self._ahead_ms) > JUMP_MS
            if has_jumped and self._is_past(now_ms):  # The time before the jump is more credible.
                self._trusted_ahead_ms = max(self._ahead_ms, self._trusted_ahead_ms or ahead_ms)
        else:
            has_jumped = trusted_ms is not None and not (
                -JUMP_MS <= now_ms - trusted_ms <= IDLE_MS_MAX
            )
        self._ahead_ms = ahead_ms
        if has_jumped:
            self._jumped_ms = now_ms
            self._doubted_until_s = now_s + DOUBTED_S
        elif not is_disputed and now_s >= self._doubted_until_s:
            is_far_back = trusted_ms is not None and trusted_ms - now_ms > HARMLESS_MS
            if not is_far_back:
                self._trusted_ahead_ms = ahead_ms
