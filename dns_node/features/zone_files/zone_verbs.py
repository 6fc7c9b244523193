"""ZONE lists, describes, creates and deletes zones. ZONES and DROP are its older spellings."""

import re
from collections.abc import Iterator, Sequence
from typing import Annotated, Final

from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.messages import warning_line
from dns_node.dns.zone.entered_names import read_zone_name
from dns_node.dns.zone.owner import RELEASED, Owner, Secondary, compose_owner, is_upload, owner_of
from dns_node.dns.zone.record_line import parse_ttl
from dns_node.features.records import zone_states
from dns_node.features.records.change_verbs import change_records
from dns_node.features.records.lowered_ttls import expiry_text
from dns_node.features.records.zones import ZoneDetails, ZoneListing, ZoneQuery
from dns_node.features.transfers.secondary_listing import SecondaryListing
from dns_node.features.views.actions import ClearQuery, delete_differences
from dns_node.features.views.privacy import publish_zone, unpublish_zone
from dns_node.features.zone_files.actions import ZoneUploads
from dns_node.features.zone_files.decisions import Decision, Side, list_conflicts, resolve_conflicts
from dns_node.features.zone_files.file_alarms import RESUME
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import Name, View, Zone, owner_names, read_name
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import REFUSED, OkLine, VerbReply, refused
from dns_node.service.actions.results import Change, options_of
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.known_views import find_private
from dns_node.service.reports.answer import Unknown
from dns_node.service.requests.request import FORCE
from dns_node.service.slices import in_slices
from dns_node.store.suspension import parse_unlisted_file, suspension_key
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS

NO_LIMIT: Final = 2**62
_CLUSTER: Final = "cluster"
"""The source of a zone that was created, uploaded or promoted, and has no file to edit."""
_OPTIONS: Final = (*NAMES, FORCE)
_MISTAKEN_NAMES: Final = {
    "secondary|slave": "For a secondary zone, write: ZONE add-secondary ZONE PRIMARY",
    "forward|stub": "To forward a domain, see: HELP ROUTE",
    "primary|master": "For a primary zone, write only its domain after ZONE add.",
    "reverse": "For a reverse zone, write a network like 192.0.2.0/24.",
    r"db\..+|.+\.(db|txt)|.+\..+\.zone": "If you meant a zone file, write: LOAD FILE",
}
"""Patterns of valid zone names that may be meant as a zone type or a file, with their hints."""


def _read_server(text: str) -> WireName:
    if "," in text:
        raise bad_line("ns= takes one name.", "Repeat ns= for each name server.")
    name = read_name(text, "Write the host name of the name server.")
    if "." not in text and text.lower() != "localhost":
        raise bad_line(f'"{text}" is not a whole name.', "Write it like ns=ns1.example.com.")
    return name


def _read_new_name(text: str) -> str:
    if re.fullmatch(r"[0-9]{1,3}(\.[0-9]{1,3}){0,2}", text):
        octets = text.count(".") + 1
        network = f"{text}{'.0' * (4 - octets)}/{8 * octets}"
        raise bad_line(f"{text} is not a domain name.", f"For a reverse zone, write {network}")
    return text


def _read_ttl(text: str) -> int:
    try:
        return parse_ttl(text)
    except ParseError as error:
        raise bad_line(f"{error}.") from None


Ttl = Annotated[int, Kind("TTL", _read_ttl)]
Server = Annotated[WireName, Kind("NAME", _read_server, owner_names)]
NewName = Annotated[str, Kind("ZONE", _read_new_name)]
Template = Annotated[
    str, Kind("NAME", complete=lambda context: context.api.settings.zone_templates)
]

