"""A worker's table of finished replies, from our zones and from the resolver.

An entry lacks what differs between the queries that share it: the ID, the spelling of the name, and
all that an `Envelope` adds. Nothing searches the table when a zone changes. Instead, each change
has a number, and an entry is compared with the changes since its own *stamp* when it is next used.

Entries that have never been used again are evicted first, as long as they are a quarter of the
table. So a flood of new names displaces only itself.
"""

import struct
from collections import Counter, deque
from collections.abc import Callable, Collection
from math import inf
from typing import Final

import msgspec

from dns_node.dns.answer.decisions import Shape
from dns_node.dns.answer.round_robin import Addresses
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

SIZE_OCTETS: Final = 8 << 20
"""The size of a table until the settings of the resolver give it another."""

ENTRY_OCTETS: Final = 256
"""The memory of an entry, besides its key and its records."""

CHANGED_NAMES_MAX: Final = 4096
"""Maximum number of changed names that are remembered. After that, all entries are in doubt."""

SECOND_CHANCES_MAX: Final = 64
"""Maximum number of used entries that eviction passes over for one new entry."""

SIGHTINGS: Final = 1 << 12
"""Maximum number of questions that are remembered without an entry, for each of two reasons."""

KEY_PREFIX: Final = struct.Struct("!iH??")
"""A key is the scope, the type, DO and CD in this format, and then the name in lower case."""


class Entry(msgspec.Struct, gc=False):
    """A finished reply; *records* are as in `Body`, and *addresses* are to be rotated.

    The entry is what a search of the zones gave, or led to, for the clients of *audience*, at the
    change *stamp*. *subject* and *sources* are as in `Sections`; they are empty if they are just
    the question's name. From the Unix time *until_s* on, the resolver must renew the entry.
    """

    shape: Shape
    records: bytes
    addresses: Addresses | None
    audience: int | None = None
    stamp: int = -1
    subject: WireName = b""
    sources: tuple[WireName, ...] = ()
    until_s: float = inf
    uses: int = 0


class ReplyTable:
    """The *entries* by key. They take about *size_octets_max* at most, which may be changed."""

    def __init__(self) -> None:
        self.entries: dict[bytes, Entry] = {}
        self.size_octets_max = SIZE_OCTETS
        self.size_octets = self.resolved_octets = self.resolved = 0
        self.uses: Counter[int] = Counter()
        """How often the resolver's replies were sent, by tag."""
        self.stamp = 0
        """The number of the last change."""
        self._doubted_before = 0
        self._changed: dict[WireName, int] = {}
        self._new: deque[bytes] = deque()
        self._used: deque[bytes] = deque()
        self._sightings: set[int] = set()
        self._expected: dict[bytes, tuple[int, int]] = {}

    def note_change(self, names: Collection[WireName] | None = None) -> None:
        """Put the entries in doubt that depend on *names*, or else all entries."""
        self.stamp += 1
        if names is None or len(self._changed) + len(names) > CHANGED_NAMES_MAX:
            self._doubted_before, self._changed = self.stamp, {}
        else:
            self._changed.update(dict.fromkeys((ROOT, *names), self.stamp))

    def is_current(self, entry: Entry, qname: WireName) -> bool:
        """Return whether no change affects the *entry* about *qname*. If so, renew its stamp."""
        if (stamp := entry.stamp) < self._doubted_before:
            return False
        for name in entry.sources or (qname,):
            if self._changed.get(name, 0) > stamp:
                return False
        entry.stamp = self.stamp
        return True

    def was_seen(self, key: bytes) -> bool:
        """Return whether this method was recently called with *key*."""
        if (number := hash(key)) in self._sightings:
            return True
        if len(self._sightings) == SIGHTINGS:
            self._sightings.clear()
        self._sightings.add(number)
        return False

    def expect(self, key: bytes, audience: int) -> None:
        """Note that the zones leave the question with *key* to the resolver, for *audience*."""
        if len(self._expected) == SIGHTINGS:
            self._expected.clear()
        self._expected[key] = audience, self.stamp

    def put_resolved(self, key: bytes, entry: Entry) -> None:
        """Store an *entry* of the resolver. Unless it was expected, it is in doubt."""
        entry.audience, entry.stamp = self._expected.pop(key, (None, -1))
        self.put(key, entry)

    def put(self, key: bytes, entry: Entry) -> None:
        """Store *entry*. It takes the place of any other under *key*."""
        if (old := self.entries.get(key)) is None:
            self._new.append(key)
        else:
            self._count(key, old, -1)
        self.entries[key] = entry
        self._count(key, entry, 1)
        if self.size_octets > self.size_octets_max:
            self._evict()

    def sweep(self, is_useless: Callable[[bytes, Entry], bool], entries_max: int) -> int:
        """Remove the useless ones among the next *entries_max* entries; return their number."""
        before = len(self.entries)
        for queue in self._new, self._used:
            for _ in range(min(len(queue), -(-entries_max * len(queue) // (before or 1)))):
                key = queue.popleft()
                if is_useless(key, self.entries[key]):
                    self._count(key, self.entries.pop(key), -1)
                else:
                    queue.append(key)
        return before - len(self.entries)

    def clear(self) -> None:
        """Remove all entries."""
        for each in self.entries, self._new, self._used:
            each.clear()
        self.size_octets = self.resolved_octets = self.resolved = 0

    def _evict(self) -> None:
        chances = SECOND_CHANCES_MAX
        while self.size_octets > self.size_octets_max:
            queue = self._new if 4 * len(self._new) > len(self.entries) else self._used
            if not chances and queue is self._new:
                return  # The next calls go on. They shorten this queue faster than it grows.
            entry = self.entries[key := queue.popleft()]
            if entry.uses and chances:
                entry.uses, chances = 0, chances - 1
                self._used.append(key)
            else:
                self._count(key, self.entries.pop(key), -1)

    def _count(self, key: bytes, entry: Entry, sign: int) -> None:
        size_octets = sign * (ENTRY_OCTETS + len(key) + len(entry.records))
        self.size_octets += size_octets
        if entry.shape.is_resolved:
            self.resolved += sign
            self.resolved_octets += size_octets
