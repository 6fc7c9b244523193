"""The part of reverse records in every change: it adds the PTR records that follow from it."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, lru_cache, partial
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import KeyIs, Precondition, SettingIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.derived_marks import find_mark
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.needs import Need, plain, secret_name
from dns_node.cluster.operations.note_keys import signing_key
from dns_node.cluster.operations.note_values import lines_of
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.cluster_settings import VIEWS, parse_setting
from dns_node.config.private_zones import PRIVATE_PREFIX
from dns_node.config.reverse_records import REVERSE_RECORDS, read_followed_zones
from dns_node.dns.zone.signed import is_signed
from dns_node.features.reverse.marks import NewMark, marked_name, write_marks
from dns_node.features.reverse.names import TREES, is_reverse
from dns_node.features.reverse.places import Place
from dns_node.features.reverse.plan import Pending, Plan, Rank, Step
from dns_node.features.reverse.remarks import compose_remarks, offer_adoption
from dns_node.features.reverse.switches import SETTING, switches_are
from dns_node.service.changes.derivation import DerivedEdits, Inputs, NotQuickError
from dns_node.service.changes.validation import (
    PendingChange,
    Stage,
    derivation,
    guard,
    only_for,
    rewrite,
)
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import unseal_keys
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, PTR

STEPS_MAX: Final = 2000
"""Maximum number of PTR records that one change alters, because other changes wait while it is
applied. `ReverseRepair` alters the others. Records that show a private name are never left."""


@dataclass(frozen=True, slots=True)
class RepairBatch(Edits):
    """A change without edits of its own, which derives the records of the *pending* addresses."""

    pending: Sequence[Pending] = ()


class _LongText(str):
    """A cache key that is compared, but not hashed: hashing a long text takes much longer."""

    def __hash__(self) -> int:
        return len(self)


@guard(Stage.NOT_SMALL)
def check_setting(change: PendingChange) -> None:
    """Raise InputError if *change* sets `reverse_records` to an invalid value."""
    if (value := changed_settings(change.edits.operations).get(SETTING)) is not None:
        parse_setting(REVERSE_RECORDS, value)


def find_inputs(snapshot: StoreSnapshot) -> Inputs:
    """Return the data on which PTR records depend."""
    return _inputs(_LongText(snapshot.setting(SETTING) or ""))


@lru_cache(maxsize=2)
def _inputs(stored: _LongText) -> Inputs:
    if zones := read_followed_zones(str(stored)):
        return Inputs(frozenset((SETTING, VIEWS)), TREES.union(zones), _is_concern)
    return Inputs(frozenset((SETTING,)), concerns=_is_request)


def _is_concern(operation: Operation) -> bool:
    """Return whether *operation* is a request, or makes a zone private or public."""
    is_privacy = isinstance(operation, PutSetting) and operation.name.startswith(PRIVATE_PREFIX)
    return is_privacy or _is_request(operation)


def _is_request(operation: Operation) -> bool:
    """Return whether *operation* restores a mark or is that of a `RepairBatch`."""
    if isinstance(operation, PutKey):
        return bool(Place.of_key(operation.key) and marked_name(operation.value))
    return isinstance(operation, Derived)


@derivation(find_inputs)
def follow_addresses(change: PendingChange, effects: Effects) -> DerivedEdits | None:
    """Return the edits of PTR records that follow from the *effects* of *change*."""
    snapshot, operations = change.snapshot, change.edits.operations
    adopted = _find_adopted(snapshot, operations)
    plan = Plan(
        snapshot, effects, change.settings, change.keys, adopted, partial(_may_point, change)
    )
    puts = (each for each in operations if isinstance(each, PutSetting) and each.name == SETTING)
    switched = [parse_name(edit.after) for put in puts for edit in put.edits or ()]
    _review(plan, change, switched)
    may_write = cache(lambda apex: _may_write(change, plan, apex))
    steps = _most_urgent(plan, [step for step in plan.steps if may_write(step.place.apex)])
    postponed = {step.place for step in plan.steps} - {step.place for step in steps}
    edits = list(_operations_for(steps))
    for each in plan.hidings:
        if may_write(each.place.apex) and (each.is_hidden or each.place not in postponed):
            edits += each.operations
    may_read = cache(change.actor.read_filter(change.now_ms).may_read_zone)
    remarks = (
        *compose_remarks(plan, steps, len(postponed), may_read),
        *offer_adoption(plan, filter(may_read, switched)),
    )
    conditions: tuple[Precondition, ...] = (
        SettingIs(VIEWS, snapshot.setting(VIEWS)),
        switches_are(snapshot),
        *plan.store.preconditions(),
        *(KeyIs(step.place.key, snapshot.value(step.place.key)) for step in steps[:STEPS_MAX]),
    )
    return DerivedEdits(tuple(edits), conditions, remarks)


def _may_point(change: PendingChange, place: Place) -> bool:
    need = Need("update", plain(place.apex), plain(place.owner), PTR)
    return change.actor.may(need, change.now_ms)


def _review(plan: Plan, change: PendingChange, switched: Sequence[WireName]) -> None:
    """Have *plan* review what *change* concerns. A write of the whole setting concerns all."""
    edits = change.edits
    is_whole = SETTING in changed_settings(edits.operations) and not switched
    if not isinstance(edits, RepairBatch) and not is_whole:
        plan.review(switched, must_be_quick=change.must_be_quick)
    elif change.must_be_quick:
        raise NotQuickError
    elif isinstance(edits, RepairBatch):
        plan.review_pending(edits.pending)
    else:
        plan.review_all()


def _most_urgent(plan: Plan, steps: Sequence[Step]) -> list[Step]:
    """Return those of *steps* that can't be left to `ReverseRepair`."""
    ranked = sorted(((plan.rank(step), step) for step in steps), key=lambda pair: pair[0])
    return [s for at, (rank, s) in enumerate(ranked) if at < STEPS_MAX or rank is Rank.REVEALING]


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


def _operations_for(steps: Sequence[Step]) -> Iterator[Operation]:
    marks = []
    for step in steps:
        apex, owner, now = step.place.apex, step.place.owner, step.now
        if step.name is not None:
            yield Replace(owner, PTR, step.ttl_s, (step.name,), zone=apex)
        elif now.followed is not None:
            yield Remove(owner, PTR, (now.followed,), zone=apex)
        marks.append(NewMark(apex, owner, step.name))
    yield from write_marks(marks)


@rewrite
@only_for(CNAME)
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
