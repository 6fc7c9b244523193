"""Search words that are networks, or addresses in any spelling."""

import re
from contextlib import suppress
from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem

Network = IPv4Network | IPv6Network

_WORD: Final = re.compile(r"\[?([0-9a-f]*[.:][0-9a-f.:]*|\d+)(?:%\w+)?\]?(?:/([0-9.]+))?", re.I)
_ADDRESS_IN_TEXT: Final = re.compile(
    r"(?<![\w.])(?:\d+(?:\.\d+){3}|[0-9a-f]*:[0-9a-f]*:[0-9a-f.:]*)(?![\w.])", re.I
)


@lru_cache(maxsize=64)
def parse_network(word: str) -> Network | None:
    """Return the network or the single address that *word* stands for, or None.

    Host bits are ignored, and may be left out, as in 10.1/16. An IPv4 address in its standard form
    also gives None, because a search for its text finds it sooner.
    """
    if not (match := _WORD.fullmatch(word)):
        return None
    address, length = match.groups()
    if ":" not in address:
        octets = [re.sub(r"^0+(?=.)", "", each) for each in address.split(".")]
        if length in map(str, range(8, 8 * len(octets) + 1)):
            octets += ["0"] * (4 - len(octets))
        if (address := ".".join(octets)) == word:
            return None
    with suppress(ValueError):
        return ip_network(f"{address}/{length}" if length else address, strict=False)
    return None


def check_networks(search: str) -> None:
    """Raise InputError if a word of *search* has the form of a network but is invalid, because an
    empty result would suggest that the network is unused."""
    for word in search.split():
        match = _WORD.fullmatch(word)
        is_meant = match and match[2] and (word.count(":") > 1 or match[1].count(".") > 1)
        if is_meant and parse_network(word) is None:
            hint = "Write it like 192.0.2.0/24 or 2001:db8::/32."
            raise InputError([Problem("", f'"{word[:60]}" is not a network.', hint)])


def has_address(text: str, word: str) -> bool:
    """Return whether *text* has an address in the network that the search *word* stands for."""
    if (network := parse_network(word)) is not None:
        for found in _ADDRESS_IN_TEXT.findall(text):
            with suppress(ValueError):
                if ip_address(found) in network:
                    return True
    return False


def row_pattern(network: Network) -> re.Pattern[bytes]:
    """Return a pattern for the stored rows that may have an A or AAAA record in *network*."""
    first, last = network.network_address.packed, network.broadcast_address.packed
    octets = (rb"[\x%02x-\x%02x]" % pair for pair in zip(first, last, strict=True))
    return re.compile(rb"\x00\x%02x" % len(first) + b"".join(octets))