ZONE: Final = Verb(
    "ZONE",
    "list, create, publish, suspend or delete zones, or lower their TTLs",
    "A new zone gets SOA and NS records, and the records of a template from the setting "
    "zone_templates. Repeat ns= for each name server. A network such as 192.0.2.0/24 stands for "
    "its reverse zone. To create a zone from a file, use LOAD. HELP transfers.secondaries explains "
    "the options of secondary (slave) zones. With primaries, key=none and tls=none remove these "
    "options, and a zone of the cluster becomes a secondary zone.\n\n"
    "UNDO brings a deleted zone back. With view=NAME, remove keeps the zone and deletes only the "
    "differences of that view; without a zone, its differences in all zones.",
    rank=110,
    topic=Topic.ZONES,
    is_collected=True,
)
ZONES: Final = Verb("ZONES", "the same as ZONE list", rank=111)
DROP: Final = Verb("DROP", "the same as ZONE remove", rank=150, is_collected=True)


@form(ZONE, "list", "list the zones", example="ZONE list", also=("",))
@form(ZONES, "[list]")
def list_all() -> Invocation:
    for_json = Invocation(ZoneListing.list_zones, query=ZoneQuery(limit=NO_LIMIT))
    return Invocation(ZoneTable.zones, for_json=for_json)


@form(ZONE, "show ZONE", "show a zone's serial, size and source", example="ZONE show example.com")
def show_zone(zone: Zone) -> Invocation:
    return Invocation(ZoneListing.show_zone, {"zone": name_text(zone)}, render=_render_zone)


@form(
    ZONE,
    "add ZONE",
    "create a zone",
    example="ZONE add example.com ns=ns1.example.net",
    writes=_OPTIONS,
)
def add_zone(
    zone: NewName, *, ns: Sequence[Server] = (), template: Template | None = None
) -> Invocation:
    warnings = [
        f'"{zone}" is taken as the name of a new zone. {hint}'
        for pattern, hint in _MISTAKEN_NAMES.items()
        if re.fullmatch(pattern, zone.lower())
    ]
    try:
        name = name_text(read_zone_name(zone, warnings.append))
    except ParseError as error:
        raise bad_line(f"{error}.") from None
    return Invocation(
        ZoneUploads.create_zone,
        query=messages.ChangeOptions(),
        body=messages.NewZone(name, template=template, name_servers=list(map(name_text, ns))),
        subject=name,
        render=_render_created,
        explain=_explain_host,
        warnings=tuple(warnings),
    )


@form(
    ZONE,
    "remove [ZONE]",
    "delete a zone with all its records",
    example="ZONE remove example.com",
    writes=_OPTIONS,
)
@form(DROP, "[ZONE]", writes=_OPTIONS)
def remove_zone(zone: Zone | None = None, *, view: View = "") -> Invocation:
    if view:
        query = ClearQuery(zone=name_text(zone) if zone else None)
        return Invocation(delete_differences, {"view": view}, query, subject=f"view={view}")
    if zone is None:
        raise bad_line("the zone is missing.", "For example: ZONE remove example.com")
    return Invocation(change_records, body=Change(DropZone(zone), name_text(zone)))


@form(
    ZONE,
    "publish ZONE",
    "serve a private zone to all clients",
    example="ZONE publish example.com",
    writes=NAMES,
)
def publish(zone: Zone) -> Invocation:
    return Invocation(publish_zone, {"zone": name_text(zone)}, subject=name_text(zone))


@form(
    ZONE,
    "unpublish ZONE",
    "make a zone private without listing it in a view",
    example="ZONE unpublish example.com",
    writes=NAMES,
)
def unpublish(zone: Zone) -> Invocation:
    return Invocation(unpublish_zone, {"zone": name_text(zone)}, subject=name_text(zone))


@form(
    ZONE,
    "suspend ZONE",
    "stop serving a zone, but keep its records and keys",
    example="ZONE suspend example.com",
    writes=NAMES,
)
def suspend_zone(zone: Zone) -> Invocation:
    return Invocation(zone_states.suspend_zone, {"zone": name_text(zone)}, subject=name_text(zone))


@form(
    ZONE,
    "resume ZONE",
    "serve a suspended zone again",
    example="ZONE resume example.com",
    writes=NAMES,
)
def resume_zone(zone: Zone) -> Invocation:
    return Invocation(zone_states.resume_zone, {"zone": name_text(zone)}, subject=name_text(zone))


