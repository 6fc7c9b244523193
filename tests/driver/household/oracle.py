"""Computes what each client gets from the rules that people have entered, as the manual says.

This module imports nothing from dns_node. Names are text without the final dot.
"""

import time
from collections.abc import Iterable, Iterator
from ipaddress import ip_address, ip_network
from math import inf
from typing import Any, NamedTuple

from tests.driver.household import world
from tests.driver.names import is_within

EVERYBODY = "everybody"
BLOCKED, NXDOMAIN = frozenset(["blocked"]), frozenset(["NXDOMAIN"])
DAYS = "mon", "tue", "wed", "thu", "fri", "sat", "sun"
IDENTITY = "name", "identifier", "view"
"""The kinds of facts that say who a device is, as opposed to its rules."""


class Period(NamedTuple):
    """Whole *hours* such as 21:00-07:00 that begin on *days*, in which *value* is blocked. *kind*
    is all, name, service or list."""

    hours: str
    days: tuple[str, ...]
    kind: str
    value: str

    def includes(self, at_s: float) -> bool:
        """Return whether the Unix time *at_s* is within the period."""
        start, end = int(self.hours[:2]), int(self.hours[6:8])
        shifted = time.gmtime(at_s - start * 3600)
        return DAYS[shifted.tm_wday] in self.days and shifted.tm_hour < (end - start) % 24


class Fact(NamedTuple):
    """One thing that was entered for the *owner*: everybody, a view or a device. The *value*
    depends on *kind*:

    - name: the owner's present name; identifier: an address or id; view: the view that lists it
    - block, allow, aaaa_name: a domain
    - service, exempt: a service; list, disabled: a list
    - service with an end, and extra: a service that is temporarily blocked, or allowed
    - period: `Period`; pause, more_time: ''
    - safe_search, aaaa: True or False
    - local: (name, type, value)
    """

    owner: str
    kind: str
    value: Any = ""
    until_s: float = inf
    keeps_own_rules: bool = False


Facts = frozenset[Fact]


def select(facts: Iterable[Fact], owner: str, *kinds: str) -> set[Fact]:
    """Return the facts of *owner* that have one of the *kinds*."""
    return {each for each in facts if each.owner == owner and each.kind in kinds}


def value_of(facts: Facts, owner: str, kind: str) -> Any:
    """Return the value of a *kind* of fact of which *owner* has at most one, or None."""
    return next((each.value for each in select(facts, owner, kind)), None)


def covers(domain: str, name: str) -> bool:
    """Return whether an entry for *domain*, which may be a wildcard, applies to *name*."""
    return name.endswith(domain[1:]) if domain.startswith("*.") else is_within(name, domain)


def matches(kind: str, value: str, name: str) -> bool:
    """Return whether *name* belongs to the service, list or name *value*, or *kind* is all."""
    domains = {"service": world.SERVICES, "list": world.LISTS}.get(kind, {}).get(value, [value])
    return kind == "all" or any(covers(each, name) for each in domains)


def _closeness(domain: str) -> tuple[int, bool]:
    return domain.count("."), not domain.startswith("*.")


# Who a client is


def _view_at(facts: Facts, address: str) -> str | None:
    for view, network in world.NETWORKS.items():
        if value_of(facts, view, "name") and ip_address(address) in ip_network(network):
            return view
    return None


def layers_of_sender(facts: Facts, sender: world.Sender, now_s: float) -> list[str] | None:
    """Return the owners of the rules that *sender* gets, the lowest layer first. Return None if it
    matches two devices of which only the second has rules, because the manual leaves that open."""
    known = {each.value: each.owner for each in facts if each.kind == "identifier"}
    devices = [known[each] for each in sender if each in known]
    listing = filter(None, (value_of(facts, each, "view") for each in devices))
    view = next(listing, _view_at(facts, sender.address))
    with_rules = {one.owner for one in facts if one.kind not in IDENTITY and one.until_s > now_s}
    if with_rules.intersection(devices) and devices[0] not in with_rules:
        return None
    return [each for each in (EVERYBODY, view, *devices[:1]) if each]


