"""Returns the free pages of the store and the journal to the file system.

LMDB never shrinks a file. So a child process makes a compacted copy of the store and audits it,
while changes go on. The copy then catches up from the log, and is installed like a snapshot.
"""

import logging
import shutil
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from twisted.internet.task import deferLater

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.replication.storage_health import Cause
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store import space
from dns_node.store.generation import store_directory
from dns_node.store.private_files import make_directory
from dns_node.store.writer import StoreWriter
from dns_node.system.threads import run_in_pool, run_in_thread

PAUSE_S: Final = 3600.0
"""Minimum time between two compactions of a file, unless the store's contents have halved."""
ANNOUNCE_S: Final = 2.0
"""Time in which two members that announce a compaction at once hear of each other."""
NO_ROOM: Final = AlarmKind("compaction", place=Place("cluster"), urgency=Urgency.MINOR).about()

_log = logging.getLogger("dns_node.disk")


def compaction_reserve_octets(disk: space.Space, reserve_mib: int) -> int:
    """Return how much of *disk* a compaction leaves free, so that the node goes on accepting
    changes. If the node refuses them already, the compaction is the remedy."""
    least_octets = disk.free_octets_min(disk.reserve_octets(reserve_mib))
    return space.FREED_OCTETS_MIN + (least_octets if disk.free >= least_octets else 0)


class Compaction:
    """Compacts the store and the journal when much of them is free."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, member: LocalMember):
        self._seconds, self._api, self._member = seconds, api, member
        self._data_dir = Path(api.launch.node.data_dir)
        self._copy = store_directory(self._data_dir) / "compacted"
        self._journal_due_s = self._store_due_s = float("-inf")
        self._used_octets = self._copied_octets = 0
        """The size of the store's contents at the last check, and at the last compaction."""
        self._is_shrinking, self._is_wanted = True, False
        shutil.rmtree(self._copy, ignore_errors=True)  # The node may have died while copying.

    @task(
        "compacting the store",
        interval_s=1.0,
        has_work=lambda self: self._is_shrinking or self._is_wanted,
        follows_log=True,
        follows_settings=True,
        retry_s_max=PAUSE_S,
    )
    async def compact(self) -> None:
        """Compact what is due. Raises StoreError and OSError."""
        self._member.reserve_mib = self._api.settings.limits.disk_reserve_mib
        replica, now_s = self._member.replica, self._seconds()
        if not replica.is_formed or replica.failure:
            return
        if now_s >= self._journal_due_s and replica.journal.shrink():
            self._journal_due_s = now_s + PAUSE_S
        writer = self._api.store.open_machine().writer
        used_octets, free_octets = space.measure_octets(writer.tables)
        self._is_shrinking = writer.has_garbage or used_octets < self._used_octets
        self._used_octets = used_octets
        is_due = now_s >= self._store_due_s or 2 * used_octets < self._copied_octets
        self._is_wanted = is_due and space.is_worth_compacting(used_octets, free_octets)
        if not self._is_wanted or writer.tables.damage.first:
            self._api.alarms.note(NO_ROOM, "")
        elif not self._is_shrinking:
            await self._compact_store(writer, used_octets, free_octets)

    async def _compact_store(self, writer: StoreWriter, used_octets: int, free_octets: int) -> None:
        disk = replace(space.space_at(self._data_dir), reusable=free_octets)
        reserve_octets = compaction_reserve_octets(disk, self._member.reserve_mib)
        try:
            space.check_room(self._data_dir, used_octets, reserve_octets)
        except space.NoRoomError as error:
            self._api.alarms.note(NO_ROOM, f"node {self._api.node_id} can't compact: {error}")
            return
        self._api.alarms.note(NO_ROOM, "")
        if self._compacting_peers():
            return
        self._member.announce_compacting(is_compacting=True)
        try:
            if self._member.links.peers():
                await deferLater(self._api.reactor, ANNOUNCE_S)
            if any(node < self._api.node_id for node in self._compacting_peers()):
                return  # The lowest id goes first.
            if await self._replace_store(writer, reserve_octets):
                _log.info("the store was compacted, which frees %d MiB", free_octets >> 20)
        finally:
            self._member.announce_compacting(is_compacting=False)
        self._store_due_s, self._copied_octets = self._seconds() + PAUSE_S, used_octets

    def _compacting_peers(self) -> list[str]:
        """Return the connected members that are compacting, unless their disks hang."""
        peers, storage = self._member.links.peers().values(), self._member.replica.storage
        nodes = (each.node for each in peers if each.is_compacting)
        return [node for node in nodes if storage.of(node).cause != Cause.STALLED]

    async def _replace_store(self, writer: StoreWriter, reserve_octets: int) -> bool:
        api, tables, unpin = self._api, writer.tables, self._member.pin_log()
        try:
            make_directory(self._copy)
            copy = partial(writer.copy, api.world, self._copy, reserve_octets)
            await run_in_thread(api.world, api.reactor, copy)  # It must not delay a shutdown.
            return await self._member.install_compacted(self._copy, tables)
        finally:
            unpin()
            await run_in_pool(api.reactor, shutil.rmtree, self._copy, True)
