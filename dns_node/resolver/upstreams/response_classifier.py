"""Classifies a response and discards the records that can't be trusted (bailiwick check).

A server is queried as an authority for *zone*, and is trusted only for names at or below *zone*.
Only the records that answer the question are kept: the alias chain from the query name, the RRset
at its end, the SOA and proofs of a negative answer, or one referral towards the name with its DS
and glue. All other records are dropped, even if they are correct (RFC 5452 section 6, RFC 2181
section 5.4.1). The alias chain is cut off at a name for which other servers may be responsible.

For a forwarder, *zone* is the forwarded suffix, and a referral is unusable. The apex of a name's
zone may lie above that suffix, and so may the proofs of a negative answer. Signed proofs are kept;
an unsigned SOA only supplies the TTL.

The result is one of `PositiveAnswer`, `AliasResponse`, `ReferralResponse`, `NoDataResponse`,
`NxDomainResponse` and `NameTooLong`, or else `ErrorResponse`, `Refusal` or `UnusableResponse`.
"""

from collections.abc import Callable, Iterable
from typing import Final

import msgspec

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.upstreams.response_kinds import (
    AliasResponse,
    ClassifiedResponse,
    ErrorResponse,
    NameTooLong,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
    ReferralResponse,
    Refusal,
    UnusableResponse,
)
from dns_node.resolver.upstreams.stated_reasons import stated_reason
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN, RA, REFUSED, YXDOMAIN
from dns_node.wire.edns_codes import (
    BLOCKED,
    CENSORED,
    FILTERED,
    FORGED_ANSWER,
    NETWORK_ERROR,
    NO_REACHABLE_AUTHORITY,
    NOT_AUTHORITATIVE,
    NOT_READY,
)
from dns_node.wire.messages import Message, Record
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, ancestors, is_subdomain
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, DNAME, DS, NS, NSEC, NSEC3, RRSIG, SOA, A
from dns_node.wire.soa import negative_ttl_s
from dns_node.wire.spelling import synthesize_cname

ALIASES_MAX: Final = 10
"""Maximum number of aliases followed within one response."""

NAME_SERVERS_MAX: Final = 13
ADDRESSES_MAX: Final = 12
"""Maximum number of glue addresses accepted per name server and address family."""

PROOFS_MAX: Final = 16
"""Maximum number of NSEC and NSEC3 RRsets accepted from one response."""

FOREIGN_SOA_TTL_S_MAX: Final = 60
"""Maximum TTL of a denial with the SOA of another zone, as load balancers often send it."""

_BLOCK_CODES: Final = (FORGED_ANSWER, BLOCKED, CENSORED, FILTERED)
_FAILURE_CODES: Final = (NOT_READY, NOT_AUTHORITATIVE, NO_REACHABLE_AUTHORITY, NETWORK_ERROR)
"""Extended errors which show that a REFUSED response is a real failure and not the result of
filtering."""

_SIGNER_AT: Final = 18
"""The offset of the signer's name in RRSIG rdata (RFC 4034 section 3.1)."""


class Group(msgspec.Struct, gc=False):
    """The records of one owner and type. *spellings* maps canonical rdata to its original
    mixed-case form, or is None if no rdata has upper-case letters."""

    ttl_s: int
    rdatas: list[bytes] = []
    signatures: list[bytes] = []
    spellings: dict[bytes, bytes] | None = None


Groups = dict[tuple[WireName, int], Group]
"""The record groups of a section, keyed by owner and type."""


def group_records(records: Iterable[Record], zone: WireName, qclass: int) -> Groups:
    """Return the RRsets at and below *zone*.  The TTL of an RRset is the least of its records and
    their signatures (RFC 2181 section 5.2)."""
    groups: Groups = {}
    last: WireName | None = None
    for record in records:
        owner, rrtype, ttl_s = record.owner, record.rrtype, record.ttl_s
        if owner != last:
            is_ours = is_subdomain(owner, zone)
            last = owner
        if not is_ours or record.rrclass != qclass or 128 <= rrtype <= 255 or not rrtype:
            continue
        if rrtype == RRSIG:
            key = owner, record.rdata[0] << 8 | record.rdata[1]
        else:
            key = owner, rrtype
        found = groups.get(key)
        if found is None:
            found = groups[key] = Group(ttl_s)
        elif ttl_s < found.ttl_s:
            found.ttl_s = ttl_s
        if rrtype == RRSIG:
            found.signatures.append(record.rdata)
        else:
            found.rdatas.append(record.rdata)
            if record.spelled_rdata:
                found.spellings = found.spellings or {}
                found.spellings[record.rdata] = record.spelled_rdata
    return groups


