"""Makes the changes of PTR records that could not be part of the change that caused them."""

from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from itertools import batched
from typing import Final

from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.effects import Effects
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.visibility import effective_visibility
from dns_node.features.reverse import hooks
from dns_node.features.reverse.grants import writers_rules
from dns_node.features.reverse.hosts import audiences
from dns_node.features.reverse.names import is_reverse
from dns_node.features.reverse.plan import Pending, Plan
from dns_node.features.reverse.switches import SETTING
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.resources import Resource
from dns_node.service.scheduler import task
from dns_node.store.history import parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64

TASK: Final = "keeping reverse records"
INTERFACE: Final = "reverse"
PAUSE_FACTOR: Final = 30
"""A routine review waits this many times as long as the previous review took."""


class Urgency(IntEnum):
    """How soon all PTR records have to be reviewed."""

    NONE = 0
    ROUTINE = 1
    AT_ONCE = 2


class ReverseRepair:
    """Compares all PTR records with the addresses when this node begins to lead, and after changes
    that concern them. *seconds* is a monotonic clock.

    It finds work if a change concerned too many records, if its node could not sign a reverse zone,
    if a configuration file has made a zone private, or if access rules have changed.
    """

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._urgency, self._next_s = Urgency.AT_ONCE, 0.0
        self._revision = 0
        """The last revision that `_urgency` accounts for."""
        self._circumstances: object = None
        self._rules: frozenset[tuple[str, ...]] | None = None

    def _start_over(self) -> None:
        self._urgency = Urgency.AT_ONCE

    @task(
        TASK,
        interval_s=1.0,
        has_work=lambda self: self._urgency,
        follows_log=True,
        is_leader_only=True,
        on_step_down=_start_over,
    )
    async def converge(self) -> bool:
        """If a review is due, correct all that it finds. Return whether to review again."""
        await self._note_changes()
        start_s = self._seconds()
        if not self._urgency or (self._urgency is Urgency.ROUTINE and start_s < self._next_s):
            return False
        store = self._api.store
        settings, keys = self._api.settings, store.keys()
        pending = await store.plan(
            TASK, lambda snapshot: _find_pending(Plan(snapshot, Effects(), settings, keys))
        )
        self._next_s = self._seconds() + PAUSE_FACTOR * (self._seconds() - start_s)
        self._urgency = Urgency.AT_ONCE if pending else Urgency.NONE
        has_changed = False
        for batch in batched(pending, hooks.STEPS_MAX):
            has_changed |= await self._correct(batch)
        if pending and not has_changed and store.shared_snapshot().revision() == self._revision:
            raise StoreError("this node does not have the keys that sign a reverse zone.")
        return has_changed

    async def _note_changes(self) -> None:
        snapshot, known = self._api.store.shared_snapshot(), self._revision
        visibility = effective_visibility(snapshot, self._api.settings)
        revision = snapshot.revision()
        inputs = hooks.find_inputs(snapshot)
        if not inputs.domains:
            self._rules = None
        elif self._rules is None or snapshot.last_change() > known:
            self._rules = writers_rules(snapshot, self._api.settings)
        circumstances = snapshot.meta().schema, audiences(visibility), self._rules
        if circumstances != self._circumstances or revision < known:
            self._urgency = Urgency.AT_ONCE
        is_concerned = snapshot.last_change(inputs.has_name if inputs.domains else None) > known
        if is_concerned and self._urgency is not Urgency.AT_ONCE:
            found = await self._api.store.plan(TASK, lambda now: max(_rate_changes(now, known)))
            self._urgency = max(self._urgency, found)
        self._revision, self._circumstances = revision, circumstances

    async def _correct(self, pending: Sequence[Pending]) -> bool:
        async def edits() -> Edits:
            reason = "PTR records follow their addresses"
            return hooks.RepairBatch((Derived(),), reason=reason, pending=pending)

        actor = Actor.of_node(INTERFACE, self._api.node_id)
        answer = await self._api.store.change_as_planned(actor, [Resource.setting(SETTING)], edits)
        if isinstance(answer, Refused):
            raise StoreError(refusal_text(answer))
        if not isinstance(answer, Done):
            raise StoreError("the cluster did not confirm a change of PTR records in time.")
        return answer.has_changed


def _find_pending(plan: Plan) -> list[Pending]:
    """Return the addresses that need a change. A cluster that has not used reverse records keeps
    the marked records that it got from another cluster's exports."""
    plan.review_all()
    pending = plan.pending()
    if pending and not plan.hosts.zones:
        rows = plan.store.snapshot.rows_of("history", compose_u64(0))
        return pending if any(SETTING.encode() in row for _, row in rows) else []
    return pending


def _rate_changes(snapshot: LmdbSnapshot, revision: int) -> Iterator[Urgency]:
    """Yield how urgent a review is after each of the changes since *revision*."""
    yield Urgency.ROUTINE if snapshot.meta().history_horizon > revision + 1 else Urgency.NONE
    inputs = hooks.find_inputs(snapshot)
    for _, stored in snapshot.rows_of("history", compose_u64(revision + 1)):
        if SETTING.encode() in stored or b".arpa. PTR" in stored:  # A switch or a note.
            yield Urgency.ROUTINE
        elif not inputs.domains:
            continue
        row = parse_history(stored)
        reverse = [zone for zone in row.zones if is_reverse(zone.apex)]
        is_full = len(row.keys) + sum(len(zone.diff) for zone in reverse) >= hooks.STEPS_MAX
        if reverse and (is_full or any(z.zone_id_before != z.zone_id_after for z in reverse)):
            yield Urgency.AT_ONCE
        elif any(inputs.has_name(zone.apex) for zone in row.zones):
            yield Urgency.ROUTINE
