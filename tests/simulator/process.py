"""What runs in a simulated process, around the production code."""

import errno
import gc
import io
import json
import os
import random
import select
import signal
import socket
import sys
import traceback
from importlib import import_module

import msgspec

from dns_node.system.launch import START_VARIABLE, read_start
from tests.simulator import namespace
from tests.simulator.child import Program
from tests.simulator.link import ChangeFile, Kill, Link, Pause, Start, Turn
from tests.simulator.scheduler import Scheduler
from tests.simulator.streams import Pipe
from tests.simulator.world import SimulatedWorld

START_S = 0.02, 0.5
"""The range of the time that a process needs to start."""
FILE_EVENTS = "os.link", "os.mkdir", "os.remove", "os.rename", "os.rmdir", "os.truncate"


class _Process:
    """The calls of this process to the simulation."""

    def __init__(self, link: int, epoll: int, seed: int):
        self._link = Link(socket.socket(fileno=link), Turn | int)
        rng = random.Random(seed)
        self.scheduler = Scheduler(rng, select.epoll.fromfd(epoll), self._pause)
        self.world = SimulatedWorld(self, self.scheduler, rng)
        self._reports_files = False

    def _call(self, request, descriptors=()):
        self._link.send(request, descriptors)
        try:
            return self._link.receive()[0]
        except EOFError:
            os._exit(1)

    def _pause(self, due_s: float) -> float:
        turn = self._call(Pause(due_s))
        self.scheduler.now_s, self.world.clock.ahead_s = turn.now_s, turn.ahead_s
        self.world.cut_off(turn.cut_ports)
        self._reports_files = turn.reports_files
        for number in turn.signals:
            signal.raise_signal(number)
        return turn.now_s

    def start(self, program, descriptors, status):
        return self._call(Start(program, list(descriptors)), [*descriptors.values(), status])

    def kill(self, pid, number):
        self._call(Kill(pid, number))

    def report_file(self, event: str, arguments: tuple) -> None:
        """An audit hook, which lets the machine crash before any change of a directory."""
        if self._reports_files and (
            event in FILE_EVENTS or (event == "open" and arguments[2] & os.O_CREAT)
        ):
            self._call(ChangeFile(f"{event} {arguments[0]}"))


def _is_local(host: str | bytes | None) -> bool:
    host = os.fsdecode(host or "").removeprefix("::ffff:")
    return host in ("", "localhost", "::1", "::", "0.0.0.0") or host.startswith("127.")


def _confine_network(event: str, arguments: tuple) -> None:
    """Refuse to reach other machines. Turn off Nagle's algorithm, which waits for real timers."""
    if not event.startswith("socket."):
        return
    if event == "socket.getaddrinfo":
        host = os.fsdecode(arguments[0] or "")
        if not (_is_local(host) or ":" in host or host.replace(".", "").isdigit()):
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
    elif event in ("socket.bind", "socket.connect", "socket.sendto", "socket.sendmsg"):
        end, address = arguments
        if address and end.family in (socket.AF_INET, socket.AF_INET6):
            if not (event == "socket.bind" or namespace.is_inside or _is_local(address[0])):
                raise OSError(errno.ENETUNREACH, os.strerror(errno.ENETUNREACH))
            if end.type == socket.SOCK_STREAM:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def _run(world: SimulatedWorld, program: Program) -> int:
    if program.start is None:
        return import_module(program.module).run(world, program.words)
    os.environ[START_VARIABLE] = json.dumps({**program.start, "parent": os.getppid()})
    module = import_module(program.module)
    if hasattr(module, "__path__"):
        module = import_module(f"{program.module}.__main__")
    return module.main(world)


def main(_real_world) -> int:
    """Run the program that the simulation has asked the fork server for."""
    start = read_start(os.environ)
    program = msgspec.convert(start["program"], Program)
    process = _Process(start["link"], start["epoll"], start["seed"])
    world, scheduler = process.world, process.scheduler
    scheduler.now_s = start["now_s"]
    random.seed(start["seed"])
    gc.collect()
    sys.addaudithook(_confine_network)
    sys.addaudithook(process.report_file)
    for number in program.ignored_signals:
        signal.signal(number, signal.SIG_IGN)
    sys.stdin = io.TextIOWrapper(io.BufferedReader(Pipe(scheduler, 0)))
    sys.stdout = io.TextIOWrapper(io.BufferedWriter(Pipe(scheduler, 1)), line_buffering=True)
    status = 1
    try:
        world.clock.sleep(world.rng.uniform(*START_S))
        status = _run(world, program)
    except SystemExit as end:
        status = end.code
    except BaseException:
        traceback.print_exc()
    try:
        sys.stdout.flush()
    finally:
        os._exit(status or 0)
