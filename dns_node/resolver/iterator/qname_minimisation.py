"""Query name minimisation: which name to ask a server about (RFC 9156).

A server sees only as much of the name as it needs for a referral: one label below its zone, then
more.  Long names do not cost one query per label: after MINIMISE_ONE_LABEL steps, several labels
are added at once, so that MINIMISE_COUNT_MAX steps reach the full name (section 2.3).
"""

from typing import Final

from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName

MINIMISE_COUNT_MAX: Final = 10
MINIMISE_ONE_LABEL: Final = 4


def next_name(qname: WireName, known: WireName, step: int) -> WireName:
    """Return the next minimised name to query on the way down from *known* to *qname*.

    *known* is the longest ancestor of *qname* (or *qname* itself) that is known to exist, initially
    the apex of the zone. *step* counts the minimised queries so far, across all zones.
    """
    names = ancestors(qname)
    missing = len(names) - len(ancestors(known))
    assert missing >= 0, "the name is below what is known of it"
    if missing <= 1 or step >= MINIMISE_COUNT_MAX:
        return qname
    labels = 1
    if step >= MINIMISE_ONE_LABEL:
        # Spread the missing labels over the remaining steps, more of them over the later ones.
        left = MINIMISE_COUNT_MAX - step
        labels = -(-missing // left)
    return names[missing - labels]
