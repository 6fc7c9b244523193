"""Attributes queries that were recorded without a MAC address to the devices that list one.

Workers look up MAC addresses only while a setting lists some, and the top lists count an unnamed
client by its IP address. So a device's queries from before it was named have only that address.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from math import inf
from typing import Final

from cachetools import FIFOCache

from dns_node.config.devices_section import Devices, Sender
from dns_node.system.lan import Neighbour, read_neighbours

REFRESH_S: Final = 2.0
ADDRESSES_MAX: Final = 10_000


def current_macs(read: Callable[[], Iterable[Neighbour]] | None = None) -> dict[str, str]:
    """Return the neighbours' MAC addresses by IP address. *read* replaces the kernel's table."""
    with suppress(OSError):  # The workers raise an alarm if netlink can't be read.
        return {each.address: each.mac for each in (read or read_neighbours)()}
    return {}


class SeenAddresses:
    """The MAC address last seen at each IP address, even if the host has left since. *read* returns
    the kernel's neighbour table, and *seconds* is a monotonic clock."""

    def __init__(
        self,
        seconds: Callable[[], float],
        read: Callable[[], Iterable[Neighbour]] = read_neighbours,
    ):
        self._read = read
        self._seconds = seconds
        self._macs: FIFOCache[str, str] = FIFOCache(ADDRESSES_MAX)
        self._due_s = -inf

    def macs_of(self, devices: Devices) -> dict[str, str]:
        """Return the MAC addresses of *devices* by IP address. IP addresses that a device lists
        are left out."""
        listed = {mac for device in devices.sections for mac in device.macs}
        if listed and self._seconds() >= self._due_s:
            self._refresh()
        return {
            address: mac
            for address, mac in self._macs.items()
            if mac in listed and not devices.find(Sender(address))
        }

    def _refresh(self) -> None:
        self._macs.update(current_macs(self._read))
        self._due_s = self._seconds() + REFRESH_S
