"""API actions that show, set up and release the delegation of a zone from another zone here."""

from collections.abc import Callable
from functools import partial

from msgspec import Struct

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.delegations.plans import (
    plan_delegation,
    plan_new_zone,
    plan_release,
    require_cut,
)
from dns_node.features.delegations.state import count_hidden, find_fault
from dns_node.features.dnssec.hosted_parent import find_cut, find_obstacle
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.rights import to_read_zone
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DS, NS


class Delegation(Struct):
    """The delegation of a zone, which need not exist yet, from the closest zone above it.

    *parent* is null if the cluster has no such zone that the account may read. *name_servers* and
    *ds* are the parent's records; without name servers, the zone is not delegated. If *managed* is
    true, the DS records follow the zone's keys. *hidden* counts the parent's record sets that the
    zone hides, up to 2,001.

    *obstacle* says why the cluster can't write the delegation, and *fault* what is wrong with a
    managed one.
    """

    parent: str | None = None
    name_servers: list[str] = []
    ds: list[str] = []
    managed: bool = False
    hidden: int = 0
    obstacle: str | None = None
    fault: str | None = None


class DelegationOrder(Struct, forbid_unknown_fields=True):
    """With *managed* true, the parent zone gets NS records and glue that match the zone, the
    records that the zone hides move into it, and the DS records follow its keys from then on. A
    zone that does not exist is created. With *managed* false, the DS records no longer follow, and
    no record changes."""

    managed: bool = True


@action("GET /v1/zones/{zone}/delegation", Delegation, right=to_read_zone)
async def show_delegation(call: Call) -> Delegation:
    """Return how the zone above delegates a zone, or what delegating it would do."""
    apex, settings, keys = call.name("zone"), call.api.settings, call.api.store.keys()
    with call.api.store.snapshot() as snapshot:
        cut = find_cut(snapshot, apex)
        if cut is None or not call.may(Need("read", plain(cut.above))):
            return Delegation()
        obstacle = find_obstacle(snapshot, cut, settings, keys)
        fault = find_fault(snapshot, cut.above, apex, settings, keys) if cut.is_managed else None
        messages = call.api.store.message_filter(call.actor)
        return Delegation(
            name_text(cut.above),
            [name_text(server) for server in cut.servers],
            [rdata_text(DS, rdata) for rdata in sorted(cut.ds)],
            cut.is_managed,
            count_hidden(snapshot, cut),
            str(messages.filter_problem(obstacle)) if obstacle else None,
            str(fault.what) if fault else None,
        )


def _right_to_order(call: Call[object, DelegationOrder]) -> list[Need]:
    """Return the rights in the child zone. Releasing a delegation needs none there: whoever may
    change the parent zone can withdraw their consent."""
    zone = plain(call.name("zone"))
    return [Need("read", zone), Need("apex", zone)] if call.body.managed else []


@action(
    "PUT /v1/zones/{zone}/delegation",
    Changed,
    right=_right_to_order,
    query=ChangeOptions,
    body=DelegationOrder,
    is_long=True,
)
async def order_delegation(call: Call[ChangeOptions, DelegationOrder]) -> Answer:
    """Delegate a zone from the zone above it and keep its DS records up to date, or stop that."""
    apex, options = call.name("zone"), options_of(call, call.query)
    if not call.body.managed:
        return await _change(call, apex, options, partial(_plan_release, call, apex))
    interface, settings = call.actor.interface, call.api.settings
    return await delegate(
        call, apex, options, lambda snapshot: plan_new_zone(snapshot, apex, settings, interface)
    )


def _plan_release(call: Call, apex: WireName, snapshot: LmdbReader) -> Edits:
    cut = find_cut(snapshot, apex)
    call.require(Need("update", plain(cut.above if cut else apex), plain(apex), DS))
    return plan_release(snapshot, apex)


async def delegate(
    call: Call, apex: WireName, options: Options, plan_creation: Callable[[LmdbReader], Edits]
) -> Answer:
    """Delegate the zone at *apex* for the actor of *call*, in one change with the edits that
    *plan_creation* returns."""
    settings, keys = call.api.settings, call.api.store.keys()

    def plan(snapshot: LmdbReader) -> Edits | Refused:
        # The write path checks each edit, but the plan reads the parent and may quote it.
        above = plain(require_cut(snapshot, apex).above)
        call.require(Need("read", above))
        for rrtype in (NS, DS):
            call.require(Need("update", above, plain(apex), rrtype))
        creation, rng = plan_creation(snapshot), call.api.rng
        return plan_delegation(
            snapshot, apex, creation, settings, keys, call.may, rng, is_forced=options.is_forced
        )

    return await _change(call, apex, options, plan)


async def _change(
    call: Call, apex: WireName, options: Options, plan: Callable[[LmdbReader], Edits | Refused]
) -> Answer:
    """Lock the zone at *apex* and the zone above it, and apply the edits that *plan* returns."""
    store = call.api.store

    def work(snapshot: LmdbReader) -> Edits | Answer:
        try:
            edits = plan(snapshot)
        except InputError as error:
            return Refused(Code.CONFLICT, error.problems)
        except ActionError as error:
            return Refused.because(error.code, error.summary)
        if isinstance(edits, Edits) and not edits.operations:
            return Done(snapshot.revision(), has_changed=False, notes=edits.notes)
        return edits

    await store.begin()
    with store.snapshot() as snapshot:
        cut = find_cut(snapshot, apex)
    zones = [Resource.zone(each) for each in ((apex, cut.above) if cut else (apex,))]
    planning = partial(store.plan, call.actor.name, work)
    return await store.change_as_planned(call.actor, zones, planning, options, call.progress)
