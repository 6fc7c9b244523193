"""The MAC addresses of the clients in the node's own networks."""

from collections.abc import Iterable, Mapping
from typing import Final

from dns_node.config.devices_section import parse_address
from dns_node.dns.answer.access import Networks


class Neighbours:
    """The MAC addresses of the hosts in *networks*. The object is falsy if there are no networks.

    `macs` is keyed by IP address. The value '' means that the host is identified by its IP address
    alone, like the node itself.
    """

    def __init__(self, networks: Iterable[str] = ()):
        self.networks = Networks(networks)
        self.macs: dict[str, str] = {}

    def __bool__(self) -> bool:
        return bool(self.networks.texts)

    def update(self, changes: Mapping[str, str | None]) -> None:
        """Apply *changes* to `macs`; None removes an address."""
        for address, mac in changes.items():
            if mac is None:
                self.macs.pop(address, None)
            else:
                self.macs[address] = mac

    def mac_of(self, address: str) -> str:
        """Return the MAC address of the client at the socket address *address*, or ''."""
        return self.macs.get(parse_address(address), "") if self.macs else ""

    def is_unresolved(self, address: str) -> bool:
        """Return whether the client at *address* should have a MAC address, but none is known."""
        return self.networks.lists(address) and parse_address(address) not in self.macs


NO_NEIGHBOURS: Final = Neighbours()
