"""Divides the resolver's memory among its tables, and among the workers of a node.

The tables other than the caches of RRsets and replies together get a quarter of the size of those
two caches, plus `BASE_OCTETS`. With several workers, most of the memory is shared, and each worker
keeps only copies of its recently used entries.
"""

from typing import Final, NamedTuple

from dns_node.config.recursion import Cache

BASE_OCTETS: Final = 8 << 20

_PYTHON_OVERHEAD: Final = 2
"""Entries are counted with their size in the native core. Python's are about twice as large."""


_OWN_RRSETS_SHARE: Final = 8
_OWN_RRSETS_OCTETS_MIN: Final = 256 << 10
_OWN_PART_OCTETS_MIN: Final = 64 << 10
_UNSHARED_OCTETS_MIN: Final = 1 << 20


class TableSizes(NamedTuple):
    """The maximum size of each table of one worker, in octets."""

    messages: int
    rrsets: int
    delegations: int
    addresses: int
    servers: int
    zone_statuses: int
    proofs: int


def table_sizes(cache: Cache, *, is_native: bool, workers: int = 1) -> TableSizes:
    """Return the sizes that follow from the *cache* settings, for one of several *workers*."""
    rrsets = cache.rrsets_mib << 20
    part = _other_octets(cache) // 16
    if not is_native:
        part //= _PYTHON_OVERHEAD
    unshared = min(2 * part, max(2 * part // workers, _UNSHARED_OCTETS_MIN))
    if workers > 1:
        rrsets = max(rrsets // _OWN_RRSETS_SHARE // workers, _OWN_RRSETS_OCTETS_MIN)
        part = max(part // 3 // workers, _OWN_PART_OCTETS_MIN)
    return TableSizes(
        messages=(cache.messages_mib << 20) // workers,
        rrsets=rrsets,
        delegations=9 * part,
        addresses=part,
        servers=unshared,
        zone_statuses=2 * part,
        proofs=unshared,
    )


def store_octets(cache: Cache) -> int:
    """Return the size of the store that several workers share."""
    rrsets = cache.rrsets_mib << 20
    return rrsets - rrsets // _OWN_RRSETS_SHARE + _other_octets(cache) // 2


def _other_octets(cache: Cache) -> int:
    return BASE_OCTETS + (cache.messages_mib + cache.rrsets_mib << 20) // 4
