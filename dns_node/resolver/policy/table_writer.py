"""Builds the binary table of a policy zone (see `rpz_table`) as a stream.

Entries go to a scratch file as they arrive. Only their hashes and offsets stay in memory: 9 octets
for a rule, and 10 to 20 more for the hash table at the end.
"""

import io
import sys
import zlib
from array import array
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import partial
from itertools import accumulate, chain, groupby, islice
from operator import itemgetter
from typing import BinaryIO, Final

import msgspec

from dns_node.resolver.policy.ad_filters import read_filter
from dns_node.resolver.policy.filters import Filter
from dns_node.resolver.policy.list_rules import LeftOut
from dns_node.resolver.policy.pattern_syntax import translate
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, SkippedRules, Trigger, rule_text
from dns_node.resolver.policy.rpz_table import (
    EDITION,
    FILTERS,
    INVERTED,
    MAGIC,
    PAIR,
    U32,
    Header,
    lengths_key,
)
from dns_node.wire.rrset import RRset, WireName

PATTERNS_MAX: Final = 5000
PATTERN_STATES_MAX: Final = 200_000
"""Maximum size of all regular expressions of a table, which every worker has to compile."""
FILTERS_PER_KEY_MAX: Final = 1000

_BATCH_SIZE: Final = 1000
_QNAME: Final = bytes((Trigger.QNAME,))
_WILDCARD: Final = _QNAME + b"\1*"
_ADDRESS_TRIGGERS: Final = (Trigger.CLIENT_IP, Trigger.IP, Trigger.NSIP)


def make_table(
    apex: WireName,
    soa: RRset,
    rules: Iterable[tuple[RuleKey, Action]],
    left_out: SkippedRules | None = None,
) -> bytes:
    """Return the table for *rules*, built in memory. See `TableWriter`."""
    writer, target = TableWriter(apex, left_out or SkippedRules(), io.BytesIO()), io.BytesIO()
    writer.add(rules)
    writer.finish(soa, target)
    return target.getvalue()


