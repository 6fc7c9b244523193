"""The verb BLOCKING: the overview, pauses, safe search and schedules."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Final, Literal

from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.blocking import arguments, controls, requests
from dns_node.features.blocking.catalog import list_label
from dns_node.features.blocking.overview import BlockingGroup, BlockingOverview, NameEntry
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.messages import ViewOptions
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.verb import Invocation, Topic, Verb

NAMES_SHOWN: Final = 20
_SWITCHES: Final = {"on": True, "off": False, "default": None}

BLOCKING: Final = Verb(
    "BLOCKING",
    "pause blocking, or set schedules and safe search",
    "A change is for all clients, unless it names a view. In a schedule, such as a bedtime, "
    "HOURS are like "
    "21:00-07:00, and DAYS like sun-thu or sat,sun. In place of lists, all blocks every name.\n\n"
    "BLOCK and ALLOW are for single names, and LIST is for lists of names.",
    rank=326,
    topic=Topic.BLOCKING,
)


def change(
    subject: str, action: Callable[..., Awaitable[object]], view: str | None, body: object = None
) -> Invocation:
    """Return the invocation of *action* for the clients of *view*, or for all clients."""
    return Invocation(action, query=ViewOptions(view=view), body=body, subject=subject)


def groups_for(found: BlockingOverview, view: str | None) -> Iterator[tuple[str, BlockingGroup]]:
    """Yield the labelled groups of all clients and of *view*, or of every view if that is None.
    Raises InputError for an unknown view."""
    if view and not any(group.view == view for group in found.views):
        near = did_you_mean(view, (group.view or "" for group in found.views))
        raise bad_line(f"There is no view {view}.", near or "VIEW list shows them.")
    yield "all clients", found.everybody
    yield from ((f"view {each.view}", each) for each in found.views if view in (None, each.view))


@form(
    BLOCKING,
    "",
    "show all that is set, for all clients and for each view",
    example="BLOCKING",
    also=("show|list|status", "schedule [list]"),
)
def show_blocking(*, view: View | None = None) -> Invocation:
    return Invocation(controls.show_blocking, render=partial(_render, view))


@form(
    BLOCKING,
    "pause [for TIME]",
    "lift lists and blocked names, by default for 5 minutes",
    example="BLOCKING pause for 30m",
    also=("pause TIME",),
    writes=NAMES,
)
def pause(time: arguments.Duration = requests.PAUSE_S, *, view: View | None = None) -> Invocation:
    return change("BLOCKING pause", controls.pause_blocking, view, requests.BlockingPause(time))


@form(BLOCKING, "resume", "end the pause", example="BLOCKING resume", writes=NAMES)
def resume(*, view: View | None = None) -> Invocation:
    return change("BLOCKING resume", controls.resume_blocking, view)


@form(
    BLOCKING,
    "safe-search SWITCH",
    "make search engines filter their results",
    example="BLOCKING safe-search on view=kids",
    writes=NAMES,
)
def set_safe_search(
    switch: Literal["on", "off", "default"], *, view: View | None = None
) -> Invocation:
    wanted = requests.SafeSearch(_SWITCHES[switch])
    return change("BLOCKING safe-search", controls.set_safe_search, view, wanted)


@form(
    BLOCKING,
    "schedule remove HOURS [DAYS...] [LIST...]",
    "remove the periods that match",
    example="BLOCKING schedule remove 21:00-07:00 view=kids",
    also=("schedule delete|del|rm HOURS [DAYS...] [LIST...]",),
    writes=NAMES,
)
@form(
    BLOCKING,
    "schedule add HOURS [DAYS...] LIST...",
    "block all names, or those on some lists, at certain hours",
    example="BLOCKING schedule add 21:00-07:00 sun-thu all view=kids",
    also=("schedule add HOURS [DAYS...]",),
    writes=NAMES,
)
def change_schedule(
    hours: arguments.Hours,
    days: Sequence[arguments.Days] = (),
    list_: Sequence[arguments.ScheduledList] = (),
    add: bool = False,
    *,
    view: View,
) -> Invocation:
    lists = [each for each in list_ if each != arguments.ALL]
    each_day = list(dict.fromkeys(chain(*days)))
    periods = [requests.SchedulePeriod(*hours, each_day, arguments.ALL in list_, lists)]
    wanted = requests.ScheduleChange(periods) if add else requests.ScheduleChange(remove=periods)
    return change("BLOCKING schedule", controls.change_schedule, view, wanted)


def _render(view: str | None, found: BlockingOverview, call: Call) -> Iterator[str]:
    for label, group in groups_for(found, view):
        yield label
        lines = list(_group_lines(group, found.time_zone or "UTC"))
        yield from (f"  {line}" for line in lines or ["nothing is set"])


def _group_lines(group: BlockingGroup, time_zone: str) -> Iterator[str]:
    if group.paused_until:
        yield f"paused until {group.paused_until}"
    if group.view is not None and not group.follows_lists:
        yield "does not use the block lists of all clients"
    yield from (f"block list: {list_label(entry)}" for entry in group.block_lists)
    yield from (f"allow list: {entry}" for entry in group.allow_lists)
    yield from _name_lines("blocked", group.blocked_names)
    yield from _name_lines("allowed", group.allowed_names)
    if group.safe_search or (group.view is not None and group.safe_search is not None):
        yield f"safe search: {'on' if group.safe_search else 'off'}"
    for each in group.schedule:
        period = each.period
        lists = " ".join(list_label(entry) for entry in period.block_lists)
        state = ", in effect now" * each.is_active
        when = f"{period.start}-{period.end} {','.join(period.days)}"
        yield f"schedule: {when} {lists or 'all'} ({time_zone}{state})"


def _name_lines(kind: str, entries: list[NameEntry]) -> Iterator[str]:
    for entry in entries[-NAMES_SHOWN:]:
        yield f"{kind}: {entry.name}" + (f" until {entry.until}" if entry.until else "")
    if len(entries) > NAMES_SHOWN:
        yield f"{kind}: {len(entries) - NAMES_SHOWN} earlier names; see BLOCK list and ALLOW list"
