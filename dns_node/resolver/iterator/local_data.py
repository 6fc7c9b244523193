"""Looks names up in our own zones, which take precedence, and follows their delegations."""

from dns_node.resolver.iterator.addresses import usable_glue
from dns_node.resolver.iterator.lookup_result import LookupResult, from_sections
from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS


def look_up(state: ResolutionState, question: Question) -> LookupResult | Delegation | None:
    """Return the result from our own zones, the delegation that *question* lies below (RFC 1034
    section 4.3.2), or None when the name is outside our zones."""
    assert state.local is not None, "there are zones"
    sections = state.local(question)
    result = None if sections is None else from_sections(sections, question)
    if sections is None or result is None:
        return None
    name_servers = next((owned for owned in result.authority if owned.rrset.rrtype == NS), None)
    if name_servers is None or result.target is None:
        state.step("{name:found} {type:word} is answered from our own zones", question)
        return result
    if result.answer:
        # Only the aliases: the delegation is found when their target is looked up.
        return LookupResult(
            result.rcode, result.answer, (), result.target, result.ttl_s, is_local=True
        )
    glue = tuple(OwnedRRset(entry.owner, entry.rrset) for entry in sections.entries[2])
    return _delegation(state, name_servers, glue)


def is_elsewhere(state: ResolutionState, zone: WireName, qtype: int, name: WireName) -> bool:
    """Return whether *name*, although below *zone*, is not the responsibility of that zone's
    servers, because it is in a forwarded zone, a stub zone or one of our own zones."""
    question = Question(name, qtype)
    if len(state.delegations.route(question)) > len(zone):
        return True
    sections = None if state.local is None else state.local(question)
    result = None if sections is None else from_sections(sections, question)
    if result is None:
        return False
    below = next((owned.owner for owned in result.authority if owned.rrset.rrtype == NS), None)
    return bool(result.answer) or below is None or not is_subdomain(zone, below)


def _delegation(
    state: ResolutionState, name_servers: OwnedRRset, glue: tuple[OwnedRRset, ...]
) -> Delegation:
    """Build a `Delegation` for a zone cut in one of our own zones. It is not cached, so that
    changes to the zone take effect immediately. Its TTL caps the lifetime of the delegations below
    it."""
    names = name_servers.rrset.rdatas[: state.resolver.settings.limits.name_servers_max]
    owned_rrsets = tuple(owned for owned in glue if owned.owner in names)
    addresses = usable_glue(state, owned_rrsets, is_ours=True)
    state.step("our own zone delegates {name:found}", name_servers.owner)
    expires_s = state.now_s + name_servers.rrset.ttl_s
    return state.delegations.create(name_servers.owner, names, (), expires_s, glue=addresses)
