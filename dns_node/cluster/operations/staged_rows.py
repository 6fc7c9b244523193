"""Encoding and validation of the rows of a large zone that is uploaded over several log entries.

The native module validates and converts rows in the common case.  This module and `staging` are the
reference implementation, and decode all other rows.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.node_row import DIGEST_MODULUS
from dns_node.dns.zone.snapshot import Tally
from dns_node.native_module import find_module
from dns_node.store.rows import StageHeader
from dns_node.wire.rrset import RRset, WireName

Rows = tuple[tuple[WireName, tuple[RRset, ...]], ...]

KEY_PREFIX_OCTETS: Final = 4
"""Length of the zone id that prefixes each key of the table `names`."""

_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(Rows)


@dataclass(frozen=True, slots=True)
class ComposedRows:
    """A batch of zone rows, encoded and ready for LMDB. *of_zones* has a sorted list of (key,
    value) for each zone id that gets a copy; *tally* has the counts and digest of one copy."""

    of_zones: tuple[list[tuple[bytes, bytes]], ...]
    tally: Tally

    @property
    def first(self) -> bytes:
        """The sort key of the first owner name in the batch."""
        return self.of_zones[0][0][0][KEY_PREFIX_OCTETS:]

    @property
    def last(self) -> bytes:
        """The sort key of the last owner name in the batch."""
        return self.of_zones[0][-1][0][KEY_PREFIX_OCTETS:]


def encode_rows(rows: Iterable[tuple[WireName, tuple[RRset, ...]]]) -> msgspec.Raw:
    """Return the encoding of *rows*."""
    return msgspec.Raw(_encoder.encode(tuple(rows)))


def parse_rows(encoded: msgspec.Raw) -> Rows | None:
    """Decode the rows; return None if *encoded* is malformed."""
    try:
        return _decoder.decode(encoded)
    except NOT_MSGPACK:
        return None


@lru_cache(maxsize=4)
def are_sound(encoded: bytes) -> bool:
    """Return True if the native module confirms that the rows are well-formed.  Cached, because
    each command is checked on arrival and again during evaluation."""
    native = find_module()
    return native is not None and native.are_sound(encoded)


def compose_rows(
    encoded: msgspec.Raw, stage: StageHeader, limits: ZoneLimits
) -> ComposedRows | None:
    """Convert the rows to storage format for the zone ids of *stage*, using the native module.
    Return None if the rows might break a rule or overlap rows that are already staged."""
    native = find_module()
    if native is None:
        return None
    ids = tuple(filter(None, (stage.zone_id, stage.shadow_zone_id)))
    found = native.compose_rows(bytes(encoded), ids, limits.records_per_type, limits.types_per_name)
    if found is None or not found[0][0]:
        return None
    composed = ComposedRows(tuple(found[0]), Tally(*found[1]))
    is_apart = composed.first > stage.last or composed.last < stage.first
    return composed if is_apart or not stage.tally.names else None


def add_tallies(one: Tally, other: Tally) -> Tally:
    """Combine the record counts and digests of two disjoint parts of a zone."""
    digest = int.from_bytes(one.digest, "big") + int.from_bytes(other.digest, "big")
    return Tally(
        one.names + other.names,
        one.records + other.records,
        one.cuts + other.cuts,
        one.dnames + other.dnames,
        one.wildcards + other.wildcards,
        (digest % DIGEST_MODULUS).to_bytes(32, "big"),
    )
