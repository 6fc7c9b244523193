"""Recognizes this node's own DNS addresses, so that the resolver never follows a delegation to
itself."""

import socket
from collections.abc import Iterable
from typing import Final

from dns_node.system.local_addresses import socket_address
from dns_node.system.sockets import WILDCARDS
from dns_node.system.world import Clock
from dns_node.wire.netblock import address_octets

KNOWN_S: Final = 60.0
"""Time to cache whether an address belongs to this machine."""
KNOWN_MAX: Final = 4096


class OwnAddresses:
    """The set of addresses and ports on which the node is *listening*. A wildcard listener matches
    every address that the machine currently has."""

    def __init__(self, listening: Iterable[tuple[str, int]], clock: Clock):
        self._clock = clock
        endpoints = [(address_octets(host), port, host in WILDCARDS) for host, port in listening]
        self._endpoints = {(octets, port) for octets, port, is_any in endpoints if not is_any}
        self._wildcards = {(len(octets), port) for octets, port, is_any in endpoints if is_any}
        self._known: dict[str, bool] = {}
        self._until_s = 0.0

    def __contains__(self, endpoint: tuple[str, int]) -> bool:
        """Say whether the node answers at this address and port."""
        address, port = endpoint
        octets = address_octets(address)
        if (octets, port) in self._endpoints:
            return True
        return (len(octets), port) in self._wildcards and self._is_local(address)

    def _is_local(self, address: str) -> bool:
        now_s = self._clock.monotonic()
        if now_s >= self._until_s or len(self._known) >= KNOWN_MAX:
            self._known.clear()
            self._until_s = now_s + KNOWN_S
        found = self._known.get(address)
        if found is None:
            found = self._known[address] = _is_of_this_machine(address)
        return found


def _is_of_this_machine(address: str) -> bool:
    """Return whether *address* is local. If so, the kernel picks it as the source address of a
    route to itself."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect(socket_address(address, 53))  # nothing is sent
            source = str(probe.getsockname()[0])
    except OSError:
        return False
    return address_octets(source) == address_octets(address)
