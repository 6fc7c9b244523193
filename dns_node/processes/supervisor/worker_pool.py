"""Tracks which worker processes should run, and which of them receive queries."""

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from dns_node.config.budget import can_steer
from dns_node.processes.supervisor import steering
from dns_node.processes.supervisor.log import SupervisorLog
from dns_node.processes.supervisor.slots import WorkerSlot
from dns_node.system import pipe
from dns_node.system.restart_backoff import RestartBackoff
from dns_node.system.sockets import WorkerSockets

LATE_DELAY_S_MAX: Final = 4.0
"""Longest restart delay for a worker that answers for a while between its deaths. It may be the
only worker, so a longer delay would cost more answers than the deaths do."""


class WorkerPool:
    """Holds one worker slot for each item of *sockets*. Initially only the first *running* slots
    have a worker.

    The sockets of all slots are created at startup, because the supervisor later loses the right to
    bind ports below 1024. Unless the kernel *can_steer*, every open socket gets queries. The
    sockets of spare slots are then closed, and the number of workers can only fall.
    """

    def __init__(
        self,
        sockets: Iterable[WorkerSockets],
        running: int,
        notes: SupervisorLog,
        can_steer: Callable[[], bool] = can_steer,
    ):
        self._slots = [WorkerSlot.make(number, each) for number, each in enumerate(sockets)]
        self._notes = notes
        self._can_steer = can_steer()
        for slot in self._slots:
            slot.plan = RestartBackoff(LATE_DELAY_S_MAX)
            slot.is_spare = slot.is_resting = slot.number >= running
        self._steer()

    def __iter__(self) -> Iterator[WorkerSlot]:
        return iter(self._slots)

    @property
    def running(self) -> int:
        """Number of workers that should be running."""
        return sum(not slot.is_spare for slot in self._slots)

    def use(self, number: int) -> None:
        """Scale to *number* workers, at most one per slot.

        New workers get queries once they are ready (`admit`). Surplus workers finish their pending
        queries and exit.
        """
        if not self._can_steer:
            number = min(number, self.running)
        ending = []
        for slot in self._slots:
            is_spare = slot.number >= number
            if is_spare != slot.is_spare:
                slot.is_spare, slot.is_new, slot.is_resting = is_spare, not is_spare, True
                slot.plan, slot.due_s = RestartBackoff(LATE_DELAY_S_MAX), 0.0
                ending += [slot] if is_spare and slot.child is not None else []
        # Steer first, so that no new queries reach the workers that are stopping.
        self._steer()
        for slot in ending:
            self._notes.say("info", f"{slot.name} stops, because fewer workers are configured")
            pipe.send(slot.pair.far, {"do": "stop"})

    def save_cache(self) -> None:
        """Have the running workers save the resolver's cache."""
        for slot in self._slots:
            if slot.child is not None:
                pipe.send(slot.pair.far, {"do": "save"})

    def admit(self, number: int) -> None:
        """Start sending queries to the new worker *number*, which has reported that it is ready."""
        for slot in self._slots:
            if slot.number == number and slot.is_new:
                slot.is_new = slot.is_resting = False
                self._steer()

    def wake(self, slot: WorkerSlot) -> None:
        """Resume sending queries to *slot*, whose worker is about to restart. A newly added worker
        gets queries only after `admit`."""
        if slot.is_resting and not slot.is_new:
            slot.is_resting = False
            self._steer()

    def rest(self, slot: WorkerSlot) -> None:
        """Send no queries to a worker that has ended, until it starts again."""
        slot.is_resting = True
        self._steer()
        steering.rest(slot.sockets)

    def _steer(self) -> None:
        if not self._can_steer:
            for slot in self._slots[self.running :]:
                slot.sockets.close()  # A stopping worker has its own descriptors.
                slot.sockets = WorkerSockets()
            return
        living = [slot.number for slot in self._slots if not slot.is_resting]
        leaving = [slot.number for slot in self._slots if slot.is_spare and slot.child is not None]
        try:
            steering.steer([slot.sockets for slot in self._slots], living, leaving)
        except OSError as error:
            self._notes.say("error", f"queries still go to a worker that ended: {error}")
