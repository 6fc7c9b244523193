"""List a zone's records as one view sees them, each marked as the view's own, inherited or
hidden."""

import heapq
from collections.abc import Generator, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import chain, groupby
from operator import itemgetter
from typing import Final, Literal, NamedTuple

from dns_node.cluster.operations.comments import find_comment
from dns_node.cluster.operations.derived_marks import shown_comment
from dns_node.cluster.operations.note_keys import parse_key
from dns_node.cluster.operations.record_notes import (
    disabled_records,
    disabled_texts,
    read_record_note,
    search_record_notes,
    stored_record_notes,
)
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.differences import hidden_types, merge
from dns_node.dns.zone.node_row import owner_key, parse_owner_key
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.overlay import seen_node
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.records.search import RowFilter
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.known_views import check_view, view_overlays, visibility_in
from dns_node.service.reading import find_holder, rrsets_of
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, AXFR, NSEC, NSEC3, SOA, A

State = Literal["own", "base", "hidden"]
OWN: Final = "own"
BASE: Final = "base"
HIDDEN: Final = "hidden"

_LAST_KEY: Final = b"\xff" * 64
"""A sentinel that sorts after every owner key, because a label has at most 63 octets."""
_END: Final[tuple[bytes, Iterator[tuple[bytes, bytes]]]] = (_LAST_KEY, iter(()))


class Marked(NamedTuple):
    """An RRset, marked as a view's own, inherited or hidden. A hidden RRset carries the base zone's
    records, if there are any; the type ANY represents a hidden name."""

    rrset: RRset
    state: State


