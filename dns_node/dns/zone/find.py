"""Find the data for a question within one zone: step 3 of RFC 1034 section 4.3.2.

`find` returns a different result type for each case and never raises, whatever the zone contains.
It reads the snapshot a bounded number of times: once per label on the way down (only in zones with
cuts or DNAMEs), and at most six more times.
"""

from collections.abc import Iterator
from typing import Final

import msgspec

from dns_node.dns.zone.snapshot import NodeReader, ZoneHeader
from dns_node.wire.names import NAME_OCTETS_MAX, is_subdomain, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ANY, CNAME, DNAME, DS, NS, NSEC, NSEC3, RRSIG

_BESIDE_CNAME: Final = frozenset({CNAME, 25, NSEC})
"""The types that may coexist with a CNAME (RFC 4034 section 2.5; KEY: RFC 3007 section 3)."""


class Match(msgspec.Struct, frozen=True, gc=False):
    """The requested RRset; *wildcard* is the source of synthesis or None."""

    rrset: RRset
    wildcard: WireName | None


class Alias(msgspec.Struct, frozen=True, gc=False):
    """A CNAME where another type was requested; *target* is the next name to look up."""

    rrset: RRset
    target: WireName
    wildcard: WireName | None


class Referral(msgspec.Struct, frozen=True):
    """The name is at or below the zone cut *cut*; *node* contains the records there (NS, perhaps
    DS)."""

    cut: WireName
    node: Node


class DNameFound(msgspec.Struct, frozen=True, gc=False):
    """An ancestor *owner* of the name has a DNAME (RFC 6672 section 2.2)."""

    owner: WireName
    rrset: RRset
    target: WireName


class NoData(msgspec.Struct, frozen=True):
    """The name exists, itself or by *wildcard*, but has no records of the requested type.  *node*
    is None at an empty non-terminal."""

    node: Node | None
    wildcard: WireName | None


class NxDomain(msgspec.Struct, frozen=True, gc=False):
    """Neither the name nor anything below it exists (RFC 8020), and no wildcard covers it."""

    closest_encloser: WireName


FindResult = Match | Alias | Referral | DNameFound | NoData | NxDomain


def find(
    snapshot: NodeReader, apex: WireName, header: ZoneHeader, qname: WireName, qtype: int
) -> FindResult:
    """Look up *qname* and *qtype* in the zone at *apex*; *qname* must be at or below *apex*.

    A DS question at a zone cut is answered from the parent side (RFC 4035 section 3.1.4.1).  A
    CNAME that coexists with other data, which only the legacy format allows, is returned only for
    CNAME questions: as an alias, it would hide the zone's own SOA and NS in caches.  NSEC3 records
    alone don't make their owner names exist (RFC 5155 section 7.2.8).
    """
    zone_id = header.zone_id
    if (header.cuts or header.dnames) and len(qname) > len(apex):
        interruption = _find_cut_or_dname(snapshot, apex, zone_id, qname, qtype)
        if interruption is not None:
            return interruption
    node = snapshot.node(zone_id, qname)
    if node is not None and (NSEC3 not in node or (node := _without_nsec3(node))):
        return _match_type(node, qtype, None)
    following = snapshot.successor(zone_id, qname)
    if following is not None and is_subdomain(following, qname):
        return NoData(None, None)  # an empty non-terminal
    closest_encloser = _closest_encloser(snapshot, apex, zone_id, qname, following)
    wildcard = b"\x01*" + closest_encloser
    if len(wildcard) > NAME_OCTETS_MAX:
        return NxDomain(closest_encloser)
    if header.wildcards:
        node = snapshot.node(zone_id, wildcard)
        if node is not None:
            return _match_type(node, qtype, wildcard)
    # `*` itself can be an empty non-terminal: it is then the source of an empty synthesis (RFC 4592
    # section 2.2.1 counts these names, section 4.2 says that they exist).
    following = snapshot.successor(zone_id, wildcard)
    if following is not None and is_subdomain(following, wildcard):
        return NoData(None, wildcard)
    return NxDomain(closest_encloser)


