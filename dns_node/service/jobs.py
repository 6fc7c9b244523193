"""Long requests that run as background jobs. The most recent jobs are kept in memory."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from random import Random
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.system.world import Clock

JOBS_MAX: Final = 100
"""Maximum number of jobs kept; the oldest finished jobs are dropped first."""
RUNNING_MAX: Final = 10

ProgressCallback = Callable[[int, int | None], None]
"""A progress callback, called with the units of work done and the total (None if unknown)."""


def ignore_progress(done: int, total: int | None) -> None:
    """A progress callback that does nothing."""


@dataclass(slots=True)
class Job:
    """A background *request* of an *account*, with *done* units of work out of *total* (None if
    unknown). Times are Unix times; *outcome* is None while the job is running."""

    number: str
    account: str
    request: str
    began_at_ms: int
    key: bytes | None = None
    done: int = 0
    total: int | None = None
    ended_at_ms: int | None = None
    outcome: Any = None
    identity: str | None = None
    """The account's unique identity, which distinguishes it from a later account of the same
    name."""

    def note(self, done: int, total: int | None = None) -> None:
        """Update the progress."""
        self.done, self.total = done, total


class Jobs:
    """Starts long requests as background jobs on this node, and keeps the most recent ones."""

    def __init__(self, clock: Clock, rng: Random) -> None:
        self._clock, self._rng = clock, rng
        self._jobs: dict[str, Job] = {}

    def has_room(self) -> bool:
        """Return whether another job may be started."""
        return sum(job.outcome is None for job in self._jobs.values()) < RUNNING_MAX

    def start(
        self,
        account: str,
        request: str,
        run: Callable[[Job], Awaitable[Any]],
        key: bytes | None = None,
        identity: str | None = None,
    ) -> Job:
        """Start a job and return it. *run* returns the job's outcome and must not raise.

        A job that completes immediately is returned but not kept. *key* identifies the job when the
        same request is repeated.
        """
        number = self._rng.randbytes(8).hex()
        job = Job(number, account, request, self._now_ms(), key, identity=identity)
        ensureDeferred(self._run(job, run))
        if job.outcome is None:
            self._jobs[job.number] = job
            ended = [each for each in self._jobs.values() if each.outcome is not None]
            for old in ended[: max(0, len(self._jobs) - JOBS_MAX)]:
                del self._jobs[old.number]
        return job

    async def _run(self, job: Job, run: Callable[[Job], Awaitable[Any]]) -> None:
        outcome = await run(job)
        job.outcome, job.ended_at_ms = outcome, self._now_ms()

    def find(self, number: str) -> Job | None:
        """Return the job with this number."""
        return self._jobs.get(number)

    def find_by_key(self, key: bytes) -> Job | None:
        """Return the job started with the same *key*, or None."""
        return next((job for job in self._jobs.values() if job.key == key), None)

    def listed(self) -> list[Job]:
        """Return all kept jobs, newest first."""
        return list(self._jobs.values())[::-1]

    def _now_ms(self) -> int:
        return self._clock.time_ns() // 1_000_000
