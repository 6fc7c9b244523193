"""The read interface of the store, and the metadata of zones and zone files."""

from collections.abc import Iterator
from typing import Protocol

import msgspec

from dns_node.wire.rrset import Node, WireName

AUTO = 1
"""Zone flag: the zone was created because a name was added, and disappears with its last record."""
SUSPENDED = 2
"""Zone flag: the zone is kept, but not served. The store derives it from a note (`suspension`)."""
FORMER_OCTETS = 8


class Tally(msgspec.Struct, frozen=True, array_like=True):
    """Summary of the stored records of a zone or overlay.  *digest* is the 32-octet sum of the row
    hashes."""

    names: int = 0
    records: int = 0
    cuts: int = 0
    dnames: int = 0
    wildcards: int = 0
    digest: bytes = bytes(32)


class Overlay(msgspec.Struct, frozen=True, array_like=True):
    """Records that are stored in addition to a base zone, for the view called *name* or for the
    zone's pools.

    Users edit the rows under *zone_id* (see `differences`, `pool_choices`).  The published rows,
    under *zone_id* + 1, are derived from these and the base zone, and are used for answers (see
    `overlay`).
    """

    name: str
    zone_id: int
    edited: Tally = Tally()
    published: Tally = Tally()

    @property
    def published_id(self) -> int:
        """The zone id under which the overlay's derived records are stored for answers."""
        return self.zone_id + 1


class ZoneHeader(msgspec.Struct, frozen=True):
    """The stored metadata of a zone.

    *kind* is ``primary`` for every zone.  *negative_ttl_s* is min(SOA TTL, MINIMUM)
    (RFC 2308 section 3).  *names*, *records*, *cuts*, *dnames* and *wildcards* count the contents,
    so that lookups can skip needless steps.  *digest* is the 32-octet set digest of the zone's rows
    without the zone id, so equal contents have equal digests.  *origin* is the stored form of the
    zone's owner; `owner.owner_of` decodes it.  *overlays* are in the order of their names; they
    share the zone's serial.
    """

    zone_id: int
    serial: int
    flags: int
    kind: str
    negative_ttl_s: int
    names: int
    records: int
    cuts: int
    dnames: int
    wildcards: int
    digest: bytes
    origin: str
    overlays: tuple[Overlay, ...] = msgspec.field(default=(), name="layers")

    @property
    def is_suspended(self) -> bool:
        """Whether DNS clients are answered as if the zone did not exist."""
        return bool(self.flags & SUSPENDED)

    def overlay(self, name: str) -> Overlay | None:
        """Return the overlay called *name*, or None if the zone has no such overlay."""
        return next((each for each in self.overlays if each.name == name), None)


class SourceKey(msgspec.Struct, frozen=True, array_like=True, order=True):
    """Identifies a managed zone file by the node that reads it, its path and its zone's origin.

    An empty *node* denotes an external server that pushes complete zones to any node; *path* then
    identifies that server (see `zone.owner`).  No state is kept for these imports.
    """

    node: str
    path: str
    origin: WireName


class SourceHeader(msgspec.Struct, frozen=True):
    """The stored state of a managed zone file; the rows under *zone_id* are its last import.

    *is_listed* means that the file is in its node's configuration; once it is not, the zone may be
    removed.  If UNDO reverted changes from the file, the rows omit these changes and *undone* is
    the digest of the file's contents at that time; otherwise *undone* is empty. *former* has the
    first `FORMER_OCTETS` of the digests of earlier imports, newest first.

    If several nodes read one path, the import with the highest *revision* is the *base* for all.
    """

    zone_id: int
    digest: bytes
    revision: int
    is_listed: bool = False
    undone: bytes = b""
    former: tuple[bytes, ...] = ()


class NodeReader(Protocol):
    """The reads that a lookup within one zone needs."""

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, None when it has no records (for example an empty
        non-terminal)."""
        ...

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        ...

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name with records before *owner* in canonical order."""
        ...


class ZoneSnapshot(NodeReader, Protocol):
    """A consistent snapshot of the store at one revision.  Lookups return None for missing
    items."""

    def revision(self) -> int:
        """Return the number of the last change."""
        ...

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        ...

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone with the longest apex that is *owner* or an ancestor of it, except a copy
        of the root zone (`is_root_copy`)."""
        ...

    def walk(self, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner name of the zone with its RRsets, in canonical order."""
        ...

    def zones(self) -> Iterator[tuple[WireName, ZoneHeader]]:
        """Yield every published zone in canonical order of the apexes."""
        ...

    def source(self, key: SourceKey) -> SourceHeader | None:
        """Return the header of a managed zone file."""
        ...

    def sources(self) -> Iterator[tuple[SourceKey, SourceHeader]]:
        """Yield the managed zone files with their headers."""
        ...

    def value(self, key: str) -> str | None:
        """Return a value of the key-value store."""
        ...
