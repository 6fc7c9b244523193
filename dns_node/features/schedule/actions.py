"""Lists, shows and cancels pending changes."""

import re
from collections.abc import Iterator
from itertools import islice
from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.note_values import disabled_in, text_of
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.features.schedule.pending import (
    Pending,
    SetChange,
    State,
    find_view_ids,
    list_pending,
    read_contents,
    read_pending,
)
from dns_node.features.schedule.steps import Steps, describe_place, may_edit
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.reports.answer import Answer
from dns_node.service.reports.overlay_wording import describe_hiding, in_view
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.history import RRsetDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.account_names import display_name
from dns_node.wire.names import name_text
from dns_node.wire.spelling import differing_records

LISTED_LINES_MAX: Final = 6
ID: Final = "[0-9a-f]{8}"


class ScheduledChange(Struct):
    """A change that is `waiting` to begin, is `active` until its end, or has `failed` because of
    *problem*. One that has not failed has a *problem* if it is going to. The times are Unix times.

    *lines* are the records that it removes (`-`) and adds (`+`), in *zones*; a list has only the
    first few, and *has_more* says so. *partial* is true if the account may not read all of them.
    """

    id: str
    state: State
    begin_at_ms: int
    end_at_ms: int | None
    ttls_lowered: bool
    actor: str
    note: str
    problem: str
    zones: list[str]
    lines: list[str]
    has_more: bool
    partial: bool
    may_cancel: bool


class ScheduledChanges(Struct):
    """The pending changes, in the order of their next steps."""

    changes: list[ScheduledChange]


@action("GET /v1/scheduled-changes", ScheduledChanges, right=Access.FILTERED, is_search=True)
async def list_scheduled(call: Call) -> ScheduledChanges:
    """List the pending changes that the account has scheduled, or whose records it may read."""
    now_ms, settings = call.api.store.now_ms(), call.api.settings

    def work(snapshot: LmdbSnapshot) -> ScheduledChanges:
        reader = _Reader(snapshot, call.actor, now_ms, find_view_ids(snapshot, settings))
        found = (reader.describe(each, LISTED_LINES_MAX) for each in list_pending(snapshot))
        return ScheduledChanges([each for each in found if each])

    return await call.api.store.plan(call.actor.name, work)


@action(
    "GET /v1/scheduled-changes/{change}", ScheduledChange, right=Access.FILTERED, is_search=True
)
async def show_scheduled(call: Call) -> ScheduledChange:
    """Return a pending change with all its records."""
    now_ms, settings = call.api.store.now_ms(), call.api.settings

    def work(snapshot: LmdbSnapshot) -> ScheduledChange:
        reader = _Reader(snapshot, call.actor, now_ms, find_view_ids(snapshot, settings))
        if (found := reader.describe(_find(snapshot, call), None)) is None:
            raise _not_found()
        return found

    return await call.api.store.plan(call.actor.name, work)


@action(
    "DELETE /v1/scheduled-changes/{change}",
    Changed,
    right=Access.CHECKED_INSIDE,
    query=ChangeOptions,
)
async def cancel_scheduled(call: Call[ChangeOptions]) -> Answer:
    """Cancel what remains of a pending change, or dismiss a failed one. The records stay as they
    are, and lowered TTLs are restored."""
    store, actor, settings = call.api.store, call.actor, call.api.settings
    now_ms = store.now_ms()
    if not any(actor.may_in_some_zone(verb, now_ms) for verb in ("update", "apex")):
        call.require(Need("update"))

    def work(snapshot: LmdbSnapshot) -> Edits:
        pending, view_ids = _find(snapshot, call), find_view_ids(snapshot, settings)
        contents = read_contents(snapshot, pending.id, view_ids)
        reader = _Reader(snapshot, actor, now_ms, view_ids)
        if reader.may_cancel(pending, contents.sets):
            return Steps(snapshot, pending, contents, view_ids).give_up("")
        if reader.describe(pending, 0) is None:
            raise _not_found()
        what = f"{display_name(actor.name)} has no right to change all records of this change."
        raise ActionError.of(Code.FORBIDDEN, what)

    options = options_of(call, call.query)
    return await store.change_as_planned(actor, (), lambda: store.plan(actor.name, work), options)


