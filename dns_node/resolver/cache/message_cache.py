"""The message cache: the resolver's complete replies, kept until their records expire.

The native core has such a cache of its own. In Python, the replies are entries of the worker's
`ReplyTable`. In both:

- A reply is keyed by its question, the DO and CD flags, and a scope.
- It expires with its shortest TTL, or earlier if a shorter time was given. When it is sent, every
  TTL is reduced by the seconds that have passed.
"""

import struct
from math import inf
from typing import Final, Protocol

import msgspec

from dns_node.dns.answer.decisions import shape_of
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.round_robin import find_addresses
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.transports.reply_table import KEY_PREFIX, Entry, ReplyTable
from dns_node.wire.codes import AA, AD, CD, HEADER_SIZE_OCTETS, IN, RD
from dns_node.wire.compression import NameReader, skip_name
from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.names import NAME_OCTETS_MAX
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME

_HEADER: Final = struct.Struct("!2xH2x3H")
_TTL_AND_LENGTH: Final = struct.Struct("!IH")
_TTL: Final = struct.Struct("!I")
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


def message_key(query: Query, scope: int) -> MessageKey:
    """Return the key of the reply to *query* for the clients of *scope*."""
    is_do = query.edns is not None and query.edns.is_do
    return MessageKey(query.qname, query.qtype, query.qclass, is_do, bool(query.flags & CD), scope)


def query_of(key: MessageKey) -> Query:
    """Return a query whose reply the cache would hold under *key*."""
    question = key.qname + key.qtype.to_bytes(2, "big") + key.qclass.to_bytes(2, "big")
    edns = Edns(UDP_SIZE_OCTETS, 0, True, {}) if key.is_do else None
    flags = RD | (CD if key.is_cd else 0)
    return Query(0, flags, 0, question, key.qname, key.qtype, key.qclass, edns, 0)


