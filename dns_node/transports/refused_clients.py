"""The clients whose recursive queries a worker has refused. `native/core/src/refused_clients.rs`
does the same for the native core."""

from ipaddress import ip_address
from typing import Final

from dns_node.wire.codes import REFUSED
from dns_node.wire.netblock import address_octets

CLIENTS_MAX: Final = 32
_RFC_1918: Final = (b"\x0a", b"\xc0\xa8", *(bytes((172, n)) for n in range(16, 32)))


def is_private(octets: bytes) -> bool:
    """Return whether a unicast address is private (RFC 1918), unique local, or IPv6 link-local."""
    return octets.startswith(_RFC_1918) if len(octets) == 4 else octets[0] >= 0xFC


class RefusedClients:
    """A bounded set of refused clients that may be on a local network."""

    def __init__(self) -> None:
        self._kept: set[bytes] = set()

    def note(self, reply: bytes, address: str) -> None:
        """Remember *address* if *reply* has the rcode REFUSED and the flag RD."""
        if reply[3] & 15 != REFUSED or not reply[2] & 1 or len(self._kept) >= CLIENTS_MAX:
            return
        octets = address_octets(address)
        # A global IPv6 address may be local too, but the Internet must not fill the set.
        if is_private(octets) or (len(octets) == 16 and len(self._kept) < CLIENTS_MAX // 2):
            self._kept.add(octets)

    def take(self) -> list[str]:
        """Return the addresses, and forget them."""
        kept, self._kept = self._kept, set()
        return [str(ip_address(octets)) for octets in kept]
