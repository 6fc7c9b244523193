"""Determines which prefix a router's new prefix replaces, because routers send only the new one."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network, IPv6Network
from itertools import islice
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.integrations.dyndns.parameters import INTERFACE, DynDnsError, scope_of
from dns_node.store.history import HistoryRow, RRsetDiff, parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, MX, NS, A

REVISIONS_MAX: Final = 10_000
READ_OCTETS_MAX: Final = 16 << 20
PARSED_OCTETS_MAX: Final = 1 << 19
"""Limits of the search in the history, which runs in the reactor."""
PROVIDER_BITS: Final = 19
"""The prefix length of the largest allocations to access providers."""
_GLOBAL: Final = IPv6Network("2000::/3")
_PRIVATE: Final = tuple(map(IPv4Network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")))


def renumbering_reason(router: WireName, prefix: IPv6Network) -> str:
    """Return the reason of the change that applies *prefix*.  The next change looks for this text
    in the history."""
    return f"{INTERFACE}: {plain(router)} has the prefix {prefix}"


@dataclass(frozen=True, slots=True)
class Site:
    """The name *router* with its *node*, its new *prefix*, and the *hosts* that it may move, which
    can include its own name."""

    apex: WireName
    router: WireName
    node: Node
    prefix: IPv6Network
    hosts: Mapping[WireName, Node]

    def network_of(self, rdata: bytes) -> IPv6Network:
        """Return the network of an address, with the length of the prefix."""
        return IPv6Network((rdata, self.prefix.prefixlen), strict=False)

    def host_part(self, rdata: bytes) -> int:
        """Return the bits of an address that follow the prefix."""
        return int.from_bytes(rdata, "big") & int(self.prefix.hostmask)

    def networks(self, *nodes: Node) -> set[IPv6Network]:
        """Return the networks, in the scope of the prefix, in which *nodes* have addresses."""
        found = {self.network_of(rdata) for node in nodes for rdata in _rdatas(node.get(AAAA))}
        return {each for each in found if scope_of(each) == scope_of(self.prefix)}


@dataclass(slots=True)
class _Evidence:
    """The facts about a site in the recent history."""

    reported: IPv6Network | None = None
    """The last prefix of the router that still has hosts."""
    left: set[IPv6Network] = field(default_factory=set)
    """The former networks of the names that are in the new prefix already."""
    dynamic: set[IPv6Network] = field(default_factory=set)
    """The networks that are known to be temporary, unlike that of a hosted server."""
    router_addresses: set[bytes] = field(default_factory=set)
    """The router's former IPv4 and IPv6 addresses."""
    is_router_new: bool = False
    """Whether the router's current IPv6 address is its first."""


def find_old_prefixes(snapshot: LmdbSnapshot, site: Site) -> set[IPv6Network]:
    """Return the networks whose hosts belong in the new prefix.  Raises DynDnsError if that is
    unclear."""
    occupied = site.networks(*site.hosts.values())
    if occupied <= {site.prefix}:
        return set()
    evidence = _collect_evidence(snapshot, site, occupied)
    if evidence.reported:
        return {evidence.reported}
    own = site.networks(site.node)
    below = site.networks(*(node for name, node in site.hosts.items() if name != site.router))
    hosted = _hosted_networks(site, evidence) - evidence.dynamic - {site.prefix}
    former = evidence.left - hosted - {site.prefix}
    if left := {each for each in former if scope_of(each) == scope_of(site.prefix)}:
        return left
    if site.prefix in own and not evidence.is_router_new:
        return set()  # The router is inside its prefix, and no host shares its former network.
    candidates = below - hosted
    if site.router in site.hosts:
        # The router's own address is often outside the prefix of its hosts.
        candidates = (own & below) or candidates or own
    if len(candidates) > 1:
        candidates = {each for each in candidates if _has_same_provider(each, site.prefix)}
    if len(candidates) != 1:
        why = (
            f"It is unclear which hosts are behind {plain(site.router)}, so none was moved. "
            f"Update one of them with hostname=HOST&myip={site.prefix}, and repeat the request."
        )
        raise DynDnsError("dnserr", why)
    return candidates


