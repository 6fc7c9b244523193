"""The API's report of the blocking settings, for all clients, each view and each device."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Final, Literal, get_args

from msgspec import Struct

from dns_node.config.device_rules import DeviceRules
from dns_node.config.nested_views import outer_sections
from dns_node.config.schedules import compose_instant
from dns_node.config.schema import Settings
from dns_node.config.views_section import ViewSection
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.features.blocking.effective_rules import (
    EffectiveRule,
    RuleReport,
    describe_period,
    optional_instant,
)
from dns_node.features.blocking.requests import SchedulePeriod
from dns_node.resolver.feeds.layers import Layers, Rule, RuleState, Section, pause_keeps_own_rules
from dns_node.resolver.feeds.name_entries import current_entries, parse_entry
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.resolver.feeds.policy_tables import has_rules
from dns_node.resolver.feeds.services import service_zone_name
from dns_node.service.actions.versions import version_of

BlockingState = Literal["on", "not_loaded", "off", "no_rules"]
_BEST_FIRST: Final[tuple[BlockingState, ...]] = get_args(BlockingState)


def best_state(states: Iterable[BlockingState]) -> BlockingState:
    """Return the state of a set of rules whose members have these *states*."""
    return min(states, key=_BEST_FIRST.index, default="no_rules")


def blocking_state(layers: Layers, is_loaded: Callable[[str], bool]) -> BlockingState:
    """Return the state of the rules in *layers*, regardless of pauses and the hours of periods.
    *is_loaded* tells whether this node has any rules of a policy zone."""
    periods = [rule.value for rule in layers.periods]
    names = (text for each in (*layers.sections.values(), *periods) for text in each.blocked_names)
    has_names = any(parse_entry(text).until_s > layers.now_s for text in names)
    if has_names or any(each.block_all for each in periods):
        return "on"
    return best_state(
        "off" if is_off else "on" if is_loaded(zone) else "not_loaded"
        for zone, is_off in _policy_zones(layers)
    )


def _policy_zones(layers: Layers) -> Iterator[tuple[str, bool]]:
    """Yield the policy zone of each list and service, and whether it is switched off."""
    lists, services = list(layers.block_lists), list(layers.services)
    for rule in layers.periods:
        lists += (layers.unless_disabled(Rule(each, rule.layer)) for each in rule.value.block_lists)
        services += layers.services_of(rule)
    yield from ((list_name(each.value), each.state is RuleState.OFF) for each in lists)
    yield from ((service_zone_name(each.value), each.state is RuleState.OFF) for each in services)
    yield from ((zone.name, zone.action == "watch") for zone in layers.policy.zones)


class NameEntry(Struct, gc=False):
    """A blocked or allowed *name*, and the time *until* which the entry lasts (null: no end).
    An exception with *keep_own_rules* leaves the rules of higher layers in force. In a nested
    view, the entry may be *inherited_from* an outer view."""

    name: str
    until: str | None
    keep_own_rules: bool
    inherited_from: str | None = None


class ScheduledPeriod(Struct):
    """A *period* of a schedule, and whether it is in effect now."""

    period: SchedulePeriod
    is_active: bool


class TemporaryEntry(Struct):
    """A temporary rule, as in the setting `temporary_rules`, with its *effect* in words."""

    kind: str
    value: str
    enabled: bool
    until: str
    effect: str


class BlockingGroup(Struct):
    """The settings of one *view* or one *device*, or of all clients if both are null. Pauses and
    names that have ended are left out.

    *block_lists* are the group's own; a view also uses those of the cluster if it *follows_lists*.
    *safe_search* and *safe_search_youtube* are null if the view follows the cluster. The
    *disabled_lists* of all clients are also off in every view. A view *has_only_devices* if it
    selects no clients by network, place or key. *timed_rules* are the pauses, extra time and
    periods of all layers that the group's clients have, without exceptions and obstacles.
    The *temporary_rules* lie on top of the services, lists and switches in the other fields; the
    last one for the same thing decides.

    *state* is `on` if a rule of any layer blocks something for the group's clients, at least at
    some hours or after a pause. Otherwise it is `not_loaded` if their lists are empty or missing on
    this node, `off` if they are switched off, or `no_rules`.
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
    device: str | None
    exempt_services: list[str]
    pause_keeps_own_rules: bool
    filter_aaaa: bool | None
    filter_aaaa_names: list[str]
    timed_rules: list[EffectiveRule]
    temporary_rules: list[TemporaryEntry]
    state: BlockingState


