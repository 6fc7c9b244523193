"""The world of a simulated process."""

import asyncio
import os
import signal
import socket
import subprocess
from functools import partial
from random import Random
from select import POLLIN

from twisted.internet.main import installReactor

from dns_node.native_module import find_module
from dns_node.system.world import World
from tests.simulator import threads
from tests.simulator.child import Child, Kernel, Program
from tests.simulator.event_loops import EventLoop, Reactor
from tests.simulator.scheduler import Scheduler
from tests.simulator.streams import Socket

EPOCH_S = 2_082_758_400
"""The Unix time at which a simulation begins: 1 January 2036."""


class Clock:
    """Simulated time. Work takes no processor time, and the Unix time is *ahead_s* wrong."""

    def __init__(self, scheduler: Scheduler):
        self._scheduler, self.ahead_s = scheduler, 0.0

    def monotonic(self):
        return self._scheduler.now_s

    def monotonic_ns(self):
        return int(self._scheduler.now_s * 1e9)

    def time(self):
        return EPOCH_S + self._scheduler.now_s + self.ahead_s

    def time_ns(self):
        return int(self.time() * 1e9)

    def clock_gettime(self, clock_id=0):
        return 0.0

    thread_time = process_time = clock_gettime

    def sleep(self, seconds):
        self._scheduler.give_way({}, seconds)


class SimulatedWorld(World):
    """A world in which every wait gives way to the other threads and processes."""

    def __init__(self, kernel: Kernel, scheduler: Scheduler, rng: Random):
        self._kernel, self._scheduler = kernel, scheduler
        self.clock, self.rng = Clock(scheduler), rng
        self.start_thread = partial(threads.Thread, scheduler)
        self.new_pool = partial(threads.Pool, scheduler)
        self.new_future = partial(threads.Future, scheduler)
        self.new_event = partial(threads.Event, scheduler)
        self.new_queue = partial(threads.Queue, scheduler)
        self.new_lock = partial(threads.Lock, scheduler)
        self.new_condition = partial(threads.Condition, scheduler)
        self.new_socket = partial(Socket, scheduler)
        self._reactor, self._cut_ports = None, ()

    def cut_off(self, ports):
        """Hold the reactor's traffic to exactly these *ports*."""
        if ports != self._cut_ports and self._reactor:
            self._reactor.cut_off(ports)
        self._cut_ports = ports

    def install_reactor(self):
        self._reactor = Reactor(self._scheduler)
        self._reactor.cut_off(self._cut_ports)
        installReactor(self._reactor)
        if native := find_module():
            native.replace_clock(self.clock.monotonic, self._tick_after)
        return self._reactor

    def _tick_after(self, delay_s, descriptor):
        def tick(copy):
            os.eventfd_write(copy, 1)
            os.close(copy)

        self._reactor.callLater(delay_s, tick, os.dup(descriptor))

    def run_async(self, main):
        with asyncio.Runner(loop_factory=partial(EventLoop, self._scheduler)) as runner:
            return runner.run(main)

    def connect(self, server, timeout_s, source=None):
        connection = socket.create_connection(server, timeout_s, source)
        adopted = self.new_socket(fileno=connection.detach())
        adopted.settimeout(timeout_s)
        return adopted

    def await_input(self, descriptors, timeout_s):
        return self._scheduler.wait_for_io(dict.fromkeys(descriptors, POLLIN), timeout_s)

    def start_helper(
        self, module, start, descriptors=(), *, stdin=subprocess.DEVNULL, stdout=None, stderr=None
    ):
        program = Program(os.getcwd(), dict(os.environ), module, dict(start))
        return Child(self._kernel, self._scheduler, program, (stdin, stdout, stderr), descriptors)

    def start_child(
        self, command, prepare, descriptors=(), *, is_foreground=False, shares_code=False, stderr=2
    ):
        own_environment, start = dict(os.environ), dict(prepare())
        ignored = [signal.SIGHUP] if is_foreground else [signal.SIGHUP, signal.SIGUSR2]
        program = Program(os.getcwd(), dict(os.environ), command[-1], start, [], ignored)
        for name in os.environ.keys() - own_environment.keys():
            del os.environ[name]
        streams = 0 if is_foreground else subprocess.DEVNULL, 1, stderr
        return Child(self._kernel, self._scheduler, program, streams, descriptors)
