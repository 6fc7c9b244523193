"""Chooses name servers for new zones when the operator has not configured any.

The default, ``localhost.``, only works while no other machine can query the cluster: a resolver
that prefers the zone's NS records to those of its parent would query itself.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from ipaddress import ip_address
from itertools import islice
from typing import Final

from dns_node.config.address import parse_address
from dns_node.config.schema import AutoZones, Settings
from dns_node.config.shared_settings import is_in_file
from dns_node.config.views_section import all_block_lists
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.owner import BlockList, OwnCatalog, Secondary, owner_of
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.service.known_views import find_visibility
from dns_node.service.requests.host import Host
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, A

SETTING: Final = "auto_zones.name_servers"
LOCALHOST: Final = parse_name("localhost.")
NOBODY: Final = parse_name("invalid.")
"""Placeholder for an unknown name server. Resolvers never send queries for this name (RFC 6761
section 6.4)."""
PLACEHOLDER_SERVERS: Final = frozenset((LOCALHOST, NOBODY))
EXAMPLE_DOMAINS: Final = frozenset(
    map(parse_name, ("example.com.", "example.net.", "example.org."))
)
"""The domains that are reserved for documentation (RFC 2606 section 3)."""
ZONES_READ_MAX: Final = 100
"""Maximum number of existing zones examined to find shared name servers."""

_DEFAULT: Final = ("localhost.",)
_HOST_NAME: Final = re.compile(r"([a-z0-9-]{1,63}\.)+[a-z0-9-]{1,63}")
_LOCAL: Final = frozenset(map(parse_name, (
    "rpz.", "localhost.", "127.in-addr.arpa.", "0.in-addr.arpa.", "255.in-addr.arpa.",
    "0." * 31 + "ip6.arpa.",
)))  # fmt: skip
"""Suffixes of purely local zones: policy zones and loopback zones (RFC 6303 section 4)."""


def has_configured_servers(settings: Settings) -> bool:
    """Return whether the setting ``auto_zones.name_servers`` was set explicitly, even if to its
    default value."""
    return settings.auto_zones.name_servers != _DEFAULT or SETTING in settings.given


def answers_beyond_loopback(snapshot: StoreSnapshot, settings: Settings) -> bool:
    """Return whether any node can be queried from another machine. Members that are not in the
    configuration count as reachable if the cluster spans several machines."""
    if any(settings.node(node).is_reachable for node in settings.nodes):
        return True
    members = list(snapshot.members())
    has_others = any(each.node not in settings.nodes for each in members)
    return has_others and any(_is_remote(each.raft_loc) for each in members)


def is_trial(snapshot: StoreSnapshot, apexes: Sequence[WireName], settings: Settings) -> bool:
    """Return whether the zones at *apexes* are examples that only this machine can query.

    Loopback addresses alone don't prove a trial, because a proxy or a backend may publish the
    zones.
    """
    return EXAMPLE_DOMAINS.issuperset(apexes) and not answers_beyond_loopback(snapshot, settings)


def _is_remote(raft_loc: str) -> bool:
    try:
        return not parse_address(raft_loc, may_be_name=True).is_loopback
    except ValueError:
        return False  # The member has not reported an address.


def must_choose(snapshot: StoreSnapshot, settings: Settings) -> bool:
    """Return whether name servers must be chosen automatically, because none are configured and the
    default, ``localhost.``, is unusable for other machines."""
    return not has_configured_servers(settings) and answers_beyond_loopback(snapshot, settings)


def policy_zone_names(settings: Settings) -> set[str]:
    """Return the names of the policy zones and block lists, without the final dot."""
    lists = all_block_lists(settings.recursion, settings.groups)
    names = (*(zone.name for zone in settings.recursion.policy.zones), *lists)
    return {name.lower().removesuffix(".") for name in names}


def is_local(apex: WireName, settings: Settings) -> bool:
    """Return whether the zone at *apex* is for local use only, so that its NS records don't
    matter."""
    is_policy = name_text(apex)[:-1] in policy_zone_names(settings)
    return is_policy or not _LOCAL.isdisjoint(ancestors(apex))


def read_name_servers(
    snapshot: ZoneSnapshot, apex: WireName, header: ZoneHeader, settings: Settings
) -> tuple[WireName, ...]:
    """Return the name servers of the zone at *apex*, or an empty tuple for a secondary, block list,
    catalog or local zone."""
    is_foreign = isinstance(owner_of(header), Secondary | BlockList | OwnCatalog)
    node = None if is_foreign or is_local(apex, settings) else snapshot.node(header.zone_id, apex)
    return node[NS].rdatas if node and NS in node else ()


def choose_name_servers(
    snapshot: StoreSnapshot,
    apex: WireName,
    settings: Settings,
    host: Host,
    given: Sequence[WireName] = (),
    *,
    may_ask: bool = True,
) -> AutoZones:
    """Return the `AutoZones` settings, with the name servers to use, for a new zone at *apex*.
    *given* are the name servers that the change itself adds to the zone.

    If `must_choose` is true, the first available of these replaces the default: *given*, the name
    servers that the other zones share, or the host names of the nodes.

    If none is available, raises InputError asking the user to configure name servers. The
    placeholder `NOBODY` is used instead if *may_ask* is false, if another zone already uses
    ``localhost.``, or if this node runs in a container.
    """
    if not must_choose(snapshot, settings):
        return settings.auto_zones
    in_use = _find_in_use(snapshot, settings, apex)
    servers = given or _find_shared(in_use) or tuple(_find_own_names(settings, host))
    # Don't break programs that already create zones here with the default. A container listens on
    # all its addresses whether or not it is reachable, so it is exempt too.
    is_first = not any(LOCALHOST in servers for servers in in_use)
    if not servers and may_ask and is_first and not host.is_container:
        raise InputError([_ask_for_servers(apex, settings)])
    return _with_servers(settings, servers)


def _find_in_use(
    snapshot: StoreSnapshot, settings: Settings, apex: WireName | None = None
) -> list[set[WireName]]:
    """Return the name servers of existing zones, one set per zone, as candidates for a new zone at
    *apex*. Private zones are skipped unless the new zone is private too, because a public zone must
    not reveal their name servers."""
    visibility = find_visibility(snapshot, settings)
    seen = snapshot if apex in visibility.private else visibility.zones_for(snapshot, PUBLIC)
    zones = islice(seen.zones(), ZONES_READ_MAX)
    in_use = [set(read_name_servers(snapshot, *zone, settings)) for zone in zones]
    if not answers_beyond_loopback(snapshot, settings):
        return in_use
    on_loopback = {each for each in set().union(*in_use) if _is_on_loopback(snapshot, each)}
    return [{LOCALHOST if each in on_loopback else each for each in servers} for servers in in_use]


def _is_on_loopback(snapshot: StoreSnapshot, server: WireName) -> bool:
    """Return whether our zones give *server* only loopback addresses, as the sample zones do. To
    other machines, it is then the same as ``localhost.``."""
    found = snapshot.enclosing_zone(server)
    node = (found and snapshot.node(found[1].zone_id, server)) or {}
    addresses = [rdata for rrtype in (A, AAAA) if rrtype in node for rdata in node[rrtype].rdatas]
    return bool(addresses) and all(ip_address(each).is_loopback for each in addresses)


def _find_shared(in_use: Sequence[set[WireName]]) -> list[WireName]:
    real = [servers - PLACEHOLDER_SERVERS for servers in in_use if servers - PLACEHOLDER_SERVERS]
    return sorted(set.intersection(*real)) if real else []


def default_name_servers(
    snapshot: StoreSnapshot, settings: Settings, host: Host
) -> tuple[list[str], bool]:
    """Return the name servers to suggest for a new zone, and whether they come from the settings or
    existing zones rather than from the nodes' host names."""
    if has_configured_servers(settings):
        return list(settings.auto_zones.name_servers), True
    shared = _find_shared(_find_in_use(snapshot, settings))
    return list(map(name_text, shared or _find_own_names(settings, host))), bool(shared)


