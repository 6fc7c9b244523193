"""Converts the section `recursion.policy` of the configuration for the policy and its feed
process."""

import re
from collections.abc import Callable, Iterable, Sequence
from hashlib import sha256
from ipaddress import ip_address
from math import inf
from typing import Any, Final
from urllib.parse import urlsplit

from dns_node.config.block_lists import is_zone
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.recursion_policy import PolicyZoneSection as ZoneSection
from dns_node.config.views_section import ViewSection, all_block_lists, all_services
from dns_node.resolver.feeds.blocking_times import blocking_state
from dns_node.resolver.feeds.generated_zones import (
    BLOCKED_TTL_S,
    bedtime_zone,
    canary_zone,
    safe_search_zone,
    zones_of_names,
    zones_of_periods,
)
from dns_node.resolver.feeds.services import DEFAULT_URL, service_zone_name
from dns_node.resolver.from_config import DNS_PORT, wire_name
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


def make_policy(
    section: RecursionSection,
    find_name_servers: FindNameServers,
    clock: Callable[[], float] = lambda: 0.0,
    view: ViewSection | None = None,
    known: dict[WireName, PolicyZone] | None = None,
) -> Policy:
    """Build a worker's `Policy` for the clients of *view*, whose `section_for` is *section*. It is
    valid from the Unix time that *clock* returns now, until its `expiry`.

    The rules of the policy zones are loaded later (`policy_tables`). Zones found in *known* are
    reused, and new ones are added to it, also those that a pause or a schedule leaves idle.
    """
    policy, now_s, shared = section.policy, clock(), {} if known is None else known
    state, schedule = blocking_state(policy, view, now_s), () if view is None else view.schedule
    is_paused, pool = state.paused_until_s is not None, _ZonePool(section, shared)
    zones = [] if view is None else pool.blocking(zones_of_names(view, now_s, is_paused, shared))
    zones += pool.blocking(zones_of_names(policy, now_s, is_paused, shared))
    # Browsers ask rarely, so one that asked during a pause would bypass the lists long after.
    has_canary = policy.canary_domains and _is_filtered(section, view)
    canary = pool.share([canary_zone()]) if has_canary else []
    if policy.blocking_mode != "nxdomain":
        zones += canary  # Browsers need NXDOMAIN, even at bedtime.
    if any(period.block_all for period in schedule):
        bedtime = pool.blocking([bedtime_zone()])
        zones += bedtime if state.is_bedtime else ()
    if view is not None:
        zones += pool.blocking(zones_of_periods(view, state.periods, now_s))
    pool.services(all_services(section, filter(None, [view])))
    zones += pool.services(each for period in state.periods for each in period.blocked_services)
    zones += () if is_paused else pool.services(policy.blocked_services)
    allowing, configured = pool.allow_lists(), pool.share(map(_zone, policy.zones))
    always = pool.lists(policy.block_lists)
    pool.lists(entry for period in schedule for entry in period.block_lists)
    scheduled = pool.lists(entry for period in state.periods for entry in period.block_lists)
    if allowing and not configured:
        # Subscribed allow lists name popular sites, so they must not lift a service or a schedule.
        # With policy zones no such order exists: they follow allow lists, and precede schedules.
        zones += scheduled
    # Scheduled lists go before other lists, whose exceptions would weaken them.
    zones += allowing + configured + canary + scheduled
    zones += () if is_paused else always
    return Policy(
        policy_settings(section),
        tuple(dict.fromkeys(zones)),
        find_name_servers,
        safe_search=pool.share([safe_search_zone()])[0] if policy.safe_search else None,
        expiry=None if state.until_s == inf else Expiry(state.until_s, clock),
    )


class _ZonePool:
    """Gives out the policy zones for *section*. All views share one object per zone, in *known*."""

    def __init__(self, section: RecursionSection, known: dict[WireName, PolicyZone]):
        self._section, self._known = section, known

    def share(self, zones: Iterable[PolicyZone]) -> list[PolicyZone]:
        """Return the shared objects for *zones*."""
        return [self._known.setdefault(zone.apex, zone) for zone in zones]

    def blocking(self, zones: Iterable[PolicyZone]) -> list[PolicyZone]:
        """Like `share`, for zones that follow the blocking mode."""
        shared = self.share(zones)
        for zone in shared:
            zone.blocked_answer = _blocked_answer(self._section.policy)
        return shared

    def lists(self, entries: Iterable[str]) -> list[PolicyZone]:
        """Return the zones of the block lists in *entries* that are switched on."""
        names = _lists(self._section, _enabled(entries, self._section.policy))
        return self.blocking(PolicyZone(wire_name(name)) for name in names)

    def allow_lists(self) -> list[PolicyZone]:
        """Return the zones of the allow lists that are switched on."""
        urls = _enabled_lists(self._section, ())
        names = (name for name, url in allow_lists(self._section).items() if url in urls)
        return self.share(PolicyZone(wire_name(name)) for name in names)

    def services(self, ids: Iterable[str]) -> list[PolicyZone]:
        """Return the zones of the services with these *ids*."""
        return self.blocking(PolicyZone(wire_name(service_zone_name(each))) for each in ids)


def _is_filtered(section: RecursionSection, view: ViewSection | None) -> bool:
    policy = section.policy
    in_view = view is not None and (view.blocked_names or view.schedule)
    lists = _enabled(policy.block_lists, policy)
    return any((in_view, lists, policy.blocked_names, policy.blocked_services, policy.safe_search))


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


def _enabled(entries: Iterable[str], section: PolicySection | ViewSection) -> list[str]:
    """Return the lists in *entries* that *section* does not switch off."""
    disabled = _names(section.disabled_lists)
    return [entry for entry in entries if list_name(entry) not in disabled]


