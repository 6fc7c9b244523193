"""HTTP actions on pools of health-checked addresses."""

from typing import Annotated

from msgspec import Meta, Struct

from dns_node.cluster.operations.needs import Need, plain
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.pool import Pool, canonical_address
from dns_node.dns.zone.pool_choices import MEMBERS_MAX
from dns_node.features.pools import state
from dns_node.features.pools.commands import NoPoolError, PoolEdit, change_pool, pausing
from dns_node.features.pools.health_checks import PoolMonitor
from dns_node.features.pools.state import PoolState
from dns_node.features.pools.stored import StoredPool, all_pools, find_pool, pools_of_zone
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.paging import read_parameter
from dns_node.service.actions.results import changed, options_of
from dns_node.service.actions.versions import check_version, version_of
from dns_node.service.reports.answer import Answer
from dns_node.wire.names import parse_name


class PoolsQuery(Struct, forbid_unknown_fields=True):
    """Filter for listing pools: *zone* limits the list to one zone, and *member* to the pools that
    have this address, in any spelling."""

    zone: str | None = None
    member: Annotated[str, Meta(max_length=64)] | None = None


class PoolStates(Struct):
    """The pools that the account may read."""

    pools: list[PoolState]


class PauseOrder(Struct, forbid_unknown_fields=True):
    """The addresses of the *members* to pause or resume.  If empty, the request applies to the
    whole pool."""

    members: Annotated[tuple[str, ...], Meta(max_length=MEMBERS_MAX)] = ()


def _need(stored: StoredPool) -> Need:
    return Need("read", plain(stored.apex), plain(stored.owner))


def _right_to_read(call: Call) -> list[Need]:
    """Return the right required to read the pool named in the request path. If there is no such
    pool, return the right to read the records at that name."""
    owner = call.name("name")
    with call.api.store.snapshot() as snapshot:
        stored, zone = find_pool(snapshot, owner), snapshot.enclosing_zone(owner)
    return [_need(stored) if stored else Need("read", zone and plain(zone[0]), plain(owner))]


class PoolActions:
    """Shows and changes pools."""

    def __init__(self, pools: state.PoolStates, pool_monitor: PoolMonitor):
        self._pools, self._monitor = pools, pool_monitor

    async def _describe(self, pools: list[StoredPool]) -> list[state.PoolState]:
        is_checked = any(each.pool.checked for each in pools)
        return state.describe_pools(pools, await self._monitor.ask_voters() if is_checked else {})

    @action("GET /v1/pools", PoolStates, right=Access.FILTERED, query=PoolsQuery, is_survey=True)
    async def list_pools(self, call: Call[PoolsQuery]) -> PoolStates:
        """List the pools, with the state of each member as each node sees it."""
        apex = read_parameter("zone", parse_name, call.query.zone)
        found = await call.api.store.plan(
            call.actor.name,
            lambda snapshot: all_pools(snapshot) if apex is None else pools_of_zone(snapshot, apex),
        )
        if call.query.member is not None:
            try:
                address = canonical_address(call.query.member)
            except InputError:
                return PoolStates([])
            found = [each for each in found if each.pool.member(address)]
        return PoolStates(await self._describe([p for p in found if call.may(_need(p))]))

    @action("GET /v1/pools/{name}", PoolState, right=_right_to_read, is_survey=True)
    async def show_pool(self, call: Call) -> PoolState:
        """Return one pool, with the state of each member as each node sees it."""
        owner = call.name("name")
        with call.api.store.snapshot() as snapshot:
            stored = find_pool(snapshot, owner)
        if stored is None:
            raise ActionError.of(Code.NOT_FOUND, f"There is no pool at {plain(owner)}.")
        return (await self._describe([stored]))[0]

    @action(
        "PUT /v1/pools/{name}",
        Changed,
        right=Access.BY_CHANGE,
        query=ChangeOptions,
        body=Pool,
        may_create=True,
        is_versioned=True,
    )
    async def put_pool(self, call: Call[ChangeOptions, Pool]) -> Changed:
        """Create or replace a pool.  The pool replaces the A and AAAA records at its name."""
        if call.if_match is not None:  # A match tells what is stored.
            for need in _right_to_read(call):
                call.require(need)

        def edit(before: Pool | None) -> Pool:
            version = None if before is None else version_of(before)
            check_version(call.if_match, f"The pool {call.path['name']}", version)
            if before is not None and call.is_new_only:
                hint = "Choose another name, or edit the existing one."
                raise ActionError.of(
                    Code.PRECONDITION_FAILED, f"The pool {call.path['name']} exists already.", hint
                )
            return call.body

        return await self._make(call, edit)

    @action("DELETE /v1/pools/{name}", Changed, right=Access.BY_CHANGE, query=ChangeOptions)
    async def delete_pool(self, call: Call[ChangeOptions]) -> Changed:
        """Remove a pool.  The addresses that it currently serves remain as regular records."""
        return await self._make(call, lambda _: None)

    @action(
        "POST /v1/pools/{name}/pause",
        Changed,
        right=Access.BY_CHANGE,
        query=ChangeOptions,
        body=PauseOrder,
    )
    async def pause(self, call: Call[ChangeOptions, PauseOrder]) -> Changed:
        """Take members out of the answers for maintenance, or stop the checks of the whole pool."""
        return await self._make(call, pausing(call.body.members, True))

    @action(
        "POST /v1/pools/{name}/resume",
        Changed,
        right=Access.BY_CHANGE,
        query=ChangeOptions,
        body=PauseOrder,
    )
    async def resume(self, call: Call[ChangeOptions, PauseOrder]) -> Changed:
        """Resume paused members, or the whole pool.  Resumed members are served again once they are
        up."""
        return await self._make(call, pausing(call.body.members, False))

    @action(right=Access.BY_CHANGE)
    async def apply_edit(self, call: Call[ChangeOptions, PoolEdit]) -> Answer:
        """Apply the `PoolEdit` in the call's body to the pool named in the path."""
        return await self._apply(call, call.body)

    async def _apply(self, call: Call[ChangeOptions], edit: PoolEdit) -> Answer:
        options = options_of(call, call.query)
        return await change_pool(
            call.api,
            self._pools,
            self._monitor.find_owners,
            call.actor,
            call.name("name"),
            edit,
            options,
        )

    async def _make(self, call: Call[ChangeOptions], edit: PoolEdit) -> Changed:
        try:
            return changed(await self._apply(call, edit))
        except NoPoolError as error:
            raise ActionError(Code.NOT_FOUND, *error.problems) from None
