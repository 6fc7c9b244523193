"""Finds the records that point to a name, in a limited part of its zone.

The store has no index of targets. This one is built in memory and follows the history, so a series
of changes reads the zone only once. A single change parses only the rows that contain its names.
"""

import re
from bisect import bisect_left, insort
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from typing import Final

from msgspec import Struct

from dns_node.dns.zone.node_row import owner_key, parse_node_header, parse_owner_key, parse_rdatas
from dns_node.features.zone_checks.spelling import TARGET_AT, target_in
from dns_node.features.zone_checks.spf import is_meant_as_spf, text_of
from dns_node.store.history import RRsetDiff, ZoneDiff
from dns_node.store.layout import zone_id_prefix
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.recent_history import RecentHistory
from dns_node.wire.names import ParseError, labels, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TXT

INDEXES_MAX: Final = 64
OCTETS_MAX: Final = 4 << 20
"""Limits on the indexes that are kept besides the newest: their number, and their total size."""
_PARSED_AT_ONCE: Final = 1000
_SPARE_NAMES: Final = 16
"""Number of names that are read ahead, to take the place of removed ones."""
_DOMAIN: Final = re.compile(rb"[a-z0-9_-]+(?:\.[a-z0-9_-]+)*")

_Reference = tuple[bool, bytes, bytes]
"""Whether the target is written as text, the target, and the key of the record's owner. The octets
of the target are reversed, so that a name is a prefix of the names below it."""


class Part(Struct, frozen=True):
    """The first *names_max* names under *zone_id* in the zone at *apex*, among those whose label
    next to the apex begins with *initial*."""

    apex: WireName
    zone_id: int
    names_max: int
    initial: bytes = b""


def index_of(part: Part, snapshot: LmdbSnapshot, recent: RecentHistory | None) -> ReferenceIndex:
    """Return the index of *part* in *snapshot*, and keep it in *recent* for the next change."""
    if recent is None:
        return ReferenceIndex(part, snapshot)
    index: ReferenceIndex | None = recent.indexes.pop(part, None)
    if index is None or not index.move_to(snapshot, recent):
        index = ReferenceIndex(part, snapshot)
        kept = recent.indexes
        while len(kept) > INDEXES_MAX or sum(each.octets for each in kept.values()) > OCTETS_MAX:
            del kept[next(iter(kept))]
    recent.indexes[part] = index
    return index


def _as_text(name: WireName) -> bytes:
    return b"".join([b"." + label for label in labels(name)])


