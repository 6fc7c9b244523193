"""Reads the kernel's connected networks and its neighbour table (ARP and NDP) over rtnetlink(7).

None of this needs a privilege. `rtnetlink` is imported on first use, to save its memory.
"""

import errno
import select
import socket
from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_network
from itertools import chain, islice
from typing import Any, Final, NamedTuple

from dns_node.config.devices_section import parse_address, parse_mac
lazy from dns_node.system.rtnetlink import dump, parse

_IFF_UP, _IFF_LOOPBACK, _IFF_NOARP = 0x1, 0x8, 0x80
_ARPHRD_ETHER: Final = 1
_NUD_FAILED, _NUD_NOARP = 0x20, 0x40
_NLM_F_REPLACE: Final = 0x100
_RTN_UNICAST: Final = 1
_RTPROT_KERNEL, _RTPROT_RA = 2, 9
_RTMGRP_LINK, _RTMGRP_NEIGH, _RTMGRP_IPV4_IFADDR = 0x1, 0x4, 0x10
_RTMGRP_IPV6_IFADDR, _RTMGRP_IPV6_ROUTE = 0x100, 0x400
_FAMILIES: Final = (socket.AF_INET, socket.AF_INET6)
_DISCARD_PORT: Final = 9
_EVENTS_MAX: Final = 1024
"""Maximum number of notifications that are read at once."""


@dataclass(frozen=True, slots=True)
class ConnectedNetwork:
    """A *network* that this machine reaches without a router, on the *interface* with the number
    *index*. *address* is the machine's address in it, or ''. *has_macs* is false for a tunnel.
    *kind* is the type of a virtual interface, such as ``veth``."""

    network: str
    address: str
    interface: str
    index: int
    has_macs: bool
    kind: str = field(default="", compare=False)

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


def read_connected_networks() -> list[ConnectedNetwork]:
    """Return the networks of the interfaces that are up, except loopback. A network appears once
    for each address that the machine has in it. Raises OSError."""
    return _NetworkTables().connected()


class _Link(NamedTuple):
    name: str
    has_macs: bool
    kind: str


class _Prefix(NamedTuple):
    """An on-link IPv6 route. An address from DHCPv6 does not imply one (RFC 5942 section 4)."""

    network: str
    table: int
    metric: int


class _NetworkTables:
    """A copy of the kernel's links, addresses and on-link routes, without their lifetimes and
    counters. Raises OSError."""

    def __init__(self) -> None:
        self._links: dict[int, _Link] = {}
        """The interfaces that are up, except loopback."""
        self._addresses: dict[object, tuple[str, str, int]] = {}
        self._routes: set[tuple[_Prefix, int]] = set()
        for message in chain(dump("LINK"), dump("ADDR")):
            self.apply(message)
        for protocol in (_RTPROT_KERNEL, _RTPROT_RA):  # A router with BGP has many other routes.
            for message in dump("ROUTE", family=socket.AF_INET6, proto=protocol):
                if message["family"] == socket.AF_INET6:  # A kernel without IPv6 sends all others.
                    self.apply(message)

    def connected(self) -> list[ConnectedNetwork]:
        """Return the networks, as `read_connected_networks` describes them."""
        found = list(self._addresses.values())
        known = {(network, index) for network, _, index in found}
        routed = {(prefix.network, index) for prefix, index in self._routes}
        found += [(network, "", index) for network, index in sorted(routed - known)]
        return [
            ConnectedNetwork(network, address, link.name, index, link.has_macs, link.kind)
            for network, address, index in found
            if (link := self._links.get(index))
        ]

    def apply(self, message: Any) -> bool:
        """Apply a *message* of the kernel; return whether the tables have changed."""
        match event := message.get("event"):
            # A bridge reports on its ports with the same events, in a family of its own.
            case "RTM_NEWLINK" | "RTM_DELLINK" if message["family"] == socket.AF_UNSPEC:
                return self._apply_link(message, exists=event == "RTM_NEWLINK")
            case "RTM_NEWADDR" | "RTM_DELADDR" if message["family"] in _FAMILIES:
                return self._apply_address(message, exists=event == "RTM_NEWADDR")
            case "RTM_NEWROUTE" | "RTM_DELROUTE" if message["dst_len"]:
                return self._apply_route(message, exists=event == "RTM_NEWROUTE")
        return False

    def _apply_link(self, message: Any, *, exists: bool) -> bool:
        index = message["index"]
        before = self._links.pop(index, None)
        if exists and message["flags"] & (_IFF_UP | _IFF_LOOPBACK) == _IFF_UP:
            kind = message.get_nested("IFLA_LINKINFO", "IFLA_INFO_KIND") or ""
            self._links[index] = _Link(message.get_attr("IFLA_IFNAME"), _has_macs(message), kind)
        else:
            # With skip_notify_on_dev_down, the kernel removes these routes silently.
            self._routes = {each for each in self._routes if each[1] != index}
        return before != self._links.get(index)

    def _apply_address(self, message: Any, *, exists: bool) -> bool:
        entry = _, address, index = _parse_address(message)
        # Only with IPv4 can an interface have the same address in several networks.
        key = entry if message["family"] == socket.AF_INET else (address, index)
        before = self._addresses.get(key)
        if exists:
            self._addresses[key] = entry
        else:
            self._addresses.pop(key, None)
        return before != self._addresses.get(key)

    def _apply_route(self, message: Any, *, exists: bool) -> bool:
        is_on_link = _is_on_link(message)
        is_replacement = message["header"]["flags"] & _NLM_F_REPLACE
        if not (is_on_link or is_replacement):
            return False
        network = str(ip_network((message.get_attr("RTA_DST"), message["dst_len"])))
        prefix = _Prefix(network, message.get_attr("RTA_TABLE"), message.get_attr("RTA_PRIORITY"))
        route = prefix, message.get_attr("RTA_OIF")
        before = self._routes.copy()
        if is_replacement:
            # The kernel does not say which route it has replaced.
            candidates = {each for each in before if each[0] == prefix}
            if candidates and not (is_on_link and candidates == {route}):
                raise _OutdatedError
        if not exists:
            self._routes.discard(route)
        elif is_on_link and route[1]:
            self._routes.add(route)
        return before != self._routes


