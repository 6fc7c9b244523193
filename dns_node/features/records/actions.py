"""API actions that list and search records."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import Annotated, Protocol

import msgspec
from msgspec import UNSET, Meta

from dns_node.cluster.operations.needs import plain
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import parse_owner_key
from dns_node.features.records.display import add_display
from dns_node.features.records.edits import records_of
from dns_node.features.records.networks import check_networks, has_address
from dns_node.features.records.search import RowFilter, is_type, select_zones
from dns_node.features.records.zone_records import (
    BASE,
    HIDDEN,
    Marked,
    ZoneRecords,
    check_reading,
    find_zone_of,
    open_zone,
)
from dns_node.features.records.zones import find_zone, to_read_in_zone
from dns_node.features.transfers.secondary_listing import AWAITED, SecondaryListing
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Limit, RecordSet, RecordSets, ViewName
from dns_node.service.actions.paging import read_name, read_parameter
from dns_node.service.known_views import find_sections, view_overlays, visibility_in
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.service.slices import Slices
from dns_node.service.uploaded_lists import find_uploaded_lists
from dns_node.store.reader import LmdbReader
from dns_node.wire.display import display_name, display_rdata, may_differ
from dns_node.wire.names import ROOT, ParseError, name_text, parse_name
from dns_node.wire.rdata import is_meta_type, parse_type, spell_rdata, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.spelling import without_spelling

LOOKED_AT_MAX = 20_000
"""Maximum number of names examined per search request; the next page continues from there."""

_Start = tuple[ZoneRecords, WireName | None]
"""A zone to search, and the name after which to begin (None: all of it)."""


class RecordQuery(msgspec.Struct, forbid_unknown_fields=True):
    """Filters for listing records.

    *type* selects a record type; *name* and *content* match a substring of the name and of the
    data. *after* is the `next` value of the previous page. *view* lists the records of that view,
    including hidden ones; adding *differences* omits the records inherited from the base zone.
    *disabled* also lists RRsets whose records are all disabled.

    Each word of *search* must occur in the name, the data or the comment (ignoring case), or equal
    the type. A type name in capitals matches only the type. Internationalized names and text also
    match in their Unicode form. A network, as a word or as *content*, matches the addresses in it,
    and an address matches in any spelling. If *lists* is false, a search of all zones leaves out
    the uploaded block lists that any clients have.
    """

    name: Annotated[str, Meta(max_length=255)] = ""
    type: str | None = None
    content: Annotated[str, Meta(max_length=1000)] = ""
    search: Annotated[str, Meta(max_length=1000)] = ""
    after: str | None = None
    limit: Limit = 100
    view: ViewName | None = None
    differences: bool = False
    disabled: bool = False
    lists: bool = True


class RecordSetQuery(msgspec.Struct, forbid_unknown_fields=True):
    """Selects the *view* to read, and the *zone* if it is not the closest enclosing one. With
    *disabled*, an RRset is returned even if all its records are disabled."""

    view: ViewName | None = None
    zone: str | None = None
    disabled: bool = False


class RecordListing:
    """Lists the records of one zone."""

    def __init__(self, secondaries: SecondaryListing):
        self._secondaries = secondaries

    @action(
        "GET /v1/zones/{zone}/rrsets",
        RecordSets,
        right=to_read_in_zone,
        query=RecordQuery,
        is_search=True,
    )
    async def list_records(self, call: Call[RecordQuery]) -> RecordSets:
        """List those records of a zone that the account may read, in canonical order."""
        query = call.query
        with call.api.store.snapshot() as snapshot:
            if self._secondaries.header(snapshot, call.name("zone")) is AWAITED:
                return RecordSets([])
            apex, header = find_zone(call, snapshot)
            sections = find_view_sections(call, snapshot)
            zone = open_zone(
                snapshot,
                sections,
                apex,
                header,
                query.view or "",
                is_differences_only=query.differences,
                has_disabled=query.disabled,
                shown=call.read_filter(),
            )
            found, last = await _search(call, [(zone, read_name(query.after))], _row_filter(query))
        views = [] if query.view else [overlay.name for overlay in view_overlays(header)]
        return RecordSets(found, last and name_text(last[1]), views or UNSET)


class HasView(Protocol):
    """A query that may name a view."""

    view: str | None


def find_view_sections(call: Call[HasView], snapshot: LmdbReader) -> Sequence[ViewSection]:
    """Return the configured views if the request names a view, otherwise an empty tuple."""
    return find_sections(snapshot, call.api.settings) if call.query.view else ()


@action("GET /v1/records", RecordSets, right=Access.FILTERED, query=RecordQuery, is_search=True)
async def search_records(call: Call[RecordQuery]) -> RecordSets:
    """List the records that the account may read, in all zones. A page may be empty and still have
    a `next` value; continue the search from there."""
    after = read_parameter("after", _parse_place, call.query.after)
    with call.api.store.snapshot() as snapshot:
        wanted = _row_filter(call.query)
        zones = _readable_zones(call, snapshot, wanted, after)
        found, last = await _search(call, zones, wanted)
    return RecordSets(found, last and f"{name_text(last[1])}@{name_text(last[0])}")


def _row_filter(query: RecordQuery) -> RowFilter:
    rrtype = read_parameter("type", parse_type, query.type)
    check_networks(f"{query.search} {query.content}")
    return RowFilter(query.search, query.name, query.content, rrtype)


def _parse_place(text: str) -> tuple[WireName, WireName]:
    """Parse the page cursor NAME@ZONE into (zone, name). An @ within a name is escaped."""
    owner, mark, apex = text.partition(".@")
    if not mark:
        raise ParseError(f'"{text[:80]}" is not the next value of a previous page')
    return parse_name(apex), parse_name(f"{owner}.")


def _readable_zones(
    call: Call[RecordQuery],
    snapshot: LmdbReader,
    wanted: RowFilter,
    after: tuple[WireName, WireName] | None,
) -> Iterator[_Start | None]:
    """Yield the zones to search, starting at the (zone, name) cursor *after*. For a zone that the
    account may not read or that the view can't see, yield None, so that the caller can pause."""
    first, name = after or (None, None)
    header = None if first is None else snapshot.zone(first)
    begun = [] if first is None or header is None else [(first, header)]
    query = call.query
    view_name, is_only = query.view or "", query.differences
    sections = find_view_sections(call, snapshot)
    check_reading(sections, view_name, None, is_differences_only=is_only)
    hidden = () if is_only else visibility_in(snapshot, sections).hidden_from(view_name)
    if not query.lists:
        hidden = frozenset(hidden) | find_uploaded_lists(snapshot, call.api.settings)
    shown = call.read_filter()
    following = (
        search_view_zones(snapshot, first)
        if is_only
        else select_zones(snapshot, wanted, shown.may_read_in_zone, first)
    )
    for zone in chain(begun, following):
        if zone is None or zone[0] in hidden or not shown.may_read_in_zone(zone[0]):
            yield None
            continue
        records = ZoneRecords(
            snapshot,
            *zone,
            view_name,
            is_differences_only=is_only,
            has_disabled=query.disabled,
            shown=shown,
        )
        yield records, name if zone[0] == first else None


