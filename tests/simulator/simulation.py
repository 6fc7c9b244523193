"""Owns the time and all processes, and decides which of them runs next."""

import os
import select
import signal
import socket
import subprocess
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf
from random import Random

import msgspec

from tests.fork_server import SIMULATED, ForkedProcess
from tests.simulator.child import Child, Program
from tests.simulator.link import ChangeFile, Kill, Link, Pause, Start, Turn
from tests.simulator.scheduler import Scheduler
from tests.simulator.world import SimulatedWorld

TURN_S = 0.00002, 0.0003
"""The range of the time that one turn takes."""
UPTIME_S = 100_000.0
"""What the monotonic clock shows at the start."""


@dataclass(slots=True, eq=False)
class Machine:
    """What the processes of a node have in common, and what lasts through its restarts."""

    ahead_s: float = 0.0
    """How wrong its Unix time is."""
    cut_ports: tuple[int, ...] = ()
    """The TCP ports that it can't reach."""
    crashes_before: Callable[[str], bool] | None = None
    """Gets each `ChangeFile.call`. If it returns true, all processes are killed at that point."""


@dataclass(slots=True, eq=False)
class Process:
    """A simulated process, or the test itself. It gets no turn before *stalled_until_s*."""

    module: str
    machine: Machine
    parent: Process | None = None
    epoll: select.epoll = field(default_factory=select.epoll)
    due_s: float = inf
    stalled_until_s: float = 0.0
    signals: list[int] = field(default_factory=list)
    pid: int = 0
    fork: ForkedProcess | None = None
    link: Link | None = None
    status: int = -1


class Simulation:
    """The test takes part through `world`: the other processes run whenever the test waits.

    `fingerprint` depends on the order and the times of all turns so far.
    """

    def __init__(self, seed: int):
        self._rng, self.now_s, self.fingerprint = Random(seed), UPTIME_S, 0
        self._turns, self._events = 0, {}
        self._test = self._running = Process("test", Machine())
        self._processes, self._poll = [self._test], select.poll()
        self._poll.register(self._test.epoll, select.POLLIN)
        rng = Random(self._rng.random())
        self._scheduler = Scheduler(rng, self._test.epoll, self._run_others)
        self._scheduler.now_s = self.now_s
        self.world = SimulatedWorld(self, self._scheduler, rng)

    def run_program(self, machine: Machine, words, cwd, environment) -> Child:
        """Start ``dns-node`` with *words* on *machine*, with pipes as its streams."""
        self._test.machine = machine
        program = Program(str(cwd), dict(environment), words=list(map(str, words)))
        return Child(self, self._scheduler, program, [subprocess.PIPE] * 3)

    def processes(self, machine: Machine | None = None) -> list[Process]:
        """Return the processes of *machine*, or all, oldest first."""
        return [each for each in self._processes[1:] if machine in (None, each.machine)]

    def skip(self, seconds: float) -> None:
        """Let time pass in which nothing runs, as if all machines were suspended."""
        self._scheduler.now_s = self.now_s = self.now_s + seconds

    def after_turns(self, count: int, event: Callable[[], object]) -> None:
        """Call *event*, which must not wait, after *count* more turns of any processes."""
        self._events.setdefault(self._turns + count, []).append(event)

    def cancel_after_turns(self) -> None:
        """Drop the events that have not happened yet."""
        self._events.clear()

    def close(self) -> None:
        """Kill all processes, and end the test's threads."""
        while len(self._processes) > 1:
            self._end(self._processes[1])
        self._scheduler.close()
        self._test.epoll.close()

    # The `Kernel` of the process that is running

    def start(self, program: Program, descriptors, status: int) -> int:
        parent = self._running
        process = Process(program.module, parent.machine, parent, status=os.dup(status))
        near, far = socket.socketpair(type=socket.SOCK_SEQPACKET)
        link, epoll = max(descriptors) + 1, max(descriptors) + 2
        start = {
            "program": msgspec.to_builtins(program),
            "link": link,
            "epoll": epoll,
            "seed": self._rng.getrandbits(64),
            "now_s": self.now_s,
        }
        with far:
            passed = {**descriptors, link: far.fileno(), epoll: process.epoll.fileno()}
            process.fork = ForkedProcess(
                SIMULATED, passed, start=start, cwd=program.cwd, environment=program.environment
            )
        process.pid, process.link = process.fork.pid, Link(near, Pause | Start | Kill | ChangeFile)
        process.due_s = process.link.receive()[0].due_s
        self._processes.append(process)
        self._poll.register(process.epoll, select.POLLIN)
        return process.pid

    def kill(self, pid: int, number: int = signal.SIGKILL) -> None:
        for process in [each for each in self._processes if each.pid == pid]:
            if number == signal.SIGKILL:
                self._end(process)
            elif number in (signal.SIGSTOP, signal.SIGCONT):
                process.stalled_until_s = inf if number == signal.SIGSTOP else 0.0
            else:
                process.signals.append(number)
                process.due_s = 0.0

    # Turns

    def _run_others(self, due_s: float) -> float:
        self._test.due_s = due_s
        while (process := self._choose()) is not self._test:
            self._running = process
            try:
                self._give_turn(process)
            except EOFError, ConnectionError:
                self._end(process, has_exited=True)
            finally:
                self._running = self._test
        return self.now_s

    def _choose(self) -> Process:
        for event in self._events.pop(self._turns, ()):
            event()
        self._turns += 1
        active = dict(self._poll.poll(0))
        times_s = [
            max(0.0 if each.epoll.fileno() in active else each.due_s, each.stalled_until_s)
            for each in self._processes
        ]
        now_s = max(self.now_s, min(times_s))
        assert now_s < inf, "All threads wait for ever."
        number = self._rng.choice([n for n, time_s in enumerate(times_s) if time_s <= now_s])
        self.now_s = now_s + self._rng.uniform(*TURN_S)
        self.fingerprint = hash((self.fingerprint, self.now_s, number))
        return self._processes[number]

    def _give_turn(self, process: Process) -> None:
        machine, signals, process.signals = process.machine, process.signals, []
        crashes = machine.crashes_before
        turn = Turn(self.now_s, machine.ahead_s, machine.cut_ports, signals, bool(crashes))
        process.link.send(turn)
        while True:
            match process.link.receive():
                case Pause(due_s), _:
                    process.due_s = 0.0 if process.signals else due_s
                    return
                case ChangeFile(call), _:
                    if crashes(call):
                        for each in self.processes(machine):
                            self.kill(each.pid)
                        return
                    process.link.send(0)
                case Kill(pid, number), _:
                    self.kill(pid, number)
                    process.link.send(0)
                case Start(program, numbers), [*descriptors, status]:
                    pid = self.start(program, dict(zip(numbers, descriptors, strict=True)), status)
                    for each in (*descriptors, status):
                        os.close(each)
                    process.link.send(pid)

    def _end(self, process: Process, *, has_exited: bool = False) -> None:
        """Kill *process* and its descendants, which the real kernel does too."""
        if not has_exited:
            process.fork.kill()
        with suppress(BrokenPipeError):
            os.write(process.status, b"%d" % process.fork.wait())
        os.close(process.status)
        self._processes.remove(process)
        self._poll.unregister(process.epoll)
        process.epoll.close()
        process.link.close()
        for child in [each for each in self._processes if each.parent is process]:
            self._end(child)
        if process.parent is not self._test:
            self.kill(process.parent.pid, signal.SIGCHLD)
