"""The settings that depend on the time: pauses, the schedules of views, and their time zone."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import Field, dataclass
from datetime import UTC, datetime, time, timedelta, tzinfo
from typing import Any, Final

from dns_node.config.block_lists import block_list, blocked_name, service_id
from dns_node.config.section import read_keys
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    choice,
    list_of,
    setting,
    shown_json,
    text,
)
from dns_node.diagnostics.logs import find_time_zone

DAYS: Final = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
PERIODS_MAX: Final = 50
TIME_ZONE: Final = "recursion.policy.time_zone"
_TIME_OF_DAY: Final = re.compile(r"(?:[01]?[0-9]|2[0-3]):[0-5][0-9]|24:00")


@dataclass(frozen=True, slots=True)
class Period:
    """One entry of a schedule. It begins on each of *days* at the local time *start*, and lasts
    until the clock next shows *end* (both as HH:MM). Meanwhile its lists, names and services are
    blocked, or with *block_all*, every name that is not allowed."""

    days: tuple[str, ...]
    start: str
    end: str
    block_lists: tuple[str, ...] = ()
    block_all: bool = False
    blocked_names: tuple[str, ...] = ()
    blocked_services: tuple[str, ...] = ()

    def spans_around(self, now_s: float, zone: tzinfo) -> Iterator[tuple[float, float]]:
        """Yield the start and the end, as Unix times, of each occurrence from the day before
        *now_s* until a week after it.

        On a day when daylight saving time begins, a time that the clock skips counts as an hour
        later. A time that the clock shows twice means the first.
        """
        today = datetime.fromtimestamp(now_s, zone).date()
        start, end = _since_midnight(self.start), _since_midnight(self.end)
        if end <= start:
            end += timedelta(days=1)
        for offset in range(-1, 8):
            day = today + timedelta(days=offset)
            if DAYS[day.weekday()] in self.days:
                midnight = datetime.combine(day, time(), zone)  # Sums follow the wall clock.
                yield (midnight + start).timestamp(), (midnight + end).timestamp()


def describe_days(days: Collection[str]) -> str:
    """Return a phrase such as "every day" or "on Sat, Sun"."""
    titles = [day.title() for day in DAYS if day in days]
    return "every day" if len(titles) == len(DAYS) else f"on {', '.join(titles)}"


def _since_midnight(time_of_day: str) -> timedelta:
    hours, minutes = time_of_day.split(":")
    return timedelta(hours=int(hours), minutes=int(minutes))


def _time_of_day() -> Shape:
    expected = 'a time of day like "21:00"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and _TIME_OF_DAY.fullmatch(value):
            return value.zfill(5)
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


PERIOD_KEYS: Final[dict[str, Field[Any]]] = {
    "days": setting(
        list_of(choice(*DAYS), least=1),
        list(DAYS),
        document="The days on which the period begins.",
    ),
    "from": setting(
        _time_of_day(),
        document="The start of the period, in `recursion.policy.time_zone`.",
    ),
    "to": setting(
        _time_of_day(),
        document="The end of the period, which may be on the next day.",
    ),
    "block_lists": setting(
        list_of(block_list()),
        [],
        document="Block lists that apply during the period.",
    ),
    "block_all": setting(
        boolean(),
        False,
        document="Whether all names are blocked, except allowed names. Use this instead "
        "of `block_lists`.",
    ),
    "blocked_names": setting(
        list_of(blocked_name()),
        [],
        document="Names that are blocked during the period.",
    ),
    "blocked_services": setting(
        list_of(service_id()),
        [],
        document="Services that are blocked during the period.",
    ),
}
"""The keys of a period. They are not the fields of `Period`, because `from` is a keyword."""


def period() -> Shape:
    """Return the parser for one entry of a schedule."""
    expected = 'an object like {"days": ["mon"], "from": "21:00", "to": "07:00", "block_all": true}'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, Mapping):
            return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")
        parts = read_keys(PERIOD_KEYS, value, path, reading).values()
        if any(part is UNREADABLE for part in parts):
            return UNREADABLE
        found = Period(*parts)
        if found.start == "24:00":
            return reading.refuse(f"{path}.from", "24:00 can only be an end.", "Write 00:00.")
        if found.block_all == any((found.block_lists, found.blocked_names, found.blocked_services)):
            hint = 'Give either lists, names and services, or "block_all": true.'
            return reading.refuse(path, "does not say what to block, or says it twice.", hint)
        return found

    return Shape(expected, read)


def schedule() -> Shape:
    """Return the parser for the schedule of a view."""
    inner = list_of(period())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, list) and len(value) > PERIODS_MAX:
            what = f"there are {len(value)} periods; {PERIODS_MAX} are allowed."
            return reading.refuse(path, what)
        return inner.read(value, path, reading)

    return Shape(inner.expected, read, is_list=True)


def time_zone() -> Shape:
    """Return the parser for a name in the IANA time zone database."""
    inner = text('a time zone like "Europe/Oslo"')

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        name = inner.read(value, path, reading)
        if isinstance(name, str) and find_time_zone(name) is None:
            hint = 'Write a name like "Europe/Oslo".'
            return reading.refuse(path, f'the time zone "{name}" is unknown.', hint)
        return name

    return Shape(inner.expected, read)


def instant() -> Shape:
    """Return the parser for a date and time with its offset from UTC (RFC 3339)."""
    expected = 'a time like "2027-01-31T18:00:00Z"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        try:
            parse_instant(value)
        except TypeError, ValueError, OverflowError:
            return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")
        return value

    return Shape(expected, read)


def parse_instant(written: str) -> float:
    """Return the Unix time of the RFC 3339 time *written*. Raises ValueError, also if it has no
    offset."""
    at = datetime.fromisoformat(written)
    if at.tzinfo is None:
        raise ValueError("the offset from UTC is missing")
    return at.astimezone(UTC).timestamp()


def compose_instant(at_s: float) -> str:
    """Return the Unix time *at_s* as in RFC 3339, in UTC and whole seconds."""
    return datetime.fromtimestamp(at_s, UTC).isoformat(timespec="seconds")[:19] + "Z"
