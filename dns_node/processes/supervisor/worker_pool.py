"""Tracks which worker processes should run, and which of them receive queries."""

from collections.abc import Iterable, Iterator

from dns_node.processes.supervisor import steering
from dns_node.processes.supervisor.log import SupervisorLog
from dns_node.processes.supervisor.slots import WorkerSlot
from dns_node.system import pipe
from dns_node.system.restart_backoff import RestartBackoff
from dns_node.system.sockets import WorkerSockets


class WorkerPool:
    """Holds one worker slot for each item of *sockets*. Initially only the first *running* slots
    have a worker.

    The sockets of all slots are created at startup, because the supervisor later loses the right to
    bind ports below 1024.
    """

    def __init__(self, sockets: Iterable[WorkerSockets], running: int, notes: SupervisorLog):
        self._slots = [WorkerSlot.make(number, each) for number, each in enumerate(sockets)]
        self._notes = notes
        for slot in self._slots[running:]:
            slot.is_spare = slot.is_resting = True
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
        ending = []
        for slot in self._slots:
            is_spare = slot.number >= number
            if is_spare != slot.is_spare:
                slot.is_spare, slot.is_new, slot.is_resting = is_spare, not is_spare, True
                slot.plan, slot.due_s = RestartBackoff(), 0.0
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
        living = [slot.number for slot in self._slots if not slot.is_resting]
        leaving = [slot.number for slot in self._slots if slot.is_spare and slot.child is not None]
        try:
            steering.steer([slot.sockets for slot in self._slots], living, leaving)
        except OSError as error:
            self._notes.say("error", f"queries still go to a worker that ended: {error}")
