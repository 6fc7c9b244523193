"""Names the policy zones of lists and services, and describes them to the feed process."""

import re
from collections.abc import Iterable, Sequence
from hashlib import sha256
from typing import Any
from urllib.parse import urlsplit

from dns_node.config.block_lists import is_zone
from dns_node.config.list_passwords import find_mark
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.temporary_rules import turned_on
from dns_node.config.views_section import Group, all_block_lists, all_services
from dns_node.resolver.feeds.services import DEFAULT_URL, service_zone_name
from dns_node.resolver.from_config import DNS_PORT
from dns_node.wire.names import name_text, parse_name


def _enabled(entries: Iterable[str], section: PolicySection | Group) -> list[str]:
    """Return the lists in *entries* that *section* does not switch off."""
    disabled = _names(section.disabled_lists)
    return [entry for entry in entries if list_name(entry) not in disabled]


def enabled_lists(section: RecursionSection, groups: Iterable[Group]) -> list[str]:
    """Return the block lists and allow lists that are switched on for some clients."""
    policy = section.policy
    entries = _enabled((*policy.block_lists, *policy.allow_lists), policy)
    kinds = "list", "block_list", "allow_list"
    entries += turned_on(policy.temporary_rules, *kinds)
    for group in groups:
        entries += turned_on(group.temporary_rules, *kinds)
        own = _enabled(sum(group.block_lists_by_key.values(), group.allow_lists), group)
        entries += (
            each for each in own if policy.has_common_list(each) or _enabled([each], policy)
        )
    return entries


def services_source(policy: PolicySection) -> tuple[str, str]:
    """Return the name of the feed for the definitions of services, and their URL."""
    url = policy.services_url or DEFAULT_URL
    return f"{list_name(url).removesuffix('list.')}services.", url


def service_feeds(section: RecursionSection, groups: Iterable[Group]) -> list[dict[str, Any]]:
    """Return the part of `feed_zones` for services. It is empty unless a service is blocked or a
    source is set."""
    policy, ids = section.policy, all_services(section, groups)
    if not ids and policy.services_url is None:
        return []
    (source, url), refresh_s = services_source(policy), policy.block_lists_refresh_s
    return [
        {"name": source, "url": url, "has_services": True, "refresh_max_s": refresh_s},
        *({"name": service_zone_name(each), "service": each, "source": source} for each in ids),
    ]


def lists_by_zone(section: RecursionSection, entries: Iterable[str]) -> dict[str, str]:
    """Return the block list *entries* keyed by policy zone name, omitting those already configured
    in `policy.zones`."""
    found = {list_name(entry): entry for entry in entries}
    known = {zone.name for zone in section.policy.zones}
    return {name: entry for name, entry in found.items() if name not in known}


def allow_lists(section: RecursionSection, groups: Iterable[Group] = ()) -> dict[str, str]:
    """Return the URLs of the allow lists of *section* and *groups*, keyed by policy zone name."""
    layers: tuple[PolicySection | Group, ...] = (section.policy, *groups)
    return {
        allow_list_name(url): url
        for each in layers
        for url in (*each.allow_lists, *turned_on(each.temporary_rules, "allow_list"))
    }


def allow_list_name(url: str) -> str:
    """Return the policy zone name for the allow list at *url*."""
    return f"{list_name(url).removesuffix('list.')}allow-list."


def list_name(url: str) -> str:
    """Return the policy zone name for a block list entry, which is either a URL or a zone name."""
    if is_zone(url):
        return name_text(parse_name(url))
    host = re.sub(r"[^a-z0-9.-]", "", (urlsplit(url).hostname or "").lower())[:100]
    host = re.sub(r"\.{2,}", ".", host).strip(".-")
    # The mark is the same digest, so a list keeps its table when its key is hidden.
    digest = find_mark(url) or sha256(url.encode()).hexdigest()[:8]
    return f"{host}.{digest}.list.".removeprefix(".")


def feed_zones(
    section: RecursionSection, loss_percent: int = 100, groups: Sequence[Group] = ()
) -> list[dict[str, Any]]:
    """Return the policy zones and block lists, including those of *groups*, as the JSON objects
    that the `policy_feed` process is started with.

    *loss_percent* is the share of its rules that a downloaded list may lose in one update
    (`limits.mass_delete_percent`).
    """
    enabled = _names(enabled_lists(section, groups))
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
                    {"primaries": [], **_listed_in(name, section, groups)}
                    if is_zone(entry)
                    else {"url": entry, "loss_percent": loss_percent}
                ),
                "refresh_max_s": section.policy.block_lists_refresh_s,
            }
            for name, entry in lists_by_zone(section, all_block_lists(section, groups)).items()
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
            for name, url in allow_lists(section, groups).items()
            if list_name(url) in enabled
        ]
        + service_feeds(section, groups)
    )


def _listed_in(name: str, section: RecursionSection, groups: Iterable[Group]) -> dict[str, str]:
    """Return the names of the settings that use the block list *name*, for error messages, under
    the key ``listed_in``. Return {} if no group uses the list."""
    found = [
        f"{group.path}.{key}"
        for group in groups
        for key, entries in group.block_lists_by_key.items()
        if name in _names(entries)
    ]
    if found and name in _names(section.policy.block_lists):
        found.append("recursion.policy.block_lists")
    return {"listed_in": " and ".join(found)} if found else {}


def _names(entries: Iterable[str]) -> set[str]:
    return set(map(list_name, entries))
