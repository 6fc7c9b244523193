"""Raises an alarm while the key-value store is too full for some zones or accounts."""

from functools import partial
from typing import Final

from dns_node.features.key_values.key_space import describe_shortage, is_crowded
from dns_node.service.alarms import AlarmKind, Place
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import never, task

TASK: Final = "measuring the key space"
SUBJECT: Final = AlarmKind(
    "key space", place=Place("setting", "kv.size_max_mib"), ended="the key space has room again"
).about()


class KeySpaceWatch:
    """Monitors the size of the key-value store.  It scans the keys only when space is short and the
    size has changed."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._measured: tuple[int, int] | None = None
        """The used size and the size limit of the key-value store at the last check."""

    @task(TASK, interval_s=2.0, has_work=never)
    async def look(self) -> None:
        """Measure the key-value store if its size or limit has changed, and update the alarm."""
        settings = self._api.settings
        with self._api.store.snapshot() as snapshot:
            state = snapshot.key_octets(), settings.kv.size_max_mib
            may_be_short = is_crowded(snapshot, settings)
        if state == self._measured:
            return
        text = ""
        if may_be_short:
            text = await self._api.store.plan(TASK, partial(describe_shortage, settings=settings))
        self._measured = state
        self._api.alarms.note(SUBJECT, text)
