"""The part of reverse records in every change: it adds the PTR records that follow from it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, lru_cache
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import KeyIs, Precondition, RRsetIs, SettingIs
from dns_node.cluster.operations.derived_marks import find_mark
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.evaluate import too_new
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import Need, plain, secret_name
from dns_node.cluster.operations.note_keys import signing_key
from dns_node.cluster.operations.note_values import lines_of
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.cluster_settings import VIEWS, parse_setting
from dns_node.config.reverse_records import REVERSE_RECORDS, read_followed_zones
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.signed import is_signed
from dns_node.features.reverse.marks import NewMark, marked_name, write_marks
from dns_node.features.reverse.names import TREES, is_reverse
from dns_node.features.reverse.places import Place
from dns_node.features.reverse.plan import Plan, Step
from dns_node.features.reverse.remarks import compose_remarks
from dns_node.service.changes.derivation import DerivedEdits, Inputs, NotQuickError
from dns_node.service.changes.request import Edits
from dns_node.service.changes.validation import PendingChange, Stage, derivation, guard, rewrite
from dns_node.service.changes.zone_signing import unseal_keys
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, PTR, A

STEPS_MAX: Final = 2000
"""Maximum number of PTR records that one change alters, because other changes wait while it is
applied. `ReverseRepair` alters the others."""
SETTING: Final = REVERSE_RECORDS.name


@guard(Stage.NOT_SMALL)
def check_setting(change: PendingChange) -> None:
    """Raise InputError if *change* sets `reverse_records` to an invalid value, or before all
    members can follow it."""
    if (value := changed_settings(change.edits.operations).get(SETTING)) is not None:
        parse_setting(REVERSE_RECORDS, value)
        if (schema := change.snapshot.meta().schema) < REVERSE_RECORDS.since:
            raise InputError([Problem("", too_new(REVERSE_RECORDS.since, schema))])


def find_inputs(snapshot: StoreSnapshot) -> Inputs:
    """Return the data on which PTR records depend."""
    return _inputs(snapshot.setting(SETTING))


@lru_cache(maxsize=2)
def _inputs(stored: str | None) -> Inputs:
    if zones := read_followed_zones(stored):
        return Inputs(frozenset((SETTING, VIEWS)), TREES.union(zones))
    return Inputs(frozenset((SETTING,)))


@derivation(find_inputs)
def follow_addresses(change: PendingChange, effects: Effects) -> DerivedEdits | None:
    """Return the edits of PTR records that follow from the *effects* of *change*. Any write of the
    setting, even of the same value, reviews all records."""
    snapshot, operations = change.snapshot, change.edits.operations
    if snapshot.meta().schema < REVERSE_RECORDS.since:
        return None
    adopted = _find_adopted(snapshot, operations)
    plan = Plan(snapshot, effects, change.settings, change.keys, adopted)
    if SETTING in changed_settings(operations) or VIEWS in effects.settings or plan.is_structural():
        if change.must_be_quick:
            raise NotQuickError
        plan.review_all()
    else:
        plan.review_changed(must_be_quick=change.must_be_quick)
    may_write = cache(lambda apex: _may_write(change, plan, apex))
    possible = (step for step in plan.steps if may_write(step.place.apex))
    # Records that are wrong go first: they may name a zone that has become private.
    steps = sorted(possible, key=lambda step: step.now.followed in (None, step.name))[:STEPS_MAX]
    may_read = cache(change.actor.zone_reader(change.now_ms))
    remarks = tuple(compose_remarks(plan, steps, len(plan.steps) - len(steps), may_read))
    conditions: tuple[Precondition, ...] = (
        *(SettingIs(name, snapshot.setting(name)) for name in (SETTING, VIEWS)),
        *plan.store.preconditions(),
        *(KeyIs(step.place.key, snapshot.value(step.place.key)) for step in steps),
    )
    return DerivedEdits(tuple(_operations_for(steps, snapshot.meta().schema)), conditions, remarks)


def _find_adopted(
    snapshot: StoreSnapshot, operations: Sequence[Operation]
) -> set[tuple[WireName, WireName]]:
    """Return (owner, target) of the PTR records that *operations* set, which are then somebody's.
    UNDO does not count, nor does a record that comes with its mark, from an exported zone or
    from the parent zone."""
    written: set[tuple[WireName, WireName]] = set()
    marked: set[WireName] = set()
    for each in operations:
        match each:
            case Add() | Replace(apex=None) if each.rrtype == PTR:
                written.update((each.owner, name) for name in each.rdatas)
            case Import() if each.mode not in ("undo", "adopt") and is_reverse(each.source.origin):
                pointers = (pair for pair in each.adds if pair[1].rrtype == PTR)
                written.update((owner, name) for owner, rrset in pointers for name in rrset.rdatas)
            case PutComments():
                marked.update(o for o, _, text in each.comments if find_mark(lines_of(text)))
            case PutKey() if marked_name(each.value) and not marked_name(snapshot.value(each.key)):
                marked.update(place.owner for place in [Place.of_key(each.key)] if place)
    return {(owner, name) for owner, name in written if owner not in marked}


def _may_write(change: PendingChange, plan: Plan, apex: WireName) -> bool:
    """Return whether this command can change records in the zone at *apex*. It can't sign them if
    this node lacks the zone's keys, or if the command replaces all rows of the zone."""
    before, after, name = change.snapshot.zone(apex), plan.store.zone(apex), secret_name(apex)
    if after is None or (sealed := plan.store.secret(name)) is None:
        return True
    is_replaced = before is None or before.zone_id != after.zone_id
    has_keys = unseal_keys(sealed, name, change.keys) is not None
    if is_signed(plan.store.node(after.zone_id, apex)):
        return has_keys and not is_replaced
    return has_keys or not (is_replaced or plan.store.value(signing_key(apex)))


def _operations_for(steps: Sequence[Step], schema: int) -> Iterator[Operation]:
    marks = []
    for step in steps:
        apex, owner, now = step.place.apex, step.place.owner, step.now
        if step.name is not None:
            yield Replace(owner, PTR, step.ttl_s, (step.name,), zone=apex)
        elif now.followed is not None:
            yield Remove(owner, PTR, (now.followed,), zone=apex)
        has_records = step.name is not None or now.has_foreign
        marks.append(NewMark(apex, owner, step.name, now.note if has_records else None))
    yield from write_marks(marks, schema)


@rewrite
def make_room_for_aliases(change: PendingChange) -> Edits:
    """Return the edits, with a followed PTR record removed before a CNAME record takes its place
    (RFC 2317). The address then gets its PTR record at the target."""
    snapshot, operations = change.snapshot, list[Operation]()
    for each in change.edits.operations:
        is_alias = isinstance(each, Add | Replace) and each.rrtype == CNAME and each.rdatas
        if is_alias and isinstance(each, Add | Replace) and is_reverse(each.owner):
            found = each.find_edited_zone(snapshot, set())
            key = found and Place(found[0], each.owner).key
            if found and key and (name := marked_name(snapshot.value(key))):
                operations.append(Remove(each.owner, PTR, (name,), zone=found[0]))
        operations.append(each)
    if len(operations) == len(change.edits.operations):
        return change.edits
    return replace(change.edits, operations=tuple(operations))


@rewrite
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

    operations = tuple(filter(is_kept, edits.operations))
    if not left_out or not operations:
        return edits
    conditions = tuple(filter(is_kept, edits.preconditions))
    return replace(edits, operations=operations, preconditions=conditions)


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
