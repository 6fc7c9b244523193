"""The syntax of the times that people enter, such as ``yesterday``, ``fri 14:30`` or ``2h ago``.

Times that are stored have a fixed form instead, which does not depend on when they are read.
"""

import re
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from typing import Final

from dns_node.config.durations import parse_duration
from dns_node.diagnostics.logs import find_time_zone

EXAMPLES: Final = "Write it like 2027-01-31, 14:30, yesterday, fri 02:00, 2h ago or in 3d."
_LENGTH_MAX: Final = 80
_WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_MONTHS: Final = (
    "january", "february", "march", "april", "may", "june", "july", "august", "september",
    "october", "november", "december",
)  # fmt: skip
_NEAR_DAYS: Final = {"yesterday": -1, "today": 0, "tomorrow": 1}
_FLAGS: Final = re.IGNORECASE | re.ASCII
_DISTANCE: Final = re.compile(r"(?P<sign>in |\+|-)?(?P<duration>.+?)(?P<ago> ago)?", _FLAGS)
_CLOCK: Final = re.compile(
    r"""(?:^|(?<=\d)T|,?\ )(?:at\ )?
    (?:noon | (?P<midnight>midnight) | (?P<hour>\d\d?)(?=:|\ ?[ap]m\b)
        (?::(?P<minute>\d\d)(?::(?P<second>\d\d(?:\.\d{1,9})?))?)? (?:\ ?(?P<half>[ap])m)?)
    (?=\ |$)""",
    _FLAGS | re.VERBOSE,
)
_ZONE: Final = re.compile(
    r"""(?:\ ?(?:(?<![a-z])(?:UTC|GMT)|(?<=:\d\d)|(?<=\.\d{3})|(?<=\ ))
            (?P<offset>[-+]\d\d?(?::?[0-5]\d)?)
        | (?:\ |(?<=\d))(?P<utc>UTC|GMT|Z)
        | \ (?P<name>[a-z]+(?:/[\w+-]+){1,2} | (?!SAT|SEPT|OCT)(?-i:[A-Z]{2,4}T|MSK)))$""",
    _FLAGS | re.VERBOSE,
)
_WEEKDAY: Final = re.compile(r"(?:(?P<side>last|next) |on )?(?P<name>[a-z]{3,9}),?(?: |$)")
_DATES: Final = tuple(
    re.compile(pattern, re.ASCII)
    for pattern in (
        r"(?P<year>\d{4})[-/](?P<month>\d\d?)[-/](?P<day>\d\d?)",
        r"(?P<day>\d\d?)\.(?P<month>\d\d?)\.(?P<year>\d{4})",
        r"(?P<day>\d\d?)(?:st|nd|rd|th|\.)? (?P<month>[a-z]{3,9})(?:,? (?P<year>\d{4}))?",
        r"(?P<month>[a-z]{3,9}) (?P<day>\d\d?)(?:st|nd|rd|th)?(?:,? (?P<year>\d{4}))?",
    )
)


class _UnknownFormError(ValueError):
    """The text does not even have the form of a time."""

    def __init__(self, text: str):
        super().__init__(f'"{text[:40]}" is not a time')


def parse_time(
    text: str, now: datetime, *, is_future: bool = False, is_end: bool = False
) -> datetime:
    """Return the time that *text* means at *now*, in UTC. Raises ValueError with the reason if it
    is unknown, impossible or ambiguous.

    A time without a time zone is in that of *now*. Text that fits many times, such as ``friday``,
    ``14:30`` or ``2h``, means the last one, or with *is_future*, the next one. A day without a time
    means its start, or with *is_end*, its last moment.
    """
    text = " ".join(text.strip(" \"'").split())
    if not 0 < len(text) <= _LENGTH_MAX:
        raise _UnknownFormError(text)
    try:
        if (distance_ms := _distance_ms(text, is_future)) is not None:
            return datetime.fromtimestamp(max(0, now.timestamp() + distance_ms / 1000), UTC)
        return _calendar_time(text, now, is_future, is_end).astimezone(UTC)
    except _UnknownFormError:
        raise _UnknownFormError(text) from None
    except OverflowError, OSError:
        raise ValueError(f'"{text}" is too far away') from None
    except ValueError as error:
        raise ValueError(f'"{text}" is not a valid time: {error}') from None


