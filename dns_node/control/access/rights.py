"""What a change needs, and whether its actor may do it."""

from collections.abc import Sequence
from dataclasses import dataclass

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.needs import Grounds, Need
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.control.request import Actor
from dns_node.diagnostics.errors import Problem
from dns_node.dns.wire.rdata import type_text
from dns_node.dns.wire.rrset import WireName
from dns_node.dns.wire.rrtypes import ANY
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.view import View
from dns_node.store.rows import StateView

PROBLEMS_MAX = 100
"""How many refusals one request gets."""


@dataclass(frozen=True, slots=True)
class Judgement:
    """What an actor may do of a change: a problem for each operation that is forbidden (the first
    few), otherwise the *operations* to make, and the *conditions* under which this is so."""

    problems: tuple[Problem, ...]
    operations: tuple[Operation, ...]
    conditions: tuple[Precondition, ...] = ()


def judge_rights(
    view: StateView,
    actor: Actor,
    operations: tuple[Operation, ...],
    now_ms: int,
    *,
    is_forced: bool,
    is_name_only: bool = False,
) -> Judgement:
    """Return which of *operations* the *actor* may make at *now_ms*.  With *is_forced* they may end
    the signatures of a zone, with *is_name_only* new zones hold single names.

    Whoever may not delete a name with all that could be there may delete it with all that is there:
    then the operations name its types.
    """
    if actor.rules is None or actor.may(Need("all"), now_ms):
        return Judgement((), operations)
    problems: list[Problem] = []
    made: list[Operation] = []
    grounds = Grounds(view, is_forced, is_name_only)

    def find_missing(operation: Operation) -> Need | None:
        needs = operation.needs(grounds)
        return next((need for need in needs if not actor.may(need, now_ms)), None)

    for number, operation in enumerate(operations, 1):
        parts: Sequence[Operation] = (operation,)
        missing = find_missing(operation)
        if (
            missing
            and isinstance(operation, Remove)
            and operation.rrtype == ANY
            and actor.may_some_type(missing, now_ms)
        ):
            parts = _name_types(view, operation, made)
            missing = next(filter(None, map(find_missing, parts)), None)
        made += parts
        if missing:
            where = f"change {number}" if len(operations) > 1 else ""
            problems.append(_problem(actor, missing, where))
        if len(problems) == PROBLEMS_MAX:
            break
    return Judgement(tuple(problems), tuple(made), tuple(grounds.conditions.values()))


def _name_types(view: StateView, removal: Remove, before: Sequence[Operation]) -> Sequence[Remove]:
    """Return the removal of a whole name as one for each type that is there after the operations
    *before* it.  That of an apex stays whole: it has rights of its own."""
    owner = removal.owner
    found = removal.find_edited_zone(view, set())
    if found is None or found[0] == owner:
        return (removal,)
    types = set(view.node(found[1].zone_id, owner) or ()) - OF_SIGNER
    added = (each for each in before if isinstance(each, Add | Replace))
    types |= {each.rrtype for each in added if each.owner == owner}
    return [Remove(owner, rrtype, zone=removal.zone) for rrtype in sorted(types)]


def find_forbidden_import(
    view: View, actor: Actor, apex: WireName, now_ms: int, *, is_forced: bool
) -> tuple[Problem, ...]:
    """Return a problem if *actor* may not exchange the whole zone at *apex*, or create it, at
    *now_ms*.  Ask before the rows of a large file go ahead of the change that publishes them."""
    needs = Grounds(view, is_forced).zone_needs(apex)
    missing = next((need for need in needs if not actor.may(need, now_ms)), None)
    return () if missing is None else (_problem(actor, missing),)


def _problem(actor: Actor, missing: Need, where: str = "") -> Problem:
    return Problem(where, f"{actor.name} has no right to {_text(missing)}.")


def _text(need: Need) -> str:
    kind = "" if need.rrtype is None else f" {type_text(need.rrtype)}"
    where = need.name or need.zone
    return need.verb + (f"{kind} at {where}" if where else kind)
