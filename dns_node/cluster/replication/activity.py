"""Decides when the work of a replica is a reason for the node's background work to wake up."""

from collections.abc import Callable
from typing import Final

from dns_node.cluster.replication.ticker import Ticker

STALLED_S: Final = 2.0
"""A replica that has neither applied an entry nor rested for this long may be in trouble."""


class Activity:
    """Wakes the *followers* when the cluster changes, but not while it merely applies plain changes
    of records. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], followers: list[Ticker]):
        self._seconds, self._followers = seconds, followers
        self.busy_s = self._progress_s = seconds()
        """When the replica was last busy, for any reason."""
        self._state: object = None
        self._structure = -1

    def wake(self) -> None:
        """Wake the followers now."""
        for follower in self._followers:
            follower.wake()

    def note_applied(self, structure: int) -> None:
        """Note that entries were applied. *structure* is the store's last structural change."""
        self.busy_s = self._progress_s = self._seconds()
        if structure != self._structure:
            self._structure = structure
            self.wake()

    def note_resting(self) -> None:
        """Note that the replica has nothing to do."""
        self._progress_s = self._seconds()

    def note_busy(self, state: object) -> None:
        """Note that the replica is busy in *state*, which is None in an unsettled cluster."""
        self.busy_s = self._seconds()
        if state is None or state != self._state or self.busy_s - self._progress_s > STALLED_S:
            self._state = state
            self.wake()
