"""Adds, removes and moves the periods of a schedule."""

import msgspec

from dns_node.config.list_passwords import hide_secrets
from dns_node.config.schedules import TIME_ZONE, Period, period
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_entry
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.lists import is_missing_zone, warn_if_disabled
from dns_node.features.blocking.edits.refusals import NEEDS_GROUP, missing, read_value, require
from dns_node.features.blocking.edits.services import SERVICES, read_services
from dns_node.features.blocking.name_checks import check_name
from dns_node.resolver.feeds.name_entries import current_entries, parse_entry
from dns_node.service.actions.errors import ActionError
from dns_node.system.machine_time_zone import machine_time_zone
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName


def change_schedule(draft: Draft, wanted: requests.ScheduleChange) -> None:
    """Add and remove periods of a schedule."""
    require(not draft.is_common, NEEDS_GROUP)
    require(wanted.add or wanted.remove, "Give the periods to add or to remove.")
    periods = [(read_value(period(), each), each) for each in draft.get("schedule") or ()]
    known = {name for each, _ in periods for name in each.blocked_names}
    for pattern in wanted.remove:
        found = [each for each, _ in periods if _matches(each, pattern)]
        if not found:
            raise missing(draft, "schedule", f"{pattern.start[:9]}-{pattern.end[:9]}")
        exact = [each for each in found if _blocked_kinds(each) == _blocked_kinds(pattern)]
        periods = [pair for pair in periods if pair[0] not in (exact or found)]
    for added in wanted.add:
        require(
            added.block_all
            != any((added.block_lists, added.blocked_names, added.blocked_services)),
            "A period blocks either all names, or some lists, names and services.",
        )
        for name in set(added.blocked_names) - known:
            check_name(name.partition(" until ")[0])
        value = {key: each for key, each in msgspec.to_builtins(added).items() if each}
        if added.block_lists:
            value["block_lists"] = list(map(list_entry, added.block_lists))
        if added.blocked_services:
            value[SERVICES] = read_services(draft, added.blocked_services)
        new = read_value(period(), value)
        warn_of_period(draft, new)
        _warn_of_whole_day(draft, new)
        periods = [*(pair for pair in periods if pair[0] != new), (new, value)]
    draft.set("schedule", [value for _, value in periods] or None)
    zone = wanted.time_zone
    if zone is None and wanted.add and draft.policy.time_zone is None:
        zone = machine_time_zone()
    if zone is not None:
        draft.set("time_zone", zone, draft.policy)
    if wanted.add:
        _note_time_zone(draft, zone)


def _warn_of_whole_day(draft: Draft, new: Period) -> None:
    """Point out a period that ends at the time of its start, which is often a typing error."""
    if new.start == new.end != "00:00":
        text = "a period from {time:public} to {time:public} lasts 24 hours."
        draft.side_effect = Message.warning("whole_day", text, time=new.start)
        draft.notes.append(draft.side_effect)


def _note_time_zone(draft: Draft, new: str | None = None) -> None:
    zone = new or draft.policy.time_zone or "UTC"
    hint = Hint(f"; SETTINGS {TIME_ZONE} changes that for all schedules", page=".")
    draft.notes.append(Message.note("time_zone", "the times are in {zone:public}", hint, zone=zone))


def move_period(draft: Draft, wanted: requests.PeriodMove) -> None:
    """Change the hours or the days of one period, and keep what it blocks."""
    require(not draft.is_common, NEEDS_GROUP)
    values = draft.get("schedule") or ()
    found = [each for each in values if _matches(read_value(period(), each), wanted.old)]
    if not found:
        raise missing(draft, "schedule", f"{wanted.old.start[:9]}-{wanted.old.end[:9]}")
    if len(found) > 1:
        hint = "Write its days after its present hours, or remove it and add it again."
        raise ActionError.of(Code.CONFLICT, "Several periods have these hours.", hint)
    moved = found[0] | {"from": wanted.start, "to": wanted.end}
    if wanted.days:
        moved["days"] = wanted.days
    new = read_value(period(), moved)
    _warn_of_whole_day(draft, new)
    others = [each for each in values if each is not found[0] and read_value(period(), each) != new]
    draft.set("schedule", [*others, moved])
    _note_time_zone(draft)


def warn_of_period(draft: Draft, new: Period) -> None:
    """Warn of the lists and names that the period *new* can't block."""
    for entry in new.block_lists:
        warn_if_disabled(draft, entry)
        if is_missing_zone(draft, entry):
            draft.obstacles.append(
                Message.warning(
                    "taken_as_list",
                    "{entry:public} is neither a URL nor a zone of this cluster.",
                    Hint(f"For a domain, write name={entry}", page="Enter a domain as a site."),
                    entry=entry,
                )
            )
    allowed = {
        each.name
        for section in draft.layers.sections.values()
        for each in current_entries(section.allowed_names, draft.now_s)
        if section is draft.target or not each.keeps_own_rules
    }
    for entry in new.blocked_names:
        if not allowed.isdisjoint(ancestors(parse_entry(entry).name)):
            draft.notes.append(
                Message.warning(
                    "exception_overrides",
                    "an exception keeps {entry:public} allowed",
                    Hint("; see ALLOW list"),
                    entry=entry,
                )
            )


def _blocked_kinds(one: Period | requests.SchedulePeriod) -> list[bool]:
    kinds = (one.block_all, one.block_lists, one.blocked_names, one.blocked_services)
    return list(map(bool, kinds))


def _matches(stored: Period, pattern: requests.SchedulePeriod) -> bool:
    lists = {hide_secrets(list_entry(entry)) for entry in pattern.block_lists}
    names = _names_of(pattern)
    return (
        (stored.start, stored.end) == (pattern.start.zfill(5), pattern.end.zfill(5))
        and set(pattern.days) in (set(), set(stored.days))
        and lists in (set(), set(stored.block_lists))
        and names in (set(), _names_of(stored))
        and set(map(str.lower, pattern.blocked_services)) in (set(), set(stored.blocked_services))
        and stored.block_all >= pattern.block_all
    )


def _names_of(one: Period | requests.SchedulePeriod) -> set[tuple[WireName, float]]:
    return {(each.name, each.until_s) for each in map(parse_entry, one.blocked_names)}
