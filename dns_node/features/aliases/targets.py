"""Resolves the target of an ALIAS record."""

from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.aliases.addresses import ADDRESS_TYPES
from dns_node.features.aliases.routes import RoutedName, RouteFinder
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import look_up
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME

TARGETS_MAX: Final = 32
"""Maximum number of targets that are resolved concurrently: some never answer."""
CHAIN_MAX: Final = 16


@dataclass(frozen=True, slots=True)
class Resolved:
    """The result of resolving a target: the rdatas of its *addresses* by type, or None if the
    lookup failed. *problem* explains why nothing was found, and is '' otherwise. *routed* is the
    name at which the lookup would have needed a route that it may not use."""

    addresses: dict[int, tuple[bytes, ...]] | None
    ttl_s: float = 0
    problem: str = ""
    is_private: bool = False
    routed: RoutedName | None = None


async def resolve(api: NodeApi, target: WireName, *, is_restricted: bool) -> Resolved:
    """Return the addresses of *target*. If the lookup *is_restricted*, it uses only the routes that
    allow ALIAS records."""
    if is_restricted:
        chain, _ = await follow_chain(api, target, stops_at_routes=True)
        if refusal := _check_routes(api, chain):
            return refusal
    addresses, ttls_s = {}, []
    for rrtype in ADDRESS_TYPES:
        found = await look_up(api, target, rrtype)
        if found.problem:
            return Resolved(None, problem=found.problem, is_private=found.is_private)
        # A server can answer each question with another chain.
        if is_restricted and (refusal := _check_routes(api, [target, *found.aliases])):
            return refusal
        if found.rdatas:
            addresses[rrtype] = found.rdatas
            ttls_s.append(found.ttl_s)
    return Resolved(addresses, min(ttls_s, default=0), "" if addresses else "it has no addresses")


async def follow_chain(
    api: NodeApi, target: WireName, *, stops_at_routes: bool
) -> tuple[list[WireName], bool]:
    """Return *target* with the names to which its CNAME records lead, and whether a lookup failed.
    The names are looked up one by one, so the chain is known up to a server that fails, or up to a
    route that must not be asked."""
    chain = [target]
    while len(chain) < CHAIN_MAX and not (stops_at_routes and _check_routes(api, chain)):
        found = await look_up(api, chain[-1], CNAME)
        if not found.rdatas:
            return chain, bool(found.problem)
        chain.append(found.rdatas[0])
    return chain, False


def _check_routes(api: NodeApi, chain: list[WireName]) -> Resolved | None:
    with api.store.snapshot() as snapshot:
        forbidden = RouteFinder(snapshot, api.settings).find_forbidden(chain)
    if not forbidden:
        return None
    routed = forbidden[0]
    what = f"it leads to the internal name {routed.name[:-1]}, so it has no addresses. "
    return Resolved(None, problem=AlarmText.of(what, routed.remedy), routed=routed)
