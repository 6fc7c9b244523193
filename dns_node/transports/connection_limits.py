"""Limits on TCP connections per node and per client, across all workers, and eviction of idle
connections."""

from collections import Counter, OrderedDict
from collections.abc import Iterator
from math import inf
from typing import Any, Final, Protocol

import msgspec
from siphash24 import siphash24

from dns_node.config.limits_section import ResourceLimits
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.block_layout import ADDRESSES
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.transports.clients import NO_PROXIES
from dns_node.wire.netblock import netblock

_ACCEPTED: Final = INDEX["tcp_accepted"]
_REFUSED: Final = INDEX["tcp_refused"]
_DISPLACED: Final = INDEX["tcp_displaced"]
_OPEN: Final = INDEX["tcp_open"]

_COUNT_MAX: Final = 0xFFFF

CLIENT: Final = (32, 64)
"""The IPv4 and IPv6 prefix lengths that count as one client; an IPv6 host can use every address of
its /64."""

NETBLOCK: Final = (24, 56)
"""The IPv4 and IPv6 prefix lengths by which clients are grouped when a connection must be
evicted."""


class Connection(Protocol):
    """A connection that counts toward the limits. On each query it moves itself to the end of
    *neighbours*, which keeps the connections from its netblock ordered by idle time."""

    neighbours: OrderedDict[Any, Place]
    """The connections from the same netblock, the longest idle first."""
    active_s: float
    """The time of the last query."""

    @property
    def is_in_use(self) -> bool:
        """Whether a query on this connection is being answered."""
        ...

    def evict_now(self) -> None:
        """Close and unregister this connection to make room for a new one."""
        ...


class Place(msgspec.Struct, frozen=True, gc=False):
    """The keys under which a connection is counted: its *netblock*, and the hash *slot* of its
    client."""

    netblock: bytes
    slot: int


class ConnectionLimits[Held: Connection]:
    """Tracks this worker's connections, and enforces node-wide limits using all workers' counts in
    the shared block. *limits* and *proxies* may be replaced at any time. This worker holds at most
    *own_max* connections, whatever the limits say.

    At a limit, an idle connection is evicted for the new one: the longest idle of the same client,
    if that client has too many; otherwise the longest idle of the netblock with the most
    connections, so that no client can lock others out. If none is idle, the new connection is
    refused. A worker can close only its own connections, but the kernel spreads a netblock's
    connections over all workers.

    Clients are counted by hash, so two clients that collide share one limit. The hash key is
    secret, so that an attacker can't force a collision.

    Two workers that accept a connection at the same moment may exceed a limit by one.
    """

    def __init__(self, block: SharedBlock, counters: Counters, own_max: float = inf):
        assert block.worker is not None, "a worker has an area"
        self.limits = ResourceLimits()
        self.proxies = NO_PROXIES
        self._own_max = own_max
        self._counters = counters
        self._hash_key = block.hash_key
        self._open = block.connections[block.worker]
        self._slots = block.addresses[block.worker]
        self._all_open, self._all_slots = block.connections, block.addresses
        self._by_slot: Counter[int] = Counter()
        self._registered: dict[Held, Place] = {}
        self._netblocks: dict[bytes, OrderedDict[Held, Place]] = {}
        # Reset the counts that a previous worker with this number left behind.
        self._open[0] = 0
        self._slots[:] = memoryview(bytes(ADDRESSES * 2)).cast("H")

    def __len__(self) -> int:
        return len(self._registered)

    def __iter__(self) -> Iterator[Held]:
        return iter(tuple(self._registered))

    def connections(self) -> int:
        """Return how many connections the node has."""
        return sum(numbers[0] for numbers in self._all_open)

    def connections_of(self, address: str) -> int:
        """Return how many connections the node has from the client at *address*."""
        return self._sum(self._slot(address))

    def admit(self, connection: Held, address: str, *, is_shared: bool = False) -> bool:
        """Count a new *connection* from *address*, and return whether it is admitted.

        If a limit is reached, an idle connection is closed to make room; if none is idle, return
        False. The per-client limit does not apply to the proxies in `access.proxy`, nor if
        *is_shared* says that the connection carries the clients of an HTTP proxy.
        """
        is_proxy = is_shared or self.proxies.protocol.lists(address)
        if not self._register(connection, address, is_proxy=is_proxy):
            return False
        self._counters.add(_ACCEPTED)
        return True

    def identify(self, connection: Held, address: str, *, is_shared: bool = False) -> bool:
        """Count a proxy's *connection* under the real client's *address* instead of the proxy's.
        Return False if that exceeds a limit and no idle connection can be closed. With *is_shared*,
        the per-client limit does not apply."""
        self.forget(connection)
        return self._register(connection, address, is_proxy=is_shared)

    def forget(self, connection: Held) -> None:
        """Stop counting *connection*; does nothing if it is not counted."""
        if (place := self._registered.pop(connection, None)) is None:
            return
        del connection.neighbours[connection]
        if not connection.neighbours:
            del self._netblocks[place.netblock]
        self._count(place.slot, -1)

    def _register(self, connection: Held, address: str, *, is_proxy: bool) -> bool:
        limits, place = self.limits, Place(netblock(address, *NETBLOCK), self._slot(address))
        idlest, may_exceed = None, True
        if not is_proxy and self._sum(place.slot) >= limits.tcp_connections_per_address:
            idlest, may_exceed = self._idlest_of_client(place), False
        elif self.connections() >= limits.tcp_connections or len(self) >= self._own_max:
            # A worker without connections takes one anyway, else its clients would get no answers.
            idlest, may_exceed = self._idlest_of_largest(place.netblock), not self._registered
        if idlest is not None:
            self._counters.add(_DISPLACED)
            idlest.evict_now()
        elif not may_exceed:
            self._counters.add(_REFUSED)
            return False
        self._registered[connection] = place
        connection.neighbours = self._netblocks.setdefault(place.netblock, OrderedDict())
        connection.neighbours[connection] = place
        self._count(place.slot, 1)
        return True

    def _idlest_of_client(self, place: Place) -> Held | None:
        for connection, other in self._netblocks.get(place.netblock, {}).items():
            if other == place and not connection.is_in_use:
                return connection
        return None

    def _idlest_of_largest(self, newcomer: bytes) -> Held | None:
        """Return the longest idle connection of the netblock with the most connections, counting
        the new connection toward the netblock *newcomer*."""
        found, most = None, 0
        for block, connections in self._netblocks.items():
            number = len(connections) + (block == newcomer)
            if number < most:
                continue
            idlest = next((one for one in connections if not one.is_in_use), None)
            if idlest is None:
                continue
            if found is None or number > most or idlest.active_s < found.active_s:
                found, most = idlest, number
        return found

    def _count(self, slot: int, number: int) -> None:
        self._open[0] += number
        self._counters.add(_OPEN, number)
        self._by_slot[slot] += number
        self._slots[slot] = min(self._by_slot[slot], _COUNT_MAX)
        if not self._by_slot[slot]:
            del self._by_slot[slot]

    def _sum(self, slot: int) -> int:
        return sum(row[slot] for row in self._all_slots)

    def _slot(self, address: str) -> int:
        digest = siphash24(netblock(address, *CLIENT), key=self._hash_key).digest()
        return int.from_bytes(digest[:2], "little") % ADDRESSES
