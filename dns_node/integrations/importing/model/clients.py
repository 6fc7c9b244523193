"""Sets of clients, as the ACLs and views of other nameservers define them."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_network, summarize_address_range
from typing import Final

_IPV6: Final = 1 << 32
"""The integer that represents ``::``. Both address families share one number line, with IPv4
first."""
_END: Final = _IPV6 + (1 << 128)


@dataclass(frozen=True, slots=True)
class Addresses:
    """A set of IP addresses.  *bounds* has the first number of each range and the one after its
    last, in ascending order."""

    bounds: tuple[int, ...] = ()

    @classmethod
    def of(cls, *networks: str) -> Addresses:
        """Return the set of the addresses in *networks*. Raises ValueError if a network is
        malformed."""
        bounds: list[int] = []
        for start, end in sorted(map(_range_of, networks)):
            if bounds and start <= bounds[-1]:
                bounds[-1] = max(bounds[-1], end)
            else:
                bounds += start, end
        return cls(tuple(bounds))

    def __bool__(self) -> bool:
        return bool(self.bounds)

    def __or__(self, other: Addresses) -> Addresses:
        return self._combine(other, lambda here, there: here or there)

    def __and__(self, other: Addresses) -> Addresses:
        return self._combine(other, lambda here, there: here and there)

    def __sub__(self, other: Addresses) -> Addresses:
        return self._combine(other, lambda here, there: here and not there)

    def __le__(self, other: Addresses) -> bool:
        return not self - other

    @property
    def size(self) -> int:
        """A number for comparing the sizes of sets. The whole of IPv4 and the whole of IPv6 each
        count as 2**128."""
        ipv4, ipv6 = (sum(b - a for a, b in (self & part)._ranges()) for part in _FAMILIES)
        return (ipv4 << 96) + ipv6

    @property
    def is_public(self) -> bool:
        """Whether the set covers more than half of IPv4, and so effectively means everybody."""
        return (self & _FAMILIES[0]).size > 1 << 127

    def networks(self) -> list[str]:
        """Return the fewest networks that have exactly these addresses."""
        return [
            str(network)
            for part, kind, first in zip(_FAMILIES, _KINDS, (0, _IPV6), strict=True)
            for start, end in (self & part)._ranges()
            for network in summarize_address_range(kind(start - first), kind(end - 1 - first))
        ]

    def networks_after(self, taken: Addresses) -> list[str]:
        """Return a short list of networks that covers this set, for a first-match list whose
        earlier entries cover *taken*. The result may overlap *taken* if that shortens it."""
        wide = [each for each in (self | taken).networks() if self._meets(*_range_of(each))]
        return min(self.networks(), wide, key=len)

    def _meets(self, start: int, end: int) -> bool:
        at = bisect_right(self.bounds, start)
        return at % 2 == 1 or at < bisect_left(self.bounds, end)

    def _ranges(self) -> Iterator[tuple[int, int]]:
        return zip(self.bounds[::2], self.bounds[1::2], strict=True)

    def _combine(self, other: Addresses, is_in: Callable[[bool, bool], bool]) -> Addresses:
        bounds: list[int] = []
        for at in sorted({*self.bounds, *other.bounds}):
            here, there = (bisect_right(each.bounds, at) % 2 == 1 for each in (self, other))
            if is_in(here, there) != len(bounds) % 2:
                bounds.append(at)
        return Addresses(tuple(bounds))


NOBODY: Final = Addresses()
EVERYBODY: Final = Addresses((0, _END))
_FAMILIES: Final = Addresses((0, _IPV6)), Addresses((_IPV6, _END))
_KINDS: Final[tuple[Callable[[int], IPv4Address | IPv6Address], ...]] = IPv4Address, IPv6Address


def _range_of(text: str) -> tuple[int, int]:
    network = ip_network(text, strict=False)
    start = int(network.network_address) + (_IPV6 if network.version == 6 else 0)
    return start, start + network.num_addresses


@dataclass(frozen=True, slots=True)
class Clients:
    """The clients that have one of the *addresses*, sign with one of the *keys*, or are in one of
    the *countries* or *continents*."""

    addresses: Addresses = NOBODY
    keys: tuple[str, ...] = ()
    countries: tuple[str, ...] = ()
    continents: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.addresses or self.keys) or self.has_places

    @property
    def has_places(self) -> bool:
        """Whether the set selects clients by country or continent."""
        return bool(self.countries or self.continents)


def first_matches(sets: Iterable[Addresses]) -> list[Addresses]:
    """Apply first-match order: return each of *sets* without the addresses of the earlier sets."""
    found, taken = [], NOBODY
    for each in sets:
        found.append(each - taken)
        taken |= each
    return found


LOOPBACK: Final = Addresses.of("127.0.0.0/8", "::1")
