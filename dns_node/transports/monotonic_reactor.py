"""The reactor of the node and of the workers: Twisted's epoll reactor on the monotonic clock.

Importing this module installs it, so it has to come before any import of
`twisted.internet.reactor`, which would install the default.  Otherwise, the import raises
ReactorAlreadyInstalledError.
"""

import time
from typing import Any

from twisted.internet.epollreactor import EPollReactor
from twisted.internet.main import installReactor


class MonotonicReactor(EPollReactor):
    """Twisted times its calls by the system's clock.  If that were set back by a day, every timer
    would stand still for a day, including the heartbeats of the cluster."""

    seconds = staticmethod(time.monotonic)


reactor: Any = MonotonicReactor()
installReactor(reactor)
