"""Summarizes the size of a change, with sample records, for dry runs and confirmations."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import chain, islice
from typing import Final

from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.wording import rrset_text, shortened
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.node_row import owner_key, parse_node, parse_owner_key
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.reports.overlay_wording import describe_hiding, describe_pool_change, in_view
from dns_node.store.history import RRsetDiff, ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_view import compare_contents
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA

FIRST_MAX: Final = 10
"""Maximum number of sample lines for removed records, and likewise for added records."""
ITEMIZED_MAX: Final = 100_000
"""The same for an itemized preview."""

_LINE_CHARACTERS_MAX: Final = 200
_ROWS_AT_ONCE: Final = 1000

_Row = tuple[bytes, bytes]
_END: Final = (b"\xff" * 64, b"")
"""Sorts after every row, because a label has at most 63 octets."""

_Written = tuple[int, bytes, bytes]
"""A record's TTL, with its owner and RDATA in their original case."""


@dataclass(frozen=True, slots=True)
class Extent:
    """Counts of the zones and records that a change affects.

    *records_removed* includes the records of deleted zones. *records_added* counts additions to
    existing zones, and *records_created* the records of new zones. *records_changed* counts removed
    records that were replaced by one of the same name and type. A TTL change counts as a removal
    plus an addition. SOA and signer-generated records are ignored when zones are compared.

    *first* holds sample records, prefixed with ``-`` if removed and ``+`` if added. If
    *is_complete*, it has all records.

    Records specific to views are counted too. *hidden* and *unhidden* count the (name, type) pairs
    that views start and stop hiding; *pools* counts added, removed and modified pools.
    """

    zones_created: int = 0
    zones_deleted: int = 0
    records_added: int = 0
    records_removed: int = 0
    records_changed: int = 0
    records_created: int = 0
    first: tuple[str, ...] = ()
    hidden: int = 0
    unhidden: int = 0
    pools: int = 0
    is_complete: bool = False

    @property
    def has_more(self) -> bool:
        """Whether the change affects more records than are listed as samples in `first`."""
        come = self.records_added + self.records_created + self.unhidden
        most = max(self.records_removed + self.hidden, come) + self.pools
        return most > FIRST_MAX and not self.is_complete

    def __add__(self, other: Extent) -> Extent:
        """Return the extent of both changes together."""
        first = [*self.first, *other.first]
        return Extent(
            self.zones_created + other.zones_created,
            self.zones_deleted + other.zones_deleted,
            self.records_added + other.records_added,
            self.records_removed + other.records_removed,
            self.records_changed + other.records_changed,
            self.records_created + other.records_created,
            tuple(
                line for sign in "-+"
                for line in islice((each for each in first if each[0] == sign), FIRST_MAX)
            ),
            self.hidden + other.hidden,
            self.unhidden + other.unhidden,
            self.pools + other.pools,
        )  # fmt: skip


@dataclass(slots=True)
class _Count:
    """Running totals and sample lines for an `Extent`."""

    added: int = 0
    removed: int = 0
    changed: int = 0
    hidden: int = 0
    unhidden: int = 0
    pools: int = 0
    is_shown: bool = True
    lines_max: int = FIRST_MAX
    readable: ReadFilter | None = None
    """Decides which RRsets may be samples."""
    apex: WireName = ROOT
    """The zone that is being counted."""
    end: str = ""
    """Suffix for the sample lines that names the current view."""
    lines: Mapping[str, list[str]] = field(default_factory=lambda: {"-": [], "+": []})

    def take(self, entry: RRsetDiff) -> None:
        """Count the records that differ in one RRset."""
        before, after = _records(entry.before), _records(entry.after)
        gone, come = before - after, after - before
        self.removed, self.added = self.removed + len(gone), self.added + len(come)
        self.changed += min(len(gone), len(come))
        self.show("-", entry.owner, entry.before, gone)
        self.show("+", entry.owner, entry.after, come)

    def take_rows(self, key: bytes, old: bytes, new: bytes) -> None:
        """Count the records that differ between *old* and *new*, two stored rows of the owner name
        encoded in *key*. An absent row is b''."""
        added, removed, changed = _count_rows(old, new)
        if (added and self._needs_sample("+")) or (removed and self._needs_sample("-")):
            self.take_all(_compare_rows(parse_owner_key(key), old, new))
            return
        self.added += added
        self.removed += removed
        self.changed += changed

    def take_all(self, entries: Iterable[RRsetDiff]) -> None:
        """Count the records that differ, except SOA and signer-generated records."""
        for entry in entries:
            if entry.rrtype != SOA and entry.rrtype not in OF_SIGNER:
                self.take(entry)

    def take_overlay(self, name: str, entries: Iterable[RRsetDiff]) -> None:
        """Count the changed records of the view *name*, or the changed pools if *name* is
        `POOLS`."""
        self.end = "" if name == POOLS else in_view(name)
        for entry in entries:
            is_readable = self._may_read(entry.owner, entry.rrtype)
            if name == POOLS:
                self.pools += 1
                if is_readable:
                    self._add_line("-" if entry.after is None else "+", describe_pool_change(entry))
            elif entry.rrtype == HIDDEN:
                for sign, text in describe_hiding(entry):
                    self.hidden += sign == "-"
                    self.unhidden += sign == "+"
                    if is_readable:
                        self._add_line(sign, text)
            else:
                self.take(entry)
        self.end = ""

    def _may_read(self, owner: WireName, rrtype: int) -> bool:
        return self.readable is not None and self.readable.may_read(self.apex, owner, rrtype)

    def _add_line(self, sign: str, text: str) -> None:
        if self._needs_sample(sign):
            line = f"{sign} {text}"
            if self.lines_max == FIRST_MAX:
                line = shortened(line, _LINE_CHARACTERS_MAX)
            self.lines[sign].append(line + self.end)

    def _needs_sample(self, sign: str) -> bool:
        return self.is_shown and len(self.lines[sign]) < self.lines_max

    def show(
        self, sign: str, owner: WireName, rrset: RRset | None, wanted: frozenset[_Written]
    ) -> None:
        """Add sample lines for the *wanted* records of *rrset*, up to `lines_max` lines."""
        lines = self.lines[sign]
        if rrset is None or not self._needs_sample(sign) or not self._may_read(owner, rrset.rrtype):
            return
        name, head = name_text(rrset.spelled_owner or owner), (rrset.ttl_s, rrset.spelled_owner)
        shown = (rdata for rdata in rrset.written_rdatas if (*head, rdata) in wanted)
        for rdata in islice(shown, self.lines_max - len(lines)):
            text = rrset_text(RRset(rrset.rrtype, rrset.ttl_s, (rdata,)))
            self._add_line(sign, f"{name} {text}")


