"""The binary layout of the store's keys and values. Only the encoding of an owner name and its
RRsets is defined elsewhere (`zone.node_row`).

All numbers are unsigned and big-endian, as on the wire. A native reader needs `names`, `zones` and
the first 20 octets of `state`; the tables that only Python reads are in `rows`.

**zones**: ``00 + owner key of the apex`` -> 72 fixed octets: zone id u32, serial u32, flags u16,
negative TTL u32 (s), names u32, records u64, cuts u32, DNAMEs u32, wildcards u32, overlays u16,
digest 32 octets; then kind (u8 length + UTF-8) and origin (u16 length + UTF-8). Then for each
overlay (schema 3): name (u8 length + ASCII), zone id u32, and the counts and digests of its
published and of its edited rows, 56 octets each, in the order above.

**names**: ``zone id u32 + owner key`` -> the row of `node_row`. In addition, under the zone id with
`nsec3.LIST_BIT` set, there is an empty row for the hash of each NSEC3 record
(`nsec3.listed_names`); no digest or count covers these rows.

**meta** ``state`` -> schema u16, zero u16, revision u64, applied index u64, applied term u64, next
zone id u32, history horizon u64, operations horizon u64, digest 32 octets.
"""

import struct
from functools import lru_cache
from hashlib import sha256
from typing import NamedTuple

from msgspec.structs import astuple

from dns_node.dns.zone.node_row import owner_key, parse_owner_key
from dns_node.dns.zone.snapshot import (
    FORMER_OCTETS,
    Overlay,
    SourceHeader,
    SourceKey,
    Tally,
    ZoneHeader,
)
from dns_node.wire.rrset import WireName

STORE_SCHEMA = 21
"""The newest schema that this release reads, for both the store and log entries. Schema 2 preserves
the letter case of names. Schema 3 adds overlays. Schema 4 lets secondary zones contain the invalid
data that other secondary servers also accept. Schema 5 moves notes to a table of their own. Schema
6 allows more large settings. Schemas 6 to 8 add settings that older releases would ignore. Schema 9
marks derived records with a field. Schemas 10 and 11 add settings. Schema 12 adds checksums.
Schema 13 lets parts of the history, and outcomes, expire. Schema 14 gives devices and views ids.
Schema 15 keeps routes in a table, and adds settings. Schema 16 adds a setting, and a copy of the
root zone no longer encloses names. Schema 17 allows a login in the URL of the webhook, and has new
rules for the zones of DirectAdmin (`owner.PANEL_RULES_SINCE`). Schema 18 keeps each secondary zone
of the settings in a row, encrypts DNSSEC keys again in batches, deletes renewals early, and has
the precondition `MemberHasRole`. Schema 19 records which zones are private and who owned a zone,
nests views, hides roaming ids and the keys in URLs, and restricts ALIAS and PTR records. Schema
20 keeps one base for each zone file, suspends zones that have lost their source, narrows the
exceptions in blocking, and remembers the export of an earlier cluster key. Schema 21 names the rows
of secondary zones by their zones, and lets a zone of the cluster become a secondary zone."""

PREVIOUS_SCHEMA = 21
"""The `STORE_SCHEMA` of `PREVIOUS_RELEASE`. A peer that cannot read it is refused, and features
make no changes until the store has it. Only replay, and code that reads data, meet a lower one."""
PREVIOUS_RELEASE = "2.0"

ROOT_COPY_SINCE = 16
"""The first schema in which a copy of the root zone encloses no names."""
EXPIRY_SINCE = 13
CHECKSUMS_SINCE = 12
"""The first schema in which every row (see `checksums`) and every log entry has a checksum."""
OLDEST_SCHEMA = 1
"""The oldest schema that this release reads, and the initial schema of a new store.

A log entry upgrades the cluster to a newer schema once every member supports it. In a new cluster,
the first entry does so (`members.membership`).
"""

