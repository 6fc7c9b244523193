"""The API's report of all rules that apply to a client, and where each comes from."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from math import inf
from typing import Any, Final, Literal

from msgspec import Struct

from dns_node.config.device_rules import DeviceRules
from dns_node.config.schedules import Period, compose_instant
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.features.blocking.obstacles import Obstacle, Obstacles
from dns_node.features.blocking.requests import SchedulePeriod
from dns_node.features.blocking.service_domains import ServiceDomains
from dns_node.resolver.feeds.layers import Layer, Layers, Rule, RuleState
from dns_node.resolver.feeds.name_entries import (
    Entry,
    covering_names,
    current_entries,
    deciding_entries,
    overlap,
    parse_entry,
)
from dns_node.resolver.feeds.policy_settings import allow_list_name, list_name
from dns_node.resolver.feeds.services import service_zone_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

EXCEPTIONS_SHOWN: Final = 20
RuleKind = Literal[
    "pause", "more_time", "allowed_name", "blocked_name", "schedule", "service", "allow_list",
    "block_list", "policy_zone", "safe_search", "aaaa_filter",
]  # fmt: skip


class RuleSource(Struct):
    """A *layer*, with the *name* of its view or device."""

    layer: Literal["everybody", "view", "device"]
    name: str | None


class RuleException(Struct):
    """An allowed *name*, and the layer that allows it."""

    name: str
    source: RuleSource


class EffectiveRule(Struct, gc=False):
    """A rule from the layer *source*, which may last only *until* a time.

    *value* is the name, the id of the service, the list, or the hours of the *period*. For safe
    search it is `on` or `without-youtube`, and for the AAAA filter a domain, or empty for all.
    *cause* is the layer that has paused, switched off or overridden the rule. *exceptions* are the
    first 20 allowed names that lift a part of a name, a service or a period. An allowed name with
    *keep_own_rules* does not lift the rules of higher layers. With an *obstacle*, the rule waits
    for a list that this node has not loaded, or the node answers for the name itself.
    A rule that is only temporarily off is so until *off_until*. The *exceptions* of a period also
    name its services that are temporarily allowed.
    """

    kind: RuleKind
    value: str
    period: SchedulePeriod | None
    until: str | None
    source: RuleSource
    state: RuleState
    cause: RuleSource | None
    exceptions: list[RuleException]
    keep_own_rules: bool = False
    obstacle: Obstacle | None = None
    off_until: str | None = None


class EffectiveRules(Struct):
    """The *rules* of a *device* in its *view* at the time *now*, in the order of their precedence.
    Unless *is_view_certain*, the device's address may put it into another view. A client that is
    known only by its address *may_be* one of these devices, whose rules would then apply instead.
    *device* is empty in the report for a view or for all clients."""

    device: str
    view: str | None
    is_view_certain: bool
    now: str
    changes_at: str | None
    time_zone: str | None
    rules: list[EffectiveRule]
    may_be: list[str]


def describe_period(one: Period) -> SchedulePeriod:
    """Return a period in the form that requests have."""
    lists, names, services = map(list, (one.block_lists, one.blocked_names, one.blocked_services))
    return SchedulePeriod(one.start, one.end, list(one.days), one.block_all, lists, names, services)


def optional_instant(at_s: float | None) -> str | None:
    """Return the Unix time *at_s* as in RFC 3339; None for None or infinity."""
    return None if at_s is None or at_s == inf else compose_instant(at_s)


class RuleReport:
    """Describes the rules of *layers*. *locator* supplies the name of their device."""

    def __init__(self, layers: Layers, locator: DeviceLocator):
        self._layers = layers
        self._sources = {Layer.EVERYBODY: RuleSource("everybody", None)}
        for layer, group in layers.groups.items():
            if isinstance(group, DeviceRules):
                self._sources[layer] = RuleSource("device", locator.name_of(group.device))
            else:
                self._sources[layer] = RuleSource("view", group.name)

    def timed_rules(self) -> list[EffectiveRule]:
        """Return the pauses, the extra time and the periods."""
        return [*self._timers(), *map(self._period, self._layers.periods)]

    def _timers(self) -> Iterator[EffectiveRule]:
        for layer, end_s in self._layers.pauses.items():
            yield self._row("pause", "", Rule(None, layer), end_s)
        for layer, end_s in self._layers.more_time.items():
            yield self._row("more_time", "", Rule(None, layer), end_s)

    def _period(self, rule: Rule[Period]) -> EffectiveRule:
        row = self._row("schedule", f"{rule.value.start}-{rule.value.end}", rule)
        row.period = describe_period(rule.value)
        return row

    def _row(
        self, kind: RuleKind, value: str, rule: Rule[Any], until_s: float = inf
    ) -> EffectiveRule:
        source = self._sources[rule.layer]
        cause = None if rule.cause is None else self._sources[rule.cause]
        until, off_until = map(optional_instant, (min(until_s, rule.until_s), rule.off_until_s))
        return EffectiveRule(
            kind, value, None, until, source, rule.state, cause, [], off_until=off_until
        )


class FullRuleReport(RuleReport):
    """Also describes how single names and *obstacles* affect the rules, which takes longer."""

    def __init__(self, layers: Layers, locator: DeviceLocator, obstacles: Obstacles):
        super().__init__(layers, locator)
        self._obstacles = obstacles
        self._domains = ServiceDomains(obstacles.directory, layers.policy)
        self._allowed: list[Rule[Entry]] = []
        self._blocked: list[Rule[Entry]] = []
        self._decided: dict[Layer, dict[WireName, bool]] = {}
        for layer, section in reversed(layers.sections.items()):
            allowed = current_entries(section.allowed_names, layers.now_s)
            blocked = current_entries(section.blocked_names, layers.now_s)
            is_paused = layers.paused_by(layer) is not None
            self._decided[layer] = deciding_entries(() if is_paused else blocked, allowed)
            self._allowed += (self._unless_overridden(Rule(each, layer), False) for each in allowed)
            for each in blocked:
                self._blocked.append(
                    self._unless_overridden(layers.unless_paused(Rule(each, layer)), True)
                )

    def _unless_overridden(self, rule: Rule[Entry], is_block: bool) -> Rule[Entry]:
        names = covering_names(rule.value.name)
        for layer, decided in self._decided.items():
            for name in filter(decided.__contains__, names):
                if rule.is_active and decided[name] != is_block:
                    return Rule(rule.value, rule.layer, RuleState.OVERRIDDEN, layer)
                return rule
        return rule

    def rules(self) -> Iterator[EffectiveRule]:
        """Yield all rules, in the order of their precedence."""
        layers = self._layers
        yield from self._timers()
        yield from self._names()
        yield from map(self._period, layers.periods)
        yield from map(self._service, layers.services)
        for rule in layers.allow_lists:
            row = self._row("allow_list", rule.value, rule)
            yield self._if_loaded(row, allow_list_name(rule.value))
        for zone in layers.policy.zones:
            state = RuleState.OFF if zone.action == "watch" else RuleState.ACTIVE
            row = self._row("policy_zone", zone.name, Rule(None, Layer.EVERYBODY, state))
            yield self._if_loaded(row, zone.name)
        for rule in layers.block_lists:
            yield self._if_loaded(self._row("block_list", rule.value, rule), list_name(rule.value))
        yield from self._safe_search()
        for rule in layers.aaaa_domains:
            yield self._row("aaaa_filter", rule.value.removesuffix("."), rule)

    def _if_loaded(self, row: EffectiveRule, *zones: str, has_names: bool = False) -> EffectiveRule:
        """Return *row*, marked if any of its policy *zones* is missing. It stays active if it
        *has_names* of its own, or if another of the zones is loaded."""
        loaded = list(map(self._obstacles.is_loaded, zones))
        if row.state is RuleState.ACTIVE and not all(loaded):
            row.obstacle = "not_loaded"
            row.state = RuleState.ACTIVE if has_names or any(loaded) else RuleState.WAITING
        return row

    def _local_names(self) -> Iterator[Rule[Entry]]:
        """Yield the local names that act as exceptions to the block of a domain above them."""
        for name, view in {each.name: each.view for each in self._obstacles.local_entries}.items():
            entry = parse_entry(name.removesuffix("."))
            if self._obstacles.for_name(parse_name(name)):
                yield Rule(entry, Layer.VIEW if view else Layer.EVERYBODY)

    def _names(self) -> Iterator[EffectiveRule]:
        below: dict[WireName, list[Rule[Entry]]] = {}
        for rule in filter(lambda each: each.is_active, self._allowed):
            for name in set(covering_names(rule.value.name)):
                below.setdefault(name, []).append(rule)
        for rule in self._local_names() if self._blocked else ():
            for name in covering_names(rule.value.name)[1:]:
                below.setdefault(name, []).append(rule)
        for layer in self._decided:
            for rule in (each for each in self._allowed if each.layer is layer):
                yield self._exception(rule)
            for rule in (each for each in self._blocked if each.layer is layer):
                row = self._row("blocked_name", rule.value.label, rule, rule.value.until_s)
                row.exceptions = self._shown(below.get(rule.value.name, []))
                if rule.is_active and (obstacle := self._obstacles.for_name(rule.value.name)):
                    row.state, row.obstacle = RuleState.OVERRIDDEN, obstacle
                yield row

    def _exception(self, rule: Rule[Entry]) -> EffectiveRule:
        """Return the row of an allowed name, which may lose against the rules of higher layers."""
        entry = rule.value
        if rule.is_active and entry.keeps_own_rules:
            names = covering_names(entry.name)
            for layer in self._blocking_layers(entry.name):
                if self._lifted[layer].isdisjoint(names):
                    rule = Rule(entry, rule.layer, RuleState.OVERRIDDEN, layer)
        row = self._row("allowed_name", entry.label, rule, entry.until_s)
        row.keep_own_rules = entry.keeps_own_rules
        return row

    @cached_property
    def _lifted(self) -> dict[Layer, set[WireName]]:
        """The allowed names that lift the schedules and services of each layer."""
        return {layer: {each.value.name for each in self._reaching(layer)} for layer in Layer}

    def _blocking_layers(self, name: WireName) -> Iterator[Layer]:
        """Yield the layers of the services and periods in force that cover *name*."""
        for service in self._layers.services:
            if service.is_active and self._domains.covers(service.value, name):
                yield service.layer
        for rule in filter(lambda each: each.is_active, self._layers.periods):
            names = {
                each.name for each in current_entries(rule.value.blocked_names, self._layers.now_s)
            }
            if (
                rule.value.block_all
                or names.intersection(covering_names(name))
                or any(
                    each.is_active and self._domains.covers(each.value, name)
                    for each in self._layers.services_of(rule)
                )
            ):
                yield rule.layer

    def _reaching(self, layer: Layer) -> list[Rule[Entry]]:
        """Return the exceptions in force that can lift the schedules and services of *layer*."""
        active = (each for each in self._allowed if each.is_active or self._is_uncovered(each))
        return [each for each in active if each.layer >= layer or not each.value.keeps_own_rules]

    def _is_uncovered(self, overridden: Rule[Entry]) -> bool:
        """Return whether an *overridden* exception still applies to some names, because one with
        keep-own-rules removes the block that overrides it."""
        return any(
            each.is_active and overlap(each.value.name, overridden.value.name)
            for each in self._allowed
            if each.value.keeps_own_rules
        )

    def _shown(self, exceptions: list[Rule[Entry]]) -> list[RuleException]:
        first = exceptions[:EXCEPTIONS_SHOWN]
        return [RuleException(each.value.label, self._sources[each.layer]) for each in first]

    def _period(self, rule: Rule[Period]) -> EffectiveRule:
        period, layers = rule.value, self._layers
        names = current_entries(period.blocked_names, layers.now_s)
        lists = [layers.unless_disabled(Rule(each, rule.layer)) for each in period.block_lists]
        services = layers.services_of(rule)
        parts = [*lists, *services]
        if parts and not names and all(each.state is RuleState.OFF for each in parts):
            first = min(parts, key=lambda each: each.off_until_s)
            rule = rule.turned_off(first.cause or Layer.EVERYBODY, first.off_until_s)

        def is_affected(name: WireName) -> bool:
            return (
                period.block_all
                or any(overlap(name, each.name) for each in names)
                or any(self._domains.may_overlap(each, name) for each in period.blocked_services)
            )

        row = super()._period(rule)
        row.exceptions = self._shown(
            [each for each in self._reaching(rule.layer) if is_affected(each.value.name)]
        )
        row.exceptions += (
            RuleException(each.value, self._sources[each.cause])
            for each in services
            if each.cause is not None and rule.state is not RuleState.OFF
        )
        zones = [list_name(each.value) for each in lists if each.is_active]
        zones += map(service_zone_name, period.blocked_services)
        return self._if_loaded(row, *zones, has_names=period.block_all or bool(names))

    def _service(self, rule: Rule[str]) -> EffectiveRule:
        service, reaching = rule.value, self._reaching(rule.layer)
        found = [each for each in reaching if self._domains.may_overlap(service, each.value.name)]
        if rule.is_active and self._domains.is_covered(service, {one.value.name for one in found}):
            rule = replace(rule, state=RuleState.OVERRIDDEN, cause=found[0].layer)
        row = self._row("service", service, rule)
        row.exceptions = self._shown(found)
        return self._if_loaded(row, service_zone_name(service))

    def _safe_search(self) -> Iterator[EffectiveRule]:
        chosen = self._layers.switch("safe_search")
        value = "on" if self._layers.switch("safe_search_youtube").value else "without-youtube"
        wanting = [layer for layer, section in self._layers.sections.items() if section.safe_search]
        if chosen.value:
            yield self._row("safe_search", value, chosen)
        elif wanting:
            rule = Rule(True, wanting[-1]).turned_off(chosen.layer, chosen.until_s)
            yield self._row("safe_search", value, rule)
