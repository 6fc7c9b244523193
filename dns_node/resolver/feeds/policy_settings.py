"""Converts the section `recursion.policy` of the configuration for the policy and its feed
process."""

import re
from collections.abc import Callable, Iterable, Sequence
from hashlib import sha256
from math import inf
from typing import Any, Final
from urllib.parse import urlsplit

from dns_node.config.block_lists import is_zone
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_policy import PolicyZoneSection as ZoneSection
from dns_node.config.views_section import ViewSection, all_block_lists
from dns_node.resolver.feeds.blocking_times import blocking_state
from dns_node.resolver.feeds.generated_zones import (
    bedtime_zone,
    canary_zone,
    safe_search_zone,
    zones_of_names,
)
from dns_node.resolver.from_config import DNS_PORT, wire_name
from dns_node.resolver.policy.policy import Expiry, Policy, PolicySettings
from dns_node.resolver.policy.rpz import FindNameServers
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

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
    is_paused = state.paused_until_s is not None

    def share(zones: Iterable[PolicyZone]) -> list[PolicyZone]:
        return [shared.setdefault(zone.apex, zone) for zone in zones]

    def lists(entries: Iterable[str]) -> list[PolicyZone]:
        return share(PolicyZone(wire_name(name)) for name in _lists(section, entries))

    zones = [] if view is None else share(zones_of_names(view, now_s, is_paused, shared))
    zones += share(zones_of_names(policy, now_s, is_paused, shared))
    if any(period.block_all for period in schedule):
        bedtime = share([bedtime_zone()])
        zones += bedtime if state.is_bedtime else ()
    # Subscribed allow lists name popular sites, so they must not lift a bedtime.
    zones += share(PolicyZone(wire_name(name)) for name in allow_lists(section))
    zones += share(map(_zone, policy.zones))
    blocks_by_hand = policy.blocked_names or (view is not None and view.blocked_names)
    is_filtered = policy.block_lists or schedule or blocks_by_hand or policy.safe_search
    if policy.canary_domains and is_filtered:
        # Browsers ask rarely, so one that asked during a pause would bypass the lists long after.
        zones += share([canary_zone()])
    always = lists(policy.block_lists)
    lists(entry for period in schedule for entry in period.block_lists)
    # Scheduled lists come first, so that the exceptions in other lists don't weaken them.
    zones += lists(entry for period in state.periods for entry in period.block_lists)
    zones += () if is_paused else always
    return Policy(
        policy_settings(section),
        tuple(dict.fromkeys(zones)),
        find_name_servers,
        safe_search=share([safe_search_zone()])[0] if policy.safe_search else None,
        expiry=None if state.until_s == inf else Expiry(state.until_s, clock),
    )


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
    )


def feed_zones(
    section: RecursionSection, loss_percent: int = 100, views: Sequence[ViewSection] = ()
) -> list[dict[str, Any]]:
    """Return the policy zones and block lists, including those of *views*, as the JSON objects that
    the `policy_feed` process is started with.

    *loss_percent* is the share of its rules that a downloaded list may lose in one update
    (`limits.mass_delete_percent`).
    """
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
        ]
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
