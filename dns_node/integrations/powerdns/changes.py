"""Converts the RRset edits of a PowerDNS API request into one atomic change."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.record_notes import disabled_records, read_record_note, write
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.integrations.powerdns.comments import in_pairs, paired
from dns_node.integrations.powerdns.rrsets import RRsetEdit, spell_content
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.retries import change_with_retries
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.store.suspension import SUSPENSION_NOTE, suspension_key
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, DS, SOA
from dns_node.wire.soa import with_serial

REASON: Final = "PowerDNS API"

_HOW_TO_FORCE: Final = "If that is meant, add force=true to the query of the URL."


def operations_for(
    snapshot: LmdbReader, apex: WireName, edits: Sequence[RRsetEdit], view_name: str = ""
) -> Iterator[Operation | None]:
    """Yield the store operations for *edits* to the zone at *apex*, or to its variant for the view
    *view_name*, and None where the caller can pause. Raises ActionError for an invalid edit."""
    if view_name:
        check_soa(snapshot, apex, edits)
    notes: dict[tuple[WireName, int], RecordNote] = {}
    for edit in edits:
        yield None
        subject = edit.owner, edit.rrtype
        before = notes.get(subject) or read_record_note(snapshot, apex, *subject, view_name)
        if edit.comments and edit.rdatas is None:
            shown = _shown_order(OverlayReader(snapshot, view_name), apex, edit, before)
            edit = replace(edit, order=shown)
        notes[subject] = note_after(edit, before)
        if edit.rdatas is not None or edit.change == "DELETE":
            if view_name:
                if edit.rrtype != SOA:
                    yield InView(view_name, _operation(edit, None).in_zone(apex), is_as_seen=True)
            elif _is_below_other_zone(snapshot, apex, edit):
                yield _operation(edit, apex)
            else:
                is_of_parent = (edit.rrtype, edit.owner) == (DS, apex)
                yield _operation(edit, None).in_zone(None if is_of_parent else apex)
    for subject, note in notes.items():
        yield None
        yield from write_note(snapshot, record_key(apex, *subject, view_name), note, subject)


def with_suspension(
    snapshot: LmdbReader, apex: WireName, edits: Sequence[RRsetEdit]
) -> tuple[list[RRsetEdit], list[Operation]]:
    """Return *edits* with the zone's SOA enabled, and the operation that suspends the zone if the
    SOA was disabled, or resumes it if not."""
    header, key = snapshot.zone(apex), suspension_key(apex)
    planned, operations = list(edits), list[Operation]()
    for index, edit in enumerate(edits):
        if (edit.owner, edit.rrtype, edit.change, len(edit.order)) != (apex, SOA, "REPLACE", 1):
            continue
        if edit.disabled:
            written = (spell_content(SOA, edit.disabled[0]),)
            planned[index] = replace(edit, rdatas=edit.order, written_rdatas=written, disabled=())
        if bool(edit.disabled) == bool(header and header.is_suspended):
            continue
        operations.append(PutKey(key, SUSPENSION_NOTE) if edit.disabled else DeleteKey(key))
        soa = ((header and snapshot.node(header.zone_id, apex)) or {}).get(SOA)
        if soa and (soa.ttl_s, soa.rdatas) == (edit.ttl_s, edit.order):
            # A zone whose records can't be edited can still be suspended.
            planned[index] = replace(planned[index], rdatas=None)
    return planned, operations


def _shown_order(
    seen: OverlayReader, apex: WireName, edit: RRsetEdit, note: RecordNote
) -> tuple[bytes, ...]:
    """Return the current records of the RRset of *edit*, in the order in which clients get them."""
    header = seen.zone(apex)
    rrset = ((header and seen.node(header.zone_id, edit.owner)) or {}).get(edit.rrtype)
    disabled = (each.rdata for each in disabled_records(note, edit.rrtype, rrset))
    return tuple(in_pairs(note.comments, [*(rrset.rdatas if rrset else ()), *disabled])[1])


def check_soa(snapshot: LmdbReader, apex: WireName, edits: Sequence[RRsetEdit]) -> None:
    """Raise ActionError if *edits* to a variant change anything but the serial in the SOA of the
    zone at *apex*."""
    header = snapshot.zone(apex)
    soa = ((header and snapshot.node(header.zone_id, apex)) or {}).get(SOA)
    for edit in edits:
        if edit.rrtype != SOA or (edit.rdatas is None and edit.change != "DELETE"):
            continue
        is_one = edit.owner == apex and edit.change != "PRUNE" and len(edit.rdatas or ()) == 1
        given = with_serial(RRset(SOA, 0, edit.rdatas or ()), 0) if is_one else None
        if soa is None or given is None or given.rdatas != with_serial(soa, 0).rdatas:
            what = f"A variant has the SOA of its zone; change that of {name_text(apex)}"
            raise ActionError.of(Code.INVALID, what)


def write_note(
    snapshot: LmdbReader, key: str | None, note: RecordNote, subject: tuple[WireName, int]
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operation that stores an RRset's *note* (comments, disabled records, original
    texts) under *key*. Raises ActionError if the note is invalid; *subject* is the RRset's (owner,
    type) for the message."""
    try:
        yield from write(snapshot, key, note)
    except ParseError as error:
        what = f"RRset {name_text(subject[0])} IN {type_text(subject[1])}: {error}"
        raise ActionError.of(Code.INVALID, what) from None


