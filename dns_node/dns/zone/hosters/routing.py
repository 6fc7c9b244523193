"""Chooses the records to serve in place of a routing policy, and describes the difference."""

from collections.abc import Sequence
from typing import Final

from dns_node.dns.zone.hosters.records import ExportedRecord, Routing
from dns_node.dns.zone.pool_choices import MEMBERS_MAX
from dns_node.wire.names import name_text
from dns_node.wire.rrtypes import AAAA, CNAME, A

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
