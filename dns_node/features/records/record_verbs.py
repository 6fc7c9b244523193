"""The console verbs SHOW and EXPORT, which print records as text."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Annotated, Final

from dns_node.cluster.operations.needs import plain
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.comment_lines import comment_lines
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.zone_text import ColumnFormat
from dns_node.features.records.actions import describe_records
from dns_node.features.records.edits import records_of
from dns_node.features.records.export_remarks import remark_on_export, remark_on_overlays
from dns_node.features.records.row_text import ZoneFileFormat, format_rows, seen_rows
from dns_node.features.records.zone_records import (
    BASE,
    HIDDEN,
    Marked,
    ZoneRecords,
    find_zone_of,
    open_zone,
)
from dns_node.features.transfers.awaited_zones import awaited_message
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import (
    PresentType,
    View,
    Zone,
    owner_names,
    read_name,
    suggest_zone,
)
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.replies import DONE, REFUSED, Detail, Verbatim, VerbReply
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.known_views import check_view, find_sections
from dns_node.service.signing.zone_signing import is_ours
from dns_node.service.slices import Slices, in_slices
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text, reverse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, AXFR, DS, SOA

SHOWN_OCTETS_MAX = 512 * 1024
"""Approximate limit on the output of SHOW for one name. Does not apply if a type is given."""


@dataclass(frozen=True, slots=True)
class Show:
    """The parsed arguments of SHOW. An *rrtype* of None selects all types."""

    owner: WireName
    rrtype: int | None
    view_name: str = ""
    zone: WireName | None = None
    is_differences_only: bool = False


@dataclass(frozen=True, slots=True)
class ExportZone:
    """The parsed arguments of EXPORT."""

    apex: WireName
    view_name: str = ""


NameOrAddress = Annotated[
    WireName, Kind("NAME", lambda text: read_name(reverse_name(text) or text), owner_names)
]

SHOW: Final = Verb(
    "SHOW",
    "print the records at a name",
    "The type AXFR prints the whole zone that holds the name. An IP address stands for its "
    "reverse name.\n\n"
    "zone=ZONE reads that zone, for example to see a delegation. view=NAME prints the records as "
    "that view has them; add differences to leave out those of the base zone.",
    rank=130,
    topic=Topic.RECORDS,
)
EXPORT: Final = Verb(
    "EXPORT",
    "print a zone as a zone file",
    "The file is sorted and has one record per line, so the same zone gives the same text. BIND, "
    "NSD and Knot load it, and so does LOAD. Signatures that the cluster makes are left out. "
    "Comments at the end name what else the file lacks.",
    rank=140,
    topic=Topic.ZONES,
)


def find_shown(
    snapshot: LmdbSnapshot, settings: Settings, wanted: Show, shown: ReadFilter | None = None
) -> ZoneRecords | None:
    """Return the zone that holds the *wanted* records, or None. Raises InputError if the view does
    not exist or cannot see the zone."""
    name = wanted.view_name
    sections = find_sections(snapshot, settings) if name else ()
    found = find_zone_of(snapshot, sections, wanted.owner, wanted.rrtype, name, wanted.zone)
    if found is not None:
        is_only = wanted.is_differences_only
        return open_zone(snapshot, sections, *found, name, is_differences_only=is_only, shown=shown)
    if name:
        check_view(sections, name)
    return None


def _find_readable(call: Call[Show], snapshot: LmdbSnapshot) -> ZoneRecords | None:
    """Like `find_shown`, for the account of *call*. Raises ActionError if it may read nothing of
    what it asks for."""
    wanted, shown, settings = call.query, call.read_filter(), call.api.settings
    if not shown.may_read_all:
        owner, rrtype, view_name = wanted.owner, wanted.rrtype, wanted.view_name
        sections = find_sections(snapshot, settings) if view_name else ()
        found = find_zone_of(snapshot, sections, owner, rrtype, view_name, wanted.zone)
        apex = wanted.zone or (found[0] if found else None)
        is_allowed = apex is not None and (
            (rrtype == AXFR and shown.may_read_in_zone(apex))
            or (rrtype is None and shown.has_right_at(apex, owner, "read"))
        )
        if not is_allowed:
            call.require(Need("read", plain(apex) if apex else None, plain(owner), rrtype))
    return find_shown(snapshot, settings, wanted, shown)


@form(
    SHOW,
    "NAME [TYPE] [differences]",
    "print the records of one type, or of all types",
    example=("SHOW www.example.com", "SHOW example.com AXFR"),
)
def show_name(
    name: NameOrAddress,
    type_: PresentType = ANY,
    differences: bool = False,
    *,
    view: View = "",
    zone: Zone | None = None,
) -> Invocation:
    if differences and not view:
        raise bad_line("only a view has differences.", "Add view=NAME.")
    wanted = Show(name, None if type_ == ANY else type_, view, zone, differences)
    return Invocation(show, query=wanted, for_json=Invocation(list_shown, query=wanted))


def note_local_name(call: Call, snapshot: StoreSnapshot, owner: WireName) -> Iterator[Detail]:
    """Yield a note if *owner* is a local name, which the verbs for records don't reach."""
    if call.read_filter().may_read_all:
        name = name_text(owner)
        entries = effective_value(call.api.settings, LOCAL_NAMES, snapshot.setting(LOCAL_NAMES))
        if any(each.name == name for each in entries):
            yield Detail(f"note: this is a local name; see LOCAL show {name[:-1]} and HELP LOCAL")