def parse_day(text: str, now: datetime) -> date:
    """Return the day that *text* means, looking forwards from *now*. Raises ValueError, also if
    *text* has a time of day."""
    start, end = (parse_time(text, now, is_future=True, is_end=each) for each in (False, True))
    if start == end:
        raise ValueError(f'"{text[:40]}" is not a whole day')
    return start.astimezone(now.tzinfo).date()


def looks_like_time(text: str) -> bool:
    """Return whether *text* has the form of a time, even an impossible or ambiguous one."""
    try:
        parse_time(text, datetime(2000, 1, 1, tzinfo=UTC))
    except ValueError as error:
        return not isinstance(error, _UnknownFormError)
    return True


def is_recurring(text: str) -> bool:
    """Return whether the valid time *text* fits many days, as ``02:00`` and ``friday`` do."""
    words = text.strip(" \"'").lower()
    is_near = any(day in words for day in _NEAR_DAYS)
    return not (is_near or is_iso_time(text) or _distance_ms(words, True) is not None)


def is_iso_time(text: str) -> bool:
    """Return whether *text* is a date, or a date and time, as in ISO 8601."""
    return _iso_time(text.strip(" \"'")) is not None


def _iso_time(text: str) -> datetime | None:
    with suppress(ValueError):
        return datetime.fromisoformat(text)
    return None


def _distance_ms(text: str, is_future: bool) -> int | None:
    """Return how far after the present *text* lies, or None if it is not a duration."""
    if text.lower() == "now":
        return 0
    found = _DISTANCE.fullmatch(text)
    if found is None or (found["sign"] and found["ago"]):
        return None
    if (distance_ms := parse_duration(found["duration"], "ms")) is None:
        return None
    is_ahead = found["sign"] != "-" if found["sign"] else is_future and not found["ago"]
    return distance_ms if is_ahead else -distance_ms


def _calendar_time(text: str, now: datetime, is_future: bool, is_end: bool) -> datetime:
    if (at := _iso_time(text.removesuffix(" UTC"))) and at.tzinfo:
        return at
    abbreviation = ""
    if zone := _ZONE.search(text):
        text = text[: zone.start()]
        if zone["name"] and "/" not in zone["name"]:
            abbreviation = zone["name"]
        else:
            now = now.astimezone(_time_zone(zone))
    days, clock = _days_and_clock(text, now.date())
    starts = [datetime.combine(day, time(), now.tzinfo) for day in days]
    times = [each + (clock or timedelta()) for each in starts]  # Sums follow the wall clock.
    if is_future:
        at = next((each for each in times if each.timestamp() > now.timestamp()), times[-1])
    else:
        at = next((each for each in times[::-1] if each.timestamp() <= now.timestamp()), times[0])
    if clock is not None:
        return _only_reading(at, abbreviation)
    return (at + timedelta(days=1)).astimezone(UTC) - timedelta.resolution if is_end else at


def _time_zone(found: re.Match[str]) -> tzinfo:
    if offset := found["offset"]:
        digits = offset[1:].replace(":", "")
        hours, minutes = (digits[:-2], digits[-2:]) if len(digits) > 2 else (digits, "0")
        distance = timedelta(hours=int(hours), minutes=int(minutes))
        return timezone(-distance if offset[0] == "-" else distance)
    if (zone := find_time_zone(found["name"] or "UTC")) is None:
        raise ValueError("its time zone is unknown")
    return zone


