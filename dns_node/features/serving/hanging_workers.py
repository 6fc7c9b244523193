"""Finds workers that hang, raises an alarm about them, and has them replaced."""

from collections.abc import Callable
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.features.members.health_rules import describe_hanging
from dns_node.features.serving.worker_keeper import ABSENT, WorkerManager
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.workers import Workers

HANGING: Final = AlarmKind(
    "hanging workers", place=Place("cluster"), urgency=Urgency.NO_ANSWERS
).about()

PINGS_MISSED_MAX: Final = 4
PINNED_S_MAX: Final = 10.0
"""A worker that holds an outdated snapshot for longer is replaced: it blocks LMDB page reuse."""


class HangingWorkers:
    """Pings the workers, and watches their read transactions.  *seconds* is a monotonic clock."""

    def __init__(
        self,
        seconds: Callable[[], float],
        api: NodeApi,
        member: LocalMember,
        workers: Workers,
        keeper: WorkerManager,
    ):
        self._seconds, self._api, self._member = seconds, api, member
        self._workers, self._replace = workers, keeper.replace
        self._pinned: dict[tuple[int, int], float] = {}
        """The time since which each reader, keyed by (pid, revision), has held an outdated
        snapshot."""

    @on(NodeEvent.WORKER_ENDED)
    @task(
        "looking after the workers",
        interval_s=2.0,
        has_work=lambda self: self._pinned,
        follows_log=True,
    )
    def check_readers(self) -> None:
        """Free the slots of dead readers; replace a worker that has pinned a revision too long."""
        machine = self._member.machine
        if machine is None:
            return
        machine.writer.free_dead_readers()
        now_s = self._seconds()
        newest, pinned = machine.writer.readers()
        pinned = {reader for reader in pinned if reader[1] < newest}
        self._pinned = {reader: self._pinned.get(reader, now_s) for reader in pinned}
        for (pid, _), since_s in self._pinned.items():
            worker = self._workers.by_pid(pid)
            if worker is not None and now_s - since_s > PINNED_S_MAX:
                self._replace(worker, f"it has pinned a revision for {now_s - since_s:.0f} s")

    def _needs_silence_check(self) -> bool:
        is_mute = self._member.is_mute(self._api.node_id)
        return self._workers.has_open_pings() or self._has_worker_alarm() or is_mute

    def _has_worker_alarm(self) -> bool:
        return self._api.alarms.is_on(HANGING) or self._api.alarms.is_on(ABSENT)

    # Declared before the ping task, so that it stays idle if the workers answer promptly.
    @task("listening to the workers", interval_s=1.0, has_work=_needs_silence_check)
    def check_silence(self) -> None:
        """Raise an alarm if workers have not answered a ping for several seconds, and notify the
        other members if no worker responds."""
        workers = self._workers
        workers.count_silence()
        text = describe_hanging(workers.hanging(), is_any_answering=workers.is_any_answering())
        self._api.alarms.note(HANGING, text, "no worker hangs any more")
        self._member.announce_mute(
            is_mute=self._has_worker_alarm() and not workers.is_any_answering()
        )

    @task("pinging the workers", interval_s=5.0)
    def ping_workers(self) -> None:
        """Ping the workers, and replace any that has missed too many pings in a row."""
        for worker in self._workers.ping(PINGS_MISSED_MAX):
            self._replace(worker, f"it has not answered {PINGS_MISSED_MAX} pings in a row")
