"""Read a stored zone as if a pending change had been applied to it."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterator, Mapping
from typing import Final, Protocol

from dns_node.dns.dnssec.nsec3 import LIST_BIT, listed_names
from dns_node.dns.zone.node_row import compose_node, owner_key, parse_node, parse_owner_key
from dns_node.dns.zone.nsec_chain import SignedRows
from dns_node.store.layout import compose_name_key
from dns_node.wire.rrset import Node, WireName

_ROWS_AT_ONCE: Final = 1000
_HASH_OCTETS: Final = 32
"""Length of the first label of an NSEC3 owner name."""

Row = tuple[bytes, bytes]
"""Key and value of a row of table `names`."""


class StoredRows(Protocol):
    """A store snapshot that can iterate over the encoded rows of a zone."""

    def stored_rows(self, zone_id: int, at_once: int) -> Iterator[list[Row]]:
        """Yield the rows of a zone, in canonical order, in lists of 1 to *at_once* rows."""
        ...


def changed_rows(
    snapshot: StoredRows, zone_id: int, changed: Mapping[WireName, Node]
) -> Iterator[list[Row]]:
    """Yield the rows of *zone_id* in batches and in canonical order, with the *changed* nodes
    replacing the stored ones. An empty node deletes its name."""
    keys = {owner: compose_name_key(zone_id, owner) for owner in changed}
    fresh = [(keys[owner], compose_node(owner, node)) for owner, node in changed.items() if node]
    fresh.sort()
    replaced, at = set(keys.values()), 0
    for some in snapshot.stored_rows(zone_id, _ROWS_AT_ONCE):
        end = bisect_right(fresh, some[-1][0], at, key=lambda row: row[0])
        kept = [row for row in some if row[0] not in replaced]
        yield sorted(kept + fresh[at:end])
        at = end
    yield fresh[at:]


def walk_changed(
    snapshot: StoredRows, zone_id: int, changed: Mapping[WireName, Node]
) -> Iterator[tuple[WireName, Node]]:
    """Like `changed_rows`, but yield parsed (owner, node) pairs."""
    for some in changed_rows(snapshot, zone_id, changed):
        for key, row in some:
            yield parse_owner_key(key[4:]), parse_node(row)


class NodeChanges:
    """Pending changes to the zone *zone_id*. *nodes* replace the stored nodes; an empty node
    deletes its name."""

    def __init__(self, zone_id: int):
        self.zone_id = zone_id
        self.nodes: dict[WireName, Node] = {}
        self.is_there: dict[int, dict[WireName, bool]] = {zone_id: {}, zone_id | LIST_BIT: {}}
        """Whether each changed name exists after the change, for the zone and for its list of NSEC3
        hashes."""
        self.fresh: dict[int, list[WireName]] = {zone_id: [], zone_id | LIST_BIT: []}
        """The changed names that exist after the change, in canonical order."""

    def add(self, snapshot: SignedRows, changed: Mapping[WireName, Node]) -> None:
        """Add the *changed* nodes, which replace the nodes stored in *snapshot*."""
        for owner, node in changed.items():
            self._note(self.zone_id, owner, is_there=bool(node))
            if owner[0] == _HASH_OCTETS:
                listed = listed_names(owner, node)
                for name in listed | listed_names(owner, snapshot.node(self.zone_id, owner)):
                    self._note(self.zone_id | LIST_BIT, name, is_there=name in listed)
        self.nodes.update(changed)

    def _note(self, number: int, name: WireName, *, is_there: bool) -> None:
        known = self.is_there[number]
        was_there, known[name] = name in known and known[name], is_there
        if is_there and not was_there:
            insort(self.fresh[number], name, key=owner_key)
        elif was_there and not is_there:
            self.fresh[number].remove(name)


class ChangedRows:
    """Name lookups in a zone and in its list of NSEC3 hashes, with *changes* applied on top of
    *snapshot*."""

    def __init__(self, snapshot: SignedRows, changes: NodeChanges):
        self._snapshot, self._changed = snapshot, changes.nodes
        self._is_there, self._fresh = changes.is_there, changes.fresh

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        if owner in self._changed:
            return self._changed[owner] or None
        return self._snapshot.node(zone_id, owner)

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name after *owner*."""
        fresh = self._fresh[zone_id]
        at = bisect_right(fresh, owner_key(owner), key=owner_key)
        stored = self._snapshot.successor(zone_id, owner)
        while stored is not None and not self._is_there[zone_id].get(stored, True):
            stored = self._snapshot.successor(zone_id, stored)
        if at == len(fresh):
            return stored
        return fresh[at] if stored is None else min(fresh[at], stored, key=owner_key)

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name before *owner*."""
        fresh = self._fresh[zone_id]
        at = bisect_left(fresh, owner_key(owner), key=owner_key)
        stored = self._snapshot.predecessor(zone_id, owner)
        while stored is not None and not self._is_there[zone_id].get(stored, True):
            stored = self._snapshot.predecessor(zone_id, stored)
        if not at:
            return stored
        return fresh[at - 1] if stored is None else max(fresh[at - 1], stored, key=owner_key)
