"""Limits the concurrency of expensive requests, which may also hold a store snapshot for long."""

from collections.abc import Awaitable, Callable
from typing import Any, Final
from weakref import WeakValueDictionary

from twisted.internet.defer import DeferredSemaphore

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError

AT_ONCE: Final = 4
WAITING_MAX: Final = 40


class RequestLimiter:
    """Runs up to `AT_ONCE` expensive requests per account concurrently, and queues the rest."""

    def __init__(self) -> None:
        self._semaphores: WeakValueDictionary[str, DeferredSemaphore] = WeakValueDictionary()
        """An account has an entry only while one of its requests runs or waits."""

    async def run(self, account: str, search: Callable[[], Awaitable[Any]]) -> Any:
        """Run *search* once a slot is free. Raises ActionError if *account* has too many queued."""
        semaphore = self._semaphores.setdefault(account, DeferredSemaphore(AT_ONCE))
        if len(semaphore.waiting) >= WAITING_MAX:
            what = "This account has too many expensive requests queued."
            raise ActionError.of(
                Code.RATE_LIMITED, what, "Try again when one of them has finished."
            )
        await semaphore.acquire()
        try:
            return await search()
        finally:
            semaphore.release()
