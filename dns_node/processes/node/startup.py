"""Detects when a starting node has caught up enough to begin serving."""

from collections.abc import Callable
from typing import Any, Final

from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.status import NEAR_ENTRIES

LOOK_S: Final = 0.25


class Startup:
    """Calls *on_begin(index)* once the node is ready; *index* is the cluster's last committed
    entry.

    The node is ready when a leader is known, the cluster has applied its first command
    (*is_formed()*), and *replica* has applied nearly all committed entries. Until then, clients are
    left to the other nodes.
    """

    def __init__(
        self,
        clock: Any,
        replica: Replica,
        is_formed: Callable[[], bool],
        on_begin: Callable[[int], None],
    ):
        self._clock, self._replica = clock, replica
        self._is_formed, self._on_begin = is_formed, on_begin
        self._is_waiting = False
        self.has_begun = False

    def start(self) -> None:
        """Start watching the replica for readiness."""
        self._is_waiting = True
        self._replica.leader_changed.add_listener(lambda *_: self._check_ready())
        self._replica.applied.add_listener(lambda *_: self._check_ready())
        self._clock.callLater(LOOK_S, self._poll)

    def stop(self) -> None:
        """Stop waiting, so that *on_begin* is not called after this."""
        self._is_waiting = False

    def _check_ready(self) -> None:
        if not self._is_waiting:
            return
        status = self._replica.status()
        if status.leader is not None and status.lag <= NEAR_ENTRIES and self._is_formed():
            self._is_waiting, self.has_begun = False, True
            self._on_begin(status.cluster_index)

    def _poll(self) -> None:
        """Poll for readiness. No event fires when the leader first makes contact or gains a
        majority, and there may be no further log entry after a Raft snapshot."""
        if self._is_waiting:
            self._clock.callLater(LOOK_S, self._poll)
            self._check_ready()
