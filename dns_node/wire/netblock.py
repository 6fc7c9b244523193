"""IP addresses as octets, and the network prefixes by which limits group clients."""

import functools
import ipaddress


@functools.lru_cache(4096)
def address_octets(text: str) -> bytes:
    """Return the 4 or 16 octets of a socket address given as text.  An IPv4-mapped IPv6 address is
    converted to IPv4.  Raises ValueError if *text* is not an IP address."""
    address = ipaddress.ip_address(text.partition("%")[0])
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped is not None:
        address = address.ipv4_mapped
    return address.packed


@functools.lru_cache(4096)
def netblock(text: str, ipv4_prefix: int, ipv6_prefix: int) -> bytes:
    """Return the octets of an address masked to the prefix length for its family.  Limits treat all
    clients in one netblock as a single client."""
    octets = address_octets(text)
    size = len(octets)
    shift = size * 8 - (ipv4_prefix if size == 4 else ipv6_prefix)
    return (int.from_bytes(octets, "big") >> shift << shift).to_bytes(size, "big")
