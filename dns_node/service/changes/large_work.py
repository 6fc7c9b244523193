"""Runs slow jobs in threads, so that they don't block the reactor; one job per user at a time."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any, Final

from twisted.internet.defer import DeferredLock, DeferredSemaphore

from dns_node.diagnostics.errors import StoreError
from dns_node.system.threads import run_in_pool

WAITING_MAX: Final = 20
"""Maximum number of queued jobs per actor."""
THREADS_MAX: Final = 4
"""Number of actors served concurrently, so that one actor's long job does not block the others."""


class FairSemaphore:
    """A fair semaphore: up to *at_once* actors run concurrently, each one job at a time. An actor
    with many jobs therefore delays the others by at most one job."""

    def __init__(self, at_once: int):
        self._slots = DeferredSemaphore(at_once)
        self._locks: dict[str, DeferredLock] = {}

    @asynccontextmanager
    async def take(self, actor: str) -> AsyncIterator[None]:
        """Acquire a slot for *actor* and hold it for the duration of the context. Raises StoreError
        if the actor has too many jobs queued."""
        turn = self._locks.setdefault(actor, DeferredLock())
        if len(turn.waiting) >= WAITING_MAX:
            raise StoreError(
                "TOO BUSY: you have too many large changes queued. The change was not made; try "
                "again when one of them has finished."
            )
        await turn.acquire()
        try:
            await self._slots.acquire()
            try:
                yield
            finally:
                self._slots.release()
        finally:
            turn.release()
            if not turn.locked:
                self._locks.pop(actor, None)


class LargeWork:
    """Runs long jobs in threads, sharing them fairly among actors."""

    def __init__(self, reactor: Any):
        self._reactor = reactor
        self._locks = FairSemaphore(THREADS_MAX)

    async def run[T](self, actor: str, work: Callable[[], T]) -> T:
        """Run *work* in a thread and return its result or raise its exception. Raises StoreError if
        *actor* has too many jobs queued."""
        async with self._locks.take(actor):
            return await run_in_pool(self._reactor, work)
