"""API actions that change records, zones, keys and settings."""

from collections.abc import Iterable

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.pools.member_edits import MemberEdits
from dns_node.features.records.disabled_records import plan_disabling
from dns_node.features.records.edits import EditReader, absence_of
from dns_node.features.schedule.scheduling import make_timed
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.cname_hints import with_cname_hints
from dns_node.service.actions.creation import only_new
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.results import changed, make, options_of
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource, find_resources
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import WireName

ChangeOptions = messages.ChangeOptions


class Changes:
    """The action that makes several edits at once."""

    def __init__(self, members: MemberEdits):
        self._members = members

    @action(
        "POST /v1/changes",
        Changed,
        right=Access.BY_CHANGE,
        body=messages.Change,
        is_optimistic=True,
    )
    async def change(self, call: Call[object, messages.Change]) -> Changed:
        """Apply several edits, in any number of zones, as one atomic change."""
        body = call.body
        reader = EditReader(call.default_ttl_s(), call.api.reactor)
        operations = await reader.operations(body.changes)
        if not reader.disabled and not reader.pools:
            edits = Edits(operations, await _read_conditions(call, reader))
            return _with_notes(await make_timed(call, edits, body), reader)
        store = call.api.store

        async def plan() -> Edits:
            replacements = (operations[index] for index in reader.disabled)
            _check_planned(call, call.watch(store.shared_snapshot()), replacements)
            conditions = await _read_conditions(call, reader)
            edits = await store.plan(
                call.actor.name,
                lambda snapshot: plan_disabling(call.watch(snapshot), operations, reader.disabled),
            )
            return Edits(
                edits.operations, tuple(dict.fromkeys((*conditions, *edits.preconditions)))
            )

        options = options_of(call, body)
        if reader.pools:
            if options.is_timed:
                raise ActionError.of(Code.INVALID, "A change of a pool can't be scheduled.")
            await store.verify_reads(call.actor)
        elif options.is_timed:
            await store.verify_reads(call.actor)
            return _with_notes(await make_timed(call, await plan(), body), reader)
        with store.snapshot() as snapshot:
            resources = find_resources(snapshot, Edits(operations))
        resources |= {Resource("pool", owner) for owner, _ in reader.pools.values()}

        async def plan_with_pools() -> Edits | Refused:
            return await self._members.plan(call, await plan(), reader.pools, options)

        answer = await store.change_as_planned(call.actor, resources, plan_with_pools, options)
        return _with_notes(changed(with_cname_hints(call.api, Edits(operations), answer)), reader)


def _with_notes(reply: Changed, reader: EditReader) -> Changed:
    reply.add(*reader.notes)
    return reply


def _check_planned(call: Call, snapshot: StoreSnapshot, operations: Iterable[Operation]) -> None:
    """Raise ActionError unless the account may see the records that *operations* affect. Planning
    the change reads those records, so its outcome and error messages could reveal them."""
    for operation in operations:
        edit = operation.edit if isinstance(operation, InView) else operation
        assert isinstance(edit, Replace)
        if found := edit.find_edited_zone(snapshot, set()):
            _check_known(call, found[0], edit.owner, edit.rrtype)


async def _read_conditions(
    call: Call[object, messages.Change], reader: EditReader
) -> tuple[Precondition, ...]:
    """Return the preconditions of the request. Raises ActionError if one of them does not hold."""
    wanted = call.body.preconditions
    if not wanted:
        return ()
    if any(isinstance(each, messages.SettingIs) for each in wanted):
        call.require(Need("settings"))  # A rejection reveals something about the value.
    shown, are_readable = call.read_filter(), []

    def check(apex: WireName | None, owner: WireName, rrtype: int) -> None:
        _check_known(call, apex, owner, rrtype)
        are_readable.append(apex is None or shown.may_read(apex, owner, rrtype))

    try:
        with call.api.store.snapshot() as snapshot:
            return await reader.conditions(call.watch(snapshot), call.api.settings, wanted, check)
    except ActionError as error:
        if error.code is not Code.CONFLICT or all(are_readable):
            raise
        detail = "The precondition does not hold."
        unmet = (structs.replace(each, detail=detail) for each in error.problems)
        raise ActionError(Code.CONFLICT, *unmet) from None


def _check_known(call: Call, apex: WireName | None, owner: WireName, rrtype: int) -> None:
    """Raise ActionError unless the account may read or update the records of *rrtype* at *owner*.
    The check is needed because the outcome reveals something about those records."""
    where = (None if apex is None else plain(apex), plain(owner), rrtype)
    if not call.may(Need("update", *where)):
        call.require(Need("read", *where))


@action(
    "PUT /v1/rrsets/{name}/{type}",
    Changed,
    right=Access.BY_CHANGE,
    query=messages.RecordOptions,
    body=messages.Records,
    may_create=True,
    is_optimistic=True,
)
async def put_records(call: Call[messages.RecordOptions, messages.Records]) -> Changed:
    """Replace all records of one type at a name with the records in the request."""
    records = call.body
    name, rrtype = call.path["name"], call.path["type"]
    edit = messages.Replace(name, rrtype, records.records, records.ttl, view=call.query.view)
    reader = EditReader(call.default_ttl_s(), call.api.reactor)
    operations = (await reader.operation(edit),)
    if not call.is_new_only:
        return _with_notes(await make_timed(call, Edits(operations), call.query), reader)
    where = call.name("name"), call.rrtype(), call.query.view
    absent = absence_of(call.watch(call.api.store.shared_snapshot()), *where)
    with only_new(call, f"The record set {name} {rrtype}", *absent) as conditions:
        return _with_notes(
            await make_timed(call, Edits(operations, conditions), call.query), reader
        )


@action(
    "DELETE /v1/rrsets/{name}/{type}",
    Changed,
    right=Access.BY_CHANGE,
    query=messages.RecordOptions,
    is_optimistic=True,
)
async def delete_records(call: Call[messages.RecordOptions]) -> Changed:
    """Remove all records of one type at a name; with `view`, only that view's own records."""
    edit = messages.Remove(call.path["name"], call.path["type"], view=call.query.view)
    return await make_timed(call, Edits(await _read(call, edit)), call.query)


@action("DELETE /v1/zones/{zone}", Changed, right=Access.BY_CHANGE, query=ChangeOptions)
async def delete_zone(call: Call[ChangeOptions]) -> Changed:
    """Delete a zone; undoing the revision brings it back."""
    return await make(call, Edits(await _read(call, messages.Drop(call.path["zone"]))), call.query)


async def _read(call: Call, edit: messages.Edit) -> tuple[Operation, ...]:
    return (await EditReader(call.api.settings.default_ttl_s, call.api.reactor).operation(edit),)
