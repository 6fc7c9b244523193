"""The authoritative lookup: builds the response sections from zones (RFC 1034 section 4.3.2)."""

from typing import Final

from dns_node.dns.answer.additional import TARGET_AT, put_additional, put_glue
from dns_node.dns.answer.closest_zone import NO_ROUTES, Routes, closest_zone_for, served_zone
from dns_node.dns.answer.denial import Prover, prover_of
from dns_node.dns.answer.internal_zones import InternalApexes, is_internal
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient, choose_at
from dns_node.dns.answer.sections import ANSWER, AUTHORITY, Sections
from dns_node.dns.zone.find import (
    Alias,
    DNameFound,
    FindResult,
    Match,
    NoData,
    NxDomain,
    Referral,
    find,
)
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.wire.codes import NXDOMAIN, REFUSED, YXDOMAIN
from dns_node.wire.names import NAME_OCTETS_MAX
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, DS, NS, SOA, A
from dns_node.wire.spelling import synthesize_cname

ALIASES_MAX: Final = 8
"""Maximum number of CNAMEs in one answer, including synthesized ones.  The client continues the
chain from the last one."""


def look_up(
    snapshot: ZoneSnapshot,
    qname: WireName,
    qtype: int,
    is_do: bool,
    leads_onward: bool = False,
    routes: Routes = NO_ROUTES,
    asker: PoolClient = ANYBODY,
    internal: InternalApexes = (),
    may_transfer: bool = False,
) -> Sections:
    """Return the sections that answer *qname* and *qtype*, with DNSSEC proofs if *is_do*.

    The rcode is REFUSED if no zone encloses *qname*.  A chain of aliases is followed through all
    zones in *snapshot*.  The rcode describes its last name (RFC 6604 section 3) and AA its first
    (RFC 2181 section 5.4.1).  If the chain ends at a pool, addresses are chosen for *asker*.

    *leads_onward* means that recursion is available.  `Sections.onward` is then set to the name
    that still has to be resolved, if any: a name below one of our zone cuts, outside our zones, or
    below a suffix in *routes* that is closer than our zone, or a DS name whose parent zone we don't
    serve (RFC 4035 section 3.1.4.1).  The sections hold the aliases that lead to it, and any
    referral.

    A chain ends before an *internal* zone. If *qname* itself is in one, the answer is withheld
    unless the client *may_transfer* that zone.

    Raises HashCollisionError if an NSEC3 hash collision prevents a proof.
    """
    sections = Sections()
    name, visited = qname, {qname}
    routes = routes if leads_onward else NO_ROUTES
    while True:
        zone = closest_zone_for(snapshot, name, qtype, routes, leads_onward=leads_onward)
        if zone is None:
            if leads_onward:
                sections.onward = name
            if name is qname:
                sections.rcode, sections.is_authoritative = REFUSED, False
            return sections
        if is_internal(*zone, internal) and not (may_transfer and name is qname):
            if name is qname:
                sections.rcode, sections.is_withheld = REFUSED, True
            return sections
        step = _Step(snapshot, *zone, sections, is_do, leads_onward, routes, asker, internal)
        target = step.take(name, qtype)
        # Stop a CNAME loop at the first repeated name, and return the chain found so far.
        if target is None or target in visited:
            return sections
        visited.add(target)
        name = target


def look_up_in(
    snapshot: ZoneSnapshot,
    zone: tuple[WireName, ZoneHeader],
    qname: WireName,
    qtype: int,
    asker: PoolClient = ANYBODY,
    internal: InternalApexes = (),
) -> Sections:
    """Return what a server that has only *zone* says about *qname* and *qtype*, with DNSSEC proofs.
    An alias is not followed; `Sections.onward` is its target.  An *internal* zone refuses.
    Raises HashCollisionError."""
    sections = Sections()
    if is_internal(*zone, internal):
        sections.rcode = REFUSED
        return sections
    step = _Step(snapshot, *zone, sections, True, False, NO_ROUTES, asker, internal)
    sections.onward = step.take(qname, qtype)
    return sections


def _is_of_this_name(found: FindResult) -> bool:
    """Return whether *found* is specific to the queried name.  False for synthesized answers,
    NXDOMAIN and referrals, which an unlimited number of names can produce."""
    match found:
        case Match(wildcard=None) | Alias(wildcard=None) | NoData(wildcard=None):
            return True
    return False


