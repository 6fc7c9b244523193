"""Converts the blocked services of AdGuard Home. Its schedules say when they are *not* blocked."""

from collections.abc import Mapping
from typing import Any, Final

from dns_node.config.schedules import DAYS
from dns_node.integrations.importing.model.keyed_values import seconds
from dns_node.integrations.importing.resolvers.other_resolver import Keys, OtherResolver

_TIME_ZONE: Final = "recursion.policy.time_zone"
_DAY_MINUTES: Final = 24 * 60
_WHERE: Final = "Blocked services"


def read_services(found: OtherResolver, value: Any) -> Keys:
    """Return the keys of a view that block as the ``blocked_services`` *value* does."""
    if not isinstance(value, Mapping):
        value = {"ids": value}
    services, schedule = list(map(str, value.get("ids") or ())), value.get("schedule") or {}
    if not services:
        return {}
    spans = _blocked_spans(schedule)
    if spans == {(0, _DAY_MINUTES): list(DAYS)}:
        return {"blocked_services": services}
    zone = schedule.get("time_zone") or "Local"
    if zone == "Local" or found.settings.setdefault(_TIME_ZONE, zone) != zone:
        what = f"a schedule follows the cluster's time zone, not {zone}."
        found.leave(_WHERE, what, f"Check {_TIME_ZONE}; by default, it is the machine's.")
    what = "a pause for everybody does not lift the services that have a schedule."
    found.leave(_WHERE, what, "Pause their view or device too.")
    periods = [
        {"days": days, "from": _clock(start), "to": _clock(end), "blocked_services": services}
        for (start, end), days in spans.items()
    ]
    return {"schedule": periods} if periods else {}


def _blocked_spans(schedule: Mapping[str, Any]) -> dict[tuple[int, int], list[str]]:
    """Return the days for each span of minutes that is outside the pauses in *schedule*."""
    spans: dict[tuple[int, int], list[str]] = {}
    for day in DAYS:
        pause = schedule.get(day) or {}
        start, end = (_minutes(pause.get(key, 0)) for key in ("start", "end"))
        if not 0 <= start <= end <= _DAY_MINUTES:
            raise ValueError(day)
        for span in ((0, start), (end, _DAY_MINUTES)) if start < end else ((0, _DAY_MINUTES),):
            if span[0] < span[1]:
                spans.setdefault(span, []).append(day)
    return spans


def _minutes(duration: str | int) -> int:
    return _DAY_MINUTES if duration == "1d" else seconds(duration) // 60


def _clock(minutes: int) -> str:
    return f"{minutes // 60:02}:{minutes % 60:02}"