async def _search(
    call: Call[RecordQuery], zones: Iterable[_Start | None], wanted: RowFilter
) -> tuple[list[RecordSet], tuple[WireName, WireName] | None]:
    """Return a page of the matching records in *zones*, and the (zone, name) at which the page
    ends, or None on the last page."""
    query = call.query
    found: list[RecordSet] = []
    slices, looked_at, last = Slices(call.api.reactor), 0, (ROOT, b"")
    for start in zones:
        await slices.rest()
        if start is None:
            continue
        zone, after = start
        for keys, marked in zone.search(wanted, after):
            await slices.rest()
            if not keys:
                continue
            del keys[LOOKED_AT_MAX - looked_at :]
            key = keys[-1]
            if marked:
                rrsets = list(_match(zone, parse_owner_key(key), marked, query, wanted.rrtype))
                if found and len(found) + len(rrsets) > query.limit:
                    return found, (last[0], parse_owner_key(last[1]))
                found += rrsets
            last, looked_at = (zone.apex, key), looked_at + len(keys)
            if looked_at == LOOKED_AT_MAX:
                return found, (zone.apex, parse_owner_key(key))
    return found, None


def _match(
    zone: ZoneRecords,
    owner: WireName,
    marked: Iterable[Marked],
    query: RecordQuery,
    rrtype: int | None,
) -> Iterator[RecordSet]:
    """Yield the RRsets in *marked*, all at *owner*, that match the filters *query* and *rrtype*."""
    is_unicode = not (query.search + query.name + query.content).isascii()
    name = f"{name_text(owner)}\n{display_name(owner).lower()}" if is_unicode else name_text(owner)
    if query.name.lower() not in name:
        return
    for each in marked:
        rrset = each.rrset
        if rrtype not in (None, rrset.rrtype):
            continue
        kind = type_text(rrset.rrtype)
        words = [word for word in query.search.split() if word.upper() != kind]
        if any(map(is_type, words)):
            continue
        records = records_of(rrset)
        missing = [word.lower() for word in words if word.lower() not in name]
        if missing or query.content:
            data = _searched_data(zone, owner, each, records, is_unicode=is_unicode)
            text = "\n".join([*data, zone.comment_on(owner, rrset.rrtype)]).lower()
            if not all(word in text or has_address(" ".join(data), word) for word in missing):
                continue
            content = query.content
            if content and not any(content in one or has_address(one, content) for one in data):
                continue
        yield describe_records(zone, owner, each, records)


