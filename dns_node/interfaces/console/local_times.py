"""Shows on a terminal when pauses, extra time and temporary rules end, in the time zone of the
schedules. Scripts get these times in UTC, as they are stored."""

import re
from collections.abc import Iterable, Iterator
from datetime import datetime, tzinfo
from itertools import groupby
from typing import Final

from msgspec import structs

from dns_node.diagnostics.logs import find_time_zone
from dns_node.features.blocking.draft import current_settings
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.replies import VerbReply
from dns_node.service.actions.tables import Row, table
from dns_node.service.actions.verb import Topic, Verb
from dns_node.service.slices import SHORT_INPUT_MAX, run_step

_TIME: Final = re.compile(
    r'(?:(?<=_until: )"|(?<!\S))(\d{4}-\d\d-\d\dT[\d:]{5,8}Z)"?|"(?:\\.|[^"\\])*+"'
)
"""Matches a time, which only VIEW show quotes. Also matches other quoted text,
so that a time inside it is skipped."""


def shows_rules(verb: Verb) -> bool:
    """Return whether the replies of *verb* describe blocking rules."""
    return verb.topic is Topic.BLOCKING or verb.name in ("WHY", "SEARCH", "UNDO")


async def with_local_times(reply: VerbReply, call: Call) -> VerbReply:
    """Return *reply* with its times in the time zone of the schedules, if one is set."""
    name = current_settings(call).recursion.policy.time_zone
    if not name or (time_zone := find_time_zone(name)) is None:
        return reply
    lines = _converted(reply.lines, time_zone)
    is_slow = sum(map(len, reply.lines)) > SHORT_INPUT_MAX
    converted = await run_step(lambda: tuple(lines), call.api.reactor, is_slow=is_slow)
    return structs.replace(reply, lines=converted)


def _converted(lines: Iterable[str], time_zone: tzinfo) -> Iterator[str]:
    """Yield *lines* with their RFC 3339 times in *time_zone*. Tables are aligned again."""

    def local_time(match: re.Match[str]) -> str:
        try:
            return f"{datetime.fromisoformat(match[1]).astimezone(time_zone):%Y-%m-%d %H:%M:%S %Z}"
        except ValueError, OverflowError:
            return match[0]

    def convert(text: str) -> str:
        return _TIME.sub(lambda match: local_time(match) if match[1] else match[0], text)

    for heads, group in groupby(lines, lambda line: line.heads if isinstance(line, Row) else ()):
        if heads:
            rows = (row.cells for row in group if isinstance(row, Row) and row.cells is not heads)
            yield from table(heads, [tuple(map(convert, cells)) for cells in rows])
        else:
            yield from map(convert, group)
