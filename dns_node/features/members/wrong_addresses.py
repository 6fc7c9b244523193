"""The alarm about a voter that is connected, but can't be reached at its own `raft_loc`.

Behind NAT or in a container, a node can't tell that this address is mistyped. It still connects to
the others, so the mistake would show only when it leads, or when a second voter has one too.
"""

from typing import Final

from twisted.internet.error import ConnectError
from twisted.internet.protocol import Protocol
lazy from twisted.internet.endpoints import TCP4ClientEndpoint, TCP6ClientEndpoint, connectProtocol

from dns_node.cluster.members.link_sockets import CONNECT_TIMEOUT_S, is_address
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.location import split_location
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, Urgency, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

WRONG_ADDRESS: Final = AlarmKind(
    "address of",
    Audience.CLUSTER,
    Place("cluster"),
    Urgency.MINOR,
    delay_s=15.0,
    ended="node {} no longer announces an unreachable address",
)


class WrongAddresses:
    """Tries the address of each other voter that connects from a different one, until it works."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._node, self._member = api.node_id, member
        self._is_reachable: dict[str, bool] = {}

    def _doubtful(self) -> dict[str, tuple[str, str]]:
        """Return the announced location and the source address of these voters, by node id."""
        roles, links = self._member.replica.progress.members, self._member.links
        if roles.get(self._node) != "voter":
            return {}
        found = {}
        for node, peer in links.peers().items():
            if roles.get(node) == "voter" and not self._is_reachable.get(peer.raft_loc):
                host, source = split_location(peer.raft_loc)[0], split_location(peer.address)[0]
                if is_address(host) and host != source:
                    found[node] = peer.raft_loc, source
        return found

    @task("checking the addresses of voters", interval_s=5.0, has_work=_doubtful)
    async def probe(self) -> None:
        """Connect to each doubtful address."""
        self._is_reachable |= {
            location: await self._accepts_connections(location)
            for location, _ in self._doubtful().values()
        }

    async def _accepts_connections(self, location: str) -> bool:
        host, port = split_location(location)
        kind = TCP6ClientEndpoint if ":" in host else TCP4ClientEndpoint
        endpoint = kind(self._member.links.reactor, host, port, timeout=int(CONNECT_TIMEOUT_S))
        try:
            connection = await connectProtocol(endpoint, Protocol())
        except ConnectError:
            return False
        connection.transport.loseConnection()
        return True

    @alarm_check(may_begin=lambda self: self.problems())
    def problems(self) -> dict[Subject, str]:
        """Return the texts of the current alarms, by subject."""
        return {
            WRONG_ADDRESS.about(node): (
                f"node {node} connects from {source}, but can't be reached at its raft_loc "
                f"{location}. Correct its raft_loc (DNS_NODE_RAFT_LOC), or open that port."
            )
            for node, (location, source) in self._doubtful().items()
            if location in self._is_reachable
        }