@lru_cache(maxsize=16)
def _count_rows(old: bytes, new: bytes) -> tuple[int, int, int]:
    """Return the numbers of added, removed and changed records between two rows. Cached, because
    nearly all rows of a block list are identical."""
    count = _Count(is_shown=False)
    count.take_all(_compare_rows(ROOT, old, new))
    return count.added, count.removed, count.changed


def _records(rrset: RRset | None) -> frozenset[_Written]:
    if rrset is None:
        return frozenset()
    return frozenset((rrset.ttl_s, rrset.spelled_owner, each) for each in rrset.written_rdatas)


def compute_extent(
    snapshot: LmdbSnapshot,
    zones: Iterable[ZoneDiff],
    shown: ReadFilter,
    effects: Effects | None = None,
    *,
    is_itemized: bool = False,
) -> Extent:
    """Count the zones and records affected by the diffs *zones*. *snapshot* is the store after the
    change or, if the pending writes are passed as *effects*, before it.

    Only the zones that *shown* may name are counted, and only readable records are samples.
    """
    store = ZoneContents(snapshot, effects)
    created = deleted = records_created = of_deleted = 0
    count = _Count(readable=shown, lines_max=ITEMIZED_MAX if is_itemized else FIRST_MAX)
    for diff in (each for each in zones if shown.may_name_zone(each.apex)):
        before, after = diff.zone_id_before, diff.zone_id_after
        count.is_shown = before == after or shown.may_read_zone(diff.apex)
        count.apex = diff.apex
        if before and before == after:
            count.take_all(diff.diff)
        elif before and after:
            store.compare(before, after, count)
        elif after:
            created, records_created = created + 1, records_created + store.records(diff, after)
            _show_zone(count, "+", store.rows(after))
        else:
            deleted, of_deleted = deleted + 1, of_deleted + store.records(diff, before)
            _show_zone(count, "-", store.rows(before))
        for name, entries in store.compare_overlays(diff):
            # Deleting a zone does not unhide the records that its views were hiding.
            count.take_overlay(name, (each for each in entries if after or each.rrtype != HIDDEN))
    return Extent(
        created, deleted, count.added, count.removed + of_deleted, count.changed, records_created,
        (*count.lines["-"], *count.lines["+"]), count.hidden, count.unhidden, count.pools,
        is_itemized and max(map(len, count.lines.values())) < ITEMIZED_MAX,
    )  # fmt: skip


def _show_zone(count: _Count, sign: str, rows: Iterator[tuple[WireName, Node]]) -> None:
    lines = count.lines[sign]
    while count.is_shown and len(lines) < count.lines_max and (row := next(rows, None)) is not None:
        owner, node = row
        for rrtype in sorted(node.keys() - OF_SIGNER - {SOA}):
            count.show(sign, owner, node[rrtype], _records(node[rrtype]))


