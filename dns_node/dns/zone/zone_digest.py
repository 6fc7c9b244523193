"""Computes and verifies whole-zone digests (ZONEMD, RFC 8976)."""

import hashlib
from collections.abc import Iterable
from typing import Final

import msgspec

from dns_node.wire.codes import IN
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import RRSIG, SOA, ZONEMD
from dns_node.wire.soa import soa_serial

SIMPLE: Final = 1
"""The scheme that hashes all records in one go (section 2.2.2)."""
SHA384, SHA512 = 1, 2
HASHES: Final = {SHA384: hashlib.sha384, SHA512: hashlib.sha512}

_HASHED_AT_ONCE: Final = 64 * 1024
"""Octets per hash update.  The GIL is released during an update, so other threads can run."""

_HEAD_OCTETS: Final = 6
"""Size of the serial, scheme and hash algorithm fields."""

Rows = Iterable[tuple[WireName, Node]]


class ZoneDigest(msgspec.Struct, frozen=True, gc=False):
    """The data of a ZONEMD record (section 2.2)."""

    serial: int
    scheme: int
    algorithm: int
    digest: bytes

    @property
    def is_known(self) -> bool:
        """Whether its scheme and hash algorithm are supported."""
        return self.scheme == SIMPLE and self.algorithm in HASHES


def parse_digests(apex_node: Node | None) -> list[ZoneDigest]:
    """Return the ZONEMD records of a zone's apex."""
    found = (apex_node or {}).get(ZONEMD)
    return [
        ZoneDigest(int.from_bytes(rdata[:4], "big"), rdata[4], rdata[5], rdata[6:])
        for rdata in (found.rdatas if found else ())
        if len(rdata) > _HEAD_OCTETS
    ]


def make_digest_rrset(soa: RRset, digest: bytes) -> RRset:
    """Return an unsigned ZONEMD RRset with the SHA-384 *digest*, for the zone with this *soa*."""
    rdata = soa_serial(soa.rdatas[0]).to_bytes(4, "big") + bytes((SIMPLE, SHA384)) + digest
    return RRset(ZONEMD, soa.ttl_s, (rdata,))


def compute_digest(apex: WireName, rows: Rows, algorithm: int = SHA384) -> bytes:
    """Return the digest of the zone at *apex* with all of *rows*, in canonical order of the owners,
    by one of `HASHES` (section 3.3).  ZONEMD records of the apex may be among them."""
    hasher = HASHES[algorithm]()
    parts: list[bytes] = []
    size = 0
    for owner, node in rows:
        if owner == apex:
            node = {rrtype: rrset for rrtype, rrset in node.items() if rrtype != ZONEMD}
        octets = compose_records(owner, node)
        parts.append(octets)
        size += len(octets)
        if size >= _HASHED_AT_ONCE:
            hasher.update(b"".join(parts))
            parts, size = [], 0
    hasher.update(b"".join(parts))
    return hasher.digest()


def compose_records(owner: WireName, node: Node) -> bytes:
    """Return the records of *node* as they are hashed: on the wire without compression, by type,
    then by data (RFC 4034 section 6.3, RFC 8976 section 3.3.2)."""
    before: list[bytes] = []
    signatures: list[bytes] = []
    after: list[bytes] = []
    for rrtype in sorted(node):
        rrset = node[rrtype]
        fields = owner, (rrtype << 48 | IN << 32 | rrset.ttl_s).to_bytes(8, "big")
        start = b"".join(fields)
        parts = before if rrtype < RRSIG else after
        for rdata in rrset.rdatas:
            parts += (start, len(rdata).to_bytes(2, "big"), rdata)
        if rrset.signatures:
            # RRSIG rdata starts with the covered type, so type order is also rdata order.
            start = owner + (RRSIG << 48 | IN << 32 | rrset.ttl_s).to_bytes(8, "big")
            for rdata in rrset.signatures:
                signatures += (start, len(rdata).to_bytes(2, "big"), rdata)
    return b"".join((*before, *signatures, *after))


def check_zone_digest(apex: WireName, apex_node: Node, rows: Rows) -> str:
    """Verify the zone's ZONEMD records (section 4), and return the reason if verification fails.

    Returns '' if one record matches, or if none has a supported scheme and algorithm.  *rows* is
    read only if a digest must be computed.
    """
    serial = soa_serial(apex_node[SOA].rdatas[0])
    records = parse_digests(apex_node)
    kinds = [(record.scheme, record.algorithm) for record in records]
    known = [record for record in records if record.is_known]
    problem = ""
    possible = []
    for record in known:
        if kinds.count((record.scheme, record.algorithm)) > 1:
            problem = "it has several ZONEMD records with the same scheme and algorithm"
        elif record.serial != serial:
            problem = f"its ZONEMD record is for serial {record.serial}, and its SOA has {serial}"
        else:
            possible.append(record)
    if not possible:
        return problem
    listed = list(rows) if len(possible) > 1 else rows
    if any(record.digest == compute_digest(apex, listed, record.algorithm) for record in possible):
        return ""
    return "the digest in its ZONEMD record does not match its records"
