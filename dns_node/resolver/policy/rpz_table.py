"""The rules of one policy zone as a binary table that is used without parsing.

A table is made once for each version of a zone, outside the workers.  They map it into memory,
which takes no time, and share its pages.

Format: a magic line; the size of the rest; the header (MessagePack); a hash table of offsets (open
addressing, at most half full); the entries (size of the key, offset of the action, key); the
actions, without duplicates; the CRC-32 of everything before it.  All numbers have 4 octets in
little-endian order.

Filters are entered under the names or patterns that they match, after the octet `Trigger.FILTER`.
These entries have a list of `Filter` in place of an action.
"""

import mmap
import os
import struct
import weakref
import zlib
from functools import cached_property
from typing import Final

import msgspec

from dns_node.resolver.policy.filters import Filter
from dns_node.resolver.policy.pattern_syntax import Expression, PatternSet, translate
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, Trigger
from dns_node.wire.names import labels
from dns_node.wire.rrset import RRset, WireName

MAGIC: Final = b"dns-node policy zone 1\n\0"
ACTIONS_KEPT_MAX: Final = 4096
EDITION: Final = 3
"""Version of the way in which block lists are converted to rules. In edition 0, plain lists also
blocked subdomains, so each name had two rules. Edition 1 had no filters. Edition 2 kept rules that
never match, and misread the wildcards of SmartDNS."""
FILTERS: Final = bytes((Trigger.FILTER,))
INVERTED: Final = FILTERS + b"!"
"""Precedes the expression in the key of the filters for all names that it does not match."""

U32: Final = struct.Struct("<I")
PAIR: Final = struct.Struct("<II")


class RuleTableError(ValueError):
    """The octets are not a table of rules, or were written by another version."""


class Header(msgspec.Struct, frozen=True, gc=False):
    """The metadata of a rule table.

    - *lengths*: the prefix lengths in use, longest first, by trigger and address size.
    - *counts*: the number of rules by trigger.
    - *left_out*: the number of skipped rules. *example* is one of them, with its reason.
    - *patterns*: the keys of the regular expression rules.
    - *edition*: the `EDITION` under which block lists were parsed.
    - *filter_patterns*: the keys of the filters with regular expressions.
    - *has_client_filters*: some filters apply only to some clients.
    - *paired_wildcards*: the number of wildcard rules that extend a rule to the names below it.
    - *has_checksum*: false in the tables of releases up to 1.2, which end with the actions.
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
    filter_patterns: tuple[bytes, ...] = ()
    has_client_filters: bool = False
    paired_wildcards: int = 0
    has_checksum: bool = False

    @property
    def serial(self) -> int:
        """The serial of the zone."""
        return int.from_bytes(self.soa.rdatas[0][-20:-16], "big")


def lengths_key(trigger: int, octets: int) -> str:
    """Return the key in `Header.lengths` for *trigger* and addresses of this size."""
    return f"{trigger}/{octets}"


class Table:
    """Looks up rules in a binary table. Raises OSError, and ValueError if the table is invalid.

    *source* is the table itself, or the descriptor of its file, which the table then owns. The file
    stays open so that the native core can map the same version, even after it has been replaced.
    """

    def __init__(self, source: bytes | int):
        self.source = source
        octets: bytes | mmap.mmap
        if isinstance(source, int):
            weakref.finalize(self, os.close, source)
            octets = mmap.mmap(source, 0, access=mmap.ACCESS_READ)
        else:
            octets = source
        start = len(MAGIC)
        if octets[:start] != MAGIC or len(octets) < start + 8:
            raise RuleTableError("not a table of rules, or one of another version")
        (size,) = U32.unpack(octets[start : start + 4])
        if len(octets) != start + 4 + size:
            raise RuleTableError(
                f"{size} octets were expected, but there are {len(octets) - start - 4}"
            )
        (header_size,) = U32.unpack(octets[start + 4 : start + 8])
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
        self.has_filters = Trigger.FILTER in counts
        self._pattern_keys = self.header.patterns + self.header.filter_patterns
        self.has_patterns = bool(self._pattern_keys)
        self._inverted = {at for at, key in enumerate(self._pattern_keys) if key[:2] == INVERTED}

    def __len__(self) -> int:
        return sum(self.header.counts.values())

    def lengths(self, trigger: Trigger, address: bytes) -> tuple[int, ...]:
        """Return the prefix lengths of the *trigger* rules for the address family of *address*,
        longest first."""
        return self.header.lengths.get(lengths_key(trigger, len(address)), ())

    def find(self, key: RuleKey) -> Action | None:
        """Return the action of the rule with this key, None when there is none."""
        at = self._locate(key)
        return None if at is None else self._actions.get(at) or self._action(at)

    def find_filters(self, key: RuleKey) -> list[Filter]:
        """Return the filters that are entered under *key*."""
        at = self._locate(key)
        return [] if at is None else msgspec.msgpack.decode(self._value(at), type=list[Filter])

    def _locate(self, key: RuleKey) -> int | None:
        octets, slot = self._octets, zlib.crc32(key) & self._mask
        while True:
            (offset,) = U32.unpack_from(octets, self._slots_at + 4 * slot)
            if not offset:
                return None
            at = self._entries_at + offset
            size, action_at = PAIR.unpack_from(octets, at)
            if size == len(key) and octets[at + 8 : at + 8 + size] == key:
                return int(action_at)
            slot = slot + 1 & self._mask

    def find_patterns(self, name: WireName) -> list[RuleKey]:
        """Return the keys of the pattern rules and filters whose expressions match *name*."""
        found = self.patterns.find_all(b".".join(labels(name)))
        return [self._pattern_keys[at] for at in sorted(found ^ self._inverted)]

    @cached_property
    def expressions(self) -> list[Expression]:
        """The translated regular expressions. Raises PatternError."""
        return [translate(key.removeprefix(FILTERS)[1:].decode()) for key in self._pattern_keys]

    @cached_property
    def patterns(self) -> PatternSet:
        """The compiled regular expressions. Raises PatternError."""
        return PatternSet(self.expressions)

    def _value(self, offset: int) -> bytes:
        at = self._actions_at + offset
        (size,) = U32.unpack_from(self._octets, at)
        return self._octets[at + 4 : at + 4 + size]

    def _action(self, offset: int) -> Action:
        action = msgspec.msgpack.decode(self._value(offset), type=Action)
        if len(self._actions) >= ACTIONS_KEPT_MAX:
            self._actions.clear()
        self._actions[offset] = action
        return action
