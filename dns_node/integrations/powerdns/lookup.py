"""Looks up zones, variants and editable records in the store for the PowerDNS API."""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, islice
from typing import Final, NamedTuple, NoReturn

import msgspec

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.note_keys import split_variant
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import search_record_notes
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import owner_key, parse_owner_key
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.records.row_text import parse_seen, seen_rows
from dns_node.features.records.search import RowFilter
from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.features.transfers.secondary_listing import AWAITED
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.notes import search_noted_variants
from dns_node.integrations.powerdns.secondaries import is_awaited, read_entries
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Actor
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire.names import ROOT, ParseError, name_text, parse_name
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, SOA, A

Found = tuple[WireName, int, RRset | None, RecordNote]
"""An owner, a type, the RRset and its note, which holds comments and disabled records. The RRset is
None where only a note exists."""

_NO_NOTE: Final = RecordNote()
_EVERYTHING: Final = RowFilter()
_NOTES_PER_ZONE: Final = 8


class AnyQuery(msgspec.Struct):
    """Query type for endpoints that ignore all query parameters."""


class Variant(NamedTuple):
    """The zone at *apex* as the view *view_name* sees it ('': the base zone).  *header* is that of
    the base zone."""

    apex: WireName
    header: ZoneHeader
    view_name: str = ""

    def node(self, snapshot: LmdbReader, owner: WireName) -> Node:
        """Return the variant's RRsets at *owner*."""
        seen = OverlayReader(snapshot, self.view_name)
        return seen.node((seen.zone(self.apex) or self.header).zone_id, owner) or {}


def parse_variant(text: str) -> tuple[WireName, str]:
    """Split a zone name such as ``example.com..office`` into the apex and the view ('' for the base
    zone). Raises ActionError if the name is invalid."""
    name, view_name = split_variant(text)
    try:
        return parse_name(name), view_name
    except ParseError as error:
        raise ActionError.of(
            Code.INVALID, f"Unable to parse DNS Name '{text[:300]}': {error}"
        ) from None


def find_zone(
    call: Call, snapshot: LmdbReader, text: str | None = None
) -> tuple[WireName, ZoneHeader]:
    """Return the apex and header of the zone named *text*, by default the one in the request path.
    Raises ActionError like `find_variant`."""
    return find_variant(call, snapshot, text)[:2]


def find_variant(call: Call, snapshot: LmdbReader, text: str | None = None) -> Variant:
    """Return the zone or variant named *text*, by default the one in the request path. Raises
    ActionError if it does not exist, or if the account may neither read nor change anything in
    it."""
    apex, view_name = parse_variant(replies.parse_id(call.path["zone"]) if text is None else text)
    if not may_see(call, apex):
        raise call.forbidden(f"read {plain(apex)}", partial(_may_see_at, call.actor, apex))
    header = AWAITED if is_awaited(call, snapshot, apex) else snapshot.zone(apex)
    if header is None or (
        view_name and view_name not in find_variant_names(snapshot, apex, header)
    ):
        raise ActionError.of(Code.NOT_FOUND, "Not Found")
    return Variant(apex, header, view_name)


def find_variant_names(
    snapshot: LmdbReader, apex: WireName, header: ZoneHeader, *, may_have_notes: bool = True
) -> list[str]:
    """Return the views that have a variant of the zone at *apex*, in order."""
    names = [overlay.name for overlay in header.overlays if overlay.name != POOLS]
    return sorted({*names, *search_noted_variants(snapshot, apex)} if may_have_notes else names)


def search_variants(
    call: Call,
    snapshot: LmdbReader,
    zones: Iterable[tuple[WireName, ZoneHeader] | None],
    is_wanted: Callable[[str], bool] = bool,
) -> Iterator[Variant | None]:
    """Yield the *zones*, and then the awaited secondary zones whose name *is_wanted*, each followed
    by its variants. Yield None now and then, so that the caller can pause."""
    listed = (
        parse_name(name) if is_wanted(name) else None for name in read_entries(call, snapshot)
    )
    awaited = (
        (apex, AWAITED) if apex and is_awaited(call, snapshot, apex) else None for apex in listed
    )
    keys, may_have_notes = (key for key, _ in snapshot.values(NOTE_PREFIX)), True
    has_view_notes = False
    for zone in chain(zones, awaited):
        if zone is None:
            yield None
            continue
        # Few stores have notes about views. A scan at the pace of the zones rules them out, which
        # saves a lookup for each later zone.
        if may_have_notes and not has_view_notes:
            some = list(islice(keys, _NOTES_PER_ZONE))
            has_view_notes, may_have_notes = ".." in " ".join(some), bool(some)
        yield Variant(*zone)
        for name in find_variant_names(snapshot, *zone, may_have_notes=may_have_notes):
            yield Variant(*zone, name)


def check_view(call: Call, snapshot: LmdbReader, view_name: str) -> None:
    """Raise ActionError unless a view named *view_name* exists."""
    if views_in_force(snapshot, call.api.settings).section(view_name) is None:
        hint = (
            "Give it a network first: a view needs clients, and a variant is named like its view."
        )
        raise ActionError.of(Code.INVALID, f"There is no view {view_name[:80]}.", hint)


def refuse_signing(apex: WireName) -> NoReturn:
    """Raise the ActionError that refuses to change a variant's keys: a variant uses the keys of the
    zone at *apex*."""
    raise ActionError.of(
        Code.INVALID, f"A variant has the keys of its zone; change those of {name_text(apex)}"
    )


def may_see(call: Call, apex: WireName) -> bool:
    """Return whether the account may read the zone or update any part of it. Update rights suffice,
    because clients read a zone before they write to it."""
    return _may_see_at(call.actor, apex, call.api.store.now_ms())


