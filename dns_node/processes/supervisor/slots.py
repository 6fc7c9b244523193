"""Slots: the resources of each child process that survive its restarts."""

import os
import signal
from dataclasses import dataclass, field
from random import Random

from dns_node.diagnostics.metrics import BLOCK_SIZE_OCTETS
from dns_node.dns.answer.block_layout import (
    HASH_KEY_SIZE_OCTETS,
    RUNNING_AT,
    block_size_octets,
    compose_head,
)
from dns_node.processes.supervisor.listener_sockets import ListenerSockets
from dns_node.system.forking import Child
from dns_node.system.memory_file import create_memory_file
from dns_node.system.pipe import Pair, make_pair
from dns_node.system.restart_backoff import RestartBackoff
from dns_node.system.sockets import WorkerSockets


@dataclass(slots=True)
class NodeSlot:
    """The supervisor's state for the node process, kept across restarts of that process.
    `pair.near` is the supervisor's end of the control channel."""

    pair: Pair
    listeners: ListenerSockets
    child: Child | None = None
    plan: RestartBackoff = field(default_factory=RestartBackoff)
    due_s: float = 0.0
    starts: int = 0
    last_returncode: int = 0
    has_reported: bool = False
    """Whether the current process has sent a message. Until then, it may still ignore SIGHUP."""
    is_reload_pending: bool = False

    def reload(self) -> None:
        """Have the node process read its files again, now or as soon as it has started."""
        self.is_reload_pending = not self.has_reported
        if self.child is not None:
            self.child.send_signal(signal.SIGHUP)

    def note_report(self) -> None:
        """Note a message from the node process, and repeat a reload that it may have missed."""
        self.has_reported = True
        if self.is_reload_pending:
            self.reload()

    @property
    def name(self) -> str:
        """The name shown to users."""
        return "the node process"

    def close(self) -> None:
        """Close the control channel and the listening sockets."""
        self.listeners.close()
        self.pair.near.close()
        self.pair.far.close()


@dataclass(slots=True)
class WorkerSlot:
    """The supervisor's state for one worker, kept across restarts: sockets, shared counters, and
    the control channel to the node process (`pair.near` is the worker's end).

    A slot with *is_resting* set gets no queries. That is the case while its worker is in a crash
    loop, is new and not ready yet (*is_new*), or is not supposed to run (*is_spare*).
    """

    number: int
    sockets: WorkerSockets
    pair: Pair
    counters: int
    child: Child | None = None
    plan: RestartBackoff = field(default_factory=RestartBackoff)
    due_s: float = 0.0
    is_resting: bool = False
    is_new: bool = False
    is_spare: bool = False

    @classmethod
    def make(cls, number: int, sockets: WorkerSockets) -> WorkerSlot:
        """Allocate the counters and the control channel for worker *number*."""
        counters = create_memory_file(f"dns-node-counters-{number}")
        os.ftruncate(counters, BLOCK_SIZE_OCTETS)
        return cls(number, sockets, make_pair(), counters)

    @property
    def name(self) -> str:
        """The name shown to users."""
        return f"worker {self.number}"

    def description(self) -> dict[str, object]:
        """Return this slot's part of the worker's start description."""
        return {
            "worker": self.number,
            **self.sockets.descriptions(),
            "control": self.pair.near.fileno(),
            "counters": self.counters,
        }

    def descriptors(self) -> list[int]:
        """Return the descriptors that the worker inherits from this slot."""
        return [*self.sockets.descriptors(), self.pair.near.fileno(), self.counters]

    def close(self) -> None:
        """Close the worker's sockets, control channel and counters."""
        self.sockets.close()
        self.pair.near.close()
        self.pair.far.close()
        os.close(self.counters)


def make_block(workers: int, *, rng: Random) -> int:
    """Create the shared memory in which a node's processes keep limits and cookie secrets, sized
    for *workers* workers (see `block_layout`). Return its file descriptor."""
    descriptor = create_memory_file("dns-node-limits")
    os.ftruncate(descriptor, block_size_octets(workers))
    os.pwrite(descriptor, compose_head(rng.randbytes(HASH_KEY_SIZE_OCTETS)), 0)
    return descriptor


def note_running(block: int, workers: int) -> None:
    """Write the number of *workers* that should be running into the shared memory *block*."""
    os.pwrite(block, workers.to_bytes(8, "little"), RUNNING_AT)
