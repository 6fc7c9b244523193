"""Upgrades a running node to a new release without losing a query.

The supervisor replaces itself with the installed program (exec). The process keeps its id, its
sockets, its lock and its workers, which keep answering until the new release's workers are ready.
"""

import os
import signal
import socket
import sys
from collections.abc import Iterable, Mapping, MutableMapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from typing import Any, Final, NoReturn

from dns_node.diagnostics.errors import InputError
from dns_node.processes.supervisor.listener_sockets import ListenerSockets
from dns_node.processes.supervisor.log import SupervisorLog
from dns_node.processes.supervisor.slots import WorkerSlot
from dns_node.processes.supervisor.steering import listening_sockets, stop_listening
from dns_node.system import data_directory, pipe
from dns_node.system.launch import START_VARIABLE, SupervisedNode, passed_start, read_start
from dns_node.system.sockets import (
    WILDCARDS,
    BoundSocket,
    Places,
    WorkerSockets,
    bind_worker,
    resolve_ports,
    without_unavailable_ipv6,
)
from dns_node.system.world import Clock, World
from dns_node.wire.transport import TRANSPORTS

VARIABLE: Final = "DNS_NODE_INHERITED"
"""The environment variable that tells the new release what it inherits (see `passed_start`)."""

LOAD_S_MAX: Final = 30.0
"""Timeout for the new workers to load. A worker normally needs less than a second, but much longer
on an overloaded machine."""

ACCEPT_S: Final = 0.5
"""How long an old worker without a successor may take to accept its waiting connections."""


def readdress(
    held: Sequence[WorkerSockets], addresses: Places, encrypted: Mapping[str, Places]
) -> tuple[WorkerSockets, ...]:
    """Return the sockets of each worker for *addresses* and the *encrypted* transports. Sockets in
    *held* are reused if their address is still configured, and closed otherwise.

    Raises InputError if a new address can't be used; nothing is closed then.
    """
    first = held[0]
    addresses, new = _plan(first.tcp, addresses, "query_loc")
    plans = {
        name: _plan(first.encrypted.get(name, []), places, TRANSPORTS[name].port_key)
        for name, places in encrypted.items()
    }
    new_encrypted = {name: places for name, (_, places) in plans.items()}
    with ExitStack() as on_failure:
        made = [on_failure.enter_context(closing(bind_worker(new, new_encrypted))) for _ in held]
        on_failure.pop_all()
    for old, fresh in zip(held, made, strict=True):
        fresh.udp = _pick([*old.udp, *fresh.udp], addresses)
        fresh.tcp = _pick([*old.tcp, *fresh.tcp], addresses)
        for name, (places, _) in plans.items():
            both = [*old.encrypted.get(name, []), *fresh.encrypted[name]]
            fresh.encrypted[name] = _pick(both, places)
        _release_unused(old, fresh)
    return tuple(made)


def _plan(held: Sequence[BoundSocket], wanted: Places, key: str) -> tuple[Places, Places]:
    """Return the *wanted* addresses of the setting *key* with real ports in place of port 0, and
    the subset that is not in *held*. Raises InputError if another program uses one of the new
    addresses."""
    places, new, left = [], [], [(bound.host, bound.port) for bound in held]
    for host, port in wanted:
        place = next((each for each in left if each[0] == host and port in (0, each[1])), None)
        if place is not None:
            left.remove(place)
        else:
            # Skip the probe if it would conflict with one of our own sockets.
            is_own = any(b.port == port and _overlap(b.host, host) for b in held)
            place = (host, port) if is_own else resolve_ports(((host, port),), key)[0]
            new.append(place)
        places.append(place)
    return tuple(places), tuple(new)


def _overlap(host: str, other: str) -> bool:
    return (":" in host) == (":" in other) and (host in WILDCARDS or other in WILDCARDS)