def _may_see_at(actor: Actor, apex: WireName, at_ms: int) -> bool:
    zone = plain(apex)
    return actor.may(Need("read", zone), at_ms) or actor.may_somewhere(Need("update", zone), at_ms)


def edited_records(node: Node, *, is_signed_here: bool) -> Mapping[int, RRset]:
    """Return the user-editable RRsets of *node*. Excludes the DNSSEC records that this cluster
    generates, and addresses derived from an ALIAS record."""
    found = without_signing(node) if is_signed_here else node
    if ALIAS not in found:
        return found
    return {rrtype: rrset for rrtype, rrset in found.items() if rrtype not in (A, AAAA)}


def _parse_exactly(text: str) -> WireName | None:
    """Return the name whose canonical text is exactly *text*, or None."""
    try:
        name = parse_name(text)
    except ParseError:
        return None
    return name if name_text(name) == text else None


class VisibleRecords:
    """The RRsets of *variant* that the account may see, with their notes. Run `read_notes` first.

    An account also sees the records that it may only update, without their comments. Clients
    replace whole RRsets, so they would delete the records that were hidden from them.
    """

    def __init__(self, call: Call, snapshot: LmdbReader, variant: Variant):
        self._call, self._snapshot, self._variant = call, snapshot, variant
        self._may_read = call.read_filter().may_read_zone(variant.apex)
        self._is_signed = is_ours(snapshot, variant.apex, variant.header, call.api.store.keys())
        self._notes: dict[tuple[WireName, int], RecordNote] = {}
        self._noted_names: set[str] = set()

    def read_notes(self, only: WireName | None = None) -> Iterator[tuple[WireName, RecordNote]]:
        """Read the notes of all names, or *only* of one, and yield each with its owner."""
        (apex, _, view_name), shown = self._variant, self._call.read_filter()
        for (owner, rrtype), note in search_record_notes(self._snapshot, apex, view_name, only):
            self._notes[owner, rrtype] = note
            self._noted_names.add(name_text(owner))
            if not self._may_read and not shown.may_read(apex, owner, rrtype):
                self._notes[owner, rrtype] = msgspec.structs.replace(note, comments=())
            yield owner, note

    def special_names(self) -> Container[str]:
        """Return the text of the names at which `at` may differ from `at_any_name`."""
        return (
            self._noted_names | {name_text(self._variant.apex)} if self._may_read else _AllNames()
        )

    def _may_see(self, owner: WireName, rrtype: int) -> bool:
        return self._may_read or self._call.may(
            Need("update", plain(self._variant.apex), plain(owner), rrtype)
        )

    def at_any_name(self, node: Node) -> Iterator[Found]:
        """Yield the editable RRsets of *node*, with the root as their owner, and without notes."""
        for rrtype, rrset in sorted(edited_records(node, is_signed_here=self._is_signed).items()):
            yield ROOT, rrtype, rrset, _NO_NOTE

    def at(self, owner: WireName, node: Node) -> Iterator[Found]:
        """Yield the visible RRsets of the *node* at *owner*."""
        _, header, view_name = self._variant
        for _, rrtype, rrset, _ in self.at_any_name(node):
            note = self._notes.pop((owner, rrtype), _NO_NOTE)
            if not self._may_see(owner, rrtype):
                continue
            if rrset and rrtype == SOA and header.is_suspended and not view_name:
                disabled = (rdata_text(SOA, rrset.written_rdatas[0]),)
                yield owner, SOA, None, RecordNote(note.comments, disabled, ttl_s=rrset.ttl_s)
            else:
                yield owner, rrtype, rrset, note

    def remaining_notes(self) -> Iterator[Found | None]:
        """Yield the notes that `at` has not returned, and None for each that is empty or hidden."""
        for (owner, rrtype), note in self._notes.items():
            is_shown = (note.comments or note.disabled) and self._may_see(owner, rrtype)
            yield (owner, rrtype, None, note) if is_shown else None


class _AllNames:
    def __contains__(self, name: object) -> bool:
        return True


def search_rrsets(
    call: Call,
    snapshot: LmdbReader,
    variant: Variant,
    name: str = "",
    wanted: RowFilter = _EVERYTHING,
) -> Iterator[Found | None]:
    """Yield the `VisibleRecords` of *variant*, and None now and then, so that the caller can pause.
    With *name*, yield only the RRsets whose owner has exactly that text. Those that certainly lack
    one of the words of *wanted* may be left out."""
    only = _parse_exactly(name) if name else None
    if name and only is None:
        return
    records, noted_keys = VisibleRecords(call, snapshot, variant), set()
    for owner, note in records.read_notes(only):
        yield None
        if not wanted.words or _has_words(owner, note, wanted.words):
            noted_keys.add(owner_key(owner))
    if only is not None:
        yield from records.at(only, variant.node(snapshot, only))
    rows = seen_rows(snapshot, variant.header, variant.view_name) if only is None else iter(())
    for batch, matching in wanted.scan(rows):
        yield None
        for key, row in batch if noted_keys else matching.items():
            if key in matching or key in noted_keys:
                yield from records.at(parse_owner_key(key), parse_seen(row))
    for found in records.remaining_notes():
        yield found if found and owner_key(found[0]) in noted_keys else None


def _has_words(owner: WireName, note: RecordNote, words: Sequence[str]) -> bool:
    """Return whether each of the lower-case *words* occurs in *owner* or in its *note*."""
    comments = (each.content for each in note.comments)
    text = " ".join((name_text(owner), *comments, *note.disabled, *note.given.values())).lower()
    return all(word in text for word in words)
