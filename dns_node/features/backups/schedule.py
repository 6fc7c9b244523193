"""Scheduled backups. Each voter creates its own."""

from typing import Final

from dns_node.config.typed_values import duration_s
from dns_node.features.backups.kept_backups import BackupDirectory
from dns_node.service.alarms import Place
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

RETRY_S: Final = 600.0
"""Longest delay before a failed backup is retried, since repeatedly copying a large store would
saturate the disk."""


class BackupSchedule:
    """Creates backups at the interval set by `backups.every`."""

    def __init__(self, api: NodeApi, backups: BackupDirectory):
        self._api, self._backups = api, backups

    @task("backing up", interval_s=5.0, retry_s_max=RETRY_S, place=Place("backups"))
    async def back_up_if_due(self) -> None:
        """Make a backup if the newest one is too old."""
        every = self._api.settings.backups.every
        if every is None or not self._is_voter():
            return
        now_s = self._api.clock.time()
        newest_s = await self._backups.newest_s(now_s)
        if newest_s is None or now_s - newest_s >= duration_s(every):
            await self._backups.make(is_scheduled=True)

    def _is_voter(self) -> bool:
        with self._api.store.snapshot() as snapshot:
            member = snapshot.member(self._api.node_id)
        return member is not None and member.role == "voter"