def _only_reading(at: datetime, abbreviation: str) -> datetime:
    """Return the one instant at which the clocks show *at*, and the *abbreviation* if there is one.
    Raises ValueError if there is none, or if there are two."""
    first, second = at.replace(fold=0), at.replace(fold=1)
    if first.timestamp() > second.timestamp():
        raise ValueError(f"the clocks in {at.tzinfo} skip it")
    readings = {
        each.astimezone(UTC) for each in (first, second) if abbreviation in ("", each.tzname())
    }
    if not readings:
        hint = "give an offset such as +01:00, or a name such as Europe/Oslo"
        raise ValueError(f"{abbreviation} is not the local time ({at.tzinfo}) then; {hint}")
    if len(readings) > 1:
        raise ValueError(f"the clocks in {at.tzinfo} show it twice; add {first:%z} or {second:%z}")
    return readings.pop()


def _days_and_clock(text: str, today: date) -> tuple[list[date], timedelta | None]:
    """Return the days that *text* may mean, in order, and its time of day if it has one."""
    if at := _iso_time(text):
        if at.tzinfo:
            raise ValueError("it has two time zones")
        with suppress(ValueError):
            return [date.fromisoformat(text)], None
        return [at.date()], at - datetime.combine(at, time())
    if (clock := _CLOCK.search(text)) is None:
        return _days(text.lower(), today), None
    rest = f"{text[: clock.start()]}{text[clock.end() :]}".strip().lower()
    days = _days(rest, today) if rest else [today + timedelta(days=n) for n in (-1, 0, 1)]
    return days, _since_midnight(clock)


def _since_midnight(clock: re.Match[str]) -> timedelta:
    hour, minute = (
        int(clock["hour"] or (24 if clock["midnight"] else 12)),
        int(clock["minute"] or 0),
    )
    second, half = float(clock["second"] or 0), (clock["half"] or "").lower()
    is_valid = 1 <= hour <= 12 if half else (hour, minute, second) <= (24, 0, 0)
    if not is_valid or minute > 59 or second >= 60:
        raise ValueError("no clock shows it")
    if half:
        hour = hour % 12 + 12 * (half == "p")
    return timedelta(hours=hour, minutes=minute, seconds=second)


def _days(text: str, today: date) -> list[date]:
    if text in _NEAR_DAYS:
        return [today + timedelta(days=_NEAR_DAYS[text])]
    named = _WEEKDAY.match(text)
    if named is None or not (number := _number_of(named["name"], _WEEKDAYS)):
        return _dates(text, today)
    if rest := text[named.end() :]:
        days = _dates(rest, today)
    else:
        offsets = {"last": range(-7, 0), "next": range(1, 8)}.get(named["side"], range(-7, 8))
        days = [today + timedelta(days=offset) for offset in offsets]
    if days := [each for each in days if each.isoweekday() == number]:
        return days
    raise ValueError("that date is on another day of the week")


def _dates(text: str, today: date) -> list[date]:
    if re.fullmatch(r"\d\d?[-/]\d\d?[-/]\d{2,4}", text):
        raise ValueError("the day and the month could be swapped; begin with the year")
    found = next(filter(None, (each.fullmatch(text) for each in _DATES)), None)
    if found is None:
        raise _UnknownFormError(text)
    month = found["month"]
    if not (number := int(month) if month.isdigit() else _number_of(month, _MONTHS)):
        raise _UnknownFormError(text)
    days = []
    for year in [int(found["year"])] if found["year"] else range(today.year - 1, today.year + 2):
        with suppress(ValueError):
            days.append(date(year, number, int(found["day"])))
    if not days:
        raise ValueError("there is no such day")
    return days


def _number_of(word: str, names: tuple[str, ...]) -> int:
    """Return the position, from 1, of the name that *word* abbreviates, or 0 if there is none."""
    return next((at for at, name in enumerate(names, 1) if name.startswith(word)), 0)