def choose_for_file(snapshot: StoreSnapshot, settings: Settings, host: Host) -> AutoZones:
    """Return the `AutoZones` settings for a new zone loaded from a file.

    Every node may load the file and all must get the same result, so other zones are ignored, and
    the local host name is used only in a single-node cluster.
    """
    is_alone = len(settings.nodes) == 1 and len(list(snapshot.members())) <= 1
    return _with_servers(settings, tuple(_find_own_names(settings, host if is_alone else Host())))


def _with_servers(settings: Settings, servers: Sequence[WireName]) -> AutoZones:
    return replace(settings.auto_zones, name_servers=tuple(map(name_text, servers or (NOBODY,))))


def _find_own_names(settings: Settings, host: Host) -> Iterator[WireName]:
    """Yield the public host names of the nodes: from the configuration, or else this machine's."""
    answering = [node for node in settings.nodes if settings.node(node).is_reachable]
    stated = [settings.nodes[node].raft_loc.host for node in answering]
    for names in (stated, [settings.encrypted_dns.name or ""], [host.name] if answering else []):
        public = {name.lower().removesuffix(".") for name in names}
        if public := set(filter(_is_public, public)):
            yield from map(parse_name, sorted(public))
            return


def _is_public(name: str) -> bool:
    """Return whether *name* is a host name under an existing top-level domain. Other names, such as
    ``dns-0.svc.cluster.local``, only resolve locally."""
    is_host = _HOST_NAME.fullmatch(name) is not None and len(name) < 254
    return is_host and public_suffix(name) not in ("", name)


def _ask_for_servers(apex: WireName, settings: Settings) -> Problem:
    what = (
        f"the new zone {name_text(apex)} needs name servers: other machines can ask this cluster, "
        "but its nodes have no public host names."
    )
    hint, name = describe_hint(apex, settings), name_text(apex)[:-1]
    if settings.is_resolving and (name.endswith(".arpa") or not public_suffix(name)):
        hint = (
            "To name a machine in your own network, write LOCAL add NAME ADDRESS, or add the "
            f"record with name-only. A whole zone needs name servers. {hint}"
        )
    return Problem("", what, Hint(hint, page="Create the zone with its name servers first."))


def describe_hint(apex: WireName, settings: Settings) -> str:
    """Return a hint on configuring name servers for new zones, with an example for *apex*."""
    if is_in_file(settings, SETTING):
        return f"List them under {SETTING} in the configuration file, then RELOAD."
    return f"Name them once for all new zones: SETTINGS {SETTING} {suggest_server(apex)}"


def suggest_server(apex: WireName) -> str:
    """Return an example name server for the zone at *apex*, such as ``ns1.example.com``."""
    name = f"ns1.{name_text(apex)[:-1]}"
    is_fit = _HOST_NAME.fullmatch(name) and len(name) < 254 and not name.endswith(".arpa")
    return name if is_fit else "ns1.example.com"
