"""Makes the cluster the primary of a secondary zone, or of the members of a catalog."""

from dataclasses import replace
from functools import partial

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition, ZoneIsFrom
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.zone_files import hand_over
from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import is_in_file
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import RELEASED, Secondary, owner_of
from dns_node.features.transfers.awaited_zones import awaited_message
from dns_node.features.transfers.primaries import replace_entries
from dns_node.features.transfers.secondary_entries import entries_of
from dns_node.features.transfers.secondary_zone_changes import TOGETHER_MAX, is_internal_copy
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.slices import in_slices
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, suspension_key
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_STILL_LISTED = Message.note(
    "still_listed",
    "the zone is no longer transferred. Take it out of its catalog or configuration file too.",
)


def _secondary_owner(snapshot: LmdbSnapshot, apex: WireName) -> Secondary | None:
    owner = (header := snapshot.zone(apex)) and owner_of(header)
    return owner if isinstance(owner, Secondary) else None


def is_unlisted(snapshot: LmdbSnapshot, settings: Settings, apex: WireName) -> bool:
    """Return whether the zone at *apex* is a secondary zone whose entry is gone."""
    if (owner := _secondary_owner(snapshot, apex)) is None:
        return False
    if snapshot.value(suspension_key(apex)) == UNLISTED_SECONDARY_NOTE:
        return True
    return entries_of(settings).find(snapshot, owner.catalog or apex) is None


def plan_promotion(snapshot: LmdbSnapshot, apexes: list[WireName]) -> Edits:
    """Return the change that makes the secondary zones among *apexes* zones of the cluster, and
    serves those that were suspended as unlisted. It leaves out copies of catalogs and the root."""
    operations: list[Operation] = []
    conditions: list[Precondition] = []
    for apex in apexes:
        if (owner := _secondary_owner(snapshot, apex)) and not is_internal_copy(snapshot, apex):
            note = snapshot.value(key := suspension_key(apex))
            operations.append(hand_over(apex, RELEASED))
            operations += [DeleteKey(key)] if note == UNLISTED_SECONDARY_NOTE else []
            conditions += ZoneIsFrom.of(apex, owner.with_primary_serial(None)), KeyIs(key, note)
    return Edits(tuple(operations), tuple(conditions))


def plan_resumption(snapshot: LmdbSnapshot, apex: WireName) -> Edits:
    """Return the change that serves an unlisted secondary zone again, as a zone of the cluster."""
    edits, resume = plan_promotion(snapshot, [apex]), DeleteKey(suspension_key(apex))
    note = Message.note("promoted", "the zone has no primary, and is now a zone of this cluster.")
    return replace(edits, operations=(*edits.operations[:1], resume), notes=(note,))


def _to_promote(call: Call) -> list[Need]:
    zone = plain(call.name("zone"))
    return [Need("settings"), Need("apex", zone), Need("update", zone)]


@action("DELETE /v1/zones/{zone}/primaries", Changed, right=_to_promote, query=ChangeOptions)
async def promote_zone(call: Call[ChangeOptions]) -> Answer:
    """Make the cluster the primary of a secondary zone, or of all members of a catalog, without
    interrupting their answers. The entry in `transfers.secondaries` is removed."""
    store, apex, options = call.api.store, call.name("zone"), options_of(call, call.query)
    settings = call.api.settings
    members = await _find_members(call, apex)
    # The entry goes last, so that no member is unlisted meanwhile.
    while len(members) > TOGETHER_MAX:
        some, members = members[-TOGETHER_MAX:], members[:-TOGETHER_MAX]
        edits = plan_promotion(store.shared_snapshot(), some)
        answer = await store.change(call.actor, edits, Options(is_dry_run=options.is_dry_run))
        if not isinstance(answer, Done):
            return answer

    def plan(snapshot: LmdbSnapshot) -> Edits:
        edits = plan_promotion(snapshot, members or [apex])
        if not edits.operations:
            what = f"{name_text(apex)} is not a secondary zone that can be promoted."
            raise ActionError.of(Code.CONFLICT, awaited_message(snapshot, settings, apex) or what)
        if is_in_file(settings, SECONDARIES) or not snapshot.secondary_entry(apex):
            is_gone = is_unlisted(snapshot, settings, members[0] if members else apex)
            return edits if is_gone else replace(edits, notes=(_STILL_LISTED,))
        removal = replace_entries(snapshot, settings, [apex])
        return Edits(
            removal.operations + edits.operations, removal.preconditions + edits.preconditions
        )

    resources = [Resource.setting(SECONDARIES), Resource.zone(apex)]
    planning = partial(store.plan, call.actor.name, plan)
    return await store.change_as_planned(call.actor, resources, planning, options)


async def _find_members(call: Call, apex: WireName) -> list[WireName]:
    """Return the zones that were transferred as members of a catalog at *apex*."""
    with call.api.store.snapshot() as snapshot:
        name, entries = name_text(apex), call.api.settings.transfers.secondaries
        if any(each.zone == name and not each.is_list for each in entries):
            return []  # It is no catalog, which saves the search.
        return [
            zone
            async for zone, header in in_slices(snapshot.zones(), call.api.reactor)
            if isinstance(owner := owner_of(header), Secondary) and owner.catalog == apex
        ]
