"""Socket addresses, and whether they belong to this machine.

``health`` uses this module, so it imports nothing heavy.
"""

import contextlib
import errno
import socket
from collections.abc import Iterable
from ipaddress import ip_address

_LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "::1"}


def location(host: str, port: int) -> str:
    """Format *host* and *port* as text, as in ``127.0.0.1:53`` or ``[::1]:53``."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def socket_address(host: str, port: int) -> tuple[str, int] | tuple[str, int, int, int]:
    """Return the address argument of ``bind``, ``connect`` or ``sendto`` for the IP address *host*.

    These calls ignore the interface in ``fe80::1%eth0`` unless it is passed as an index. Raises
    OSError if there is no such interface.
    """
    if "%" not in host:
        return host, port
    address, _, interface = host.partition("%")
    try:
        index = int(interface) if interface.isdecimal() else socket.if_nametoindex(interface)
        socket.if_indextoname(index)
    except OSError, OverflowError, ValueError:
        raise OSError(errno.ENODEV, f"there is no network interface {interface}") from None
    return address, port, 0, index


def is_local_address(address: str) -> bool:
    """Return whether this machine has the IP *address*.  Nothing is sent.

    Binding alone proves nothing, because ``ip_nonlocal_bind`` allows it for any address.
    """
    parsed = ip_address(address.partition("%")[0])
    parsed = getattr(parsed, "ipv4_mapped", None) or parsed
    family = socket.AF_INET if parsed.version == 4 else socket.AF_INET6
    with contextlib.suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        if parsed.version == 4:  # No IPv4 route starts from a foreign address.
            probe.bind((str(parsed), 0))
            probe.connect(probe.getsockname())
            return True
        # A local IPv6 address is its own source address (RFC 6724 section 5, rule 1).
        probe.connect(socket_address(address, 53))
        return parsed.is_unspecified or ip_address(probe.getsockname()[0]) == parsed
    return False


def reachable_here(addresses: Iterable[tuple[str, int]]) -> tuple[tuple[str, int], ...]:
    """Return where programs on this machine reach a server that listens at *addresses*.

    A wildcard becomes the loopback address. Addresses that this machine lacks at the moment are
    left out: another machine may be answering there.
    """
    places = ((_LOOPBACK.get(host, host), port) for host, port in addresses)
    return tuple(place for place in places if is_local_address(place[0]))