_U16 = struct.Struct("!H")
_U32 = struct.Struct("!I")
_ZONE = struct.Struct("!IIHIIQIIIH32s")
_TALLY = struct.Struct("!IQIII32s")
_OVERLAY = struct.Struct("!I" + 2 * "IQIII32s")
_SOURCE = struct.Struct("!I32sQBBHB")
_STATE = struct.Struct("!H2xQQQIQQ32s")
assert _ZONE.size == 72


def compose_name_key(zone_id: int, owner: WireName) -> bytes:
    """Return the key of *owner*'s row in table `names`, at most 508 octets."""
    return _U32.pack(zone_id) + owner_key(owner)


def zone_id_prefix(zone_id: int) -> bytes:
    """Return the 4 octets with which all keys of *zone_id* in table `names` begin."""
    return _U32.pack(zone_id)


def compose_zone_key(apex: WireName) -> bytes:
    """Return the key of the zone at *apex* in table `zones` (never empty, not even the root's)."""
    return b"\0" + owner_key(apex)


def parse_zone_key(key: bytes) -> WireName:
    """Return the apex of a key of table `zones`."""
    assert key[:1] == b"\0"
    return parse_owner_key(key[1:])


def store_row_hash(table: bytes, key: bytes, value: bytes) -> int:
    """Return the SHA-256, as an integer, of one row of a table that the store's digest covers."""
    return int.from_bytes(sha256(table + b"\0" + _U16.pack(len(key)) + key + value).digest(), "big")


def compose_zone(header: ZoneHeader) -> bytes:
    """Encode a zone's *header* as a value of the table `zones`."""
    kind, origin = header.kind.encode(), header.origin.encode()
    fixed = _ZONE.pack(
        header.zone_id,
        header.serial,
        header.flags,
        header.negative_ttl_s,
        header.names,
        header.records,
        header.cuts,
        header.dnames,
        header.wildcards,
        len(header.overlays),
        header.digest,
    )
    assert len(header.digest) == 32
    overlays = map(_compose_overlay, header.overlays)
    return b"".join((fixed, bytes((len(kind),)), kind, _U16.pack(len(origin)), origin, *overlays))


def _compose_overlay(overlay: Overlay) -> bytes:
    name = overlay.name.encode()
    tallies = (_TALLY.pack(*astuple(each)) for each in (overlay.published, overlay.edited))
    return b"".join((bytes((len(name),)), name, _U32.pack(overlay.zone_id), *tallies))


def _parse_overlay(value: bytes, at: int) -> tuple[Overlay, int]:
    """Return the overlay encoded at offset *at*, and the offset of its end."""
    name_end = at + 1 + value[at]
    fields = _OVERLAY.unpack_from(value, name_end)
    published, edited = Tally(*fields[1:7]), Tally(*fields[7:])
    overlay = Overlay(value[at + 1 : name_end].decode(), fields[0], edited, published)
    return overlay, name_end + _OVERLAY.size


def parse_zone(value: bytes) -> ZoneHeader:
    """Decode a zone header from a value of the table `zones`."""
    (
        zone_id,
        serial,
        flags,
        negative_ttl_s,
        names,
        records,
        cuts,
        dnames,
        wildcards,
        count,
        digest,
    ) = _ZONE.unpack_from(value)
    kind_end = 73 + value[72]
    at = kind_end + 2 + _U16.unpack_from(value, kind_end)[0]
    origin, overlays = value[kind_end + 2 : at], []
    for _ in range(count):
        overlay, at = _parse_overlay(value, at)
        overlays.append(overlay)
    assert at == len(value)
    return ZoneHeader(
        zone_id,
        serial,
        flags,
        value[73:kind_end].decode(),
        negative_ttl_s,
        names,
        records,
        cuts,
        dnames,
        wildcards,
        digest,
        origin.decode(),
        tuple(overlays),
    )


def parse_zone_records(value: bytes) -> int:
    """Return the record count from an encoded zone header, without parsing the other fields."""
    return int.from_bytes(value[18:26])


