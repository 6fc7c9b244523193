"""Actions that suspend a zone or lower its TTLs, and that end these states."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Annotated, Final

import msgspec

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.features.records.lowered_ttls import ZoneTtls
from dns_node.features.records.zones import find_zone
from dns_node.features.transfers.promotion import is_unlisted, plan_resumption
from dns_node.service.access.read_filter import edited_rrsets
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.changes.validation import (
    RecordChange,
    review,
)
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.reports.consequences import NewMistake
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.store.suspension import SUSPENSION_NOTE, suspension_key
from dns_node.wire.names import name_text

LOW_TTL_S: Final = 300


class LowTtl(msgspec.Struct, forbid_unknown_fields=True):
    """The highest *ttl* that the zone's records keep, in seconds."""

    ttl: Annotated[int, msgspec.Meta(ge=0, le=TTL_S_MAX)] = LOW_TTL_S


def _to_suspend(call: Call) -> list[Need]:
    return [Need("apex", plain(call.name("zone")))]


def _to_change_ttls(call: Call) -> list[Need]:
    return [Need(verb, plain(call.name("zone"))) for verb in ("read", "update", "apex")]


@action("PUT /v1/zones/{zone}/suspension", Changed, right=_to_suspend, query=ChangeOptions)
async def suspend_zone(call: Call[ChangeOptions]) -> Answer:
    """Stop serving a zone, but keep its records and keys."""
    note = Message.note(
        "suspended",
        "secondary servers that don't follow the catalog keep answering until their copy expires.",
    )

    def plan(snapshot: LmdbReader) -> Edits:
        apex, header = find_zone(call, snapshot)
        put = PutKey(suspension_key(apex), SUSPENSION_NOTE)
        is_same = snapshot.value(put.key) == put.value  # Else a returning source would resume it.
        return Edits(() if is_same else (put,), (ZoneIs(apex, header.zone_id),), notes=(note,))

    return await _change(call, plan)


@action("DELETE /v1/zones/{zone}/suspension", Changed, right=_to_suspend, query=ChangeOptions)
async def resume_zone(call: Call[ChangeOptions]) -> Answer:
    """Serve a suspended zone again. A secondary zone whose entry is gone is promoted."""

    def plan(snapshot: LmdbReader) -> Edits:
        apex, header = find_zone(call, snapshot)
        if header.is_suspended and is_unlisted(snapshot, call.api.settings, apex):
            return plan_resumption(snapshot, apex)
        return Edits((DeleteKey(suspension_key(apex)),) if header.is_suspended else ())

    return await _change(call, plan)


@action(
    "PUT /v1/zones/{zone}/lowered-ttls",
    Changed,
    right=_to_change_ttls,
    query=ChangeOptions,
    body=LowTtl,
)
async def lower_ttls(call: Call[ChangeOptions, LowTtl]) -> Answer:
    """Lower the TTLs of a zone and its views, including the negative TTL, and save the old ones."""
    now = call.api.store.signing_time
    return await _change(call, lambda snapshot: _ttls(call, snapshot).lower(call.body.ttl, now()))


@action("DELETE /v1/zones/{zone}/lowered-ttls", Changed, right=_to_change_ttls, query=ChangeOptions)
async def restore_ttls(call: Call[ChangeOptions]) -> Answer:
    """Give the record sets of a zone their saved TTLs, and keep their present data."""
    return await _change(call, lambda snapshot: _ttls(call, snapshot).restore())


def _ttls(call: Call, snapshot: LmdbReader) -> ZoneTtls:
    return ZoneTtls(snapshot, *find_zone(call, snapshot), call.api.settings.default_ttl_s)


async def _change(call: Call[ChangeOptions, object], plan: Callable[[LmdbReader], Edits]) -> Answer:
    store, zone = call.api.store, Resource.zone(call.name("zone"))

    def decide(snapshot: LmdbReader) -> Edits | Done:
        if (edits := plan(snapshot)).operations:
            return edits
        return Done(snapshot.revision(), has_changed=False, notes=edits.notes)

    planning = partial(store.plan, call.actor.name, decide)
    options = options_of(call, call.query)
    answer = await store.change_as_planned(call.actor, [zone], planning, options)
    return _without_repetition(answer) if isinstance(answer, Refused) else answer


def _without_repetition(refusal: Refused) -> Refused:
    """Return *refusal* with each reason once. The user has not written the edits, so their
    numbers are left out."""
    reasons = (each for each in refusal.problems if each.code != Note.MORE_LINES.code)
    problems = (msgspec.structs.replace(each, change=0) for each in reasons)
    return replace(refusal, problems=tuple({str(each): each for each in problems}.values()))


@review
def warn_of_suspension(change: RecordChange) -> Iterator[NewMistake]:
    """Warn that the edited records of a suspended zone are not served."""
    for zone in change.history.zones:
        header = change.snapshot.zone(zone.apex)
        if header is None or not header.is_suspended or is_secondary(header):
            continue
        if zone.zone_id_after not in (0, zone.zone_id_before) or edited_rrsets(zone):
            name = name_text(zone.apex)
            hint = Hint(f"ZONE resume {name} serves it again.", page="Resume it in its settings.")
            yield NewMistake(zone.apex, f"The zone {name} is suspended.", hint)
