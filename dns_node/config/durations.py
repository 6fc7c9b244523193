"""The syntax of durations, such as ``90s``, ``1h30m``, ``1.5h`` or ``2 days``, in all interfaces.

Zone files and the files of other servers have their own formats, and are not read here.
"""

import re
from typing import Final

_DAY_MS: Final = 86_400_000
UNITS_MS: Final = {
    **dict.fromkeys(("ms", "millisecond", "milliseconds"), 1),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1000),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), 60_000),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), 3_600_000),
    **dict.fromkeys(("d", "day", "days"), _DAY_MS),
    **dict.fromkeys(("w", "week", "weeks"), 7 * _DAY_MS),
    **dict.fromkeys(("y", "year", "years"), 365 * _DAY_MS),
}
_PART: Final = re.compile(r"([0-9]{1,18})(?:\.([0-9]{1,9}))? ?([a-z]++) ?")
_PARTS: Final = re.compile(f"(?:{_PART.pattern})++")


def parse_duration(text: str, unit: str = "s", *, bare_unit: str = "") -> int | None:
    """Return the duration *text* as a whole number of *unit*, or None if it is not one.

    A number without a unit counts in *bare_unit*. By default, it is not a duration.
    """
    text = text.strip().lower()
    if text.replace(".", "").isdigit():
        text += bare_unit
    if not _PARTS.fullmatch(text):
        return None
    total_ms = 0
    for whole, decimals, name in _PART.findall(text):
        if name not in UNITS_MS:
            return None
        part_ms, rest = divmod(int(whole + decimals) * UNITS_MS[name], 10 ** len(decimals))
        if rest:
            return None
        total_ms += part_ms
    count, rest = divmod(total_ms, UNITS_MS[unit])
    return None if rest else count
