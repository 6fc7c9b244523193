"""The kinds of arguments of the verbs about blocking."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Annotated, Final

from dns_node.config.durations import parse_duration
from dns_node.config.schedules import DAYS
from dns_node.config.views_section import all_block_lists
from dns_node.features.blocking.catalog import CATALOG, list_entry, list_label
from dns_node.features.blocking.name_checks import check_name
from dns_node.features.blocking.requests import ALL
from dns_node.features.devices.verbs import device_names
from dns_node.resolver.feeds.policy_settings import allow_lists, services_source
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.resolver.feeds.services import stored_services
from dns_node.service.actions.grammar import Completing, Kind
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.times import DURATION_S_MAX
from dns_node.wire.names import parse_name

_TIMES: Final = re.compile(r"([0-9:]+)-([0-9:]+)")
_DAY: Final = f"(?:{'|'.join(DAYS)})"
_DAYS: Final = re.compile(rf"{_DAY}(?:-{_DAY})?(?:,{_DAY}(?:-{_DAY})?)*", re.IGNORECASE)


def _read_names(text: str) -> list[str]:
    """Return the names in *text*, which commas may separate. The action checks them too, but the
    parser must already tell a name from a mistyped word."""
    names = text.replace(",", " ").split()
    for name in names:
        check_name(name)
    return names


def _read_blocked(text: str) -> list[str]:
    return [ALL] if text.lower() in (ALL, "*") else _read_names(text)


def _read_duration(text: str) -> int:
    if text.isdigit():
        number = text[:9]
        hint = f"Write the time as one word, such as {number}m, {number}h or {number}d."
        raise bad_line(f'"{number}" is not a time.', hint)
    duration_s = parse_duration(text)
    if not duration_s or duration_s > DURATION_S_MAX:
        raise bad_line(f'"{text[:40]}" is not a time like 30s, 5m or 1h30m, of a year at most.')
    return duration_s


def _read_hours(text: str) -> tuple[str, str]:
    if (times := _TIMES.fullmatch(text)) is None:
        raise bad_line(f'"{text[:40]}" is not a span of hours like 21:00-07:00.')
    return times[1], times[2]


def _read_days(text: str) -> list[str]:
    """Return the days in a list like ``fri-mon,wed``."""
    if not _DAYS.fullmatch(text := text.rstrip(",").lower()):
        hint = "Write days like mon-fri or sat,sun, and then all, lists, name= or service=."
        raise bad_line(f'"{text[:40]}" is neither days nor a list.', hint)
    spans = ((DAYS.index(part[:3]), DAYS.index(part[-3:])) for part in text.split(","))
    return [DAYS[(first + n) % 7] for first, last in spans for n in range((last - first) % 7 + 1)]


def _read_id(text: str) -> str:
    """Return the id of a service or a list, unless *text* begins a time as it does after BLOCK."""
    if text.lower() in ("for", "until"):
        hint = "A time follows the services or lists to change. For clients, add device= or view=."
        raise bad_line(f'"{text}" is unexpected.', hint)
    return text


def _read_scheduled(text: str) -> str:
    if _DAYS.fullmatch(text.rstrip(",")):
        raise bad_line(f'"{text[:40]}" is not a list.', "Write the days directly after the hours.")
    return ALL if text.lower() == ALL else list_entry(text)


def _stored_names(key: str, read: Callable[[str], list[str]]) -> Kind:
    """Return the kind of names that are completed from the setting *key*."""

    def complete(context: Completing) -> Iterator[str]:
        settings = context.api.settings
        for section in (settings.recursion.policy, *settings.groups):
            names = (entry.split()[0] for entry in getattr(section, key))
            yield from (name if "." in name else f"{name}." for name in names)

    return Kind("NAME", read, complete)


def _known_lists(context: Completing) -> list[str]:
    return [known.id for known in CATALOG]


def _used_lists(context: Completing) -> Iterator[str]:
    sections = context.api.settings.recursion, context.api.settings.groups
    return map(list_label, (*all_block_lists(*sections), *allow_lists(*sections).values()))


def _service_ids(context: Completing) -> list[str]:
    source, _ = services_source(context.api.settings.recursion.policy)
    directory = policy_directory(Path(context.api.launch.node.data_dir))
    return list(stored_services(directory, parse_name(source)))


Device = Annotated[str, Kind("NAME", complete=device_names)]
ServiceId = Annotated[str, Kind("ID", _read_id, _service_ids)]
Address = Annotated[str, Kind("ADDRESS")]
Url = Annotated[str, Kind("URL")]
Names = Annotated[list[str], Kind("NAME", _read_names)]
NamesOrAll = Annotated[list[str], Kind("NAME", _read_blocked)]
BlockedNames = Annotated[list[str], _stored_names("blocked_names", _read_blocked)]
AllowedNames = Annotated[list[str], _stored_names("allowed_names", _read_names)]
Duration = Annotated[int, Kind("TIME", _read_duration, lambda _: ("5m", "30m", "2h", "1d"))]
End = Annotated[str, Kind("END", complete=lambda _: ("18:00", "midnight", "tomorrow"))]
RuleWord = Annotated[str, Kind("RULE", complete=lambda _: ("safe-search", "filter-aaaa"))]
Hours = Annotated[tuple[str, str], Kind("HOURS", _read_hours)]
Days = Annotated[list[str], Kind("DAYS", _read_days, lambda _: (*DAYS, "mon-fri", "sat,sun"))]
NewList = Annotated[str, Kind("LIST", _read_id, _known_lists)]
UsedList = Annotated[str, Kind("LIST", _read_id, _used_lists)]
ScheduledList = Annotated[str, Kind("LIST", _read_scheduled, lambda at: [ALL, *_known_lists(at)])]
