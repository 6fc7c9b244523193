"""The addresses of this machine, which BIND calls ``localhost`` and ``localnets``."""

import socket
import struct
from collections.abc import Iterator
from ipaddress import ip_address, ip_interface
from typing import Final

from dns_node.system.proxied_networks import read_proxied_networks

_HEADER: Final = struct.Struct("=IHHII")
_ADDRESS: Final = struct.Struct("=BBBBI")
_ATTRIBUTE: Final = struct.Struct("=HH")
_RTM_NEWADDR, _RTM_GETADDR, _DUMP_REQUEST = 20, 22, 0x301
_IFA_ADDRESS, _IFA_LOCAL = 1, 2


def list_interfaces() -> list[str] | None:
    """Return this machine's addresses with their prefix lengths, such as ``192.0.2.1/24``, or None
    if the rtnetlink(7) request fails. A container's own networks are left out, because any client
    can appear in them."""
    size = _HEADER.size + _ADDRESS.size
    request = _HEADER.pack(size, _RTM_GETADDR, _DUMP_REQUEST, 1, 0) + bytes(_ADDRESS.size)
    found: list[str] = []
    proxied = read_proxied_networks()
    try:
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as link:
            link.settimeout(5)
            link.send(request)
            while True:
                for kind, body in _parts(link.recv(1 << 16), _HEADER):
                    if kind != _RTM_NEWADDR:
                        return [one for one in found if _network_of(one) not in proxied]
                    said = dict(_parts(body[_ADDRESS.size :], _ATTRIBUTE))
                    address = ip_address(said.get(_IFA_LOCAL) or said[_IFA_ADDRESS])
                    found.append(f"{address}/{body[1]}")
    except OSError, ValueError, KeyError:
        return None


def _network_of(interface: str) -> str:
    return str(ip_interface(interface).network)


def _parts(octets: bytes, header: struct.Struct) -> Iterator[tuple[int, bytes]]:
    """Yield the type and body of each netlink message or attribute in *octets*. *header* is the
    layout of their headers, whose first two fields are the size and the type."""
    at = 0
    while at + header.size <= len(octets):
        size, kind, *_ = header.unpack_from(octets, at)
        yield kind, octets[at + header.size : at + size]
        at += max(header.size, (size + 3) & ~3)
