"""Network addresses in the configuration: a host and a port."""

import ipaddress
import re
from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, order=True)
class Address:
    """A host and a port. *host* is an IP address in canonical form, or a host name where names are
    allowed."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if self.is_ipv6 else f"{self.host}:{self.port}"

    @property
    def is_ipv6(self) -> bool:
        """Whether *host* is an IPv6 address."""
        return ":" in self.host

    @property
    def is_wildcard(self) -> bool:
        """Whether *host* is a wildcard address (0.0.0.0 or ::)."""
        return self.host in ("0.0.0.0", "::")

    @property
    def base_url(self) -> str:
        """The URL at which this machine reaches an HTTP listener with this address."""
        if self.is_wildcard:
            return f"http://localhost:{self.port}"
        return f"{'http' if self.is_loopback else 'https'}://{self}"

    @property
    def is_loopback(self) -> bool:
        """Whether *host* is a loopback address or ``localhost``."""
        if self.is_name:
            return self.host == "localhost"
        return ipaddress.ip_address(self.host).is_loopback

    @property
    def is_name(self) -> bool:
        """Whether *host* is a name, which is looked up at each connection."""
        return not self.is_ipv6 and not self.host.replace(".", "").isdigit()


_NAME = re.compile(r"(?=.{1,253}\Z)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*\.?", re.IGNORECASE)


def is_host(text: str) -> bool:
    """Return whether *text* is an IP address or the name of a host."""
    if _NAME.fullmatch(text) and not text.replace(".", "").isdigit():
        return True
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def parse_address(text: str, *, may_be_name: bool = False) -> Address:
    """Parse ``127.0.0.1:53`` or ``[::1]:53``. With *may_be_name*, also accept a host name, as in
    ``node-0.example.com:53``.

    Raises ValueError with the reason: no port, a name instead of an address, an IPv6 address
    without brackets, or a port outside 1 to 65535.
    """
    host, colon, port_text = text.rpartition(":")
    if not colon or not port_text.isascii() or not port_text.isdigit():
        raise ValueError(f'"{text}" does not end in ":port"')
    if not 1 <= int(port_text) <= 65535:
        raise ValueError(f"port {port_text} is not between 1 and 65535")
    is_bracketed = host.startswith("[") and host.endswith("]")
    try:
        address = ipaddress.ip_address(host[1:-1] if is_bracketed else host)
    except ValueError:
        if not may_be_name:
            why = f'"{host}" is not an IP address (names are not looked up here)'
        elif not _NAME.fullmatch(host) or host.replace(".", "").isdigit():
            why = f'"{host}" is neither an IP address nor a host name'
        else:
            return Address(host.lower().rstrip("."), int(port_text))
        raise ValueError(why) from None
    if (address.version == 6) != is_bracketed:
        raise ValueError(f'"{text}": write IPv6 addresses in [brackets], and IPv4 without them')
    return Address(canonical_host(address), int(port_text))


def canonical_host(address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> str:
    """Return the canonical text of *address*. The interface suffix (``%eth0``, RFC 4007) is kept
    only for link-local addresses."""
    return str(address) if address.is_link_local else str(address).partition("%")[0]


def lacks_interface(host: str) -> bool:
    """Return whether *host* is a link-local IPv6 address without an interface, which no socket can
    use."""
    return ":" in host and "%" not in host and ipaddress.ip_address(host).is_link_local


def places(addresses: Iterable[Address]) -> tuple[tuple[str, int], ...]:
    """Return *addresses* as (host, port) pairs."""
    return tuple((address.host, address.port) for address in addresses)
