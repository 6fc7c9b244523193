"""Create, change, pause and remove pools; shared by the console and the HTTP API."""

from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import OverlayHas
from dns_node.cluster.operations.needs import CHECKS, Need, plain
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.pool import (
    Pool,
    adds_checks,
    canonical_address,
    locate_members,
    validate_pool,
)
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.features.pools.addresses import (
    NO_VIEW_NODES,
    ViewNodes,
    address_operations,
    addresses_at,
    choose_addresses,
    choose_for_all_views,
    find_unproven_addresses,
    is_overridden,
    put_pool,
)
from dns_node.features.pools.own_ports import own_port_problem
from dns_node.features.pools.state import PoolStates
from dns_node.features.pools.stored import StoredPool, find_obstacle, find_pool, read_view_nodes
from dns_node.features.pools.votes import Verdict, health_of, target_of, verdicts_on
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.reports.overlay_wording import describe_check, describe_member
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.store.geo_copy import GeoCopy
from dns_node.wire.names import name_text
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, A
lazy from dns_node.service.node import NodeApi

FindOwners = Callable[[Sequence[str]], Awaitable[Mapping[str, str]]]
"""Returns the node that listens at each check target that is a port of the cluster."""

PoolEdit = Callable[[Pool | None], Pool | None]
"""A function from the current pool to the new one (None: no pool).  May raise InputError."""

_UNNAMED_RISK = "no member that is known to be up would be left to serve."


class NoPoolError(InputError):
    """The request names a pool or member that does not exist."""


def _error(what: str, hint: str | Hint = "") -> InputError:
    return InputError([Problem("", what, hint)])


def existing(pool: Pool | None) -> Pool:
    """Return *pool* unchanged. Raises NoPoolError if it is None."""
    if pool is None:
        raise NoPoolError([Problem("", "there is no pool at this name.")])
    return pool


def pausing(addresses: tuple[str, ...], is_paused: bool) -> PoolEdit:
    """Return the edit that pauses or resumes the members with *addresses*, or the whole pool if
    there are none."""

    def edit(before: Pool | None) -> Pool:
        pool, wanted = existing(before), [canonical_address(each) for each in addresses]
        if unknown := [each for each in wanted if pool.member(each) is None]:
            raise NoPoolError([Problem(each, "the pool has no such member.") for each in unknown])
        if not wanted:
            return replace(pool, paused=is_paused)
        members = (replace(m, paused=is_paused) if m.address in wanted else m for m in pool.members)
        return replace(pool, members=tuple(members))

    return edit


def readdressing(addresses: Mapping[str, str]) -> PoolEdit:
    """Return the edit that gives members new *addresses*, a map from old to new. Where a new
    address is that of a member that stays, the old member is removed."""

    def edit(before: Pool | None) -> Pool:
        pool = existing(before)
        moves = {canonical_address(old): canonical_address(new) for old, new in addresses.items()}
        if unknown := [each for each in moves if pool.member(each) is None]:
            raise NoPoolError([Problem(each, "the pool has no such member.") for each in unknown])
        taken, members = {each.address for each in pool.members} - moves.keys(), []
        for member in pool.members:
            if (new := moves.get(member.address)) is None:
                members.append(member)
            elif new not in taken:
                taken.add(new)
                location = None if member.locate else member.location
                members.append(replace(member, address=new, location=location))
        return replace(pool, members=tuple(members))

    return edit


async def change_pool(
    api: NodeApi,
    pools: PoolStates,
    find_owners: FindOwners,
    actor: Actor,
    owner: WireName,
    edit: PoolEdit,
    options: Options,
) -> Answer:
    """Apply *edit* to the pool at *owner*, and update the name's address records to match.

    Raises InputError if the pool is invalid or not allowed at that name.
    """
    plan = partial(plan_pool, api, pools, find_owners, actor, owner, edit, options)
    return await api.store.change_as_planned(actor, (Resource("pool", owner),), plan, options)


