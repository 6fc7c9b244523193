"""Keeps derived PTR records from standing in the way of an UNDO of their addresses."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, OverlayHas, Precondition, RRsetIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.dns.zone.differences import HIDDEN
from dns_node.features.reverse.hooks import find_inputs
from dns_node.features.reverse.marks import marked_name
from dns_node.features.reverse.places import Place
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, PTR, A


@rewrite
@only_for(RRsetIs)
def leave_followers_out_of_undo(change: PendingChange) -> Edits:
    """Return the edits of an UNDO without those followed PTR records that the actor may not change,
    or that have changed since. They follow the restored addresses anyway."""
    edits = change.edits
    checked = {
        Place(each.apex, each.owner): each
        for each in edits.preconditions
        if isinstance(each, RRsetIs) and each.rrtype == PTR
    }
    if not checked or not find_inputs(change.snapshot).domains:
        return edits
    left_out = set(_find_left_out(change, checked))
    keys = {place.key for place in left_out}

    def is_kept(part: Operation | Precondition) -> bool:
        if isinstance(part, PutKey | DeleteKey | KeyIs):
            return part.key not in keys
        if isinstance(part, Replace | RRsetIs) and part.rrtype == PTR and part.apex:
            return Place(part.apex, part.owner) not in left_out
        return True

    return _filtered(edits, is_kept) if left_out else edits


def _find_left_out(change: PendingChange, checked: dict[Place, RRsetIs]) -> Iterator[Place]:
    snapshot, edits = change.snapshot, change.edits
    notes_after = {each.key: each.value for each in edits.preconditions if isinstance(each, KeyIs)}
    notes_before = {each.key: each.value for each in edits.operations if isinstance(each, PutKey)}
    restored = [each for each in edits.operations if isinstance(each, Replace) and each.apex]
    hosts = {each.owner for each in restored if each.rrtype in (A, AAAA)}
    for each in restored:
        place = Place(each.apex or ROOT, each.owner)
        if each.rrtype != PTR or place not in checked or not (key := place.key):
            continue
        after, note = checked[place].rrset, snapshot.value(key)
        names_after = set(after.rdatas if after else ())
        if key in notes_after:
            had_mark = set(each.rdatas) <= {marked_name(notes_before.get(key))}
            is_followed = had_mark and names_after <= {marked_name(notes_after[key])}
        else:  # The mark stays the same if only the TTL follows.
            is_followed = set(each.rdatas) == names_after <= hosts
        header = snapshot.zone(place.apex)
        now = ((header and snapshot.node(header.zone_id, each.owner)) or {}).get(PTR)
        is_same = (now and (now.ttl_s, now.rdatas)) == (after and (after.ttl_s, after.rdatas))
        is_same = is_same and header is not None and note == notes_after.get(key, note)
        need = Need("update", plain(place.apex), plain(each.owner), PTR)
        if is_followed and not (is_same and change.actor.may(need, change.now_ms)):
            yield place


@rewrite
@only_for(OverlayHas)
def leave_hiding_out_of_undo(change: PendingChange) -> Edits:
    """Return the edits of an UNDO without the derived hiding of PTR records from views, which is
    computed again."""
    edits = change.edits
    checked = [e for e in edits.preconditions if isinstance(e, OverlayHas) and e.rrtype == HIDDEN]
    if not checked or VIEWS in changed_settings(edits.operations):
        return edits  # A view that is renamed takes its marks along.
    notes = (e for e in (*edits.operations, *edits.preconditions) if isinstance(e, PutKey | KeyIs))
    marked = {each.key for each in notes if marked_name(each.value)}
    keys = marked & {record_key(each.apex, each.owner, PTR, each.overlay) for each in checked}

    def is_derived(apex: WireName, view: str, owner: WireName, rrtype: int) -> bool:
        return rrtype == HIDDEN and record_key(apex, owner, PTR, view) in keys

    def is_kept(part: Operation | Precondition) -> bool:
        if isinstance(part, PutInOverlay):
            return not all(is_derived(part.apex, part.overlay, o, t) for o, t, _ in part.rrsets)
        if isinstance(part, OverlayHas):
            return not is_derived(part.apex, part.overlay, part.owner, part.rrtype)
        return not (isinstance(part, PutKey | DeleteKey | KeyIs) and part.key in keys)

    return _filtered(edits, is_kept) if keys else edits


def _filtered(edits: Edits, is_kept: Callable[[Operation | Precondition], bool]) -> Edits:
    """Return the parts of *edits* that pass *is_kept*, or all if no operation does."""
    operations = tuple(filter(is_kept, edits.operations))
    conditions = tuple(filter(is_kept, edits.preconditions))
    return replace(edits, operations=operations, preconditions=conditions) if operations else edits
