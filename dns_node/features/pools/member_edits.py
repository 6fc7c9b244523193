"""Edits of pools as a part of a change that may edit records too."""

from collections.abc import Mapping
from dataclasses import replace

from msgspec import structs

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.pools.commands import NoPoolError, plan_pool, readdressing
from dns_node.features.pools.health_checks import PoolMonitor
from dns_node.features.pools.state import PoolStates
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, items_of
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits, Options
from dns_node.wire.rrset import WireName


class MemberEdits:
    """Plans new addresses for the members of pools."""

    def __init__(self, pools: PoolStates, pool_monitor: PoolMonitor):
        self._pools, self._monitor = pools, pool_monitor

    async def plan(
        self,
        call: Call,
        edits: Edits,
        wanted: Mapping[int, tuple[WireName, Mapping[str, str]]],
        options: Options,
    ) -> Edits | Refused:
        """Return *edits* with the *wanted* edits of pools, each in place of the operation at its
        index. Raises ActionError."""
        operations, conditions, notes = [*edits.operations], [*edits.preconditions], [*edits.notes]
        seen: set[WireName] = set()
        for index, (owner, addresses) in wanted.items():
            pointer = f"/changes/{index}"
            if owner in seen:
                what = "The change edits this pool twice. Put all its addresses into one edit."
                raise ActionError(Code.INVALID, ProblemItem(what, pointer))
            seen.add(owner)
            try:
                found = await plan_pool(
                    call.api, self._pools, self._monitor.find_owners, call.actor, owner,
                    readdressing(addresses), options,
                )  # fmt: skip
            except InputError as error:
                code = Code.CONFLICT if isinstance(error, NoPoolError) else Code.INVALID
                raise ActionError(code, *items_of(error.problems, pointer)) from None
            if isinstance(found, Refused):
                problems = (structs.replace(each, change=index + 1) for each in found.problems)
                return replace(found, problems=tuple(problems))
            operations[index] = found.operations[0]
            operations += found.operations[1:]
            conditions += found.preconditions
            notes += (structs.replace(each, change=index + 1) for each in found.notes)
        return Edits(tuple(operations), tuple(conditions), notes=tuple(notes))
