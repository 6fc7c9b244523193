"""The binary encoding of an owner name and its RRsets, used in the store and in digests.

**Owner key**: the labels from the root side, each followed by 00; inside a label 00 is written 01
01 and 01 is written 01 02.  Keys sort in the canonical order of names (RFC 4034 section 6.1), an
ancestor's key is a prefix of its descendants' keys, and the longest key is 504 octets.

**Row**: flags u8, zero u8, RRsets u16, records u32; then for each RRset, sorted by type: type u16,
TTL u32 (s), rdatas u16, signatures u16, size u32 of what follows; then each rdata and each
signature as length u16 + octets, like RDLENGTH and RDATA of RFC 1035 section 3.2.1.

**Spelling**: since version 2 of the store's schema, the original letter case follows in a row with
`FLAG_SPELLED`.  For each RRset: size u32 of what follows; the spelled owner as length u8 + octets;
each spelled rdata as length u16 + octets.  The last four octets of the row are the offset of the
spelling.  Digests don't cover it, so zones that differ only in case are equal.
"""

import struct
from collections.abc import Container, Mapping
from functools import lru_cache
from hashlib import sha256
from operator import itemgetter

from msgspec.structs import replace

from dns_node.wire.codes import IN
from dns_node.wire.names import NAME_OCTETS_MAX
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNAME, NS, NSEC3, RRSIG, SOA

DIGEST_MODULUS = 1 << 256

FLAG_APEX = 1
"""The owner has the SOA."""
FLAG_CUT = 2
"""The owner has NS records and is not the apex: a delegation (RFC 1034 section 4.2.1)."""
FLAG_WILDCARD = 4
"""The leftmost label is ``*`` (RFC 4592 section 2.1.1)."""
FLAG_DNAME = 8
"""The owner has a DNAME (RFC 6672)."""
FLAG_NSEC3 = 16
"""The owner has an NSEC3 record (RFC 5155)."""
FLAG_SPELLED = 32
"""The owner or a name in the rdata has upper-case letters."""

_NODE = struct.Struct("!BxHI")
_RRSET = struct.Struct("!HIHHI")
_FIRST_RRSET, _RRSET_HEAD = _NODE.size, _RRSET.size
_FIELDS = struct.Struct("!HHI")
"""The type, class and TTL of a record on the wire."""
_U16 = struct.Struct("!H")
_LENGTHS = [bytes((octets,)) for octets in range(256)]
_U32 = struct.Struct("!I")


@lru_cache(maxsize=4096)
def owner_key(owner: WireName) -> bytes:
    """Encode *owner* as a store key that sorts in canonical DNS order; the root's key is empty."""
    if not (size := owner[0]):
        assert len(owner) == 1, "an owner name is one whole wire name"
        return b""
    assert len(owner) <= NAME_OCTETS_MAX
    label = owner[1 : size + 1].replace(b"\1", b"\1\2").replace(b"\0", b"\1\1")
    return owner_key(owner[size + 1 :]) + label + b"\0"


def parse_owner_key(key: bytes) -> WireName:
    """Return the wire name that `owner_key` made *key* from."""
    found = key.split(b"\0")
    assert not found[-1], "an owner key ends with 00"
    found.pop()
    if b"\1" in key:
        found = [label.replace(b"\1\1", b"\0").replace(b"\1\2", b"\1") for label in found]
    found.reverse()
    owner = b"".join([_LENGTHS[len(label)] + label for label in found]) + b"\0"
    assert len(owner) <= NAME_OCTETS_MAX
    return owner


def compose_node(owner: WireName, node: Node) -> bytes:
    """Serialize the RRsets at *owner* for the store; *node* must not be empty."""
    flags = FLAG_WILDCARD if owner[:2] == b"\1*" else 0
    if SOA in node:
        flags |= FLAG_APEX
    elif NS in node:
        flags |= FLAG_CUT
    if DNAME in node:
        flags |= FLAG_DNAME
    if NSEC3 in node:
        flags |= FLAG_NSEC3
    parts = [b""]
    records = 0
    compose = _compose_apex_rrset if flags & FLAG_APEX else _compose_rrset
    for rrtype in sorted(node):
        rrset = node[rrtype]
        assert rrset.rrtype == rrtype and rrset.rdatas, "a node holds no empty RRset"
        parts.append(compose(rrset))
        records += len(rrset.rdatas)
        if rrset.spelled_owner or rrset.spelled_rdatas:
            flags |= FLAG_SPELLED
    assert records, "an owner without records has no row"
    parts[0] = _NODE.pack(flags, len(node), records)
    row = b"".join(parts)
    if not flags & FLAG_SPELLED:
        return row
    spelling = [_compose_spelling(node[rrtype]) for rrtype in sorted(node)]
    return b"".join((row, *spelling, _U32.pack(len(row))))


def _compose_rrset(rrset: RRset) -> bytes:
    rdatas, signatures = rrset.rdatas, rrset.signatures
    if len(rdatas) == 1 and not signatures:
        body = _U16.pack(len(rdatas[0])) + rdatas[0]
    else:
        body = b"".join([_U16.pack(len(rdata)) + rdata for rdata in rdatas + signatures])
    return _RRSET.pack(rrset.rrtype, rrset.ttl_s, len(rdatas), len(signatures), len(body)) + body


_compose_apex_rrset = lru_cache(maxsize=16)(_compose_rrset)
"""Cached, because each change of a zone rewrites its apex, where only the SOA differs."""


def _compose_spelling(rrset: RRset) -> bytes:
    rdatas = [_U16.pack(len(rdata)) + rdata for rdata in rrset.spelled_rdatas]
    body = b"".join((bytes((len(rrset.spelled_owner),)), rrset.spelled_owner, *rdatas))
    return _U32.pack(len(body)) + body


