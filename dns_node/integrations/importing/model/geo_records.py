"""Represents another nameserver's dynamically computed answers as dns-node data: geo records, which
depend on the client, and address pools."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.pool import Pool, PoolMember, validate_pool
from dns_node.integrations.importing.model.clients import Clients
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, A

_WEIGHT_MAX: Final = 65_535


@dataclass(frozen=True, slots=True)
class GeoRecords:
    """Client-dependent records at *owner*. A client gets the records of the first of the *cases*
    that matches it, else *others*, else the zone's own records.

    These records replace the zone's records of the same types, or are added to them if *is_added*
    is set.
    """

    owner: WireName
    cases: tuple[tuple[Clients, Node], ...] = ()
    others: Node | None = None
    is_added: bool = False


@dataclass(frozen=True, slots=True)
class DynamicAnswers:
    """The dynamic answers of an imported zone: client-dependent *records*, and address *pools*."""

    records: tuple[GeoRecords, ...] = ()
    pools: tuple[tuple[WireName, Pool], ...] = ()
    modules: tuple[frozenset[WireName], ...] = ()
    """The owners in each module that the old server consults before the zone (`geo_wildcards`)."""

    def __bool__(self) -> bool:
        return bool(self.records or self.pools)

    def __add__(self, other: DynamicAnswers) -> DynamicAnswers:
        return DynamicAnswers(
            self.records + other.records, self.pools + other.pools, self.modules + other.modules
        )

    def within(self, apex: WireName) -> DynamicAnswers:
        """Return only the records and pools at or below *apex*."""
        records = tuple(each for each in self.records if is_subdomain(each.owner, apex))
        pools = tuple(each for each in self.pools if is_subdomain(each[0], apex))
        return DynamicAnswers(records, pools, self.modules)


def complete_pools(
    pools: Mapping[WireName, Pool], nodes: Mapping[WireName, Node], warn: Callable[[str], None]
) -> dict[WireName, Pool]:
    """Return *pools*, adding to each the addresses in *nodes* of the family that it lacks: a pool
    replaces both the A and the AAAA records of its name. A pool that can't hold them is left out.
    *warn* is called for each name that is affected."""
    completed = dict(pools)
    for owner, pool in pools.items():
        name, node = name_text(owner), nodes.get(owner, {})
        for rrtype in (node.keys() & {A, AAAA}) - {member.rrtype for member in pool.members}:
            added = tuple(PoolMember(rdata_text(rrtype, each)) for each in node[rrtype].rdatas)
            records = f"its {type_text(rrtype)} records"
            try:
                completed[owner] = validate_pool(replace(pool, members=pool.members + added))
            except InputError as error:
                del completed[owner]
                warn(f"{name} is answered unchecked, since a pool can't hold {records}: {error}")
            else:
                warn(f"{name}: {records} join the pool, and share its TTL, check and selection.")
    return completed


def scale_weights(weights: Mapping[str, float]) -> dict[str, int]:
    """Scale *weights* to valid integer weights for pool members, keeping their proportions. Entries
    with a weight of 0 or less are omitted."""
    drawn = {value: weight for value, weight in weights.items() if weight > 0}
    is_fit = all(weight == int(weight) <= _WEIGHT_MAX for weight in drawn.values())
    factor = 1 if is_fit else _WEIGHT_MAX / max(drawn.values())
    return {value: max(1, round(weight * factor)) for value, weight in drawn.items()}