@form(
    ZONE,
    "lower-ttls ZONE [TTL]",
    "lower the TTLs before a move, by default to 300",
    example="ZONE lower-ttls example.com 60",
    writes=NAMES,
)
def lower_ttls(zone: Zone, ttl: Ttl = zone_states.LOW_TTL_S) -> Invocation:
    name, body = name_text(zone), zone_states.LowTtl(ttl)
    return Invocation(zone_states.lower_ttls, {"zone": name}, body=body, subject=name)


@form(
    ZONE,
    "restore-ttls ZONE",
    "put the old TTLs back",
    example="ZONE restore-ttls example.com",
    writes=NAMES,
)
def restore_ttls(zone: Zone) -> Invocation:
    return Invocation(zone_states.restore_ttls, {"zone": name_text(zone)}, subject=name_text(zone))


@form(
    ZONE, "conflicts", "list the edits of zone files that are held back", example="ZONE conflicts"
)
def conflicts() -> Invocation:
    return Invocation(list_conflicts)


@form(
    ZONE,
    "resolve ZONE SIDE [NAME]",
    "decide conflicts for the file, or for the served records",
    example=("ZONE resolve example.com served", "ZONE resolve example.com file www.example.com"),
    writes=_OPTIONS,
)
def resolve(zone: Zone, side: Side, name: Name | None = None) -> Invocation:
    return Invocation(resolve_conflicts, body=Decision(zone, side, name), subject=name_text(zone))


def _explain_host(error: Exception, call: Call[object, messages.NewZone]) -> VerbReply | None:
    """Add a caution to the refusal of a new zone whose name has records in the zone above."""
    if not isinstance(error, ActionError) or isinstance(error.answer, Unknown):
        return None
    name, apex = call.body.name, parse_name(call.body.name)
    with call.api.store.snapshot() as snapshot:
        above = snapshot.enclosing_zone(apex)
        node = snapshot.node(above[1].zone_id, apex) if above else None
    if not node or NS in node:
        return None
    reasons = (f"{each.detail} {each.cure}".strip() for each in error.problems)
    caution = warning_line(f"a zone would hide the records of {name} For a host, ADD: is enough.")
    return VerbReply((caution, *refused(name, *reasons).lines), REFUSED)


def _render_zone(zone: ZoneDetails, call: Call) -> Iterator[str]:
    expiry = expiry_text(zone.old_ttls_expire_at_ms) if zone.old_ttls_expire_at_ms else ""
    source = _CLUSTER if zone.source in ("http", compose_owner(RELEASED)) else zone.source
    is_whole = call.read_filter().may_read_zone(parse_name(zone.name))
    records = "0" if is_whole else f"SHOW {zone.name} AXFR prints those that you may read"
    facts = {
        "zone": zone.name,
        "suspended": "yes" if zone.suspended else "",
        "because": zone.unlisted_file and f"{zone.unlisted_file} is no longer listed. {RESUME}",
        "TTLs": expiry and f"lowered; the old ones run out of caches by {expiry}",
        "serial": str(zone.serial),
        "records": f"{zone.records} (EXPORT {zone.name} prints them)" if zone.records else records,
        "traffic": _traffic_text(zone),
        "source": zone.file or source,
        **(_secondary_facts(zone.secondary) if zone.secondary else {}),
        "signed": "yes" if zone.signed else "no",
        "views": ", ".join(zone.views or ()),
        "private to": "no view" if zone.private_to == [] else ", ".join(zone.private_to or ()),
        "pools": zone.pools,
        **(_grant_facts(zone.grants) if isinstance(zone.grants, messages.ZoneGrants) else {}),
    }
    return (f"{label:<12}{value}" for label, value in facts.items() if value)


def _traffic_text(zone: ZoneDetails) -> str:
    if not isinstance(zone.estimated_queries, int):
        return ""
    partial = "; the figures of some nodes are missing" if zone.traffic_is_partial else ""
    return f"{zone.estimated_queries:,} queries in 24 hours (an estimate from a sample{partial})"


