"""Converts lists of networks to sorted address ranges.

This finds a client's view by binary search. A range's *owner* is the first list that contains it.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final

CONNECTED: Final = "connected"
"""The item of an access list that stands for the networks that a node reaches without a router."""

PRIVATE: Final = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7")
"""The private (RFC 1918) and unique local (RFC 4193) addresses."""

BITS: Final = {4: 32, 16: 128}
"""Address length in bits, by address length in octets."""

Ranges = tuple[list[int], list[int]]
"""Two parallel lists: the first address of each range, ascending from 0, and the index of the
network list that owns the range."""


_IPV4: Final = re.compile(r"(N)\.(N)\.(N)\.(N)/(N)".replace("N", "0|[1-9][0-9]{0,2}"))
_IPV6: Final = re.compile(
    r"(G(?::G)*)(?:(::)(G(?::G)*)?)?/([1-9][0-9]{0,2})".replace("G", "[0-9a-f]{1,4}")
)


@lru_cache(maxsize=1 << 16)
def plain_span(text: str) -> tuple[int, int, int] | None:
    """Fast path of `spans_of`: convert a network in common CIDR notation to an address range.
    Return None for any other text.

    `ipaddress` is five times slower, and a node would miss an election while it parses 20,000
    networks.
    """
    if match := _IPV4.fullmatch(text):
        *parts, prefix = map(int, match.groups())
        if max(parts) > 255:
            return None
        size, first = 4, int.from_bytes(bytes(parts), "big")
    elif match := _IPV6.fullmatch(text):
        head, tail = match[1].split(":"), match[3].split(":") if match[3] else []
        left_out = 8 - len(head) - len(tail)
        if left_out < 0 or bool(left_out) != bool(match[2]):
            return None
        digits = "".join([group.zfill(4) for group in (*head, *[""] * left_out, *tail)])
        size, first, prefix = 16, int(digits, 16), int(match[4])
    else:
        return None
    if prefix > BITS[size] or first % (count := 1 << BITS[size] - prefix):
        return None
    return size, first, first + count


def spans_of(text: str) -> tuple[tuple[int, int, int], ...]:
    """Return (address size in octets, first address, last address + 1) for each address family of
    the network *text*, which may be `any`. `connected` gives none. Raises ValueError."""
    if span := plain_span(text):
        return (span,)
    if text == CONNECTED:
        return ()
    if text == "any":
        return tuple((size, 0, 1 << bits) for size, bits in BITS.items())
    network = ipaddress.ip_network(text, strict=False)
    first = int(network.network_address)
    end = first + (1 << network.max_prefixlen - network.prefixlen)
    return ((network.max_prefixlen // 8, first, end),)


def first_owners(lists: Sequence[Iterable[str]]) -> dict[int, Ranges]:
    """Map address ranges to the first of the network *lists* that contains them. The result has the
    keys 4 (IPv4) and 16 (IPv6).

    A range is owned by the first of *lists* that contains it, or by the index ``len(lists)`` if
    none does. Adjacent ranges have different owners.
    """
    spans: dict[int, list[tuple[int, int, int]]] = {size: [] for size in BITS}
    for number, texts in enumerate(lists):
        for text in texts:
            for size, first, end in spans_of(text):
                spans[size].append((first, -end, number))
    found: dict[int, Ranges] = {}
    for size, bits in BITS.items():
        starts, owners = found[size] = [], []
        # If the owner changes several times at one address, the last change wins.
        for start, owner in dict(_changes(sorted(spans[size]), 1 << bits, len(lists))).items():
            if start < 1 << bits and owners[-1:] != [owner]:
                starts.append(start)
                owners.append(owner)
    return found


def _changes(
    spans: list[tuple[int, int, int]], end_of_all: int, no_owner: int
) -> Iterator[tuple[int, int]]:
    """Yield (address, index of the first list that matches from there on) wherever a network begins
    or ends. Networks are nested or disjoint, so the enclosing ones are kept on a stack."""
    enclosing = [(end_of_all + 1, no_owner)]
    yield 0, no_owner
    for first, minus_end, number in [*spans, (end_of_all, -end_of_all, no_owner)]:
        while enclosing[-1][0] <= first:
            end, _ = enclosing.pop()
            yield end, enclosing[-1][1]
        enclosing.append((-minus_end, min(number, enclosing[-1][1])))
        yield first, enclosing[-1][1]
