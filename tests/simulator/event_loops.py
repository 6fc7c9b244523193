"""Twisted's reactor and asyncio's event loop, on a `Scheduler`."""

import asyncio
import selectors
import socket
from contextlib import suppress
from select import POLLIN

from twisted.internet.epollreactor import EPollReactor
from twisted.python.failure import Failure

from tests.simulator.scheduler import Scheduler
from tests.simulator.threads import Pool

POOL_THREADS = 10
"""As in Twisted's own pool."""


class _ReactorPool(Pool):
    def callInThreadWithCallback(self, on_result, work, *arguments, **named):  # noqa: N802
        def run():
            try:
                result = work(*arguments, **named)
            except Exception:
                on_result(False, Failure())
            else:
                on_result(True, result)

        self.submit(run)

    callInThread = Pool.submit  # noqa: N815


class Reactor(EPollReactor):
    """A reactor in simulated time. Its connections to ports that are cut off carry nothing in
    either direction, and continue when the partition ends."""

    def __init__(self, scheduler: Scheduler):
        self._scheduler, self._pool = scheduler, _ReactorPool(scheduler, "pool", POOL_THREADS)
        self._cut_ports = ()
        self._held_readers, self._held_writers = {}, {}
        super().__init__()

    def seconds(self):
        return self._scheduler.now_s

    def getThreadPool(self):  # noqa: N802
        return self._pool

    def doIteration(self, timeout_s):  # noqa: N802
        self._scheduler.give_way({self._poller.fileno(): POLLIN}, timeout_s)
        self.doPoll(0)

    def cut_off(self, ports):
        """Hold the traffic to exactly these *ports*."""
        self._cut_ports = ports
        for reader in (*self.getReaders(), *self._held_readers):
            self.removeReader(reader)
            self.addReader(reader)
        for writer in (*self.getWriters(), *self._held_writers):
            self.removeWriter(writer)
            self.addWriter(writer)

    def _is_cut_off(self, selectable):
        with suppress(AttributeError, OSError):
            connection = selectable.socket
            is_tcp = connection.family != socket.AF_UNIX
            return is_tcp and connection.getpeername()[1] in self._cut_ports
        return False

    def addReader(self, reader):  # noqa: N802
        if self._cut_ports and self._is_cut_off(reader):
            self._held_readers[reader] = True
        else:
            super().addReader(reader)

    def addWriter(self, writer):  # noqa: N802
        if self._cut_ports and self._is_cut_off(writer):
            self._held_writers[writer] = True
        else:
            super().addWriter(writer)

    def removeReader(self, reader):  # noqa: N802
        if not self._held_readers.pop(reader, False):
            super().removeReader(reader)

    def removeWriter(self, writer):  # noqa: N802
        if not self._held_writers.pop(writer, False):
            super().removeWriter(writer)


class _Selector(selectors.EpollSelector):
    def __init__(self, scheduler: Scheduler):
        super().__init__()
        self._scheduler = scheduler

    def select(self, timeout=None):
        self._scheduler.give_way({self.fileno(): POLLIN}, timeout)
        return super().select(0)


class EventLoop(asyncio.SelectorEventLoop):
    """An event loop in simulated time."""

    def __init__(self, scheduler: Scheduler):
        self._scheduler, self._pool = scheduler, Pool(scheduler, "asyncio", POOL_THREADS)
        super().__init__(_Selector(scheduler))

    def time(self):
        return self._scheduler.now_s

    def run_in_executor(self, executor, work, *arguments):
        return super().run_in_executor(executor or self._pool, work, *arguments)