def layers_of_owner(facts: Facts, owner: str) -> list[str]:
    """Return *owner* after the layers below it. A device is taken to be at its usual address."""
    view = value_of(facts, owner, "view")
    known = {each.value: each.owner for each in facts if each.kind == "identifier"}
    for each in select(facts, owner, "identifier"):
        if each.value != world.ID:
            address = next(one.address for one in world.SENDERS if each.value in one)
            listing = value_of(facts, known.get(address, owner), "view")
            view = view or listing or _view_at(facts, address)
    return list(dict.fromkeys(filter(None, (EVERYBODY, view, owner))))


# What a client gets


class Rules:
    """The *facts* that apply at *now_s* to a client with these *layers*."""

    def __init__(self, facts: Facts, layers: list[str], now_s: float):
        self.layers = layers
        self.now_s = now_s
        self.facts = [each for each in facts if each.owner in layers and each.until_s > now_s]

    def of(self, *kinds: str) -> list[Fact]:
        """Return the facts of these *kinds*."""
        return [each for each in self.facts if each.kind in kinds]

    def level(self, fact: Fact) -> int:
        """Return the number of the layer of *fact*; everybody has 0."""
        return self.layers.index(fact.owner)

    def over(self, rule: Fact, kind: str) -> list[Fact]:
        """Return the facts of one *kind* in the layer of *rule* and in higher ones."""
        return [each for each in self.of(kind) if self.level(each) >= self.level(rule)]

    def is_on(self, switch: str) -> bool:
        """Return the choice of the highest layer that has made one."""
        return bool(self.of(switch)) and max(self.of(switch), key=self.level).value

    def is_paused(self, rule: Fact) -> bool:
        """Return whether a pause lifts *rule*."""
        is_for_all = any(not each.keeps_own_rules for each in self.of("pause"))
        return bool(self.over(rule, "pause")) or (is_for_all and rule.kind != "period")

    def is_disabled(self, rule: Fact, name: str) -> bool:
        """Return whether the list *name*, which *rule* uses, is switched off."""
        switches = self.over(rule, "disabled")
        if Fact(EVERYBODY, "list", name) not in self.facts:
            switches += select(self.facts, EVERYBODY, "disabled")
        return any(each.value == name for each in switches)

    def is_exempt(self, rule: Fact) -> bool:
        """Return whether a higher layer is exempt from the service of *rule*."""
        exemptions = self.over(rule, "exempt")
        return any(each.value == rule.value and each.owner != rule.owner for each in exemptions)

    def has_extra_time(self, rule: Fact, service: str) -> bool:
        """Return whether the *service* that *rule* blocks is temporarily allowed. In each layer,
        the temporary rule that ends first decides."""
        blocks = [each for each in self.of("service") if each.value == service]
        return any(
            all(one.until_s > each.until_s for one in blocks if one.owner == each.owner)
            for each in self.over(rule, "extra")
            if each.value == service
        )

    def is_running(self, rule: Fact) -> bool:
        """Return whether the period of *rule* blocks now, unless it is paused."""
        period = rule.value
        if period.kind == "all" and self.over(rule, "more_time"):
            return False
        return period.includes(self.now_s) and not self.is_disabled(rule, period.value)


def _matching_rules(rules: Rules, name: str, *, is_question: bool) -> Iterator[Fact]:
    """Yield the rules in force that match *name*, in the order of the manual's table."""
    for owner in reversed(rules.layers):
        entries = [
            each
            for each in select(rules.facts, owner, "allow", "block")
            if covers(each.value, name) and (each.kind == "allow" or not rules.is_paused(each))
        ]
        entries.sort(key=lambda each: (each.until_s, each.kind))
        yield from sorted(entries, key=lambda each: _closeness(each.value), reverse=True)
    for rule in rules.of("period", "service"):
        if rule.kind == "period":
            kind, value, is_on = rule.value.kind, rule.value.value, rules.is_running(rule)
        else:
            kind, value, is_on = rule.kind, rule.value, not rules.is_exempt(rule)
        is_on = is_on and not (kind == "service" and rules.has_extra_time(rule, value))
        is_match = matches(kind, value, name) and (is_question or kind != "service")
        if is_match and is_on and not rules.is_paused(rule):
            yield rule
    lists = [
        each
        for each in rules.of("list")
        if matches("list", each.value, name) and not rules.is_disabled(each, each.value)
    ]
    yield from (each for each in lists if each.value == world.ALLOW_LIST)
    yield from (each for each in lists if not rules.is_paused(each))