def _collect_evidence(snapshot: LmdbSnapshot, site: Site, occupied: set[IPv6Network]) -> _Evidence:
    reasons = {renumbering_reason(site.router, each): each for each in occupied}
    nodes = {**site.hosts, site.router: site.node}
    arrived = {name for name, node in nodes.items() if site.prefix in site.networks(node)}
    evidence = _Evidence()
    for row in _recent_changes(snapshot, site.router):
        is_dyndns = row.reason.partition(":")[0] == INTERFACE
        is_dynamic = is_dyndns or row.interface == "dns"
        for diff in (diff for zone in row.zones if zone.apex == site.apex for diff in zone.diff):
            if diff.owner == site.router and diff.rrtype in (A, AAAA):
                evidence.router_addresses |= _rdatas(diff.before)
            if diff.owner not in nodes or diff.rrtype != AAAA:
                continue
            # A reported prefix counts only while a host that it moved is still there.
            if row.reason in reasons and reasons[row.reason] in site.networks(nodes[diff.owner]):
                return _Evidence(reported=reasons[row.reason])
            if is_dyndns and diff.before:
                evidence.dynamic.update(map(site.network_of, _rdatas(diff.after)))
            if diff.owner in arrived:
                _note_move(evidence, site, diff, is_dynamic=is_dynamic)
    return evidence


def _note_move(evidence: _Evidence, site: Site, diff: RRsetDiff, *, is_dynamic: bool) -> None:
    """Add to *evidence* an earlier change of a name that is in the new prefix now."""
    before, after = _rdatas(diff.before), _rdatas(diff.after)
    is_router = diff.owner == site.router
    if is_router and is_dynamic and not before and after == _rdatas(site.node.get(AAAA)):
        evidence.is_router_new = True
    for rdata in before - after:
        network = site.network_of(rdata)
        is_renumbered = site.host_part(rdata) in map(site.host_part, after)
        if is_dynamic or is_renumbered:
            evidence.left.add(network)
        # The router's first update may have taken its name away from a hosted server.
        is_same_site = not is_router or (is_renumbered and _has_same_provider(network, site.prefix))
        if is_dynamic and is_same_site:
            evidence.dynamic.add(network)


def _recent_changes(snapshot: LmdbSnapshot, router: WireName) -> Iterator[HistoryRow]:
    """Yield the changes that may concern names at or below *router*, newest first."""
    read_octets = parsed_octets = 0
    for value in islice(snapshot.stored_histories(), REVISIONS_MAX):
        read_octets += len(value)
        if read_octets > READ_OCTETS_MAX:
            return
        if parsed_octets + len(value) <= PARSED_OCTETS_MAX and router in value:
            parsed_octets += len(value)
            yield parse_history(value)


def _hosted_networks(site: Site, evidence: _Evidence) -> set[IPv6Network]:
    """Return the networks that appear to be somewhere else.  This applies only to a router at the
    apex, because there a name below the router says nothing about the host's location."""
    if site.router != site.apex:
        return set()
    servers = _rdatas(site.node.get(NS)) | {rdata[2:] for rdata in _rdatas(site.node.get(MX))}
    router_ipv4 = _rdatas(site.node.get(A))
    occupied = site.networks(*site.hosts.values())
    hosted = {each for each in occupied if not _has_same_provider(each, site.prefix)}
    for name, node in site.hosts.items():
        ipv4 = _rdatas(node.get(A))
        if ipv4 & router_ipv4:
            continue
        has_own_ipv4 = any(map(_is_public, ipv4 - evidence.router_addresses))
        if name in servers or has_own_ipv4 or _rdatas(node[AAAA]) & evidence.router_addresses:
            hosted |= site.networks(node)
    return {each for each in hosted if each.subnet_of(_GLOBAL)}


def _has_same_provider(network: IPv6Network, other: IPv6Network) -> bool:
    return network.subnet_of(other.supernet(new_prefix=PROVIDER_BITS))


def _is_public(rdata: bytes) -> bool:
    return not any(IPv4Address(rdata) in each for each in _PRIVATE)


def _rdatas(rrset: RRset | None) -> set[bytes]:
    return set(rrset.rdatas if rrset else ())
