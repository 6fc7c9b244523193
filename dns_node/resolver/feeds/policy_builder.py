"""Builds the policies of a worker: it puts the zones of each client's layers in order."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from ipaddress import ip_address
from math import inf
from typing import Final

from msgspec.structs import replace

from dns_node.config.block_lists import is_zone
from dns_node.config.device_rules import DeviceRules
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.recursion_policy import PolicyZoneSection as ZoneSection
from dns_node.config.temporary_rules import turned_on
from dns_node.config.views_section import Group, ViewSection, all_block_lists, all_services
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets
from dns_node.resolver.feeds.generated_zones import (
    BEDTIME,
    BLOCKED,
    BLOCKED_TTL_S,
    CANARY,
    SAFE_SEARCH,
    bedtime_zone,
    canary_zone,
    safe_search_zone,
    zone_of_periods,
    zones_of_names,
)
from dns_node.resolver.feeds.layers import Layer, Layers, Rule, RuleState, Section
from dns_node.resolver.feeds.policy_settings import (
    allow_list_name,
    allow_lists,
    enabled_lists,
    list_name,
    lists_by_zone,
)
from dns_node.resolver.feeds.services import service_zone_name
from dns_node.resolver.from_config import wire_name
from dns_node.resolver.policy.policy import Expiry, Policy, PolicySettings
from dns_node.resolver.policy.rpz import FindNameServers
from dns_node.resolver.policy.rpz_match import BlockedAnswer, PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind
from dns_node.resolver.policy.safe_search import YOUTUBE_NAMES
from dns_node.wire.codes import NOERROR, REFUSED
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, A

_KINDS: Final = {
    "nxdomain": ActionKind.NXDOMAIN,
    "nodata": ActionKind.NODATA,
    "passthru": ActionKind.PASSTHRU,
    "drop": ActionKind.DROP,
    "tcp-only": ActionKind.TCP_ONLY,
}
_ANY: Final = ("0.0.0.0/0", "::/0")

_Placed = tuple[PolicyZone, int]
"""A zone, and its `Layers.rank`."""


class ZonePool:
    """Gives out the policy zones for *section*. All policies share one object per zone."""

    def __init__(self, section: RecursionSection):
        self._section = section
        self._blocked_answer = _blocked_answer(section.policy)
        self._names: dict[str, dict[WireName, PolicyZone]] = {}
        self.zones: dict[WireName, PolicyZone] = {}
        """All zones, except those for the single names of devices."""

    def reserve(self, groups: Sequence[Group]) -> None:
        """Add the zones of all lists and services that everybody or the *groups* use at any time,
        so that their tables are loaded before they are needed."""
        enabled = set(enabled_lists(self._section, groups))
        for each in all_services(self._section, groups):
            self.service(each)
        for url in allow_lists(self._section, groups).values():
            if url in enabled:
                self.allow_list(url)
        for entry in all_block_lists(self._section, groups):
            if entry in enabled:
                self.block_list(entry)

    def share(self, zone: PolicyZone) -> PolicyZone:
        """Return the shared object for *zone*."""
        return self.zones.setdefault(zone.apex, zone)

    def generated(self, apex: WireName, make: Callable[[], PolicyZone]) -> PolicyZone:
        """Return the zone at *apex*, which *make* builds the first time."""
        return self.zones.get(apex) or self.share(make())

    def blocking(self, zone: PolicyZone) -> PolicyZone:
        """Make *zone* follow the blocking mode, and return it."""
        zone.blocked_answer = self._blocked_answer
        return zone

    def names(self, section: Section, now_s: float) -> dict[WireName, PolicyZone]:
        """Return the `zones_of_names` of *section*."""
        key = "" if isinstance(section, PolicySection) else section.path
        if key not in self._names:
            self._names[key] = zones_of_names(section, now_s)
        return self._names[key]

    def block_list(self, entry: str) -> PolicyZone | None:
        """Return the zone of a block list; None if it is among `recursion.policy.zones`."""
        for name in lists_by_zone(self._section, [entry]):
            zone = self.share(PolicyZone(wire_name(name)))
            # Among the cluster's own policy zones only the order counts, as in other servers.
            zone.keeps_higher_layers = not is_zone(entry)
            return self.blocking(zone)
        return None

    def allow_list(self, url: str) -> PolicyZone:
        """Return the zone of an allow list."""
        zone = self.share(PolicyZone(wire_name(allow_list_name(url))))
        zone.keeps_higher_layers = True
        return zone

    def service(self, service_id: str) -> PolicyZone:
        """Return the zone of a service."""
        zone = self.share(PolicyZone(wire_name(service_zone_name(service_id))))
        # The definitions include content delivery networks, which unrelated sites use too.
        zone.is_question_only = True
        return self.blocking(zone)


def make_policy(
    section: RecursionSection,
    find_name_servers: FindNameServers,
    clock: Callable[[], float] = lambda: 0.0,
    view: ViewSection | None = None,
    pool: ZonePool | None = None,
    device: DeviceRules | None = None,
    sets: DomainSets = NO_SETS,
    outer: Sequence[ViewSection] = (),
) -> Policy:
    """Build a worker's `Policy` for the clients of *view*, whose `section_for` is *section*, or for
    one *device* among them. It is valid from the Unix time that *clock* returns now, until its
    `expiry`. The rules of the zones in *pool* are loaded later (`policy_tables`). The view
    inherits from those in *outer*."""
    layers = Layers(section.policy, view, device, clock(), outer)
    pool = pool or ZonePool(section)
    zones: dict[PolicyZone, int] = {}
    for zone, layer in _zones_in_order(layers, pool):
        zones[zone] = max(layer, zones.get(zone, layer))
    domains = (wire_name(rule.value) for rule in layers.aaaa_domains if rule.is_active)
    settings = replace(policy_settings(section), without_aaaa=frozenset(domains), sets=sets)
    if not layers.switch("safe_search_youtube").value:
        settings = replace(settings, without_safe_search=tuple(map(parse_name, YOUTUBE_NAMES)))
    has_safe_search = layers.switch("safe_search").value
    return Policy(
        settings,
        tuple(zones),
        find_name_servers,
        layers=zones,
        safe_search=pool.generated(SAFE_SEARCH, safe_search_zone) if has_safe_search else None,
        expiry=None if layers.until_s == inf else Expiry(layers.until_s, clock),
    )


def devices_by_zone(rules: Iterable[DeviceRules]) -> Counter[str]:
    """Return the number of devices whose own *rules* use each shared policy zone, by its name."""
    found: Counter[str] = Counter()
    for each in rules:
        names = {*map(list_name, each.extra_block_lists), *map(allow_list_name, each.allow_lists)}
        names.update(map(service_zone_name, each.blocked_services))
        names.update(map(service_zone_name, turned_on(each.temporary_rules, "service")))
        names.update(map(list_name, turned_on(each.temporary_rules, "block_list")))
        if each.safe_search:
            names.add(name_text(SAFE_SEARCH))
        for period in each.schedule:
            names.update(map(list_name, period.block_lists))
            names.update(map(service_zone_name, period.blocked_services))
            if period.block_all:
                names.add(name_text(BEDTIME))
        found.update(names)
    return found


def _zones_in_order(layers: Layers, pool: ZonePool) -> Iterator[_Placed]:
    """Yield the zones in force, by precedence. A zone that occurs twice keeps its first place."""
    policy = layers.policy
    for layer, rank, section in layers.named_sections():
        for kind, zone in pool.names(section, layers.now_s).items():
            if kind != BLOCKED or layers.paused_by(layer) is None:
                yield _own_zone(pool, zone, layer), rank
    canary = []
    # Browsers ask rarely, so one that asked during a pause would bypass the lists long after.
    if policy.canary_domains and _is_filtered(layers):
        canary.append((pool.generated(CANARY, canary_zone), Layer.EVERYBODY))
    if policy.blocking_mode != "nxdomain":
        yield from canary  # Browsers need NXDOMAIN, even at bedtime.
    yield from _scheduled_zones(layers, pool)
    yield from (
        (pool.service(rule.value), layers.rank(rule)) for rule in layers.services if rule.is_active
    )
    allowing = [
        (pool.allow_list(one.value), layers.rank(one))
        for one in layers.allow_lists
        if one.is_active
    ]
    configured = [(pool.share(_zone(each)), Layer.EVERYBODY) for each in policy.zones]
    always = list(_lists(layers, pool, layers.block_lists))
    scheduled = list(_lists(layers, pool, _scheduled_lists(layers)))
    if allowing and not configured:
        # Subscribed allow lists name popular sites, so they must not lift a service or a schedule.
        # With policy zones no such order exists: they follow allow lists, and precede schedules.
        yield from scheduled
    # Scheduled lists go before other lists, whose exceptions would weaken them.
    yield from allowing + configured + canary + scheduled + always


def _own_zone(pool: ZonePool, zone: PolicyZone, layer: Layer) -> PolicyZone:
    """Prepare a zone of single names. Those of devices have one apex, so they are not shared."""
    return pool.blocking(zone if layer is Layer.DEVICE else pool.share(zone))


def _scheduled_zones(layers: Layers, pool: ZonePool) -> Iterator[_Placed]:
    """Yield the zones for the bedtimes, names and services of the periods that are in force."""
    for rule in layers.periods:
        if rule.value.block_all:
            bedtime = pool.blocking(
                pool.generated(BEDTIME, bedtime_zone)
            )  # POLICY lists it all day.
            if rule.is_active:
                yield bedtime, layers.rank(rule)
    active = [rule for rule in layers.periods if rule.is_active]
    for layer, group in layers.groups.items():
        naming = [rule for rule in active if rule.layer is layer and rule.value.blocked_names]
        if zone := zone_of_periods(group, (rule.value for rule in naming), layers.now_s):
            yield _own_zone(pool, zone, layer), max(map(layers.rank, naming))
    for rule in active:
        services = (each.value for each in layers.services_of(rule) if each.is_active)
        yield from ((pool.service(each), layers.rank(rule)) for each in services)


def _scheduled_lists(layers: Layers) -> Iterator[Rule[str]]:
    for rule in layers.periods:
        for entry in rule.value.block_lists:
            yield layers.unless_disabled(Rule(entry, rule.layer, rule.state))


def _lists(layers: Layers, pool: ZonePool, rules: Iterable[Rule[str]]) -> Iterator[_Placed]:
    for rule in rules:
        if rule.is_active and (zone := pool.block_list(rule.value)):
            yield zone, layers.rank(rule)


def _is_filtered(layers: Layers) -> bool:
    """Return whether anything is blocked for the client at any time."""
    return (
        any(rule.state is not RuleState.OFF for rule in (*layers.block_lists, *layers.services))
        or any(section.blocked_names for section in layers.sections.values())
        or bool(layers.periods)
        or any(each.kind != "filter_aaaa" for rules in layers.temporary.values() for each in rules)
        or layers.switch("safe_search").value
    )


def _blocked_answer(policy: PolicySection) -> BlockedAnswer | None:
    """Return the answer of the blocking mode, or None for NXDOMAIN."""
    mode = policy.blocking_mode
    if mode == "nxdomain":
        return None
    texts = {"null": ("0.0.0.0", "::"), "address": policy.blocking_addresses}.get(mode, ())
    addresses = sorted({ip_address(text).packed for text in texts})
    rrsets = (
        RRset(rrtype, BLOCKED_TTL_S, rdatas)
        for rrtype, size_octets in ((A, 4), (AAAA, 16))
        if (rdatas := tuple(each for each in addresses if len(each) == size_octets))
    )
    return BlockedAnswer(REFUSED if mode == "refused" else NOERROR, tuple(rrsets))


def policy_settings(section: RecursionSection) -> PolicySettings:
    """Convert the `recursion` *section* to `PolicySettings`, which exclude the policy zones."""
    policy = section.policy
    networks: tuple[str, ...] = ()
    if policy.rebinding_protection:
        networks = _ANY if "any" in policy.private_networks else policy.private_networks
    return PolicySettings(
        has_special_names=policy.special_names,
        without_special_names=tuple(map(wire_name, policy.resolved_special_names)),
        resolves_short_names=policy.resolve_short_names,
        routes=tuple(parse_name(route.suffix) for route in section.routes),
        private_networks=networks,
        private_names=tuple(map(wire_name, policy.private_names)),
        dns64_prefixes=policy.dns64,
        rpz_breaks_dnssec=policy.rewrite_signed,
    )


def _zone(zone: ZoneSection) -> PolicyZone:
    kind = _KINDS.get(zone.action)
    return PolicyZone(
        wire_name(zone.name),
        override=None if kind is None else Action(kind, zone.ttl_max_s),
        is_applied=zone.action != "watch",
        ttl_max_s=zone.ttl_max_s,
    )