def adopt_signatures(groups: Groups, records: Iterable[Record]) -> None:
    """Attach the RRSIGs in *records*, which come from another section, to the RRsets in *groups*
    that have no signatures. They are verified later, during validation."""
    adopting: set[tuple[WireName, int]] = set()
    for record in records:
        if record.rrtype == RRSIG:
            key = record.owner, record.rdata[0] << 8 | record.rdata[1]
            found = groups.get(key)
            if found is not None and (key in adopting or not found.signatures):
                adopting.add(key)
                found.signatures.append(record.rdata)
                found.ttl_s = min(found.ttl_s, record.ttl_s)


def owned_rrset(owner: WireName, rrtype: int, found: Group) -> OwnedRRset:
    """Build an RRset from the records and signatures *found* in one section of a reply."""
    rdatas, signatures = sorted_unique(found.rdatas), sorted_unique(found.signatures)
    spellings = found.spellings
    spelled = tuple(spellings.get(rdata, rdata) for rdata in rdatas) if spellings else ()
    return OwnedRRset(owner, RRset(rrtype, found.ttl_s, rdatas, signatures, b"", spelled))


def sorted_unique(rdatas: list[bytes]) -> tuple[bytes, ...]:
    """Return *rdatas* sorted and without duplicates."""
    return tuple(rdatas if len(rdatas) < 2 else sorted(set(rdatas)))


def _never(_name: WireName) -> bool:
    return False


def classify_response(
    response: Message,
    question: Question,
    zone: WireName,
    *,
    is_forwarder: bool = False,
    is_spoof_proof: bool = False,
    is_elsewhere: Callable[[WireName], bool] = _never,
) -> ClassifiedResponse:
    """Classify the *response* of a server of *zone* to *question*. Never raises.

    *is_spoof_proof*: the response came over TCP or TLS, or with our cookie. Because a DNAME affects
    many names, it is cached for other questions only if it is spoof-proof or DNSSEC-secure.
    *is_elsewhere* returns whether other servers are responsible for a name below *zone*.
    """
    classified: ClassifiedResponse
    if response.rcode not in (NOERROR, NXDOMAIN, YXDOMAIN):
        classified = ErrorResponse(response.rcode)
    elif response.question != question:
        return UnusableResponse("its question is missing or differs", serves_zone=True)
    else:
        classified = _Classifier(
            response, question, zone, is_forwarder, is_spoof_proof, is_elsewhere
        ).result()
    return _with_block_code(classified, response) if is_forwarder else classified


def _with_block_code(classified: ClassifiedResponse, response: Message) -> ClassifiedResponse:
    """Return *classified*, marked as blocked if *response* shows that the forwarder filtered the
    name.

    An answer with a blocking extended error gets that code as its `block_code`. Any other response
    with such an error becomes a `Refusal`. So does REFUSED, unless its extended error indicates a
    real failure. Refusals and errors keep the extended error as their reason.
    """
    reason = stated_reason(response)
    code = 0 if reason is None else reason.code
    if code not in _BLOCK_CODES:
        if response.rcode == REFUSED and code not in _FAILURE_CODES:
            return Refusal(reason=reason)
        is_error = isinstance(classified, ErrorResponse)
        return ErrorResponse(response.rcode, reason) if is_error else classified
    if isinstance(classified, PositiveAnswer | AliasResponse | NoDataResponse | NxDomainResponse):
        return msgspec.structs.replace(classified, block_code=code)
    return Refusal(code, reason)


