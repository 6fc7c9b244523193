"""The low-disk watermark. Below it, a node rejects changes and transfers leadership. If the disk is
completely full, replication waits for free space."""

import logging
import os
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final

from dns_node.cluster.replication.replica import Replica
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.write_buffer import FULL_OCTETS

SHARE_MAX: Final = 10
"""The reserve is capped at a tenth of the file system, so that small file systems stay usable."""

CLEARED_AT: Final = 1.125
"""The alarm clears when free space reaches this multiple of the reserve, which prevents
flapping."""


_log = logging.getLogger("dns_node.disk")


@dataclass(frozen=True, slots=True)
class Space:
    """File system space in octets: *free* for this user, out of *total*. *reusable* is the space
    inside the store's file that can be written without growing it."""

    free: int
    total: int
    reusable: int = 0


def space_at(path: str) -> Space:
    """Return the space of the file system that *path* lies on; raises OSError."""
    found = os.statvfs(path)
    return Space(found.f_bavail * found.f_frsize, found.f_blocks * found.f_frsize)


def find_alarm(space: Space, path: str, reserve_mib: int, is_alarmed: bool) -> str:
    """Return the alarm text if *space* is below the reserve, otherwise ''. A reserve of 0 disables
    the alarm."""
    reserve = min(reserve_mib << 20, space.total // SHARE_MAX)
    needed = reserve * CLEARED_AT if is_alarmed else reserve
    # The log and snapshots can't use the store's deleted pages.
    if space.free + space.reusable >= needed and space.free >= needed / 2:
        return ""
    return AlarmText.labelled(
        "DISK LOW",
        f"{space.free >> 20} MiB are free at {path}, the reserve is {reserve >> 20} MiB "
        f"(limits.disk_reserve_mib {reserve_mib}, at most a tenth of {space.total >> 20} MiB). "
        "Free some space: until then this node accepts no changes.",
    )


def describe_full(space: Space, path: str) -> str:
    """Return the alarm of a node whose replication has stopped on a full disk."""
    return AlarmText.labelled(
        "DISK LOW",
        f"the disk is full ({space.free >> 10} KiB are free at {path}), so replication has "
        "stopped. Free some space: until then this node accepts no changes, and answers from the "
        "data that it has.",
    )


class DiskReserve:
    """Watches the free space in *data_dir*, the data directory of *replica*."""

    def __init__(
        self,
        replica: Replica,
        api: NodeApi,
        data_dir: str,
        space: Callable[[str], Space] = space_at,
    ):
        self._replica, self._api, self._path, self._space = replica, api, data_dir, space
        self.alarm = ""
        self.has_stopped_replication = False
        """Whether replication has failed, and waits for space."""

    @task("watching the disk", interval_s=1.0, retry_s_max=0)
    def check(self) -> None:
        """Check the free space, and stop or resume accepting changes. A leader that is low on space
        transfers leadership. Raises StoreError if the file system cannot be queried."""
        replica = self._replica
        try:
            space = self._space(self._path)
        except OSError as error:
            why = f"cannot determine the free space in {self._path}: {error.strerror}."
            raise StoreError(why) from error
        reserve_mib = self._api.settings.limits.disk_reserve_mib
        if space.free < (reserve_mib << 20) * CLEARED_AT:  # Otherwise the store does not matter.
            space = replace(space, reusable=self._api.store.open_machine().writer.reusable_octets())
        self.alarm = find_alarm(space, self._path, reserve_mib, bool(self.alarm))
        is_full = space.free < FULL_OCTETS
        replica.set_disk_full(is_full)
        had_stopped = self.has_stopped_replication
        self.has_stopped_replication = is_full and bool(replica.failure)
        if self.has_stopped_replication:
            self.alarm = describe_full(space, self._path)
            replica.proposer.stopped = str(self.alarm)
            if not had_stopped:
                _log.warning("replication waits for space on the disk: %s", replica.failure)
        replica.progress.disk_alarm = self.alarm
        replica.proposer.reserve = str(self.alarm)
        if self.alarm and replica.status().role == "leader":
            successors = replica.progress.find_successors()
            if successors and replica.transfer_leadership(successors[0]):
                _log.warning("node %s was asked to lead: this disk is nearly full", successors[0])