async def plan_pool(
    api: NodeApi,
    pools: PoolStates,
    find_owners: FindOwners,
    actor: Actor,
    owner: WireName,
    edit: PoolEdit,
    options: Options,
) -> Edits | Refused:
    """Return the store edits that apply the function *edit* to the pool at *owner*. Return a
    refusal if *actor* lacks a right, or if an unforced change would leave no member that is up."""
    with api.store.snapshot() as snapshot:
        stored, zone = find_pool(snapshot, owner), snapshot.enclosing_zone(owner)
        apex = stored.apex if stored else zone[0] if zone else None
        node = stored.node if stored else dict(zone and snapshot.node(zone[1].zone_id, owner) or {})
        obstacle = (
            stored.obstacle if stored else find_obstacle(snapshot, *zone, owner) if zone else ""
        )
        view_nodes = NO_VIEW_NODES if zone is None else read_view_nodes(snapshot, zone[1], owner)
        view_nodes = stored.view_nodes if stored else view_nodes
    # Check the rights first, so that no error reveals anything about the name.
    zone_name = None if apex is None else plain(apex)
    now_ms = api.store.now_ms()
    for rrtype in (A, AAAA):
        may = partial(actor.may, Need("update", zone_name, plain(owner), rrtype))
        if not may(now_ms):
            what = f"{actor.name} has no right to update A and AAAA at {plain(owner)}"
            return _forbidden(f"{what}{explain_expiry(actor.rules, now_ms, may)}.")
    before = stored.pool if stored else None
    pool = edit(before)
    operations: tuple[Operation, ...]
    if apex is None:
        raise _error(f"{name_text(owner)} lies in no zone of this cluster.", "Create the zone.")
    may_read = actor.read_filter(api.store.now_ms()).may_read(apex, owner)
    if pool is None:
        operations, notes = (put_pool(apex, owner, None),), list(_removal_notes(stored))
    elif before is not None and pool == replace(before, paused=True):
        operations, notes = (put_pool(apex, owner, pool),), []
    else:
        if obstacle:
            raise _error(f"this name can't have a pool: {obstacle}")
        pool = _complete(api, before, validate_pool(pool))
        if adds_checks(before, pool):
            may = partial(actor.may, Need(CHECKS, plain(apex), plain(owner)))
            if not may(now_ms):
                expiry = explain_expiry(actor.rules, now_ms, may)
                what = f"{actor.name} has no right to make the nodes check addresses{expiry}."
                return _forbidden(what, f"Required rule: allow {CHECKS} on {plain(apex)}")
            await _check_targets(find_owners, pool)
        health = health_of(verdicts_on(name_text(owner), pool, pools.verdicts))
        answered = stored.answered if stored else ()
        chosen = choose_for_all_views(
            pool, partial(choose_addresses, health=health, answered=answered)
        )
        published = address_operations(apex, owner, pool, chosen, node, view_nodes, before)
        operations = put_pool(apex, owner, pool), *published
        if stored and not options.is_forced and (risk := _risk(stored, pool, pools.verdicts)):
            return Refused(Code.NEEDS_FORCE, (risk,))
        notes = list(_change_notes(before, pool) if before else _creation_notes(pool, node))
        notes += _view_warnings(pool, before, view_nodes)
    condition = OverlayHas(apex, POOLS, owner, POOL, stored.rrset if stored else None)
    return Edits(operations, (condition,), notes=tuple(notes) if may_read else ())


def _forbidden(what: str, hint: str | Hint = "") -> Refused:
    return Refused(Code.FORBIDDEN, (Problem("", what, hint),))


def _risk(stored: StoredPool, pool: Pool, verdicts: Mapping[str, Verdict]) -> Problem | None:
    """Return a problem if replacing the pool *stored* with *pool* would serve only addresses that
    are not known to be up; otherwise None."""
    old, new = (health_of(verdicts_on(stored.name, each, verdicts)) for each in (stored.pool, pool))
    left = find_unproven_addresses(stored.pool, old, pool, new, stored.answered)
    if not left:
        return None
    if all(address in new for address in left):
        text = "only members that are down would be left to serve: {members:data}."
        hint = Hint("Add force if that is intended.")
    else:
        text = "only members that have not passed the check yet would be served: {members:data}."
        hint = Hint(
            f"Keep a working member until another is up in POOL show {stored.name}, or add force.",
            page="Keep a working member until another is up.",
        )
    what = Message.quoting(
        text,
        _UNNAMED_RISK,
        members=tuple(left),
        zone=name_text(stored.apex),
        owner=stored.name,
        type="ANY",
    )
    return Problem("", what, hint)


