"""Authorization of changes: checks the permissions that each operation needs."""

from collections.abc import Sequence
from functools import partial
from typing import TypeGuard

from msgspec import Struct
from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.undo import find_deleted_access_list
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.diagnostics.errors import Problem, first_problems
from dns_node.dns.zone.differences import hidden_types, merge, own_records
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.service.access.refusals import describe_need, explain_expiry
from dns_node.service.requests.request import Actor
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.store.setting_entries import ACCESS_PREFIX, access_apex
from dns_node.wire.account_names import display_name
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ANY

PROBLEMS_MAX = 100
"""Maximum number of problems reported for one request."""
_ALL = Need("all")


class Authorization(Struct, frozen=True):
    """The result of authorizing a change. *problems* lists the first few forbidden operations. If
    it is empty, *operations* may be applied as long as the *conditions* hold."""

    problems: tuple[Problem, ...]
    operations: tuple[Operation, ...]
    conditions: tuple[Precondition, ...] = ()


def authorize(
    snapshot: LmdbSnapshot,
    actor: Actor,
    operations: tuple[Operation, ...],
    now_ms: int,
    *,
    is_forced: bool,
    is_name_only: bool = False,
) -> Authorization:
    """Check whether *actor* may perform *operations* at *now_ms*. With *is_forced*, the operations
    may remove a zone's signatures. With *is_name_only*, a zone that is created automatically for a
    new name has that name as its apex.

    An actor limited to some record types may still delete a whole name if all its existing types
    are permitted: the deletion is then rewritten as one operation per type. The same applies to
    hiding a name from a view.
    """
    if actor.rules is None or actor.may(_ALL, now_ms):
        return Authorization((), operations)
    problems: list[Problem] = []
    made: list[Operation] = []
    authorization = AuthorizationContext(snapshot, is_forced, is_name_only)

    def find_missing(operation: Operation) -> Need | None:
        for need in operation.needs(authorization):
            if not actor.may(need, now_ms):
                return need
        return None

    for number, operation in enumerate(operations, 1):
        parts: Sequence[Operation] = (operation,)
        missing = find_missing(operation)
        if missing and _goes_with_zone(snapshot, operation, operations):
            missing = None
        if missing and _affects_whole_name(operation) and actor.may_some_type(missing, now_ms):
            parts = _split_by_type(snapshot, operation, made)
            missing = next(filter(None, map(find_missing, parts)), None)
        if not missing and isinstance(operation, InView):
            missing = next(
                filter(None, map(find_missing, _find_displaced(snapshot, operation))), None
            )
        made += parts
        if missing:
            change = number if len(operations) > 1 else 0
            problems.append(_problem(actor, missing, now_ms, change))
        if len(problems) == PROBLEMS_MAX:
            break
    shown = tuple(first_problems(problems, PROBLEMS_MAX))
    return Authorization(shown, tuple(made), tuple(authorization.conditions.values()))


def _goes_with_zone(
    snapshot: LmdbSnapshot, operation: Operation, operations: Sequence[Operation]
) -> bool:
    """Return whether *operation* deletes an access list with its zone, or brings back the list that
    was deleted with a zone which *operations* restore. The rights for the zone are enough for that,
    because nobody gains access that they did not have."""
    if not isinstance(operation, PutSetting) or not operation.name.startswith(ACCESS_PREFIX):
        return False
    apex = access_apex(operation.name)
    whole = [
        each
        for each in operations
        if isinstance(each, DropZone | RestoreZone)
        or (isinstance(each, PublishRows) and each.mode == "sign")  # Restored with new signatures.
    ]
    if all(each.apex != apex for each in whole):
        return False
    if operation.value is None:
        return True
    deleted = find_deleted_access_list(snapshot, apex)
    return deleted is not None and deleted[1] == operation


