"""The low-disk watermark. Below it, a node rejects changes and transfers leadership. If the disk is
completely full, replication waits for free space."""

import logging
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from dns_node.cluster.replication.replica import Replica
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.space import Space, space_at
from dns_node.store.write_buffer import FULL_OCTETS

CLEARED_AT: Final = 1.125
"""The alarm clears when free space reaches this multiple of the reserve, which prevents
flapping."""


_log = logging.getLogger("dns_node.disk")


def find_alarm(space: Space, path: str, reserve_mib: int, is_alarmed: bool) -> str:
    """Return the alarm text if *space* is below the reserve, otherwise ''. A reserve of 0 disables
    the alarm."""
    reserve = space.reserve_octets(reserve_mib)
    if space.free >= space.free_octets_min(int(reserve * CLEARED_AT) if is_alarmed else reserve):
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