class ZoneRecords:
    """Reads the zone at *apex* as the view *view_name* sees it ('': the base zone).

    With *is_differences_only*, records inherited from the base zone are left out.  With
    *has_disabled*, an RRset whose records are all disabled is included as an empty RRset. With
    *shown*, only the RRsets that pass this filter are listed.
    """

    def __init__(
        self,
        snapshot: LmdbSnapshot,
        apex: WireName,
        header: ZoneHeader,
        view_name: str = "",
        *,
        is_differences_only: bool = False,
        has_disabled: bool = False,
        shown: ReadFilter | None = None,
    ):
        self._shown = None if shown is None or shown.may_read_zone(apex) else shown
        self._has_disabled = has_disabled
        self._snapshot, self._is_differences_only = snapshot, is_differences_only
        self.apex, self.header, self.view_name = apex, header, view_name
        self._overlay = header.overlay(view_name)

    def _node(self, zone_id: int, owner: WireName) -> Node:
        return self._snapshot.node(zone_id, owner) or {}

    @cached_property
    def _has_notes(self) -> bool:
        return any(stored_record_notes(self._snapshot, self.apex, self.view_name))

    def comment_on(self, owner: WireName, rrtype: int) -> str:
        """Return the comment on an RRset of the base zone; '' if there is none or if a view is
        being read."""
        if self.view_name or not self._has_notes:
            return ""
        return find_comment(self._snapshot, self.apex, owner, rrtype)

    def noted_names(self) -> Iterator[str]:
        """Yield the text of each name for which `comment_on` may have a comment."""
        notes = () if self.view_name else stored_record_notes(self._snapshot, self.apex)
        return (key.split(" ")[2] for key, _ in notes)

    def disabled_records_of(self, owner: WireName, marked: Marked) -> list[str]:
        """Return the data of the disabled records that belong to *marked*."""
        if not self._has_notes or marked.state == HIDDEN:
            return []
        rrset = marked.rrset
        note = read_record_note(self._snapshot, self.apex, owner, rrset.rrtype, self.view_name)
        is_inherited = self.view_name and marked.state == BASE
        return disabled_texts(note, rrset.rrtype, None if is_inherited else rrset)

    def disabled_rrsets(self) -> Iterator[tuple[WireName, RRset] | None]:
        """Yield (owner, RRset of disabled records) for each RRset that has any, and None for each
        other note, so that the caller can pause.  For a view, only its own are included."""
        rows = self._overlay if self.view_name else self.header
        for (owner, rrtype), note in search_record_notes(self._snapshot, self.apex, self.view_name):
            if not note.disabled:
                yield None
                continue
            served = self._node(rows.zone_id, owner).get(rrtype) if rows else None
            if found := disabled_records(note, rrtype, served):
                ttl_s = served.ttl_s if served else note.ttl_s
                yield owner, RRset(rrtype, ttl_s, tuple(each.spelled for each in found))

    def _with_disabled(self, owner: WireName, found: list[Marked]) -> list[Marked]:
        """Return *found* with an empty RRset for each type that has only disabled records."""
        by_type = {each.rrset.rrtype: each for each in found}
        for (_, rrtype), note in search_record_notes(
            self._snapshot, self.apex, self.view_name, owner
        ):
            is_served = rrtype in by_type and by_type[rrtype].state != HIDDEN
            if not is_served and disabled_records(note, rrtype, None):
                state: State = OWN if self.view_name else BASE
                by_type[rrtype] = Marked(RRset(rrtype, note.ttl_s, ()), state)
        return [by_type[rrtype] for rrtype in sorted(by_type)]

    def _noted_keys(
        self, wanted: RowFilter, after: WireName | None
    ) -> Generator[tuple[list[bytes], None], None, list[bytes]]:
        """Return the sorted owner keys of the names following *after* whose notes may match a
        search: those with disabled records, or with a *wanted* word in a comment. Meanwhile, yield
        empty results of `search`."""
        found, start = set(), None if after is None else owner_key(after)
        for key, value in stored_record_notes(self._snapshot, self.apex, self.view_name):
            yield [], None
            mark = shown_comment(key, value) if wanted.words and '"derived"' in value else ""
            subject = parse_key(key) if wanted.is_in_note(f"{value} {mark}".lower()) else None
            if subject and subject[1] and is_subdomain(subject[1], self.apex):
                found.add(owner_key(subject[1]))
        return sorted(key for key in found if start is None or key > start)

    def at(self, owner: WireName) -> list[Marked]:
        """Return the RRsets at *owner*, in the order of their types."""
        return self._mark(owner, self._node(self.header.zone_id, owner))

    def _mark(self, owner: WireName, base: Node) -> list[Marked]:
        if self._overlay is None:
            found = [Marked(base[rrtype], BASE) for rrtype in sorted(base)]
        else:
            row = self._node(self._overlay.published_id, owner)
            found = _mark(
                base, self._node(self._overlay.zone_id, owner), seen_node(base, row) or {}
            )
        if self._has_disabled and self._has_notes:
            found = self._with_disabled(owner, found)
        if self._shown is not None:
            found = [
                each
                for each in found
                if each.rrset.rrtype not in (NSEC, NSEC3)  # They reveal their neighbours.
                and self._shown.may_read(self.apex, owner, each.rrset.rrtype)
            ]
        if self._is_differences_only:
            return [m for m in found if m.state != BASE and m.rrset.rrtype not in OF_SIGNER]
        return found

    def search(
        self, wanted: RowFilter, after: WireName | None = None
    ) -> Iterator[tuple[list[bytes], list[Marked] | None]]:
        """Yield the names following *after* in canonical order: ([owner key], RRsets) for a name
        that may match *wanted*, and (owner keys, None) for names that certainly don't. That
        list may be empty, so that the caller can pause. It has no name without readable records."""
        if self._shown is None:
            return self._search(wanted, after)
        return self._search_subtree(wanted, after, self._shown.readable_subtree(self.apex))

    def _search_subtree(
        self, wanted: RowFilter, after: WireName | None, top: WireName
    ) -> Iterator[tuple[list[bytes], list[Marked] | None]]:
        starts = filter(None, (after, self._snapshot.predecessor(self.header.zone_id, top)))
        prefix = owner_key(top)
        for keys, marked in self._search(wanted, max(starts, key=owner_key, default=None)):
            if keys and keys[0][: len(prefix)] > prefix:
                return
            yield (keys, marked) if marked else ([], None)

    def _search(
        self, wanted: RowFilter, after: WireName | None
    ) -> Iterator[tuple[list[bytes], list[Marked] | None]]:
        overlay = self._overlay
        needs_notes = self._has_disabled or wanted.looks_at_data
        keys = (yield from self._noted_keys(wanted, after)) if needs_notes else []
        noted = ((key, b"") for key in keys)
        zone_ids = [] if overlay is None else [overlay.zone_id]
        base: Iterator[tuple[bytes, bytes]] = iter(())
        if not self._is_differences_only:
            zone_ids += [] if overlay is None else [overlay.published_id]
            base = self._snapshot.rows_after(self.header.zone_id, after)
        others = heapq.merge(noted, *(self._snapshot.rows_after(each, after) for each in zone_ids))
        # These are usually few.  Merging them with the base zone by hand takes half the time.
        groups = groupby(others, key=itemgetter(0))
        other, rows = next(groups, _END)
        for batch, matching in chain(wanted.scan(base), [([(_LAST_KEY, b"")], {})]):
            passed: list[bytes] = []
            for key, row in batch:
                if key < other and key not in matching:
                    passed.append(key)
                    continue
                if passed:
                    yield passed, None
                    passed = []
                while other < key:
                    yield [other], self._at_key(other) if self._may_match(wanted, rows) else None
                    other, rows = next(groups, _END)
                if not row:
                    return
                is_match = key in matching
                if other == key:
                    is_match = is_match or self._may_match(wanted, rows)
                    other, rows = next(groups, _END)
                yield [key], self._at_key(key) if is_match else None
            if passed:
                yield passed, None

    def _may_match(self, wanted: RowFilter, rows: Iterable[tuple[bytes, bytes]]) -> bool:
        """Return whether *wanted* may match any of the view's *rows* for a name, or the base zone's
        row for that name. An empty row stands for a comment or disabled records, and always counts
        as a possible match."""
        for key, row in rows:
            if not row or wanted.may_match(key, row):
                return True
            # The view's own records may hide those of the base zone, which are then listed.
            base = self._snapshot.stored_row(self.header.zone_id, key)
            if base and wanted.may_match(key, base):
                return True
        return False

    def _at_key(self, key: bytes) -> list[Marked]:
        return self.at(parse_owner_key(key))

    def _walk(self) -> Iterator[tuple[WireName, list[Marked]]]:
        for keys, marked in self.search(RowFilter()):
            if marked:
                yield parse_owner_key(keys[0]), marked

    def select(self, owner: WireName, rrtype: int | None) -> Iterator[tuple[WireName, Marked]]:
        """Yield the RRsets of *rrtype* at *owner* (None: all types; AXFR: the whole zone).  The SOA
        comes first, and each RRset is followed by its RRSIG records."""
        nodes = self._walk() if rrtype == AXFR else [(owner, self.at(owner))]
        for name, marked in nodes:
            for each, state in sorted(marked, key=lambda one: one.rrset.rrtype != SOA):
                for rrset in rrsets_of({each.rrtype: each}):
                    if rrtype in (None, AXFR, rrset.rrtype) or rrset.rrtype == ANY:
                        yield name, Marked(rrset, state)

    def find_differing(self, owner: WireName, rrtype: int | None) -> list[str]:
        """Return the views that override or hide the records of *rrtype* (None: any type) at
        *owner*."""
        found = []
        for overlay in view_overlays(self.header):
            if own := self._node(overlay.zone_id, owner):
                base = without_signing(self._node(self.header.zone_id, owner))
                marked = _mark(base, own, merge(base, own))
                if any(m.state != BASE and rrtype in (None, m.rrset.rrtype) for m in marked):
                    found.append(overlay.name)
        return found

    def has_pool(self, owner: WireName, rrtype: int | None) -> bool:
        """Return whether a pool manages the base zone's records of *rrtype* (None: any type) at
        *owner*."""
        overlay = self.header.overlay(POOLS)
        return bool(overlay and rrtype in (None, A, AAAA) and self._node(overlay.zone_id, owner))


