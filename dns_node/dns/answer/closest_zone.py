"""Chooses the closest match for a name among our zones, routes and delegations.

A route (`recursion.routes`) forwards the names below a suffix to other servers.  Routes apply only
to clients that are allowed recursion; for all other clients *routes* is empty.
"""

from collections.abc import Container
from typing import Final

from dns_node.dns.zone.find import find_cut
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.wire.names import ROOT, ancestors, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DS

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
    skipped."""
    zone = snapshot.enclosing_zone(name)
    while zone is not None and zone[1].is_suspended:
        zone = None if zone[0] == ROOT else snapshot.enclosing_zone(parent(zone[0]))
    if routes and zone is not None and closer_route(snapshot, zone, name, routes) is not None:
        return None
    return zone


def closest_zone_for(
    snapshot: ZoneSnapshot, name: WireName, qtype: int, routes: Routes, *, leads_onward: bool
) -> tuple[WireName, ZoneHeader] | None:
    """Like `closest_zone`, but a DS question belongs to the parent zone (RFC 4035 section 3.1.4.1).

    If we don't serve the parent, the child zone answers, unless *leads_onward* is true (the
    question can be resolved recursively); then the result is None.
    """
    if qtype != DS or len(name) == 1:
        return closest_zone(snapshot, name, routes)
    zone = closest_zone(snapshot, parent(name), routes)
    if zone is not None or leads_onward:
        return zone
    return closest_zone(snapshot, name)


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
