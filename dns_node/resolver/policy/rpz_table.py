"""The rules of one policy zone as a binary table that is used without parsing.

A table is made once for each version of a zone, outside the workers.  They map it into memory,
which takes no time, and share its pages.

Format: a magic line; the size of the rest; the header (MessagePack); a hash table of offsets (open
addressing, at most half full); the entries (size of the key, offset of the action, key); the
actions, without duplicates.  All numbers have 4 octets in little-endian order.
"""

import mmap
import struct
import sys
import zlib
from array import array
from collections.abc import Iterable, Sequence
from functools import cached_property
from itertools import accumulate, islice
from operator import itemgetter
from typing import Final

import msgspec

from dns_node.resolver.policy.name_patterns import NamePatterns
from dns_node.resolver.policy.rpz_rules import (
    Action,
    ActionKind,
    RuleKey,
    SkippedRules,
    Trigger,
    rule_text,
)
from dns_node.wire.names import labels
from dns_node.wire.rrset import RRset, WireName

MAGIC: Final = b"dns-node policy zone 1\n\0"
ACTIONS_KEPT_MAX: Final = 4096
PATTERNS_MAX: Final = 5000
EDITION: Final = 1
"""Version of the way in which block lists are converted to rules. In edition 0, plain lists also
blocked subdomains, so each name had two rules."""

_NAME_TRIGGERS: Final = (Trigger.QNAME, Trigger.NSDNAME, Trigger.PATTERN)
_BATCH_SIZE: Final = 1000
_U32 = struct.Struct("<I")
_PAIR = struct.Struct("<II")


class RuleTableError(ValueError):
    """The octets are not a table of rules, or were written by another version."""


Octets = bytes | mmap.mmap


class Header(msgspec.Struct, frozen=True, gc=False):
    """The metadata of a rule table.

    - *lengths*: the prefix lengths in use, longest first, by trigger and address size.
    - *counts*: the number of rules by trigger.
    - *left_out*: the number of skipped rules. *example* is one of them, with its reason.
    - *patterns*: the keys of the regular expression rules.
    - *edition*: the `EDITION` under which block lists were parsed.
    """

    apex: WireName
    soa: RRset
    slots: int
    actions_at: int
    lengths: dict[str, tuple[int, ...]]
    counts: dict[int, int]
    left_out: int = 0
    example: str = ""
    patterns: tuple[bytes, ...] = ()
    edition: int = 0

    @property
    def serial(self) -> int:
        """The serial of the zone."""
        return int.from_bytes(self.soa.rdatas[0][-20:-16], "big")


def make_table(
    apex: WireName,
    soa: RRset,
    rules: Iterable[tuple[RuleKey, Action]],
    left_out: SkippedRules | None = None,
) -> bytes:
    """Build and return the binary table for *rules*.

    If several rules have the same key, the first wins and the others are recorded in *left_out*.
    The *rules* iterator may add to *left_out* too.
    """
    left_out = left_out or SkippedRules()
    entries, waiting = _Entries(apex, left_out), iter(rules)
    while batch := list(islice(waiting, _BATCH_SIZE)):
        entries.add(batch)
    slots = entries.compose_slots()
    lengths = {name: tuple(sorted(found, reverse=True)) for name, found in entries.lengths.items()}
    header = msgspec.msgpack.encode(
        Header(
            apex, soa, len(slots), len(entries.octets), lengths, entries.counts, left_out.count,
            left_out.example, tuple(entries.patterns), EDITION,
        )
    )  # fmt: skip
    body = (_U32.pack(len(header)), header, slots.tobytes(), entries.octets, entries.actions)
    return b"".join((MAGIC, _U32.pack(sum(map(len, body))), *body))


class _Entries:
    """Accumulates the sections of the table for the policy zone *apex* while it is being built."""

    def __init__(self, apex: WireName, left_out: SkippedRules):
        self._apex, self._left_out = apex, left_out
        self.octets, self.actions = bytearray(4), bytearray()  # no entry has offset 0
        self.lengths: dict[str, set[int]] = {}
        self.counts: dict[int, int] = {}
        self.patterns: list[RuleKey] = []
        self._keys: set[RuleKey] = set()
        self._hashes, self._offsets = array("I"), array("I")
        self._offset_of: dict[bytes, int] = {}

    def add(self, rules: list[tuple[RuleKey, Action]]) -> None:
        """Add *rules*, which must not be empty, to the table. Duplicates are recorded as
        skipped."""
        keys, actions = zip(*rules, strict=True)
        distinct = set(keys)
        is_fast_path = set(map(itemgetter(0), keys)) == {Trigger.QNAME} and len(distinct) == len(
            keys
        )
        if is_fast_path and self._keys.isdisjoint(distinct):
            self._keys |= distinct
            self.counts[keys[0][0]] = self.counts.get(keys[0][0], 0) + len(keys)
            self._append(keys, actions)
        elif taken := [rule for rule in rules if self._admit(rule[0])]:
            self._append(*zip(*taken, strict=True))

    def _admit(self, key: RuleKey) -> bool:
        """Register the rule *key* and return True. If it is a duplicate or exceeds the pattern
        limit, record it as skipped and return False."""
        trigger, why = key[0], ""
        if key in self._keys:
            why = "another rule has the same trigger"
        elif trigger == Trigger.PATTERN and len(self.patterns) >= PATTERNS_MAX:
            why = f"the limit of {PATTERNS_MAX} patterns is reached"
        if why:
            self._left_out.add(rule_text(self._apex, key), why)
            return False
        self._keys.add(key)
        self.counts[trigger] = self.counts.get(trigger, 0) + 1
        if trigger == Trigger.PATTERN:
            self.patterns.append(key)
        elif trigger not in _NAME_TRIGGERS:
            self.lengths.setdefault(_lengths_key(trigger, len(key) - 2), set()).add(key[1])
        return True

    def _append(self, keys: Sequence[RuleKey], actions: Sequence[Action]) -> None:
        entries, last, at = [], None, 0
        for key, action in zip(keys, actions, strict=True):
            if action is not last:  # Block lists mostly repeat one action.
                last, at = action, self._place_action(action)
            entries.append(_PAIR.pack(len(key), at) + key)
        self._hashes.extend(map(zlib.crc32, keys))
        self._offsets.extend(accumulate(map(len, entries[:-1]), initial=len(self.octets)))
        self.octets += b"".join(entries)

    def _place_action(self, action: Action) -> int:
        octets = msgspec.msgpack.encode(action)
        at = self._offset_of.setdefault(octets, len(self.actions))
        if at == len(self.actions):
            self.actions += _U32.pack(len(octets)) + octets
        return at

    def compose_slots(self) -> "array[int]":
        """Return the hash table, in little-endian order."""
        mask = (1 << max(4, (2 * len(self._offsets)).bit_length())) - 1
        slots = array("I", [0]) * (mask + 1)
        for slot, at in zip(self._hashes, self._offsets, strict=True):
            while slots[slot := slot & mask]:
                slot += 1
            slots[slot] = at
        if sys.byteorder == "big":
            slots.byteswap()
        return slots