def _pick(sockets: Sequence[BoundSocket], places: Places) -> list[BoundSocket]:
    by_place = {(bound.host, bound.port): bound for bound in sockets}
    return [by_place[place] for place in places]


def _release_unused(old: WorkerSockets, new: WorkerSockets) -> None:
    """Close the sockets of *old* that *new* does not reuse. Sockets that reserve a port still in
    use are moved to *new*."""
    kept: set[socket.socket] = {bound.socket for bound in new.all}
    guarded = {bound.socket.getsockname() for bound in new.streams}
    for guard in old.guards:
        if guard.getsockname() in guarded:
            new.guards.append(guard)
        else:
            guard.close()
    for bound in old.all:
        if bound.socket not in kept:
            bound.socket.close()


class Predecessors:
    """Retires the previous release's workers after an in-place upgrade. *channels* maps their
    process ids to their control sockets, which must stay open until they exit."""

    def __init__(self, channels: dict[int, socket.socket] | None = None):
        self._channels = channels or {}
        self._deadline_s = float("inf")

    @property
    def is_any_running(self) -> bool:
        """Whether an old worker has yet to be reaped."""
        return bool(self._channels)

    @property
    def due_s(self) -> float:
        """The time at which `reap` has to kill the remaining workers."""
        return self._deadline_s if self._channels else float("inf")

    def retire(self, world: World, successors: Iterable[WorkerSlot], stop_s: float) -> None:
        """Wait until all *successors* have finished loading, then signal the old workers to finish
        their pending queries and exit. `reap` kills any that still run after *stop_s*."""
        if not self._channels:
            return
        end_s = world.clock.monotonic() + LOAD_S_MAX
        for slot in successors:
            while slot.child is not None and (left_s := end_s - world.clock.monotonic()) > 0:
                world.await_input([slot.pair.far.fileno()], left_s)
                if (pipe.receive(slot.pair.far) or {}).get("loaded"):
                    break
        for slot in successors:
            if slot.is_spare:  # The previous release may have run more workers.
                _await_accepted(world, slot.sockets)
                stop_listening(slot.sockets)
        self._deadline_s = world.clock.monotonic() + stop_s
        for pid in self._channels:
            os.kill(pid, signal.SIGTERM)

    def reap(self, now_s: float) -> None:
        """Reap the old workers that have exited, and kill those that have missed the deadline."""
        for pid in list(self._channels):
            if os.waitpid(pid, os.WNOHANG)[0] == pid:
                self._channels.pop(pid).close()
            elif now_s >= self._deadline_s:
                os.kill(pid, signal.SIGKILL)
        if now_s >= self._deadline_s:
            self._deadline_s = float("inf")


def _await_accepted(world: World, sockets: WorkerSockets) -> None:
    """Wait up to `ACCEPT_S` until no connection waits at *sockets*."""
    descriptors = [each.fileno() for each in listening_sockets(sockets)]
    end_s = world.clock.monotonic() + ACCEPT_S
    while world.clock.monotonic() < end_s and world.await_input(descriptors, 0):
        world.clock.sleep(0.001)


@dataclass(frozen=True, slots=True)
class Holdings:
    """The resources with which a supervisor starts, either newly acquired or inherited from the
    previous release: the lock's descriptor, the DNS addresses, each worker's sockets, the node's
    listening sockets (as `ListenerSockets.hand_over` returns them), and the old workers that are
    still running."""

    lock: int
    addresses: tuple[tuple[str, int], ...]
    sockets: tuple[WorkerSockets, ...]
    listeners: Sequence[dict[str, Any]] = ()
    workers: Predecessors = field(default_factory=Predecessors)
    is_inherited: bool = False


