"""Moves the AAAA records of the hosts behind a router into its new IPv6 prefix."""

from collections.abc import Callable, Iterable, Iterator
from ipaddress import IPv6Address, IPv6Network
from itertools import islice, takewhile
from typing import Final

from dns_node.cluster.operations.conditions import RRsetIs
from dns_node.cluster.operations.records import Replace
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.pools.stored import find_obstacle
from dns_node.integrations.dyndns.parameters import DynDnsError, scope_of
from dns_node.service.changes.request import Edits
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import RRset, WireName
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
    hosts = {
        owner: rrset
        for owner, rrset in _find_hosts(snapshot, zone, router)
        if may_move(owner) and _networks([rrset], prefix)
    }
    # The router's own address is often outside the prefix of its hosts.
    below = [rrset for owner, rrset in hosts.items() if owner != router]
    networks = _networks(below or hosts.values(), prefix)
    if len(networks) > 1:
        why = (
            f"The hosts of {name_text(router)} are in several networks, so none was moved to "
            f"{prefix}. Limit the account's rules to the hosts in this prefix."
        )
        raise DynDnsError("dnserr", why)
    operations = []
    conditions = []
    for owner, rrset in hosts.items():
        rdatas = {_move(rdata, networks[0], prefix) for rdata in rrset.rdatas}
        edit = Replace.of(rrset.spelled_owner or owner, AAAA, rrset.ttl_s, sorted(rdatas))
        operations.append(edit.in_zone(zone[0]))
        conditions.append(RRsetIs(zone[0], owner, AAAA, rrset))
    return Edits(tuple(operations), tuple(conditions))


def _find_hosts(
    snapshot: LmdbSnapshot, zone: tuple[WireName, ZoneHeader], router: WireName
) -> Iterator[tuple[WireName, RRset]]:
    """Yield the AAAA RRsets at and below *router*, except those of pools, ALIAS records and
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
            yield owner, node[AAAA]


def _networks(rrsets: Iterable[RRset], prefix: IPv6Network) -> list[IPv6Network]:
    """Return the networks, of the length and scope of *prefix*, in which *rrsets* have hosts."""
    rdatas = (rdata for rrset in rrsets for rdata in rrset.rdatas)
    networks = {IPv6Network((rdata, prefix.prefixlen), strict=False) for rdata in rdatas}
    return [each for each in networks if scope_of(each) == scope_of(prefix)]


def _move(rdata: bytes, old: IPv6Network, new: IPv6Network) -> bytes:
    address = IPv6Address(rdata)
    return new[int(address) & int(new.hostmask)].packed if address in old else rdata
