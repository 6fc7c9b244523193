"""Lets the threads of one process run one at a time."""

import select
import sys
import threading
from _thread import allocate_lock
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf
from random import Random


class SimulationEnded(BaseException):
    """Ends a thread that is still waiting when the simulation ends."""


def _closed_gate():
    gate = allocate_lock()
    gate.acquire()
    return gate


@dataclass(slots=True, eq=False)
class _Waiter:
    is_ready: Callable[[], object]
    deadline_s: float = inf
    events: Mapping[int, int] = field(default_factory=dict)
    gate: threading.Lock = field(default_factory=_closed_gate)


class Scheduler:
    """Decides which thread runs. The main thread does that whenever it waits.

    `pause(due_s)` gives way to the other processes until *due_s*, or until *epoll* has an event,
    and returns the time.
    """

    def __init__(self, rng: Random, epoll: select.epoll, pause: Callable[[float], float]):
        self.now_s = 0.0
        self._rng, self._epoll, self._pause = rng, epoll, pause
        self._main, self._main_gate = threading.get_ident(), _closed_gate()
        self._waiters: list[_Waiter] = []
        self._ended: list[threading.Thread] = []
        self._is_closed = False

    def wait_until(self, is_ready: Callable[[], object], timeout_s: float | None = None) -> bool:
        """Wait for a condition that another thread of this process fulfils; return whether it
        holds."""
        if not is_ready() and timeout_s != 0:
            self._wait(_Waiter(is_ready, self._deadline_s(timeout_s)))
        return bool(is_ready())

    def wait_for_io(self, events: Mapping[int, int], timeout_s: float | None = None) -> list[int]:
        """Wait for the poll *events* of some descriptors; return those that have one."""
        poll = select.poll()
        for descriptor, mask in events.items():
            poll.register(descriptor, mask)
        if not (found := poll.poll(0)) and timeout_s != 0:
            self.give_way(events, timeout_s)
            found = poll.poll(0)
        return [descriptor for descriptor, _ in found]

    def give_way(self, events: Mapping[int, int], timeout_s: float | None) -> None:
        """Like `wait_for_io`, but others may run first even if there is no need to wait."""
        for descriptor, mask in events.items():
            self._epoll.register(descriptor, mask)
        try:
            self._wait(_Waiter(bool, self._deadline_s(timeout_s), events))
        finally:
            for descriptor in events:
                with suppress(OSError):  # Another thread may have closed it.
                    self._epoll.unregister(descriptor)

    def add_thread(
        self, thread: threading.Thread, work: Callable[[], object]
    ) -> Callable[[], None]:
        """Return the function that the new *thread* must run, so that it does *work* in turn."""
        self._waiters.append(first := _Waiter(lambda: True))

        def run() -> None:
            first.gate.acquire()
            try:
                if not self._is_closed:
                    work()
            except SimulationEnded, SystemExit:
                pass
            except BaseException:
                threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), thread)))
            finally:
                self._ended.append(thread)
                self._main_gate.release()

        return run

    def close(self) -> None:
        """End all other threads."""
        self._is_closed = True
        while self._waiters:
            self._run(self._waiters.pop())

    def _deadline_s(self, timeout_s: float | None) -> float:
        return inf if timeout_s is None else self.now_s + timeout_s

    def _wait(self, waiter: _Waiter) -> None:
        if self._is_closed:
            raise SimulationEnded
        self._waiters.append(waiter)
        if threading.get_ident() != self._main:
            self._main_gate.release()
            waiter.gate.acquire()
            if self._is_closed:
                raise SimulationEnded
            return
        try:
            while (chosen := self._choose()) is not waiter:
                self._waiters.remove(chosen)
                self._run(chosen)
        finally:
            self._waiters.remove(waiter)

    def _run(self, waiter: _Waiter) -> None:
        waiter.gate.release()
        self._main_gate.acquire()
        while self._ended:
            threading.Thread.join(self._ended.pop())

    def _choose(self) -> _Waiter:
        while True:
            due_s = min(0 if each.is_ready() else each.deadline_s for each in self._waiters)
            self.now_s = self._pause(due_s)
            active = dict(self._epoll.poll(0)).keys()
            if ready := [
                each
                for each in self._waiters
                if each.deadline_s <= self.now_s
                or each.is_ready()
                or not active.isdisjoint(each.events)
            ]:
                return self._rng.choice(ready)
