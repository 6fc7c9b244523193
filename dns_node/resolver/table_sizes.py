"""The memory for a resolver's tables other than the caches of RRsets and replies.

Together they get a quarter of the size of those two caches, plus `BASE_OCTETS`.
"""

from typing import Final, NamedTuple

from dns_node.config.recursion import Cache

BASE_OCTETS: Final = 8 << 20

_PYTHON_OVERHEAD: Final = 2
"""Entries are counted with their size in the native core. Python's are about twice as large."""


class TableSizes(NamedTuple):
    """The maximum size of each table, in octets."""

    delegations: int
    addresses: int
    servers: int
    zone_statuses: int
    proofs: int


def table_sizes(cache: Cache, *, is_native: bool) -> TableSizes:
    """Return the sizes that follow from the *cache* settings."""
    total_octets = BASE_OCTETS + (cache.messages_mib + cache.rrsets_mib << 20) // 4
    if not is_native:
        total_octets //= _PYTHON_OVERHEAD
    part = total_octets // 16
    return TableSizes(
        delegations=9 * part,
        addresses=part,
        servers=2 * part,
        zone_statuses=2 * part,
        proofs=2 * part,
    )
