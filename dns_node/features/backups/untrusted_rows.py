"""The output of the process that reads an untrusted store: plain rows, to be checked like any
input.

Each message is its size (u32, big-endian) followed by msgpack.  The last one is `End` or `Trouble`.
"""

import struct
from collections.abc import Iterator
from typing import BinaryIO

import msgspec

from dns_node.diagnostics.printable import printable
from dns_node.wire.rrset import RRset, WireName

MESSAGE_OCTETS_MAX = 64 << 20
TEXT_OCTETS_MAX = 4096


class Summary(msgspec.Struct, frozen=True, array_like=True, tag="summary"):
    """The identity and state of a store. *earliest* is the earliest revision that its history
    reaches, and *findings* lists the faults that the consistency check (`audit`) found.
    *accounts* and *zones_with_keys* count the accounts, and the zones that have DNSSEC keys."""

    cluster_uuid: str
    revision: int
    applied_index: int
    digest: str
    earliest: int
    findings: tuple[str, ...]
    accounts: int
    zones_with_keys: int


class Zone(msgspec.Struct, frozen=True, array_like=True, tag="zone"):
    """Marks the start of the zone at *apex* in the stream. Its records follow as `ZoneRows`.
    *origin* is the stored form of its owner."""

    apex: WireName
    origin: str = ""


class ZoneRows(msgspec.Struct, frozen=True, array_like=True, tag="rows"):
    """A batch of the records of the preceding `Zone`, as (owner name, RRsets) pairs."""

    rows: tuple[tuple[WireName, tuple[RRset, ...]], ...]


class OverlayRows(msgspec.Struct, frozen=True, array_like=True, tag="layer"):
    """The records of a view, or the pools, of the preceding `Zone`. *edited* has the rows as users
    entered them, and *published* the rows as served (None unless the zone is signed)."""

    name: str
    edited: ZoneRows
    published: ZoneRows | None


class KeyValue(msgspec.Struct, frozen=True, array_like=True, tag="value"):
    """One key of the key-value store."""

    key: str
    value: str


class Setting(msgspec.Struct, frozen=True, array_like=True, tag="setting"):
    """One cluster setting that differs from its default."""

    name: str
    value: str


class Serial(msgspec.Struct, frozen=True, array_like=True, tag="serial"):
    """The SOA serials of a zone, which may have been deleted since; see `KnownSerial`."""

    apex: WireName
    latest: int
    published: int


class Trouble(msgspec.Struct, frozen=True, array_like=True, tag="trouble"):
    """Reading failed; *text* says why."""

    text: str


class End(msgspec.Struct, frozen=True, array_like=True, tag="end"):
    """Marks the successful end of the stream. *revision* is the store revision that was read."""

    revision: int


RowMessage = Summary | Zone | ZoneRows | OverlayRows | KeyValue | Setting | Serial | Trouble | End

_SIZE = struct.Struct("!I")
_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(RowMessage)


class BadMessageError(Exception):
    """The stream is malformed, incomplete or too long."""


def compose_row_message(message: RowMessage) -> bytes:
    """Serialize *message*, with a length prefix, for the reading process's output."""
    octets = _encoder.encode(message)
    return _SIZE.pack(len(octets)) + octets


def parse_row_messages(stream: BinaryIO, octets_max: int) -> Iterator[RowMessage]:
    """Yield the messages in *stream*, up to and including `End` or `Trouble`.

    Raises BadMessageError if the stream is malformed or exceeds *octets_max*. The limit is needed
    because a store whose pages form a cycle would produce an endless stream.
    """
    while True:
        head = stream.read(_SIZE.size)
        size = _SIZE.unpack(head)[0] if len(head) == _SIZE.size else 0
        octets_max -= size
        is_right = 0 < size <= MESSAGE_OCTETS_MAX and octets_max >= 0
        octets = stream.read(size) if is_right else b""
        if not octets or len(octets) < size:
            raise BadMessageError
        try:
            message = _decoder.decode(octets)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            raise BadMessageError from None
        yield message
        if isinstance(message, End | Trouble):
            return


def printable_start(text: str) -> str:
    """Return the beginning of *text*, which may come from an attacker, safe to print on a
    terminal."""
    return printable(text[:TEXT_OCTETS_MAX])