def _find(snapshot: LmdbSnapshot, call: Call) -> Pending:
    change_id = call.path["change"].lower()
    if not re.fullmatch(ID, change_id) or (found := read_pending(snapshot, change_id)) is None:
        raise _not_found()
    return found


def _not_found() -> ActionError:
    return ActionError.of(Code.NOT_FOUND, "There is no such pending change; it may be over.")


class _Reader:
    """Shows pending changes to *actor*."""

    def __init__(self, snapshot: LmdbSnapshot, actor: Actor, now_ms: int, view_ids: dict[str, str]):
        self._snapshot, self._actor, self._now_ms = snapshot, actor, now_ms
        self._view_ids, self._shown = view_ids, actor.read_filter(now_ms)

    def may_cancel(self, pending: Pending, sets: tuple[SetChange, ...]) -> bool:
        """Return whether the actor may cancel the change. An author who has lost the right to the
        records can't make a temporary change permanent."""
        if pending.author.is_same(self._actor) and pending.state != "active":
            return True
        shown, snapshot = self._shown, self._snapshot
        apexes = {each.apex for each in sets}
        if not all(shown.may_read_version(snapshot, apex, pending.revision) for apex in apexes):
            return False
        return may_edit(snapshot, self._actor, sets, self._now_ms) if sets else shown.may_read_all

    def describe(self, pending: Pending, lines_max: int | None) -> ScheduledChange | None:
        """Return the readable part of *pending*, or None if the actor may not know of it."""
        snapshot, shown = self._snapshot, self._shown
        contents = read_contents(snapshot, pending.id, self._view_ids)
        sets, problem = contents.sets, pending.problem
        apexes = {each.apex for each in sets}
        apexes = {a for a in apexes if shown.may_read_version(snapshot, a, pending.revision)}
        readable = [
            each
            for each in sets
            if each.apex in apexes and shown.may_read(each.apex, each.owner, each.rrtype)
        ]
        is_author, is_partial = pending.author.is_same(self._actor), len(readable) < len(sets)
        if not (readable or is_author or shown.may_read_all):
            return None
        all_lines = (line for each in readable for line in _lines(each))
        lines = list(islice(all_lines, lines_max))
        # The note may be about any record, and the problem may quote what the author could read.
        if problem and not (is_author or shown.may_read_all):
            problem = "its author can see why."
        steps = Steps(snapshot, pending, contents, self._view_ids)
        if not problem and (changed := next(steps.disturbed({}), None)):
            what = describe_place(changed) if changed in readable else "one of its record sets"
            problem = f"it will fail, because {what} has changed meanwhile."
        return ScheduledChange(
            pending.id,
            pending.state,
            pending.begin_ms,
            pending.end_ms,
            pending.is_lowered,
            display_name(pending.author.name),
            pending.reason if is_author or not is_partial else "",
            problem,
            sorted(map(name_text, {each.apex for each in readable})),
            lines,
            next(all_lines, None) is not None,
            is_partial,
            self.may_cancel(pending, sets),
        )


def _lines(each: SetChange) -> Iterator[str]:
    end = in_view(each.view) if each.view else ""
    if each.rrtype == HIDDEN:
        hiding = describe_hiding(RRsetDiff(each.owner, HIDDEN, each.old, each.new))
        yield from (f"{sign} {text}{end}" for sign, text in hiding)
        return
    for sign, rrset, other in ("-", each.old, each.new), ("+", each.new, each.old):
        if rrset and other and rrset.ttl_s == other.ttl_s:
            rrset = differing_records(rrset, other)
        yield from (
            f"{sign} {line}{end}" for line in (rrset_lines(each.owner, rrset) if rrset else ())
        )
    for sign, note in zip("-+", each.notes, strict=True) if len({*each.notes}) > 1 else ():
        yield from (
            f"{sign} ; disabled {describe_place(each)} {data}" for data in disabled_in(note)
        )
        yield from (
            f"{sign} ; comment {describe_place(each)}: {line}"
            for line in text_of(note).splitlines()
        )
