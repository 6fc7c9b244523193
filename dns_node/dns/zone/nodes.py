"""In-memory containers for all RRsets of a zone, in Python or in the native module."""

from abc import abstractmethod
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import msgspec

from dns_node.dns.zone.chunks import clear_in_steps
from dns_node.dns.zone.node_row import parse_node, parse_owner_key, rows_digest
from dns_node.wire.names import canonical_key, is_subdomain
from dns_node.wire.rrset import Node, RRset, WireName

if TYPE_CHECKING:
    from dns_node._native import ZoneRecords

_OWNERS_AT_ONCE: Final = 2000
_SLICE_OCTETS: Final = 64 * 1024

StoredRow = tuple[bytes, bytes]
"""Key and value of a row of table `names`."""

_rrsets = msgspec.msgpack.Decoder(tuple[RRset, ...])
_rows = msgspec.msgpack.Decoder(tuple[tuple[WireName, tuple[RRset, ...]], ...])


Nodes = dict[WireName, Node]


class ZoneNodes(Mapping[WireName, Node]):
    """The RRsets by owner and type."""

    @abstractmethod
    def __delitem__(self, owner: WireName) -> None:
        """Remove all records at *owner*."""

    @abstractmethod
    def clear(self) -> None:
        """Remove all records.  For a large zone, call this in a thread; it does not block other
        threads."""

    @abstractmethod
    def in_order(self) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner with its RRsets, in canonical order."""

    @abstractmethod
    def rrsets(self) -> Iterator[tuple[WireName, RRset]]:
        """Yield every RRset with its owner."""

    @abstractmethod
    def has_below(self, name: WireName) -> bool:
        """Return whether *name* or a name below it has records."""

    @abstractmethod
    def digest(self) -> bytes:
        """Return a digest of all RRsets that does not depend on their order
        (`node_row.rows_digest`)."""

    @abstractmethod
    def slices(self, octets_max: int) -> Iterator[tuple[int, msgspec.Raw]]:
        """Yield the zone's (owner, RRsets) rows in batches of about *octets_max*. Each item is the
        number of rows and their encoding for a `StageRows` entry of the Raft log."""

    @abstractmethod
    def compare(self, rows: Iterable[list[StoredRow]]) -> tuple[Nodes, Nodes]:
        """Compare these nodes with the complete, ordered *rows* of a stored zone.

        Return (old, new): the stored nodes that were changed or removed, and the nodes of this
        object that were changed or added.
        """


class PlainNodes(dict[WireName, Node], ZoneNodes):
    """Zone nodes held as Python objects in a dict."""

    def clear(self) -> None:
        """Remove all records."""
        clear_in_steps(self)

    def in_order(self) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner with its RRsets, in canonical order."""
        return ((owner, self[owner]) for owner in sorted(self, key=canonical_key))

    def rrsets(self) -> Iterator[tuple[WireName, RRset]]:
        """Yield every RRset with its owner."""
        return ((owner, rrset) for owner, node in self.items() for rrset in node.values())

    def has_below(self, name: WireName) -> bool:
        """Return whether *name* or a name below it has records."""
        return any(is_subdomain(owner, name) for owner in self)

    def digest(self) -> bytes:
        """Return a digest of all RRsets that does not depend on their order."""
        return rows_digest(self)

    def slices(self, octets_max: int) -> Iterator[tuple[int, msgspec.Raw]]:
        """Yield the rows in encoded batches for the Raft log (see `ZoneNodes.slices`)."""
        rows: list[msgspec.Raw] = []
        size = 0
        for owner, node in self.items():
            row = msgspec.msgpack.encode((owner, tuple(node.values())))
            rows.append(msgspec.Raw(row))
            size += len(row)
            if size >= octets_max:
                yield len(rows), msgspec.Raw(msgspec.msgpack.encode(rows))
                rows, size = [], 0
        if rows:
            yield len(rows), msgspec.Raw(msgspec.msgpack.encode(rows))

    def compare(self, rows: Iterable[list[StoredRow]]) -> tuple[Nodes, Nodes]:
        """Return the old and new nodes that differ from the stored *rows* (see
        `ZoneNodes.compare`)."""
        old, same = Nodes(), set[WireName]()
        for key, row in (each for some in rows for each in some):
            owner, node = parse_owner_key(key[4:]), parse_node(row)
            if self.get(owner) == node:
                same.add(owner)
            else:
                old[owner] = node
        return old, {owner: node for owner, node in self.items() if owner not in same}


class PackedNodes(ZoneNodes):
    """Zone nodes held in the native module, in canonical order. Python objects are created only for
    the names that are accessed."""

    def __init__(self, records: ZoneRecords):
        self.records = records
        self._digest = b""

    def __getitem__(self, owner: WireName) -> Node:
        encoded = self.records.node(owner)
        if encoded is None:
            raise KeyError(owner)
        return {rrset.rrtype: rrset for rrset in _rrsets.decode(encoded)}

    def __delitem__(self, owner: WireName) -> None:
        if not self.records.remove(owner):
            raise KeyError(owner)
        self._digest = b""

    def clear(self) -> None:
        """Remove all records."""
        self.records.clear()
        self._digest = b""

    def __contains__(self, owner: object) -> bool:
        return isinstance(owner, bytes) and self.records.has(owner)

    def __iter__(self) -> Iterator[WireName]:
        at = 0
        while owners := self.records.owners(at, _OWNERS_AT_ONCE):
            at += len(owners)
            yield from owners

    def __len__(self) -> int:
        return len(self.records)

    def in_order(self) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner with its RRsets, in canonical order."""
        for owner, rrsets in groupby(self.rrsets(), itemgetter(0)):
            yield owner, {rrset.rrtype: rrset for _, rrset in rrsets}

    def rrsets(self) -> Iterator[tuple[WireName, RRset]]:
        """Yield every RRset with its owner."""
        for _, encoded in self.slices(_SLICE_OCTETS):
            for owner, rrsets in _rows.decode(encoded):
                for rrset in rrsets:
                    yield owner, rrset

    def has_below(self, name: WireName) -> bool:
        """Return whether *name* or a name below it has records."""
        key = canonical_key(name)
        at = bisect_left(range(len(self)), key, key=self._key)
        return at < len(self) and is_subdomain(self.records.owners(at, 1)[0], name)

    def _key(self, at: int) -> Any:
        return canonical_key(self.records.owners(at, 1)[0])

    def digest(self) -> bytes:
        """Return a digest of all RRsets that does not depend on their order."""
        self._digest = self._digest or self.records.digest()
        return self._digest

    def slices(self, octets_max: int) -> Iterator[tuple[int, msgspec.Raw]]:
        """Yield the rows in encoded batches for the Raft log (see `ZoneNodes.slices`)."""
        at = 0
        while at < len(self.records):
            encoded, end = self.records.rows(at, octets_max)
            yield end - at, msgspec.Raw(encoded)
            at = end

    def compare(self, rows: Iterable[list[StoredRow]]) -> tuple[Nodes, Nodes]:
        """Return the old and new nodes that differ from the stored *rows* (see
        `ZoneNodes.compare`)."""
        old, new = Nodes(), list[WireName]()
        for some in rows:
            numbers, owners = self.records.compare(some)
            for key, row in map(some.__getitem__, numbers):
                old[parse_owner_key(key[4:])] = parse_node(row)
            new += owners
        new += self.records.compare([])[1]
        return old, {owner: self[owner] for owner in new}
