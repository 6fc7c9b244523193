"""The message cache: complete replies in wire format, kept until their records expire.

The native core implements the same cache with the same behaviour:

- A reply is stored as one message without OPT, keyed by its question, the DO and CD flags, and a
  scope.
- It expires with its shortest TTL, or earlier if a shorter time was given. When it is sent, every
  TTL is reduced by the seconds that have passed. The ID, RD, CD and the question are copied from
  the query, so that names pointing to the question get its letter case. AD is only set for clients
  that set AD or DO (RFC 6840 section 5.8).
- A reply that is too long is sent without its additional section or, if that is not enough, with TC
  and no records.
- When space is needed, the oldest entry is evicted. Entries used since they were last considered
  get a second chance and move to the end of the queue, at most `SECOND_CHANCES_MAX` for each new
  entry.
- Expired entries are kept for another *stale_s*, unless space is needed. They are never sent
  directly. The native core passes the ones that it resolved itself to the resolver, which uses them
  for stale answers (RFC 8767).
- Entries occupy numbered slots, and the most recently freed slot is reused first. `sweep` continues
  where it last stopped.
"""

from typing import Final

import msgspec

from dns_node.dns.answer.query import Query
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.wire.codes import AD, CD, HEADER_SIZE_OCTETS, RD, TC
from dns_node.wire.compression import skip_name
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, OPT

ENTRY_SIZE_OCTETS: Final = 256
"""Fixed overhead of an entry, in addition to its name, its message and two octets per record."""

SECOND_CHANCES_MAX: Final = 32
"""Maximum number of recently used entries that eviction skips for one new entry. This bounds the
time of an insertion."""

_CACHED_FLAGS: Final = ~(TC | RD | CD) & 0xFFFF
_TTL_S_MAX: Final = 0x7FFF_FFFF


class Prefetch(msgspec.Struct, frozen=True):
    """The prefetch rule: an entry is refreshed once it has been used at least *uses* times and at
    most *percent* of its lifetime is left.

    The last second of the lifetime always qualifies, but entries that live for only one second are
    never refreshed.
    """

    uses: int = 1
    percent: int = 10


PREFETCH: Final = Prefetch()


class MessageKey(msgspec.Struct, frozen=True, gc=False):
    """The key of a cached reply; *qname* is in lower case.

    *scope* identifies the clients that may receive the reply. Views with the same resolver settings
    share a scope, and clients in no view have scope 0.
    """

    qname: WireName
    qtype: int
    qclass: int
    is_do: bool = False
    is_cd: bool = False
    scope: int = 0


class MessageEntry(msgspec.Struct, gc=False):
    """One cached reply.

    *ttl_offsets* are the offsets of the TTLs; *required_size_octets* is the offset of the
    additional section.  *error* is the info code (RFC 8914) to send in OPT, or None.
    """

    key: MessageKey
    message: bytes
    ttl_offsets: tuple[int, ...]
    required_size_octets: int
    error: int | None
    stored_s: float
    ttl_s: int
    slot: int = 0
    is_used: bool = False
    uses: int = 0
    was_due: bool = False
    tag: int = 0
    stamp: int = 0

    @property
    def size_octets(self) -> int:
        """The memory that the entry counts against the cache's size limit."""
        octets = len(self.key.qname) + len(self.message) + 2 * len(self.ttl_offsets)
        return ENTRY_SIZE_OCTETS + octets

    def is_over(self, now_s: float, stale_s: int = 0) -> bool:
        """Return whether the entry expired more than *stale_s* ago."""
        return now_s - self.stored_s >= self.ttl_s + stale_s

    def is_valid(self, invalidations: Invalidations) -> bool:
        """Return whether none of the data behind this reply has been withdrawn."""
        # A failure, or the reply of a policy, does not show which aliases have led to it.
        if self.error is not None or self.tag or not self.ttl_offsets:
            return invalidations.is_valid(self.stamp, Table.FAILURE, self.key.qname)
        names, alias = [self.key.qname], CNAME.to_bytes(2, "big")
        if any(self.message.startswith(alias, offset - 4) for offset in self.ttl_offsets):
            answer = parse(self.message, BULK_LIMITS).answer
            names += (record.rdata for record in answer if record.rrtype == CNAME)
        return all(invalidations.is_valid(self.stamp, Table.REPLY, name) for name in names)


