"""Shows on a terminal when pauses, extra time and temporary rules end, in the time zone of the
schedules. Scripts get these times in UTC, as they are stored."""

import re
from collections.abc import Iterable, Iterator
from datetime import datetime, tzinfo
from itertools import groupby
from typing import Final

from dns_node.service.actions.tables import Row, table
from dns_node.service.actions.verb import Topic, Verb

_TIME: Final = re.compile(r'"(?:\\.|[^"\\])*+"|(?<!\S)(\d{4}-\d\d-\d\dT[\d:]{5,8}Z)')
"""Also matches quoted text, so that a time inside it is skipped."""


def shows_rules(verb: Verb) -> bool:
    """Return whether the replies of *verb* describe blocking rules."""
    return verb.topic is Topic.BLOCKING or verb.name in ("WHY", "SEARCH", "UNDO")


def with_local_times(lines: Iterable[str], time_zone: tzinfo) -> Iterator[str]:
    """Yield *lines* with their RFC 3339 times in *time_zone*. Tables are aligned again."""

    def local_time(match: re.Match[str]) -> str:
        try:
            return f"{datetime.fromisoformat(match[1]).astimezone(time_zone):%Y-%m-%d %H:%M:%S %Z}"
        except (ValueError, OverflowError):
            return match[0]

    def convert(text: str) -> str:
        return _TIME.sub(lambda match: local_time(match) if match[1] else match[0], text)

    for heads, group in groupby(lines, lambda line: line.heads if isinstance(line, Row) else ()):
        if heads:
            rows = (row.cells for row in group if isinstance(row, Row) and row.cells is not heads)
            yield from table(heads, [tuple(map(convert, cells)) for cells in rows])
        else:
            yield from map(convert, group)
