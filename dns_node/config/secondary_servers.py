"""The servers in `transfers.notify`, which hear of changed zones."""

import ipaddress
import re
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.patterns import matches
from dns_node.config.typed_values import Reading, Shape, shown_json
from dns_node.dns.wire.key_names import is_key_text, spell_key

PORT: Final = 53

_ENTRY: Final = re.compile(
    r"(?:\[(?P<ipv6>[0-9a-fA-F:.]+)\]|(?P<ip>[0-9a-fA-F:.]+?))(?::(?P<port>\d{1,5}))?"
    r"(?: key (?P<key>\S+))?(?: on (?P<zones>\S+))?"
)
_EXPECTED: Final = 'a server like "192.0.2.53", "192.0.2.53:5353 key ns2 on *.example.com"'


@dataclass(frozen=True, slots=True)
class SecondaryServer:
    """A server at *address* and *port* that has the zones whose names fit the pattern *zones*
    (without the final dot).  *key* names the TSIG key that it shares with us, '' for none."""

    address: str
    port: int = PORT
    key: str = ""
    zones: str = "*"

    def has(self, zone: str) -> bool:
        """Return whether it has *zone*, a name in lower case without the final dot."""
        return matches(self.zones, zone)


def parse_secondary(text: str) -> SecondaryServer | None:
    """Return the server in an entry of `transfers.notify`, None when it is malformed."""
    words = " ".join(text.split())
    try:  # An IPv6 address needs no brackets without a port.
        address, _, rest = words.partition(" ")
        words = f"[{ipaddress.IPv6Address(address)}] {rest}".strip()
    except ValueError:
        pass
    match = _ENTRY.fullmatch(words)
    if match is None:
        return None
    port = int(match["port"] or PORT)
    try:
        address = str(ipaddress.ip_address(match["ipv6"] or match["ip"]))
    except ValueError:
        return None
    key = spell_key(match["key"] or "")
    if not 0 < port < 1 << 16 or (key and not is_key_text(key)):
        return None
    zones = (match["zones"] or "*").lower().removesuffix(".")
    return SecondaryServer(address, port, key, zones)


def secondary_server() -> Shape:
    """An entry of `transfers.notify`, kept as it was written."""

    def read(value: Any, path: str, reading: Reading) -> Any:
        if isinstance(value, str) and parse_secondary(value) is not None:
            return value
        return reading.refuse(path, f"expected {_EXPECTED}, found {shown_json(value)}.")

    return Shape(_EXPECTED, read)
