"""The output of ``aws route53 list-resource-record-sets``."""

from collections.abc import Iterator
from typing import Annotated

from msgspec import Meta, Struct, field

from dns_node.dns.zone.hosters.records import (
    ROUTE_53_ALIAS_TTL_S,
    ExportedRecord,
    Routing,
    Ttl,
    parse_value,
    with_decimal_escapes,
)
from dns_node.wire.names import ParseError, spell_name
from dns_node.wire.rdata import parse_type


class _Value(Struct, rename="pascal"):
    value: str


class _AliasTarget(Struct):
    name: str = field(name="DNSName")


class Route53Set(Struct, rename="pascal"):
    """A resource record set. All its names are absolute, with or without the final dot."""

    name: str
    type: str
    ttl_s: Ttl | None = field(default=None, name="TTL")
    resource_records: list[_Value] | None = None
    alias_target: _AliasTarget | None = None
    set_identifier: str | None = None
    weight: Annotated[int, Meta(ge=0, le=255)] | None = None
    failover: str | None = None
    region: str | None = None
    geo_location: dict[str, object] | None = None
    geo_proximity_location: dict[str, object] | None = None
    cidr_routing_config: dict[str, object] | None = None
    multi_value_answer: bool | None = None
    traffic_policy_instance_id: str | None = None

    def records(self, place: int) -> Iterator[ExportedRecord]:
        """Yield the records of the set; raises ParseError."""
        owner, rrtype = spell_name(with_decimal_escapes(self.name)), parse_type(self.type)
        routing = self._routing()
        if self.alias_target is not None:
            target = spell_name(with_decimal_escapes(self.alias_target.name))
            yield ExportedRecord(
                owner, rrtype, ROUTE_53_ALIAS_TTL_S, target, place, routing, is_alias=True
            )
        for each in self.resource_records or ():
            if self.ttl_s is None:
                raise ParseError("the record set has no TTL")
            rdata = parse_value(rrtype, with_decimal_escapes(each.value))
            yield ExportedRecord(owner, rrtype, self.ttl_s, rdata, place, routing)

    def _routing(self) -> Routing | None:
        policies = {
            "weighted": self.weight is not None,
            "failover": self.failover,
            "latency": self.region,
            "geolocation": self.geo_location,
            "geoproximity": self.geo_proximity_location,
            "IP-based": self.cidr_routing_config,
            "multivalue": self.multi_value_answer,
            "traffic policy": self.traffic_policy_instance_id,
            "unknown": self.set_identifier,
        }
        policy = next((name for name, is_used in policies.items() if is_used), None)
        if policy is None:
            return None
        return Routing(
            policy,
            self.set_identifier or "",
            self.weight,
            is_backup=self.failover == "SECONDARY",
            is_default="*" in (self.geo_location or self.cidr_routing_config or {}).values(),
        )
