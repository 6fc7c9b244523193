"""How managed delegations take part in other changes: deleting a zone, and editing records."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import delegation_key, delegation_prefix
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import is_secondary
from dns_node.features.delegations.plans import search_managed
from dns_node.features.dnssec.hosted_parent import (
    Cut,
    compute_due_ds,
    find_cut,
    find_managed_cut,
    find_parent_obstacle,
)
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    RecordChange,
    Stage,
    guard,
    only_for,
    review,
    rewrite,
    warning,
)
from dns_node.service.reports.answer import Refused
from dns_node.service.reports.consequences import NewMistake
from dns_node.service.requests.request import Edits
from dns_node.service.requests.rights import authorize
from dns_node.store.history import RRsetDiff
from dns_node.wire.codes import NOTZONE
from dns_node.wire.names import ancestors, is_subdomain, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, ANY, DS, NS, A


@rewrite
@only_for(DropZone)
def remove_with_zone(change: PendingChange) -> Edits:
    """Return the edits, extended so that a deleted zone takes its managed delegation along.

    The delegation stays if the actor may not change the parent zone, or if somebody has pointed it
    to other servers or keys.
    """
    snapshot, edits = change.snapshot, change.edits
    dropped = {each.apex for each in edits.operations if isinstance(each, DropZone)}
    if not dropped:
        return edits
    dropped -= {each.apex for each in find_named(edits.operations)}
    dropped -= {each.apex for each in edits.operations if isinstance(each, RestoreZone)}
    written = written_keys(change)  # An UNDO has the operations already.
    added: list[Operation] = []
    conditions: list[Precondition] = []
    for apex in sorted(dropped):
        below = search_managed(snapshot, delegation_prefix(apex))
        notes = [DeleteKey(key) for each in below if (key := delegation_key(*each)) not in written]
        added += notes if may_apply(change, notes) else ()
        cut = find_cut(snapshot, apex)
        if cut is None or cut.above in dropped or cut.key in written or not cut.is_managed:
            continue
        if may_apply(change, removal := [*_remove_delegation(change, cut), DeleteKey(cut.key)]):
            added += removal
            header = cut.header
            conditions.append(ZoneIs(cut.above, header.zone_id, header.serial))
            conditions.append(KeyIs(cut.key, cut.stored_note))
    if not added:
        return edits
    return replace(
        edits,
        operations=(*edits.operations, *added),
        preconditions=(*edits.preconditions, *conditions),
    )


def written_keys(change: PendingChange) -> set[str]:
    """Return the keys and notes that *change* writes or deletes."""
    return {each.key for each in change.edits.operations if isinstance(each, PutKey | DeleteKey)}


def may_apply(change: PendingChange, operations: Sequence[Operation]) -> bool:
    """Return whether the actor of *change* has the rights for *operations*."""
    snapshot, is_forced = change.snapshot, change.options.is_forced
    found = authorize(snapshot, change.actor, (*operations,), change.now_ms, is_forced=is_forced)
    return not found.problems


def _remove_delegation(change: PendingChange, cut: Cut) -> Iterator[Operation]:
    """Yield the operations that remove the delegation *cut* and its glue, if it is still as the
    cluster wrote it. That reveals no name, so the two zones may have different clients."""
    snapshot = change.snapshot
    if snapshot.zone(cut.apex) is None or find_parent_obstacle(snapshot, cut, change.keys):
        return
    if cut.servers != cut.note.servers or compute_due_ds(snapshot, cut, change.keys).others:
        return
    header = snapshot.zone(cut.apex)
    if _is_edited(change, cut.apex, NS) or (header and is_secondary(header)):
        return  # The primary server of a secondary zone goes on serving it.
    yield from (Remove(cut.apex, t, zone=cut.above) for t in (DS, NS) if t in cut.node)
    own = (snapshot.node(cut.header.zone_id, cut.above) or {}).get(NS)
    for server in cut.servers:
        if is_subdomain(server, cut.apex) and not (own and server in own.rdatas):
            node = snapshot.node(cut.header.zone_id, server) or {}
            yield from (Remove(server, t, zone=cut.above) for t in (A, AAAA) if t in node)


def _is_edited(change: PendingChange, owner: WireName, rrtype: int) -> bool:
    """Return whether *change* edits the records of *rrtype* at *owner* in any zone."""
    edits = (each for each in change.edits.operations if isinstance(each, Add | Remove | Replace))
    return any(each.owner == owner and each.rrtype in (rrtype, ANY) for each in edits)


@warning(Occasion.ZONES_CHANGED)
def warn_of_lame_delegation(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning for each deleted zone whose managed delegation had to stay."""
    for each in change.command.operations:
        if isinstance(each, DropZone) and change.snapshot.zone(each.apex) is None:
            cut = find_cut(change.snapshot, each.apex)
            if cut is not None and cut.is_managed and cut.servers:
                yield Message.warning(
                    "lame_delegation",
                    "the zone above still delegates {zone:name} Ask somebody who may change that "
                    "zone to remove the delegation.",
                    zone=name_text(each.apex),
                )