class FoundMessage(msgspec.Struct, frozen=True, gc=False):
    """A cache hit, with the age of the entry. *is_due*: the entry should be prefetched now."""

    entry: MessageEntry
    age_s: int
    is_due: bool

    def compose(self, query: Query, opt: bytes, size_octets_max: int) -> bytes:
        """Return the reply to *query* with *opt* at its end, at most *size_octets_max* octets
        long.  The question and OPT always fit."""
        entry = self.entry
        message = bytearray(entry.message)
        octets_max = size_octets_max - len(opt)
        flags = (message[2] << 8 | message[3]) & _CACHED_FLAGS | query.flags & (RD | CD)
        if not query.flags & AD and not (query.edns is not None and query.edns.is_do):
            flags &= ~AD
        if len(message) > octets_max:
            message[10:12] = b"\0\0"
            del message[entry.required_size_octets :]
        if len(message) > octets_max:
            flags |= TC
            message[6:10] = bytes(4)
            del message[HEADER_SIZE_OCTETS + len(query.question) :]
        for offset in entry.ttl_offsets:
            if offset < len(message):
                ttl_s = int.from_bytes(message[offset : offset + 4], "big") - self.age_s
                message[offset : offset + 4] = max(0, ttl_s).to_bytes(4, "big")
        message[0:4] = (query.message_id << 16 | flags).to_bytes(4, "big")
        message[12 : 12 + len(query.question)] = query.question
        if opt:
            additionals = (message[10] << 8 | message[11]) + 1
            message[10:12] = additionals.to_bytes(2, "big")
        return bytes(message + opt)


