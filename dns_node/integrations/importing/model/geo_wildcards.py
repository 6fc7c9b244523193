"""Expands the wildcards of modules that the old server consults before the zone.

Such a wildcard also matches names that exist in the zone, and the names below them. In a zone,
these names would hide it (RFC 4592 section 2.2), so each of them gets a copy.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final

from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.integrations.importing.model.geo_records import DynamicAnswers
from dns_node.wire.names import NAME_OCTETS_MAX, ancestors, is_subdomain, is_wildcard, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNAME, NS

_ASTERISK: Final = b"\x01*"


def expand_wildcards(
    answers: DynamicAnswers, apex: WireName, nodes: Mapping[WireName, Node]
) -> DynamicAnswers:
    """Return *answers* with copies of its modules' wildcards for the zone with the *nodes*."""
    copies: dict[WireName, list[WireName]] = {}
    for owners in (each for each in answers.modules if any(map(is_wildcard, each))):
        enclosers = _with_ancestors(owners)
        for name in sorted(_names_and_wildcards(apex, nodes) - owners):
            encloser = next(each for each in ancestors(parent(name)) if each in enclosers)
            if _ASTERISK + encloser in owners:
                copies.setdefault(_ASTERISK + encloser, []).append(name)
    records = (
        replace(each, owner=name)
        for each in answers.records
        for name in (each.owner, *copies.get(each.owner, ()))
    )
    pools = (
        (name, pool) for owner, pool in answers.pools for name in (owner, *copies.get(owner, ()))
    )
    return DynamicAnswers(tuple(records), tuple(pools))


def _with_ancestors(names: Iterable[WireName]) -> set[WireName]:
    return {each for name in names for each in ancestors(name)}


def _names_and_wildcards(apex: WireName, nodes: Mapping[WireName, Node]) -> set[WireName]:
    """Return the authoritative names below *apex*, and the wildcard below each of them."""
    cuts = {name for name, node in nodes.items() if DNAME in node or (NS in node and name != apex)}
    names = {
        name
        for name in _with_ancestors(name for name, node in nodes.items() if without_signing(node))
        if name != apex and is_subdomain(name, apex) and cuts.isdisjoint(ancestors(name))
    }
    wildcards = (_ASTERISK + name for name in names if not is_wildcard(name))
    return names | {name for name in wildcards if len(name) <= NAME_OCTETS_MAX}
