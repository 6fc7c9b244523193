"""Finds the zone that signed a record, and evaluates verified NSEC and NSEC3 records."""

from collections.abc import Iterable
from functools import lru_cache

import msgspec

from dns_node.dns.dnssec import denial
from dns_node.dns.dnssec.denial import Absence, Proof
from dns_node.dns.dnssec.records import MalformedRdataError, Nsec, Nsec3, parse_nsec, parse_nsec3
from dns_node.resolver.budget import Budget
from dns_node.resolver.question import OwnedRRset
from dns_node.resolver.validator.nsec3_proofs import Nsec3Proofs, is_too_costly
from dns_node.resolver.validator.signature import is_expanded, parse_signatures
from dns_node.wire.names import is_subdomain, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NSEC, NSEC3, NXNAME, SOA

_parse_nsec3 = lru_cache(maxsize=64)(parse_nsec3)
"""Cached, because most proofs of a zone repeat the record of its apex."""


def signer_of(
    owned: OwnedRRset, *, is_of_parent: bool = False, preferred: WireName | None = None
) -> WireName | None:
    """Return the signer name from the RRSIGs of *owned*, or None. The signatures are not verified.

    The signer must be at or above the owner name, or strictly above it with *is_of_parent*. If
    there are several, return *preferred*, or else the closest.
    """
    found: WireName | None = None
    for signature in parse_signatures(owned):
        signer = signature.signer
        if not is_subdomain(owned.owner, signer) or (is_of_parent and signer == owned.owner):
            continue
        if signer == preferred:
            return signer
        if found is None or len(signer) > len(found):
            found = signer
    return found


def signer_of_proofs(
    authority: Iterable[OwnedRRset], name: WireName, *, is_of_parent: bool = False
) -> WireName | None:
    """Return the zone that claims to have signed the proofs about *name*: that of the SOA, or else
    of the first NSEC or NSEC3.  It lies at or above *name*, strictly above with *is_of_parent*."""
    found: WireName | None = None
    for owned in authority:
        if owned.rrset.rrtype not in (SOA, NSEC, NSEC3):
            continue
        signer = signer_of(owned)
        if signer is None or not is_subdomain(name, signer) or (is_of_parent and signer == name):
            continue
        if owned.rrset.rrtype == SOA:
            return signer
        found = found or signer
    return found


def wildcard_proofs(owned: OwnedRRset, authority: Iterable[OwnedRRset]) -> tuple[OwnedRRset, ...]:
    """Return the RRsets of *authority* that a validator needs with the answer *owned*: its signer's
    NSEC or NSEC3 records if it was expanded from a wildcard, and otherwise none."""
    signer = signer_of(owned) if owned.rrset.signatures and is_expanded(owned) else None
    if signer is None:
        return ()
    proofs = (each for each in authority if each.rrset.rrtype in (NSEC, NSEC3))
    return tuple(
        each for each in dict.fromkeys(proofs) if signer_of(each, preferred=signer) == signer
    )


class Proofs(msgspec.Struct, frozen=True, gc=False):
    """The verified NSEC and NSEC3 records of *zone*, with their RRsets in *owned*. *error* is the
    extended error code if another such RRset failed verification, otherwise None."""

    zone: WireName
    nsecs: tuple[Nsec, ...] = ()
    nsec3s: tuple[Nsec3, ...] = ()
    owned: tuple[OwnedRRset, ...] = ()
    error: int | None = None

    @property
    def are_compact_nxdomain(self) -> bool:
        """Whether all records mark their names as nonexistent (RFC 9824). One is not enough: it
        could be that of another name, added to a real NODATA proof."""
        records: tuple[Nsec | Nsec3, ...] = (*self.nsecs, *self.nsec3s)
        return bool(records) and all(record.has(NXNAME) for record in records)

    def absence(self, qname: WireName, qtype: int, budget: Budget) -> Proof | None:
        """Return the proof that *qname* does not exist or has no records of *qtype*, or None if the
        records prove neither."""
        if self.nsecs:
            proof = denial.prove_absence(qname, qtype, self.zone, self.nsecs)
            if proof is not None:
                return proof
        if not self.nsec3s:
            return None
        if is_too_costly(self.nsec3s, budget.limits):
            return Proof(Absence.TYPE, is_opt_out=True, is_too_costly=True)
        return Nsec3Proofs(self.zone, self.nsec3s, budget).prove_absence(qname, qtype)

    def wildcard(self, qname: WireName, wildcard: WireName, budget: Budget) -> Proof | None:
        """Return the proof that *qname* may be answered from *wildcard*, None when there is
        none."""
        if self.nsecs and denial.permits_wildcard(qname, wildcard, self.zone, self.nsecs):
            return Proof(Absence.NAME, encloser=wildcard[2:])
        if not self.nsec3s:
            return None
        if is_too_costly(self.nsec3s, budget.limits):
            return Proof(Absence.NAME, is_opt_out=True, is_too_costly=True)
        return Nsec3Proofs(self.zone, self.nsec3s, budget).permits_wildcard(qname, wildcard)


def collect(zone: WireName, checked: Iterable[OwnedRRset], error: int | None = None) -> Proofs:
    """Parse *checked*, the verified NSEC and NSEC3 RRsets of *zone*, into `Proofs`.

    An NSEC whose owner or next name is outside the zone, an NSEC3 that is not directly below the
    apex, and RRsets with several records are ignored.
    """
    nsecs, nsec3s, owned = [], [], []
    for each in checked:
        if len(each.rrset.rdatas) != 1:
            continue
        try:
            if each.rrset.rrtype == NSEC:
                nsecs.append(parse_nsec(each.owner, each.rrset.rdatas[0]))
            elif each.owner[0] and parent(each.owner) == zone:
                nsec3s.append(_parse_nsec3(each.owner, each.rrset.rdatas[0]))
            else:
                continue
        except MalformedRdataError:
            continue
        owned.append(each)
    return Proofs(zone, tuple(nsecs), tuple(nsec3s), tuple(owned), error)