def _searched_data(
    zone: ZoneRecords, owner: WireName, marked: Marked, records: list[str], *, is_unicode: bool
) -> list[str]:
    """Return *records* and the RRset's disabled records, in every form that a search matches."""
    rrset, disabled = marked.rrset, zone.disabled_records_of(owner, marked)
    found = records + disabled
    if rrset.spelled_rdatas:
        found += records_of(without_spelling(rrset))
    if is_unicode:
        rdatas = (*rrset.written_rdatas, *(spell_rdata(rrset.rrtype, text) for text in disabled))
        found += (display_rdata(rrset.rrtype, rdata) for rdata in rdatas if may_differ(rdata))
    return found


def describe_records(
    zone: ZoneRecords, owner: WireName, marked: Marked, records: list[str]
) -> RecordSet:
    """Return the API representation of an RRset of *zone*; *records* is its data as text."""
    rrset, state = marked
    name = name_text(rrset.spelled_owner or owner)
    found = RecordSet(name, type_text(rrset.rrtype), rrset.ttl_s, records, name_text(zone.apex))
    if zone.view_name:
        found.state = state
    elif zone.header.overlays:
        found.views = zone.find_differing(owner, rrset.rrtype) or UNSET
    if state == BASE and zone.has_pool(owner, rrset.rrtype):
        found.pool = True
    found.comment = zone.comment_on(owner, rrset.rrtype) or UNSET
    found.disabled = zone.disabled_records_of(owner, marked) or UNSET
    add_display(found, owner, rrset)
    return found


@action(
    "GET /v1/rrsets/{name}/{type}", RecordSet, right=Access.CHECKED_INSIDE, query=RecordSetQuery
)
async def show_records(call: Call[RecordSetQuery]) -> RecordSet:
    """Return the records of one type at a name; with `view`, as served to that view's clients."""
    owner, rrtype, view_name = call.name("name"), call.rrtype(), call.query.view or ""
    if is_meta_type(rrtype):
        raise ActionError.of(
            Code.MALFORMED, f"{type_text(rrtype)} is not a type that a zone can hold."
        )
    named = read_parameter("zone", parse_name, call.query.zone)
    hint = ""
    with call.api.store.snapshot() as snapshot:
        sections = find_view_sections(call, snapshot)
        found = find_zone_of(snapshot, sections, owner, rrtype, view_name, named)
        apex = named or (found and found[0])
        call.require(Need("read", plain(apex) if apex else None, plain(owner), rrtype))
        if found is None:
            check_reading(sections, view_name, None)
        else:
            zone = open_zone(
                snapshot, sections, *found, view_name, has_disabled=call.query.disabled
            )
            for _, marked in zone.select(owner, rrtype):
                if marked.state != HIDDEN:
                    return describe_records(zone, owner, marked, records_of(marked.rrset))
                hint = f"They are hidden from the view {view_name}."
            if not view_name and (views := zone.find_differing(owner, rrtype)):
                hint = f"These views differ here: {', '.join(views)}."
    raise ActionError.of(
        Code.NOT_FOUND, f"There are no {type_text(rrtype)} records at {name_text(owner)}", hint
    )