@action(right=Access.CHECKED_INSIDE)
async def show(call: Call[Show]) -> VerbReply:
    """Print the records at one name in master-file form (AXFR: of the whole zone)."""
    value = call.query
    name = name_text(value.owner)
    with call.api.store.snapshot() as snapshot:
        zone = _find_readable(call, snapshot)
        if zone is None:
            which = "" if value.zone is None else f" {name_text(value.zone)}"
            missing = f"no zone{which} here holds {name}; ZONE list shows the zones"
            return VerbReply((missing, *note_local_name(call, snapshot, value.owner)), REFUSED)
        lines, octets, slices = [], 0, Slices(call.api.reactor)
        for line in _record_lines(zone, value):
            await slices.rest()
            lines.append(line)
            octets += len(line)
            if octets > SHOWN_OCTETS_MAX and value.rrtype is None:
                lines.append(f"; there may be more: SHOW {name} TYPE prints one type in full")
                break
        remarks = (
            tuple(_remarks(zone, value)) if call.read_filter().may_read_zone(zone.apex) else ()
        )
    if lines:
        return VerbReply((*lines, *remarks))
    apex = name_text(zone.apex)
    if value.is_differences_only:
        where = f"zone {apex}" if value.rrtype == AXFR else name
        return VerbReply((f"; no such differences at {where} in the view {zone.view_name}",), DONE)
    kind = "records" if value.rrtype is None else f"{type_text(value.rrtype)} records"
    option = f" view={zone.view_name}" if zone.view_name else ""
    what = f"no {kind} at {name} in zone {apex}; SHOW {apex} AXFR{option} prints all of the zone"
    if value.rrtype == DS and value.owner == zone.apex:
        what = f"no DS records in zone {apex}; DNSSEC {apex} prints the one for its parent zone"
    return VerbReply((what, *remarks), REFUSED)


@action(right=Access.CHECKED_INSIDE)
async def list_shown(call: Call[Show]) -> messages.RecordSets:
    """Return the records that SHOW selects, for JSON output."""
    wanted = call.query
    rrsets, slices = [], Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        zone = _find_readable(call, snapshot)
        for owner, marked in () if zone is None else zone.select(wanted.owner, wanted.rrtype):
            await slices.rest()
            assert zone is not None
            rrsets.append(describe_records(zone, owner, marked, records_of(marked.rrset)))
    if not rrsets and not (zone and wanted.is_differences_only):
        raise ActionError.of(
            Code.NOT_FOUND, f"There are no such records at {name_text(wanted.owner)}"
        )
    return messages.RecordSets(rrsets)


