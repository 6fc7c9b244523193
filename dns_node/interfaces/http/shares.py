"""Fair sharing of limited resources: over the limit, the heaviest user's requests are aborted
first."""

from collections.abc import Iterator, Mapping
from heapq import heapify, heappop, heapreplace
from operator import itemgetter
from typing import Any, Final, Protocol

KNOWN_WEIGHT: Final = 1
UNAUTHENTICATED_WEIGHT: Final = 20
"""Usage by unauthenticated clients counts this many times as much as usage by accounts."""


def eviction_order[H](held: Mapping[H, tuple[str, int]]) -> Iterator[H]:
    """Yield the holders of a resource in eviction order.

    *held* maps each holder to (owner, usage), oldest holder first. Each step selects the owner with
    the highest remaining total usage, and yields that owner's largest holder. Ties go to the
    oldest.
    """
    owned: dict[str, list[tuple[int, H]]] = {}
    for holder, (owner, amount) in reversed(list(held.items())):
        owned.setdefault(owner, []).append((amount, holder))
    heap = []
    for number, rows in enumerate(owned.values()):
        rows.sort(key=itemgetter(0))
        heap.append((-sum(amount for amount, _ in rows), -number, rows))
    heapify(heap)
    while heap:
        least, number, rows = heap[0]
        amount, holder = rows.pop()
        if rows:
            heapreplace(heap, (least + amount, number, rows))
        else:
            heappop(heap)
        yield holder


class Holder(Protocol):
    """A request that holds part of a `SharedLimit` resource."""

    reactor: Any

    @property
    def owner(self) -> str:
        """The client that sent the request: its account or, if unauthenticated, its network."""

    @property
    def is_known(self) -> bool:
        """Whether the request has a valid token or session."""

    def cut(self) -> None:
        """Abort the request."""


class SharedLimit:
    """A resource of which all requests together may hold at most *limit*."""

    def __init__(self, limit: int):
        self.total = 0
        self._limit, self._is_short = limit, False
        self._held: dict[Holder, int] = {}

    def take(self, holder: Holder, amount: int = 1) -> None:
        """Add *amount* to the usage of *holder*. If the total then exceeds the limit, schedule
        eviction of the heaviest users."""
        self._held[holder] = self._held.get(holder, 0) + amount
        self.total += amount
        if self.total > self._limit and not self._is_short:
            self._is_short = True
            holder.reactor.callLater(0, self._evict)

    def leave(self, holder: Holder) -> None:
        """Release everything that *holder* holds."""
        self.total -= self._held.pop(holder, 0)

    def _evict(self) -> None:
        """Evict holders until usage is somewhat below the limit, because ranking them is
        expensive."""
        self._is_short = False
        if self.total <= self._limit:
            return
        held = {
            holder: (
                holder.owner,
                amount * (KNOWN_WEIGHT if holder.is_known else UNAUTHENTICATED_WEIGHT),
            )
            for holder, amount in self._held.items()
        }
        for holder in eviction_order(held):
            # A single holder over the limit harms nobody else.
            if self.total <= self._limit - self._limit // 16 or len(self._held) == 1:
                return
            self.leave(holder)
            holder.cut()
