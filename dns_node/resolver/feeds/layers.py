"""The blocking rules of a client at a given time: everybody's, its view's, and its device's.

Every process works this out from the settings and its own clock, so pauses, periods and temporary
rules end without a change in the cluster. Workers build their policies from the same `Layers` that
the API shows.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC
from enum import IntEnum, StrEnum
from functools import cached_property
from math import inf
from typing import Any, Literal

from dns_node.config.block_lists import has_list
from dns_node.config.device_rules import DeviceRules
from dns_node.config.nested_views import with_own_names
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schedules import Period, parse_instant
from dns_node.config.temporary_rules import TemporaryRule, subject_of, turned_on
from dns_node.config.views_section import Group, ViewSection
from dns_node.diagnostics.logs import find_time_zone
from dns_node.resolver.feeds.name_entries import current_entries, expiries_s, texts_for
from dns_node.wire.names import ROOT

Section = PolicySection | Group
"""The settings of one layer."""


class Layer(IntEnum):
    """The clients for which a rule was made."""

    EVERYBODY = 0
    VIEW = 1
    DEVICE = 2


class RuleState(StrEnum):
    """Whether a rule is in force. It is `waiting` outside its hours, `off` if it is switched off or
    the client is exempt, and `overridden` if a rule with higher precedence says the opposite."""

    ACTIVE = "active"
    WAITING = "waiting"
    PAUSED = "paused"
    OFF = "off"
    OVERRIDDEN = "overridden"


@dataclass(frozen=True, slots=True)
class Rule[Value]:
    """A *value* from the settings of *layer*. *cause* is the layer that has suspended it.

    A temporary rule ends at *until_s*. A rule that is temporarily off is so until *off_until_s*.
    """

    value: Value
    layer: Layer
    state: RuleState = RuleState.ACTIVE
    cause: Layer | None = None
    until_s: float = inf
    off_until_s: float = inf

    def turned_off(self, cause: Layer, until_s: float = inf) -> Rule[Value]:
        """Return the rule as switched off by the layer *cause*."""
        return replace(self, state=RuleState.OFF, cause=cause, off_until_s=until_s)

    @property
    def is_active(self) -> bool:
        """Whether the rule is in force."""
        return self.state is RuleState.ACTIVE


class Layers:
    """The rules at the Unix time *now_s* for a client in *view* whose own rules are *device*.
    The view inherits from the views in *outer*, outermost first."""

    def __init__(
        self,
        policy: PolicySection,
        view: ViewSection | None,
        device: DeviceRules | None,
        now_s: float,
        outer: Sequence[ViewSection] = (),
    ):
        self.policy = policy
        self.outer = outer
        self.view = view
        self.now_s = now_s
        self.groups: dict[Layer, Group] = {}
        if view is not None:
            self.groups[Layer.VIEW] = view
        if device is not None:
            self.groups[Layer.DEVICE] = device
        self.sections: dict[Layer, Section] = {Layer.EVERYBODY: policy, **self.groups}
        """The settings of each layer, from the lowest to the highest."""
        self.pauses = {
            layer: end_s
            for layer, section in self.sections.items()
            if (end_s := future_s(section.paused_until, now_s))
        }
        """The end of each layer's pause."""
        self.more_time = {
            layer: end_s
            for layer, group in self.groups.items()
            if (end_s := future_s(group.bedtime_lifted_until, now_s))
        }
        """The time until which each layer puts off bedtimes."""
        self.temporary: dict[Layer, list[TemporaryRule]] = {
            layer: [each for each in section.temporary_rules if each.until_s > now_s]
            for layer, section in self.sections.items()
        }
        """The temporary rules of each layer that have not ended."""
        self.deciding = {
            layer: {each.subject: each for each in rules} for layer, rules in self.temporary.items()
        }
        """The temporary rule that decides about each subject in each layer."""
        self._time_zone = find_time_zone(policy.time_zone or "UTC") or UTC

    def rank(self, rule: Rule[Any]) -> int:
        """Return the position of the layer of *rule*, in which each outer view counts as a layer of
        its own. An exception lifts only the rules up to its rank."""
        if rule.layer is not Layer.VIEW:
            return rule.layer and rule.layer + len(self.outer)
        return Layer.VIEW + sum(rule.value not in _rules_of(each) for each in self.outer)

    def named_sections(self) -> Iterator[tuple[Layer, int, Section]]:
        """Yield the layer, the rank and the own single names of each section, the highest first."""
        for layer, section in reversed(self.sections.items()):
            rank = self.rank(Rule(None, layer))
            if isinstance(section, ViewSection):
                for outer in reversed(self.outer):
                    yield layer, rank, with_own_names(section, outer)
                    section, rank = outer, rank - 1
            yield layer, rank, section

    def _choice(self, layer: Layer, kind: str, value: str | None, lasting: Any) -> Rule[Any]:
        """Return whether *layer* turns something on: by a temporary rule, or else by *lasting*."""
        if self.deciding[layer] and (rule := self.deciding[layer].get(subject_of(kind, value))):
            return Rule(rule.enabled, layer, until_s=rule.until_s)
        return Rule(lasting, layer)

    def _entries(self, layer: Layer, kind: str, lasting: Sequence[str]) -> list[Rule[str]]:
        """Return the *lasting* entries of *layer*, and those that it has only temporarily."""
        ends_s = dict.fromkeys(lasting, inf)
        for each in self.temporary[layer]:
            if each.kind == kind and each.enabled and each.value:
                ends_s[each.value] = max(each.until_s, ends_s.get(each.value, 0))
        return [Rule(value, layer, until_s=end_s) for value, end_s in ends_s.items()]

    def paused_by(self, layer: Layer) -> Layer | None:
        """Return the layer whose pause lifts the names, services and lists of *layer*, if any."""
        for other in reversed(self.pauses):
            if self._reach(other) >= layer or not pause_keeps_own_rules(self.sections[other]):
                return other
        return None

    def _reach(self, layer: Layer) -> Layer:
        """Return the highest layer whose rules and schedules the pause of *layer* lifts."""
        is_limited = layer is Layer.DEVICE and pause_keeps_own_rules(self.sections[layer])
        return Layer.EVERYBODY if is_limited else layer

    def blocks_all_names(self) -> bool:
        """Return whether an entry among the blocked names, which no pause lifts, is the root."""
        return any(
            current_entries(texts_for(section.blocked_names, [ROOT]), self.now_s)
            for layer, section in self.sections.items()
            if self.paused_by(layer) is None
        )

    def unless_paused[Value](self, rule: Rule[Value]) -> Rule[Value]:
        """Return the *rule* for a name, service or list, marked if a pause lifts it."""
        if (cause := self.paused_by(rule.layer)) is not None:
            return replace(rule, state=RuleState.PAUSED, cause=cause)
        return rule

    @cached_property
    def periods(self) -> list[Rule[Period]]:
        """The periods of all schedules."""
        groups = self.groups.items()
        return [self._period(each, layer) for layer, group in groups for each in group.schedule]

    def _period(self, period: Period, layer: Layer) -> Rule[Period]:
        spans = period.spans_around(self.now_s, self._time_zone)
        if not any(start_s <= self.now_s < end_s for start_s, end_s in spans):
            return Rule(period, layer, RuleState.WAITING)
        if suspensions := self._suspensions(period, layer):
            return Rule(period, layer, RuleState.PAUSED, max(suspensions)[1])
        return Rule(period, layer)

    def _suspensions(self, period: Period, layer: Layer) -> list[tuple[float, Layer]]:
        """Return the end and the layer of each pause or extra time that lifts *period* of *layer*.
        Those of lower layers don't: a pause for everybody ends no bedtime."""
        ends = [(each, end_s) for each, end_s in self.pauses.items() if self._reach(each) >= layer]
        if period.block_all:
            ends += self.more_time.items()
        return [(end_s, other) for other, end_s in ends if other >= layer]

    def _spans(self, rule: Rule[Period]) -> Iterator[tuple[float, float]]:
        """Yield the coming spans of time in which the period of *rule* is in force."""
        suspensions = self._suspensions(rule.value, rule.layer)
        from_s = max((end_s for end_s, _ in suspensions), default=self.now_s)
        for start_s, end_s in rule.value.spans_around(from_s, self._time_zone):
            if end_s > from_s:
                yield max(start_s, from_s), end_s

    def next_bedtime_s(self) -> float | None:
        """Return the first time from now on at which a bedtime is in force; None without any."""
        bedtimes = (rule for rule in self.periods if rule.value.block_all)
        return min((start_s for rule in bedtimes for start_s, _ in self._spans(rule)), default=None)

    @cached_property
    def until_s(self) -> float:
        """The Unix time at which the rules next change by themselves; infinity for never."""
        changes_s = [*self.pauses.values(), *self.more_time.values()]
        changes_s += (each.until_s for rules in self.temporary.values() for each in rules)
        for section in self.sections.values():
            changes_s += (*expiries_s(section.allowed_names), *expiries_s(section.blocked_names))
        for rule in self.periods:
            changes_s += expiries_s(rule.value.blocked_names)
            changes_s += (at_s for span in self._spans(rule) for at_s in span)
        return min((at_s for at_s in changes_s if at_s > self.now_s), default=inf)

    @cached_property
    def services(self) -> list[Rule[str]]:
        """The services that are blocked at all hours."""
        return [
            self._service(rule)
            for layer, section in self.sections.items()
            for rule in self._entries(layer, "service", section.blocked_services)
        ]

    def _service(self, rule: Rule[str]) -> Rule[str]:
        for other, group in self.groups.items():
            if other > rule.layer and rule.value in group.exempt_services:
                return rule.turned_off(other)
        return self._unless_allowed(self.unless_paused(rule))

    def services_of(self, period: Rule[Period]) -> list[Rule[str]]:
        """Return the services of *period*, in its state unless they are temporarily allowed."""
        rules = (Rule(each, period.layer, period.state) for each in period.value.blocked_services)
        return list(map(self._unless_allowed, rules))

    def _unless_allowed(self, rule: Rule[str]) -> Rule[str]:
        for layer in self.sections:
            choice = self._choice(layer, "service", rule.value, lasting=True)
            if layer >= rule.layer and not choice.value:
                return rule.turned_off(layer, choice.until_s)
        return rule

    @cached_property
    def block_lists(self) -> list[Rule[str]]:
        """The block lists that apply at all hours, in the order of their precedence."""
        common = self.policy.block_lists
        if self.view is None or self.view.block_lists is None:
            rules = self._entries(Layer.EVERYBODY, "block_list", common)
        else:  # A view that picks one of the common lists does not make it a rule of its own.
            rules = [
                Rule(each, Layer.EVERYBODY if has_list(common, each) else Layer.VIEW)
                for each in self.view.block_lists
            ]
        for layer, group in self.groups.items():
            rules += self._entries(layer, "block_list", group.extra_block_lists)
        return [self.unless_disabled(self.unless_paused(each)) for each in rules]

    @cached_property
    def allow_lists(self) -> list[Rule[str]]:
        """The allow lists."""
        return [
            self.unless_disabled(rule)
            for layer, section in self.sections.items()
            for rule in self._entries(layer, "allow_list", section.allow_lists)
        ]

    def unless_disabled(self, rule: Rule[str]) -> Rule[str]:
        """Return the *rule* for a list, marked as off if the list is switched off in the rule's
        layer or a higher one. Everybody's switch also reaches a list that only groups have."""
        for layer in self.sections:
            may_switch = layer >= rule.layer or (
                layer is Layer.EVERYBODY and not self.policy.has_common_list(rule.value)
            )
            if may_switch and not (switch := self.list_switch(layer, rule.value)).value:
                return rule.turned_off(layer, switch.until_s)
        return rule

    def list_switch(self, layer: Layer, entry: str) -> Rule[bool]:
        """Return whether *layer* leaves the list *entry* switched on."""
        is_on = not has_list(self.sections[layer].disabled_lists, entry)
        return self._choice(layer, "list", entry, is_on)

    def switch(self, key: Literal["safe_search", "safe_search_youtube"]) -> Rule[bool]:
        """Return the value of *key* in the highest layer that sets it."""
        sections = reversed(self.sections.items())
        rules = (self._choice(layer, key, None, getattr(each, key)) for layer, each in sections)
        return next(rule for rule in rules if rule.value is not None)

    @cached_property
    def aaaa_domains(self) -> list[Rule[str]]:
        """The domains whose AAAA records are removed. The root stands for all."""
        rules = []
        higher_off: Rule[bool] | None = None
        for layer, section in reversed(self.sections.items()):
            own = self._entries(layer, "filter_aaaa", section.filter_aaaa_names)
            switch = self._choice(layer, "filter_aaaa", None, section.filter_aaaa)
            if switch.value or section.filter_aaaa:
                own.append(Rule(".", layer, until_s=inf if section.filter_aaaa else switch.until_s))
            for rule in own:
                choice = higher_off or self._choice(layer, "filter_aaaa", rule.value, lasting=True)
                rules.append(
                    rule if choice.value else rule.turned_off(choice.layer, choice.until_s)
                )
            if switch.value is False:
                higher_off = switch
        return rules


def _rules_of(view: ViewSection) -> tuple[object, ...]:
    lists = sum(view.block_lists_by_key.values(), view.allow_lists)
    temporary = turned_on(view.temporary_rules, "service", "allow_list")
    return (*view.schedule, *view.blocked_services, *lists, *temporary)


def pause_keeps_own_rules(section: Section) -> bool:
    """Return whether a pause of *section* leaves the rules of higher layers in force; for a
    device, its own rules and those of its view."""
    return section.pause_keeps_own_rules is not False


def future_s(instant: str | None, now_s: float) -> float | None:
    """Return the Unix time of *instant* if it is later than *now_s*, and otherwise None."""
    at_s = parse_instant(instant) if instant else -inf
    return at_s if at_s > now_s else None
