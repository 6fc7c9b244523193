"""Detects when a starting node is ready to serve, and describes what it is waiting for."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.status import NEAR_ENTRIES

WAITING_S = 5.0
"""Delay before the waiting message is printed; nodes on one machine have connected by then."""
WAITING_AT_TERMINAL_S = 2.0
"""The same delay while a person watches."""

STARTING = "The workers are starting: DNS queries are not answered yet."
LOOK_S: Final = 0.25


def waiting_text(
    own: str, missing: Mapping[str, str], founding_file: Path | None, data_dir: str
) -> str:
    """Return the status message for a node without a leader; *own* is its raft address.

    *missing* maps the disconnected voters to their raft addresses. *founding_file* is set while the
    cluster is being founded; other machines need a copy of that file.
    """
    if not missing:
        return "Waiting for a leader."
    nodes = ", ".join(f"{node} ({location})" for node, location in missing.items())
    text = f"Waiting for a majority of the voters. Not connected: {nodes}."
    if founding_file is None or all(_host(each) == _host(own) for each in missing.values()):
        return text
    is_inside = founding_file.parent == Path(data_dir)
    place = "into the data directory of its node" if is_inside else "to the same path there"
    return (
        f"{text} For each other machine, copy {founding_file} {place}, make the user that runs the "
        "node the owner of the copy, then start the node."
    )


def _host(location: str) -> str:
    return location.rpartition(":")[0]


class Startup:
    """Calls *on_begin(index)* once the node is ready; *index* is the cluster's last committed
    entry.

    The node is ready when a leader is known, the cluster has applied its first command
    (*is_formed()*), and *replica* has applied all entries that were committed when it first heard
    from a leader, and nearly all later ones. Until then, clients are left to the other nodes.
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
        self._first_index: int | None = None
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
        if status.leader is None:
            return
        if self._first_index is None:
            self._first_index = status.cluster_index
        # A few entries can hold a large zone, which takes a while over a slow link.
        lag_max = 0 if status.applied_index < self._first_index else NEAR_ENTRIES
        if status.lag <= lag_max and self._is_formed():
            self._is_waiting, self.has_begun = False, True
            self._on_begin(status.cluster_index)

    def _poll(self) -> None:
        """Poll for readiness. No event fires when the leader first makes contact or gains a
        majority, and there may be no further log entry after a Raft snapshot."""
        if self._is_waiting:
            self._clock.callLater(LOOK_S, self._poll)
            self._check_ready()