class _Classifier:
    """Decides whether one response is an answer, an alias, a referral, a denial or unusable."""

    __slots__ = (
        "aliases", "authority", "trusts_dname", "zone", "groups", "is_elsewhere", "is_forwarder",
        "defect", "leaves_zone", "question", "response",
    )  # fmt: skip

    def __init__(
        self,
        response: Message,
        question: Question,
        zone: WireName,
        is_forwarder: bool,
        is_spoof_proof: bool,
        is_elsewhere: Callable[[WireName], bool],
    ):
        self.response, self.question, self.zone = response, question, zone
        self.is_elsewhere, self.leaves_zone = is_elsewhere, False
        self.is_forwarder, self.trusts_dname = is_forwarder, is_spoof_proof
        self.groups = group_records(response.answer, zone, question.qclass)
        adopt_signatures(self.groups, response.additional)
        self.authority: Groups = {}
        self.aliases: list[OwnedRRset] = []
        self.defect = ""
        """The reason why the response is only a last resort, if it is."""

    def result(self) -> ClassifiedResponse:
        """Classify the response."""
        classified, flags = self._meaning(), self.response.flags
        if isinstance(classified, (ErrorResponse, ReferralResponse, UnusableResponse)):
            return classified
        if not flags & AA and flags & RA and not self.is_forwarder:
            self.defect = "it answers as a resolver, not for the zone"
        return UnusableResponse(self.defect, last_resort=classified) if self.defect else classified

    def _meaning(self) -> ClassifiedResponse:
        response = self.response
        target = self._follow_aliases()
        if not isinstance(target, bytes):
            return target
        found = () if self.leaves_zone else self._find(target)
        if response.rcode == YXDOMAIN:
            return ErrorResponse(YXDOMAIN)
        if found:
            is_of_dname = self.aliases and self.question.qtype in (CNAME, ANY)
            if response.rcode == NXDOMAIN and not is_of_dname:
                # After a DNAME, servers follow it even when a CNAME was asked for (RFC 6672 section
                # 3.2).
                return UnusableResponse("an answer comes with NXDOMAIN", serves_zone=True)
            # An alias from a signed wildcard needs its proofs even if its target is unsigned.
            is_signed = any(owned.rrset.signatures for owned in (*self.aliases, *found))
            proofs = self._proofs() if is_signed else ()
            aliases, credibility = tuple(self.aliases), self._credibility(len(self.aliases) + 1)
            return PositiveAnswer(
                aliases, target, proofs, credibility, self.trusts_dname, answer=found
            )
        return self._negative(target)

    def _credibility(self, owners: int) -> Credibility:
        # AA only applies to the first owner name (RFC 1035 section 4.1.1).
        if self.is_forwarder or not self.response.flags & AA or owners > 1:
            return Credibility.ANSWER
        return Credibility.AUTHORITATIVE

    def _find(self, name: WireName) -> tuple[OwnedRRset, ...]:
        """Return the RRsets for the question at *name* in the answer section."""
        qtype = self.question.qtype
        if qtype == ANY:
            return tuple(
                owned_rrset(owner, rrtype, group)
                for (owner, rrtype), group in self.groups.items()
                if owner == name and group.rdatas
            )
        if qtype == RRSIG:
            groups = [group for (owner, _), group in self.groups.items() if owner == name]
            signatures = [rdata for group in groups for rdata in group.signatures]
            if not signatures:
                return ()
            ttl_s = min(group.ttl_s for group in groups)
            return (OwnedRRset(name, RRset(RRSIG, ttl_s, sorted_unique(signatures))),)
        group = self.groups.get((name, qtype))
        return (owned_rrset(name, qtype, group),) if group is not None and group.rdatas else ()

    def _follow_aliases(self) -> WireName | NameTooLong | UnusableResponse:
        """Follow the aliases from the name in the question; return the name where they end."""
        groups, qtype = self.groups, self.question.qtype
        name = self.question.qname
        asks_for_aliases = qtype in (CNAME, ANY)
        if not groups or ((name, qtype) in groups and not asks_for_aliases):
            return name
        has_dname = DNAME in [rrtype for _, rrtype in groups]
        if asks_for_aliases and not (has_dname and self._dname_above(name)):
            return name
        seen = {name}
        for _ in range(ALIASES_MAX):
            if has_dname and (dname := self._dname_above(name)) is not None:
                self.aliases.append(dname)
                target = _substitute(name, dname.owner, dname.rrset.rdatas[0])
                if target is None:
                    return NameTooLong(
                        tuple(self.aliases), self._proofs(), self._credibility(len(self.aliases))
                    )
                cname = synthesize_cname(dname.rrset, target)
                if asks_for_aliases:
                    # The question asks for the CNAME synthesized from the DNAME.
                    made = groups[name, CNAME] = Group(dname.rrset.ttl_s)
                    made.rdatas.append(target)
                    if cname.spelled_rdatas:
                        made.spellings = {target: cname.spelled_rdatas[0]}
                    return name
                self.aliases.append(OwnedRRset(name, cname))
            elif (group := groups.get((name, CNAME))) is not None and group.rdatas:
                if len(set(group.rdatas)) > 1:
                    self.defect = "a name has several CNAMEs"
                    del group.rdatas[1:]
                owned = owned_rrset(name, CNAME, group)
                self.aliases.append(owned)
                target = owned.rrset.rdatas[0]
            else:
                break
            name = target
            if name in seen:
                return UnusableResponse("its aliases form a loop", serves_zone=True)
            seen.add(name)
            self.leaves_zone = not self._has_authority_over(name)
            if self.leaves_zone or (name, qtype) in groups:
                break
        return name

    def _has_authority_over(self, target: WireName) -> bool:
        """Return whether the answer section can be believed about the *target* of an alias.

        Any name below the apex may be delegated, and some servers still have its old records. So
        only signed records count there (RFC 2181 section 5.4.1).
        """
        if not is_subdomain(target, self.zone) or self.is_elsewhere(target):
            return False
        if self.is_forwarder or target == self.zone:
            return True
        if any(owned.rrset.rrtype == DNAME for owned in self.aliases):
            return False  # NSD 4.6 sends the wrong proof if a DNAME leads to a wildcard.
        groups = (self.groups.get((target, rrtype)) for rrtype in (self.question.qtype, CNAME))
        return all(group is None or group.signatures for group in groups)

    def _dname_above(self, name: WireName) -> OwnedRRset | None:
        """Return the DNAME of the nearest ancestor of *name* that has one."""
        for ancestor in ancestors(name):
            group = self.groups.get((ancestor, DNAME))
            if group is not None and len(set(group.rdatas)) == 1 and ancestor != name:
                return owned_rrset(ancestor, DNAME, group)
        return None

    def _negative(self, target: WireName) -> ClassifiedResponse:
        """Classify a response that lacks the requested RRset at *target*."""
        response = self.response
        if self.aliases and (self.leaves_zone or len(self.aliases) >= ALIASES_MAX):
            return self._alias(target)
        self.authority = self._group_authority()
        adopt_signatures(self.authority, response.additional)
        soa = self._soa(target)
        if soa is None and not self.aliases and response.rcode == NOERROR:
            if (referral := self._referral()) is not None:
                return referral
            if self.is_forwarder and self._is_referral():
                return UnusableResponse("it sends a referral, so it does not resolve this name")
            # Signed proofs count as authoritative, even without AA and SOA, except in a referral.
            is_credible = response.flags & AA or self._proofs() and not self._is_referral()
            if not self.is_forwarder and (not is_credible or self._refers_upwards()):
                self.defect = "it sends neither an answer nor a referral below the zone"
                is_empty = not any(record.rrtype in (NS, SOA) for record in response.authority)
                # With AA, the server serves the zone but mishandles the type (RFC 4074).
                if not is_empty:
                    return UnusableResponse(self.defect, serves_zone=bool(response.flags & AA))
        # Some servers add their SOA to an alias that they have not followed.
        if self.aliases and (soa is None or not (self.is_forwarder or self._proofs())):
            return self._alias(target)
        ttl_s = 0 if soa is None else negative_ttl_s(soa.rrset)
        # A filter may send the SOA of its policy zone with a denial, but that is no defect.
        if soa is None and not self.is_forwarder:
            if other := next((each for each in response.authority if each.rrtype == SOA), None):
                self.defect = "its SOA belongs to another zone"
                ttl_s = min(other.ttl_s, int.from_bytes(other.rdata[-4:]), FOREIGN_SOA_TTL_S_MAX)
            is_from_resolver = response.flags & RA and response.rcode == NXDOMAIN
            if not response.flags & AA and (other or is_from_resolver):
                return UnusableResponse("its denial has neither AA nor the SOA of the zone")
        is_authoritative = bool(response.flags & AA) and not self.is_forwarder and not self.aliases
        credibility = Credibility.AUTHORITY if is_authoritative else Credibility.ANSWER
        if soa is not None and not soa.rrset.signatures and not is_subdomain(soa.owner, self.zone):
            soa = None
        kind = NxDomainResponse if response.rcode == NXDOMAIN else NoDataResponse
        return kind(tuple(self.aliases), target, soa, self._proofs(), credibility, ttl_s)

    def _is_referral(self) -> bool:
        """Return whether a response without answer and SOA is a referral (RFC 2308
        section 2.2). With AA, the NS records of the zone itself do not count as a referral."""
        owners = {record.owner for record in self.response.authority if record.rrtype == NS}
        return bool(owners) and not (self.response.flags & AA and owners == {self.zone})

    def _refers_upwards(self) -> bool:
        """Return whether the response is an upward referral, to a zone above the one that was
        queried."""
        zone = self.zone
        return any(
            record.rrtype == NS and record.owner != zone and is_subdomain(zone, record.owner)
            for record in self.response.authority
        )

    def _alias(self, target: WireName) -> AliasResponse:
        return AliasResponse(
            tuple(self.aliases),
            target,
            self._proofs(),
            self._credibility(len(self.aliases)),
            self.trusts_dname,
        )

    def _soa(self, target: WireName) -> OwnedRRset | None:
        """Return the SOA of the closest zone that can contain *target*."""
        found: OwnedRRset | None = None
        for (owner, rrtype), group in self.authority.items():
            if rrtype != SOA or len(set(group.rdatas)) != 1 or not is_subdomain(target, owner):
                continue
            if found is None or len(owner) > len(found.owner):
                found = owned_rrset(owner, SOA, group)
        return found

    def _group_authority(self) -> Groups:
        zone = ROOT if self.is_forwarder else self.zone
        return group_records(self.response.authority, zone, self.question.qclass)

    def _is_relevant_proof(self, proof: Group) -> bool:
        """Return whether *proof* is signed by a zone that can contain one of the names in the alias
        chain."""
        names = [self.question.qname]
        names += [owned.rrset.rdatas[0] for owned in self.aliases if owned.rrset.rrtype == CNAME]
        zones = {zone for name in names for zone in ancestors(name)}
        return any(made.startswith(zone, _SIGNER_AT) for made in proof.signatures for zone in zones)

    def _proofs(self) -> tuple[OwnedRRset, ...]:
        """Return the signed NSEC and NSEC3 RRsets of the authority section."""
        if {NSEC, NSEC3}.isdisjoint([record.rrtype for record in self.response.authority]):
            return ()
        if not self.authority:
            self.authority = self._group_authority()
        proofs = [
            owned_rrset(owner, rrtype, group)
            for (owner, rrtype), group in self.authority.items()
            if rrtype in (NSEC, NSEC3) and group.rdatas and group.signatures
            if not self.is_forwarder or self._is_relevant_proof(group)
        ]
        return tuple(proofs[:PROOFS_MAX])

    def _referral(self) -> ReferralResponse | None:
        """Return the referral to a zone strictly below the queried zone and at or above the query
        name, or None."""
        if self.is_forwarder:
            return None
        child: WireName | None = None
        for (owner, rrtype), group in self.authority.items():
            if rrtype != NS or not group.rdatas or owner == self.zone:
                continue
            if is_subdomain(self.question.qname, owner) and (
                child is None or len(owner) < len(child)
            ):
                # The highest of several: this server is not authoritative for anything below it.
                child = owner
        if child is None:
            return None
        group = self.authority[child, NS]
        names = set(group.rdatas) - {b"\0"}
        if not names:
            return None
        glue = self._glue(names)
        with_glue = {owned.owner for owned in glue}
        kept = sorted(names, key=lambda name: (name not in with_glue, name))[:NAME_SERVERS_MAX]
        glue = tuple(owned for owned in glue if owned.owner in kept)
        name_servers = OwnedRRset(child, RRset(NS, group.ttl_s, tuple(sorted(kept))))
        ds = self.authority.get((child, DS))
        if ds is not None and ds.rdatas:
            return ReferralResponse(child, name_servers, (owned_rrset(child, DS, ds),), glue)
        return ReferralResponse(child, name_servers, self._proofs(), glue)

    def _glue(self, names: set[WireName]) -> tuple[OwnedRRset, ...]:
        """Return the in-bailiwick address RRsets for the name servers *names*."""
        records = [
            record
            for record in self.response.additional
            if record.rrtype in (A, AAAA)
            and record.owner in names
            and is_host_address(record.rdata)
        ]
        groups = group_records(records, self.zone, self.question.qclass)
        found = []
        for (owner, rrtype), group in groups.items():
            del group.rdatas[ADDRESSES_MAX:]
            found.append(owned_rrset(owner, rrtype, group))
        return tuple(found)


def is_host_address(address: bytes) -> bool:
    """Return whether *address* can be the address of one host: not unspecified, multicast or
    broadcast."""
    if len(address) == 4:
        return 0 < address[0] < 224
    return address[0] != 0xFF and any(address)


def _substitute(name: WireName, owner: WireName, target: WireName) -> WireName | None:
    """Return *name* with its suffix *owner* replaced by *target*, None when the result is too
    long."""
    made = name[: len(name) - len(owner)] + target
    return made if len(made) <= NAME_OCTETS_MAX else None