class TableWriter:
    """Builds the table of the policy zone *apex*, with the empty file *scratch* as working space.

    Rules that are invalid or exceed a limit are recorded in *left_out*. Of several rules with the
    same key the first wins; the others are recorded too, unless *may_repeat* is set.
    """

    def __init__(
        self, apex: WireName, left_out: SkippedRules, scratch: BinaryIO, *, may_repeat: bool = False
    ):
        self._apex, self._left_out, self._may_repeat = apex, left_out, may_repeat
        self._entries = scratch
        self._size = scratch.write(bytes(4))  # No entry has the offset 0.
        self._hashes, self._offsets = array("I"), array("I")
        self._slots, self._tags = array("I"), bytearray()
        self._slotted = 0
        """The number of entries that an earlier `finish` has put into `_slots`."""
        self._is_paired = bytearray()
        """For each entry, whether it is the wildcard below a name with the same action."""
        self._last_keys: dict[int, Sequence[RuleKey]] = {}
        """The previous batch of keys, under the offset of its action."""
        self._actions = bytearray()
        self._offset_of: dict[bytes, int] = {}
        self._lengths: dict[str, set[int]] = {}
        self._counts = Counter[int]()
        self._patterns: dict[RuleKey, None] = {}
        self._pattern_states = 0
        self._filters: dict[RuleKey, list[Filter]] = {}

    def add(self, rules: Iterable[tuple[RuleKey, Action]]) -> None:
        """Add *rules*. The iterator may add to *left_out* too."""
        for action, group in groupby(rules, itemgetter(1)):
            while keys := list(map(itemgetter(0), islice(group, _BATCH_SIZE))):
                if set(map(itemgetter(0), keys)) == {Trigger.QNAME}:
                    self.add_names(keys, action)
                else:
                    self._append([key for key in keys if self._admit(key)], action)

    def add_names(self, keys: Sequence[RuleKey], action: Action) -> None:
        """Add QNAME rules that all have the same *action*."""
        self._counts[Trigger.QNAME.value] += len(keys)
        self._append(keys, action)

    def finish(self, soa: RRset, target: BinaryIO) -> int:
        """Write the table to *target*, and return the number of its rules. If it has neither
        filters nor repeated keys, more rules may be added and the table written again."""
        for key, filters in self._filters.items():
            self._append([key], filters)
        slots = self._compose_slots()
        header = Header(
            self._apex,
            soa,
            len(slots),
            self._size,
            {name: tuple(sorted(found, reverse=True)) for name, found in self._lengths.items()},
            dict(+self._counts),
            self._left_out.count,
            self._left_out.example,
            tuple(key for key in self._patterns if key[0] == Trigger.PATTERN),
            EDITION,
            tuple(key for key in self._patterns if key[0] == Trigger.FILTER),
            any(each.is_personal for filters in self._filters.values() for each in filters),
            self._is_paired.count(1),
            has_checksum=True,
        )
        octets = msgspec.msgpack.encode(header)
        size = 4 + len(octets) + 4 * len(slots) + self._size + len(self._actions) + U32.size
        head = MAGIC + PAIR.pack(size, len(octets)) + octets
        self._entries.seek(0)
        entries = iter(partial(self._entries.read, 1 << 16), b"")
        checksum = 0
        parts: Iterable[bytes | memoryview] = chain(
            [head, memoryview(slots)], entries, [bytes(self._actions)]
        )
        for part in parts:
            target.write(part)
            checksum = zlib.crc32(part, checksum)
        target.write(U32.pack(checksum))
        return self._counts.total()

    def _admit(self, key: RuleKey) -> bool:
        """Register the rule *key*, and return whether it needs an entry of its own."""
        trigger = key[0]
        try:
            if trigger == Trigger.FILTER:
                self._admit_filter(key[1:].decode())
            elif trigger == Trigger.PATTERN:
                self._admit_pattern(key)
        except LeftOut as error:
            self._left_out.add(rule_text(self._apex, key), str(error))
            return False
        if trigger in _ADDRESS_TRIGGERS:
            self._lengths.setdefault(lengths_key(trigger, len(key) - 2), set()).add(key[1])
        self._counts[trigger] += 1
        return trigger != Trigger.FILTER

    def _admit_filter(self, line: str) -> None:
        found = read_filter(line)
        if found.is_badfilter or found.keys[0][0] == Trigger.IP:
            raise LeftOut("this kind of filter works only in a list")
        for key in found.keys:
            entry = INVERTED + key[1:] if found.filter.is_inverted else FILTERS + key
            if key[0] == Trigger.PATTERN:
                self._admit_pattern(entry)
            filters = self._filters.setdefault(entry, [])
            if len(filters) >= FILTERS_PER_KEY_MAX:
                raise LeftOut(f"the limit of {FILTERS_PER_KEY_MAX} filters for a name is reached")
            filters.append(found.filter)

    def _admit_pattern(self, key: RuleKey) -> None:
        if key in self._patterns:
            return
        if len(self._patterns) >= PATTERNS_MAX:
            raise LeftOut(f"the limit of {PATTERNS_MAX} patterns is reached")
        states = translate(key.removeprefix(FILTERS)[1:].decode()).size
        if self._pattern_states + states > PATTERN_STATES_MAX:
            raise LeftOut("the limit for the size of all patterns is reached")
        self._pattern_states += states
        self._patterns[key] = None

    def _append(self, keys: Sequence[RuleKey], action: Action | list[Filter]) -> None:
        octets = msgspec.msgpack.encode(action)
        at = self._offset_of.setdefault(octets, len(self._actions))
        if at == len(self._actions):
            self._actions += U32.pack(len(octets)) + octets
        sizes = list(map(len, keys))
        heads = {size: PAIR.pack(size, at) for size in set(sizes)}
        parts = [b""] * (2 * len(keys))
        parts[::2], parts[1::2] = [heads[size] for size in sizes], keys
        self._entries.write(b"".join(parts))
        self._hashes.fromlist(list(map(zlib.crc32, keys)))
        *offsets, self._size = accumulate([PAIR.size + size for size in sizes], initial=self._size)
        self._offsets.fromlist(offsets)
        self._mark_pairs(keys, at)

    def _mark_pairs(self, keys: Sequence[RuleKey], action_at: int) -> None:
        """Extend `_is_paired` for *keys*. In lists and zones, a wildcard arrives in the batch of
        its parent or in the next one."""
        nearby = {*keys, *self._last_keys.get(action_at, ())}
        size = len(_WILDCARD)
        self._is_paired.extend(
            [key[:size] == _WILDCARD and _QNAME + key[size:] in nearby for key in keys]
        )
        self._last_keys = {action_at: keys}

    def _compose_slots(self) -> array[int]:
        """Return the hash table, in little-endian order. Repeated keys get no slot."""
        mask = (1 << max(4, (2 * len(self._hashes)).bit_length())) - 1
        if len(self._slots) != mask + 1:
            self._slots = array("I", [0]) * (mask + 1)
            self._tags = bytearray(mask + 1)
            self._slotted = 0
        table, start = self._slots, self._slotted
        self._slotted = len(self._hashes)
        # One octet of the hash in each slot avoids nearly all reads of keys from the scratch file.
        slots, tags = memoryview(table), self._tags
        hashes, offsets = memoryview(self._hashes)[start:], memoryview(self._offsets)[start:]
        for digest, offset in zip(hashes, offsets, strict=True):
            slot, tag = digest & mask, digest >> 24
            while other := slots[slot]:
                if tags[slot] == tag and self._drop_if_repeated(offset, other):
                    break
                slot = slot + 1 & mask
            else:
                slots[slot], tags[slot] = offset, tag
        if sys.byteorder == "big":
            table = table[:]
            table.byteswap()
        return table

    def _drop_if_repeated(self, offset: int, other: int) -> bool:
        """Return whether the entries at *offset* and *other* have one key; if so, count it once."""
        key = self._key(offset)
        if key != self._key(other):
            return False
        self._counts[key[0]] -= 1
        self._is_paired[bisect_left(self._offsets, offset)] = False
        if not self._may_repeat:
            self._left_out.add(rule_text(self._apex, key), "another rule has the same trigger")
        return True

    def _key(self, offset: int) -> RuleKey:
        self._entries.seek(offset)
        size, _ = PAIR.unpack(self._entries.read(PAIR.size))
        return self._entries.read(size)
