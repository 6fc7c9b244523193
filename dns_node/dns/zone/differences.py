"""The differences between a view and the base zone, at one name.

A view can have its own RRsets, each replacing the base zone's RRset of that type, and can hide
types or whole names.  Merging the two gives valid, servable data however the base zone changes.
"""

from collections.abc import Iterable
from functools import reduce
from typing import Final

from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.wire.rrset import Node, RRset
from dns_node.wire.rrtypes import ANY, CNAME, DS, NS, SOA, ZONEMD

HIDDEN: Final = 0
"""The pseudo-type of the RRset that lists the base zone's types which a view hides at a name.

Each rdata is one type code (u16); ANY hides all types. No real record has type 0 (RFC 6895 section
3.1).
"""


def hidden_types(own: Node) -> set[int]:
    """Return the base zone types that the view's node *own* hides; ANY means all types."""
    rrset = own.get(HIDDEN)
    return set() if rrset is None else {int.from_bytes(rdata) for rdata in rrset.rdatas}


def with_hidden(own: Node, types: Iterable[int]) -> dict[int, RRset]:
    """Return the view's node *own* with its set of hidden types replaced by *types*."""
    node, wanted = own_records(own), set(types)
    if wanted:
        listed = (ANY,) if ANY in wanted else sorted(wanted)
        node[HIDDEN] = RRset(HIDDEN, 0, tuple(rrtype.to_bytes(2) for rrtype in listed))
    return node


def own_records(own: Node) -> dict[int, RRset]:
    """Return the RRsets in the view's node *own*, without the list of hidden types."""
    return {rrtype: rrset for rrtype, rrset in own.items() if rrtype != HIDDEN}


def merge(base: Node, own: Node) -> dict[int, RRset]:
    """Return the RRsets that a view serves at a name, from the *base* node and the view's node
    *own*.

    If a CNAME conflicts with other data (RFC 1034 section 3.6.2), the view's records win.  The apex
    always keeps SOA and NS, and loses the base zone's ZONEMD.
    """
    hidden, records = hidden_types(own), own_records(own)
    needed = (SOA, NS) if SOA in base else ()

    def is_kept(rrtype: int) -> bool:
        if rrtype in needed:
            return True
        if ANY in hidden or rrtype in hidden or (needed and rrtype == ZONEMD):
            return False
        if rrtype == CNAME:
            return ALLOWED_WITH_CNAME.issuperset(records)
        return CNAME not in records or rrtype in ALLOWED_WITH_CNAME

    node = {rrtype: rrset for rrtype, rrset in base.items() if is_kept(rrtype)} | records
    if NS in base and NS not in node:
        node.pop(DS, None)  # DS is only meaningful at a delegation.
    return node


def merge_all(base: Node, layers: Iterable[Node]) -> dict[int, RRset]:
    """Like `merge`, for the nodes of views that lie within each other, outermost first."""
    return reduce(merge, layers, merge(base, {}))


def differ(base: Node, wanted: Node, own: Node) -> dict[int, RRset]:
    """Compute the overrides with which a view serves the RRsets *wanted* instead of *base*.

    This is the inverse of `merge`. Types in *own*, the view's current overrides, stay overridden
    even if they now equal the base zone's.
    """
    is_all_hidden = ANY in hidden_types(own) or (bool(base) and not wanted)
    records = {
        rrtype: rrset
        for rrtype, rrset in wanted.items()
        if rrtype != SOA and (rrtype in own or base.get(rrtype) != rrset)
    }
    shown = merge(base, with_hidden(records, [ANY] if is_all_hidden else []))
    records |= {rrtype: wanted[rrtype] for rrtype in wanted if rrtype not in shown}
    hidden = (hidden_types(own) | set(shown)) - set(wanted)
    return with_hidden(records, [ANY] if is_all_hidden else hidden)