@lru_cache(maxsize=1024)
def compose_source_key(key: SourceKey) -> bytes:
    """Return the key in the table `files` for the zone file *key*. It is a 32-octet hash, because a
    path may be longer than LMDB's longest key."""
    return sha256(b"\0".join((key.node.encode(), key.path.encode(), key.origin))).digest()


def compose_source(key: SourceKey, header: SourceHeader) -> bytes:
    """Encode the state of a managed zone file as a value of the table `files`.

    The fields are: zone id u32, digest 32 octets, revision u64, listed flag u8; the lengths of node
    u8, path u16 and zone apex u8; then node, path and zone apex. If changes from the file were
    undone, the digest of the file's contents at that time follows. Any former digests come
    last, with their number as u8, which makes the size of these two fields odd.
    """
    node, path = key.node.encode(), key.path.encode()
    sizes = (len(node), len(path), len(key.origin))
    fixed = _SOURCE.pack(header.zone_id, header.digest, header.revision, header.is_listed, *sizes)
    former = (*header.former, bytes([len(header.former)])) if header.former else ()
    return b"".join((fixed, node, path, key.origin, header.undone, *former))


def parse_source(value: bytes) -> tuple[SourceKey, SourceHeader]:
    """Decode a value of the table `files` into the key and the header of a managed zone file."""
    zone_id, digest, revision, is_listed, *sizes = _SOURCE.unpack_from(value)
    node_size, path_size, origin_size = sizes
    path_at = _SOURCE.size + node_size
    origin_at = path_at + path_size
    undone_at = origin_at + origin_size
    former_at = _former_at(value, undone_at)
    undone, starts = value[undone_at:former_at], range(former_at, len(value) - 1, FORMER_OCTETS)
    former = tuple(value[at : at + FORMER_OCTETS] for at in starts)
    assert len(undone) in (0, len(digest))
    node, path = value[_SOURCE.size : path_at].decode(), value[path_at:origin_at].decode()
    header = SourceHeader(zone_id, digest, revision, bool(is_listed), undone, former)
    return SourceKey(node, path, value[origin_at:undone_at]), header


def _former_at(value: bytes, undone_at: int) -> int:
    has_former = (len(value) - undone_at) % 2
    return len(value) - 1 - value[-1] * FORMER_OCTETS if has_former else len(value)


class ImportedFile(NamedTuple):
    """The part of a row of the table `files` that is needed to tell whether a zone file has changed
    since its last import.

    *origin* is the apex of the file's zone. *digest* is the digest of the last import, or b'' if
    part of that import has since been undone.
    """

    node: str
    path: str
    origin: WireName
    digest: bytes
    is_listed: bool


def parse_import(value: bytes) -> ImportedFile:
    """Parse a row of table `files` into an `ImportedFile`; twice as fast as `parse_source`."""
    _, digest, _, is_listed, node_size, path_size, origin_size = _SOURCE.unpack_from(value)
    path_at = _SOURCE.size + node_size
    origin_at = path_at + path_size
    end = origin_at + origin_size
    return ImportedFile(
        value[_SOURCE.size : path_at].decode(), value[path_at:origin_at].decode(),
        value[origin_at:end], digest if _former_at(value, end) == end else b"", bool(is_listed),
    )  # fmt: skip


def compose_state(
    revision: int,
    applied_index: int,
    applied_term: int,
    next_zone_id: int,
    history_horizon: int,
    operations_horizon: int,
    digest: bytes,
    schema: int = OLDEST_SCHEMA,
) -> bytes:
    """Encode the store's global state as the value of the row ``state`` in the table `meta`."""
    assert len(digest) == 32
    return _STATE.pack(
        schema,
        revision,
        applied_index,
        applied_term,
        next_zone_id,
        history_horizon,
        operations_horizon,
        digest,
    )


def parse_state(value: bytes) -> tuple[int, int, int, int, int, int, int, bytes]:
    """Decode the store's global state into (schema, revision, applied index, applied term, next
    zone id, history horizon, operations horizon, digest)."""
    schema, revision, index, term, next_zone_id, history, operations, digest = _STATE.unpack(value)
    return schema, revision, index, term, next_zone_id, history, operations, digest
