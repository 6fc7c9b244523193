"""Compact denial of existence (RFC 9824).

A zone that uses it answers for a missing name with NOERROR, and with an NSEC or NSEC3 record of
that name which has the type NXNAME. The resolver caches this as NODATA. Clients that set DO get it
unchanged, because an NXDOMAIN with that record would fail their validation. For other clients,
policy restores NXDOMAIN (section 5). The optional CO flag is neither sent nor echoed.
"""

from dns_node.resolver.question import Outcome, Security
from dns_node.resolver.validator.proofs import collect
from dns_node.wire.codes import NOERROR
from dns_node.wire.rrtypes import NSEC, NSEC3, SOA


def is_compact_nxdomain(outcome: Outcome) -> bool:
    """Return whether *outcome* is NODATA with a validated proof that the name does not exist."""
    denials = [each for each in outcome.authority if each.rrset.rrtype in (NSEC, NSEC3)]
    if outcome.rcode != NOERROR or not denials:
        return False
    zone = next((each.owner for each in outcome.authority if each.rrset.rrtype == SOA), None)
    if zone is None or any(each.security is not Security.SECURE for each in denials):
        return False
    return collect(zone, denials).are_compact_nxdomain
