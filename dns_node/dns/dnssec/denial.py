"""Validation of NSEC denial proofs (RFC 4035 section 5.4, with the rules of RFC 6840 section 4).

The records must belong to one zone and have verified signatures.  No function does I/O or raises.
"""

from collections.abc import Iterable
from enum import Enum

import msgspec

from dns_node.dns.dnssec.records import Nsec, Nsec3
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, ancestors, canonical_key, is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, CNAME, DNAME, DS, NS, NSEC, NXNAME, RRSIG, SOA


class Absence(Enum):
    """The kind of denial: the name does not exist (NXDOMAIN), or only the type is absent
    (NODATA)."""

    NAME = "name"
    TYPE = "type"


class Proof(msgspec.Struct, frozen=True, gc=False):
    """The result of a successful NSEC or NSEC3 denial proof.

    *is_opt_out*: an unsigned delegation may still exist, so the result is insecure (RFC 5155
    section 9.2).  *encloser* is the closest encloser, if any.  *is_cut*: the record shows a
    delegation at the name whose DS was denied.  *is_too_costly*: the NSEC3 records have too many
    iterations and were ignored; the result is insecure.
    """

    absence: Absence
    is_opt_out: bool = False
    encloser: WireName | None = None
    is_cut: bool = False
    is_too_costly: bool = False

    @property
    def is_insecure_cut(self) -> bool:
        """Whether this proof, taken as the denial of a DS record, shows an unsigned delegation."""
        if self.is_too_costly:
            return False
        return self.is_opt_out or (self.absence is Absence.TYPE and self.is_cut)


def prove_absence(
    qname: WireName, qtype: int, zone: WireName, records: Iterable[Nsec]
) -> Proof | None:
    """Return what *records* of *zone* prove about *qname* and *qtype*, None when they prove
    nothing."""
    usable = [record for record in records if _is_within_zone(record, zone)]
    for record in usable:
        if record.owner == qname:
            return _prove_at(record, qname, qtype)
    covering = _covering(usable, qname, zone)
    if covering is None:
        return None
    if is_subdomain(covering.next_name, qname):
        return Proof(Absence.TYPE)  # an empty non-terminal
    encloser = closest_encloser(covering, qname)
    wildcard = b"\1*" + encloser
    if len(wildcard) > NAME_OCTETS_MAX:
        return None
    for record in usable:
        if record.owner == wildcard:
            if allows_absence(record, wildcard, qtype):
                return Proof(Absence.TYPE, encloser=encloser)
            return None
    wildcard_cover = _covering(usable, wildcard, zone)
    if wildcard_cover is None:
        return None
    if is_subdomain(wildcard_cover.next_name, wildcard):
        return Proof(Absence.TYPE, encloser=encloser)  # the wildcard is an empty non-terminal
    return Proof(Absence.NAME, encloser=encloser)


def permits_wildcard(
    qname: WireName, wildcard: WireName, zone: WireName, records: Iterable[Nsec]
) -> bool:
    """Return whether *records* prove that *qname* may be answered from *wildcard*: neither the name
    itself nor a closer one exists (RFC 4035 section 5.3.4)."""
    usable = [record for record in records if _is_within_zone(record, zone)]
    covering = _covering(usable, qname, zone)
    return (
        covering is not None
        and not is_subdomain(covering.next_name, qname)
        and closest_encloser(covering, qname) == wildcard[2:]
    )


def closest_encloser(covering: Nsec, name: WireName) -> WireName:
    """Return the closest encloser of *name*, given the NSEC record that covers it: the longest
    ancestor that *name* shares with the record's owner or next name."""
    for above in ancestors(name):
        if above != name and (
            is_subdomain(covering.owner, above) or is_subdomain(covering.next_name, above)
        ):
            return above
    return ROOT


def covers(record: Nsec, name: WireName, zone: WireName) -> bool:
    """Return whether *name* lies in the gap after *record*, so that it has no records; it may still
    be an empty non-terminal."""
    if not is_subdomain(name, zone) or _hides(record, name):
        return False
    wanted = canonical_key(name)
    if canonical_key(record.owner) >= wanted:
        return False
    return record.next_name == zone or wanted < canonical_key(record.next_name)


def _hides(record: Nsec, name: WireName) -> bool:
    """Return whether *name* is below a delegation or DNAME at the owner of *record*, which then
    proves nothing about it (RFC 6840 section 4.1)."""
    if not record.has(DNAME) and (not record.has(NS) or record.has(SOA)):
        return False
    return name != record.owner and is_subdomain(name, record.owner)


def _covering(records: Iterable[Nsec], name: WireName, zone: WireName) -> Nsec | None:
    return next((record for record in records if covers(record, name, zone)), None)


def _is_within_zone(record: Nsec, zone: WireName) -> bool:
    return is_subdomain(record.owner, zone) and is_subdomain(record.next_name, zone)


def _prove_at(record: Nsec, qname: WireName, qtype: int) -> Proof | None:
    # Also with NXNAME (RFC 9824), the record only proves NODATA to a client that validates.
    if not allows_absence(record, qname, qtype):
        return None
    return Proof(Absence.TYPE, is_cut=record.has(NS))


def allows_absence(record: Nsec | Nsec3, name: WireName, qtype: int) -> bool:
    """Return whether a record at *name* proves that the name has no *qtype*.

    A record that lists CNAME proves nothing, since the CNAME would have been the answer.  At a
    delegation, the parent zone's record can deny only DS, and the child zone's record only the
    other types (RFC 6840 section 4.4).
    """
    if qtype == ANY:
        return _lists_only_denial_types(record)
    if record.has(qtype) or record.has(CNAME):
        return False
    if qtype == DS:
        return not record.has(SOA) or name == ROOT
    return not record.has(NS) or record.has(SOA)


def _lists_only_denial_types(record: Nsec | Nsec3) -> bool:
    allowed = {RRSIG, NSEC, NXNAME}
    offset = 0
    while offset < len(record.types):
        window, size = record.types[offset], record.types[offset + 1]
        for at, octet in enumerate(record.types[offset + 2 : offset + 2 + size]):
            for bit in range(8):
                if octet & 0x80 >> bit and window << 8 | at << 3 | bit not in allowed:
                    return False
        offset += 2 + size
    return True
