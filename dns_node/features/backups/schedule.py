"""Scheduled backups. Each voter creates its own."""

import time
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.config.typed_values import duration_s
from dns_node.features.backups.kept_backups import BackupDirectory
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

TASK: Final = "backing up"
RETRY_S: Final = 600.0
"""Delay before retrying a failed backup, since repeatedly copying a large store would saturate the
disk."""


class BackupSchedule:
    """Creates backups at the interval set by `backups.every`."""

    def __init__(self, reactor: Any, api: NodeApi, backups: BackupDirectory):
        self._reactor, self._api, self._backups = reactor, api, backups
        self._is_busy = False
        self._failed_s = float("-inf")
        self._failed_with: Any = None

    @task("looking for the last backup", interval_s=5.0)
    def look(self) -> None:
        """Begin a backup if one is due.  Raises StoreError while the store is closed."""
        settings = self._api.settings.backups
        if settings != self._failed_with:
            self._failed_s = float("-inf")  # The changed settings may have fixed the failure.
        if settings.every is None or not self._is_voter():
            self._api.alarms.note_task(TASK, None)
        elif not self._is_busy and self._reactor.seconds() - self._failed_s >= RETRY_S:
            self._is_busy = True
            ensureDeferred(self._keep(duration_s(settings.every))).addBoth(self._ended)

    def _is_voter(self) -> bool:
        with self._api.store.snapshot() as snapshot:
            member = snapshot.member(self._api.node_id)
        return member is not None and member.role == "voter"

    async def _keep(self, every_s: int) -> None:
        now_s = time.time()
        newest_s = await self._backups.newest_s(now_s)
        if newest_s is None or now_s - newest_s >= every_s:
            await self._backups.make()

    def _ended(self, result: Any) -> None:
        self._is_busy = False
        error = None if result is None else result.value
        if error is not None:
            self._failed_s, self._failed_with = self._reactor.seconds(), self._api.settings.backups
        self._api.alarms.note_task(TASK, error)
