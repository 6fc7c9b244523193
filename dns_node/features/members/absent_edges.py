"""The leader's background task that removes long-absent edge nodes from the cluster."""

from collections.abc import Iterable

from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.errors import StoreError
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.request import Actor
from dns_node.service.scheduler import task
from dns_node.service.status import MemberStatus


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

    def has_work(self) -> bool:
        """Return whether the cluster has edges."""
        return "edge" in self._member.replica.progress.members.values()

    @task("forgetting absent edges", interval_s=1.0, has_work=has_work, is_leader_only=True)
    async def look(self) -> bool:
        """Remove an edge that has been away for too long, and return whether there are more."""
        absence_s_max = self._api.settings.members.edge_absence_s_max
        absent = find_absent_edges(self._api.members(), absence_s_max)
        if not absent:
            return False
        actor = Actor.of_node("upkeep", self._api.node_id)
        answer = await self._api.remove_member(absent[0], actor)
        if isinstance(answer, Refused):
            raise StoreError(refusal_text(answer))
        return isinstance(answer, Done) and len(absent) > 1