class BlockingOverview(Struct):
    """The state of blocking at the node's time *now*: the settings of *everybody*, and of each of
    the *views*. It next changes by itself at *changes_at*. Schedules follow *time_zone* (null:
    UTC). *devices* have rules of their own. *state* is the best state of any group."""

    now: str
    changes_at: str | None
    time_zone: str | None
    canary_domains: bool
    everybody: BlockingGroup
    views: list[BlockingGroup]
    blocking_mode: str
    blocking_addresses: list[str]
    mode_version: str
    """The version of the mode and its addresses, for `If-Match`."""
    devices: list[BlockingGroup]
    state: BlockingState


def mode_version(settings: Settings) -> str:
    """Return the version of the answer for blocked names."""
    policy = settings.recursion.policy
    return version_of((policy.blocking_mode, policy.blocking_addresses))


def describe_blocking(
    settings: Settings, now_s: float, directory: Path, *, device: str | None = None
) -> BlockingOverview:
    """Return the state of blocking under *settings* at the Unix time *now_s*, for all layers or
    those of one *device*. *directory* has this node's downloads. Raises ActionError if there is no
    such device."""
    policy, views, rules = settings.recursion.policy, settings.views, settings.device_rules
    locator = DeviceLocator(settings)
    if device is not None:
        placed = locator.locate(device)
        views = (placed.view,) if placed.view else ()
        rules = tuple(dict.fromkeys(filter(None, (placed.rules, placed.applied))))
    common = Layers(policy, None, None, now_s)
    of_views = [Layers(policy, each, None, now_s) for each in views]
    of_devices = [Layers(policy, None, each, now_s) for each in rules]
    is_loaded = cache(partial(has_rules, directory))
    everybody = _group(common, locator, is_loaded)
    view_groups = [_group(each, locator, is_loaded, settings.views) for each in of_views]
    device_groups = [_group(each, locator, is_loaded) for each in of_devices]
    return BlockingOverview(
        compose_instant(now_s),
        optional_instant(min(each.until_s for each in (common, *of_views, *of_devices))),
        policy.time_zone,
        policy.canary_domains,
        everybody,
        view_groups,
        policy.blocking_mode,
        list(policy.blocking_addresses),
        mode_version(settings),
        device_groups,
        state=best_state(each.state for each in (everybody, *view_groups, *device_groups)),
    )


def _group(
    layers: Layers,
    locator: DeviceLocator,
    is_loaded: Callable[[str], bool],
    views: Sequence[ViewSection] = (),
) -> BlockingGroup:
    """Return the settings of the highest of the *layers*. A view may inherit from the *views*."""
    layer, view = max(layers.sections), layers.view
    section, group = layers.sections[layer], layers.groups.get(layer)
    chosen = None if isinstance(section, DeviceRules) else section.block_lists
    device = locator.place(section.device) if isinstance(section, DeviceRules) else None
    applied = Layers(layers.policy, device.view, device.applied, layers.now_s) if device else layers
    is_applied = applied.sections.get(layer) is section
    outer = outer_sections(views, view)
    return BlockingGroup(
        view=view.name if view else None,
        paused_until=optional_instant(layers.pauses.get(layer)),
        block_lists=[*(chosen or ()), *(group.extra_block_lists if group else ())],
        follows_lists=chosen is None,
        allow_lists=list(section.allow_lists),
        blocked_names=_names("blocked_names", section, outer, layers.now_s),
        allowed_names=_names("allowed_names", section, outer, layers.now_s),
        safe_search=section.safe_search,
        schedule=[
            ScheduledPeriod(describe_period(each.value), is_applied and each.is_active)
            for each in layers.periods
        ],
        devices=list(view.devices) if view else [],
        has_only_devices=view is not None
        and not (view.networks or view.countries or view.continents or view.keys),
        blocked_services=list(section.blocked_services),
        disabled_lists=list(section.disabled_lists),
        safe_search_youtube=section.safe_search_youtube,
        bedtime_lifted_until=optional_instant(layers.more_time.get(layer)),
        device=locator.name_of(device.name) if device else None,
        exempt_services=list(group.exempt_services) if group else [],
        pause_keeps_own_rules=pause_keeps_own_rules(section),
        filter_aaaa=section.filter_aaaa,
        filter_aaaa_names=[each.removesuffix(".") or "." for each in section.filter_aaaa_names],
        timed_rules=RuleReport(applied, locator).timed_rules(),
        temporary_rules=[
            TemporaryEntry(*each.subject, each.enabled, compose_instant(each.until_s), each.effect)
            for each in layers.temporary[layer]
        ],
        state=blocking_state(applied, is_loaded),
    )


def _names(key: str, section: Section, outer: list[ViewSection], now_s: float) -> list[NameEntry]:
    sources = {
        entry: view.name
        for view in reversed(outer)
        for entry in map(parse_entry, getattr(view, key))
    }
    return [
        NameEntry(one.label, optional_instant(one.until_s), one.keeps_own_rules, sources.get(one))
        for one in dict.fromkeys(current_entries(getattr(section, key), now_s))
    ]