class ZoneContents:
    """Reads zones by id from *snapshot*, as if the pending writes *effects* had been applied."""

    def __init__(self, snapshot: LmdbSnapshot, effects: Effects | None):
        effects = effects or Effects()
        self._snapshot = snapshot
        self._headers = {new.header.zone_id: new.header for new in effects.zones if new.header}
        self._changes = {new.rows.zone_id: new.rows for new in effects.zones if new.rows}

    def records(self, diff: ZoneDiff, zone_id: int) -> int:
        """Return the number of records stored under *zone_id* for the zone that *diff* changes."""
        if (rows := self._changes.get(zone_id)) is not None:
            stored = (self._snapshot.node(zone_id, owner) or {} for owner in rows.changed)
            growth = sum(_size(node or {}) for node in rows.changed.values())
            return rows.tally.records + growth - sum(map(_size, stored))
        header = self._header(diff.apex, zone_id)
        return 0 if header is None else header.records

    def _header(self, apex: WireName, zone_id: int) -> ZoneHeader | None:
        header = self._headers.get(zone_id) or self._snapshot.zone(apex)
        if header is not None and header.zone_id == zone_id:
            return header
        dead = self._snapshot.dead_zone(zone_id)
        return None if dead is None else dead.header

    def compare_overlays(self, diff: ZoneDiff) -> Iterator[tuple[str, Iterable[RRsetDiff]]]:
        """Yield the name and the differences of each overlay that *diff* changes. Deleting or
        restoring a zone also deletes or restores its overlays."""
        ids = diff.zone_id_before, diff.zone_id_after
        if all(ids) and not diff.has_other_overlays:
            yield from ((overlay.name, overlay.edited) for overlay in diff.overlays)
            return
        old, new = (self._overlays(diff.apex, zone_id) for zone_id in ids)
        for overlay in diff.overlays:
            nodes = new.setdefault(overlay.name, {})
            for entry in overlay.edited:
                node = {**nodes.get(entry.owner, {}), entry.rrtype: entry.after}
                nodes[entry.owner] = {rrtype: rrset for rrtype, rrset in node.items() if rrset}
        yield from ((overlay.name, overlay.edited) for overlay in compare_contents(old, new))

    def _overlays(self, apex: WireName, zone_id: int) -> dict[str, dict[WireName, Node]]:
        header = self._header(apex, zone_id) if zone_id else None
        overlays = header.overlays if header else ()
        return {overlay.name: dict(self._snapshot.walk(overlay.zone_id)) for overlay in overlays}

    def rows(self, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield each owner name stored under *zone_id*, with its RRsets."""
        changed = self._changed(zone_id)
        yield from ((owner, node) for owner, node in changed.items() if node)
        for key, value in self._stored(zone_id):
            if (owner := parse_owner_key(key[4:])) not in changed:
                yield owner, parse_node(value)

    def pending(self, zone_id: int) -> dict[WireName, Node]:
        """Return the nodes that the pending writes put under *zone_id*; a deleted one is empty."""
        return {owner: node or {} for owner, node in self._changed(zone_id).items()}

    def differences(self, before: int, after: int) -> Iterator[RRsetDiff]:
        """Yield the RRsets of the names that may differ between the zone versions with ids *before*
        and *after*."""
        pending = self.pending(after)
        for owner, node in pending.items():
            yield from _compare(owner, self._snapshot.node(before, owner) or {}, node)
        for key, old_row, new_row in self._differing_rows(before, after):
            if (owner := parse_owner_key(key)) not in pending:
                yield from _compare_rows(owner, old_row, new_row)

    def _changed(self, zone_id: int) -> Mapping[WireName, Node | None]:
        rows = self._changes.get(zone_id)
        return {} if rows is None else rows.changed

    def _stored(self, zone_id: int) -> Iterator[_Row]:
        return chain.from_iterable(self._snapshot.stored_rows(zone_id, _ROWS_AT_ONCE))

    def compare(self, before: int, after: int, count: _Count) -> None:
        """Add the differences between the zone versions with ids *before* and *after* to
        *count*."""
        changed = self._changed(after)
        for owner, new in changed.items():
            count.take_all(_compare(owner, self._snapshot.node(before, owner) or {}, new or {}))
        counted = set(map(owner_key, changed))
        for key, old_row, new_row in self._differing_rows(before, after):
            if key not in counted:
                count.take_rows(key, old_row, new_row)

    def _differing_rows(self, before: int, after: int) -> Iterator[tuple[bytes, bytes, bytes]]:
        """Yield (owner key, old row, new row) where the zones with ids *before* and *after* differ;
        a missing row is b''. Rows are compared unparsed, because most are equal."""
        old = ((key[4:], value) for key, value in self._stored(before))
        new = ((key[4:], value) for key, value in self._stored(after))
        one, other = next(old, _END), next(new, _END)
        while one is not _END or other is not _END:
            if one == other:
                one, other = next(old, _END), next(new, _END)
            elif one[0] == other[0]:
                yield one[0], one[1], other[1]
                one, other = next(old, _END), next(new, _END)
            elif one[0] < other[0]:
                yield one[0], one[1], b""
                one = next(old, _END)
            else:
                yield other[0], b"", other[1]
                other = next(new, _END)


def _size(node: Node) -> int:
    return sum(len(rrset.rdatas) for rrset in node.values())


def _compare_rows(owner: WireName, old: bytes, new: bytes) -> Iterator[RRsetDiff]:
    return _compare(owner, parse_node(old) if old else {}, parse_node(new) if new else {})


def _compare(owner: WireName, old: Node, new: Node) -> Iterator[RRsetDiff]:
    for rrtype in sorted({*old, *new}):
        yield RRsetDiff(owner, rrtype, old.get(rrtype), new.get(rrtype))