def find_cut(
    snapshot: NodeReader, apex: WireName, header: ZoneHeader, owner: WireName
) -> WireName | None:
    """Return the topmost zone cut at or above *owner* in the zone, or None when there is none."""
    if not header.cuts:
        return None
    for name in names_below(apex, owner):
        node = snapshot.node(header.zone_id, name)
        if node is not None and NS in node:
            return name
    return None


def names_below(apex: WireName, owner: WireName) -> Iterator[WireName]:
    """Yield the names from just below *apex* down to *owner* (which is at or below it)."""
    offsets = []
    offset, end = 0, len(owner) - len(apex)
    while offset < end:
        offsets.append(offset)
        offset += owner[offset] + 1
    for offset in reversed(offsets):
        yield owner[offset:]


def _find_cut_or_dname(
    snapshot: NodeReader, apex: WireName, zone_id: int, qname: WireName, qtype: int
) -> Referral | DNameFound | None:
    apex_node = snapshot.node(zone_id, apex)
    if apex_node is not None and DNAME in apex_node:
        return _dname(apex, apex_node[DNAME])
    for name in names_below(apex, qname):
        node = snapshot.node(zone_id, name)
        if node is None:
            continue
        if NS in node:
            if len(name) == len(qname) and qtype == DS:
                return None
            return Referral(name, node)
        if DNAME in node and len(name) < len(qname):
            return _dname(name, node[DNAME])
    return None


def _dname(owner: WireName, rrset: RRset) -> DNameFound:
    return DNameFound(owner, rrset, rrset.rdatas[0])


def _without_nsec3(node: Node | None) -> Node | None:
    if node is None or NSEC3 not in node:
        return node
    return {rrtype: rrset for rrtype, rrset in node.items() if rrtype != NSEC3} or None


def _match_type(node: Node, qtype: int, wildcard: WireName | None) -> Match | Alias | NoData:
    rrset = node.get(qtype)
    if rrset is not None:
        return Match(rrset, wildcard)
    if qtype == ANY:
        # One RRset is enough (RFC 8482 section 4.1). Choose the lowest type number, NSEC only if it
        # is alone, so that every node of the cluster gives the same answer.
        return Match(node[min(node, key=lambda rrtype: (rrtype == NSEC, rrtype))], wildcard)
    if qtype == RRSIG:
        signed = [rrtype for rrtype in node if node[rrtype].signatures]
        if signed:
            rrset = node[min(signed)]
            return Match(RRset(RRSIG, rrset.ttl_s, rrset.signatures), wildcard)
    alias = node.get(CNAME)
    if alias is not None and all(rrtype in _BESIDE_CNAME for rrtype in node):
        return Alias(alias, alias.rdatas[0], wildcard)
    return NoData(node, wildcard)


def _closest_encloser(
    snapshot: NodeReader,
    apex: WireName,
    zone_id: int,
    qname: WireName,
    following: WireName | None,
) -> WireName:
    """Return the longest existing ancestor of *qname* (RFC 4592 section 3.3.1).

    In canonical order, all names at or below an ancestor are adjacent, and *qname* would be among
    them.  So one of the two names next to *qname* is at or below the closest encloser.
    """
    if (ancestor := parent(qname)) == apex:
        return apex
    preceding = snapshot.predecessor(zone_id, qname)
    if (
        preceding is not None
        and preceding[0] == 32
        and is_subdomain(qname, preceding)
        and _without_nsec3(snapshot.node(zone_id, preceding)) is None
    ):
        preceding = parent(preceding)  # the owner of an NSEC3 record
    while len(ancestor) > len(apex):
        for neighbour in (preceding, following):
            if neighbour is not None and is_subdomain(neighbour, ancestor):
                return ancestor
        ancestor = parent(ancestor)
    return apex
