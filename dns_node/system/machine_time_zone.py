"""Finds the IANA name of the machine's time zone, which other machines understand too."""

import os
import time
from datetime import datetime
from typing import Final

from dns_node.diagnostics.logs import find_time_zone

_WEEK_S: Final = 7 * 86_400


def machine_time_zone(now_s: float) -> str:
    """Return the name of the time zone that `TZ` or /etc/localtime selects.

    They may give no name, as with a copied file or a rule such as ``JST-9``. The result is then a
    zone with the same offsets in the year after the Unix time *now_s*, or else UTC.
    """
    source = os.environ.get("TZ", "/etc/localtime").removeprefix(":")
    named = os.path.realpath(source).rpartition("zoneinfo/")[2] if source[:1] == "/" else source
    coming = range(int(now_s), int(now_s) + 53 * _WEEK_S, _WEEK_S)
    # In a container, another zone's file may be mounted over that of UTC.
    for name in ("UTC" if named.endswith("UTC") else named, "UTC"):
        if _count_same_offsets(name, coming) == len(coming):
            return name
    from zoneinfo import available_timezones

    places = sorted(each for each in available_timezones() if "/" in each and "UTC" not in each)
    alike = [each for each in places if _count_same_offsets(each, coming) == len(coming)]
    past = range(0, int(now_s), 13 * _WEEK_S)
    return max(alike, key=lambda each: _count_same_offsets(each, past), default="UTC")


def _count_same_offsets(name: str, times_s: range) -> int:
    """Return at how many of the Unix times the zone *name* agrees with the C library."""
    if (zone := find_time_zone(name)) is None:
        return 0
    return sum(
        datetime.fromtimestamp(at_s, zone).timetuple()[:5] == time.localtime(at_s)[:5]
        for at_s in times_s
    )
