"""SCHEDULE: lists, shows and cancels pending changes."""

from collections.abc import Iterator
from typing import Annotated, Final

from dns_node.features.schedule.actions import (
    ScheduledChange,
    ScheduledChanges,
    cancel_scheduled,
    list_scheduled,
    show_scheduled,
)
from dns_node.features.schedule.pending import list_pending, time_text
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.replies import Verbatim
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb

SCHEDULE: Final = Verb(
    "SCHEDULE",
    "list or cancel the changes that are made later, or for a while",
    "ADD:, REMOVE:, REPLACE:, HIDE, APPLY and transactions take times to begin and to end:\n\n"
    "  ADD: test.example.com A 192.0.2.1 for 2h\n"
    "  REPLACE: www.example.com A 192.0.2.2 at saturday 22:00\n"
    "  COMMIT at=2027-01-31T02:00Z until=2027-01-31T04:00Z\n\n"
    "The TTLs are lowered beforehand. If the records change meanwhile, nothing is done, and an "
    "alarm lasts until you cancel the change. For bedtimes, see HELP BLOCKING schedule.",
    rank=285,
    topic=Topic.HISTORY,
)

ChangeId = Annotated[str, Kind("ID", complete=lambda at: (e.id for e in list_pending(at.snapshot)))]


@form(SCHEDULE, "list", "list the pending changes", example="SCHEDULE list", also=("",))
def list_changes() -> Invocation:
    return Invocation(list_scheduled, render=_render_list)


@form(SCHEDULE, "show ID", "show all records of a change", example="SCHEDULE show 5e1f09c2")
def show_change(id_: ChangeId) -> Invocation:
    return Invocation(show_scheduled, {"change": id_}, render=_render_change)


@form(
    SCHEDULE,
    "cancel ID",
    "leave the records as they are now, and restore their TTLs",
    example="SCHEDULE cancel 5e1f09c2",
    also=("remove ID",),
    writes=NAMES,
)
def cancel_change(id_: ChangeId) -> Invocation:
    return Invocation(cancel_scheduled, {"change": id_})


def _times(change: ScheduledChange) -> tuple[str, str]:
    end = time_text(change.end_at_ms) if change.end_at_ms else "no end"
    return time_text(change.begin_at_ms), end


def _render_list(found: ScheduledChanges, call: Call) -> Iterator[str]:
    if not found.changes:
        yield "no changes are scheduled; HELP SCHEDULE explains how"
        return
    rows = []
    for each in found.changes:
        more = " …" if len(each.lines) > 1 or each.partial else ""
        more += f" in {len(each.zones):,} zones" if len(each.zones) > 1 else ""
        state = each.state + (", will fail" if each.problem and each.state != "failed" else "")
        example = "".join(each.lines[-1:])[:100]
        rows.append((each.id, state, *_times(each), each.actor, example + more))
    yield from table(("ID", "STATE", "AT", "UNTIL", "BY", "CHANGE"), rows)


def _render_change(change: ScheduledChange, call: Call) -> Iterator[str]:
    begin, end = _times(change)
    state = change.state + (", with lowered TTLs" if change.ttls_lowered else "")
    facts = {"state": state, "at": begin, "until": end, "by": change.actor}
    facts |= {"reason": change.note, "problem": change.problem}
    yield from (f"{name}: {value}" for name, value in facts.items() if value)
    yield from map(Verbatim, change.lines)
    if change.partial:
        yield "The change has further records, which you may not read."
