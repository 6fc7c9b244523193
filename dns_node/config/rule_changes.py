"""Describes changes to blocking rules and local names in everyday words."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final

from dns_node.config.schedules import DAYS, describe_days, parse_instant
from dns_node.config.temporary_rules import TEMPORARY_RULES, TemporaryRule

ITEMS_MAX: Final = 8
"""Maximum number of items of one list that a sentence names."""

_LISTS: Final = {
    "blocked_names": ("blocked {}", "removed the block of {}"),
    "allowed_names": ("added an exception for {}", "removed the exception for {}"),
    "blocked_services": ("blocked the service {}", "removed the block of the service {}"),
    "exempt_services": ("exempted from the block of {}", "no longer exempted from the block of {}"),
    "extra_block_lists": ("added the block list {}", "removed the block list {}"),
    "disabled_lists": ("switched off the list {}", "the list {} is no longer switched off"),
    "filter_aaaa_names": (
        "IPv6 addresses of {} are hidden",
        "IPv6 addresses of {} are no longer hidden",
    ),
}
"""For each list of rules, the phrases for added and for removed items."""
SUSPENSIONS: Final = {
    "paused_until": ("blocking paused", "blocking resumed"),
    "bedtime_lifted_until": ("no bedtime", "bedtime applies again"),
}
"""For each key that suspends a rule until some time, the words for its start and for its end."""
_SWITCHES: Final = {
    "safe_search": "safe search",
    "safe_search_youtube": "safe search on YouTube",
    "filter_aaaa": "the filter for IPv6 addresses",
}
_POSITIONS: Final = {True: "is now on", False: "is now off", None: "is back to the default"}
RULE_KEYS: Final = (
    *_LISTS, *SUSPENSIONS, *_SWITCHES, "pause_keeps_own_rules", "schedule", TEMPORARY_RULES,
)  # fmt: skip
"""The keys of a layer that `describe_rule_change` knows."""


class Addition(str):
    """A sentence about items that a list has gained."""


def describe_rule_change(
    owner: str, key: str, old: Any, new: Any, *, is_for_page: bool
) -> Iterator[str]:
    """Yield sentences about the change of *key* in the rules of *owner* from the JSON value *old*
    to *new*. Times appear as they are stored, or with *is_for_page*, in words."""
    if old == new:
        return
    if key == "schedule":
        yield from _describe_schedule(owner, old or [], new or [])
    elif key == TEMPORARY_RULES:
        for each in _without(new or [], old or []):
            yield Addition(f"{owner}: {_temporary_in_words(each, is_for_page)}")
        for each in _without(old or [], new or []):
            yield f"{owner}: removed the rule that {_temporary_in_words(each, is_for_page)}"
    elif key in _LISTS:
        gained, lost = _LISTS[key]
        if added := _without(new or [], old or []):
            yield Addition(f"{owner}: {gained.format(_listed(added, is_for_page))}")
        if removed := _without(old or [], new or []):
            yield f"{owner}: {lost.format(_listed(removed, is_for_page))}"
    elif key in _SWITCHES:
        yield f"{owner}: {_SWITCHES[key]} {_POSITIONS[new]}"
    elif key in SUSPENSIONS and new:
        end = time_in_words(new) if is_for_page else new
        yield f"{owner}: {SUSPENSIONS[key][0]} until {end}"
    elif key in SUSPENSIONS:
        yield f"{owner}: {SUSPENSIONS[key][1]}"
    elif new is False:
        yield f"{owner}: the pause also lifts the own rules of devices"
    else:
        yield f"{owner}: devices keep their own rules during a pause"


def _temporary_in_words(item: dict[str, Any], is_for_page: bool) -> str:
    rule = TemporaryRule(**item)
    return f"{rule.effect} until {time_in_words(rule.until) if is_for_page else rule.until}"


def time_in_words(text: str) -> str:
    """Return the stored time *text* as in "30 Dec 2026 at 05:57 UTC", if it is readable."""
    with suppress(ValueError, OverflowError):
        time = datetime.fromtimestamp(parse_instant(text), UTC)
        return f"{time.day} {time:%b %Y at %H:%M} UTC"
    return text


def name_in_words(entry: str) -> str:
    """Return a blocked or allowed name with its conditions in words."""
    match entry.split():
        case [*rest, "keep-own-rules"] if rest:
            return name_in_words(" ".join(rest))
        case [*rest, "lift-own-rules"] if rest:
            return f"{name_in_words(' '.join(rest))} (also lifts the own rules of devices)"
        case [name, _, end]:
            return f"{name} until {time_in_words(end)}"
    return entry


def period_in_words(period: dict[str, Any]) -> str:
    """Return a phrase such as "a bedtime from 21:00 to 07:00 every day"."""
    return f"a {_purpose(period)} from {period['from']} to {period['to']} {_days(period)}"


def _purpose(period: dict[str, Any]) -> str:
    if period.get("block_all"):
        return "bedtime"
    keys = ("blocked_services", "blocked_names", "block_lists")
    return f"block of {', '.join(item for key in keys for item in period.get(key, []))}"


def _days(period: dict[str, Any]) -> str:
    return describe_days(period.get("days", DAYS))


def _describe_schedule(owner: str, old: list[Any], new: list[Any]) -> Iterator[str]:
    removed, added = _without(old, new), _without(new, old)
    if len(removed) == len(added) == 1 and _purpose(removed[0]) == _purpose(added[0]):
        yield f"{owner}: {_describe_new_times(removed[0], added[0])}"
        return
    yield from (Addition(f"{owner}: added {period_in_words(each)}") for each in added)
    yield from (f"{owner}: removed {period_in_words(each)}" for each in removed)


def _describe_new_times(old: dict[str, Any], new: dict[str, Any]) -> str:
    subject = _purpose(new)
    was, now = (f"{each['from']}-{each['to']}" for each in (old, new))
    if _days(old) != _days(new):
        return f"{subject} changed from {was} {_days(old)} to {now} {_days(new)}"
    if _days(new) != describe_days(DAYS):
        subject += f" {_days(new)}"
    return f"{subject} changed from {was} to {now}"


def describe_local_names(old: list[Any], new: list[Any]) -> Iterator[str]:
    """Yield a sentence for each local name whose entries differ between *old* and *new*."""
    removed, added = _records_by_name(_without(old, new)), _records_by_name(_without(new, old))
    for subject in removed | added:
        was, now = (", ".join(each.get(subject, ())) for each in (removed, added))
        if was and now:
            yield f"{subject}: changed from {was} to {now}"
        elif now:
            yield Addition(f"{subject}: added {now}")
        else:
            yield f"{subject}: removed {was}"


def _records_by_name(entries: list[Any]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for entry in entries:
        subject = f"Local name {entry['name']}"
        if entry.get("view"):
            subject += f" in the view {entry['view']}"
        words = [entry[key] for key in ("type", "value") if entry.get(key)]
        if "ttl_s" in entry:
            words.append(f"(TTL {entry['ttl_s']})")
        if entry.get("reverse") is False:
            words.append("(no reverse lookup)")
        found.setdefault(subject, []).append(" ".join(words))
    return found


def _without(items: list[Any], others: list[Any]) -> list[Any]:
    known = {json.dumps(each, sort_keys=True) for each in others}
    return [each for each in items if json.dumps(each, sort_keys=True) not in known]


def _listed(items: list[str], is_for_page: bool) -> str:
    entries = (name_in_words(each) if is_for_page else each for each in items[:ITEMS_MAX])
    shown = ", ".join(re.sub(r"^[.*](?= |$)", "all names", each) for each in entries)
    more = len(items) - ITEMS_MAX
    return f"{shown} and {more:,} more" if more > 0 else shown
