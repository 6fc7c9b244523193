"""Reads what a check needs of a zone from the store."""

from dataclasses import dataclass
from itertools import islice
from typing import Final

from dns_node.dns.zone.find import find_cut
from dns_node.dns.zone.owner import BlockList, OwnCatalog, owner_of
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.zone_checks.dmarc import is_meant_as_dmarc
from dns_node.features.zone_checks.spelling import is_misspelled
from dns_node.features.zone_checks.spf import is_meant_as_spf
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ALIAS, CNAME, DNAME, MX, NS, SOA, SRV, TXT
from dns_node.wire.soa import soa_timers

NAMES_MAX: Final = 200_000
RRSETS_MAX: Final = 10_000
"""A check reads this many names of a zone, and examines this many of their RRsets."""
REVISIONS_MAX: Final = 5000
"""Number of revisions that are searched for recent serials."""
LAG_S_MIN: Final = 300
LAG_S_MAX: Final = 86_400

_RANKS: Final = {each: rank for rank, each in enumerate((MX, TXT, ALIAS, SRV, DNAME, NS, CNAME))}
"""The types that are followed. Those that are usually few come first, in case a limit is
reached."""


@dataclass(frozen=True, slots=True)
class Contents:
    """The RRsets to check, with their owners. *is_whole* is false if the zone is too large."""

    rrsets: list[tuple[WireName, RRset]]
    is_whole: bool


def has_host_names(header: ZoneHeader) -> bool:
    """Return whether a zone can be checked, which block lists and the catalog zone can't."""
    return not isinstance(owner_of(header), BlockList | OwnCatalog)


def read_contents(zones: ZoneSnapshot, apex: WireName) -> Contents:
    """Return the RRsets of the zone at *apex* that are followed or misspelled, except those
    that a delegation or another zone hides. Slow for a large zone."""
    header = zones.zone(apex)
    rrsets: list[tuple[WireName, RRset]] = []
    is_whole = True
    for number, (owner, node) in enumerate(zones.walk(header.zone_id) if header else ()):
        if number >= NAMES_MAX or len(rrsets) >= RRSETS_MAX:
            is_whole = False
            break
        for rrset in node.values():
            has_work = is_followed(apex, owner, rrset) or is_misspelled(apex, owner, rrset)
            # The NS records of a delegation belong to the zone above it.
            place = parent(owner) if rrset.rrtype == NS and owner != apex else owner
            if has_work and header and is_served(zones, apex, header, place):
                rrsets.append((owner, rrset))
    rrsets.sort(key=lambda each: _RANKS.get(each[1].rrtype, -1))
    return Contents(rrsets, is_whole)


def is_followed(apex: WireName, owner: WireName, rrset: RRset) -> bool:
    """Return whether the names that *rrset* refers to are looked up. The zone's own name servers
    are left to the check of its delegation."""
    if rrset.rrtype == TXT:
        return any(is_meant_as_spf(each) or is_meant_as_dmarc(owner, each) for each in rrset.rdatas)
    return rrset.rrtype in _RANKS and (rrset.rrtype, owner) != (NS, apex)


def is_served(zones: ZoneSnapshot, apex: WireName, header: ZoneHeader, owner: WireName) -> bool:
    """Return whether neither a delegation nor another zone hides *owner*."""
    closest = zones.enclosing_zone(owner)
    is_in_zone = closest is not None and closest[0] == apex
    return is_in_zone and find_cut(zones, apex, header, owner) is None


def recent_serials(snapshot: LmdbReader, apex: WireName, now_ms: int) -> set[int]:
    """Return the serials that the zone has had within the refresh interval of its SOA record. A
    secondary server that has one of them is not late yet."""
    header = snapshot.zone(apex)
    if header is None:
        return set()
    soa = (snapshot.node(header.zone_id, apex) or {})[SOA]
    lag_s = min(max(soa_timers(soa.rdatas[0]).refresh_s, LAG_S_MIN), LAG_S_MAX)
    serials = {header.serial}
    for row in islice(snapshot.histories(), REVISIONS_MAX):
        if row.at_ms < now_ms - lag_s * 1000:
            break
        serials.update(each.serial_before for each in row.zones if each.apex == apex)
    return serials
