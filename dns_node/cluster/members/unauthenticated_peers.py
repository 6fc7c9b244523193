"""Limits for connections whose peer is not authenticated yet.

Anybody can open connections, so their number is limited, and no single client may occupy all slots.
Each network (a /24, or a /64 for IPv6) has a quota. The network of each known member has separate
slots, and so does its exact address.

When the slots are full, a random connection is closed. With a predictable order, such as oldest or
idle first, an attacker could get the connections of members closed.
"""

from collections import Counter
from collections.abc import Callable

from dns_node.wire.netblock import address_octets, netblock

PLACES = 64
"""Number of connection slots shared by all networks without a known member. Each member's network
and each member's address has the same number of slots for itself."""
SLOTS_PER_NETWORK = 16
HANDSHAKES_PER_S = 20
"""Maximum number of TLS handshakes per second from one network; each costs about a millisecond."""
MEMBER_HANDSHAKES_PER_S = 200


def network_of(host: str) -> bytes:
    """Return the key for the /24 or /64 network of the IP address *host*. A host name is its own
    key."""
    try:
        return b"network " + netblock(host, 24, 64)
    except ValueError:
        return host.encode()


def address_of(host: str) -> bytes:
    """Return the key for the exact address *host*, which differs from the key of any network."""
    try:
        return b"address " + address_octets(host)
    except ValueError:
        return host.encode()


class UnauthenticatedPeers:
    """Tracks unauthenticated connections by number and enforces their limits.

    *homes* holds the address and network keys of known members. *rng(n)* returns a random number
    below n.
    """

    def __init__(self, rng: Callable[[int], int]) -> None:
        self.homes: frozenset[bytes] = frozenset()
        self._rng = rng
        self._waiting: dict[int, bytes] = {}
        """The source of each connection: the address key for a member's address, otherwise the
        network key."""
        self._handshakes: Counter[bytes] = Counter()

    def add(self, number: int, host: str) -> int | None:
        """Register connection *number* from *host*. Return the number of the connection that must
        be closed to make room, or None."""
        address = address_of(host)
        origin = address if address in self.homes else network_of(host)
        same = [each for each, other in self._waiting.items() if other == origin]
        others = [each for each, other in self._waiting.items() if other not in self.homes]
        self._waiting[number] = origin
        if len(same) >= (PLACES if origin in self.homes else SLOTS_PER_NETWORK):
            return self._evict(same)
        if origin not in self.homes and len(others) >= PLACES:
            return self._evict(others)
        return None

    def may_start_handshake(self, number: int) -> bool:
        """Return whether the handshake on connection *number*, which has sent its first message,
        may begin now."""
        origin = self._waiting.get(number)
        if origin is None:
            return True
        self._handshakes[origin] += 1
        limit = MEMBER_HANDSHAKES_PER_S if origin in self.homes else HANDSHAKES_PER_S
        return self._handshakes[origin] <= limit

    def tick(self) -> None:
        """Reset the handshake counts; call once a second."""
        self._handshakes.clear()

    def remove(self, number: int) -> None:
        """Forget connection *number*: it has ended, or its peer is known."""
        self._waiting.pop(number, None)

    def _evict(self, candidates: list[int]) -> int:
        evicted = candidates[self._rng(len(candidates))]
        del self._waiting[evicted]
        return evicted