class _OutdatedError(Exception):
    """The notifications are not enough to keep the tables current."""


def _has_macs(link: Any) -> bool:
    return link["ifi_type"] == _ARPHRD_ETHER and not link["flags"] & _IFF_NOARP


def _parse_address(message: Any) -> tuple[str, str, int]:
    address = message.get_attr("IFA_ADDRESS")  # On a point-to-point link, that of the peer.
    network = ip_network((address, message["prefixlen"]), strict=False)
    return str(network), parse_address(message.get_attr("IFA_LOCAL") or address), message["index"]


def _is_on_link(route: Any) -> bool:
    is_automatic = route["proto"] in (_RTPROT_KERNEL, _RTPROT_RA)
    is_direct = route["type"] == _RTN_UNICAST and not route.get_attr("RTA_GATEWAY")
    return is_automatic and is_direct and route["dst_len"] > 0


def read_neighbours() -> list[Neighbour]:
    """Return the neighbours whose MAC addresses the kernel knows. Raises OSError."""
    messages = (each for each in dump("NEIGH") if each["family"] in _FAMILIES)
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


def subscribe(*, has_neighbours: bool) -> socket.socket:
    """Return a non-blocking socket on which the kernel announces changes of the networks and, if
    *has_neighbours*, of the neighbours. Raises OSError."""
    groups = _RTMGRP_LINK | _RTMGRP_IPV4_IFADDR | _RTMGRP_IPV6_IFADDR | _RTMGRP_IPV6_ROUTE
    kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK)
    try:
        kernel.bind((0, groups | (_RTMGRP_NEIGH if has_neighbours else 0)))
    except OSError:
        kernel.close()
        raise
    return kernel


class LanEvents:
    """Keeps `networks` and, if *has_neighbours*, `neighbours` current. Raises OSError.

    Reading all tables takes tens of milliseconds, so it applies the kernel's notifications to a
    copy.
    """

    def __init__(self, *, has_neighbours: bool):
        self._parse = parse
        self.socket = subscribe(has_neighbours=has_neighbours)  # First, so that no change is lost.
        self.has_neighbours = has_neighbours
        self._poll = select.poll()
        self._poll.register(self.socket, select.POLLIN)
        try:
            self._load()
        except OSError:
            self.socket.close()
            raise

    def _load(self) -> None:
        self._tables = _NetworkTables()
        self.networks = self._tables.connected()
        found = read_neighbours() if self.has_neighbours else []
        self.neighbours = {(each.address, each.interface_index): each for each in found}

    def is_readable(self) -> bool:
        """Return whether a notification is waiting."""
        return bool(self._poll.poll(0))

    def read(self) -> tuple[list[Neighbour], bool]:
        """Apply the waiting notifications. Return the neighbours that have changed, and whether
        more may have changed: the networks, or anything after a loss. Raises OSError."""
        try:
            return self._apply_waiting()
        except _OutdatedError:
            self._discard_waiting()
            self._load()
            return [], True

    def _receive(self) -> bytes:
        """Return the next notification, or b''. Raises _OutdatedError if some were lost."""
        try:
            return self.socket.recv(1 << 16)
        except BlockingIOError:
            return b""
        except OSError as error:
            if error.errno == errno.ENOBUFS:
                raise _OutdatedError from error
            raise

    def _discard_waiting(self) -> None:
        """Empty the socket: a notification from before a loss would spoil the new tables."""
        while True:
            with suppress(_OutdatedError):
                if not self._receive():
                    return

    def _apply_waiting(self) -> tuple[list[Neighbour], bool]:
        neighbours, has_changed = [], False
        for octets in islice(iter(self._receive, b""), _EVENTS_MAX):
            for message in self._parse(octets):
                if message.get("event") not in ("RTM_NEWNEIGH", "RTM_DELNEIGH", "RTM_GETNEIGH"):
                    has_changed |= self._tables.apply(message)
                elif message["family"] in _FAMILIES:
                    neighbours.append(_parse_neighbour(message))
        for each in neighbours:
            if each.mac:
                self.neighbours[each.address, each.interface_index] = each
            else:
                self.neighbours.pop((each.address, each.interface_index), None)
        if not has_changed:
            return neighbours, False
        before, self.networks = self.networks, self._tables.connected()
        return neighbours, before != self.networks
