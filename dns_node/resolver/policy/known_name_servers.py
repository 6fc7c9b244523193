"""Finds the known name servers of a name, for policy rules about name servers."""

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.policy.decision import ZoneServers
from dns_node.resolver.question import OwnedRRset
from dns_node.wire.names import ancestors
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS


def find_name_servers(resolver: Resolver, name: WireName, now_s: float) -> tuple[ZoneServers, ...]:
    """Return the zones at and above *name* with their known servers, closest first: those named by
    the parent zone and those named by the zone itself."""
    found = []
    for zone in ancestors(name):
        delegation = resolver.delegations.find(zone, now_s)
        if delegation is not None and delegation.is_forwarder:
            delegation = None
        own = resolver.cache.find(zone, NS, now_s, credibility_min=min(Credibility))
        names: set[WireName] = set()
        pending: tuple[WireName, ...] = ()
        addresses: frozenset[bytes] = frozenset()
        if delegation is not None:
            names.update(delegation.names)
            pending = resolver.unresolved_names(delegation, now_s)
            addresses = frozenset(
                address_octets(known.server.address)
                for known in resolver.servers_of(delegation, now_s)
                if not known.server.is_named
            )
        if own is not None and isinstance(own.kept, OwnedRRset):
            more = set(own.kept.rrset.rdatas) - names
            names |= more
            pending += tuple(sorted(more))
        if names or addresses:
            found.append(ZoneServers(zone, frozenset(names), addresses, pending))
    return tuple(found)
