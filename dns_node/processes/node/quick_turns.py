"""Turns of Twisted's epoll reactor with less work: one change takes several on each node."""

import os
import select
import weakref
from collections import deque
from collections.abc import Callable
from typing import Any

from twisted.internet.base import DelayedCall
from twisted.logger import Logger

_log = Logger()


def _ignore(call: DelayedCall) -> None:
    """Do nothing: a call that is cancelled or moved says so itself when its turn comes."""


class QuickTurns:
    """Keeps the calls of *reactor* that have no delay out of its heap of timers, and reads and
    writes without setting up a context for Twisted's old log, which nothing here uses.  A call from
    another thread costs one system call if the reactor sleeps, and otherwise none.

    As in Twisted, a call that is made in one turn runs in the next, after the sockets and the
    timers that are due.
    """

    def __init__(self, reactor: Any):
        self._reactor = reactor
        self._call_later, self._run_timers = reactor.callLater, reactor.runUntilCurrent
        self._find_timeout = reactor.timeout
        self._soon: list[DelayedCall] = []
        self._posted: deque[tuple[Callable[..., Any], tuple[object, ...], dict[str, object]]]
        self._posted = deque()
        self._may_sleep = False
        self._bell = os.eventfd(0, os.EFD_CLOEXEC | os.EFD_NONBLOCK)
        weakref.finalize(self, os.close, self._bell).atexit = False  # Threads may outlast that.

    def install(self) -> None:
        """Take over; the reactor must not run yet."""
        reactor = self._reactor
        reactor.callLater, reactor.runUntilCurrent = self._call, self._run
        reactor.timeout, reactor.doIteration = self._timeout, self._poll
        reactor.callFromThread = self._post
        # Triggered by edges, it wakes the reactor each time without ever being read.
        reactor._poller.register(self._bell, select.EPOLLIN | select.EPOLLET)

    def _post(self, callable: Callable[..., Any], /, *args: object, **kw: object) -> None:
        self._posted.append((callable, args, kw))
        if self._may_sleep:
            os.eventfd_write(self._bell, 1)

    def _call(
        self, delay: float, callable: Callable[..., Any], *args: object, **kw: object
    ) -> DelayedCall:
        if delay:
            return self._call_later(delay, callable, *args, **kw)
        seconds = self._reactor.seconds
        call = DelayedCall(seconds(), callable, args, kw, _ignore, _ignore, seconds)
        self._soon.append(call)
        return call

    def _run(self) -> None:
        soon, self._soon = self._soon, []
        for _ in range(len(self._posted)):
            function, args, kw = self._posted.popleft()
            try:
                function(*args, **kw)
            except BaseException:
                _log.failure("while handling a call from another thread")
        self._run_timers()
        for call in soon:
            if call.cancelled:
                continue
            if call.delayed_time and (left_s := call.getTime() - self._reactor.seconds()) > 0:
                self._call_later(left_s, self._take_back, call)
                continue
            call.called = 1
            try:
                call.func(*call.args, **call.kw)
            except BaseException:  # As in Twisted: nothing may end the reactor.
                _log.failure("while handling a timed call")

    def _take_back(self, call: DelayedCall) -> None:
        self._soon.append(call)

    def _timeout(self) -> float | None:
        return 0 if self._soon else self._find_timeout()

    def _poll(self, timeout_s: float | None) -> None:
        reactor = self._reactor
        selectables = reactor._selectables
        self._may_sleep = True  # First: a call that is posted from now on rings the bell.
        timeout_s = 0 if self._posted else -1 if timeout_s is None else timeout_s
        events = reactor._poller.poll(timeout_s, len(selectables) + 1)
        self._may_sleep = False
        for descriptor, event in events:
            if (selectable := selectables.get(descriptor)) is not None:
                reactor._doReadOrWrite(selectable, descriptor, event)
