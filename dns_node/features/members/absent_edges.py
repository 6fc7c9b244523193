"""The leader's background task that removes long-absent edge nodes from the cluster."""

from collections.abc import Iterable
from typing import Any, Final

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.errors import StoreError
from dns_node.service.changes.answer import Refused
from dns_node.service.changes.request import Actor
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import MemberStatus

TASK: Final = "forgetting absent edges"


def find_absent_edges(members: Iterable[MemberStatus], absence_s_max: float) -> list[str]:
    """Return the edges with generated names that have been silent for more than *absence_s_max*."""
    return [
        member.node
        for member in members
        if member.role == "edge"
        and is_generated_edge_name(member.node)
        and not member.is_connected
        and member.silence_s > absence_s_max
    ]


class AbsentEdges:
    """Removes absent edges, one at a time, while this node is the leader."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member
        self._is_busy = False

    def has_work(self) -> bool:
        """Return whether the cluster has edges."""
        return "edge" in self._member.replica.progress.members.values()

    @task("looking for absent edges", interval_s=1.0, has_work=has_work)
    def look(self) -> None:
        """Remove an edge that has been away for too long, if there is one."""
        if self._is_busy or not self._member.log.is_leading():
            return
        absence_s_max = self._api.settings.members.edge_absence_s_max
        for node in find_absent_edges(self._api.members(), absence_s_max)[:1]:
            self._is_busy = True
            actor = Actor.of_node("upkeep", self._api.node_id)
            ensureDeferred(self._api.remove_member(node, actor)).addBoth(self._removed)

    def _removed(self, result: Any) -> None:
        self._is_busy = False
        error = result.value if isinstance(result, Failure) else None
        if isinstance(result, Refused):
            error = StoreError(" ".join(result.reasons))
        self._api.alarms.note_task(TASK, error)
