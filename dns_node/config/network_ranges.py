"""Lists of networks as sorted ranges of addresses; the first list that has an address wins."""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final

BITS: Final = {4: 32, 16: 128}
"""The bits of an address, by its octets."""

Ranges = tuple[list[int], list[int]]
"""The first address of each range, from 0 upward, and the number of the list that it belongs to."""


_IPV4: Final = re.compile(r"(N)\.(N)\.(N)\.(N)/(N)".replace("N", "0|[1-9][0-9]{0,2}"))
_IPV6: Final = re.compile(
    r"(G(?::G)*)(?:(::)(G(?::G)*)?)?/([1-9][0-9]{0,2})".replace("G", "[0-9a-f]{1,4}")
)


@lru_cache(maxsize=1 << 16)
def plain_span(text: str) -> tuple[int, int, int] | None:
    """Return the one span of a network that is valid and written in the usual way, else None.

    `ipaddress` takes five times as long, and a node would miss an election while it reads 20,000.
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
    """Return the octets of an address, the first address and the one after the last, for each
    family of the network *text*, which may be `any`.  Raises ValueError."""
    if span := plain_span(text):
        return (span,)
    if text == "any":
        return tuple((size, 0, 1 << bits) for size, bits in BITS.items())
    network = ipaddress.ip_network(text, strict=False)
    first = int(network.network_address)
    end = first + (1 << network.max_prefixlen - network.prefixlen)
    return ((network.max_prefixlen // 8, first, end),)


def first_owners(lists: Sequence[Iterable[str]]) -> dict[int, Ranges]:
    """Return the ranges of each family, by the octets of its addresses.  Those in none of *lists*
    have the number after the last, and neighbours have different numbers."""
    spans: dict[int, list[tuple[int, int, int]]] = {size: [] for size in BITS}
    for number, texts in enumerate(lists):
        for text in texts:
            for size, first, end in spans_of(text):
                spans[size].append((first, -end, number))
    found: dict[int, Ranges] = {}
    for size, bits in BITS.items():
        starts, owners = found[size] = [], []
        # Of several changes at one address, the last counts.
        for start, owner in dict(_changes(sorted(spans[size]), 1 << bits, len(lists))).items():
            if start < 1 << bits and owners[-1:] != [owner]:
                starts.append(start)
                owners.append(owner)
    return found


def _changes(
    spans: list[tuple[int, int, int]], end_of_all: int, nobody: int
) -> Iterator[tuple[int, int]]:
    """Yield each address at which a network begins or ends, with its owner from there on.  Networks
    never overlap in part, so those around an address are a stack."""
    around = [(end_of_all + 1, nobody)]
    yield 0, nobody
    for first, minus_end, number in [*spans, (end_of_all, -end_of_all, nobody)]:
        while around[-1][0] <= first:
            end, _ = around.pop()
            yield end, around[-1][1]
        around.append((-minus_end, min(number, around[-1][1])))
        yield first, around[-1][1]
