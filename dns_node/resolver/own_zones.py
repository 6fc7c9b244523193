"""Reads what our own zones have for one name."""

from collections.abc import Callable, Container

import msgspec

from dns_node.dns.answer.closest_zone import closest_zone, holding_name, is_public_copy, served_zone
from dns_node.dns.answer.internal_zones import InternalApexes
from dns_node.dns.answer.lookup import look_up_in
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient
from dns_node.dns.answer.sections import AUTHORITY, Sections
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.resolver.question import Question
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DS


class OwnData(msgspec.Struct, frozen=True):
    """The response of our zone at *apex*, in *sections*. If it is a referral, *cut* is the
    delegated name and *ds* its DS RRset. *is_copy*: the zone is a copy of a public one."""

    apex: WireName
    sections: Sections
    is_copy: bool = False
    cut: WireName | None = None
    ds: RRset | None = None


OwnZones = Callable[[Question], OwnData | None]
"""A function that returns what our zones have for a question, or None for other names."""


def no_zones(_question: Question) -> None:
    """Return nothing, for a resolver without zones of its own."""


def find_own_data(
    snapshot: ZoneSnapshot,
    question: Question,
    asker: PoolClient = ANYBODY,
    expired: Container[WireName] = (),
    internal: InternalApexes = (),
) -> OwnData | None:
    """Return what the closest zone of *snapshot* has for *question*, or None if there is no such
    zone or it is an *expired* copy. Pools select their members for *asker*, and *internal* zones
    refuse."""
    qname, qtype = question.qname, question.qtype
    zone = closest_zone(snapshot, holding_name(qname, qtype))
    if zone is None and (root := served_zone(snapshot, ROOT)):
        zone = ROOT, root  # A copy of the root zone, which `closest_zone` leaves out.
    if zone is None:
        return None
    apex, header = zone
    if is_copy := is_public_copy(snapshot, zone):
        if apex in expired:
            return None
        # The public zone does not know about our zone at that name.
        snapshot = OverlayReader(snapshot, "", {qname})
    sections = look_up_in(snapshot, zone, qname, qtype, asker, internal)
    if sections.is_authoritative:
        return OwnData(apex, sections, is_copy)
    cut = sections.entries[AUTHORITY][0].owner
    return OwnData(apex, sections, is_copy, cut, (snapshot.node(header.zone_id, cut) or {}).get(DS))
