"""Twisted's epoll reactor on the monotonic clock, used by the node and its workers.

Importing this module installs the reactor. It must be imported before `twisted.internet.reactor`,
which would install the default reactor; otherwise importing this module raises
ReactorAlreadyInstalledError.
"""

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


reactor: Any = MonotonicReactor()
installReactor(reactor)
