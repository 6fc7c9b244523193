"""Makes the changes of PTR records that could not be part of the change that caused them."""

from collections.abc import Callable
from typing import Any, Final

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.settings import PutSetting
from dns_node.diagnostics.errors import StoreError
from dns_node.features.reverse.hooks import SETTING
from dns_node.features.reverse.plan import Plan
from dns_node.service.changes.answer import Done, Refused
from dns_node.service.changes.request import Actor, Edits
from dns_node.service.changes.resources import Resource
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.lmdb_snapshot import LmdbSnapshot

TASK: Final = "keeping reverse records"
INTERFACE: Final = "reverse"
PAUSE_FACTOR: Final = 30
"""After a review that found nothing, the next one waits this many times as long as it took."""
RETRY_S: Final = 10.0


class ReverseRepair:
    """Reviews all PTR records on the leader, after changes. *seconds* is a monotonic clock.

    It finds work if a change concerned too many records, if its node could not sign a reverse zone,
    or if a configuration file has made a zone private.
    """

    def __init__(self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool]):
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._reviewed: tuple[int, object] | None = None
        """The revision and the views for which the last review found nothing."""
        self._was_on = self._is_due = self._is_busy = False
        self._next_s = 0.0

    @task("watching reverse records", interval_s=1.0, has_work=lambda self: self._is_due)
    def look(self) -> None:
        """Start a review if something has changed since the last one."""
        snapshot = self._api.store.shared_snapshot()
        is_on = snapshot.setting(SETTING) is not None
        self._was_on |= is_on  # Records may be left after the last zone is turned off.
        state = snapshot.revision(), self._api.settings.views
        self._is_due = self._was_on and state != self._reviewed and self._is_leading()
        if not self._is_due:
            self._api.alarms.note_task(TASK, None)
        elif not self._is_busy and self._seconds() >= self._next_s:
            self._is_busy = True
            ensureDeferred(self._review(state, is_on)).addBoth(self._end)

    async def _review(self, state: tuple[int, object], is_on: bool) -> None:
        store, start_s = self._api.store, self._seconds()
        settings, keys = self._api.settings, store.keys()

        def count_steps(snapshot: LmdbSnapshot) -> int:
            plan = Plan(snapshot, Effects(), settings, keys)
            plan.review_all()
            return len(plan.steps)

        async def rewrite_setting() -> Edits:
            stored = store.shared_snapshot().setting(SETTING)
            edits = (PutSetting(SETTING, stored),), (SettingIs(SETTING, stored),)
            return Edits(*edits, "PTR records follow their addresses")

        if not await store.plan(TASK, count_steps):
            self._reviewed, self._was_on = state, is_on
            self._next_s = self._seconds() + PAUSE_FACTOR * (self._seconds() - start_s)
            return
        actor = Actor.of_node(INTERFACE, self._api.node_id)
        answer = await store.change_as_planned(actor, [Resource.setting(SETTING)], rewrite_setting)
        if isinstance(answer, Refused):
            raise StoreError(" ".join(answer.reasons))
        if isinstance(answer, Done) and not answer.has_changed and answer.revision == state[0]:
            raise StoreError("this node does not have the keys that sign a reverse zone.")

    def _end(self, result: Any) -> None:
        self._is_busy = False
        error = result.value if isinstance(result, Failure) else None
        if error is not None:
            self._next_s = self._seconds() + RETRY_S
        self._api.alarms.note_task(TASK, error)
