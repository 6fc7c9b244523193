"""Messages between the workers of a node and its process `shared_cache.process`.

Each message is one packet of a UNIX socket (SOCK_SEQPACKET): MessagePack, with a tag.  Only this
node's processes can open the socket, so its messages are trusted.
"""

from typing import Final

import msgspec

from dns_node.resolver.cache.rrset_entry import RRsetEntry, RRsetKey

SOCKET: Final = "shared-cache.sock"
"""The name of the socket in the data directory."""

PACKET_OCTETS_MAX: Final = 64 * 1024
ENTRY_OCTETS_MAX: Final = 16 * 1024
"""Maximum size of a shared cache entry, so that the response to a lookup fits into one packet."""

SKEW_MS: Final = 60_000
"""Tolerance for differences between the clocks of the nodes."""

Row = tuple[RRsetKey, bytes, float, int]
"""An entry of the RRset cache: key, data, expiry (Unix time of this machine, s) and state."""


def is_misdated(flushed_ms: int, now_ms: int) -> bool:
    """Return whether the flush at *flushed_ms* was dated by a clock that was ahead. If it counted,
    the shared cache would be useless until that date."""
    return flushed_ms > now_ms + SKEW_MS


class Lookup(msgspec.Struct, frozen=True, array_like=True, tag="look"):
    """A worker's request for the entries with *keys*; the response is `Hits` with the same
    *number*.

    Workers in the same *group* have the same resolver settings. *flushed_ms* is the cluster time of
    the latest cache flush that the worker knows of.
    """

    number: int
    group: bytes
    flushed_ms: int
    keys: tuple[RRsetKey, ...]


class Hits(msgspec.Struct, frozen=True, array_like=True, tag="hits"):
    """The entries that were found for a `Lookup`, negative ones too."""

    number: int
    rows: tuple[Row, ...]


class Learnt(msgspec.Struct, frozen=True, array_like=True, tag="learnt"):
    """Publishes a worker's new cache entries to the workers with the same settings (*group*)."""

    group: bytes
    rows: tuple[Row, ...]


class Availability(msgspec.Struct, frozen=True, array_like=True, tag="is"):
    """Notifies a worker whether the shared cache is currently available for lookups."""

    is_on: bool


FromWorker = Lookup | Learnt
ToWorker = Hits | Availability

compose_message: Final = msgspec.msgpack.Encoder().encode
parse_from_worker: Final = msgspec.msgpack.Decoder(FromWorker).decode
parse_to_worker: Final = msgspec.msgpack.Decoder(ToWorker).decode


def row_of(entry: RRsetEntry) -> Row:
    """Convert *entry* to the tuple used in messages."""
    return entry.key, entry.packed, entry.expires_s, entry.state
