"""The authoritative lookup: builds the response sections from zones (RFC 1034 section 4.3.2)."""

from typing import Final

import msgspec

from dns_node.dns.answer.additional import TARGET_AT, put_additional, put_glue
from dns_node.dns.answer.closest_zone import NO_ROUTES, Routes, closest_zone_for, served_zone
from dns_node.dns.answer.denial import Prover, prover_of
from dns_node.dns.answer.internal_zones import InternalApexes, is_internal
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient, choose_at
from dns_node.dns.answer.sections import ANSWER, AUTHORITY, Sections, failure
from dns_node.dns.zone.find import (
    Alias,
    DNameFound,
    Match,
    NoData,
    NxDomain,
    Referral,
    find,
)
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.wire.codes import NXDOMAIN, REFUSED, YXDOMAIN
from dns_node.wire.edns_codes import NOT_AUTHORITATIVE, PROHIBITED
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, DS, NS, SOA, A
from dns_node.wire.spelling import synthesize_cname

ALIASES_MAX: Final = 8
"""Maximum number of CNAMEs in one answer, including synthesized ones.  The client continues the
chain from the last one."""


class Scope(msgspec.Struct, frozen=True):
    """The zones of *snapshot*, as one client may look into them; with DNSSEC proofs if *is_do*.

    *leads_onward* means that recursion is available; only then may there be *routes*. Pools choose
    their addresses for *asker*. The *internal* zones are closed to the client.
    """

    snapshot: ZoneSnapshot
    is_do: bool
    leads_onward: bool = False
    routes: Routes = NO_ROUTES
    asker: PoolClient = ANYBODY
    internal: InternalApexes = ()

    def look_up(self, qname: WireName, qtype: int, may_transfer: bool = False) -> Sections:
        """Return the sections that answer *qname* and *qtype*.

        The rcode is REFUSED if no zone encloses *qname*.  A chain of aliases is followed through
        all zones.  The rcode describes its last name (RFC 6604 section 3) and AA its first (RFC
        2181 section 5.4.1).

        If the scope leads onward, `Sections.onward` is set to the name that still has to be
        resolved, if any: a name below one of our zone cuts, outside our zones, or below a route
        that is closer than our zone, or a DS name whose parent zone we don't serve (RFC 4035
        section 3.1.4.1).  The sections hold the aliases that lead to it, and any referral.

        A chain ends before an internal zone. If *qname* itself is in one, the answer is withheld
        unless the client *may_transfer* that zone.

        Raises HashCollisionError if an NSEC3 hash collision prevents a proof.
        """
        sections, name, visited = Sections(), qname, []
        while True:
            zone = closest_zone_for(
                self.snapshot, name, qtype, self.routes, leads_onward=self.leads_onward
            )
            if zone is None:
                if name is qname:
                    sections = failure(REFUSED, NOT_AUTHORITATIVE)
                if self.leads_onward:
                    sections.onward = name
                return sections
            apex, header = zone
            if is_internal(apex, header, self.internal) and not (may_transfer and name is qname):
                if name is qname:
                    sections = failure(REFUSED, PROHIBITED)
                    sections.is_withheld = True
                return sections
            target = _Step(self, apex, header, sections).take(name, qtype)
            visited.append(name)
            # Stop a CNAME loop at the first repeated name, and return the chain found so far.
            if target is None or target in visited:
                return sections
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
    scope = Scope(snapshot, True, asker=asker, internal=internal)
    sections.onward = _Step(scope, *zone, sections).take(qname, qtype)
    return sections


