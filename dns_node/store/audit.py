"""Integrity check: read a whole store and compare its rows with the stored digests and counts."""

import struct
from collections.abc import Iterator

import msgspec

from dns_node.dns.zone import node_row
from dns_node.dns.zone.snapshot import Tally, ZoneHeader
from dns_node.store import layout
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.tallies import TallyBuilder, tally_of
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial

DIGESTED = "zones", "files", "members", "tokens", "secrets"
"""The digest of the store is the sum over the rows of these tables and of the snapshot's
`key_tables` (see `store.transaction`)."""

_UNREADABLE = AssertionError, IndexError, ValueError, struct.error, msgspec.MsgspecError


def audit(snapshot: LmdbSnapshot) -> list[str]:
    """Return one line for each fault in the store that *snapshot* sees, or [] if there is none.
    This reads all records of every zone that is being served."""
    try:
        found = [
            line for apex, header in snapshot.zones() for line in _zone(snapshot, apex, header)
        ]
        if compute_digest(snapshot) != snapshot.digest():
            found.append("the rows of the store do not match its stored digest")
        return found
    except _UNREADABLE as error:
        return [f"a row can't be read: {error!r}"]


def compute_digest(snapshot: LmdbSnapshot) -> str:
    """Return the digest of the store, computed from its rows: 64 hexadecimal digits."""
    total = 0
    for table in (*DIGESTED, *snapshot.key_tables()):
        for key, value in snapshot.rows_of(table):
            total += layout.store_row_hash(table.encode(), key, value)
    return (total % node_row.DIGEST_MODULUS).to_bytes(32, "big").hex()


def _count(snapshot: LmdbSnapshot, zone_id: int) -> Tally:
    tallying = TallyBuilder(Tally())
    prefix = layout.zone_id_prefix(zone_id)
    for key, row in snapshot.rows_of("names", prefix):
        if not key.startswith(prefix):
            break
        node_row.parse_node(row)
        tallying.put(key, row)
    return tallying.result()


def _zone(snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader) -> Iterator[str]:
    name = name_text(apex)
    for overlay in header.overlays:
        counted = _count(snapshot, overlay.zone_id), _count(snapshot, overlay.published_id)
        if counted != (overlay.edited, overlay.published):
            yield f"zone {name} has records for {overlay.name} that do not match its header"
    found = _count(snapshot, header.zone_id)
    if found != tally_of(header):
        yield (f"zone {name} has {found.records} records of digest {found.digest.hex()[:16]}, "
               f"but its header says {header.records} of {header.digest.hex()[:16]}")  # fmt: skip
    soa = (snapshot.node(header.zone_id, apex) or {}).get(SOA)
    if soa is None or soa_serial(soa.rdatas[0]) != header.serial:
        yield f"zone {name} has serial {header.serial} in its header, but not in its SOA record"
