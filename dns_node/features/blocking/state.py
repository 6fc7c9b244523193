"""Decides whether the rules of a client block anything, for the page and for dashboards."""

from collections.abc import Callable, Iterable, Iterator
from typing import Final, Literal, get_args

from dns_node.resolver.feeds.layers import Layers, Rule, RuleState
from dns_node.resolver.feeds.name_entries import parse_entry
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.resolver.feeds.services import service_zone_name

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
