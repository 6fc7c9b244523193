"""Paces checks that ask other servers about every zone, so that a round takes at most a day."""

from collections import deque
from collections.abc import Awaitable, Callable
from math import inf
from typing import Final

from twisted.internet.defer import ensureDeferred

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.node import NodeApi
from dns_node.store.reader import LmdbReader
from dns_node.system.due_times import DueTimes
from dns_node.wire.rrset import WireName

DAY_S: Final = 86_400.0
LATE_S: Final = 3600.0
"""The delay at which a round counts as late."""
STARTS_MAX: Final = 200
"""Maximum number of checks that one `advance` starts, because some finish without waiting."""


class ZoneRounds:
    """Runs *check* for the zones of a round, up to *running_max* at once. Its flag says whether
    the check is one of the `repeats`. *seconds* is a monotonic clock."""

    def __init__(
        self,
        seconds: Callable[[], float],
        check: Callable[[WireName, bool], Awaitable[None]],
        running_max: int,
    ):
        self._seconds, self._check, self._running_max = seconds, check, running_max
        self.waiting: deque[WireName] = deque()
        """The zones that the round has yet to check."""
        self.repeats = DueTimes[WireName]()
        """The zones that are checked again, apart from the rounds."""
        self.began_s = -inf
        self._next_s = self._pause_s = 0.0
        self._running = self._extra = self._repeats_left = self._starts_left = 0
        self._error: Exception | None = None

    def describe_delay(self, what: str) -> str:
        """Return an alarm text about *what* if the round will take more than a day, or ''."""
        if not self.waiting or self._seconds() - self._next_s <= LATE_S:
            return ""
        return (
            f"{what} can't keep up: it is more than an hour late, and {len(self.waiting):,} zones "
            "are left. Find out which name servers are slow, or whether this node is overloaded."
        )

    def stop(self) -> None:
        """Forget the round and the repeats. Checks that have begun go on."""
        self.waiting, self.repeats, self.began_s = deque(), DueTimes(), -inf

    async def begin(
        self, api: NodeApi, is_wanted: Callable[[LmdbReader, WireName, ZoneHeader], object]
    ) -> None:
        """Begin a round. Its first zone depends on the time of day, so that a new leader goes on
        where the last one should have been, and frequent elections starve no zone."""

        def list_zones(snapshot: LmdbReader) -> deque[WireName]:
            return deque(a for a, header in snapshot.zones() if is_wanted(snapshot, a, header))

        self.waiting = await api.store.plan("listing zones", list_zones)
        self._pause_s = DAY_S / max(1, len(self.waiting))
        self.waiting.rotate(-int(api.store.now_ms() / 1000 % DAY_S / self._pause_s))
        self.began_s = self._next_s = self._seconds()

    def advance(self, count: int) -> None:
        """Start up to *count* of the repeats that are due, and *count* checks of the round, or more
        if the round needs that. Raises the exception of an earlier check that has failed."""
        self._extra = self._repeats_left = count
        self._starts_left = STARTS_MAX
        for _ in range(self._running_max - self._running):
            ensureDeferred(self._work())
        error, self._error = self._error, None
        if error:
            raise error

    def _take(self) -> tuple[WireName, bool] | None:
        now_s = self._seconds()
        if self._repeats_left and (due := self.repeats.take(now_s, 1)):
            self._repeats_left -= 1
            return due[0], True
        if not (self.waiting and self._starts_left and (self._extra > 0 or self._next_s <= now_s)):
            return None
        self._extra, self._starts_left = self._extra - 1, self._starts_left - 1
        self._next_s += self._pause_s
        return self.waiting.popleft(), False

    async def _work(self) -> None:
        self._running += 1
        try:
            while taken := self._take():
                await self._check(*taken)
        except Exception as error:
            self._error = error
        finally:
            self._running -= 1
