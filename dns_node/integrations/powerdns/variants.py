"""Creates and deletes zone variants. The variant ``example.com..office`` is the zone
``example.com.`` as served to the view `office`."""

from collections.abc import Sequence

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.note_keys import record_key, zone_key
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import write
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.views.contents import empty_view, fill_view
from dns_node.integrations.powerdns.changes import (
    check_soa,
    joined,
    make_planned,
    note_after,
    write_note,
)
from dns_node.integrations.powerdns.lookup import (
    Variant,
    check_view,
    find_variant,
    find_variant_names,
    find_zone,
)
from dns_node.integrations.powerdns.new_zones import ZoneBody, note_of, rrset_of
from dns_node.integrations.powerdns.notes import search_keys
from dns_node.integrations.powerdns.rrsets import RRsetEdit, read_rrsets
from dns_node.integrations.powerdns.signing_fields import read_signing_orders
from dns_node.integrations.powerdns.zone_fields import plan_master_keys, require_records
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.spelling import spelled_rrset


async def create_variant(call: Call, body: ZoneBody) -> None:
    """Create the variant in *body*, so that its view is served exactly the records in the request.
    Raises ActionError."""
    apex, view_name = body.apex, body.view_name
    now_s = call.api.store.now_ms() // 1000
    edits = await read_rrsets(call.api.reactor, body.rrsets, apex, now_s, is_new=True)

    def plan(snapshot: LmdbReader) -> Edits:
        at_apex = _check_new(call, snapshot, body)
        check_soa(snapshot, apex, edits)
        wanted = _compose_nodes(edits)
        if servers := body.find_servers(edits):
            ttl_s = at_apex[NS].ttl_s if NS in at_apex else at_apex[SOA].ttl_s
            rrset = spelled_rrset(apex, NS, ttl_s, map(parse_name, servers))
            wanted.setdefault(apex, {}).setdefault(NS, rrset)
        note = replace(note_of(body.members), in_view="variant")
        notes: list[Operation] = [*write(snapshot, zone_key(apex, view_name), note)]
        for edit in edits:
            subject = edit.owner, edit.rrtype
            key = record_key(apex, *subject, view_name)
            notes += write_note(snapshot, key, note_after(edit, RecordNote()), subject)
        filled = fill_view(snapshot, apex, view_name, wanted)
        return joined(filled, Edits(tuple(notes)))

    await make_planned(call, Resource.zone(apex), plan)


def _check_new(call: Call, snapshot: LmdbReader, body: ZoneBody) -> dict[int, RRset]:
    """Check that the variant in *body* can be created, and return the RRsets at the apex of its
    base zone. Raises ActionError."""
    name = name_text(body.apex)
    try:
        apex, header = find_zone(call, snapshot, name)
    except ActionError as error:
        if error.code is not Code.NOT_FOUND:
            raise
        hint = "Create it first; list it in the view's `zones` if no other client may query it."
        raise ActionError.of(
            Code.INVALID, f"A variant needs the base zone {name}, which is missing.", hint
        ) from None
    if body.view_name in find_variant_names(snapshot, apex, header):
        raise ActionError.of(Code.ALREADY_EXISTS, "Conflict")
    require_records(Variant(apex, header))
    check_view(call, snapshot, body.view_name)
    wanted = {name: value for name, value in body.members.items() if value}
    # For a variant, both refuse any difference from the zone.
    read_signing_orders(call, snapshot, apex, wanted, body.view_name)
    plan_master_keys(call, snapshot, Variant(apex, header, body.view_name), wanted)
    return dict(snapshot.node(header.zone_id, apex) or {})


def _compose_nodes(edits: Sequence[RRsetEdit]) -> dict[WireName, dict[int, RRset]]:
    nodes: dict[WireName, dict[int, RRset]] = {}
    for edit in edits:
        if edit.rdatas:
            nodes.setdefault(edit.owner, {})[edit.rrtype] = rrset_of(edit)
    return nodes


async def delete_variant(call: Call) -> None:
    """Delete the variant in the request path, so that its view is served the base zone again."""
    apex = find_variant(call, call.api.store.shared_snapshot()).apex

    def plan(snapshot: LmdbReader) -> Edits:
        apex, _, view_name = find_variant(call, snapshot)
        notes = map(DeleteKey, search_keys(snapshot, apex, view_name))
        return joined(empty_view(snapshot, [apex], view_name), Edits(tuple(notes)))

    await make_planned(call, Resource.zone(apex), plan)
