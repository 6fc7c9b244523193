"""Requests about the secondary servers that transfer zones from the cluster."""

from msgspec import Struct

from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.readings import Readings
from dns_node.features.transfers.notify import NotifiedServers
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.transfers.secondary_state import SecondaryState


class SecondaryList(Struct):
    """The secondary servers that the leader notifies of changes."""

    secondaries: list[SecondaryState]


class SecondaryServerActions:
    """The API action that lists secondary servers and how up to date they are."""

    def __init__(self, servers: NotifiedServers, readings: MemberReadings):
        self._servers = servers
        self._readings = readings

    @action("GET /v1/secondaries", SecondaryList, right=Need("read"))
    async def list_secondaries(self, call: Call) -> SecondaryList:
        """List the secondary servers and their serials. Any node can answer this request."""
        api = call.api
        found = self._servers.states()
        if not found:
            others = [each.node for each in api.members() if each.is_connected]
            others = [node for node in others if node != api.node_id]
            for answer in (await self._readings.ask(others)).values():
                if isinstance(answer, Readings) and answer.secondaries:
                    found = tuple(answer.secondaries)
        return SecondaryList(list(found))
