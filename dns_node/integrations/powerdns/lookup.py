"""Looks up zones, variants and editable records in the store for the PowerDNS API."""

from collections.abc import Iterator, Mapping
from functools import partial
from itertools import chain
from typing import NamedTuple, NoReturn

import msgspec

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.note_keys import split_variant
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import search_record_notes
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.notes import search_noted_variants
from dns_node.integrations.powerdns.secondaries import awaited_zones
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.request import Actor
from dns_node.service.changes.zone_signing import is_ours
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, A


class AnyQuery(msgspec.Struct):
    """Query type for endpoints that ignore all query parameters."""


class Variant(NamedTuple):
    """The zone at *apex* as the view *view_name* sees it ('': the base zone).  *header* is that of
    the base zone."""

    apex: WireName
    header: ZoneHeader
    view_name: str = ""

    def walk(self, snapshot: LmdbReader) -> Iterator[tuple[WireName, Node]]:
        """Yield the variant's owner names with their RRsets, in canonical order."""
        seen = OverlayReader(snapshot, self.view_name)
        return seen.walk((seen.zone(self.apex) or self.header).zone_id)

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
    header = snapshot.zone(apex) or awaited_zones(call, snapshot).get(apex)
    if header is None or (
        view_name and view_name not in find_variant_names(snapshot, apex, header)
    ):
        raise ActionError.of(Code.NOT_FOUND, "Not Found")
    return Variant(apex, header, view_name)


def find_variant_names(snapshot: LmdbReader, apex: WireName, header: ZoneHeader) -> list[str]:
    """Return the views that have a variant of the zone at *apex*, in order."""
    overlays = {overlay.name for overlay in header.overlays} - {POOLS}
    return sorted(overlays.union(search_noted_variants(snapshot, apex)))


def search_variants(call: Call, snapshot: LmdbReader) -> Iterator[Variant]:
    """Yield all zones, each followed by its variants."""
    for apex, header in chain(snapshot.zones(), awaited_zones(call, snapshot).items()):
        for view_name in ("", *find_variant_names(snapshot, apex, header)):
            yield Variant(apex, header, view_name)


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


def search_rrsets(
    call: Call, snapshot: LmdbReader, variant: Variant, name: str = ""
) -> Iterator[tuple[WireName, int, RRset | None, RecordNote]]:
    """Yield (owner, type, RRset, note) for the RRsets of *variant* that the account may see. The
    note holds comments and disabled records; the RRset is None where only a note exists. With
    *name*, yield only the RRsets whose owner has exactly that text.

    An account also sees the records that it may only update, without their comments. Clients
    replace whole RRsets, so they would delete the records that were hidden from them.
    """
    apex, header, view_name = variant
    only = _parse_exactly(name) if name else None
    if name and only is None:
        return
    zone, notes = plain(apex), dict(search_record_notes(snapshot, apex, view_name, only))
    shown = call.read_filter()
    may_read = shown.may_read_zone(apex)
    for (owner, rrtype), note in notes.items():
        if not may_read and not shown.may_read(apex, owner, rrtype):
            notes[owner, rrtype] = msgspec.structs.replace(note, comments=())

    def may_see(owner: WireName, rrtype: int) -> bool:
        return may_read or call.may(Need("update", zone, plain(owner), rrtype))

    signed = is_ours(snapshot, apex, header, call.api.store.keys())
    for owner, node in (
        variant.walk(snapshot) if only is None else [(only, variant.node(snapshot, only))]
    ):
        for rrtype, rrset in sorted(edited_records(node, is_signed_here=signed).items()):
            note = notes.pop((owner, rrtype), RecordNote())
            if may_see(owner, rrtype):
                yield owner, rrtype, rrset, note
    for (owner, rrtype), note in notes.items():
        if (note.comments or note.disabled) and may_see(owner, rrtype):
            yield owner, rrtype, None, note