def note_after(edit: RRsetEdit, before: RecordNote) -> RecordNote:
    """Return the RRset's note (comments, disabled records, original texts) after applying *edit* to
    the note *before*."""
    if edit.change == "DELETE":
        return RecordNote()
    comments = before.comments if edit.comments is None else edit.comments
    if edit.comments:
        comments = paired(comments, edit.order)
    if edit.change == "PRUNE":
        disabled = disabled_records(before, edit.rrtype, None)
        kept = tuple(each.text for each in disabled if each.rdata not in edit.order)
        before = before if edit.rdatas is None else structs.replace(before, disabled=kept)
    if edit.rdatas is None or edit.change == "PRUNE":
        return RecordNote(comments, before.disabled, before.given, before.ttl_s)
    if edit.change == "EXTEND":
        given = {**before.given, **dict(edit.given)}
        return RecordNote(comments, before.disabled + edit.disabled, given, before.ttl_s)
    ttl_s = edit.ttl_s if edit.disabled or (comments and not edit.rdatas) else 0
    return RecordNote(comments, edit.disabled, dict(edit.given), ttl_s)


def _is_below_other_zone(snapshot: LmdbReader, apex: WireName, edit: RRsetEdit) -> bool:
    """Return whether the edited name lies in a child zone that this cluster also hosts. The edit
    must then not go to the child: it concerns the delegation or glue in the zone at *apex*."""
    found = snapshot.enclosing_zone(edit.owner)
    return found is not None and found[0] != apex and (edit.rrtype, edit.owner) != (DS, found[0])


def _operation(edit: RRsetEdit, apex: WireName | None) -> Add | Remove | Replace:
    owner, rrtype, rdatas = edit.owner, edit.rrtype, edit.rdatas or ()
    written = edit.written_owner or owner, rrtype, edit.ttl_s, edit.written_rdatas or rdatas
    if apex is not None:
        if edit.change in ("EXTEND", "PRUNE") or (rdatas and rrtype in (CNAME, DNAME)):
            where = f"RRset {name_text(owner)} IN {type_text(rrtype)}"
            raise ActionError.of(Code.INVALID, f"{where}: the name belongs to a zone of its own")
        return Replace.of(*written, apex=apex)
    match edit.change:
        case "EXTEND" if rdatas:
            return Add.of(*written)
        case "EXTEND" | "PRUNE":
            return Remove(owner, rrtype, rdatas)
    return Replace.of(*written) if rdatas else Remove(owner, rrtype)


def joined(*parts: Edits) -> Edits:
    """Return one change with the operations and preconditions of all *parts*."""
    operations = tuple(each for part in parts for each in part.operations)
    return Edits(operations, tuple(each for part in parts for each in part.preconditions))


async def make(
    call: Call, operations: Sequence[Operation], conditions: tuple[Precondition, ...] = ()
) -> Done:
    """Commit one atomic change, and wait until all reachable nodes serve it, because clients read
    back their writes immediately. Raises ActionError on failure."""
    change = partial(call.api.store.change, call.actor, Edits(tuple(operations), conditions))
    return answered(await change_with_retries(change, options_of(call), call.api.reactor))


async def make_planned(
    call: Call,
    resource: Resource,
    plan: Callable[[LmdbReader], Edits | Awaitable[Edits]],
    *others: Resource,
) -> Done:
    """Compute the edits by calling *plan* on a snapshot, and commit them like `make`. *resource*
    and *others* are locked if needed. Raises ActionError on failure."""
    store = call.api.store

    async def planning() -> Edits | Done:
        with store.snapshot() as snapshot:
            found = plan(call.watch(snapshot))
            edits = found if isinstance(found, Edits) else await found
            return edits if edits.operations else Done(snapshot.revision(), has_changed=False)

    change = partial(store.change_as_planned, call.actor, (resource, *others), planning)
    try:
        return answered(await change_with_retries(change, options_of(call), call.api.reactor))
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems) from None


def options_of(call: Call) -> Options:
    """Return the options for the changes of the request *call*: wait for all nodes, and force the
    change if the query parameter `force` is set."""
    is_forced = getattr(call.query, "force", False)
    return Options(wait="all", is_forced=is_forced, reason=REASON, is_foreign=True)


def answered(answer: Answer) -> Done:
    """Return *answer* if the change was made; otherwise raise ActionError."""
    match answer:
        case Done():
            return answer
        case Unknown(why=why):
            raise ActionError.of(
                Code.OUTCOME_UNKNOWN, f"{why}; the outcome is not known.", "Send it again."
            )
        case Refused(Code.NEEDS_FORCE):
            items = [Problem("", each.what, _HOW_TO_FORCE) for each in answer.problems]
            raise ActionError(Code.INVALID, *items)
    # PowerDNS reports a conflict only for a zone that exists already.
    code = Code.INVALID if answer.code is Code.CONFLICT else answer.code
    raise ActionError(code, *answer.problems)
