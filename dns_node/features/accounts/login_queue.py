"""A fair queue for password checks, which are slow and run one at a time."""

from collections import OrderedDict, deque
from typing import Final

from twisted.internet.defer import Deferred

PLACES: Final = 20
"""Maximum number of waiting logins in each of the two queues (known networks, and all others)."""


class _FairQueue:
    """A queue of waiting logins, served round-robin by client."""

    def __init__(self) -> None:
        self._waiting: OrderedDict[str, deque[Deferred[bool]]] = OrderedDict()

    def join(self, client: str) -> Deferred[bool]:
        """Enqueue *client*.  The Deferred fires with True when the login may proceed, or with False
        if it is evicted from a full queue."""
        waiter: Deferred[bool] = Deferred()
        self._waiting.setdefault(client, deque()).append(waiter)
        if sum(map(len, self._waiting.values())) > PLACES:
            # Evict from the client with the most waiting logins; on a tie, from the newest client,
            # so that earlier ones make progress.
            most = max(reversed(self._waiting), key=lambda each: len(self._waiting[each]))
            self._take(most, is_newest=True).callback(False)
        return waiter

    def wake_next(self) -> bool:
        """Wake the next waiting login; return False if the queue is empty."""
        if not self._waiting:
            return False
        client = next(iter(self._waiting))
        self._waiting.move_to_end(client)
        self._take(client).callback(True)
        return True

    def _take(self, client: str, *, is_newest: bool = False) -> Deferred[bool]:
        waiting = self._waiting[client]
        waiter = waiting.pop() if is_newest else waiting.popleft()
        if not waiting:
            del self._waiting[client]
        return waiter


class LoginQueue:
    """A lock that admits one login check at a time."""

    def __init__(self) -> None:
        self._known, self._others = _FairQueue(), _FairQueue()
        self._is_busy = False

    async def enter(self, client: str, *, is_known: bool) -> bool:
        """Wait for the lock and return True; the caller must then call `leave`.  Return False if
        the queue is full.  Logins from a network known for the account (*is_known*) have
        priority."""
        if not self._is_busy:
            self._is_busy = True
            return True
        return await (self._known if is_known else self._others).join(client)

    def leave(self) -> None:
        """Release the lock to the next waiting login."""
        self._is_busy = self._known.wake_next() or self._others.wake_next()
