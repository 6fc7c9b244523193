"""Passes the policy of a client to the native core, which reads the same rule tables as Python."""

import ipaddress
import logging
from collections.abc import Iterator, Mapping
from functools import lru_cache
from itertools import product
from typing import Any, Final
from weakref import WeakKeyDictionary

import msgspec

from dns_node.config.recursion_policy import PRIVATE_NETWORKS
from dns_node.dns.answer.dns64 import WELL_KNOWN
from dns_node.resolver.pipeline.policy_counts import PolicyCounts
from dns_node.resolver.policy.decision import Match
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import ActionKind
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.special_names import SpecialZone
from dns_node.wire.names import name_text

_Network = tuple[bytes, int]

_native_tables: Final[WeakKeyDictionary[Table, Any]] = WeakKeyDictionary()
_log = logging.getLogger("dns_node.policy")


def native_policy(
    native: Any, policy: Policy, counts: PolicyCounts, view: tuple[Any, int] | None = None
) -> Any:
    """Return an immutable snapshot of *policy* for the core in the module *native*, with the tags
    of *counts*. Tables and their compiled patterns are shared with all other snapshots. For
    a device, *view* has the snapshot and scope of its view, whose names and replies it shares."""
    safe_search = () if policy.safe_search is None else (policy.safe_search,)
    networks = list(map(_network, policy.settings.private_networks))
    settings = {
        "zones": _loaded_zones(policy.zones, policy.layers),
        "safe_search": _loaded_zones(safe_search, {}),
        "without_safe_search": policy.settings.without_safe_search,
        "breaks_dnssec": policy.settings.rpz_breaks_dnssec,
        "without_aaaa": policy.settings.without_aaaa,
        "dns64": list(map(_dns64_prefix, policy.settings.dns64_prefixes)),
        "rebinding": policy.rebinding and (networks, policy.rebinding.allowed),
        "expiry_s": policy.expiry and policy.expiry.at_s,
        "tags": {tuple(sorted(each)): counts.tag(each) for each in _common_matches(policy)},
    }
    if view is None:
        settings["local"] = policy.local_names.names, policy.local_names.domains
        special = policy.special
        zones_by_apex = {apex: _special(zone) for apex, zone in special.zones.items()}
        settings["special"] = (
            zones_by_apex,
            sorted(policy.settings.routes),
            _special(special.short_names),
        )
    zones = (*policy.zones, *safe_search)
    tables = [_native_table(native, zone.table) for zone in zones if zone.table is not None]
    return native.Policy(msgspec.msgpack.encode(settings), tables, view, policy.settings.sets)


def _native_table(native: Any, table: Table) -> Any:
    """Return the core's reader of *table*, or None if the core can't read it."""
    if table not in _native_tables:
        try:
            expressions = [each.text for each in table.expressions]
            _native_tables[table] = native.RuleTable(table.source, expressions)
        except (OSError, ValueError) as error:
            _native_tables[table] = None
            _log.warning(
                "the native core can't read the policy zone %s, so resolution is slower: %s",
                name_text(table.header.apex), error,
            )  # fmt: skip
    return _native_tables[table]


def _loaded_zones(zones: tuple[PolicyZone, ...], layers: Mapping[PolicyZone, int]) -> list[object]:
    return [
        (
            zone.apex,
            zone.override,
            zone.is_applied,
            zone.ttl_max_s,
            zone.blocked_answer,
            zone.is_question_only,
            zone.keeps_higher_layers,
            layers.get(zone, 0),
            zone.data_error,
        )
        for zone in zones
        if zone.table is not None
    ]


def _special(zone: SpecialZone | None) -> object:
    return zone and (zone.data, zone.below, zone.has_parent, zone.soa.owner, zone.soa.rrset)


@lru_cache
def _network(text: str) -> _Network:
    network = ipaddress.ip_network(text, strict=False)
    return network.network_address.packed, network.prefixlen


def _dns64_prefix(text: str) -> tuple[_Network, list[_Network]]:
    """Return the prefix *text*, and the networks whose addresses must not be embedded in it."""
    excluded = PRIVATE_NETWORKS if _network(text) == _network(WELL_KNOWN) else ()
    return _network(text), list(map(_network, excluded))


def _common_matches(policy: Policy) -> Iterator[list[Match]]:
    """Yield the combinations of matches that the core can count: a single rule, and safe search
    alone or after an exception. The core falls back for other combinations."""
    yield from ([(zone.apex, kind)] for zone, kind in product(policy.zones, ActionKind))
    if policy.safe_search is not None:
        rewrite = policy.safe_search.apex, ActionKind.DATA
        yield [rewrite]
        yield from ([(zone.apex, ActionKind.PASSTHRU), rewrite] for zone in policy.zones)
