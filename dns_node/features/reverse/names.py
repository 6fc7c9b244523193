"""The names of addresses in the reverse trees, including those in classless zones (RFC 2317).

An address is the data of an A or AAAA record: 4 or 16 octets.
"""

import re
from ipaddress import ip_address
from typing import Final

from dns_node.wire.names import ancestors, labels, parse_name
from dns_node.wire.rrset import WireName

TREES: Final = frozenset(map(parse_name, ("in-addr.arpa.", "ip6.arpa.")))

_OCTET: Final = re.compile(rb"25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d")
_NIBBLES: Final = re.compile(rb"(?:[0-9a-f]\.){31}[0-9a-f]")
_TWO_NUMBERS: Final = re.compile(rb"(\d{1,3})([/_-])(\d{1,3})")


def is_reverse(name: WireName) -> bool:
    """Return whether *name* is in one of the reverse trees."""
    return not TREES.isdisjoint(ancestors(name))


def name_of(address: bytes) -> WireName:
    """Return the name that resolvers look up for *address*."""
    return parse_name(ip_address(address).reverse_pointer)


def address_of(name: WireName) -> bytes | None:
    """Return the address that the reverse *name* stands for, or None. The name of an IPv4 address
    may have one more label, for a classless zone."""
    *parts, tree, top = (b"", b"", *labels(name))
    parts = parts[2:]
    if (tree, top) == (b"ip6", b"arpa") and len(parts) == 32:
        is_address = _NIBBLES.fullmatch(b".".join(parts))
        return bytes.fromhex(b"".join(reversed(parts)).decode()) if is_address else None
    if len(parts) == 5:
        del parts[next((at for at in (2, 3) if not _OCTET.fullmatch(parts[at])), 1)]
    if (tree, top) != (b"in-addr", b"arpa") or len(parts) != 4:
        return None
    return bytes(map(int, reversed(parts))) if all(map(_OCTET.fullmatch, parts)) else None


def classless_range(label: bytes) -> range:
    """Return the last octets of the addresses in a classless zone whose name begins with *label*.
    The range is empty if the label does not tell.

    The usual spellings of the same zone are ``64/26``, ``64-26``, ``64-127`` and ``26-64``. Where
    several readings are possible, the first that gives a whole subnet wins: ``0-31`` is a range.
    """
    if not (found := _TWO_NUMBERS.fullmatch(label)):
        return range(0)
    first, second = int(found[1]), int(found[3])
    span = range(first, second + 1) if found[2] != b"/" and second < 256 else range(0)
    readings = (span, _subnet(first, second), _subnet(second, first))
    return next(filter(_is_subnet, readings), span)


def _subnet(start: int, prefix_length: int) -> range:
    return range(start, start + (1 << 32 - prefix_length)) if 24 < prefix_length < 32 else range(0)


def _is_subnet(octets: range) -> bool:
    return len(octets).bit_count() == 1 and octets.start % len(octets) == 0 and octets.stop <= 256
