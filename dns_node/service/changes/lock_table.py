"""The leader's locks on zones, pools, settings and accounts.

Locks only avoid wasted preparation work. Every command also carries preconditions, so correctness
does not suffer if a lock expires or is lost in a leader change.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from typing import Any, Final

from twisted.internet.defer import Deferred

from dns_node.service.requests.resources import Resource

LEASE_S: Final = 1.5
"""A held or queued lock expires this long after its node last renewed it."""
HOLD_S_MAX: Final = 30.0
WAIT_S_MAX: Final = 35.0
CHECK_S: Final = 0.25


@dataclass(slots=True, eq=False)
class _Lock:
    actor: str
    resources: frozenset[Resource]
    is_shared: bool
    lease_end_s: float
    end_s: float
    granted: Deferred[bool] = field(default_factory=Deferred)


class LockTable:
    """A table of locks, each identified by a key that the caller chooses. *clock* is the reactor.

    A node holds an exclusive lock while it prepares a change. Changes that the leader decides
    itself need no lock unless their zone is in `locked`; they then wait for a shared lock, which
    has priority over exclusive ones.
    """

    def __init__(self, clock: Any):
        self._clock = clock
        self._held: dict[Hashable, _Lock] = {}
        self._waiting: dict[Hashable, _Lock] = {}
        self._timer: Any = None
        self._is_granting = False
        self.locked: frozenset[Resource] = frozenset()
        """The resources with an exclusive lock.  Other threads may read this."""

    async def acquire(
        self, key: Hashable, actor: str, resources: frozenset[Resource], *, is_shared: bool = False
    ) -> bool:
        """Return True once the lock is granted, or False if the request is released or expires
        first. An exclusive lock must be renewed, even while it is still queued."""
        self.release(key)
        now_s = self._clock.seconds()
        lease_end_s = float("inf") if is_shared else now_s + LEASE_S
        lock = _Lock(actor, resources, is_shared, lease_end_s, now_s + WAIT_S_MAX)
        self._waiting[key] = lock
        self._timer = self._timer or self._clock.callLater(CHECK_S, self._expire)
        self._grant()
        return await lock.granted

    def renew(self, keys: Iterable[Hashable]) -> None:
        """Extend the leases of those *keys* that are still known."""
        for key in keys:
            if lock := self._held.get(key) or self._waiting.get(key):
                lock.lease_end_s = self._clock.seconds() + LEASE_S

    def release(self, key: Hashable) -> None:
        """Release the held or queued lock *key*; an unknown key is ignored."""
        if lock := self._waiting.pop(key, None):
            lock.granted.callback(False)
        elif lock := self._held.pop(key, None):
            if not lock.is_shared:
                self.locked -= lock.resources
                # Other actors go first, however many requests this one has queued.
                for own in [k for k, each in self._waiting.items() if each.actor == lock.actor]:
                    self._waiting[own] = self._waiting.pop(own)
            self._grant()
        if self._timer is not None and not self._held and not self._waiting:
            self._timer.cancel()
            self._timer = None

    def _grant(self) -> None:
        """Grant every queued lock whose resources are free. A callback may release its lock
        immediately, so reentrant calls are handled by looping instead of recursing."""
        if self._is_granting:
            return
        self._is_granting = True
        try:
            while granted := self._take_free():
                for lock in granted:
                    lock.granted.callback(True)
        finally:
            self._is_granting = False

    def _take_free(self) -> list[_Lock]:
        if not self._waiting:
            return []
        busy = set[Resource]().union(*(lock.resources for lock in self._held.values()))
        granted = []
        for key, lock in sorted(self._waiting.items(), key=lambda item: not item[1].is_shared):
            if lock.resources.isdisjoint(self.locked if lock.is_shared else busy):
                self._held[key] = self._waiting.pop(key)
                lock.end_s = self._clock.seconds() + HOLD_S_MAX
                busy |= lock.resources
                if not lock.is_shared:
                    self.locked |= lock.resources
                granted.append(lock)
        return granted

    def _expire(self) -> None:
        self._timer = self._clock.callLater(CHECK_S, self._expire)
        now_s = self._clock.seconds()
        for key, lock in [*self._waiting.items(), *self._held.items()]:
            if min(lock.lease_end_s, lock.end_s) <= now_s:
                self.release(key)
