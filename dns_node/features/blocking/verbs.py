"""The verb BLOCKING: the overview, pauses, safe search and schedules."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Final, Literal

from dns_node.config.block_lists import LIFT_OWN_RULES
from dns_node.config.schedules import DAYS
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.blocking import arguments, controls, requests
from dns_node.features.blocking.catalog import list_label
from dns_node.features.blocking.overview import BlockingGroup, BlockingOverview, NameEntry
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE

NAMES_SHOWN: Final = 20
LAYER_OPTIONS: Final = (
    "The own rules of views and devices stay in force, unless you add the word lift-own-rules. "
    "The word keep-own-rules only states the default."
)
TEMPORARY: Final = (
    "A change is temporary with a TIME like 30m or 2h, or an END like 18:00 or fri 07:00."
)
_SWITCHES: Final = {"on": True, "off": False, "default": None}

BLOCKING: Final = Verb(
    "BLOCKING",
    "pause blocking, or set schedules and safe search",
    "A change is for all clients, unless it names a view or a device. "
    f"{TEMPORARY} {LAYER_OPTIONS}\n\nIn a schedule, such as a bedtime, HOURS are like "
    "21:00-07:00, and DAYS like sun-thu or sat,sun. A period takes lists, name= and service=, "
    "or all, which blocks every name.\n\n"
    "BLOCK and ALLOW are for single names, LIST for lists, and SERVICE for whole services.",
    rank=326,
    topic=Topic.BLOCKING,
)


def change(
    subject: str,
    action: Callable[..., Awaitable[object]],
    view: str | None,
    device: str | None,
    body: object = None,
    end: str = "",
) -> Invocation:
    """Return the invocation of *action* for *view* or *device*, or else for all clients."""
    return Invocation(
        action,
        query=requests.ClientOptions(view=view, device=device),
        body=body,
        subject=subject,
        may_ask=True,
        until=end,
    )


def until(time: int | None, end: Sequence[str]) -> str:
    """Return the words *end* that follow ``until`` as one text. Raises InputError if the line also
    has a *time* after ``for``."""
    if time and end:
        raise bad_line("the line has two ends.", "Write either for or until.")
    return " ".join(end)


def groups_for(found: BlockingOverview, view: str | None) -> Iterator[tuple[str, BlockingGroup]]:
    """Yield the labelled groups of all clients and of *view*, or else of all views and devices.
    Raises InputError for an unknown view."""
    if view and not any(group.view == view for group in found.views):
        near = did_you_mean(view, (group.view or "" for group in found.views))
        raise bad_line(f"There is no view {view}.", near or "VIEW list shows them.")
    yield "all clients", found.everybody
    yield from ((f"view {each.view}", each) for each in found.views if view in (None, each.view))
    if view is None:
        yield from ((f"device {each.device}", each) for each in found.devices)


@form(
    BLOCKING,
    "",
    "show all that is set, for all clients, views and devices",
    example="BLOCKING",
    also=("show|list|status", "schedule [list]"),
)
def show_blocking(
    *, view: View | None = None, device: arguments.Device | None = None
) -> Invocation:
    return Invocation(
        controls.show_blocking, query=requests.DeviceFilter(device), render=partial(_render, view)
    )


@form(
    BLOCKING,
    "pause [for TIME] [until END...]",
    "lift lists and blocked names, by default for 5 minutes",
    example="BLOCKING pause for 30m",
    also=("pause TIME",),
    writes=NAMES,
)
def pause(
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
    lift_own_rules: bool = False,
    keep_own_rules: bool = False,
) -> Invocation:
    return change(
        "BLOCKING pause",
        controls.pause_blocking,
        view,
        device,
        requests.BlockingPause(time or requests.PAUSE_S, keep_own_rules or not lift_own_rules),
        until(time, end),
    )


@form(
    BLOCKING,
    "more-time [for TIME] [until END...]",
    "put off only the bedtime, by default by 30 minutes",
    example="BLOCKING more-time device=Tablet",
    also=("more-time TIME",),
    writes=NAMES,
)
def give_more_time(
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.MoreTime(time or requests.MORE_TIME_S, from_now=bool(end))
    return change(
        "BLOCKING more-time", controls.give_more_time, view, device, wanted, until(time, end)
    )


@form(
    BLOCKING,
    "mode ANSWER [ADDRESS...]",
    "choose the answer for blocked names",
    example=("BLOCKING mode null", "BLOCKING mode address 192.0.2.80"),
    writes=NAMES,
)
def set_mode(answer: requests.Mode, address: Sequence[arguments.Address] = ()) -> Invocation:
    wanted = requests.BlockingMode(answer, list(address))
    return Invocation(controls.set_blocking_mode, body=wanted, subject="BLOCKING mode")


@form(
    BLOCKING, "resume", "end the pause or the extra time", example="BLOCKING resume", writes=NAMES
)
def resume(*, view: View | None = None, device: arguments.Device | None = None) -> Invocation:
    return change("BLOCKING resume", controls.resume_blocking, view, device)


@form(
    BLOCKING,
    "cancel RULE...",
    "end the temporary rules for services, lists or switches",
    example="BLOCKING cancel youtube device=Tablet",
    writes=NAMES,
)
def cancel_temporary(
    rule: Sequence[arguments.RuleWord],
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.NameRemoval(temporary=list(rule))
    return change("BLOCKING cancel", controls.remove_names, view, device, wanted)


@form(
    BLOCKING,
    "safe-search SWITCH [for TIME] [until END...]",
    "make search engines filter their results",
    example="BLOCKING safe-search on view=kids",
    writes=NAMES,
)
def set_safe_search(
    switch: Literal["on", "off", "default"],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    youtube: Literal["on", "off"] | None = None,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.SafeSearch(_SWITCHES[switch], _SWITCHES[youtube or "default"], time)
    return change(
        "BLOCKING safe-search",
        controls.set_safe_search,
        view,
        device,
        wanted,
        until(time, end),
    )


@form(
    BLOCKING,
    "filter-aaaa SWITCH [NAME...] [for TIME] [until END...]",
    "remove IPv6 addresses from answers, for all names or some domains",
    example=(
        "BLOCKING filter-aaaa on",
        "BLOCKING filter-aaaa on video.example device=Tablet",
    ),
    writes=NAMES,
)
def set_aaaa_filter(
    switch: Literal["on", "off", "default"],
    name: Sequence[arguments.Names] = (),
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.AaaaFilter(_SWITCHES[switch], list(chain(*name)), time)
    return change(
        "BLOCKING filter-aaaa",
        controls.set_aaaa_filter,
        view,
        device,
        wanted,
        until(time, end),
    )


@form(
    BLOCKING,
    "schedule set HOURS [DAYS...] to NEW",
    "change the hours of a period, or with on=, its days",
    example="BLOCKING schedule set 21:00-07:00 to 20:30-07:00 view=kids",
    writes=NAMES,
)
def move_period(
    hours: arguments.Hours,
    new: arguments.Hours,
    days: Sequence[arguments.Days] = (),
    *,
    on: Sequence[arguments.Days] = (),
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    old = requests.SchedulePeriod(*hours, list(chain(*days)))
    wanted = requests.PeriodMove(old, *new, list(dict.fromkeys(chain(*on))))
    return change("BLOCKING schedule", controls.move_period, view, device, wanted)


@form(
    BLOCKING,
    "schedule remove HOURS [DAYS...] [LIST...]",
    "remove the periods that match",
    example="BLOCKING schedule remove 21:00-07:00 view=kids",
    also=("schedule delete|del|rm HOURS [DAYS...] [LIST...]",),
    writes=(*NAMES, FORCE),
)
@form(
    BLOCKING,
    "schedule add HOURS [DAYS...] LIST...",
    "block all names, or lists, domains and services, at certain hours",
    example="BLOCKING schedule add 21:00-07:00 sun-thu all view=kids",
    also=("schedule add HOURS [DAYS...]",),
    writes=(*NAMES, FORCE),
)
def change_schedule(
    hours: arguments.Hours,
    days: Sequence[arguments.Days] = (),
    list_: Sequence[arguments.ScheduledList] = (),
    add: bool = False,
    *,
    name: Sequence[arguments.Names] = (),
    service: Sequence[arguments.ServiceId] = (),
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    lists = [each for each in list_ if each != requests.ALL]
    each_day = list(dict.fromkeys(chain(*days)))
    names, is_all = list(chain(*name)), requests.ALL in list_
    periods = [requests.SchedulePeriod(*hours, each_day, is_all, lists, names, list(service))]
    wanted = requests.ScheduleChange(periods if add else [], [] if add else periods)
    return change("BLOCKING schedule", controls.change_schedule, view, device, wanted)


def _render(view: str | None, found: BlockingOverview, call: Call) -> Iterator[str]:
    for label, group in groups_for(found, view):
        yield label
        lines = list(_group_lines(group, found.time_zone or "UTC"))
        if group is found.everybody and found.blocking_mode != "nxdomain":
            lines.append(" ".join(["mode:", found.blocking_mode, *found.blocking_addresses]))
        yield from (f"  {line}" for line in lines or ["nothing is set"])


def _group_lines(group: BlockingGroup, time_zone: str) -> Iterator[str]:
    is_common = group.view is None and group.device is None
    if group.paused_until and group.device is None and not group.pause_keeps_own_rules:
        yield f"paused until {group.paused_until} ({LIFT_OWN_RULES})"
    elif group.paused_until:
        yield f"paused until {group.paused_until}"
    if group.bedtime_lifted_until:
        yield f"no bedtime until {group.bedtime_lifted_until}"
    if group.view is not None and not group.follows_lists:
        yield "does not use the block lists of all clients"
    yield from (f"block list: {list_label(entry)}" for entry in group.block_lists)
    yield from (f"allow list: {entry}" for entry in group.allow_lists)
    yield from (f"switched off: {list_label(entry)}" for entry in group.disabled_lists)
    yield from (f"blocked service: {each}" for each in group.blocked_services)
    yield from (f"exempt from the service: {each}" for each in group.exempt_services)
    if group.filter_aaaa or (not is_common and group.filter_aaaa is not None):
        yield f"filter AAAA: {'on' if group.filter_aaaa else 'off'}"
    yield from (f"filter AAAA: {each}" for each in group.filter_aaaa_names)
    yield from _name_lines("blocked", group.blocked_names)
    yield from _name_lines("allowed", group.allowed_names)
    if group.safe_search or (not is_common and group.safe_search is not None):
        yield f"safe search: {'on' if group.safe_search else 'off'}"
    if group.safe_search_youtube is False or (not is_common and group.safe_search_youtube):
        yield f"safe search includes YouTube: {'yes' if group.safe_search_youtube else 'no'}"
    yield from (f"temporary: {each.effect} until {each.until}" for each in group.temporary_rules)
    for each in group.schedule:
        state = ", in effect now" if each.is_active else ""
        yield f"schedule: {period_text(each.period)} ({time_zone}{state})"


def period_text(period: requests.SchedulePeriod) -> str:
    """Return the hours and the days of *period*, and what it blocks."""
    services = (f"service={one}" for one in period.blocked_services)
    lists = " ".join([*map(list_label, period.block_lists), *period.blocked_names, *services])
    days = "daily" if len(set(period.days)) == len(DAYS) else ",".join(period.days)
    return f"{period.start}-{period.end} {days} {lists or 'all'}"


def with_reach(text: str, entry: NameEntry) -> str:
    """Return *text*, with a remark if *entry* also lifts the rules of higher layers."""
    return text if entry.keep_own_rules else f"{text} ({LIFT_OWN_RULES})"


def _name_lines(kind: str, entries: list[NameEntry]) -> Iterator[str]:
    for entry in entries[-NAMES_SHOWN:]:
        line = f"{kind}: {entry.name}" + (f" until {entry.until}" if entry.until else "")
        yield with_reach(line, entry)
    if len(entries) > NAMES_SHOWN:
        yield f"{kind}: {len(entries) - NAMES_SHOWN} earlier names; see BLOCK list and ALLOW list"
