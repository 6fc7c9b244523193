"""Choose the addresses that a pool serves, and build the operations that publish them.  No I/O.

The addresses of public members go into the base zone.  Members that are restricted to a view become
records of that view only, so that they can't leak to other clients.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from ipaddress import ip_address
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.differences import hidden_types
from dns_node.dns.zone.pool import Pool, compose_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, A

Health = Mapping[str, bool]
"""Whether each member is up, by address.  Members without a verdict are absent."""

NOT_EVALUATED: Final[Health] = frozendict()

ViewNodes = Mapping[str, Node]
"""Each view's own records at a pool's name, by view name."""

NO_VIEW_NODES: Final[ViewNodes] = frozendict()


def addresses_at(node: Node) -> tuple[str, ...]:
    """Return the addresses in the A and AAAA records of *node*."""
    rrsets = (node[rrtype] for rrtype in (A, AAAA) if rrtype in node)
    return tuple(str(ip_address(rdata)) for rrset in rrsets for rdata in rrset.rdatas)


def view_of(pool: Pool, address: str) -> str:
    """Return the view to which the member *address* is restricted; `PUBLIC` if it is unrestricted
    or not a member."""
    member = pool.member(address)
    return PUBLIC if member is None else member.view


def split_by_view(pool: Pool) -> Iterator[tuple[str, Pool]]:
    """Yield (view name, sub-pool) for `PUBLIC` and for each view that has members.  A sub-pool has
    the members that the view's clients may receive.  Each is evaluated separately, so a view's
    members have no effect on other clients."""
    for name in dict.fromkeys((PUBLIC, *(each.view for each in pool.members))):
        members = tuple(each for each in pool.members if each.view in (PUBLIC, name))
        yield name, pool if len(members) == len(pool.members) else replace(pool, members=members)


def choose_for_all_views(
    pool: Pool, choose: Callable[[Pool, int], Iterable[str]]
) -> tuple[str, ...]:
    """Return the addresses to publish, calling *choose* for each view's sub-pool and each address
    type.  A view falls back to the public addresses if none of its own members is chosen."""
    return tuple(
        address
        for name, part in split_by_view(pool)
        for rrtype in (A, AAAA)
        for address in choose(part, rrtype)
        if view_of(pool, address) == name
    )


def choose_addresses(
    pool: Pool, rrtype: int, health: Health, answered: Collection[str]
) -> tuple[str, ...]:
    """Return the addresses of *rrtype* to serve: the healthy members of the best priority that has
    any, or all members if all are down.

    A member without a verdict counts as healthy if it is currently served (*answered*).  Otherwise
    it is withheld until it passes its checks, unless no other member is available.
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


def find_unproven_addresses(
    before: Pool, health_before: Health, after: Pool, health: Health, answered: Collection[str]
) -> list[str]:
    """Detect a change from *before* to *after* that would leave a working pool without a member
    known to be up. Return the addresses that would then be served, or [] if the change is safe.
    Each address family and the pool as a whole are checked, for each view.

    *health_before* holds the results of the old health check, and *health* those of the new one. A
    member without a result counts as up only if it is currently served (*answered*). A member that
    is not served may have been withdrawn because it is down, or may never have been checked.
    """
    if after.check is None:
        return []
    presumed_up = [each for each in answered if health_before.get(each, True)]

    def has_member_up(pool: Pool, known: Health, rrtypes: tuple[int, ...]) -> bool:
        members = (each for each in pool.members if each.rrtype in rrtypes and not each.paused)
        return any(known.get(each.address, each.address in presumed_up) for each in members)

    parts_before = dict(split_by_view(before))
    doubtful = (
        address
        for name, part in split_by_view(after)
        for rrtypes in ((A,), (AAAA,), (A, AAAA))
        if has_member_up(parts_before.get(name, parts_before[PUBLIC]), health_before, rrtypes)
        and not has_member_up(part, health, rrtypes)
        for rrtype in rrtypes
        for address in choose_addresses(part, rrtype, health, answered)
    )
    return list(dict.fromkeys(doubtful))


def _packed(addresses: Iterable[str], rrtype: int) -> tuple[bytes, ...]:
    packed = sorted(ip_address(each).packed for each in addresses)
    return tuple(each for each in packed if len(each) == (4 if rrtype == A else 16))


def _differs(old: RRset | None, ttl_s: int, rdatas: tuple[bytes, ...]) -> bool:
    return (old.rdatas != rdatas or old.ttl_s != ttl_s) if old else bool(rdatas)


def is_overridden(own: Node, rrtype: int, view_name: str, pools: Iterable[Pool]) -> bool:
    """Return whether a user has overridden the pool's *rrtype* records in the view *view_name*, so
    that the pool must not change them.

    *own* holds the view's own records at the pool's name. If it has addresses of *rrtype*, they are
    an override unless one of them is a member for this view in one of *pools*. If it has none, a
    CNAME or a marker that hides *rrtype* is an override.
    """
    if rrtype not in own:
        return CNAME in own or not hidden_types(own).isdisjoint((ANY, rrtype))
    addresses = addresses_at({rrtype: own[rrtype]})
    return all(view_of(pool, each) != view_name for pool in pools for each in addresses)


def address_operations(
    apex: WireName,
    owner: WireName,
    pool: Pool,
    addresses: Collection[str],
    node: Node,
    view_nodes: ViewNodes = NO_VIEW_NODES,
    before: Pool | None = None,
) -> Iterator[Replace | PutInOverlay]:
    """Yield the operations that publish exactly *addresses* for the *pool* at *owner*.  *node* and
    *view_nodes* are the current records in the base zone and in the views.  *before* is the pool
    being replaced, if any."""
    pools = (pool,) if before is None else (pool, before)
    for name in dict.fromkeys(
        (PUBLIC, *(member.view for each in pools for member in each.members))
    ):
        own = node if name == PUBLIC else view_nodes.get(name, {})
        for rrtype in (A, AAAA):
            rdatas = _packed((each for each in addresses if view_of(pool, each) == name), rrtype)
            if not _differs(own.get(rrtype), pool.ttl, rdatas):
                continue
            if name == PUBLIC:
                yield Replace(owner, rrtype, pool.ttl, rdatas, zone=apex)
            elif not is_overridden(own, rrtype, name, pools):
                rrset = RRset(rrtype, pool.ttl, rdatas) if rdatas else None
                yield PutInOverlay(apex, name, ((owner, rrtype, rrset),))


def put_pool(apex: WireName, owner: WireName, pool: Pool | None) -> PutInOverlay:
    """Return the operation that stores the definition of *pool* at *owner* (None: removes it).  It
    does not change the address records."""
    return PutInOverlay(apex, POOLS, ((owner, POOL, compose_pool(pool) if pool else None),))
