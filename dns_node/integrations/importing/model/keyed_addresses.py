"""Addresses as NSD and Knot DNS write them: in access lists, listeners and source addresses."""

from collections.abc import Iterable
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network, summarize_address_range
from itertools import dropwhile
from typing import Final

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.configuration import read_place
from dns_node.integrations.importing.model.keyed_lines import Block

UNRELIABLE_RANGE: Final = "some releases match only a part of this range, so write it as prefixes"


def read_networks(text: str) -> tuple[str, ...]:
    """Return the networks of ``192.0.2.1``, ``…/24``, ``…&255.255.255.0`` or ``…-192.0.2.9``.
    The result is empty if *text* is invalid, or if its mask is not a prefix."""
    first, dash, last = text.partition("-")
    address, ampersand, mask = text.partition("&")
    networks: list[IPv4Network | IPv6Network]
    try:
        if dash:
            networks = list(summarize_address_range(ip_address(first), ip_address(last)))
        elif ampersand:
            length = int(ip_address(mask)).bit_count()
            network = ip_network(f"{address}/{length}", strict=False)
            networks = [network] if network.netmask == ip_address(mask) else []
        else:
            networks = [ip_network(text, strict=False)]
    except ValueError, TypeError:
        return ()
    return tuple(str(one.network_address if one.num_addresses == 1 else one) for one in networks)


def is_unreliable_range(text: str) -> bool:
    """Return whether the old server may not match all addresses of the range *text*.

    NSD 4.6 and Knot DNS 3.2 compare addresses with their octets reversed. A range is certain to
    match only if the octets after the first differing one run from 0 to 255.
    """
    if "-" not in text or not read_networks(text):
        return False
    first, last = (ip_address(each).packed for each in text.split("-"))
    pairs = list(dropwhile(lambda pair: pair[0] == pair[1], zip(first, last, strict=True)))
    return any(pair != (0, 255) for pair in pairs[1:])


def listen_setting(
    name: str, texts: Iterable[str], port: str, where: str, left: list[Problem]
) -> dict[str, list[str]]:
    """Return the setting *name* for listen addresses such as ``0.0.0.0@53``, or nothing if there
    are none. *port* is the default. Interface names and socket paths are reported in *left*."""
    addresses = []
    for text in texts:
        if place := read_place(text if "@" in text else f"{text}@{port}"):
            addresses.append(place.with_port)
        else:
            left.append(Problem(where, f"{text} is left out: {name} takes only IP addresses."))
    return {name: addresses} if addresses else {}


def source_setting(blocks: Iterable[Block], key: str, left: list[Problem]) -> dict[str, list[str]]:
    """Return the setting `source_addresses` for the values of *key* in *blocks*, or nothing if
    there are none. The first address of each IP version wins; others are reported in *left*."""
    by_version: dict[int, str] = {}
    for block in blocks:
        for text in block.values(key):
            place = read_place(text)
            if place is None:
                what = "this is not an IP address."
            elif by_version.setdefault(ip_address(place.host).version, place.host) != place.host:
                what = "a node has one source address for each IP version, so this one is not used."
            elif "@" in text:
                what = "the source port is random here."
            else:
                continue
            left.append(Problem(block.place(key), f"{key} {text}: {what}"))
    return {"source_addresses": list(by_version.values())} if by_version else {}
