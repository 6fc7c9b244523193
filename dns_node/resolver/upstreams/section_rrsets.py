"""Groups the records of a section into RRsets."""

from collections.abc import Iterable

import msgspec

from dns_node.resolver.question import OwnedRRset
from dns_node.wire.messages import Record
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import RRSIG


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
