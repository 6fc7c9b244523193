"""The events in the life of a node process, and the hooks that features declare for them."""

import enum
from collections.abc import Callable
from typing import Any

from dns_node.service.features import Features, declare


class NodeEvent(enum.Enum):
    """A lifecycle event of the node process. The first six occur in the order listed."""

    STORE_OPENED = enum.auto()
    """The local store can be read.  The node has not contacted other members yet."""
    STARTED = enum.auto()
    """The listeners are open, and the background tasks run."""
    CAUGHT_UP = enum.auto()
    """The node knows a leader, and has applied nearly all committed changes."""
    SERVE = enum.auto()
    """The workers should answer queries.  If the store has zones from an earlier run, this also
    happens right after `STORE_OPENED`."""
    STOPPING = enum.auto()
    """The node was told to stop.  It may leave the cluster next."""
    STOP = enum.auto()
    """Features stop their child processes and save their state."""
    SETTINGS_CHANGED = enum.auto()
    """Cluster settings, secrets or accounts changed. Runs before the change is acknowledged."""
    REREAD_CONFIGURATION = enum.auto()
    """The user asked for a reload.  Each hook returns lines of text for the user, or raises
    InputError if the configuration is invalid."""
    WORKER_ENDED = enum.auto()
    """The supervisor reported the end of a worker."""


def on[Function: Callable[..., Any]](event: NodeEvent) -> Callable[[Function], Function]:
    """Declare a function or method without parameters as a hook for *event*.  A hook for
    `CAUGHT_UP` may be a coroutine function; it then runs in the background."""
    return declare(event)


class Hooks:
    """Runs the lifecycle hooks, such as those for start and stop, that *features* declare."""

    def __init__(self, features: Features):
        self._hooks = features.find(NodeEvent)

    def run(self, event: NodeEvent) -> list[Any]:
        """Call the hooks for *event* in the order of the features, and return their results."""
        return [hook() for declared, hook in self._hooks if declared is event]
