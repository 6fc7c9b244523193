"""Client for the leader's change service: submits small changes, and takes locks for the rest."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from random import Random
from typing import Any, Final

from twisted.internet.defer import TimeoutError as DeferredTimeoutError
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.diagnostics.errors import StoreError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.changes.batches import Batches
from dns_node.service.changes.leader_messages import LockRequest
from dns_node.service.changes.lock_table import LEASE_S, WAIT_S_MAX
from dns_node.service.requests.resources import Resource

RENEW_S: Final = LEASE_S / 4
KEY_OCTETS: Final = 8


class LeaderClient:
    """RPC client that sends changes and lock requests to the leader through *access*. *timeout_s()*
    returns how long to wait for a leader."""

    def __init__(
        self, access: LeaderAccess, timeout_s: Callable[[], float], reactor: Any, rng: Random
    ):
        self._access, self._timeout_s = access, timeout_s
        self._reactor, self._rng = reactor, rng
        self._keys: set[bytes] = set()
        self._timer: Any = None
        self.batches = Batches(access, timeout_s, reactor)

    async def catch_up(self) -> None:
        """Wait until this node's store has every change that was acknowledged before this call.
        Raises NotServedError if no leader confirms that."""
        await self._access.reads.catch_up(self._timeout_s())

    async def is_current(self) -> bool:
        """Catch up before a read, and return whether that has succeeded. A read can be answered
        from a store that is behind, so its timeouts don't stretch while data is arriving."""
        try:
            await ensureDeferred(self.catch_up()).addTimeout(2 * self._timeout_s(), self._reactor)
        except StoreError, DeferredTimeoutError:
            return False
        return True

    @asynccontextmanager
    async def lock(self, actor: str, resources: frozenset[Resource]) -> AsyncIterator[None]:
        """Lock *resources* against other changes for the duration of the context, and catch up with
        the leader before entering it. Raises StoreError if no leader responds or the lock is not
        granted in time."""
        if not resources:
            await self.catch_up()
            yield
            return
        key = self._rng.randbytes(KEY_OCTETS)
        if not self._keys:
            self._timer = self._reactor.callLater(RENEW_S, self._renew)
        self._keys.add(key)
        try:
            await self._acquire(LockRequest(key, actor, resources))
            yield
        finally:
            self._keys.remove(key)
            if not self._keys:
                self._timer.cancel()
            self._access.calls.notify(messages.UNLOCK, messages.encode([key]))

    async def _acquire(self, request: LockRequest) -> None:
        end_s = self._reactor.seconds() + WAIT_S_MAX
        while not await self._ask(request):  # A lease can expire if either node is slow.
            if self._reactor.seconds() >= end_s:
                raise StoreError(*messages.LOCKED.reasons)

    async def _ask(self, request: LockRequest) -> bool:
        result = await self._access.calls.call(
            messages.LOCK, messages.encode(request), self._timeout_s(), wait_s=WAIT_S_MAX
        )
        return messages.parse_flag(result)

    def _renew(self) -> None:
        self._timer = self._reactor.callLater(RENEW_S, self._renew)
        self._access.calls.notify(messages.RENEW, messages.encode(list(self._keys)))