def begin(clock: Clock, launch: SupervisedNode, notes: SupervisorLog) -> Holdings:
    """Lock the data directory and bind the sockets for a fresh start. Raises InputError if another
    node uses the data directory, or if an address can't be used."""
    lock = data_directory.lock(launch.data_dir, clock=clock)
    addresses = without_unavailable_ipv6(launch.addresses)
    if any(host == "::1" for host, _ in set(launch.addresses).difference(addresses)):
        notes.say("warning", "this machine has no IPv6 loopback address, so nothing listens on ::1")
    free = resolve_ports(addresses)
    encrypted = {
        name: resolve_ports(without_unavailable_ipv6(places), TRANSPORTS[name].port_key)
        for name, places in launch.encrypted.items()
    }
    # Bind sockets for the maximum number of workers: ports below 1024 can't be bound later.
    slots = max(launch.workers, launch.workers_max)
    return Holdings(lock, free, tuple(bind_worker(free, encrypted) for _ in range(slots)))


def take_over(
    environment: MutableMapping[str, str], launch: SupervisedNode, notes: SupervisorLog
) -> Holdings | None:
    """Return the resources inherited from the previous release, and remove their description from
    *environment*; None on a fresh start. If the configured addresses have changed, switch to them,
    provided that all of them can be bound."""
    if (text := environment.pop(VARIABLE, None)) is None:
        return None
    left = read_start({START_VARIABLE: text})
    sockets = tuple(_sockets(**each) for each in left["sockets"])
    channels = {pid: socket.socket(fileno=channel) for pid, channel in left["workers"]}
    addresses = tuple((host, port) for host, port in left["addresses"])
    if sockets:
        encrypted = {
            name: without_unavailable_ipv6(places) for name, places in launch.encrypted.items()
        }
        try:
            sockets = readdress(sockets, without_unavailable_ipv6(launch.addresses), encrypted)
        except InputError as error:
            for problem in error.problems:
                notes.say("warning", f"{problem.where}: {problem.what}")
            notes.say("warning", "keeping the previous DNS addresses until a restart")
        addresses = tuple((bound.host, bound.port) for bound in sockets[0].udp)
    return Holdings(
        left["lock"], addresses, sockets, left["doors"], Predecessors(channels), is_inherited=True
    )


def hand_over(
    lock: int,
    addresses: tuple[tuple[str, int], ...],
    slots: Iterable[WorkerSlot],
    listeners: ListenerSockets,
    environment: Mapping[str, str],
) -> NoReturn:
    """Execute the installed release with *environment* in place of this process; raises OSError if
    that fails."""
    slots, left_listeners = tuple(slots), listeners.hand_over()
    workers = [(slot.child.pid, slot.pair.far.fileno()) for slot in slots if slot.child is not None]
    descriptors = {lock, *listeners.descriptors(), *(channel for _, channel in workers)}
    for slot in slots:
        descriptors |= {*slot.sockets.descriptors()}
        descriptors |= {guard.fileno() for guard in slot.sockets.guards}
    left, more = passed_start({
        "lock": lock,
        "addresses": addresses,
        "sockets": [
            {
                **slot.sockets.descriptions(),
                "guards": [guard.fileno() for guard in slot.sockets.guards],
            }
            for slot in slots
            if slot.sockets.all
        ],
        "doors": left_listeners,
        "workers": workers,
    })  # fmt: skip
    for descriptor in (*descriptors, *more):
        os.set_inheritable(descriptor, True)
    words = [sys.executable, *sys.orig_argv[1:]]
    os.execve(sys.executable, words, {**environment, VARIABLE: left})


def _sockets(guards: list[int], **described: list[dict[str, Any]]) -> WorkerSockets:
    """Rebuild a `WorkerSockets` from the output of `WorkerSockets.descriptions`."""
    found = {kind: [_bound(each) for each in sockets] for kind, sockets in described.items()}
    udp, tcp = found.pop("udp"), found.pop("tcp")
    return WorkerSockets(udp, tcp, found, [socket.socket(fileno=guard) for guard in guards])


def _bound(described: dict[str, Any]) -> BoundSocket:
    made = socket.socket(fileno=described["fd"])
    return BoundSocket(made, described["address"], described["port"])
