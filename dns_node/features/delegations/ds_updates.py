"""A background task on the leader that updates the DS records of managed delegations, and raises
alarms about those that are broken."""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.note_keys import DELEGATIONS
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, Problem, StoreError
from dns_node.features.delegations.plans import plan_ds_update, search_managed
from dns_node.features.delegations.state import find_fault
from dns_node.features.dnssec.renewal import require_done
from dns_node.features.dnssec.signal_updates import PAUSE_FACTOR
from dns_node.service.changes.answer import Done
from dns_node.service.changes.request import Actor, Edits
from dns_node.service.changes.resources import Resource
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TASK: Final = "updating DS records"
PAUSE_S_MAX: Final = 30.0
"""The longest pause between two checks, which also follows a failure."""
ALARMS_MAX: Final = 20


class DsUpdater:
    """Checks all managed delegations whenever the store has changed. *seconds* is a monotonic
    clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool]):
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._settled: object = None
        """The store revision and the settings for which all DS records were last up to date."""
        self._next_s = 0.0
        self._is_busy = False
        self._raised: set[str] = set()
        self.has_work = False
        """Whether a change has not been checked yet."""

    @task("looking for outdated DS records", interval_s=1.0, has_work=lambda self: self.has_work)
    def look(self) -> None:
        """On the leader, start checking the managed delegations if anything has changed."""
        if self._is_busy:
            return
        state = None
        if self._is_leading():
            with self._api.store.snapshot() as snapshot:
                if any(snapshot.values(DELEGATIONS)):
                    state = snapshot.revision(), self._api.settings
        self.has_work = state is not None and state != self._settled
        if state is None:
            self._settled = None
            self._update_alarms({})
            self._api.alarms.note_task(TASK, None)
        elif self.has_work and self._seconds() >= self._next_s:
            self._is_busy = True
            ensureDeferred(self._follow(state)).addBoth(self._end)

    async def _follow(self, state: object) -> None:
        began_s = self._seconds()
        outdated, faults = await self._api.store.plan(TASK, self._search)
        pause_s = min(PAUSE_FACTOR * (self._seconds() - began_s), PAUSE_S_MAX)
        self._next_s = self._seconds() + pause_s
        self._update_alarms(faults)
        problems = []
        for apex, above in outdated.items():
            try:
                await self._update(above, apex)
            except DnsNodeError as error:  # One zone must not hold up the others.
                problems.append(f"{name_text(apex)}: {error}")
        if problems:
            raise StoreError(problems[0])
        if not outdated:
            self._settled = state

    def _search(
        self, snapshot: LmdbReader
    ) -> tuple[dict[WireName, WireName], dict[WireName, Problem]]:
        """Return the parents of the zones whose DS records are outdated, and the faults of the
        delegations, both by child zone."""
        settings, keys = self._api.settings, self._api.store.keys()
        outdated, faults = {}, {}
        for above, apex in search_managed(snapshot, DELEGATIONS):
            if plan_ds_update(snapshot, apex, settings, keys):
                outdated[apex] = above
            if fault := find_fault(snapshot, above, apex, settings, keys):
                faults[apex] = fault
        return outdated, faults

    async def _update(self, above: WireName, apex: WireName) -> None:
        api, store = self._api, self._api.store

        def plan(snapshot: LmdbReader) -> Edits | Done:
            edits = plan_ds_update(snapshot, apex, api.settings, store.keys())
            return edits or Done(snapshot.revision(), has_changed=False)

        actor, zones = Actor.of_node("signer", api.node_id), map(Resource.zone, (above, apex))
        planning = partial(store.plan, actor.name, plan)
        require_done(await store.change_as_planned(actor, list(zones), planning))

    def _end(self, result: Any) -> None:
        self._is_busy = False
        error = result.value if isinstance(result, Failure) else None
        if error is not None:
            self._next_s = self._seconds() + PAUSE_S_MAX
        self._api.alarms.note_task(TASK, error)

    def _update_alarms(self, faults: dict[WireName, Problem]) -> None:
        """Raise an alarm for each of the first *faults*, and clear all others."""
        more = len(faults) - ALARMS_MAX
        rest = f" {more} more delegations have faults." if more > 0 else ""
        texts = {
            f"delegation {name_text(apex)}": AlarmText(
                f"DELEGATION: {fault.what} {fault.hint}{rest}", f"{fault.what}{rest}"
            )
            for apex, fault in list(faults.items())[:ALARMS_MAX]
        }
        for subject in self._raised | texts.keys():
            self._api.alarms.note(subject, texts.get(subject, ""))
        self._raised = set(texts)
