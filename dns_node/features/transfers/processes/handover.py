"""The file in which the transfer process passes secondary zones to the node, which then proposes
them to the Raft log.

The file holds a list of `Handover` and, for one large zone, slices of rows in the encoding of
`StageRows`. Each part is prefixed with its size in 4 octets.
"""

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import IO, Final

import msgspec

from dns_node.store.private_files import new_file
from dns_node.wire.rrset import RRset, WireName

DIRECTORY: Final = "copies"
"""The subdirectory of the data directory for transferred zones and their refresh state."""

OUTDATED: Final = "outdated"
"""The node's reply if the stored zone no longer matches the *base* of a `Handover`."""

Rows = tuple[tuple[WireName, RRset], ...]


class Handover(msgspec.Struct, frozen=True, array_like=True):
    """A new version of the secondary zone at *apex*. *origin* is the zone's owner, a serialized
    `Secondary`.

    *base* is the (zone id, serial) of the version that it replaces, None for a new zone. *adds* and
    *removes* are the RRsets to import, and *mode* says how (see `zone_files.Import`).

    A large zone has no *adds* or *removes*; its rows follow in the file as slices. *digest* is then
    the digest of all rows, and *names* the number of names.
    """

    apex: WireName
    origin: str
    serial: int
    base: tuple[int, int] | None
    mode: str
    adds: Rows = ()
    removes: Rows = ()
    digest: bytes = b""
    names: int = 0


def write_handover(
    path: Path, handovers: Sequence[Handover], slices: Iterable[msgspec.Raw] = ()
) -> None:
    """Write transferred zone versions to *path*, for the node to commit. Raises OSError."""
    with new_file(path) as file:
        _write(file, msgspec.msgpack.encode(handovers))
        for rows in slices:
            _write(file, bytes(rows))


def read_handover(path: Path) -> tuple[list[Handover], Iterator[msgspec.Raw]]:
    """Return the zones and a lazy iterator over the row slices, and delete the file.  Raises
    OSError, and ValueError if the file is corrupt."""
    file = path.open("rb")
    os.unlink(path)
    return msgspec.msgpack.decode(_read(file), type=list[Handover]), _slices(file)


def _slices(file: IO[bytes]) -> Iterator[msgspec.Raw]:
    with file:
        while octets := _read(file):
            yield msgspec.Raw(octets)


def _write(file: IO[bytes], octets: bytes) -> None:
    file.write(len(octets).to_bytes(4, "big"))
    file.write(octets)


def _read(file: IO[bytes]) -> bytes:
    return file.read(int.from_bytes(file.read(4), "big"))
