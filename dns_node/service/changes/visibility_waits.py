"""Waits until other members serve a revision."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.replication.replica import Replica
from dns_node.service.reports.answer import Visibility

ServingWait = Callable[[int, list[str], float], Awaitable[list[str]]]
"""Takes a revision, the members that have stored it, and a timeout in seconds. Returns the members
on which the revision has not taken effect by then."""


@dataclass(slots=True)
class _EntryWait:
    """A wait, until *end_s* at most, for members to store one log entry."""

    end_s: float
    result: Visibility | Failure | None = None
    waiters: list[Deferred[None]] = field(default_factory=list)

    def finish(self, result: Visibility | Failure) -> None:
        """Let the waiters continue with *result*."""
        self.result = result
        for each in self.waiters:
            each.callback(None)


class VisibilityWaits:
    """Waits for the members of *replica*, for at most *timeout_s()* on the clock *seconds*.
    *is_mute(node)* returns whether a member is known not to serve DNS."""

    def __init__(
        self,
        replica: Replica,
        is_mute: Callable[[str], bool],
        timeout_s: Callable[[], float],
        seconds: Callable[[], float],
    ):
        self._replica, self._is_mute = replica, is_mute
        self._timeout_s, self._seconds = timeout_s, seconds
        self.serving_waits: list[ServingWait] = []
        self._begun: dict[tuple[int, str], _EntryWait] = {}
        """The waits of this reactor iteration, by log entry and mode. A batch shares one."""

    async def wait(self, revision: int, mode: str) -> Visibility:
        """Wait for ``all`` members or a ``quorum``, and return which members serve *revision*."""
        key = self._replica.progress.find_entry(revision), mode
        if (shared := self._begun.get(key)) is None:
            shared = self._begun[key] = _EntryWait(self._seconds() + self._timeout_s())
            self._replica.access.calls.call_soon(self._begun.clear)
            ensureDeferred(self._wait_until_stored(revision, mode)).addBoth(shared.finish)
        while (found := shared.result) is None:
            shared.waiters.append(Deferred())
            await shared.waiters[-1]
        if isinstance(found, Failure):
            found.raiseException()
        for wait in self.serving_waits:
            if behind := await wait(revision, list(found.on), shared.end_s - self._seconds()):
                on = tuple(node for node in found.on if node not in behind)
                found = Visibility(on, tuple(sorted((*found.not_on, *behind))), found.unreachable)
        return found

    async def _wait_until_stored(self, revision: int, mode: str) -> Visibility:
        stored, late, silent = await self._replica.wait_visible(revision, mode, self._timeout_s())
        mute = [node for node in stored if self._is_mute(node)]
        served = tuple(node for node in stored if node not in mute)
        return Visibility(served, late, tuple(sorted((*silent, *mute))))
