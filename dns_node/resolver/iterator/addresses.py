"""Finds the addresses of name servers that came without glue (RFC 1034 section 5.3.3, RFC 9471).

Limits apply to the names looked up per zone and question, to the addresses per name, and to the
depth of delegations that need other delegations (NXNSAttack, delegations that point to themselves).
"""

import ipaddress
from typing import Final

from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import OwnedRRset, Question, Server
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_classifier import is_host_address
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

ABSENT_S: Final = 60.0
"""Time for which a name server that has no address records is not looked up again."""
UNKNOWN_S: Final = 5.0
"""Delay before a failed lookup of a name server's address is retried."""


def look_up_pending_servers(
    state: ResolutionState, delegation: Delegation, depth: int
) -> Subtask[bool]:
    """Look up the name servers of *delegation* that have no address yet, until a new address is
    found. Return whether one was found. Raises BudgetExceeded."""
    limits = state.resolver.settings.limits
    if depth >= limits.depth_max:
        state.step("too many delegations depend on other delegations")
        return False
    while pending := delegation.pending:
        looked_up = state.address_lookups.get(delegation.apex, 0)
        if looked_up >= limits.address_lookups_per_cut_max:
            state.step("the limit of name server lookups is reached")
            return False
        state.address_lookups[delegation.apex] = looked_up + 1
        at = state.resolver.rng(16) % len(pending)
        if state.handover is not None:  # Continue with the name that the native core has begun.
            begun = (each.qname for each in state.handover.lookups if each.qname in pending)
            at = pending.index(next(begun, pending[at]))
        delegation.pending = pending[:at] + pending[at + 1 :]
        known = len(delegation.servers)
        yield from _look_up_addresses(state, delegation, pending[at], depth)
        if len(delegation.servers) > known:
            return True
    return False


def _look_up_addresses(
    state: ResolutionState, delegation: Delegation, name: WireName, depth: int
) -> Subtask[None]:
    settings, now_s = state.resolver.settings, state.now_s
    enclosing = state.delegations.deepest(name, now_s)
    found: list[NameServer] = []
    if enclosing is not None and name not in state.doubted:
        found += enclosing.glue.get(name, ())
    is_certain = True
    for qtype, is_enabled in ((A, settings.does_ipv4), (AAAA, settings.does_ipv6)):
        question = Question(name, qtype)
        if not is_enabled or found:
            continue
        if question in state.in_progress:
            # Only the name server itself could supply its address.
            state.step(f"a delegation loop at {name_text(name)}")
            continue
        state.budget.charge_address_lookup()
        state.in_progress.append(question)
        try:
            owned_rrsets = yield from state.find_rrset(state, question, depth + 1)
        finally:
            state.in_progress.pop()
        if owned_rrsets is None:
            is_certain = False
        else:
            found += servers_of(state, owned_rrsets)
    if found:
        state.delegations.add_servers(delegation, found)
    else:
        until_s = state.now_s + (ABSENT_S if is_certain else UNKNOWN_S)
        delegation.absent = {**delegation.absent, name: until_s}


def servers_of(
    state: ResolutionState, owned_rrsets: tuple[OwnedRRset, ...], *, is_ours: bool = False
) -> list[NameServer]:
    """Return the servers at the addresses in *owned_rrsets*, for the address families in use.

    Addresses of this host are left out unless the setting `local_name_servers` allows them. If the
    records come from our own zones (*is_ours*), loopback and link-local addresses are accepted too,
    except those at which this node itself listens.
    """
    resolver = state.resolver
    settings = resolver.settings
    found: list[NameServer] = []
    for owned in owned_rrsets:
        rrset = owned.rrset
        if rrset.rrtype == A and settings.does_ipv4 or rrset.rrtype == AAAA and settings.does_ipv6:
            for rdata in rrset.rdatas[: settings.limits.addresses_per_name_server_max]:
                if not is_host_address(rdata):
                    continue
                server = Server(address_text(rdata), settings.server_port)
                is_local = is_of_this_host(rdata) and not is_ours or resolver.is_own(server)
                if is_local and not resolver.local_name_servers.lists(server.address):
                    state.step(f"{server.address} is this host: not asked (local_name_servers)")
                    continue
                found.append(resolver.name_servers.of(server))
    return found


def discard_external_glue(state: ResolutionState, delegation: Delegation) -> None:
    """Discard the out-of-zone glue of *delegation* and queue those name server names for lookup.

    Called when no server answers at the glue addresses: the zones that are authoritative for the
    names may have newer addresses.
    """
    glue = delegation.glue
    doubtful = tuple(name for name in glue if not is_subdomain(name, delegation.apex))
    delegation.glue = {name: servers for name, servers in glue.items() if name not in doubtful}
    delegation.pending += doubtful
    state.doubted.update(doubtful)


def retry_absent(delegation: Delegation, now_s: float) -> None:
    """Queue the name servers that have no known address for another lookup, if their retry time has
    passed."""
    absent = delegation.absent.items()
    delegation.pending += tuple(name for name, until_s in absent if until_s <= now_s)
    delegation.absent = {name: until_s for name, until_s in absent if until_s > now_s}


def is_of_this_host(address: bytes) -> bool:
    """Return whether *address*, of 4 or 16 octets, always leads to this host or its link: loopback
    and link-local addresses, and ::/64 with everything embedded in it (such as IPv4-mapped
    addresses)."""
    if len(address) == 4:
        return address[0] == 127 or address[:2] == b"\xa9\xfe"
    return not any(address[:8]) or address[0] == 0xFE and address[1] & 0xC0 == 0x80


def address_text(octets: bytes) -> str:
    """Return the text of an address of 4 or 16 octets."""
    if len(octets) == 4:
        return f"{octets[0]}.{octets[1]}.{octets[2]}.{octets[3]}"
    return str(ipaddress.IPv6Address(octets))
