"""Identifies the local user at the other end of a TCP connection (sock_diag(7))."""

import socket
import struct
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Final

THIS_MACHINE: Final = "this machine"
"""The name used for all loopback addresses when clients are listed or counted."""

Place = tuple[str, int]
"""An address and a port."""

_HEADER: Final = struct.Struct("=IHHII")
_REQUEST: Final = struct.Struct("=BBxxI")
_PORTS: Final = struct.Struct("!HH")
_NO_COOKIE: Final = struct.pack("=III", 0, 0xFFFFFFFF, 0xFFFFFFFF)
_BY_FAMILY, _IS_REQUEST, _NETLINK_SOCK_DIAG = 20, 1, 4
_USER_AT: Final = _HEADER.size + 4 + 48 + 12
"""Offset of the uid: after the state, socket id and three counters of `struct inet_diag_msg`."""


def find_user(client: Place, server: Place) -> int | None:
    """Return the uid that owns the socket connecting *client* to *server*, or None if the socket is
    not on this machine or the kernel does not report it."""
    try:
        own, other = _plain(client[0]), _plain(server[0])
        family = socket.AF_INET if own.version == 4 else socket.AF_INET6
        ends = own.packed.ljust(16, b"\0") + other.packed.ljust(16, b"\0")
        asked = _REQUEST.pack(family, socket.IPPROTO_TCP, 0xFFFFFFFF)
        asked += _PORTS.pack(client[1], server[1]) + ends + _NO_COOKIE
        header = _HEADER.pack(_HEADER.size + len(asked), _BY_FAMILY, _IS_REQUEST, 1, 0)
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
            kernel.sendto(header + asked, (0, 0))
            reply = kernel.recv(4096, socket.MSG_DONTWAIT)
    except OSError, ValueError:
        return None
    if len(reply) < _USER_AT + 8 or _HEADER.unpack_from(reply)[1] != _BY_FAMILY:
        return None
    user, inode = struct.unpack_from("=II", reply, _USER_AT)
    return user if inode else None  # A closed socket has no owner, but reports uid 0.


def _plain(address: str) -> IPv4Address | IPv6Address:
    found = ip_address(address)
    return (found.ipv4_mapped or found) if isinstance(found, IPv6Address) else found