def _complete(api: NodeApi, before: Pool | None, pool: Pool) -> Pool:
    """Return *pool* with geo locations filled in for the members that request them.  Raises
    InputError for an unknown view, or if a location can't be looked up."""
    known = {each.name for each in api.settings.views}
    known |= {each.view for each in before.members} if before else set()
    if lost := sorted({each.view for each in pool.members if each.view} - known):
        raise _error(f"there is no view {', '.join(lost)}.", Hint("VIEW list shows them."))
    if not any(each.locate and each.location is None for each in pool.members):
        return pool
    geo = GeoCopy(Path(api.launch.node.data_dir))
    try:
        geo.follow(is_wanted=bool(api.settings.geo_database))
    except (OSError, ValueError) as error:
        raise _error(f"geo_database can't be read: {error}.") from None
    if geo.path is None:
        raise _error("this node has no geo_database.", "Set it, or give latitude and longitude.")
    return locate_members(pool, lambda address: geo.find_place(address_octets(address)).location)


async def _check_targets(find_owners: FindOwners, pool: Pool) -> None:
    owners = await find_owners([target_of(pool, each.address) for each in pool.members])
    if owners:
        raise InputError([own_port_problem(at, node) for at, node in owners.items()])


def _creation_notes(pool: Pool, node: Node) -> Iterator[Message]:
    if gone := [each for each in addresses_at(node) if pool.member(each) is None]:
        yield Message.note(
            "addresses_replaced",
            "the pool replaces the addresses at this name; removed: {addresses:public}",
            addresses=", ".join(gone),
        )


def _change_notes(before: Pool, pool: Pool) -> Iterator[Message]:
    if gone := [each.address for each in before.members if pool.member(each.address) is None]:
        yield Message.note(
            "members_removed",
            "these are no longer members: {addresses:public}",
            addresses=", ".join(gone),
        )
    for old in before.members:
        if (new := pool.member(old.address)) and replace(new, paused=old.paused) != old:
            yield Message.note(
                "member_was", "the member was: {member:public}", member=describe_member(old)
            ).replace(is_detail=True)
    if (pool.check, pool.ttl) != (before.check, before.ttl):
        yield Message.note(
            "pool_had",
            "the pool had: {check:public} ttl={ttl:number}",
            check=describe_check(before.check),
            ttl=before.ttl,
        ).replace(is_detail=True)
    if pool == before and (paused := [each.address for each in pool.members if each.paused]):
        yield Message.note(
            "members_paused",
            "these members stay paused until they are resumed by address: {addresses:public}",
            addresses=", ".join(paused),
        )


def _view_warnings(pool: Pool, before: Pool | None, view_nodes: ViewNodes) -> Iterator[Message]:
    """Yield warnings about view-restricted members that may not have the expected effect."""
    pools = (pool,) if before is None else (pool, before)
    for family, rrtype in (("IPv4", A), ("IPv6", AAAA)):
        views = {each.view for each in pool.members if each.rrtype == rrtype and not each.paused}
        if views and PUBLIC not in views:
            yield Message.warning(
                "only_for_views",
                "all {family:word} members are for views, so other clients get no {family:word} "
                "address. To give them one, add a member without a place.",
                family=family,
            )
        for name in sorted(views - {PUBLIC}):
            if is_overridden(view_nodes.get(name, {}), rrtype, name, pools):
                yield Message.warning(
                    "view_overrides_pool",
                    "the view {view:word} has records of its own here, or hides them, so it does "
                    "not get its {family:word} members. Remove them",
                    Hint(f"with REMOVE: and view={name}", page="."),
                    view=name,
                    family=family,
                )


def _removal_notes(stored: StoredPool | None) -> Iterator[Message]:
    if stored is None:
        yield Note.NOT_THERE.message("a pool at this name")
    elif stored.answered:
        yield Message.note(
            "addresses_stay",
            "these stay as ordinary records, unchecked: {addresses:public}",
            addresses=", ".join(stored.answered),
        )
