"""The verbs BLOCK, ALLOW and BLOCKING."""

import re
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Final

from dns_node.config.schedules import DAYS
from dns_node.dns.zone.record_line import TtlParseError, parse_ttl
from dns_node.features.blocking import controls, requests
from dns_node.features.blocking.catalog import CATALOG
from dns_node.features.blocking.overview import BlockingGroup, BlockingOverview, NameEntry
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import ViewOptions
from dns_node.service.actions.options import NAMES, VIEW, bad_line, split_scope
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import scope_first

NAMES_SHOWN: Final = 20
_SWITCHES: Final = {"on": True, "off": False, "default": None}
_TIMES: Final = re.compile(r"([0-9:]+)-([0-9:]+)")
_DAY: Final = f"(?:{'|'.join(DAYS)})"
_DAYS: Final = re.compile(rf"{_DAY}(?:-{_DAY})?(?:,{_DAY}(?:-{_DAY})?)*", re.IGNORECASE)
_IDS: Final = {known.url: known.id for known in CATALOG}
_FORMS: Final = """\
BLOCKING pause [TIME]         lift lists and blocked names, by default for 5m
BLOCKING resume               end the pause
BLOCKING catalog              list well-known block lists
BLOCKING add|remove LIST...   a LIST is a URL, a zone, or an id from the catalog
BLOCKING add|remove allow-list URL...
BLOCKING safe-search on|off|default
BLOCKING schedule add 21:00-07:00 [sun-thu | sat,sun] all|LIST...
BLOCKING schedule remove 21:00-07:00 [DAYS]
With view=NAME, each form is for the clients of that view; a schedule needs one."""