class Messages(Protocol):
    """The interface of the message cache."""

    prefetch: Prefetch

    def __len__(self) -> int:
        """Return the number of cached replies."""
        ...

    @property
    def size_octets(self) -> int:
        """The size of all replies together."""
        ...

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
        """Store *message*, a well-formed reply without OPT, under *key* for at most *ttl_s*.

        *error* is the code of its extended error, and *tag* the number under which its uses are
        counted (0: they are not). With *has_fixed_ttls*, its TTLs neither count down nor limit its
        lifetime, as suits a reply that this node made up.

        Return False, and store nothing, if the message has a TTL of 0, or is larger than a quarter
        of the cache.
        """
        ...

    def flush_name(self, qname: WireName) -> int:
        """Forget all replies about *qname*; return how many there were."""
        ...

    def flush_all(self) -> int:
        """Remove all replies; return their number."""
        ...

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove the expired ones among the next *slots_max* replies; return their number."""
        ...

    def take_uses(self) -> list[int]:
        """Return how often cached replies were sent since the last call, indexed by their tag."""
        ...

    def take_due(self) -> list[MessageKey]:
        """Return the keys of the replies that became due for prefetch since the last call."""
        ...


class _Resolved(Entry, gc=False):
    """A reply that was stored at *stored_s* for *ttl_s*, in the *generation* that is its stamp in
    `Invalidations`. The TTLs at *ttl_offsets* of its records have been reduced by *age_s*."""

    ttl_offsets: tuple[int, ...] = ()
    stored_s: float = 0.0
    ttl_s: int = 0
    generation: int = 0
    age_s: int = 0
    was_due: bool = False


class TableMessages:
    """The resolver's entries in *table*; implements `Messages`. After a change of *invalidations*,
    the table must be put in doubt."""

    def __init__(self, table: ReplyTable, invalidations: Invalidations):
        self._table, self._invalidations = table, invalidations
        self._due: list[MessageKey] = []
        self.prefetch = PREFETCH

    def __len__(self) -> int:
        return self._table.resolved

    @property
    def size_octets(self) -> int:
        """The size of all replies together."""
        return self._table.resolved_octets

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
        """Store a reply; see `Messages.put`."""
        flags, answers, authorities, additionals = _HEADER.unpack_from(message)
        start = HEADER_SIZE_OCTETS + len(key.qname)
        offset, ttl_offsets = start + 4, []
        for _ in range(0 if has_fixed_ttls else answers + authorities + additionals):
            offset = skip_name(message, offset) + 4
            record_ttl_s, size_octets = _TTL_AND_LENGTH.unpack_from(message, offset)
            # A TTL with the highest bit set counts as 0 (RFC 2181 section 8).
            ttl_s = min(ttl_s, record_ttl_s if record_ttl_s <= _TTL_S_MAX else 0)
            ttl_offsets.append(offset - start)
            offset += _TTL_AND_LENGTH.size + size_octets
        if ttl_s <= 0 or len(message) > self._table.size_octets_max // 4:
            return False
        counts = answers, authorities, additionals
        entry = _Resolved(
            shape_of(flags & (AA | AD | 15), *counts, error, is_resolved=True, tag=tag),
            message[start:],
            find_addresses(message, start + 4, answers) if answers > 1 else None,
            until_s=-inf,
            ttl_offsets=tuple(ttl_offsets),
            stored_s=now_s,
            ttl_s=ttl_s,
            generation=self._invalidations.stamp,
        )
        self._table.put_resolved(
            KEY_PREFIX.pack(key.scope, key.qtype, key.is_do, key.is_cd) + key.qname, entry
        )
        return True

    def renew(self, key: bytes, entry: Entry, now_s: float) -> bool:
        """Count down the TTLs of *entry*, which is about to be used, and note if it is due for
        prefetch. Return False if it has expired or was withdrawn."""
        assert isinstance(entry, _Resolved)
        if self._has_ended(key, entry, now_s):
            entry.until_s = -inf
            return False
        if (age_s := int(now_s - entry.stored_s)) > entry.age_s:
            records, passed_s = bytearray(entry.records), age_s - entry.age_s
            for offset in entry.ttl_offsets:
                _TTL.pack_into(records, offset, _TTL.unpack_from(records, offset)[0] - passed_s)
            entry.records, entry.age_s = bytes(records), age_s
        entry.until_s = entry.stored_s + entry.age_s + 1
        before_end_s = entry.ttl_s * self.prefetch.percent // 100 or entry.ttl_s > 1
        if age_s >= entry.ttl_s - before_end_s and not entry.was_due:
            entry.was_due = entry.uses + 1 >= self.prefetch.uses
            if entry.was_due:
                scope, qtype, is_do, is_cd = KEY_PREFIX.unpack_from(key)
                self._due.append(MessageKey(key[KEY_PREFIX.size :], qtype, IN, is_do, is_cd, scope))
            else:
                entry.until_s = -inf  # The next use may make it due.
        return True

    def flush_name(self, qname: WireName) -> int:
        """Remove all replies about *qname*; return their number."""
        return self._table.sweep(
            lambda key, entry: entry.shape.is_resolved and key[KEY_PREFIX.size :] == qname,
            len(self._table.entries),
        )

    def flush_all(self) -> int:
        """Remove all replies; return the number of the resolver's."""
        number = len(self)
        self._table.clear()
        return number

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove the expired ones among the next *slots_max* replies; return their number."""

        def has_ended(key: bytes, entry: Entry) -> bool:
            return isinstance(entry, _Resolved) and self._has_ended(key, entry, now_s)

        return self._table.sweep(has_ended, slots_max) if len(self) else 0

    def take_uses(self) -> list[int]:
        """Return how often cached replies were sent since the last call, indexed by their tag."""
        uses = self._table.uses
        return [uses.pop(tag, 0) for tag in range(max(uses, default=-1) + 1)]

    def take_due(self) -> list[MessageKey]:
        """Return the keys of the replies that became due for prefetch since the last call."""
        due, self._due = self._due, []
        return due

    def _has_ended(self, key: bytes, entry: _Resolved, now_s: float) -> bool:
        if now_s - entry.stored_s >= entry.ttl_s:
            return True
        stamp = self._invalidations.stamp
        if entry.generation != stamp and self._is_valid(key[KEY_PREFIX.size :], entry):
            entry.generation = stamp
        return entry.generation != stamp

    def _is_valid(self, qname: WireName, entry: _Resolved) -> bool:
        """Return whether none of the data behind the reply about *qname* has been withdrawn."""
        is_valid, shape = self._invalidations.is_valid, entry.shape
        # A failure, or the reply of a policy, does not show which aliases have led to it.
        if shape.error is not None or shape.tag or not entry.ttl_offsets:
            return is_valid(entry.generation, Table.FAILURE, qname)
        start, alias = HEADER_SIZE_OCTETS + len(qname), CNAME.to_bytes(2)
        message = bytes(HEADER_SIZE_OCTETS) + qname + entry.records
        reader = NameReader(message, NAME_OCTETS_MAX * shape.answers)
        targets = [
            reader.read_name(start + offset + _TTL_AND_LENGTH.size)[0].lower()
            for offset in entry.ttl_offsets[: shape.answers]
            if entry.records.startswith(alias, offset - 4)
        ]
        return all(is_valid(entry.generation, Table.REPLY, name) for name in (qname, *targets))