def _lengths_key(trigger: int, octets: int) -> str:
    return f"{trigger}/{octets}"


class Table:
    """Looks up rules in the binary table *octets*. Raises RuleTableError if the octets are not a
    valid table."""

    def __init__(self, octets: Octets):
        start = len(MAGIC)
        if octets[:start] != MAGIC or len(octets) < start + 8:
            raise RuleTableError("not a table of rules, or one of another version")
        (size,) = _U32.unpack(octets[start : start + 4])
        if len(octets) != start + 4 + size:
            raise RuleTableError(
                f"{size} octets were expected, but there are {len(octets) - start - 4}"
            )
        (header_size,) = _U32.unpack(octets[start + 4 : start + 8])
        at = start + 8
        try:
            self.header = msgspec.msgpack.decode(octets[at : at + header_size], type=Header)
        except msgspec.MsgspecError as error:
            raise RuleTableError(f"the header can't be read: {error}") from None
        self._octets = octets
        self._slots_at = at + header_size
        self._mask = self.header.slots - 1
        self._entries_at = self._slots_at + 4 * self.header.slots
        self._actions_at = self._entries_at + self.header.actions_at
        self._actions: dict[int, Action] = {}
        counts = self.header.counts
        self.has_clients = Trigger.CLIENT_IP in counts
        self.has_names = Trigger.QNAME in counts
        self.has_addresses = Trigger.IP in counts
        self.has_server_addresses = Trigger.NSIP in counts
        self.has_servers = self.has_server_addresses or Trigger.NSDNAME in counts
        self.has_patterns = Trigger.PATTERN in counts

    def __len__(self) -> int:
        return sum(self.header.counts.values())

    def lengths(self, trigger: Trigger, address: bytes) -> tuple[int, ...]:
        """Return the prefix lengths of the *trigger* rules for the address family of *address*,
        longest first."""
        return self.header.lengths.get(_lengths_key(trigger, len(address)), ())

    def find(self, key: RuleKey) -> Action | None:
        """Return the action of the rule with this key, None when there is none."""
        octets, slot = self._octets, zlib.crc32(key) & self._mask
        while True:
            (offset,) = _U32.unpack_from(octets, self._slots_at + 4 * slot)
            if not offset:
                return None
            at = self._entries_at + offset
            size, action_at = _PAIR.unpack_from(octets, at)
            if size == len(key) and octets[at + 8 : at + 8 + size] == key:
                return self._actions.get(action_at) or self._action(action_at)
            slot = slot + 1 & self._mask

    def find_pattern(self, name: WireName) -> tuple[RuleKey, Action] | None:
        """Return a regular expression rule that matches *name*, preferring PASSTHRU rules, or
        None."""
        text = b".".join(labels(name)).decode("latin-1")
        for keys, patterns in self.patterns:
            found = patterns.find(text)
            if found is not None:
                action = self.find(keys[found])
                assert action is not None, "patterns are rules of the table"
                return keys[found], action
        return None

    @cached_property
    def patterns(self) -> tuple[tuple[list[RuleKey], NamePatterns], ...]:
        """The compiled regular expression rules as (keys, matcher) pairs: the PASSTHRU rules first,
        then the others. Raises PatternError."""
        groups: tuple[list[RuleKey], list[RuleKey]] = [], []
        for key in self.header.patterns:
            action = self.find(key)
            groups[action is None or action.kind is not ActionKind.PASSTHRU].append(key)
        return tuple(
            (keys, NamePatterns([key[1:].decode() for key in keys])) for keys in groups if keys
        )

    def _action(self, offset: int) -> Action:
        at = self._actions_at + offset
        (size,) = _U32.unpack_from(self._octets, at)
        action = msgspec.msgpack.decode(self._octets[at + 4 : at + 4 + size], type=Action)
        if len(self._actions) >= ACTIONS_KEPT_MAX:
            self._actions.clear()
        self._actions[offset] = action
        return action