def _enabled_lists(section: RecursionSection, views: Iterable[ViewSection]) -> list[str]:
    """Return the block lists and allow lists that are switched on for some clients."""
    entries = [*section.policy.block_lists, *section.policy.allow_lists]
    for view in views:
        entries += _enabled(sum(view.block_lists_by_key.values(), view.allow_lists), view)
    return _enabled(entries, section.policy)


def services_source(policy: PolicySection) -> tuple[str, str]:
    """Return the name of the feed for the definitions of services, and their URL."""
    url = policy.services_url or DEFAULT_URL
    return f"{list_name(url).removesuffix('list.')}services.", url


def service_feeds(section: RecursionSection, views: Iterable[ViewSection]) -> list[dict[str, Any]]:
    """Return the part of `feed_zones` for services. It is empty unless a service is blocked or a
    source is set."""
    policy, ids = section.policy, all_services(section, views)
    if not ids and policy.services_url is None:
        return []
    (source, url), refresh_s = services_source(policy), policy.block_lists_refresh_s
    return [
        {"name": source, "url": url, "has_services": True, "refresh_max_s": refresh_s},
        *({"name": service_zone_name(each), "service": each, "source": source} for each in ids),
    ]


def _lists(section: RecursionSection, entries: Iterable[str]) -> dict[str, str]:
    """Return the block list *entries* keyed by policy zone name, omitting those already configured
    in `policy.zones`."""
    found = {list_name(entry): entry for entry in entries}
    known = {zone.name for zone in section.policy.zones}
    return {name: entry for name, entry in found.items() if name not in known}


def allow_lists(section: RecursionSection, views: Iterable[ViewSection] = ()) -> dict[str, str]:
    """Return the URLs of the allow lists of *section* and *views*, keyed by policy zone name."""
    urls = (*section.policy.allow_lists, *(url for view in views for url in view.allow_lists))
    return {f"{list_name(url).removesuffix('list.')}allow-list.": url for url in urls}


def list_name(url: str) -> str:
    """Return the policy zone name for a block list entry, which is either a URL or a zone name."""
    if is_zone(url):
        return name_text(parse_name(url))
    host = re.sub(r"[^a-z0-9.-]", "", (urlsplit(url).hostname or "").lower())[:100]
    host = re.sub(r"\.{2,}", ".", host).strip(".-")
    return f"{host}.{sha256(url.encode()).hexdigest()[:8]}.list.".removeprefix(".")


def policy_settings(section: RecursionSection) -> PolicySettings:
    """Convert the `recursion` *section* to `PolicySettings`, which exclude the policy zones."""
    policy = section.policy
    networks: tuple[str, ...] = ()
    if policy.rebinding_protection:
        networks = _ANY if "any" in policy.private_networks else policy.private_networks
    return PolicySettings(
        has_special_names=policy.special_names,
        without_special_names=tuple(map(wire_name, policy.resolved_special_names)),
        routes=tuple(wire_name(route.suffix) for route in section.routes),
        private_networks=networks,
        private_names=tuple(map(wire_name, policy.private_names)),
        dns64_prefixes=policy.dns64,
        rpz_breaks_dnssec=policy.rewrite_signed,
        without_safe_search=()
        if policy.safe_search_youtube
        else tuple(map(parse_name, YOUTUBE_NAMES)),
    )


def feed_zones(
    section: RecursionSection, loss_percent: int = 100, views: Sequence[ViewSection] = ()
) -> list[dict[str, Any]]:
    """Return the policy zones and block lists, including those of *views*, as the JSON objects that
    the `policy_feed` process is started with.

    *loss_percent* is the share of its rules that a downloaded list may lose in one update
    (`limits.mass_delete_percent`).
    """
    enabled = _names(_enabled_lists(section, views))
    return (
        [
            {
                "name": zone.name,
                "file": zone.file,
                "primaries": [[one.host, one.port or DNS_PORT] for one in zone.primaries],
                "tsig_key": zone.tsig_key,
                "refresh_max_s": zone.refresh_max_s,
                "wide_rules": zone.wide_rules,
            }
            for zone in section.policy.zones
        ]
        + [
            {
                "name": name,
                **(
                    {"primaries": [], **_listed_in(name, section, views)}
                    if is_zone(entry)
                    else {"url": entry, "loss_percent": loss_percent}
                ),
                "refresh_max_s": section.policy.block_lists_refresh_s,
            }
            for name, entry in _lists(section, all_block_lists(section, views)).items()
            if name in enabled
        ]
        + [
            {
                "name": name,
                "url": url,
                "is_allow_list": True,
                "loss_percent": loss_percent,
                "refresh_max_s": section.policy.block_lists_refresh_s,
            }
            for name, url in allow_lists(section, views).items()
            if list_name(url) in enabled
        ]
        + service_feeds(section, views)
    )


def _listed_in(
    name: str, section: RecursionSection, views: Iterable[ViewSection]
) -> dict[str, str]:
    """Return the names of the settings that use the block list *name*, for error messages, under
    the key ``listed_in``. Return {} if no view uses the list."""
    found = [
        f"views.{view.name}.{key}"
        for view in views
        for key, entries in view.block_lists_by_key.items()
        if name in _names(entries)
    ]
    if found and name in _names(section.policy.block_lists):
        found.append("recursion.policy.block_lists")
    return {"listed_in": " and ".join(found)} if found else {}


def _names(entries: Iterable[str]) -> set[str]:
    return set(map(list_name, entries))


def _zone(zone: ZoneSection) -> PolicyZone:
    kind = _KINDS.get(zone.action)
    return PolicyZone(
        wire_name(zone.name),
        override=None if kind is None else Action(kind, zone.ttl_max_s),
        is_applied=zone.action != "watch",
        ttl_max_s=zone.ttl_max_s,
    )
