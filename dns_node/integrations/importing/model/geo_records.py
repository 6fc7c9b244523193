"""Represents another nameserver's dynamically computed answers as dns-node data: geo records, which
depend on the client, and address pools."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from dns_node.dns.zone.pool import Pool
from dns_node.integrations.importing.model.clients import Clients
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import Node, WireName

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

    def __bool__(self) -> bool:
        return bool(self.records or self.pools)

    def __add__(self, other: "DynamicAnswers") -> "DynamicAnswers":
        return DynamicAnswers(self.records + other.records, self.pools + other.pools)

    def within(self, apex: WireName) -> "DynamicAnswers":
        """Return only the records and pools at or below *apex*."""
        records = tuple(each for each in self.records if is_subdomain(each.owner, apex))
        return DynamicAnswers(
            records, tuple(each for each in self.pools if is_subdomain(each[0], apex))
        )


def scale_weights(weights: Mapping[str, float]) -> dict[str, int]:
    """Scale *weights* to valid integer weights for pool members, keeping their proportions. Entries
    with a weight of 0 or less are omitted."""
    drawn = {value: weight for value, weight in weights.items() if weight > 0}
    is_fit = all(weight == int(weight) <= _WEIGHT_MAX for weight in drawn.values())
    factor = 1 if is_fit else _WEIGHT_MAX / max(drawn.values())
    return {value: max(1, round(weight * factor)) for value, weight in drawn.items()}
