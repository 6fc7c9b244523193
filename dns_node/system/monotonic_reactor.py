"""Twisted's epoll reactor on the monotonic clock, used by the node and its workers."""

import time
from typing import Any

from twisted.internet.epollreactor import EPollReactor
from twisted.internet.main import installReactor


class MonotonicReactor(EPollReactor):
    """An epoll reactor whose timers use the monotonic clock.

    By default Twisted uses the system clock. If that clock were set back by a day, every timer
    would stand still for a day, including the cluster's heartbeats.
    """

    seconds = staticmethod(time.monotonic)


def install_reactor(*, is_monotonic: bool) -> Any:
    """Return a new reactor, which is also the one that Twisted's own modules use by default.
    Raises ReactorAlreadyInstalledError if something has imported `twisted.internet.reactor`."""
    reactor = MonotonicReactor() if is_monotonic else EPollReactor()
    installReactor(reactor)
    return reactor
