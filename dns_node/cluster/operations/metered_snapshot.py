"""Limit how much of the store the evaluation of one command may read.

Every node evaluates every command in its single writer thread, so a slow command blocks all
changes.  The rows at a name are therefore read and parsed once per command, and the total read is
limited.  The limit counts octets, never time, so that all nodes reject the same commands.
"""

from collections.abc import Callable, Iterator
from typing import Any, cast

from dns_node.diagnostics.stored_messages import Reason
from dns_node.dns.zone.check import node_octets
from dns_node.store.layout import compose_name_key
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, WireName

READ_OCTETS_MAX = 16 << 20
"""Base read limit per command: more than 60 of the largest names, or 100,000 small ones."""
READ_PER_OCTET = 64
"""Additional octets that a command may read per octet of its own size, because an import compares
every name of a zone."""
ROW_OCTETS = 128
"""Minimum cost of one row lookup."""


class TooMuchWorkError(Exception):
    """The command exceeds its read or work limit and is rejected."""


def metered_snapshot(snapshot: StoreSnapshot, measure: Callable[[], int]) -> StoreSnapshot:
    """Wrap *snapshot* for evaluating one command.  The wrapper caches nodes and raises
    TooMuchWorkError once the read limit is exceeded.  *measure* returns the command's size in
    octets."""
    return cast(StoreSnapshot, _MeteredSnapshot(snapshot, measure))


class _MeteredSnapshot:
    def __init__(self, snapshot: StoreSnapshot, measure: Callable[[], int]):
        self._snapshot, self._measure = snapshot, measure
        self._nodes: dict[tuple[int, WireName], Node] = {}
        self._octets_left = READ_OCTETS_MAX
        self._next_zone_id = snapshot.meta().next_zone_id
        self._has_extra = self._has_walked = False
        # Bind the frequently used methods directly; the rest go through `__getattr__`.
        self.meta, self.member, self.setting = snapshot.meta, snapshot.member, snapshot.setting
        self.zone, self.enclosing_zone = snapshot.zone, snapshot.enclosing_zone
        self.account, self.value, self.values = snapshot.account, snapshot.value, snapshot.values

    def __getattr__(self, name: str) -> Any:
        return getattr(self._snapshot, name)

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, which the caller must not change."""
        node = self._nodes.get((zone_id, owner))
        if node is None:
            if zone_id < self._next_zone_id:
                node = self._snapshot.node(zone_id, owner)
            else:  # A zone that this command creates has no rows yet.
                compose_name_key(zone_id, owner)  # An invalid key fails as it does in a read.
            self._spend(ROW_OCTETS if node is None else ROW_OCTETS + node_octets(node))
            if node is not None:
                self._nodes[zone_id, owner] = node
        return node

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        self._spend(ROW_OCTETS)
        return self._snapshot.successor(zone_id, owner)

    def walk(self, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner name of the zone with its RRsets.  The first walk does not count
        against the limit, because replacing a zone or removing its signatures must read all of
        it."""
        is_free, self._has_walked = not self._has_walked, True
        for owner, node in self._snapshot.walk(zone_id):
            if not is_free:
                self._spend(ROW_OCTETS + node_octets(node))
            self._nodes[zone_id, owner] = node
            yield owner, node

    def _spend(self, octets: int) -> None:
        self._octets_left -= octets
        if self._octets_left < 0 and not self._has_extra:
            # Measuring requires encoding the command, so do it only when the base limit is used up.
            self._has_extra = True
            self._octets_left += READ_PER_OCTET * self._measure()
        if self._octets_left < 0:
            raise TooMuchWorkError(Reason.TOO_MUCH_WORK.line())