def _record_lines(zone: ZoneRecords, wanted: Show) -> Iterator[str]:
    for owner, marked in zone.select(wanted.owner, wanted.rrtype):
        rrtype = marked.rrset.rrtype
        yield from comment_lines(owner, rrtype, zone.comment_on(owner, rrtype))
        yield from _mark(owner, marked) if zone.view_name else rrset_lines(owner, marked.rrset)


def _mark(owner: WireName, marked: Marked) -> Iterator[str]:
    """Yield the lines of an RRset in a view, marked with their source. Hidden records are commented
    out."""
    rrset, lines = marked.rrset, rrset_lines(owner, marked.rrset)
    if marked.state != HIDDEN:
        source = "base zone" if marked.state == BASE else "own"
        yield from (f"{line} ; {source}" for line in lines)
    elif rrset.rdatas:
        yield from (f"; hidden: {line}" for line in lines)
    else:
        kind = "(the whole name)" if rrset.rrtype == ANY else type_text(rrset.rrtype)
        yield f"; hidden: {name_text(owner)} {kind}"


def _remarks(zone: ZoneRecords, wanted: Show) -> Iterator[str]:
    """Yield comment lines that name the views and pools whose records differ from the ones
    shown."""
    owner, rrtype = wanted.owner, wanted.rrtype
    if rrtype == AXFR:
        yield from () if zone.view_name else remark_on_overlays(zone.header)
        return
    if not zone.view_name and (views := zone.find_differing(owner, rrtype)):
        yield f"; views that differ here: {', '.join(views)}"
    from_base = (each.rrset.rrtype for each in zone.at(owner) if each.state == BASE)
    if any(rrtype in (None, each) and zone.has_pool(owner, each) for each in from_base):
        yield "; a pool decides on these addresses: see POOL list"


@form(EXPORT, "ZONE", "print the zone, or a view's version of it", example="EXPORT example.com")
def export_zone(zone: Zone, *, view: View = "") -> Invocation:
    return Invocation(export, query=ExportZone(zone, view))


@action(right=lambda call: [Need("read", plain(call.query.apex))])
async def export(call: Call[ExportZone]) -> VerbReply:
    """Print one zone as a zone file."""
    value = call.query
    with call.api.store.snapshot() as snapshot:
        header = snapshot.zone(value.apex)
        if what := awaited_message(snapshot, call.api.settings, value.apex):
            return VerbReply((str(what),), REFUSED)
        if header is None:
            name = name_text(value.apex)
            near = call.read_filter().may_read_all and suggest_zone(snapshot, name)
            hint = f" {near}" if near else "; ZONE list shows the zones"
            return VerbReply((f"there is no zone {name}{hint}",), REFUSED)
        if value.view_name:
            sections = find_sections(snapshot, call.api.settings)
            open_zone(snapshot, sections, value.apex, header, value.view_name)
        is_signed_here = is_ours(snapshot, value.apex, header, call.api.store.keys())
        zone, reactor = ZoneRecords(snapshot, value.apex, header, value.view_name), call.api.reactor
        soa = next(zone.select(value.apex, SOA), None)
        columns = ColumnFormat((soa and soa[1].rrset.spelled_owner) or value.apex)
        text = ZoneFileFormat(columns, zone.comment_on, has_signing=not is_signed_here)
        noted = {name async for name in in_slices(zone.noted_names(), reactor)}
        lines = [Verbatim(columns.first_line)]
        parts = format_rows(seen_rows(snapshot, header, value.view_name), text, noted)
        async for part in in_slices(parts, reactor):
            lines += map(Verbatim, part.split("\n")[:-1])
        async for line in in_slices(remark_on_export(snapshot, call.api.settings, zone), reactor):
            lines.append(Verbatim(line))
    return VerbReply(tuple(lines))
