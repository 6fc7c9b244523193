"""Access control lists of IP networks."""

import functools
import ipaddress
from collections.abc import Iterable

from dns_node.config.network_ranges import CONNECTED
from dns_node.wire.netblock import address_octets


class Networks:
    """A list of networks, addresses or ``any``, in configuration syntax.

    Raises ValueError for any other entry.  An IPv4-mapped IPv6 client address is matched as IPv4.
    ``connected`` matches nothing here: workers replace it with their networks first.
    """

    def __init__(self, texts: Iterable[str]):
        self.texts = tuple(texts)
        self.is_any = "any" in self.texts
        prefixes: dict[tuple[int, int], set[int]] = {}
        for text in self.texts:
            if text not in ("any", CONNECTED):
                network = ipaddress.ip_network(text, strict=False)
                shift = network.max_prefixlen - network.prefixlen
                key = (network.version, shift)
                prefixes.setdefault(key, set()).add(int(network.network_address) >> shift)
        self._prefixes = tuple((*key, frozenset(found)) for key, found in prefixes.items())
        self._is_listed = functools.lru_cache(4096)(self._look_up)

    def lists(self, address: str) -> bool:
        """Return whether the socket address *address* is in one of the networks."""
        return self.is_any or (bool(self._prefixes) and self._is_listed(address))

    def _look_up(self, text: str) -> bool:
        octets = address_octets(text)
        number, family = int.from_bytes(octets, "big"), 4 if len(octets) == 4 else 6
        for version, shift, found in self._prefixes:
            if version == family and number >> shift in found:
                return True
        return False


ANYONE = Networks(("any",))
"""Every address."""

NOBODY = Networks(())
"""No address."""
