"""Which addresses of a pool are answered, and the operations that store a pool with them.  Pure."""

from collections.abc import Collection, Iterator, Mapping
from ipaddress import ip_address
from types import MappingProxyType
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.layers import PutInLayer
from dns_node.cluster.operations.records import Replace
from dns_node.dns.wire.rrset import Node, WireName
from dns_node.dns.wire.rrtypes import AAAA, A
from dns_node.dns.zone.pool import Pool, compose_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS

Health = Mapping[str, bool]
"""Whether members are up, by address; one that has not been judged yet is missing."""

NOT_JUDGED: Final[Health] = MappingProxyType({})


def addresses_at(node: Node) -> tuple[str, ...]:
    """Return the addresses in the A and AAAA records of *node*."""
    rrsets = (node[rrtype] for rrtype in (A, AAAA) if rrtype in node)
    return tuple(str(ip_address(rdata)) for rrset in rrsets for rdata in rrset.rdatas)


def choose_addresses(
    pool: Pool, rrtype: int, health: Health, answered: Collection[str]
) -> tuple[str, ...]:
    """Return the addresses of *rrtype* to answer: those of the best priority that has members up,
    or all if all are down.

    A member that has not been judged stays if it is *answered* now.  Otherwise it waits for its
    checks, unless there is no other.
    """
    members = [each for each in pool.members if each.rrtype == rrtype and not each.paused]
    up = [
        each
        for each in members
        if pool.check is None or health.get(each.address, each.address in answered)
    ]
    candidates = up or [each for each in members if each.address not in health]
    if not candidates:
        return tuple(each.address for each in members)
    best = min(each.priority for each in candidates)
    return tuple(each.address for each in candidates if each.priority == best)


def find_dead_end(
    before: Pool, health_before: Health, after: Pool, health: Health, answered: Collection[str]
) -> list[str]:
    """Return the members that would be answered although none of them is known to be up, if a pool
    that has a member up changed from *before* to *after*.  This applies to each address family and
    to the pool as a whole.

    *health_before* is by the old check, and *health* by the new one.  A member without a verdict
    counts as up only while it is *answered*: the others may have been withdrawn because they are
    down, or have never been checked.
    """
    if after.check is None:
        return []
    presumed_up = [each for each in answered if health_before.get(each, True)]

    def has_member_up(pool: Pool, known: Health, rrtypes: tuple[int, ...]) -> bool:
        members = (each for each in pool.members if each.rrtype in rrtypes and not each.paused)
        return any(known.get(each.address, each.address in presumed_up) for each in members)

    doubtful = (
        address
        for rrtypes in ((A,), (AAAA,), (A, AAAA))
        if has_member_up(before, health_before, rrtypes)
        and not has_member_up(after, health, rrtypes)
        for rrtype in rrtypes
        for address in choose_addresses(after, rrtype, health, answered)
    )
    return list(dict.fromkeys(doubtful))


def address_operations(
    apex: WireName, owner: WireName, ttl_s: int, addresses: Collection[str], node: Node
) -> Iterator[Replace]:
    """Yield what leaves exactly *addresses* at *owner*, where the zone has *node*."""
    packed = sorted(ip_address(each).packed for each in addresses)
    for rrtype, size_octets in ((A, 4), (AAAA, 16)):
        rdatas = tuple(each for each in packed if len(each) == size_octets)
        old = node.get(rrtype)
        if (old.rdatas != rdatas or old.ttl_s != ttl_s) if old else rdatas:
            yield Replace(owner, rrtype, ttl_s, rdatas, zone=apex)


def put_pool(apex: WireName, owner: WireName, pool: Pool | None) -> PutInLayer:
    """Return the operation that stores *pool* at *owner* (None: removes it), without addresses."""
    return PutInLayer(apex, POOLS, ((owner, POOL, compose_pool(pool) if pool else None),))


def pool_operations(
    apex: WireName,
    owner: WireName,
    pool: Pool,
    node: Node = MappingProxyType({}),
    health: Health = NOT_JUDGED,
    answered: Collection[str] = (),
) -> tuple[Operation, ...]:
    """Return the operations that store *pool*, which `validate_pool` has returned, and give
    *owner* its addresses.  *node* is what the zone at *apex* has there; *health* and *answered* are
    as in `choose_addresses`."""
    chosen = [each for t in (A, AAAA) for each in choose_addresses(pool, t, health, answered)]
    return put_pool(apex, owner, pool), *address_operations(apex, owner, pool.ttl, chosen, node)
