"""Reads the kernel's connected networks and its neighbour table (ARP and NDP) over rtnetlink(7).

None of this needs a privilege. pyroute2 is imported on first use, because it takes 13 MiB.
"""

import errno
import select
import socket
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Any, Final, NamedTuple

from dns_node.config.devices_section import parse_address, parse_mac

_IFF_UP, _IFF_LOOPBACK, _IFF_NOARP = 0x1, 0x8, 0x80
_ARPHRD_ETHER: Final = 1
_NUD_FAILED, _NUD_NOARP = 0x20, 0x40
_RTN_UNICAST: Final = 1
_RTPROT_KERNEL, _RTPROT_RA = 2, 9
_FAMILIES: Final = (socket.AF_INET, socket.AF_INET6)
_DISCARD_PORT: Final = 9
_EVENTS_MAX: Final = 1024
"""Maximum number of notifications that are read at once."""


@dataclass(frozen=True, slots=True)
class ConnectedNetwork:
    """A *network* that this machine reaches without a router, on the *interface* with the number
    *index*. *address* is the machine's address in it, or ''. *has_macs* is false for a tunnel."""

    network: str
    address: str
    interface: str
    index: int
    has_macs: bool

    @property
    def is_public_ipv4(self) -> bool:
        """Whether the network consists of public IPv4 addresses."""
        network = ip_network(self.network)
        return network.version == 4 and network.is_global


class Neighbour(NamedTuple):
    """An entry of the neighbour table. *mac* is '' if the entry is unresolved or deleted;
    *has_failed* means that nobody answered for the address."""

    address: str
    interface_index: int
    mac: str
    has_failed: bool = False


def _dump(request: Callable[[Any], Iterable[Any]], *, strict_check: bool = False) -> list[Any]:
    """Return the messages that *request* gets from an `IPRoute`. Raises OSError."""
    from pyroute2 import IPRoute, NetlinkError

    def run() -> list[Any]:
        try:
            with IPRoute(groups=0, strict_check=strict_check) as kernel:
                return list(request(kernel))
        except NetlinkError as error:
            raise OSError(*error.args) from error

    # pyroute2 runs an asyncio loop, which fails in a thread that has one already.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(run).result()


def read_connected_networks() -> list[ConnectedNetwork]:
    """Return the networks of the interfaces that are up, except loopback. A network appears once
    for each address that the machine has in it. Raises OSError."""
    links = {each["index"]: each for each in _dump(lambda kernel: kernel.get_links())}
    addresses = _dump(lambda kernel: kernel.get_addr())
    found = [_parse_address(each) for each in addresses if each["family"] in _FAMILIES]
    known = {(network, index) for network, _, index in found}
    found += [(network, "", index) for network, index in sorted(_read_prefixes() - known)]
    return [
        ConnectedNetwork(network, address, link.get_attr("IFLA_IFNAME"), index, _has_macs(link))
        for network, address, index in found
        if (link := links.get(index)) and link["flags"] & (_IFF_UP | _IFF_LOOPBACK) == _IFF_UP
    ]


def _has_macs(link: Any) -> bool:
    return link["ifi_type"] == _ARPHRD_ETHER and not link["flags"] & _IFF_NOARP


def _parse_address(message: Any) -> tuple[str, str, int]:
    address = message.get_attr("IFA_ADDRESS")  # On a point-to-point link, that of the peer.
    network = ip_network((address, message["prefixlen"]), strict=False)
    return str(network), parse_address(message.get_attr("IFA_LOCAL") or address), message["index"]


def _read_prefixes() -> set[tuple[str, int]]:
    """Return the on-link IPv6 prefixes with their interfaces. An address from DHCPv6 does not imply
    one (RFC 5942 section 4)."""

    def request(kernel: Any) -> Iterable[Any]:
        for protocol in (_RTPROT_KERNEL, _RTPROT_RA):
            yield from kernel.route("dump", family=socket.AF_INET6, proto=protocol)

    # Strict checking lets the kernel apply the filter, which matters on a router with BGP.
    return {
        (str(ip_network((route.get_attr("RTA_DST"), route["dst_len"]))), index)
        for route in _dump(request, strict_check=True)
        if _is_on_link(route) and (index := route.get_attr("RTA_OIF"))
    }


def _is_on_link(route: Any) -> bool:
    is_automatic = route["proto"] in (_RTPROT_KERNEL, _RTPROT_RA)
    is_direct = route["type"] == _RTN_UNICAST and not route.get_attr("RTA_GATEWAY")
    return is_automatic and is_direct and route["dst_len"] > 0


def read_neighbours() -> list[Neighbour]:
    """Return the neighbours whose MAC addresses the kernel knows. Raises OSError."""
    table = _dump(lambda kernel: kernel.get_neighbours())
    messages = [each for each in table if each["family"] in _FAMILIES]
    return [each for each in map(_parse_neighbour, messages) if each.mac]


def _parse_neighbour(message: Any) -> Neighbour:
    state, is_deleted = message["state"], message["event"] == "RTM_DELNEIGH"
    is_valid = not (is_deleted or state & (_NUD_FAILED | _NUD_NOARP))
    mac = parse_mac(str(message.get_attr("NDA_LLADDR"))) if is_valid else ""
    address = parse_address(message.get_attr("NDA_DST"))
    return Neighbour(address, message["ifindex"], mac, bool(state & _NUD_FAILED))


def solicit(address: str, index: int) -> None:
    """Make the kernel resolve *address* on the interface *index*, by sending it an empty datagram.
    Asking for this over netlink would need CAP_NET_ADMIN. Raises OSError."""
    is_ipv6 = ":" in address
    family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
    with socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as udp:
        udp.sendto(b"", (address, _DISCARD_PORT, 0, index) if is_ipv6 else (address, _DISCARD_PORT))


class LanEvents:
    """The kernel's notifications about networks and, if *has_neighbours*, about neighbours. It has
    a socket of its own, because pyroute2's sockets block or need asyncio. Raises OSError."""

    def __init__(self, *, has_neighbours: bool):
        from pyroute2.netlink import rtnl
        from pyroute2.netlink.rtnl.marshal import MarshalRtnl

        groups = rtnl.RTMGRP_LINK | rtnl.RTMGRP_IPV4_IFADDR | rtnl.RTMGRP_IPV6_IFADDR
        groups |= rtnl.RTMGRP_IPV6_ROUTE | (rtnl.RTMGRP_NEIGH if has_neighbours else 0)
        self._marshal = MarshalRtnl()
        self.socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK)
        self.socket.bind((0, groups))
        self._poll = select.poll()
        self._poll.register(self.socket, select.POLLIN)

    def is_readable(self) -> bool:
        """Return whether a notification is waiting."""
        return bool(self._poll.poll(0))

    def read(self) -> tuple[list[Neighbour], bool]:
        """Return the neighbours that have changed, and whether everything must be read again,
        because a network has changed or notifications were lost. Raises OSError."""
        neighbours, is_outdated = [], False
        for _ in range(_EVENTS_MAX):
            try:
                octets = self.socket.recv(1 << 16)
            except BlockingIOError:
                break
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                is_outdated = True
                continue
            for message in self._marshal.parse(octets):
                event = message.get("event") or ""
                if not event.endswith("NEIGH"):
                    is_outdated |= not event.endswith("ROUTE") or _is_on_link(message)
                elif message["family"] in _FAMILIES:
                    neighbours.append(_parse_neighbour(message))
        return neighbours, is_outdated