def _affects_whole_name(operation: Operation) -> TypeGuard[Remove | InView | Hide]:
    edit = operation.edit if isinstance(operation, InView) else operation
    return isinstance(edit, Remove | Hide) and edit.rrtype == ANY


def _split_by_type(
    snapshot: StoreSnapshot, removal: Remove | InView | Hide, before: Sequence[Operation]
) -> Sequence[Operation]:
    """Split the *removal* of all records at a name into one removal per record type. The types
    include those added by *before*, the earlier operations of the same change. Removing an apex is
    not split, because it needs separate permissions."""
    edit = removal.edit if isinstance(removal, InView) else removal
    found = removal.find_edited_zone(snapshot, set())
    if found is None or found[0] == edit.owner:
        return (removal,)
    view_name = "" if isinstance(removal, Remove) else removal.view_name
    base, own = _find_nodes(snapshot, found[1], view_name, edit.owner)
    if isinstance(removal, InView) and not removal.is_as_seen:
        types = {*own_records(own), *hidden_types(own)} | _added(before, edit.owner, view_name)
    else:
        types = {*merge(base, own), *_added(before, edit.owner, "")}
        types |= _added(before, edit.owner, view_name)
    if isinstance(removal, InView):
        return [replace(removal, edit=replace(removal.edit, rrtype=t)) for t in sorted(types)]
    if isinstance(removal, Hide) and not types:
        return (removal,)  # It would only hide what others add later.
    return [replace(removal, rrtype=rrtype) for rrtype in sorted(types)]


def _added(operations: Sequence[Operation], owner: WireName, view_name: str) -> set[int]:
    """Return the types that *operations* add at *owner* in a view ('': in the base zone)."""
    if view_name:
        in_views = (each for each in operations if isinstance(each, InView))
        operations = [each.edit for each in in_views if each.view_name == view_name]
    added = (each for each in operations if isinstance(each, Add | Replace))
    return {each.rrtype for each in added if each.owner == owner}


def _find_nodes(
    snapshot: ZoneSnapshot, header: ZoneHeader, view_name: str, owner: WireName
) -> tuple[Node, Node]:
    """Return two sets of RRsets at *owner*: the base zone's, without DNSSEC records, and the view's
    own."""
    overlay = header.overlay(view_name)
    own = None if overlay is None else snapshot.node(overlay.zone_id, owner)
    return without_signing(snapshot.node(header.zone_id, owner)), own or {}


def _find_displaced(snapshot: StoreSnapshot, operation: InView) -> Sequence[Remove]:
    """Return a removal for each RRset that the view's clients no longer see after *operation*. This
    happens in a CNAME conflict, where the view's records take precedence over the base zone's
    records of other types."""
    edit = operation.edit
    found = None if isinstance(edit, Remove) else edit.find_edited_zone(snapshot, set())
    if found is None:
        return ()
    base, own = _find_nodes(snapshot, found[1], operation.view_name, edit.owner)
    after = merge(base, {**own, edit.rrtype: RRset(edit.rrtype, 0, ())})
    return [Remove(edit.owner, t, zone=edit.zone) for t in merge(base, own) if t not in after]


def find_forbidden_import(
    snapshot: StoreSnapshot, actor: Actor, apex: WireName, now_ms: int, *, is_forced: bool
) -> tuple[Problem, ...]:
    """Return a problem if *actor* may not replace or create the whole zone at *apex* at *now_ms*.
    Call this before staging the rows of a large file."""
    needs = AuthorizationContext(snapshot, is_forced).zone_needs(apex)
    missing = next((need for need in needs if not actor.may(need, now_ms)), None)
    return () if missing is None else (_problem(actor, missing, now_ms),)


def _problem(actor: Actor, missing: Need, now_ms: int, change: int = 0) -> Problem:
    expiry = explain_expiry(actor.rules, now_ms, partial(actor.may, missing))
    name = display_name(actor.name)
    what = f"{name} has no right to {describe_need(missing)}{expiry}."
    return Problem("", what, change=change)
