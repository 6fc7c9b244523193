"""Reads the times in requests, in the cluster's time zone."""

from datetime import UTC, datetime
from math import ceil
from typing import Annotated, Any, Final

from msgspec import structs

from dns_node.config.durations import parse_duration
from dns_node.config.times import EXAMPLES, looks_like_time, parse_time
from dns_node.diagnostics.logs import find_time_zone
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind
from dns_node.system.machine_time_zone import machine_time_zone

DURATION_S_MAX: Final = 366 * 86_400
_SUGGESTIONS: Final = ("10m", "1h", "1d", "today", "yesterday")

PastTime = Annotated[str, Kind("TIME", complete=lambda _: _SUGGESTIONS, is_phrase=looks_like_time)]
"""The text of a time, which the action reads, because a form knows neither clock nor settings."""


def local_now(call: Call[Any, Any], default: str = "UTC") -> datetime:
    """Return the present time in `recursion.policy.time_zone`, or else in the zone *default*."""
    zone = find_time_zone(call.api.settings.recursion.policy.time_zone or default) or UTC
    return datetime.fromtimestamp(call.api.store.now_ms() / 1000, zone)


def lasting_until(call: Call[Any, Any], text: str) -> Call[Any, Any]:
    """Return *call* with the seconds until the time *text* as the `duration_s` of its body. Like
    the hours of a first schedule, it is in this machine's time zone if the cluster has none. Raises
    ActionError."""
    now = local_now(call, machine_time_zone())
    hint = "Write it like 18:00, tomorrow 07:00 or fri 9am."
    try:
        end = parse_time(text, now, is_future=True, is_end=True)
    except ValueError as error:
        raise ActionError.of(Code.INVALID, f"{error}.", hint) from None
    duration_s = ceil(end.timestamp()) - ceil(now.timestamp())
    if not 0 < duration_s <= DURATION_S_MAX:
        raise ActionError.of(Code.INVALID, "The end must be in the future, within a year.", hint)
    return structs.replace(call, body=structs.replace(call.body, duration_s=duration_s))


def read_period(
    call: Call[Any, Any], since: str | None, until: str | None
) -> tuple[datetime | None, datetime | None]:
    """Return the first and the last moment of a period in the past; None for an open end. Raises
    ActionError."""
    now = local_now(call)
    try:
        start = parse_time(since, now) if since else None
        end = parse_time(until, now, is_end=True) if until else None
        if start and end and until and end < start and parse_duration(until, "ms") is None:
            end = parse_time(until, now, is_future=True, is_end=True)  # Monday until Friday.
    except ValueError as error:
        raise ActionError.of(Code.INVALID, f"{error}.", EXAMPLES) from None
    if not all(1900 < each.year < 9000 for each in (start, end) if each):
        raise ActionError.of(Code.INVALID, "That time is too far away.", EXAMPLES)
    return start, end
