"""The stored addresses of an ALIAS record.

All A and AAAA records beside an ALIAS record belong to it. Their mark names the target from which
they came. Addresses that were stored before schema 9 get their mark at the next refresh.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from dns_node.cluster.operations.derived_marks import find_source, source_in
from dns_node.cluster.operations.note_keys import PREFIX, parse_key, zone_key
from dns_node.cluster.operations.records import Replace
from dns_node.dns.zone.owner import is_secondary
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, A

ADDRESS_TYPES: Final = (A, AAAA)
REFRESH_INTERFACE: Final = "alias"
"""The interface under which the history shows the changes of the refresh task."""


class ZoneName(NamedTuple):
    """The name *owner* in the zone at *apex*."""

    apex: WireName
    owner: WireName

    def read(self, snapshot: StoreSnapshot) -> Node:
        """Return the RRsets at this name; none in a secondary zone, which its primary maintains."""
        header = snapshot.zone(self.apex)
        if header is None or is_secondary(header):
            return {}
        return snapshot.node(header.zone_id, self.owner) or {}

    def source(self, snapshot: StoreSnapshot) -> WireName | None:
        """Return the target from which the addresses came, or None if they have no mark."""
        marks = (find_source(snapshot, *self, rrtype) for rrtype in ADDRESS_TYPES)
        return next(filter(None, marks), None)

    def replacements(self, node: Node, wanted: Node) -> Iterator[Replace]:
        """Yield the operations that turn the addresses in *node* into those in *wanted*."""
        for rrtype in ADDRESS_TYPES:
            if (new := _contents(wanted.get(rrtype))) != _contents(node.get(rrtype)):
                yield Replace(self.owner, rrtype, *new, apex=self.apex)


def _contents(rrset: RRset | None) -> tuple[int | None, tuple[bytes, ...]]:
    return (None, ()) if rrset is None else (rrset.ttl_s, tuple(sorted(rrset.rdatas)))


def target_of(node: Node) -> WireName | None:
    """Return the target of the ALIAS record in *node*, or None if there is none."""
    return node[ALIAS].rdatas[0].lower() if ALIAS in node else None


def addresses_in(node: Node) -> dict[int, RRset]:
    """Return the A and AAAA RRsets of *node*."""
    return {rrtype: node[rrtype] for rrtype in ADDRESS_TYPES if rrtype in node}


def find_marked(snapshot: StoreSnapshot, apex: WireName | None = None) -> dict[ZoneName, WireName]:
    """Return the sources of the marked addresses in the zone at *apex*, or in all zones."""
    prefix, found = PREFIX if apex is None else f"{zone_key(apex)} ", {}
    for key, value in snapshot.values(prefix) if len(prefix) <= KEY_OCTETS_MAX else ():
        if key.endswith((" A", " AAAA")) and (source := source_in(key, value)):
            zone, owner, _ = parse_key(key) or (None, None, None)
            if zone and owner:
                found[ZoneName(zone, owner)] = source
    return found
