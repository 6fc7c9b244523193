"""Moves the AAAA records of the hosts behind a router into its new IPv6 prefix."""

from collections.abc import Callable, Iterator
from ipaddress import IPv6Network
from itertools import islice, takewhile
from typing import Final

from dns_node.cluster.operations.conditions import RRsetIs
from dns_node.cluster.operations.records import Replace
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.pools.stored import find_obstacle
from dns_node.integrations.dyndns.old_prefix import Site, find_old_prefixes
from dns_node.integrations.dyndns.parameters import DynDnsError
from dns_node.service.requests.request import Edits
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA

NAMES_MAX: Final = 1000
"""Maximum number of names below the name of a router."""


def plan_renumbering(
    snapshot: LmdbSnapshot,
    zone: tuple[WireName, ZoneHeader],
    router: WireName,
    prefix: IPv6Network,
    may_move: Callable[[WireName], bool],
) -> Edits:
    """Return the edits that move the hosts at and below the name *router* into *prefix*, as far as
    *may_move* allows. Raises DynDnsError if it is unclear which hosts are behind the router."""
    apex, header = zone
    hosts = {owner: node for owner, node in _find_hosts(snapshot, zone, router) if may_move(owner)}
    site = Site(apex, router, snapshot.node(header.zone_id, router) or {}, prefix, hosts)
    networks = find_old_prefixes(snapshot, site) | {prefix}
    operations = []
    conditions = []
    for owner, node in hosts.items():
        rrset = node[AAAA]
        old = {rdata for rdata in rrset.rdatas if site.network_of(rdata) in networks}
        if not old:
            continue
        rdatas = (set(rrset.rdatas) - old) | {prefix[site.host_part(each)].packed for each in old}
        edit = Replace.of(rrset.spelled_owner or owner, AAAA, rrset.ttl_s, sorted(rdatas))
        operations.append(edit.in_zone(apex))
        conditions.append(RRsetIs(apex, owner, AAAA, rrset))
    return Edits(tuple(operations), tuple(conditions))


def _find_hosts(
    snapshot: LmdbSnapshot, zone: tuple[WireName, ZoneHeader], router: WireName
) -> Iterator[tuple[WireName, Node]]:
    """Yield the nodes with AAAA records at and below *router*, except pools, ALIAS records and
    delegations. Raises DynDnsError if there are too many names."""
    apex, header = zone
    following = islice(snapshot.walk(header.zone_id, router), NAMES_MAX + 1)
    nodes = dict(takewhile(lambda each: is_subdomain(each[0], router), following))
    if len(nodes) > NAMES_MAX:
        why = f"A prefix applies to at most {NAMES_MAX} names, and {name_text(router)} has more."
        raise DynDnsError("numhost", why)
    nodes[router] = snapshot.node(header.zone_id, router) or {}
    pools = header.overlay(POOLS)
    for owner, node in nodes.items():
        has_pool = pools is not None and snapshot.node(pools.zone_id, owner)
        if AAAA in node and not has_pool and not find_obstacle(snapshot, apex, header, owner):
            yield owner, node
