"""Removes AAAA records from answers, for clients whose IPv6 does not work, or not for all sites."""

from typing import Final

from msgspec.structs import replace

from dns_node.resolver.policy.rpz import negative_soa
from dns_node.resolver.question import Outcome, Security
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME

TTL_MAX_S: Final = 300
"""The longest time for which a filtered answer may be cached."""


def filter_aaaa(outcome: Outcome, domains: frozenset[WireName]) -> Outcome:
    """Return *outcome* without its AAAA records if any name in its alias chain is in one of the
    *domains*. It gets no Extended DNS Error, so that it does not count as blocked."""
    removed = next((owned for owned in outcome.answer if owned.rrset.rrtype == AAAA), None)
    if removed is None or all(domains.isdisjoint(ancestors(each.owner)) for each in outcome.answer):
        return outcome
    ttl_s = min(outcome.ttl_s, removed.rrset.ttl_s, TTL_MAX_S)
    kept = tuple(owned for owned in outcome.answer if owned.rrset.rrtype != AAAA)
    has_other_types = any(owned.rrset.rrtype not in (CNAME, DNAME) for owned in kept)  # For ANY.
    return replace(
        outcome,
        answer=kept,
        authority=() if has_other_types else (negative_soa(removed.owner, ttl_s),),
        security=min(outcome.security, Security.INSECURE),
        ttl_s=ttl_s,
    )