@review
def warn_of_outdated_delegation(change: RecordChange) -> Iterator[NewMistake]:
    """Yield a warning for each zone whose edited name servers or glue now differ from its managed
    delegation. A change that also edits the parent zone, as DELEGATE does, gets none."""
    zones = change.history.zones
    for zone in zones:
        cut = find_cut(change.snapshot, zone.apex) if zone.diff else None
        if cut is None or not cut.is_managed or any(each.apex == cut.above for each in zones):
            continue
        if any(_outdates(change, cut, diff) for diff in zone.diff):
            name = name_text(zone.apex)
            text = f"The delegation of {name} still has the old name servers or addresses."
            yield NewMistake(zone.apex, text, Hint(f"DELEGATE {name} updates it."))


def _outdates(change: RecordChange, cut: Cut, diff: RRsetDiff) -> bool:
    """Return whether *diff* makes records of the child differ from their copy in the parent."""
    is_servers = diff.rrtype == NS and diff.owner == cut.apex
    is_glue = diff.rrtype in (A, AAAA) and diff.owner in cut.servers
    if not (is_servers or is_glue) or diff.is_signer_generated:
        return False
    copy = (change.snapshot.node(cut.header.zone_id, diff.owner) or {}).get(diff.rrtype)
    return (copy.rdatas if copy else ()) != (diff.after.rdatas if diff.after else ())


@guard(Stage.EVERY_CHANGE)
@only_for(DS)
def check_managed_ds(change: PendingChange) -> None:
    """Raise InputError if *change* removes a DS record that the cluster would put back at once."""
    snapshot, keys = change.snapshot, change.keys
    for each in change.edits.operations:
        if not isinstance(each, Remove | Replace) or each.rrtype != DS:
            continue
        cut = find_managed_cut(snapshot, each.owner, change.settings, keys)
        zone = each.find_edited_zone(snapshot, set())
        if cut is None or zone is None or zone[0] != cut.above or cut.key in written_keys(change):
            continue
        own = compute_due_ds(snapshot, cut, keys).own & cut.ds
        if isinstance(each, Replace):
            lost = own.difference(each.rdatas)
        else:
            lost = own if each.rdatas is None else own.intersection(each.rdatas)
        if lost and not _is_edited(change, cut.apex, NS):
            name = name_text(cut.apex)
            what = f"this DS record follows the keys of {name}, so it would come back."
            hint = Hint(
                f"DNSSEC {name} off removes it safely; DELEGATE {name} manual leaves it to you.",
                page=f"Turn off the signing of {name} to remove it safely.",
            )
            raise InputError([Problem("", what, hint)])


@guard(Stage.EVERY_CHANGE)
def check_update_zone(change: PendingChange) -> Refused | None:
    """Refuse a DNS UPDATE that adds records to the parent below a managed delegation. Nobody would
    get them, and the reply has no room for a warning."""
    snapshot = change.snapshot
    for each in change.edits.operations if change.actor.interface == "dns" else ():
        edit = each.edit if isinstance(each, InView) else each
        if not isinstance(edit, Add | Replace) or edit.zone is None:
            continue
        for apex in takewhile(edit.zone.__ne__, ancestors(edit.owner)):
            cut = snapshot.zone(apex) and find_managed_cut(
                snapshot, apex, change.settings, change.keys
            )
            if cut and not _is_part_of_delegation(change, cut, edit):
                what = f"{name_text(edit.owner)} is in the zone {name_text(apex)}"
                problem = Problem("", what, "Send the update for that zone.")
                return Refused(Code.CONFLICT, (problem,), rcode=NOTZONE)
    return None


def _is_part_of_delegation(change: PendingChange, cut: Cut, edit: Add | Replace) -> bool:
    if edit.rrtype not in (A, AAAA):
        return edit.owner == cut.apex and edit.rrtype in (NS, DS)
    own = (change.snapshot.node(cut.header.zone_id, cut.above) or {}).get(NS)
    servers = (*cut.servers, *(own.rdatas if own else ()))
    return edit.owner in servers or _is_edited(change, cut.apex, NS)
