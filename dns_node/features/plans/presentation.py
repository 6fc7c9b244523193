"""A plan as a JSON document, and as the lines of the console."""

from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import groupby
from typing import Final

from msgspec import Struct

from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.features.plans.authors import LastChange
from dns_node.features.plans.comparison import Plan
from dns_node.features.plans.view_files import HIDE
from dns_node.features.records.edits import records_of
from dns_node.service.actions.replies import Verbatim
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import RRSIG

_HIDDEN_TYPE: Final = "hidden"


class PlannedRecords(Struct):
    """The records of one type at one name. Only a zone signed elsewhere shows *signatures*."""

    ttl: int
    records: list[str]
    signatures: list[str] = []


class PlannedAuthor(Struct):
    """The last change of a record set: its *revision*, its Unix time, and who made it how."""

    revision: int
    at_ms: int
    actor: str
    interface: str


class PlannedChange(Struct):
    """The change of one record set from *old* to *new*; null means that there are no records.

    *view* is null for the base zone. For the *type* `hidden`, the records are the types that the
    view hides. *drift* says that the plan takes back the *last_change*, which is null if the
    history does not have it.
    """

    zone: str
    view: str | None
    name: str
    type: str
    old: PlannedRecords | None
    new: PlannedRecords | None
    drift: bool
    last_change: PlannedAuthor | None


class PlannedComment(Struct):
    """The change of the comment on a record set."""

    zone: str
    name: str
    type: str
    old: str
    new: str


class ZonePlan(Struct):
    """All differences between a folder of zone files and the zones at *revision*.

    *id* stays the same as long as the differences do. *changes* also has the records of the
    *created* and *deleted* zones. *notes* say what is left alone, and what follows from the plan.
    """

    id: str
    revision: int
    differs: bool
    created: list[str]
    deleted: list[str]
    changes: list[PlannedChange]
    comments: list[PlannedComment]
    notes: list[str]


def describe_plan(plan: Plan) -> ZonePlan:
    """Return the document for *plan*."""
    changes = [
        PlannedChange(
            name_text(each.zone), each.view or None, name_text(each.name),
            _HIDDEN_TYPE if each.rrtype == HIDDEN else type_text(each.rrtype),
            _describe_records(each.old), _describe_records(each.new), each.place in plan.drifts,
            _describe_author(plan.authors.get(each.place)),
        )
        for each in plan.changes
    ]  # fmt: skip
    comments = [
        PlannedComment(name_text(apex), name_text(owner), type_text(rrtype), old, new)
        for (apex, _, owner, rrtype), old, new in plan.comments
    ]
    created, deleted = (sorted(map(name_text, zones)) for zones in (plan.created, plan.deleted))
    differs = bool(changes or comments)
    return ZonePlan(
        plan.compute_id(), plan.revision, differs, created, deleted, changes, comments, plan.notes
    )


def _describe_records(rrset: RRset | None) -> PlannedRecords | None:
    if rrset is None:
        return None
    if rrset.rrtype == HIDDEN:
        return PlannedRecords(0, [*map(type_text, sorted(hidden_types({HIDDEN: rrset})))])
    signatures = [rdata_text(RRSIG, each) for each in rrset.signatures]
    return PlannedRecords(rrset.ttl_s, records_of(rrset), signatures)


def _describe_author(last: LastChange | None) -> PlannedAuthor | None:
    row = last and last.row
    return PlannedAuthor(row.revision, row.at_ms, row.actor, row.interface) if row else None


def plan_lines(plan: ZonePlan) -> Iterator[str]:
    """Yield every record that *plan* removes or adds, zone by zone, and then its notes."""
    states = dict.fromkeys(plan.created, " is created") | dict.fromkeys(plan.deleted, " is deleted")
    for (zone, view), changes in groupby(plan.changes, lambda each: (each.zone, each.view)):
        yield f"{zone} in the view {view}:" if view else f"{zone}{states.get(zone, '')}:"
        for change in changes:
            removed, added = _differing_lines(change)
            yield from (Verbatim(f"  - {line}") for line in removed)
            yield from (Verbatim(f"  + {line}") for line in added)
            if change.drift and (by := change.last_change):
                time = datetime.fromtimestamp(by.at_ms // 1000, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
                who = f"{by.actor} ({by.interface})" if by.actor else by.interface
                yield f"    drift: {who} changed this at {time}, in revision {by.revision}"
    if plan.comments:
        yield "comments:"
    for each in plan.comments:
        for sign, text in ("-", each.old), ("+", each.new):
            lines = text.splitlines()
            yield from (Verbatim(f"  {sign} {each.name} {each.type}: {line}") for line in lines)
    yield from plan.notes


def summarize(plan: ZonePlan) -> str:
    """Return the size of *plan*, such as ``2 zones: 1 record to remove, 3 to add``."""
    removed = added = 0
    for change in plan.changes:
        gone, come = _differing_lines(change)
        removed, added = removed + len(gone), added + len(come)
    zones = {each.zone for each in plan.changes} | {each.zone for each in plan.comments}
    parts = [f"{counted(removed, 'record')} to remove", f"{added} to add"]
    for count, thing, what in (
        (len(plan.created), "zone", " to create"),
        (len(plan.deleted), "zone", " to delete"),
        (len(plan.comments), "comment", ""),
        (sum(each.drift for each in plan.changes), "drift", ""),
    ):
        if count:
            parts.append(counted(count, thing) + what)
    return f"{counted(len(zones), 'zone')}: {', '.join(parts)}"


def _differing_lines(change: PlannedChange) -> tuple[list[str], list[str]]:
    """Return the records that *change* removes, and those that it adds."""
    old, new = (dict.fromkeys(_lines(change, side)) for side in (change.old, change.new))
    return [line for line in old if line not in new], [line for line in new if line not in old]


def _lines(change: PlannedChange, side: PlannedRecords | None) -> Iterator[str]:
    if side is None:
        return
    if change.type == _HIDDEN_TYPE:
        yield from (f"{HIDE} {change.name} {each}".removesuffix(" ANY") for each in side.records)
        return
    yield from (f"{change.name} {side.ttl} {change.type} {each}" for each in side.records)
    yield from (f"{change.name} {side.ttl} RRSIG {each}" for each in side.signatures)
