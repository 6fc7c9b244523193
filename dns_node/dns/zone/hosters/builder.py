"""Translates the aliases and routing policies of an export to records that a zone can hold."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.dns.zone.contents import ZoneBuilder
from dns_node.dns.zone.hosters.records import ExportedRecord, Routing
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.pool_choices import MEMBERS_MAX
from dns_node.dns.zone.reading_limits import ReadBudget, TooLongError
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, RRSIG, SOA, A

_CHAIN_MAX: Final = 16

_Node = dict[int, list[ExportedRecord]]
_WEIGHT_MAX: Final = 255
_SIMPLE: Final = Routing("simple")


def choose_records(records: Sequence[ExportedRecord]) -> list[ExportedRecord]:
    """Return the *records* of one owner and type that every client should get.

    Backups, records of weight 0 and regional records yield to any others. Only addresses are
    merged across a policy: two SPF records or two CNAMEs, for example, would be invalid together.
    """
    best_rank = min(map(_rank, records))
    active = [record for record in records if _rank(record) == best_rank]
    heaviest = max(active, key=lambda record: _routing(record).weight or 0)
    if heaviest.is_alias or heaviest.rrtype == CNAME:
        return [heaviest]
    if heaviest.rrtype in (A, AAAA) or _routing(heaviest).policy == "multivalue":
        return [record for record in active if not record.is_alias]
    return [record for record in active if record.routing == heaviest.routing]


def describe_choice(records: Sequence[ExportedRecord], chosen: Sequence[ExportedRecord]) -> str:
    """Return the warning for serving only *chosen* in place of the policy of *records*."""
    policy = next(record.routing.policy for record in records if record.routing)
    served = dict.fromkeys(record.value for record in chosen)
    omitted = dict.fromkeys(record.value for record in records if record.value not in served)
    text = f"{records[0].subject}: {policy} routing is not imported."
    text += f" All clients get {', '.join(served)} (without health checks)."
    return f"{text} Left out: {', '.join(omitted)}" if omitted else text


def suggest_pool(addresses: Sequence[ExportedRecord]) -> str:
    """Return a hint with the command that restores the weights or the failover among the A and AAAA
    records of one name, or '' if a pool can't."""
    weights = [_routing(record).weight or 0 for record in addresses]
    has_backup = any(_routing(record).is_backup for record in addresses)
    if len(addresses) > MEMBERS_MAX or any(record.is_alias for record in addresses):
        return ""
    if not has_backup and not any(weights):
        return ""
    needs_scaling = any(weight % 1 or weight > _WEIGHT_MAX for weight in weights)
    members: dict[str, str] = {}
    for record in sorted(addresses, key=_rank):
        routing, options = _routing(record), ""
        if routing.is_backup or routing.weight == 0:
            options = " priority=2"
        elif weight := routing.weight:
            weight = weight / max(weights) * _WEIGHT_MAX if needs_scaling else weight
            options = f" weight={max(1, round(weight))}"
        members.setdefault(record.value, record.value + options)
    command = f"POOL add {name_text(addresses[0].owner)} {' '.join(members.values())}"
    if has_backup:
        return f"to restore the failover, adapt the check and run: {command} check=tcp:443"
    return f"to restore the weights, run: {command}"


def _routing(record: ExportedRecord) -> Routing:
    return record.routing or _SIMPLE


def _rank(record: ExportedRecord) -> tuple[bool, bool, bool]:
    routing = _routing(record)
    return routing.is_backup, routing.weight == 0, not routing.is_default


class ExportBuilder(ZoneBuilder):
    """Collects the records of an export, and translates them in `finish`, with a warning for each
    difference. Records that it copies count towards *allowance*."""

    def __init__(self, allowance: ReadBudget) -> None:
        super().__init__()
        self._allowance = allowance
        self._exported: dict[WireName, _Node] = {}

    def collect(self, record: ExportedRecord) -> None:
        """Add one record of the export."""
        node = self._exported.setdefault(record.owner.lower(), {})
        node.setdefault(record.rrtype, []).append(record)

    def soa_owners(self) -> list[WireName]:
        """Return the owners of SOA records, in the order of the file."""
        return [owner for owner, node in self._exported.items() if SOA in node]

    def finish(self) -> ZoneNodes:
        """Return all RRsets after translation. Raises InputError if they exceed the limit."""
        for node in self._exported.values():
            self._remove_routing(node)
            self._make_alias(node)
        for node in self._exported.values():
            for records in node.values():
                for record in records:
                    for each in self._follow(record) if record.is_alias else [record]:
                        self.add(record.owner, each.rrtype, each.ttl_s, each.rdata, record.place)
        return super().finish()

    def _remove_routing(self, node: _Node) -> None:
        addresses = node.get(A, []) + node.get(AAAA, [])
        for rrtype, records in node.items():
            if any(record.routing for record in records):
                node[rrtype] = choose_records(records)
                self.warn(records[0].place, describe_choice(records, node[rrtype]))
        if hint := suggest_pool(addresses):
            self.warn(addresses[0].place, hint)

    def _make_alias(self, node: _Node) -> None:
        """Replace the address aliases of *node*, or a CNAME that is not alone, with one ALIAS."""
        addresses = node.get(A, []) + node.get(AAAA, [])
        aliases = [record for record in addresses if record.is_alias]
        if not addresses and node.keys() - ALLOWED_WITH_CNAME - {RRSIG}:
            aliases = node.pop(CNAME, [])
        if not aliases:
            return
        first = aliases[0]
        what = f"{name_text(first.owner)} becomes an ALIAS record, with the IPv4 and IPv6 addresses"
        self.warn(first.place, f"{what} of {first.value}")
        for other in (addresses or aliases) + node.get(ALIAS, []):
            if other.rdata.lower() != first.rdata.lower():
                why = "one ALIAS record determines all addresses of a name."
                self.warn(
                    other.place, f"{name_text(other.owner)}: {other.value} is left out; {why}"
                )
        node.pop(A, None)
        node.pop(AAAA, None)
        node[ALIAS] = [replace(first, rrtype=ALIAS, is_alias=False)]

    def _follow(self, alias: ExportedRecord) -> list[ExportedRecord]:
        """Resolve a hoster's *alias* of a type other than A and AAAA to its target's records in the
        export, or [] if there are none. A CNAME alias is returned as it is."""
        if alias.rrtype == CNAME:
            return [alias]
        found = [alias]
        for _ in range(_CHAIN_MAX):
            found = self._exported.get(found[0].rdata.lower(), {}).get(alias.rrtype, [])
            if not found:
                break
            if not any(record.is_alias for record in found):
                self._count_copies(found, alias.place)
                what = f"{alias.subject}: the alias becomes a copy of the records of {alias.value}"
                self.warn(alias.place, what)
                return found
        what = f"{alias.subject}: the alias is left out, because the export has no such records for"
        self.warn(alias.place, f"{what} {alias.value}")
        return []

    def _count_copies(self, records: list[ExportedRecord], place: int) -> None:
        try:
            self._allowance.take_records(len(records), sum(len(each.rdata) for each in records))
        except TooLongError as error:
            raise InputError([Problem(self.where(place), str(error))]) from None
