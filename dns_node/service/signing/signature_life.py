"""Computes the validity period of a zone's signatures.

A secondary server that loses its primary keeps answering for the SOA EXPIRE time. Signatures have
to outlast that (RFC 6781 section 4.4.1), so they are renewed while more than EXPIRE remains. The
SOA record itself is never adjusted.
"""

from typing import Final

from dns_node.dns.dnssec.validity import Lifetime
from dns_node.wire.rrset import RRset
from dns_node.wire.soa import soa_timers

DAY_S: Final = 86_400
USED_S: Final = 7 * DAY_S
"""Age at which a signature is renewed."""
LEFT_S_MIN: Final = 7 * DAY_S
"""Minimum remaining validity at renewal: time to notice and repair a cluster that stopped
signing."""
SPARE_S: Final = 2 * DAY_S
"""Extra validity beyond EXPIRE, because renewals may be late and resolvers cache the last
answers."""
EXPIRE_S_MAX: Final = 90 * DAY_S
"""Largest EXPIRE that signatures are extended to cover. Longer validity would allow old records to
be replayed for too long."""


def lifetime_for(soa: RRset) -> Lifetime:
    """Return the lifetime of the signatures in the zone with *soa*."""
    expire_s = min(soa_timers(soa.rdatas[0]).expire_s, EXPIRE_S_MAX)
    renew_s = max(LEFT_S_MIN, expire_s + SPARE_S)
    return Lifetime(renew_s + USED_S, renew_s)


def find_expiry_warning(soa: RRset) -> str:
    """Return a warning if secondaries could serve the zone after its signatures expire, else ''."""
    if soa_timers(soa.rdatas[0]).expire_s <= EXPIRE_S_MAX:
        return ""
    return (
        f"Lower EXPIRE in the SOA record to {EXPIRE_S_MAX} ({EXPIRE_S_MAX // DAY_S} days) or less: "
        "a secondary server that loses its primary would serve expired signatures"
    )