def _mark(base: Node, own: Node, seen: Node) -> list[Marked]:
    """Mark each RRset at one name as own, inherited or hidden.  *own* has the view's differences
    from *base*, and *seen* is the merged result."""
    plain, hidden = without_signing(base), hidden_types(own)
    found = []
    for rrtype in sorted({*seen, *plain, *hidden}):
        if rrtype in seen:
            is_own = rrtype not in base or seen[rrtype].rdatas != base[rrtype].rdatas
            found.append(Marked(seen[rrtype], OWN if is_own or rrtype in own else BASE))
        else:
            found.append(Marked(plain.get(rrtype, RRset(rrtype, 0, ())), HIDDEN))
    return found


def check_reading(
    sections: Sequence[ViewSection],
    view_name: str,
    header: ZoneHeader | None,
    *,
    is_differences_only: bool = False,
) -> None:
    """Raise InputError if the view *view_name* is neither configured in *sections* nor present in
    the zone with *header*, or if differences are requested without a view."""
    if view_name:
        check_view(sections, view_name, header)
    elif is_differences_only:
        raise InputError([Problem("", "only a view has differences.", "Name one.")])


def open_zone(
    snapshot: LmdbSnapshot,
    sections: Sequence[ViewSection],
    apex: WireName,
    header: ZoneHeader,
    view_name: str,
    *,
    is_differences_only: bool = False,
    has_disabled: bool = False,
    shown: ReadFilter | None = None,
) -> ZoneRecords:
    """Return the records of the zone at *apex* for a view ('': the base zone).

    Raises InputError if there is no such view, or if the zone is private to other views. With
    *is_differences_only*, a zone that is private to other views may be read too.
    """
    check_reading(sections, view_name, header, is_differences_only=is_differences_only)
    visibility = visibility_in(snapshot, sections)
    if view_name and not is_differences_only and not visibility.is_visible(apex, view_name):
        owners = visibility.views_listing(apex)
        what = f"the zone {name_text(apex)} does not exist for the view {view_name}."
        raise InputError(
            [Problem("", what, f"It is private to: {', '.join(owners) or 'no view'}.")]
        )
    return ZoneRecords(
        snapshot,
        apex,
        header,
        view_name,
        is_differences_only=is_differences_only,
        has_disabled=has_disabled,
        shown=shown,
    )


def find_zone_of(
    snapshot: LmdbSnapshot,
    sections: Sequence[ViewSection],
    owner: WireName,
    rrtype: int | None,
    view_name: str = "",
    apex: WireName | None = None,
) -> tuple[WireName, ZoneHeader] | None:
    """Return the zone that holds the records of *rrtype* at *owner* for a view ('': all zones
    count).

    If *apex* is given, only that zone is considered.  If the view can see no matching zone, the
    closest zone of any view is returned.
    """
    if apex is not None:
        header = snapshot.zone(apex)
        return (apex, header) if header and is_subdomain(owner, apex) else None
    seen = (
        visibility_in(snapshot, sections).zones_for(snapshot, view_name, PUBLIC)
        if view_name
        else snapshot
    )
    return find_holder(seen, owner, rrtype) or find_holder(snapshot, owner, rrtype)
