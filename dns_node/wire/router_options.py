"""The EDNS options in which a router that forwards queries names their client."""

import base64
import binascii
import ipaddress
from collections.abc import Mapping
from typing import Final

from dns_node.wire.client_subnet import parse_subnet
from dns_node.wire.edns_codes import CLIENT_SUBNET

MAC_OPTIONS: Final = (65001, 65073)
"""The codes that dnsmasq uses for `add-mac`, and for `add-mac=base64` and `add-mac=text`."""

_MAC_OCTETS: Final = 6
_BASE64_OCTETS: Final = 8
_TEXT_OCTETS: Final = 17


def parse_client_address(options: Mapping[int, bytes]) -> str:
    """Return the address in the Client Subnet option among *options*. Return '' if the option is
    missing or malformed, or holds only a prefix."""
    subnet = parse_subnet(options.get(CLIENT_SUBNET, b""))
    if subnet is None or not subnet.address or subnet.data[2] != 8 * len(subnet.address):
        return ""
    address = ipaddress.ip_address(subnet.address)
    return str(getattr(address, "ipv4_mapped", None) or address)


def parse_client_mac(options: Mapping[int, bytes]) -> str:
    """Return the MAC address among *options* as ``aa:bb:cc:dd:ee:ff``. Return '' if there is none,
    if one is malformed, or if two differ: the router then added one, and its client the other."""
    found = {_decode(options[code]) for code in MAC_OPTIONS if code in options}
    octets = found.pop() if len(found) == 1 else b""
    return octets.hex(":") if len(octets) == _MAC_OCTETS else ""


def _decode(data: bytes) -> bytes:
    try:
        if len(data) == _BASE64_OCTETS:
            return base64.b64decode(data, validate=True)
        if len(data) == _TEXT_OCTETS:
            return binascii.unhexlify(data.replace(b":", b""))
    except binascii.Error:
        return b""
    return data
