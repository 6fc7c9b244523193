"""Additional section processing: glue for referrals, and addresses of hosts named in an answer."""

from collections.abc import Iterator
from typing import Final

from dns_node.dns.answer.closest_zone import Routes, closest_zone
from dns_node.dns.answer.internal_zones import InternalApexes, is_internal
from dns_node.dns.answer.sections import ADDITIONAL, Sections
from dns_node.dns.zone.find import Referral, find_cut
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import ROOT, end_of_name, is_subdomain
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, HTTPS, NS, SVCB, TYPES, A

TARGET_AT: Final = {
    code: known.layout.before for code, known in TYPES.items() if known.has_target and known.layout
}
"""Offset of the target host name in the rdata, for each type that has one."""

TARGETS_MAX: Final = 16
"""Maximum number of targets per answer whose addresses are looked up, in rdata order.  The required
glue of a referral is not counted."""


def put_glue(
    snapshot: ZoneSnapshot,
    zone_id: int,
    referral: Referral,
    sections: Sections,
    routes: Routes,
    internal: InternalApexes,
) -> None:
    """Add the addresses of the name servers of *referral* to the additional section.

    All in-domain glue is required, because the referral is useless without it (RFC 9471 section 3).
    Addresses of other name servers are optional: they are added if they are in our zones and fit in
    the reply. A server is skipped if a forwarded suffix in *routes* matches its name more closely
    than our zone does, or if that zone is internal.
    """
    others: list[WireName] = []
    for target in referral.node[NS].rdatas:
        if is_subdomain(target, referral.cut):
            _put_addresses(snapshot, zone_id, target, sections, True)
        else:
            others.append(target)
    for target in others[:TARGETS_MAX]:
        found = closest_zone(snapshot, target, routes)
        if found is not None and not is_internal(*found, internal):
            _put_addresses(snapshot, found[1].zone_id, target, sections, False)


def put_additional(
    snapshot: ZoneSnapshot,
    owner: WireName,
    rrset: RRset,
    sections: Sections,
    routes: Routes,
    internal: InternalApexes,
) -> None:
    """Add the records that a client is likely to need after *rrset* to the additional section.

    These are the addresses of its target hosts, and the records at the target of an SVCB alias (RFC
    9460 section 4.1).  Only authoritative data from our zones is used, without wildcards,
    internal zones, and names that *routes* forward elsewhere.  All added records are optional.
    """
    for number, (target, is_alias) in enumerate(_targets(owner, rrset)):
        found = closest_zone(snapshot, target, routes) if number < TARGETS_MAX else None
        if found is None or is_internal(*found, internal):
            continue
        apex, header = found
        if find_cut(snapshot, apex, header, target) is None:
            if is_alias:
                _put(snapshot, header.zone_id, target, rrset.rrtype, sections, False)
            _put_addresses(snapshot, header.zone_id, target, sections, False)


def _targets(owner: WireName, rrset: RRset) -> Iterator[tuple[WireName, bool]]:
    """Yield the name in each rdata, and whether it is the target of an SVCB alias."""
    start, is_service = TARGET_AT[rrset.rrtype], rrset.rrtype in (SVCB, HTTPS)
    for rdata in rrset.rdatas:
        # SVCB targets keep their case in canonical form (RFC 6840 does not list the type).
        target = rdata[start : end_of_name(rdata, start)].lower()
        is_alias = is_service and rdata[:2] == b"\0\0"
        if not is_service or target != ROOT:
            yield target, is_alias
        elif not is_alias:
            yield owner, False  # "." is the owner itself (RFC 9460 section 2.5.2)


def _put_addresses(
    snapshot: ZoneSnapshot, zone_id: int, target: WireName, sections: Sections, is_required: bool
) -> None:
    for rrtype in (A, AAAA):
        _put(snapshot, zone_id, target, rrtype, sections, is_required)


def _put(
    snapshot: ZoneSnapshot,
    zone_id: int,
    owner: WireName,
    rrtype: int,
    sections: Sections,
    is_required: bool,
) -> None:
    node = snapshot.node(zone_id, owner)
    rrset = node.get(rrtype) if node is not None else None
    if rrset is not None:
        sections.put(ADDITIONAL, owner, rrset, is_required=is_required)
