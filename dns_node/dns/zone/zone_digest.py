"""Computes and verifies whole-zone digests (ZONEMD, RFC 8976)."""

import hashlib
import struct
from collections.abc import Iterable
from typing import Final

import msgspec

from dns_node.dns.zone.node_row import canonical_records, compose_node, parse_node
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA, ZONEMD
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
    composed = ((owner, compose_node(owner, node)) for owner, node in rows if node)
    return digest_stored(apex, composed, algorithm)


def digest_stored(
    apex: WireName, rows: Iterable[tuple[WireName, bytes]], algorithm: int = SHA384
) -> bytes:
    """Like `compute_digest`, for owners with their encoded *rows* (`node_row`)."""
    hasher, pending = HASHES[algorithm](), bytearray()
    for owner, row in rows:
        pending += _apex_records(apex, row) if owner == apex else canonical_records(owner, row)
        if len(pending) >= _HASHED_AT_ONCE:
            hasher.update(pending)
            pending.clear()
    hasher.update(pending)
    return hasher.digest()


def _apex_records(apex: WireName, row: bytes) -> bytes:
    """Return the records of the apex that the digest covers (section 3.3.1)."""
    node = parse_node(row)
    node.pop(ZONEMD, None)
    return canonical_records(apex, compose_node(apex, node)) if node else b""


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
    try:
        if any(each.digest == compute_digest(apex, listed, each.algorithm) for each in possible):
            return ""
    except struct.error:  # The zone has not been validated, as with a feed.
        return "it has an RRset that is too large"
    return "the digest in its ZONEMD record does not match its records"
