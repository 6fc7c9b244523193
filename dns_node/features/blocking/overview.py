"""The API's report of the blocking settings, for all clients and for each view."""

from math import inf

from msgspec import Struct

from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schedules import compose_instant
from dns_node.config.schema import Settings
from dns_node.config.views_section import ViewSection
from dns_node.features.blocking.requests import SchedulePeriod
from dns_node.resolver.feeds.blocking_times import (
    bedtime_lifted_until_s,
    blocking_state,
    pause_end_s,
)
from dns_node.resolver.feeds.generated_zones import parse_entries


class NameEntry(Struct):
    """A blocked or allowed *name*, and the time *until* which the entry lasts (null: no end)."""

    name: str
    until: str | None


class ScheduledPeriod(Struct):
    """A *period* of a schedule, and whether it is in effect now."""

    period: SchedulePeriod
    is_active: bool


class BlockingGroup(Struct):
    """The settings of one *view*, or of all clients if that is null. Pauses and names that have
    ended are left out.

    *block_lists* are the group's own; a view also uses those of the cluster if it *follows_lists*.
    *safe_search* and *safe_search_youtube* are null if the view follows the cluster. The
    *disabled_lists* of all clients are also off in every view. A view *has_only_devices* if it
    selects no clients by network, place or key.
    """

    view: str | None
    paused_until: str | None
    block_lists: list[str]
    follows_lists: bool
    allow_lists: list[str]
    blocked_names: list[NameEntry]
    allowed_names: list[NameEntry]
    safe_search: bool | None
    schedule: list[ScheduledPeriod]
    devices: list[str]
    has_only_devices: bool
    blocked_services: list[str]
    disabled_lists: list[str]
    safe_search_youtube: bool | None
    bedtime_lifted_until: str | None


class BlockingOverview(Struct):
    """The state of blocking at the node's time *now*: the settings of *everybody*, and of each of
    the *views*. It next changes by itself at *changes_at*. Schedules follow *time_zone* (null:
    UTC)."""

    now: str
    changes_at: str | None
    time_zone: str | None
    canary_domains: bool
    everybody: BlockingGroup
    views: list[BlockingGroup]
    blocking_mode: str
    blocking_addresses: list[str]


def describe_blocking(settings: Settings, now_s: float) -> BlockingOverview:
    """Return the state of blocking under *settings* at the Unix time *now_s*."""
    policy, views = settings.recursion.policy, settings.views
    changes_s = min(blocking_state(policy, view, now_s).until_s for view in (None, *views))
    return BlockingOverview(
        compose_instant(now_s),
        _instant(changes_s),
        policy.time_zone,
        policy.canary_domains,
        _group(policy, None, now_s),
        [_group(policy, view, now_s) for view in views],
        policy.blocking_mode,
        list(policy.blocking_addresses),
    )


def _group(policy: PolicySection, view: ViewSection | None, now_s: float) -> BlockingGroup:
    section, active = view or policy, blocking_state(policy, view, now_s).periods
    schedule = [
        ScheduledPeriod(
            SchedulePeriod(
                one.start,
                one.end,
                list(one.days),
                one.block_all,
                [*one.block_lists],
                [*one.blocked_names],
                [*one.blocked_services],
            ),
            one in active,
        )
        for one in (view.schedule if view else ())
    ]
    return BlockingGroup(
        view=view.name if view else None,
        paused_until=_instant(pause_end_s(section, now_s)),
        block_lists=[*(section.block_lists or ()), *(view.extra_block_lists if view else ())],
        follows_lists=section.block_lists is None,
        allow_lists=list(section.allow_lists),
        blocked_names=_names(section.blocked_names, now_s),
        allowed_names=_names(section.allowed_names, now_s),
        safe_search=section.safe_search,
        schedule=schedule,
        devices=list(view.devices) if view else [],
        has_only_devices=view is not None
        and not (view.networks or view.countries or view.continents or view.keys),
        blocked_services=list(section.blocked_services),
        disabled_lists=list(section.disabled_lists),
        safe_search_youtube=section.safe_search_youtube,
        bedtime_lifted_until=_instant(bedtime_lifted_until_s(view, now_s)) if view else None,
    )


def _names(entries: tuple[str, ...], now_s: float) -> list[NameEntry]:
    return [
        NameEntry(entry.split()[0], _instant(until_s))
        for entry, (_, until_s) in zip(entries, parse_entries(entries), strict=True)
        if until_s > now_s
    ]


def _instant(at_s: float | None) -> str | None:
    return None if at_s is None or at_s == inf else compose_instant(at_s)
