"""Returns the free pages of the store and the journal to the file system.

LMDB never shrinks a file. So a child process makes a compacted copy of the store and audits it,
while changes go on. The copy then catches up from the log, and is installed like a snapshot.
"""

import logging
import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.errors import StoreError
from dns_node.features.monitoring.disk_reserve import Space, find_alarm, space_at
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.audit_process import AuditProcess
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.generation import store_directory
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.private_files import make_directory
from dns_node.store.space import FREED_OCTETS_MIN, is_worth_compacting
from dns_node.system.threads import run_in_pool

PAUSE_S: Final = 3600.0
"""Minimum time between two compactions of a file, unless the store's contents have halved."""

_log = logging.getLogger("dns_node.disk")


def has_room(space: Space, copy_octets: int, reserve_mib: int) -> bool:
    """Return whether a copy fits into *space*, without making the node refuse changes."""
    left = replace(space, free=space.free - copy_octets - FREED_OCTETS_MIN)
    is_low, would_be_low = (bool(find_alarm(s, "", reserve_mib, False)) for s in (space, left))
    return left.free > 0 and (is_low or not would_be_low)


class Compaction:
    """Compacts the files in *data_dir* when much of them is free."""

    def __init__(
        self, seconds: Callable[[], float], api: NodeApi, member: LocalMember, data_dir: str
    ):
        self._seconds, self._api, self._member, self._data_dir = seconds, api, member, data_dir
        self._copy = store_directory(Path(data_dir)) / "compacted"
        self._process: AuditProcess | None = None
        self._journal_due_s = self._store_due_s = float("-inf")
        self._used_octets = self._copied_octets = 0
        """The size of the store's contents at the last check, and at the last compaction."""
        self._is_shrinking = True
        shutil.rmtree(self._copy, ignore_errors=True)  # The node may have died while copying.

    @task(
        "compacting the store",
        interval_s=1.0,
        has_work=lambda self: self._is_shrinking,
        follows_log=True,
        retry_s_max=PAUSE_S,
    )
    async def compact(self) -> None:
        """Compact what is due. Raises StoreError and OSError."""
        replica, now_s = self._member.replica, self._seconds()
        if not replica.is_formed or replica.failure:
            return
        if now_s >= self._journal_due_s and replica.journal.shrink():
            self._journal_due_s = now_s + PAUSE_S
        writer = self._api.store.open_machine().writer
        tables, free_octets = writer.tables, writer.reusable_octets()
        used_octets = (tables.path / FILE_NAME).stat().st_size - free_octets
        self._is_shrinking = writer.has_garbage or used_octets < self._used_octets
        self._used_octets = used_octets
        is_due = now_s >= self._store_due_s or 2 * used_octets < self._copied_octets
        if self._is_shrinking or not is_due or not is_worth_compacting(used_octets, free_octets):
            return
        space = replace(space_at(self._data_dir), reusable=free_octets)
        reserve_mib = self._api.settings.limits.disk_reserve_mib
        if tables.damage.first or not has_room(space, used_octets, reserve_mib):
            return
        if await self._replace_store(tables):
            _log.info("the store was compacted, which frees %d MiB", free_octets >> 20)
        self._store_due_s, self._copied_octets = now_s + PAUSE_S, used_octets

    async def _replace_store(self, tables: Tables) -> bool:
        unpin = self._member.pin_log()
        try:
            make_directory(self._copy)
            self._process = AuditProcess(
                tables.path, world=self._api.world, copy_to=self._copy / FILE_NAME
            )
            if findings := await run_in_pool(self._api.reactor, self._process.wait):
                raise StoreError(f"its copy is damaged, and was discarded: {findings[0].text}.")
            return await self._member.install_compacted(self._copy, tables)
        finally:
            unpin()
            await run_in_pool(self._api.reactor, shutil.rmtree, self._copy, True)

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """End a running copy."""
        if self._process is not None:
            self._process.kill()
