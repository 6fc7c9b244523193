"""Removes obsolete records from the shared store, and returns their memory to the kernel.

A few long-lived records would keep many pages in use, so the remaining records are moved together,
towards the head. They keep their order and the head stays where it is, so no record is overwritten
sooner than without a sweep.

A record is copied to unused room before its slot changes, so the sweeping worker may die at any
point. The other workers go on meanwhile. If one of them uses a record at the instant of its move
or removal, a read may miss or a write may be lost, as when two writers collide.
"""

import mmap
from array import array
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import chain, islice
from typing import Final

from dns_node.resolver.cache.shared_memory import SharedMemory
from dns_node.resolver.cache.shared_store import Record

# These limits keep each step to about a millisecond.
_STEP_SLOTS: Final = 16_384
_STEP_RECORDS: Final = 64
_SEGMENT_WORDS: Final = 1024
_STEP_FREED_WORDS: Final = 1 << 18

_PAGE_WORDS: Final = mmap.PAGESIZE // 8
_DENSE_SHARE: Final = 0.75
"""Records are not moved while they fill this share of the room between the oldest and the head."""
_MARGIN_SHARE: Final = 64
"""One part in this many of the ring is never freed, because the head is about to reach it."""


class Sweep:
    """One pass over the records that *memory* has now. Only one may run at a time."""

    def __init__(self, memory: SharedMemory, is_obsolete: Callable[[Record], bool]):
        self._memory = memory
        self._ring = memory.ring
        self._is_obsolete = is_obsolete
        self._head = self._ring.head
        self._segments: defaultdict[int, array[int]] = defaultdict(lambda: array("L"))
        """The slots of the remaining records, by the segment of the ring in which they begin."""
        self._kept_words = 0
        self.kept = 0
        """The number of remaining records."""

    def obsolete_share(self, sample: int) -> float:
        """Estimate the share of obsolete records. Each number *sample* looks at other slots."""
        ring = self._ring
        start = sample * _STEP_SLOTS % ring.slots
        slots = islice(ring.used_slots(start, start + _STEP_SLOTS), _STEP_RECORDS)
        records = [ring.record(place) for slot in slots if (place := ring.place(slot))]
        return sum(self._is_obsolete(each) for each in records if each) / max(len(records), 1)

    def steps(self) -> Iterator[None]:
        """Sweep the store, and yield after each step. Stop if a worker has emptied the store."""
        for _ in chain(self._remove_obsolete(), self._compact()):
            yield
            if self._ring.head < self._head:
                return

    def _remove_obsolete(self) -> Iterator[None]:
        for start in range(0, self._ring.slots, _STEP_SLOTS):
            for count, slot in enumerate(self._ring.used_slots(start, start + _STEP_SLOTS), 1):
                self._check(slot)
                if count % _STEP_RECORDS == 0:
                    yield
            yield

    def _check(self, slot: int) -> None:
        place = self._ring.place(slot)
        if place is None or place.position >= self._head:
            return
        record = self._ring.record(place)
        if record is not None and self._is_obsolete(record) and self._ring.remove(place):
            return
        self._segments[place.position // _SEGMENT_WORDS].append(slot)
        self._kept_words += place.words
        self.kept += 1

    def _compact(self) -> Iterator[None]:
        """Close or free the gaps between the remaining records, from the newest to the oldest."""
        ring, tail = self._ring, self._head
        span_words = self._head - min(self._segments, default=0) * _SEGMENT_WORDS
        is_sparse = self._kept_words < span_words * _DENSE_SHARE
        for segment in sorted(self._segments, reverse=True):
            places = filter(None, map(ring.place, self._segments.pop(segment)))
            for place in sorted(places, reverse=True):
                if not segment * _SEGMENT_WORDS <= place.position < tail:
                    continue  # The slot has a new record by now.
                end, target = place.position + place.words, tail - place.words
                if is_sparse and target >= end and ring.move(place, target):
                    tail = target
                else:
                    yield from self._free(end, tail)
                    tail = place.position
            yield
        ring.set_tail(tail)
        yield from self._free(0, tail)

    def _free(self, start: int, end: int) -> Iterator[None]:
        """Free the pages between two positions, unless the head has come round to them."""
        ring = self._ring
        while end - start >= _PAGE_WORDS:
            start = max(start, ring.head - ring.ring_words + ring.ring_words // _MARGIN_SHARE)
            # The steps overlap, or the page between two of them would remain.
            self._memory.free(start, min(end - start, _STEP_FREED_WORDS + _PAGE_WORDS))
            start += _STEP_FREED_WORDS
            yield
