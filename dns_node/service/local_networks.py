"""Decides which of the machine's connected networks are private, and what access lists include."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Any, Final

from dns_node.config.image import image_name
from dns_node.config.network_ranges import CONNECTED, PRIVATE
from dns_node.dns.answer.access import Networks
from dns_node.system.lan import ConnectedNetwork, read_connected_networks
from dns_node.system.proxied_networks import (
    ENGINE_KINDS,
    LINK_LOCAL,
    engine_networks,
    proxied_networks,
    recursion_clients,
)
from dns_node.system.threads import run_in_pool

_VIRTUAL: Final = ("docker", "br-", "virbr", "podman", "cni", "lxc", "lxd", "wg", "tun", "tails")
"""Prefixes of the interfaces of containers and tunnels, which a router can't reach."""


def is_within(network: str, others: Collection[str]) -> bool:
    """Return whether one of *others* contains all of *network*."""
    inner = ip_network(network)
    outers = (ip_network(each, strict=False) for each in others)
    return "any" in others or any(inner[0] in each and inner[-1] in each for each in outers)


def is_private(network: str) -> bool:
    """Return whether *network* is private (RFC 1918), unique local, or IPv6 link-local."""
    return is_within(network, (*PRIVATE, LINK_LOCAL))


@dataclass(frozen=True, slots=True)
class Lan:
    """The networks that a machine is *connected* to."""

    connected: Sequence[ConnectedNetwork] = ()

    @property
    def private(self) -> list[ConnectedNetwork]:
        """The private networks without link-local ones: physical interfaces and IPv4 first."""
        found = (each for each in self.connected if is_within(each.network, PRIVATE))
        return sorted(found, key=lambda n: (n.interface.startswith(_VIRTUAL), ":" in n.network))

    @property
    def local(self) -> list[str]:
        """The private networks and, unless the machine also has a public IPv4 network, the other
        IPv6 networks on their interfaces."""
        found = self.private
        if not any(each.is_public_ipv4 for each in self.connected):
            names = {each.interface for each in found}
            found += [n for n in self.connected if n.interface in names and ":" in n.network]
        return list(dict.fromkeys(each.network for each in found))

    @property
    def physical_addresses(self) -> list[str]:
        """The machine's private addresses, without those of containers and tunnels."""
        found = (each for each in self.private if not each.interface.startswith(_VIRTUAL))
        return list(dict.fromkeys(each.address for each in found if each.address))

    @property
    def addresses(self) -> list[str]:
        """The machine's private addresses that other machines most likely reach."""
        every = dict.fromkeys(each.address for each in self.private if each.address)
        return self.physical_addresses or list(every)

    @property
    def is_behind_host(self) -> bool:
        """Whether these are the inner networks of a container, and not those of its clients."""
        is_virtual = all(each.kind in (*ENGINE_KINDS, "tun") for each in self.connected)
        return is_virtual and bool(image_name())

    @property
    def proxied(self) -> list[str]:
        """The networks and addresses from which this container's engine may pass on any client."""
        own = (each.network for each in engine_networks(self.connected))
        return list(dict.fromkeys((*own, *proxied_networks(self.connected))))

    def is_own(self, address: str) -> bool:
        """Return whether *address* belongs to the machine itself."""
        own = (each.address for each in self.connected if each.address)
        return is_within(address, ("127.0.0.0/8", "::1", *own))

    def expand(self, items: Collection[str]) -> Networks:
        """Return the access list *items*, with the networks in place of the word `connected`."""
        more = [each.network for each in self.connected] if CONNECTED in items else []
        return Networks([*(each for each in items if each != CONNECTED), *more])

    def recursion_clients(self, items: Sequence[str]) -> Networks:
        """Return the clients that workers admit if `access.recursion` has the *items*."""
        return Networks(recursion_clients(items, self.connected))

    def resolves_for(self, items: Sequence[str], item: str) -> bool:
        """Return whether adding *item* to the *items* of `access.recursion` would admit nobody."""
        if item == CONNECTED or not is_within(item, self.proxied):
            return self.includes(items, item)
        return item in items or is_within(item, self.recursion_clients(items).texts)

    def includes(self, items: Collection[str], item: str) -> bool:
        """Return whether the access list *items* includes all clients of *item*."""
        if item == CONNECTED:
            return CONNECTED in items or "any" in items
        return is_within(item, self.expand(items).texts)


class NetworkReader:
    """Reads the connected networks without blocking the reactor."""

    def __init__(
        self,
        reactor: Any,
        read_networks: Callable[[], Sequence[ConnectedNetwork]] = read_connected_networks,
    ):
        self._reactor, self._read = reactor, read_networks

    async def read(self) -> Lan:
        """Return the connected networks; none if a sandbox hides them."""
        try:
            return Lan(await run_in_pool(self._reactor, self._read))
        except OSError:
            return Lan()