def parse_node(value: bytes) -> dict[int, RRset]:
    """Return the RRsets of a row of table `names`, by type, in the order of their types."""
    flags, count, records = _NODE.unpack_from(value)
    node: dict[int, RRset] = {}
    at = _FIRST_RRSET
    while len(node) < count:
        rrtype, ttl_s, rdata_count, signature_count, size = _RRSET.unpack_from(value, at)
        at += _RRSET_HEAD
        end = at + size
        if rdata_count == 1 and not signature_count:
            assert (value[at] << 8) + value[at + 1] + 2 == size
            node[rrtype], at = RRset(rrtype, ttl_s, (value[at + 2 : end],)), end
            continue
        found = []
        while at < end:
            start = at + 2
            at = start + (value[at] << 8) + value[at + 1]
            found.append(value[start:at])
        assert at == end and len(found) == rdata_count + signature_count
        items = tuple(found)
        node[rrtype] = RRset(rrtype, ttl_s, items[:rdata_count], items[rdata_count:])
    if flags & FLAG_SPELLED:
        assert at == _end_of_records(value)
        for rrtype, rrset in node.items():
            node[rrtype], at = _parse_spelling(rrset, value, at)
        at += _U32.size
    assert at == len(value) and records >= count
    return node


def parse_rdatas(value: bytes, skipped: Container[int] = ()) -> list[tuple[int, bytes]]:
    """Return (type, canonical rdata) for each record in a row of table `names`, except those of the
    *skipped* types.  Meant for searches, and much faster than `parse_node`."""
    found = []
    at, rrsets = _FIRST_RRSET, value[2] << 8 | value[3]
    while rrsets:
        rrtype, _, count, _, size = _RRSET.unpack_from(value, at)
        start = at + _RRSET_HEAD
        at, rrsets = start + size, rrsets - 1
        while count and rrtype not in skipped:
            end = start + 2 + (value[start] << 8 | value[start + 1])
            found.append((rrtype, value[start + 2 : end]))
            start, count = end, count - 1
    return found


def canonical_records(owner: WireName, value: bytes) -> bytes:
    """Return the records in a row of table `names` at *owner*, in canonical form and order: on the
    wire without compression, by type, then by data (RFC 4034 sections 6.2 and 6.3)."""
    before: list[bytes] = []
    signatures: list[bytes] = []
    after: list[bytes] = []
    at = _FIRST_RRSET
    for _ in range(value[2] << 8 | value[3]):
        rrtype, ttl_s, count, signature_count, _ = _RRSET.unpack_from(value, at)
        at += _RRSET_HEAD
        records, head = before if rrtype < RRSIG else after, owner + _FIELDS.pack(rrtype, IN, ttl_s)
        for number in range(count + signature_count):
            if number == count:
                # RRSIG rdata starts with the covered type, so type order is also rdata order.
                records, head = signatures, owner + _FIELDS.pack(RRSIG, IN, ttl_s)
            start, at = at, at + 2 + (value[at] << 8 | value[at + 1])
            records.append(head + value[start:at])
    return b"".join(before + signatures + after)


def sole_type_mark(rrtype: int) -> tuple[int, ...]:
    """Return the `type_mark` of the rows whose only RRset has *rrtype*."""
    return 0, 1, *rrtype.to_bytes(2)


type_mark = itemgetter(2, 3, _FIRST_RRSET, _FIRST_RRSET + 1)
"""Return the octets of a row that hold its number of RRsets and its first type."""


def _parse_spelling(rrset: RRset, value: bytes, at: int) -> tuple[RRset, int]:
    """Return *rrset* with the letter case stored at offset *at*, and the offset after that
    entry."""
    start = at + _U32.size + 1
    end = at + _U32.size + _U32.unpack_from(value, at)[0]
    at = start + value[start - 1]
    owner, rdatas = value[start:at], []
    while at < end:
        start = at + 2
        at = start + (value[at] << 8) + value[at + 1]
        rdatas.append(value[start:at])
    assert at == end and len(rdatas) in (0, len(rrset.rdatas))
    return replace(rrset, spelled_owner=owner, spelled_rdatas=tuple(rdatas)), end


def _end_of_records(value: bytes) -> int:
    return int.from_bytes(value[-_U32.size :]) if value[0] & FLAG_SPELLED else len(value)


def parse_node_header(value: bytes) -> tuple[int, int, int]:
    """Return (flags, number of RRsets, number of records) of a row of table `names`."""
    flags, count, records = _NODE.unpack_from(value)
    return flags, count, records


def name_row_hash(key: bytes, value: bytes) -> int:
    """Return the SHA-256, as a number, of one row of table `names`.  It covers the owner and the
    RRsets, but neither letter case nor the zone id: equal contents have equal digests."""
    octets = _U16.pack(len(key) - 4) + key[4:] + value[_NODE.size : _end_of_records(value)]
    return int.from_bytes(sha256(octets).digest(), "big")


def node_hash(owner: WireName, node: Node) -> int:
    """Return the hash that the RRsets at *owner* add to a zone's digest; 0 if there are none."""
    if not node:
        return 0
    return name_row_hash(b"\0\0\0\0" + owner_key(owner), compose_node(owner, node))


def rows_digest(rows: Mapping[WireName, Node] | list[tuple[WireName, Node]]) -> bytes:
    """Return a 32-octet digest of the (owner, RRsets) *rows* that does not depend on their order (a
    set digest). It is used in `ZoneHeader.digest`, `Import.digest` and `PublishRows.digest`."""
    total = 0
    for owner, node in rows if isinstance(rows, list) else rows.items():
        total += node_hash(owner, node)
    return (total % DIGEST_MODULUS).to_bytes(32, "big")
