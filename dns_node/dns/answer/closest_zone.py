"""Chooses the closest match for a name among our zones, routes and delegations.

A route (`recursion.routes`) forwards the names below a suffix to other servers.  Routes apply only
to clients that are allowed recursion; for all other clients *routes* is empty.
"""

from collections.abc import Container
from typing import Final

from dns_node.dns.zone.find import find_cut
from dns_node.dns.zone.owner import is_root_copy, is_secondary
from dns_node.dns.zone.snapshot import SUSPENDED, ZoneHeader, ZoneSnapshot
from dns_node.wire.names import ROOT, ancestors, parent
from dns_node.wire.private_domains import UNDELEGATED_DOMAINS
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, DS

Routes = Container[WireName]
"""The domain suffixes whose names are forwarded to other servers."""
NO_ROUTES: Final[Routes] = frozenset()


def served_zone(snapshot: ZoneSnapshot, apex: WireName) -> ZoneHeader | None:
    """Return the header of the zone at *apex*; None if it does not exist or is suspended."""
    header = snapshot.zone(apex)
    return None if header is None or header.is_suspended else header


def closest_zone(
    snapshot: ZoneSnapshot, name: WireName, routes: Routes = NO_ROUTES
) -> tuple[WireName, ZoneHeader] | None:
    """Return the apex and header of our zone that answers for *name*. Return None if no zone
    encloses *name*, or if a forwarded suffix in *routes* is a closer match. Suspended zones are
    skipped, and so is a copy of the root zone, which only the resolver reads (RFC 8806)."""
    zone = snapshot.enclosing_zone(name)
    while zone is not None and zone[1].flags & SUSPENDED:
        zone = None if zone[0] == ROOT else snapshot.enclosing_zone(parent(zone[0]))
    if zone is None or (zone[0] == ROOT and is_root_copy(*zone)):
        return None
    if routes and closer_route(snapshot, zone, name, routes) is not None:
        return None
    return zone


def closest_zone_for(
    snapshot: ZoneSnapshot, name: WireName, qtype: int, routes: Routes, *, leads_onward: bool
) -> tuple[WireName, ZoneHeader] | None:
    """Like `closest_zone`, but a DS question belongs to the parent zone (RFC 4035 section 3.1.4.1).

    If we don't serve the parent, the child zone answers, unless *leads_onward* is true (the
    question can be resolved recursively); then the result is None.  It is then None for a public
    copy too, which the resolver has to validate.
    """
    holder = holding_name(name, qtype) if qtype == DS else name
    zone = closest_zone(snapshot, holder, routes)
    if leads_onward:
        return None if zone is None or is_public_copy(snapshot, zone) else zone
    return closest_zone(snapshot, name) if zone is None and holder != name else zone


def holding_name(name: WireName, qtype: int) -> WireName:
    """Return the name whose zone has the records of *qtype* at *name*: for a DS, its parent."""
    return parent(name) if qtype == DS and name != ROOT else name


def may_be_public_copy(apex: WireName) -> bool:
    """Return whether *apex* is the root or a public top-level domain."""
    return len(apex) <= apex[0] + 2 and apex[1:-1].decode("latin-1") not in UNDELEGATED_DOMAINS


def is_public_copy(snapshot: ZoneSnapshot, zone: tuple[WireName, ZoneHeader]) -> bool:
    """Return whether *zone* is a secondary copy of the root or of a signed top-level domain."""
    apex, header = zone
    if not may_be_public_copy(apex) or not is_secondary(header):
        return False
    return apex == ROOT or DNSKEY in (snapshot.node(header.zone_id, apex) or ())


def closer_route(
    snapshot: ZoneSnapshot, zone: tuple[WireName, ZoneHeader], name: WireName, routes: Routes
) -> WireName | None:
    """Return the suffix in *routes* that matches *name* more closely than its enclosing *zone* and
    at least as closely as any delegation in that zone.  Return None if there is no such route."""
    apex, header = zone
    for suffix in ancestors(name):
        if len(suffix) <= len(apex):
            break
        if suffix in routes:
            cut = find_cut(snapshot, apex, header, name)
            return suffix if cut is None or len(cut) <= len(suffix) else None
    return None
