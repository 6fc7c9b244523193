"""A background task on the leader that updates the DS records of managed delegations, and raises
alarms about those that are broken."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import batched, groupby
from typing import Final

from dns_node.cluster.operations.note_keys import DELEGATIONS
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, Problem, StoreError
from dns_node.features.delegations.plans import plan_ds_update, require_cut, search_managed
from dns_node.features.delegations.state import find_fault
from dns_node.features.dnssec.hosted_parent import Cut
from dns_node.features.dnssec.zone_batches import require_done
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.resources import Resource
from dns_node.service.scheduler import task
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TASK: Final = "updating DS records"
BROKEN_DELEGATION: Final = AlarmKind(
    "delegation", Audience.CLUSTER, Place("dnssec"), group="delegation others"
)
PAUSE_FACTOR: Final = 20
"""After a check that finds no work, the task pauses this many times as long as the check took."""
PAUSE_S_MAX: Final = 30.0
BATCH_ZONES: Final = 50


class DsUpdater:
    """Compares all managed delegations with their zones' keys whenever they may have changed.
    *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._settled: object = None
        """The store revision and the settings for which all DS records were last up to date."""
        self._next_s = 0.0
        self.has_work = False
        """Whether a change has not been checked yet."""
        self._zones: set[WireName] = set()
        """The parents and children of the managed delegations."""
        self._group = AlarmGroup(
            api.alarms, BROKEN_DELEGATION, "delegations have faults", name_text
        )

    def _reset(self) -> None:
        self._settled, self.has_work = None, False
        self._update_alarms({})

    @task(
        TASK,
        interval_s=1.0,
        has_work=lambda self: self.has_work,
        follows_log=True,
        is_leader_only=True,
        on_step_down=_reset,
    )
    async def update(self) -> bool:
        """Update all outdated DS records. Return whether any changed, and need another check."""
        with self._api.store.snapshot() as snapshot:
            if not any(snapshot.values(DELEGATIONS)):
                self._reset()
                return False
            revision = snapshot.last_change(self._zones.__contains__)  # Glue is plain records.
        state = revision, self._api.settings, tuple(self._api.store.keys())
        self.has_work, began_s = state != self._settled, self._seconds()
        if not self.has_work or began_s < self._next_s:
            return False
        outdated, faults = await self._api.store.plan(TASK, self._search)
        self._update_alarms(faults)
        if outdated:
            return await self._update_all(outdated)
        now_s, self._settled = self._seconds(), state
        self._next_s = now_s + min(PAUSE_FACTOR * (now_s - began_s), PAUSE_S_MAX)
        return False

    def _search(self, snapshot: LmdbReader) -> tuple[list[Cut], dict[WireName, Problem]]:
        """Return the delegations whose DS records are outdated, and the faults by child zone. A
        wrong record can break validation and a missing one can't, so wrong ones come first."""
        settings, keys = self._api.settings, self._api.store.keys()
        outdated, faults = {}, {}
        managed = list(search_managed(snapshot, DELEGATIONS))
        self._zones = {zone for pair in managed for zone in pair}
        for above, apex in managed:
            if plan_ds_update(snapshot, apex, settings, keys):
                outdated[apex] = require_cut(snapshot, apex)
            if fault := find_fault(snapshot, above, apex, settings, keys):
                faults[apex] = fault
        return sorted(outdated.values(), key=lambda cut: (not cut.ds, cut.above)), faults

    async def _update_all(self, outdated: list[Cut]) -> bool:
        problems, has_changed = [], False
        for above, cuts in groupby(outdated, lambda cut: cut.above):
            children = [cut.apex for cut in cuts]
            for batch in batched(children, BATCH_ZONES):
                try:
                    has_changed |= await self._update_batch(above, batch)
                except DnsNodeError as error:  # One parent zone must not hold up the others.
                    problems.append(f"{name_text(above)}: {error}")
        if problems:
            raise StoreError(problems[0])
        return has_changed

    async def _update_batch(self, above: WireName, children: Sequence[WireName]) -> bool:
        api, store = self._api, self._api.store

        def plan(snapshot: LmdbReader) -> Edits | Done:
            found = (
                plan_ds_update(snapshot, apex, api.settings, store.keys()) for apex in children
            )
            if not (parts := list(filter(None, found))):
                return Done(snapshot.revision(), has_changed=False)
            return Edits(
                tuple(each for part in parts for each in part.operations),
                tuple(dict.fromkeys(each for part in parts for each in part.preconditions)),
                parts[0].reason if len(parts) == 1 else "DS records follow the keys of child zones",
                NO_LOSS,
            )

        actor, zones = Actor.of_node("signer", api.node_id), map(Resource.zone, (above, *children))
        planning = partial(store.plan, actor.name, plan)
        require_done(answer := await store.change_as_planned(actor, list(zones), planning))
        return isinstance(answer, Done) and answer.has_changed

    def _update_alarms(self, faults: dict[WireName, Problem]) -> None:
        def describe(apex: WireName) -> str:
            fault = faults[apex]
            return AlarmText(f"DELEGATION: {fault.what} {fault.hint}", str(fault.what))

        texts = self._group.texts(faults, describe)
        self._api.alarms.replace(BROKEN_DELEGATION, texts)