def _secondary_facts(state: messages.SecondaryZoneState) -> dict[str, str | None]:
    return {
        "primaries": ", ".join(state.primaries),
        "key": state.key,
        "TLS": state.tls,
        "catalog": "yes" if state.is_catalog else state.catalog,
        "state": _trouble(state),
        "checked": time_text(state.checked_at_ms) if state.checked_at_ms else "",
        "next check": time_text(state.next_check_at_ms) if state.next_check_at_ms else "",
        "problem": state.problem,
    }


def _grant_facts(grants: messages.ZoneGrants) -> dict[str, str]:
    transfers = (*grants.transfer_from, *(f"key {name}" for name in grants.transfer_keys))
    updates = ", ".join(grants.update_from)
    if grants.update_needs_key:
        keys = " or ".join(grants.update_keys)
        updates = f"key {keys} from {updates}" if keys else "none: the listed keys were deleted"
    notified = ", ".join(grants.notify)
    facts = {"transfers": ", ".join(transfers), "updates": updates, "notify": notified}
    return {label: f"{text} (PowerDNS metadata)" for label, text in facts.items() if text}


def _render_created(made: messages.Changed, call: Call) -> Iterator[str]:
    yield from (f"  {line}" for line in (made.extent.first if made.extent else ()))
    yield from made.notes
    serials = ", ".join(f"{zone.name} serial {zone.serial}" for zone in made.zones)
    late = ", ".join((*made.not_visible_on, *made.unreachable))
    more = f"; not yet visible on: {late}" if late else ""
    if options_of(call).is_dry_run:
        more = " (dry run: nothing was changed)"
    yield OkLine(serials, made.revision, more)


class ZoneTable:
    """Prints the list of zones."""

    def __init__(self, secondaries: SecondaryListing):
        self._secondaries = secondaries

    @action(right=Access.FILTERED)
    async def zones(self, call: Call) -> VerbReply:
        """List each zone's name, serial, size and source, and its views if it is private."""
        heads, reactor = ("zone", "serial", "records", "source"), call.api.reactor
        rows, widths = [], list(map(len, heads))
        with call.api.store.snapshot() as snapshot:
            await self._secondaries.follow(snapshot)
            shown, found = call.read_filter(), self._secondaries.search(snapshot)
            zones = [z async for z in in_slices(found, reactor) if shown.may_read_in_zone(z[0])]
            states = await self._secondaries.describe(snapshot, zones, shown)
            private = find_private(snapshot, call.api.settings)
            async for apex, zone in in_slices(zones, reactor):
                source = _owner_text(owner_of(zone), apex, states.get(apex))
                if not shown.may_read_all:  # Paths, catalogs and accounts are left out.
                    source = "file" if source[0] == "/" else source.split()[0].rstrip(",")
                if apex in private:
                    source += f" (private to {', '.join(private[apex]) or 'no view'})"
                if zone.is_suspended and parse_unlisted_file(snapshot.value(suspension_key(apex))):
                    source += " (suspended: its file is no longer listed; see ZONE show)"
                elif zone.is_suspended:
                    source += " (suspended)"
                records = str(zone.records) if shown.may_read_zone(apex) else "-"
                rows.append((name_text(apex), str(zone.serial), records, source))
                widths = list(map(max, widths, map(len, rows[-1]), strict=False))
        lines = in_slices(table(heads, rows, widths), reactor)
        return VerbReply(tuple([line async for line in lines]))


def _owner_text(owner: Owner, apex: WireName, state: messages.SecondaryZoneState | None) -> str:
    """Return the listed text for a zone's *owner* (the source that manages the zone), or
    "-" if it has none."""
    if owner == RELEASED or is_upload(owner, apex):
        return _CLUSTER
    if state is None or not isinstance(owner, Secondary):
        return compose_owner(owner) or "-"
    text = f"secondary {state.catalog}" if state.catalog else "secondary"
    if owner.primary_serial is not None:
        text += f", serial {owner.primary_serial} there"
    if state.primaries:
        text += f", from {' '.join(state.primaries)}"
    trouble = _trouble(state) or (state.primaries and state.problem and "the last check failed")
    return f"{text} ({trouble})" if trouble else text


def _trouble(state: messages.SecondaryZoneState) -> str:
    if state.is_expired:
        return "expired"
    return "" if state.is_transferred else "not transferred yet"
