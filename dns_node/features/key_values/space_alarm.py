"""Raises an alarm while the key-value store is too full for some zones or accounts."""

from functools import partial
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.features.key_values.key_space import describe_shortage, is_crowded
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import never, task

TASK: Final = "measuring the key space"
SUBJECT: Final = "key space"
_ENDED: Final = "the key space has room again"


class KeySpaceWatch:
    """Monitors the size of the key-value store.  It scans the keys only when space is short and the
    size has changed."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._measured: tuple[int, int] | None = None
        """The used size and the size limit of the key-value store at the last check."""
        self._is_busy = False

    @task("watching the key space", interval_s=2.0, has_work=never)
    def look(self) -> None:
        """Measure the key-value store if its size or limit has changed, and update the alarm."""
        settings = self._api.settings
        with self._api.store.snapshot() as snapshot:
            state = snapshot.key_octets(), settings.kv.size_max_mib
            may_be_short = is_crowded(snapshot, settings)
        if self._is_busy or state == self._measured:
            return
        self._measured = state
        if not may_be_short:
            self._api.alarms.note(SUBJECT, "", _ENDED)
            return
        self._is_busy = True
        work = self._api.store.plan(TASK, partial(describe_shortage, settings=settings))
        ensureDeferred(work).addBoth(self._end)

    def _end(self, result: Any) -> None:
        self._is_busy = False
        self._api.alarms.note_task(TASK, getattr(result, "value", None))
        if isinstance(result, str):
            self._api.alarms.note(SUBJECT, result, _ENDED)
        else:
            self._measured = None