def is_blocked(rules: Rules, question: str, chain: list[str]) -> bool:
    """Return whether a *question* is blocked whose resolution passes the names in *chain*."""
    lifted_level = -1
    for name in chain:
        for rule in _matching_rules(rules, name, is_question=name == question):
            if rule.keeps_own_rules or rule.value == world.ALLOW_LIST:
                lifted_level = max(lifted_level, rules.level(rule))
            elif rule.kind == "allow":
                return False
            elif rules.level(rule) > lifted_level:
                return True
    return False


def is_aaaa_filtered(rules: Rules, chain: list[str]) -> bool:
    """Return whether AAAA records are removed from an answer with the names in *chain*."""
    for rule in rules.of("aaaa_name"):
        is_off = any(not one.value and one.owner != rule.owner for one in rules.over(rule, "aaaa"))
        if not is_off and any(covers(rule.value, name) for name in chain):
            return True
    return rules.is_on("aaaa")


def _local_records(rules: Rules, name: str) -> list[tuple[str, str]]:
    """Return the types and values of the closest local name. A view's replace the common ones."""
    found: dict[Any, list[tuple[str, str]]] = {}
    for each in rules.of("local"):
        domain = each.value[0]
        if domain == name or (domain.startswith("*.") and covers(domain, name)):
            found.setdefault((_closeness(domain), rules.level(each)), []).append(each.value[1:])
    return [each for each in found[max(found)] if each[0] != "PASS"] if found else []


def answer(rules: Rules, name: str, rrtype: str) -> frozenset[str]:
    """Return what a client with *rules* gets: BLOCKED, NXDOMAIN, or the data of all records."""
    if name == world.OWN_ZONE:
        return frozenset([world.OWN_ADDRESSES[rrtype]])
    chain = [world.OWN_TARGET if name == world.OWN_ALIAS else name]
    if local := _local_records(rules, chain[0]):
        if "NXDOMAIN" in dict(local):
            return NXDOMAIN
        if target := dict(local).get("CNAME"):
            return _resolved(rules, name, [*chain, target], rrtype)
        return frozenset(value for kind, value in local if kind == rrtype)
    if name in world.ALIASES:
        chain.append(world.ALIASES[name])
    if is_blocked(rules, name, chain):
        return BLOCKED
    if name == world.SEARCH and rules.is_on("safe_search"):
        chain.append(world.SAFE_SEARCH)
    return _resolved(rules, name, chain, rrtype)


def _resolved(rules: Rules, name: str, chain: list[str], rrtype: str) -> frozenset[str]:
    targets = frozenset(chain) - {name}
    if rrtype == "AAAA" and is_aaaa_filtered(rules, chain):
        return targets
    return targets | {world.PUBLIC_ADDRESSES[rrtype]}


def next_bedtime_s(facts: Facts, layers: list[str], now_s: float) -> float | None:
    """Return the first time from *now_s* on at which a bedtime applies, or None."""
    hours_s = [(now_s // 3600 + number) * 3600 for number in range(1, 24 * 30)]
    ends_s = [each.until_s for each in facts if now_s < each.until_s < inf]
    for at_s in sorted([now_s, *hours_s, *ends_s]):
        rules = Rules(facts, layers, at_s)
        bedtimes = [each for each in rules.of("period") if each.value.kind == "all"]
        if any(rules.is_running(each) and not rules.is_paused(each) for each in bedtimes):
            return at_s
    return None
