"""Tells a background task which of its many items are due, without looking at the others."""

import heapq
from collections.abc import Hashable, Iterator
from itertools import count
from math import inf


class DueTimes[Item: Hashable]:
    """One due time for each item, on any clock. Items with the same time keep their order."""

    def __init__(self) -> None:
        self._entries: dict[Item, tuple[float, int, Item]] = {}
        self._heap: list[tuple[float, int, Item]] = []
        """The entries, and former ones that have not been dropped yet."""
        self._numbers = count()

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[Item]:
        return iter(self._entries)

    def __contains__(self, item: Item) -> bool:
        return item in self._entries

    def due_s(self, item: Item) -> float:
        """Return when *item* is due; infinity if it is not scheduled."""
        return self._entries[item][0] if item in self._entries else inf

    def schedule(self, item: Item, due_s: float) -> None:
        """Make *item* due at *due_s*, instead of its former time. Infinity removes it."""
        if due_s == inf:
            self._entries.pop(item, None)
        elif due_s != self.due_s(item):
            self._entries[item] = entry = due_s, next(self._numbers), item
            heapq.heappush(self._heap, entry)
        if len(self._heap) > 2 * len(self._entries) + 64:
            self._heap = list(self._entries.values())
            heapq.heapify(self._heap)

    def discard(self, item: Item) -> None:
        """Remove *item*, if it is scheduled."""
        self.schedule(item, inf)

    @property
    def next_s(self) -> float:
        """The earliest due time; infinity if nothing is scheduled."""
        while self._heap and self._entries.get(self._heap[0][2]) is not self._heap[0]:
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else inf

    def take(self, now_s: float, count_max: int) -> list[Item]:
        """Remove and return up to *count_max* items that are due at *now_s*, the earliest first."""
        found: list[Item] = []
        while len(found) < count_max and self._entries and self.next_s <= now_s:
            found.append(heapq.heappop(self._heap)[2])
            del self._entries[found[-1]]
        return found
