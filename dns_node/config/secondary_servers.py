"""The secondary servers in `transfers.notify`, which receive a NOTIFY when a zone changes."""

import ipaddress
import re
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.patterns import matches
from dns_node.config.spellings import ascii_pattern
from dns_node.config.typed_values import UNREADABLE, ParseContext, Shape, list_of, shown_json
from dns_node.wire.key_names import canonical_key_name, is_key_text

PORT: Final = 53
SERVERS_MAX: Final = 500
"""Maximum number of entries that are notified."""

_ENTRY: Final = re.compile(
    r"(?:\[(?P<ipv6>[0-9a-fA-F:.]+)\]|(?P<ip>[0-9a-fA-F:.]+?))(?::(?P<port>\d{1,5}))?"
    r"(?: key (?P<key>\S+))?(?: on (?P<zones>\S+))?"
)
_FOREIGN: Final = re.compile(
    r"\[?(?P<ip>[0-9a-f:.]+)\]?(?:/32|/128)?(?:(?:@|#| port )(?P<port>\d+))?"
    r"(?: (?:key )?(?P<key>\S+))?(?P<zones> on \S+)?",
    re.IGNORECASE,
)
"""Matches a server in the syntax of BIND, Knot DNS, NSD or Unbound."""
_EXPECTED: Final = 'a server like "192.0.2.53", "192.0.2.53:5353 key ns2 on *.example.com"'


@dataclass(frozen=True, slots=True)
class SecondaryServer:
    """A secondary server at *address* and *port* for the zones that match the pattern *zones*
    (without the final dot). *key* is the name of its TSIG key, or '' for none."""

    address: str
    port: int = PORT
    key: str = ""
    zones: str = "*"

    def has(self, zone: str) -> bool:
        """Return whether the server is a secondary for *zone*, a lower-case name without the final
        dot."""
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
    key = canonical_key_name(match["key"] or "")
    if not 0 < port < 1 << 16 or (key and not is_key_text(key)):
        return None
    zones = (match["zones"] or "*").lower().removesuffix(".")
    with suppress(ValueError):  # `secondary_servers` warns that the pattern matches nothing.
        zones = ascii_pattern(zones)
    return SecondaryServer(address, port, key, zones)


def parse_foreign(text: str) -> tuple[str, str, str] | None:
    """Parse a server in another nameserver's syntax, such as ``192.0.2.1 port 5353 key "ns2";``.

    Return (address with its port if given, key name, trailing ``on ZONES`` clause), with '' for a
    missing part. Return None if *text* is not recognized.
    """
    match = _FOREIGN.fullmatch(" ".join(re.sub(r"[\"';{}]", " ", text).split()))
    if match is None:
        return None
    ip, port, key = match["ip"], match["port"], match["key"] or ""
    if port:
        ip = f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"
    if parse_secondary(ip) is None or key.lower() in ("key", "port", "on"):
        return None
    return ip, "" if key == "NOKEY" else key, match["zones"] or ""


def secondary_servers() -> Shape:
    """Return the parser for `transfers.notify`, which validates entries but keeps their text."""
    inner = list_of(Shape(_EXPECTED, _read_entry))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is not UNREADABLE and len(found) > SERVERS_MAX:
            what = f"only the first {SERVERS_MAX} entries are notified."
            reading.warn(path, what, "List each server once, with a pattern for its zones.")
        return found

    return Shape(inner.expected, read, is_list=True)


def _read_entry(value: Any, path: str, reading: ParseContext) -> Any:
    shown, is_text = shown_json(value), isinstance(value, str)
    server = parse_secondary(value) if is_text else None
    if server is None:
        hint = _spelling_hint(value) if is_text else ""
        return reading.refuse(path, f"expected {_EXPECTED}, found {shown}.", hint)
    address = ipaddress.ip_address(server.address)
    if address.is_unspecified or address.is_multicast:
        reading.warn(path, f"{shown} is not the address of a server.", "List each server.")
    elif address.version == 6 and address.is_link_local:
        what = f"{shown} is a link-local address, which can't be reached without an interface."
        reading.warn(path, what, "Write another address of the server.")
    elif re.search(r"key \S*[\"';]", value):
        what = f"in {shown}, the punctuation is part of the name of the key."
        reading.warn(path, what, _spelling_hint(value))
    elif not re.fullmatch(r"(?!\.)(?:[a-z0-9_*/.-]|\\.)*", server.zones):
        hint = 'Write one name or pattern, such as "on *.example.com"; repeat the server for more.'
        reading.warn(path, f"the pattern in {shown} matches no zone.", hint)
    return value


def _spelling_hint(text: str) -> str:
    found = parse_foreign(text)
    if found is None:
        return "Write one IP address in each entry; names and networks are not supported."
    address, key, zones = found
    return f'Write "{address}{f" key {key}" if key else ""}{zones}".'
