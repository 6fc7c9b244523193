"""The leader's background task that transfers leadership to a more suitable voter."""

import logging
from collections.abc import Callable, Sequence
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

SETTLED_S: Final = 2.0
"""Time for which another voter must remain the better choice before leadership is transferred."""
PAUSE_S_MAX: Final = 300.0
"""Maximum backoff between failed transfer attempts; each attempt may briefly block changes."""

_log = logging.getLogger("dns_node.cluster")


def find_better_leader(
    own: str, is_witness: bool, preferred: Sequence[str], ready: Sequence[str]
) -> str | None:
    """Return the voter that should replace the leader *own*, or None.

    *ready* lists the other eligible voters, best first. A leader that is not among the *preferred*
    voters yields to the first of them that is ready. Failing that, a witness (a voter that answers
    no DNS queries) yields to any ready voter.
    """
    if own in preferred:
        return None
    wanted = [node for node in preferred if node in ready]
    return next(iter(wanted or (ready if is_witness else ())), None)


class LeaderHandover:
    """Transfers leadership when another voter is more suitable. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, member: LocalMember):
        self._seconds, self._api, self._member = seconds, api, member
        self._better: str | None = None
        self._since_s = 0.0
        self._pause_s = SETTLED_S

    def has_work(self) -> bool:
        """Return whether the leader may have to step down: it is a witness, or
        preferred leaders are configured."""
        return bool(
            self._api.launch.node.is_witness or self._api.settings.members.preferred_leaders
        )

    def _forget(self) -> None:
        self._better = None

    @task(
        "looking for a better leader",
        interval_s=0.25,
        has_work=has_work,
        is_leader_only=True,
        on_step_down=_forget,
    )
    def look(self) -> None:
        """Transfer leadership if another voter has been more suitable for long enough."""
        now_s, node = self._seconds(), self._api.launch.node
        better = find_better_leader(
            node.id,
            node.is_witness,
            self._api.settings.members.preferred_leaders,
            self._member.replica.progress.find_successors(),
        )
        if better is None:
            self._pause_s = SETTLED_S
        if better != self._better:
            self._better, self._since_s = better, now_s
        if better is None or now_s - self._since_s < self._pause_s:
            return
        # The transfer is refused while the target's log is far behind.
        if self._member.replica.transfer_leadership(better):
            _log.info("node %s was asked to lead", better)
            self._since_s, self._pause_s = now_s, min(PAUSE_S_MAX, 2 * self._pause_s)
