"""`reverse_records`: the zones whose addresses get PTR records.

The setting can't be in a configuration file, because every node must derive the same records from
a change.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Any, Final

import msgspec

from dns_node.config.cluster_settings import ClusterSetting, parse_setting
from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    list_of,
    network,
    setting,
    shown_json,
)
from dns_node.wire.names import ParseError, is_wildcard, name_text, parse_name, reverse_name
from dns_node.wire.rrset import WireName

Networks = tuple[IPv4Network | IPv6Network, ...]

GRANTS_SINCE: Final = 19
"""The first schema in which a zone's accounts get PTR records only in its named networks."""


def _read_zone(value: Any, path: str, reading: ParseContext) -> Any:
    if not isinstance(value, str) or reverse_name(value):
        return reading.refuse(path, f"expected the name of a zone, found {shown_json(value)}.")
    try:
        apex = parse_name(value)
    except ParseError as error:
        return reading.refuse(path, f"{error}.")
    if is_wildcard(apex):
        return reading.refuse(path, f"{shown_json(value)} is a pattern.", "List each zone.")
    if f".{name_text(apex)}".endswith((".in-addr.arpa.", ".ip6.arpa.")):
        hint = "Name the zone that has the A and AAAA records."
        return reading.refuse(path, f"{shown_json(value)} is a reverse zone.", hint)
    return name_text(apex)


@dataclass(frozen=True, slots=True)
class FollowedZone:
    """One of `reverse_records`."""

    zone: str = setting(Shape("the name of a zone", _read_zone))
    """The zone with the addresses."""
    networks: tuple[str, ...] = setting(list_of(network()), [])
    """Only addresses in these networks get PTR records, whoever may change the zone. If the list is
    empty, all addresses do, unless their author may not set the PTR record."""


def _zone_list() -> Shape:
    inner = list_of(section_shape(FollowedZone))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        seen: set[str] = set()
        for each in () if found is UNREADABLE else found:
            if each.zone in seen:
                return reading.refuse(path, f"the zone {each.zone} is listed twice.")
            seen.add(each.zone)
        return found

    return Shape(inner.expected, read, is_list=True)


REVERSE_RECORDS: Final = ClusterSetting(
    "reverse_records",
    _zone_list(),
    lambda: "The cluster keeps PTR records for the A and AAAA records in these zones.",
    [],
)


@lru_cache(maxsize=4)
def read_followed_zones(stored: str | None) -> dict[WireName, Networks]:
    """Return the zones in the *stored* setting, each with its networks (none: all addresses). The
    caller must not change the result."""
    try:
        entries = msgspec.json.decode(stored or "[]", type=list[msgspec.Raw])
    except msgspec.MsgspecError:
        return {}
    return dict(filter(None, map(_read_entry, map(bytes, entries))))


@lru_cache(maxsize=1 << 16)
def _read_entry(entry: bytes) -> tuple[WireName, Networks] | None:
    found = REVERSE_RECORDS.shape.read([json.loads(entry)], "", ParseContext("/"))
    if found is UNREADABLE:
        return None
    networks = () if "any" in found[0].networks else found[0].networks
    return parse_name(found[0].zone), tuple(map(ip_network, networks))


def grant_private_networks(stored: str | None) -> str | None:
    """Return the *stored* setting with the private networks named for each zone that names none.

    Before `GRANTS_SINCE`, such zones gave all addresses to all their accounts. Keys of DHCP servers
    rely on that. The networks /0 keep the other addresses followed, and grant nothing.
    """
    named = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7", "0.0.0.0/0", "::/0")
    zones = read_followed_zones(stored)
    if all(zones.values()):
        return stored
    return compose_followed_zones({apex: networks or named for apex, networks in zones.items()})


def compose_followed_zones(zones: Mapping[WireName, Iterable[object]]) -> str | None:
    """Return the stored setting for *zones*, each with its networks as objects or as text. Raises
    InputError if a zone or a network is invalid."""
    texts = {apex: list(map(str, networks)) for apex, networks in zones.items()}
    entries = [
        {"zone": name_text(apex).removesuffix(".") or "."} | ({"networks": each} if each else {})
        for apex, each in texts.items()
    ]
    return parse_setting(REVERSE_RECORDS, json.dumps(entries))
