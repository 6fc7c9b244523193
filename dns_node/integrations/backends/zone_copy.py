"""Converts a zone to the text form in which backends store it."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import sha256
from typing import Final, NamedTuple

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.wire.names import name_text, relative_text
from dns_node.wire.rdata import parse_type, rdata_text, spell_master_rdata, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import RRSIG

KNOWN_TO_ALL: Final = frozenset((
    "A", "AAAA", "CAA", "CNAME", "DNAME", "DNSKEY", "DS", "HINFO", "LOC", "MX", "NAPTR", "NS",
    "NSEC", "NSEC3", "NSEC3PARAM", "PTR", "RP", "RRSIG", "SOA", "SRV", "SSHFP", "TLSA", "TXT",
))  # fmt: skip
"""The record types whose mnemonics and presentation format every nameserver can parse."""
_TYPES_INSIDE: Final = {"RRSIG": slice(1), "NSEC": slice(1, None), "NSEC3": slice(5, None)}
"""For types whose rdata contains type mnemonics, the slice of the rdata's words that holds them."""


class RecordText(NamedTuple):
    """One record: its *owner* relative to the zone (``@``: the apex), and *data* with absolute
    names."""

    owner: str
    ttl_s: int
    type: str
    data: str


@dataclass(frozen=True, slots=True)
class ZoneCopy:
    """A zone in text form. *name* has the final dot, and the SOA is the first of the *records*."""

    name: str
    version: str
    serial: int
    records: tuple[RecordText, ...]


def version_of(header: ZoneHeader) -> str:
    """Return a version string that identifies the zone's contents: its digest and its serial."""
    return f"{header.digest.hex()[:40]}-{header.serial}"


def copy_zone(
    apex: WireName, header: ZoneHeader, nodes: Iterable[tuple[WireName, Node]]
) -> ZoneCopy:
    """Return the zone at *apex* as text, with its signatures."""
    records = sorted(_records(apex, nodes), key=lambda record: record.type != "SOA")
    return ZoneCopy(name_text(apex), version_of(header), header.serial, tuple(records))


def _records(apex: WireName, nodes: Iterable[tuple[WireName, Node]]) -> Iterator[RecordText]:
    for owner, node in nodes:
        for rrtype, rrset in node.items():
            name = relative_text((rrset.spelled_owner or owner)[: -len(apex)] + apex, apex)
            mnemonic = type_text(rrtype)
            for rdata in rrset.written_rdatas:
                yield RecordText(name, rrset.ttl_s, mnemonic, rdata_text(rrtype, rdata))
            for rdata in rrset.signatures:
                yield RecordText(name, rrset.ttl_s, "RRSIG", rdata_text(RRSIG, rdata))


def compose_zone_file(copy: ZoneCopy) -> bytes:
    """Return the zone as a master file (RFC 1035 section 5)."""
    lines = [
        "; dns-node writes this file, and overwrites all changes. Change the zone there.",
        f"$ORIGIN {copy.name}",
        *(
            f"{owner} {ttl_s} IN {_portable(kind, data)}"
            for owner, ttl_s, kind, data in copy.records
        ),
    ]
    return ("\n".join(lines) + "\n").encode()


def _portable(kind: str, data: str) -> str:
    """Format the type and rdata so that every server can parse them. A server refuses the whole
    zone for one unknown type or parameter name, so uncommon types use the generic syntax of RFC
    3597."""
    inside = data.split()[_TYPES_INSIDE[kind]] if kind in _TYPES_INSIDE else ()
    if kind in KNOWN_TO_ALL and KNOWN_TO_ALL.issuperset(inside):
        return f"{kind} {data}"
    rrtype = parse_type(kind)
    rdata = spell_master_rdata(rrtype, data, signatures=True)
    return f"TYPE{rrtype} \\# {len(rdata)} {rdata.hex()}".rstrip()


def checksum_of(records: Iterable[tuple[object, ...]]) -> str:
    """Return a checksum of *records* that does not depend on their order."""
    digest = sha256()
    for line in sorted("\t".join(map(str, record)) for record in records):
        digest.update(line.encode(errors="surrogateescape") + b"\n")
    return digest.hexdigest()[:40]
