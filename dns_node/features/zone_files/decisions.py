"""Actions that list and decide the conflicts between zones and their files."""

from collections.abc import Iterator
from functools import partial
from typing import Literal, NamedTuple

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.note_keys import is_conflict_key, parse_key
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.zone_files.conflicts import differing, merge_node, read_conflicts
from dns_node.features.zone_files.merging import put_rrset
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.replies import VerbReply
from dns_node.service.actions.results import options_of
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import NOTE_PREFIX, StoreSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import WireName

Side = Literal["file", "served"]


class Decision(NamedTuple):
    """The *side* that wins the conflicts in the zone *apex*, at *owner* or at all names."""

    apex: WireName
    side: Side
    owner: WireName | None


def describe_conflicts(snapshot: StoreSnapshot, apex: WireName) -> Iterator[str]:
    """Yield a line for each RRset in the zone at *apex* that has an open conflict."""
    for _, conflict in read_conflicts(snapshot, apex):
        if (zone := conflict.served(snapshot, apex)) is not None:
            for name, served, wanted in conflict.describe(zone):
                yield f"{name} stays {served}, but {conflict.path} has {wanted}"


@action(right=Need("read"))
async def list_conflicts(call: Call) -> VerbReply:
    """List the edits of zone files that are held back, with their zones."""

    def compose(snapshot: LmdbReader) -> VerbReply:
        keys = (parse_key(key) for key, _ in snapshot.values(NOTE_PREFIX) if is_conflict_key(key))
        apexes = dict.fromkeys(subject[0] for subject in keys if subject)
        lines = [
            f"{name_text(a)}: {line}" for a in apexes for line in describe_conflicts(snapshot, a)
        ]
        return VerbReply(tuple(lines or ["No zone conflicts with its file."]))

    return await call.api.store.plan(call.actor.name, compose)


@action(right=Need("all"))
async def resolve_conflicts(call: Call[object, Decision]) -> Answer:
    """Apply or discard the edits of a zone's files that are held back."""
    store, (apex, side, owner) = call.api.store, call.body
    if owner is not None and not is_subdomain(owner, apex):
        what = f"{name_text(owner)} is not in the zone {name_text(apex)}"
        raise ActionError.of(Code.INVALID, what, "Write the name in full.")

    def plan(snapshot: LmdbReader) -> Edits | Done:
        if (header := snapshot.zone(apex)) is None:
            raise ActionError.of(Code.NOT_FOUND, f"There is no zone {name_text(apex)}")
        operations: list[Operation] = []
        conditions: list[Precondition] = [ZoneIs(apex, header.zone_id, header.serial)]
        for value, each in read_conflicts(snapshot, apex):
            if owner not in (None, each.owner):
                continue
            if side == "file" and (zone := each.served(snapshot, apex)) is not None:
                merged, _ = merge_node(each.base, zone, each.file)  # The sides change places.
                changed = sorted(differing(merged, zone))
                operations += (put_rrset(apex, each.owner, t, merged, each.file) for t in changed)
            operations.append(DeleteKey(each.key(apex)))
            conditions.append(KeyIs(each.key(apex), value))
        if not operations:
            return Done(snapshot.revision(), has_changed=False)
        return Edits(tuple(operations), tuple(conditions))

    planning = partial(store.plan, call.actor.name, plan)
    options = structs.replace(options_of(call), is_measured=True)
    return await store.change_as_planned(call.actor, [Resource.zone(apex)], planning, options)