class _Step(msgspec.Struct):
    """The lookup of one name of an alias chain, within the zone at *apex*."""

    scope: Scope
    apex: WireName
    header: ZoneHeader
    sections: Sections

    def take(self, name: WireName, qtype: int) -> WireName | None:
        """Add the zone's data for *name* to the sections; return the next name to look up, if
        any."""
        sections = self.sections
        found = find(self.scope.snapshot, self.apex, self.header, name, qtype)
        if overlays := self.header.overlays:
            sections.depends_on_view |= any(overlay.name != POOLS for overlay in overlays)
        # Class patterns would take as long as the lookup.
        if isinstance(found, Match):
            self._note(name if found.wildcard is None else self.apex)
            self._put_match(name, found.rrset, found.wildcard)
        elif isinstance(found, NxDomain):
            self._note(self.apex)
            self._deny_name(name, qtype, found)
        elif isinstance(found, NoData):
            self._note(name if found.wildcard is None else self.apex)
            self._deny_type(name, found)
        elif isinstance(found, Alias):
            self._note(name if found.wildcard is None else self.apex)
            if sections.aliases < ALIASES_MAX:
                sections.aliases += 1
                self._put_answer(name, found.rrset, found.wildcard)
                return found.target
        elif isinstance(found, DNameFound):
            self._note(self.apex)
            return self._follow_dname(name, qtype, found.owner, found.rrset, found.target)
        else:
            self._note(self.apex)
            self._refer(name, found)
        return None

    def _note(self, source: WireName) -> None:
        """Record where the answer comes from: a name, or the apex if an unlimited number of names
        can produce such an answer."""
        self.sections.sources.append(source)
        if self.sections.subject is None:
            self.sections.subject = source

    def _put_match(self, name: WireName, rrset: RRset, wildcard: WireName | None) -> None:
        scope, header, sections = self.scope, self.header, self.sections
        if header.overlays and rrset.rrtype in (A, AAAA):
            owner = wildcard or name
            rrset = choose_at(scope.snapshot, header, owner, rrset, scope.asker, sections)
        self._put_answer(name, rrset, wildcard)
        if rrset.rrtype in TARGET_AT:
            sections.sources.append(ROOT)
            put_additional(scope.snapshot, name, rrset, sections, scope.routes, scope.internal)

    def _put_answer(self, name: WireName, rrset: RRset, wildcard: WireName | None) -> None:
        self.sections.put(ANSWER, name, rrset)
        if wildcard is not None and self.scope.is_do:
            self._prover(self._apex_node()).permit_wildcard(name, wildcard)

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

    def _refer(self, name: WireName, referral: Referral) -> None:
        scope, sections, node = self.scope, self.sections, referral.node
        if scope.leads_onward:
            sections.onward = name
        if not sections.entries[ANSWER]:
            sections.is_authoritative = False
        # The NS RRset of a cut is the child's: the parent never signs it (RFC 4035 section 2.2).
        ns = node[NS].with_signatures(())
        sections.put(AUTHORITY, referral.cut, ns)
        if scope.is_do and not scope.leads_onward:
            if DS not in node:
                self._prover(self._apex_node()).deny_types(referral.cut, node)
            elif node[DS].signatures:  # Only a signed zone sends it (RFC 4035 section 3.1.4).
                sections.put(AUTHORITY, referral.cut, node[DS])
        sections.sources.append(ROOT)
        put_glue(
            scope.snapshot, self.header.zone_id, referral, sections, scope.routes, scope.internal
        )

    def _deny_type(self, name: WireName, absent: NoData) -> None:
        self.sections.sources.append(self.apex)
        apex_node = self._put_soa()
        if not self.scope.is_do:
            return
        if absent.wildcard is None:
            self._prover(apex_node).deny_types(name, absent.node)
        else:
            self._prover(apex_node).deny_wildcard_types(name, absent.wildcard, absent.node)

    def _deny_name(self, name: WireName, qtype: int, absent: NxDomain) -> None:
        apex_node = self._put_soa()
        if qtype == DS and served_zone(self.scope.snapshot, name) is not None:
            # The name exists: it is one of our zones to which this one does not delegate.
            return
        self.sections.rcode = NXDOMAIN
        if self.scope.is_do:
            self._prover(apex_node).deny_name(name, absent.closest_encloser)

    def _put_soa(self) -> Node:
        """Add the SOA record of a negative answer; return all records at the apex."""
        node = self._apex_node()
        if SOA in node:
            # The negative caching TTL (RFC 2308 section 3).
            self.sections.put(AUTHORITY, self.apex, node[SOA], ttl_s=self.header.negative_ttl_s)
        return node

    def _apex_node(self) -> Node:
        return self.scope.snapshot.node(self.header.zone_id, self.apex) or {}

    def _prover(self, apex_node: Node) -> Prover:
        return prover_of(
            self.scope.snapshot, self.apex, self.header.zone_id, apex_node, self.sections
        )