class MessageCache:
    """The message cache of one worker, limited to *size_octets_max*. Expired entries are kept for
    *stale_s*. *prefetch* may be replaced at any time."""

    def __init__(
        self,
        size_octets_max: int,
        stale_s: int = 0,
        prefetch: Prefetch = PREFETCH,
        invalidations: Invalidations | None = None,
    ):
        self.size_octets_max = size_octets_max
        self.stale_s = stale_s
        self.prefetch = prefetch
        self._invalidations = invalidations or Invalidations()
        self._clear()

    def _clear(self) -> None:
        self.size_octets = 0
        self._queue: dict[MessageKey, MessageEntry] = {}
        self._slots: list[MessageEntry | None] = []
        self._free: list[int] = []
        self._next_slot = 0

    def __len__(self) -> int:
        return len(self._queue)

    def put(
        self,
        key: MessageKey,
        message: bytes,
        ttl_s: int,
        now_s: float,
        error: int | None = None,
        tag: int = 0,
        has_fixed_ttls: bool = False,
    ) -> bool:
        """Store *message*, a reply without OPT, under *key* for at most *ttl_s*.

        *tag* is the number under which its uses are counted (0: they are not). With
        *has_fixed_ttls*, its TTLs neither count down nor limit its lifetime, as suits a reply that
        this node made up.

        Return False, and store nothing, when the message answers another question, is malformed,
        has a TTL of 0, or is larger than a quarter of the cache.
        """
        if (old := self._queue.get(key)) is not None:
            self._remove(old)
        layout = _parse_layout(key, message)
        if layout is None:
            return False
        ttl_offsets, required_size_octets, ttl_s_min = layout
        if has_fixed_ttls:
            ttl_offsets, ttl_s_min = (), ttl_s
        ttl_s = min(ttl_s, ttl_s_min)
        entry = MessageEntry(key, message, ttl_offsets, required_size_octets, error, now_s, ttl_s)
        entry.tag, entry.stamp = tag, self._invalidations.stamp
        if ttl_s <= 0 or entry.size_octets > self.size_octets_max // 4:
            return False
        self._evict(entry.size_octets)
        if self._free:
            entry.slot = self._free.pop()
            self._slots[entry.slot] = entry
        else:
            entry.slot = len(self._slots)
            self._slots.append(entry)
        self._queue[key] = entry
        self.size_octets += entry.size_octets
        return True

    def find(self, key: MessageKey, now_s: float) -> FoundMessage | None:
        """Return the reply under *key*, None when there is none or it has expired."""
        entry = self._queue.get(key)
        if entry is None or not self._is_valid(entry):
            return None
        if entry.is_over(now_s):
            if entry.is_over(now_s, self.stale_s):
                self._remove(entry)
            return None
        entry.is_used = True
        entry.uses += 1
        age_s = max(0, int(now_s - entry.stored_s))
        before_end_s = max(entry.ttl_s * self.prefetch.percent // 100, entry.ttl_s > 1)
        is_near_end = before_end_s > 0 and age_s >= entry.ttl_s - before_end_s
        is_due = not entry.was_due and is_near_end and entry.uses >= self.prefetch.uses
        entry.was_due |= is_due
        return FoundMessage(entry, age_s, is_due)

    def flush_name(self, qname: WireName) -> int:
        """Remove all replies about *qname*; return their number."""
        found = [entry for entry in self._slots if entry and entry.key.qname == qname]
        for entry in found:
            self._remove(entry)
        return len(found)

    def flush_all(self) -> int:
        """Remove all replies; return their number."""
        number = len(self._queue)
        self._clear()
        return number

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove expired entries from the next *slots_max* slots; return their number."""
        removed = 0
        for _ in range(min(slots_max, len(self._slots))):
            self._next_slot = self._next_slot % len(self._slots)
            entry = self._slots[self._next_slot]
            if entry is not None and (
                entry.is_over(now_s, self.stale_s) or not self._is_valid(entry)
            ):
                self._remove(entry)
                removed += 1
            self._next_slot += 1
        return removed

    def _is_valid(self, entry: MessageEntry) -> bool:
        """Return whether *entry* is valid. If so, renew its stamp, so that it is checked once."""
        stamp = self._invalidations.stamp
        if entry.stamp != stamp and entry.is_valid(self._invalidations):
            entry.stamp = stamp
        return entry.stamp == stamp

    def _evict(self, size_octets: int) -> None:
        skips_left = SECOND_CHANCES_MAX
        while self.size_octets + size_octets > self.size_octets_max:
            oldest = next(iter(self._queue.values()))
            if oldest.is_used and skips_left:
                skips_left -= 1
                oldest.is_used = False
                self._queue[oldest.key] = self._queue.pop(oldest.key)
            else:
                self._remove(oldest)

    def _remove(self, entry: MessageEntry) -> None:
        del self._queue[entry.key]
        self._slots[entry.slot] = None
        self._free.append(entry.slot)
        self.size_octets -= entry.size_octets


def _parse_layout(key: MessageKey, message: bytes) -> tuple[tuple[int, ...], int, int] | None:
    """Return the offsets of the TTLs, the offset of the additional section and the shortest TTL of
    *message*. Return None unless it is a well-formed reply, without OPT, to the question of
    *key*."""
    name_end = HEADER_SIZE_OCTETS + len(key.qname)
    offset = name_end + 4
    is_reply = offset <= len(message) <= 65535 and message[4:6] == b"\0\1" and message[2] & 0x80
    if not is_reply or message[HEADER_SIZE_OCTETS:name_end].lower() != key.qname:
        return None
    if message[name_end:offset] != key.qtype.to_bytes(2, "big") + key.qclass.to_bytes(2, "big"):
        return None
    answers, authorities, additionals = (message[at] << 8 | message[at + 1] for at in (6, 8, 10))
    offsets: list[int] = []
    ttl_s_min, required_size_octets = _TTL_S_MAX, offset
    try:
        for number in range(answers + authorities + additionals):
            if number == answers + authorities:
                required_size_octets = offset
            offset = skip_name(message, offset)
            rrtype = message[offset] << 8 | message[offset + 1]
            end = offset + 10 + (message[offset + 8] << 8 | message[offset + 9])
            if rrtype == OPT or end > len(message):
                return None
            offsets.append(offset + 4)
            # A TTL with the highest bit set counts as 0 (RFC 2181 section 8).
            ttl_s = int.from_bytes(message[offset + 4 : offset + 8], "big")
            ttl_s_min = min(ttl_s_min, ttl_s if ttl_s <= _TTL_S_MAX else 0)
            offset = end
    except IndexError:
        return None
    if offset != len(message):
        return None
    if not additionals:
        required_size_octets = offset
    return tuple(offsets), required_size_octets, ttl_s_min
