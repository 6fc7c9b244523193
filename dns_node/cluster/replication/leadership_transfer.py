"""Leadership transfer to another voter (Ongaro's dissertation, section 3.10).

The target can only win the election with the complete log, so the leader appends nothing during the
transfer.
"""

from collections.abc import Callable, Container

from dns_node.cluster.replication.raft import SLACK_ROUND_TRIPS, SLACK_S_MAX, RaftCore

LAG_ENTRIES_MAX = 256
"""Maximum number of entries by which the target of a transfer may lag behind."""
TIMEOUT_S = 0.5
"""Timeout after which the leader abandons the transfer and resumes appending. A distant target gets
several round trips more."""


class LeadershipTransfer:
    """The state of this node's most recent leadership transfer. *round_trip_s(node)* returns the
    distance to a voter."""

    def __init__(self, round_trip_s: Callable[[str], float]):
        self._round_trip_s = round_trip_s
        self._target: str | None = None
        """The target voter, which is sent TimeoutNow once it has the complete log."""
        self._term, self._until_s = 0, float("-inf")

    def begin(
        self, core: RaftCore, node: str | None, now_s: float, unfit: Container[str] = ()
    ) -> bool:
        """Start a transfer to *node* (None: the most up-to-date voter). Return False if this node
        is not the leader, or if the target is not a connected and nearly up-to-date voter. The
        nodes in *unfit* are never chosen."""
        lags = {
            each: lag
            for each, lag in core.find_lags().items()
            if node in (None, each) and each not in unfit
        }
        target = min(sorted(lags), key=lags.__getitem__, default=None)
        if target is None or lags[target] > LAG_ENTRIES_MAX:
            return False
        if not self.go_on(core, now_s):  # A repeated request must not extend the pause.
            slack_s = min(SLACK_ROUND_TRIPS * self._round_trip_s(target), SLACK_S_MAX)
            self._term, self._until_s = core.term, now_s + TIMEOUT_S + slack_s
        self._target = target
        return self.go_on(core, now_s)

    def go_on(self, core: RaftCore, now_s: float) -> bool:
        """Send TimeoutNow to the target if it has caught up. Return whether appending must stay
        paused."""
        if now_s >= self._until_s or core.term != self._term:
            return False
        if self._target is not None and core.transfer(self._target):
            self._target = None
        return True