class ReferenceIndex:
    """The references in *part*, at first as they are in *snapshot*."""

    def __init__(self, part: Part, snapshot: LmdbSnapshot):
        self._part, self._revision = part, snapshot.revision()
        self._keys: list[bytes] = []
        self._unparsed: dict[bytes, bytes] = {}
        """The rows, by key, that `_rrset_counts` and `_references` don't cover yet."""
        self._step_rows = 8
        """How many of them the next move parses. It grows, so that only a long series pays."""
        self._rrset_counts: dict[bytes, int] = {}
        self._references: list[_Reference] = []
        self._prefix = owner_key(part.apex) + part.initial
        self._unread: bytes | None = self._prefix
        """The key from which names have not been read, or None if all have."""
        self._fill(snapshot)
        self.octets = sum(map(len, self._unparsed.values()))

    @property
    def is_full(self) -> bool:
        """Whether the part has as many names as it may have."""
        return len(self._keys) >= self._part.names_max

    def find(self, name: WireName, *, is_text: bool) -> Iterator[WireName]:
        """Yield, in canonical order, the owners of the records that point to *name* or below it:
        SPF records if *is_text*, and otherwise the other types."""
        target = _as_text(name) if is_text else name
        if self._unparsed and (pattern := target[1:]) in b"".join(self._unparsed.values()):
            self._parse([key for key, row in self._unparsed.items() if pattern in row])
        prefix, references = target[::-1], self._references
        start = bisect_left(references, (is_text, prefix))
        end = bisect_left(references, (is_text, prefix + b"\xff" * 64), start)
        for key in sorted({key for _, _, key in references[start:end]}):
            if bisect_left(self._keys, key) < self._part.names_max:
                yield parse_owner_key(key)

    def move_to(self, snapshot: LmdbSnapshot, recent: RecentHistory) -> bool:
        """Go to the revision of *snapshot*. Return False if the index has to be rebuilt."""
        old, new = self._revision, snapshot.revision()
        # A history row costs about as much as four names.
        if abs(new - old) > len(self._keys) // 4 + _SPARE_NAMES:
            return False
        for revision in range(old + 1, new + 1) if old < new else range(old, new, -1):
            row = recent.small_row(snapshot, revision)
            if row is None or row.is_expired:
                return False
            for zone in row.zones:
                if zone.apex == self._part.apex and not self._follow(zone, is_forward=old < new):
                    return False
        self._revision = new
        self._fill(snapshot)
        if self._unparsed:
            self._parse(list(islice(self._unparsed, self._step_rows)))
            self._step_rows = min(2 * self._step_rows, _PARSED_AT_ONCE)
        return len(self._keys) <= 2 * self._part.names_max

    def _follow(self, zone: ZoneDiff, *, is_forward: bool) -> bool:
        if zone.zone_id_before != zone.zone_id_after:
            return False
        diffs = zone.diff if zone.zone_id_after == self._part.zone_id else ()
        for overlay in zone.overlays:
            diffs += overlay.edited if overlay.zone_id == self._part.zone_id else ()
        for each in diffs:
            key = owner_key(each.owner)
            if key.startswith(self._prefix) and (self._unread is None or key < self._unread):
                self._apply(key, each, is_forward=is_forward)
        return True

    def _apply(self, key: bytes, diff: RRsetDiff, *, is_forward: bool) -> None:
        if key in self._unparsed:
            self._parse([key])
        old, new = (diff.before, diff.after) if is_forward else (diff.after, diff.before)
        for rdata in old.rdatas if old else ():
            for each in _references_in(key, diff.rrtype, rdata):
                del self._references[bisect_left(self._references, each)]
        for rdata in new.rdatas if new else ():
            for each in _references_in(key, diff.rrtype, rdata):
                insort(self._references, each)
        if key not in self._rrset_counts:
            insort(self._keys, key)
        if count := self._rrset_counts.pop(key, 0) + bool(new) - bool(old):
            self._rrset_counts[key] = count
        else:
            del self._keys[bisect_left(self._keys, key)]

    def _fill(self, snapshot: LmdbSnapshot) -> None:
        """Read further names, until the part is full or the zone ends."""
        if self._unread is None or self.is_full:
            return
        head, wanted = zone_id_prefix(self._part.zone_id), self._part.names_max + _SPARE_NAMES
        stored = snapshot.rows_of("names", head + self._unread, head + self._prefix)
        rows = {key[4:]: row for key, row in islice(stored, wanted - len(self._keys))}
        self._keys += rows
        self._unparsed |= rows
        self._unread = None if len(self._keys) < wanted else self._keys[-1] + b"\0"

    def _parse(self, keys: list[bytes]) -> None:
        for key in keys:
            row = self._unparsed.pop(key)
            self._rrset_counts[key] = parse_node_header(row)[1]
            for rrtype, rdata in parse_rdatas(row):
                for each in _references_in(key, rrtype, rdata):
                    insort(self._references, each)
        self._unparsed = self._unparsed or {}  # An emptied dictionary keeps its size.


def names_in(rrtype: int, rdata: bytes) -> set[WireName]:
    """Return the names that a record points to, including those in the text of an SPF record."""
    names = {target_in(rrtype, rdata)} if rrtype in TARGET_AT else set()
    if rrtype == TXT and is_meant_as_spf(rdata):
        for each in _DOMAIN.findall(text_of(rdata).encode()):
            with suppress(ParseError):
                names.add(parse_name(each.decode()))
    return names


def _references_in(key: bytes, rrtype: int, rdata: bytes) -> list[_Reference]:
    if rrtype in TARGET_AT:
        targets = [target_in(rrtype, rdata)]
    elif rrtype == TXT and is_meant_as_spf(rdata):
        targets = [b"." + each for each in _DOMAIN.findall(text_of(rdata).encode())]
    else:
        return []
    # A search must have the same result whether or not the row has been parsed.
    return [(rrtype == TXT, each[::-1], key) for each in targets if each[1:] in rdata]