class _Step:
    """The lookup of one name of an alias chain, within one zone."""

    def __init__(
        self,
        snapshot: ZoneSnapshot,
        apex: WireName,
        header: ZoneHeader,
        sections: Sections,
        is_do: bool,
        leads_onward: bool,
        routes: Routes,
        asker: PoolClient,
        internal: InternalApexes,
    ):
        self.snapshot, self.apex, self.header = snapshot, apex, header
        self.sections, self.is_do, self.internal = sections, is_do, internal
        self.leads_onward, self.routes, self.asker = leads_onward, routes, asker

    def take(self, name: WireName, qtype: int) -> WireName | None:
        """Add the zone's data for *name* to the sections; return the next name to look up, if
        any."""
        found = find(self.snapshot, self.apex, self.header, name, qtype)
        if self.sections.subject is None:
            self.sections.subject = name if _is_of_this_name(found) else self.apex
        if overlays := self.header.overlays:
            self.sections.depends_on_view |= any(overlay.name != POOLS for overlay in overlays)
        match found:
            case Match(rrset, wildcard):
                if overlays and rrset.rrtype in (A, AAAA):
                    rrset = self._choose(wildcard or name, rrset)
                self._put_answer(name, rrset, wildcard)
                if rrset.rrtype in TARGET_AT:
                    put_additional(
                        self.snapshot, name, rrset, self.sections, self.routes, self.internal
                    )
            case Alias(rrset, target, wildcard):
                if self.sections.aliases < ALIASES_MAX:
                    self.sections.aliases += 1
                    self._put_answer(name, rrset, wildcard)
                    return target
            case DNameFound(owner, rrset, target):
                return self._follow_dname(name, qtype, owner, rrset, target)
            case Referral():
                if self.leads_onward:
                    self.sections.onward = name
                self._refer(found)
            case NoData() as absent:
                self._deny_type(name, absent)
            case NxDomain(closest_encloser):
                self._deny_name(name, qtype, closest_encloser)
        return None

    def _choose(self, owner: WireName, found: RRset) -> RRset:
        """Return the addresses among *found* that the client gets: a selection if *owner* has an
        address pool, otherwise all of them."""
        return choose_at(self.snapshot, self.header, owner, found, self.asker, self.sections)

    def _put_answer(self, name: WireName, rrset: RRset, wildcard: WireName | None) -> None:
        self.sections.put(ANSWER, name, rrset)
        if wildcard is not None and self.is_do:
            self._prover().permit_wildcard(name, wildcard)

    def _follow_dname(
        self, name: WireName, qtype: int, owner: WireName, rrset: RRset, target: WireName
    ) -> WireName | None:
        if self.sections.aliases >= ALIASES_MAX:
            return None
        self.sections.aliases += 1
        self.sections.put(ANSWER, owner, rrset)
        synthesized = name[: len(name) - len(owner)] + target
        if len(synthesized) > NAME_OCTETS_MAX:
            self.sections.rcode = YXDOMAIN  # RFC 6672 section 2.2
            return None
        # The CNAME has the DNAME's TTL and no signature (RFC 6672 sections 3.1 and 5.3.1).
        self.sections.put(ANSWER, name, synthesize_cname(rrset, synthesized))
        return None if qtype in (CNAME, ANY) else synthesized

    def _refer(self, referral: Referral) -> None:
        sections, node = self.sections, referral.node
        if not sections.entries[ANSWER]:
            sections.is_authoritative = False
        # The NS RRset of a cut is the child's: the parent never signs it (RFC 4035 section 2.2).
        ns = node[NS].with_signatures(())
        sections.put(AUTHORITY, referral.cut, ns)
        if self.is_do and not self.leads_onward:
            if DS not in node:
                self._prover().deny_types(referral.cut, node)
            elif node[DS].signatures:  # Only a signed zone sends it (RFC 4035 section 3.1.4).
                sections.put(AUTHORITY, referral.cut, node[DS])
        put_glue(self.snapshot, self.header.zone_id, referral, sections, self.routes, self.internal)

    def _deny_type(self, name: WireName, absent: NoData) -> None:
        self._put_soa()
        if not self.is_do:
            return
        if absent.wildcard is None:
            self._prover().deny_types(name, absent.node)
        else:
            self._prover().deny_wildcard_types(name, absent.wildcard, absent.node)

    def _deny_name(self, name: WireName, qtype: int, closest_encloser: WireName) -> None:
        self._put_soa()
        if qtype == DS and served_zone(self.snapshot, name) is not None:
            # The name exists: it is one of our zones to which this one does not delegate.
            return
        self.sections.rcode = NXDOMAIN
        if self.is_do:
            self._prover().deny_name(name, closest_encloser)

    def _put_soa(self) -> None:
        node = self.snapshot.node(self.header.zone_id, self.apex)
        if node is not None and SOA in node:
            # The negative caching TTL (RFC 2308 section 3).
            ttl_s = self.header.negative_ttl_s
            self.sections.put(AUTHORITY, self.apex, node[SOA], ttl_s=ttl_s)

    def _prover(self) -> Prover:
        return prover_of(self.snapshot, self.apex, self.header.zone_id, self.sections)
