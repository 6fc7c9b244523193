"""Selects the addresses of name servers that may be asked."""

from collections.abc import Iterable

from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import OwnedRRset
from dns_node.resolver.upstreams.response_classifier import is_host_address
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A


def usable_addresses(
    state: ResolutionState, owned_rrsets: Iterable[OwnedRRset], *, is_ours: bool = False
) -> tuple[bytes, ...]:
    """Return the addresses in *owned_rrsets*, for the address families in use.

    Addresses of this host are left out unless the setting `local_name_servers` allows them. If the
    records come from our own zones (*is_ours*), loopback and link-local addresses are accepted too,
    except those at which this node itself listens.
    """
    resolver = state.resolver
    settings = resolver.settings
    found: list[bytes] = []
    for owned in owned_rrsets:
        rrset = owned.rrset
        if rrset.rrtype == A and settings.does_ipv4 or rrset.rrtype == AAAA and settings.does_ipv6:
            for rdata in rrset.rdatas[: settings.limits.addresses_per_name_server_max]:
                if not is_host_address(rdata):
                    continue
                server = resolver.server_at(rdata)
                is_local = is_of_this_host(rdata) and not is_ours or resolver.is_own(server)
                if is_local and not resolver.local_name_servers.lists(server.address):
                    state.step(
                        "{host:found} is this host: not asked (local_name_servers)", server.address
                    )
                    continue
                found.append(rdata)
    return tuple(found)


def usable_glue(
    state: ResolutionState, owned_rrsets: Iterable[OwnedRRset], *, is_ours: bool = False
) -> dict[WireName, tuple[bytes, ...]]:
    """Return the `usable_addresses` of each owner name that has some."""
    glue: dict[WireName, tuple[bytes, ...]] = {}
    for owned in owned_rrsets:
        if found := usable_addresses(state, (owned,), is_ours=is_ours):
            glue[owned.owner] = glue.get(owned.owner, ()) + found
    return glue


def is_of_this_host(address: bytes) -> bool:
    """Return whether *address*, of 4 or 16 octets, always leads to this host or its link: loopback
    and link-local addresses, and ::/64 with everything embedded in it (such as IPv4-mapped
    addresses)."""
    if len(address) == 4:
        return address[0] == 127 or address[:2] == b"\xa9\xfe"
    return not any(address[:8]) or address[0] == 0xFE and address[1] & 0xC0 == 0x80