@verb(Verb(
    "BLOCK [remove] name... [for time]", "block names, with all names below them",
    "For all clients, or with view=NAME for those of one view. A time is like 30m or 2h.\n"
    "BLOCK remove NAME takes the name off the blocked names. BLOCKING lists them.",
    rank=322, is_write=True, options=NAMES, scope=(VIEW,),
))  # fmt: skip
def read_block(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of BLOCK. Raises InputError."""
    return _read_names("BLOCK", text, controls.block_names, "blocked")


@verb(Verb(
    "ALLOW [remove] name... [for time]", "exempt names from blocking, with all names below them",
    "For all clients, or with view=NAME for those of one view. A time is like 30m or 2h.\n"
    "ALLOW remove NAME ends the exception. BLOCKING lists the exceptions.",
    rank=324, is_write=True, options=NAMES, scope=(VIEW,),
))  # fmt: skip
def read_allow(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of ALLOW. Raises InputError."""
    return _read_names("ALLOW", text, controls.allow_names, "allowed")


def _read_names(
    name: str, text: str, action: Callable[..., Awaitable[Any]], kind: str
) -> Invocation:
    query, words = _split_view(text)
    duration_s = None
    if len(words) > 2 and words[-2].lower() == "for":
        words, duration_s = words[:-2], _read_duration(words[-1])
    is_removal = bool(words) and words[0].lower() == "remove"
    names = [each for word in words[is_removal:] for each in word.split(",") if each]
    # A mistyped word of the command must not be taken for a top-level domain.
    if not names or (is_removal and duration_s) or any(map(_is_bare_word, names)):
        hint = "Write a name of one label with a final dot."
        raise bad_line(f"usage: {name} [remove] name... [for time].", hint * bool(names))
    if is_removal:
        removal = requests.NameRemoval(**{kind: names})
        return Invocation(controls.remove_names, query=query, body=removal, subject=name)
    return Invocation(action, query=query, body=requests.NameRule(names, duration_s), subject=name)


def _is_bare_word(name: str) -> bool:
    return "." not in name or "=" in name


@verb(Verb(
    "BLOCKING [pause | resume | catalog | add | remove | ...]",
    "show or change what is blocked: pauses, lists, schedules, safe search", _FORMS,
    rank=320, is_write=True, options=NAMES, scope=(VIEW,),
    places="pause|resume|catalog|add|remove|safe-search|schedule",
))  # fmt: skip
def read_blocking(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of BLOCKING. Raises InputError."""
    query, words = _split_view(text)

    def change(action: Callable[..., Awaitable[Any]], body: Any = None) -> Invocation:
        return Invocation(action, query=query, body=body, subject=f"BLOCKING {words[0].lower()}")

    match [word.lower() for word in words]:
        case []:
            return Invocation(
                controls.show_blocking, query=query, render=_render, read_only_form="BLOCKING"
            )
        case ["catalog"]:
            form = "BLOCKING catalog"
            return Invocation(controls.show_catalog, render=_render_catalog, read_only_form=form)
        case ["pause"]:
            return change(controls.pause_blocking, requests.BlockingPause())
        case ["pause", time] | ["pause", "for", time]:
            return change(controls.pause_blocking, requests.BlockingPause(_read_duration(time)))
        case ["resume"]:
            return change(controls.resume_blocking)
        case ["safe-search", switch] if switch in _SWITCHES:
            return change(controls.set_safe_search, requests.SafeSearch(_SWITCHES[switch]))
        case ["add" | "remove" as edit, "allow-list", _, *_]:
            lists = _list_change(edit, words[2:], is_allow_list=True)
            return change(controls.change_lists, lists)
        case ["add" | "remove" as edit, _, *_]:
            return change(controls.change_lists, _list_change(edit, words[1:], is_allow_list=False))
        case ["schedule", "add", _, *_]:
            return change(controls.change_schedule, requests.ScheduleChange([_period(words[2:])]))
        case ["schedule", "remove", _, *_]:
            removal = requests.ScheduleChange(remove=[_period(words[2:])])
            return change(controls.change_schedule, removal)
    raise bad_line("BLOCKING has no such form.", "HELP BLOCKING lists the forms.")


def _split_view(text: str) -> tuple[ViewOptions, list[str]]:
    scope, rest = split_scope(scope_first(text), VIEW)
    return ViewOptions(view=scope.get(VIEW)), rest.split()


def _list_change(edit: str, entries: list[str], *, is_allow_list: bool) -> requests.ListChange:
    added, removed = (entries, []) if edit == "add" else ([], entries)
    return requests.ListChange(added, removed, is_allow_list)


def _read_duration(text: str) -> int:
    try:
        duration_s = parse_ttl(text, requests.DURATION_S_MAX) if text[-1].isalpha() else 0
    except TtlParseError:
        duration_s = 0
    if not duration_s:
        raise bad_line(f'"{text[:40]}" is not a time like 30s, 5m or 1h30m, of a year at most.')
    return duration_s


def _period(words: list[str]) -> requests.SchedulePeriod:
    """Parse ``FROM-TO [DAYS] [all | LIST...]``."""
    times, rest = _TIMES.fullmatch(words[0]), words[1:]
    if times is None:
        raise bad_line("a period begins with its times, such as 21:00-07:00.")
    days: list[str] = []
    while rest and _DAYS.fullmatch(rest[0].rstrip(",")):
        days += _days(rest.pop(0).rstrip(",").lower())
    is_all = [word.lower() for word in rest] == ["all"]
    days = list(dict.fromkeys(days))
    return requests.SchedulePeriod(times[1], times[2], days, is_all, [] if is_all else rest)


def _days(text: str) -> Iterator[str]:
    """Yield the days in a list like ``fri-mon,wed``."""
    for part in text.split(","):
        first, last = DAYS.index(part[:3]), DAYS.index(part[-3:])
        yield from (DAYS[(first + n) % 7] for n in range((last - first) % 7 + 1))


def _render_catalog(found: controls.KnownLists, call: Call) -> Iterator[str]:
    rows = [(known.id, known.title, known.description) for known in found.lists]
    return table(("ID", "LIST", "DESCRIPTION"), rows)


def _render(found: BlockingOverview, call: Call) -> Iterator[str]:
    wanted = call.query.view
    if wanted and not any(group.view == wanted for group in found.views):
        raise bad_line(f"There is no view {wanted}.", "VIEWS lists them.")
    for group in (found.everybody, *found.views):
        if group.view is None or wanted in (None, group.view):
            yield "all clients" if group.view is None else f"view {group.view}"
            lines = list(_group_lines(group, found.time_zone or "UTC"))
            yield from (f"  {line}" for line in lines or ["nothing is set"])


def _group_lines(group: BlockingGroup, time_zone: str) -> Iterator[str]:
    if group.paused_until:
        yield f"paused until {group.paused_until}"
    if group.view is not None and not group.follows_lists:
        yield "does not use the block lists of all clients"
    yield from (f"block list: {_IDS.get(entry, entry)}" for entry in group.block_lists)
    yield from (f"allow list: {entry}" for entry in group.allow_lists)
    yield from _name_lines("blocked", group.blocked_names)
    yield from _name_lines("allowed", group.allowed_names)
    if group.safe_search or (group.view is not None and group.safe_search is not None):
        yield f"safe search: {'on' if group.safe_search else 'off'}"
    for each in group.schedule:
        period = each.period
        lists = " ".join(_IDS.get(entry, entry) for entry in period.block_lists)
        state = ", in effect now" * each.is_active
        when = f"{period.start}-{period.end} {','.join(period.days)}"
        yield f"schedule: {when} {lists or 'all'} ({time_zone}{state})"


def _name_lines(kind: str, entries: list[NameEntry]) -> Iterator[str]:
    for entry in entries[-NAMES_SHOWN:]:
        yield f"{kind}: {entry.name}" + (f" until {entry.until}" if entry.until else "")
    if len(entries) > NAMES_SHOWN:
        yield f"{kind}: {len(entries) - NAMES_SHOWN} earlier names, which SETTINGS lists"
