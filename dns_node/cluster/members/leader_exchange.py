"""Leadership transfer requests, which a voter sends to the leader on a separate connection."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from twisted.internet.task import deferLater

from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.replication.cluster_log import ClusterLog
from dns_node.diagnostics.errors import DnsNodeError, WireError

ANSWER_S = 5.0
AGAIN_S = 2.0
"""Interval between repeated requests. The leader abandons a transfer if the target is slow to catch
up."""
CHANGE_S = 10.0
"""Timeout for the leader change. On a healthy network the election takes less than a second."""
RESPONSE_S = 3.0
"""Timeout for a sign of life from the target, before the transfer starts."""
LOOK_S = 0.1
NODE_OCTETS_MAX = 32


class UnconfirmedTransferError(DnsNodeError):
    """A transfer was requested but not completed in time. It may still change the leader."""


class LeaderExchange:
    """Sends and serves requests for a leadership transfer.

    *open_channel(node)* opens a side connection, and *role_of(channel)* returns the role of its
    peer. *transfer(node)* starts a transfer to *node* if this node is the leader, and returns
    whether it started. *unfit_nodes()* returns the cause for each node whose storage is unfit.
    """

    def __init__(
        self,
        reactor: Any,
        node: str,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        role_of: Callable[[SideChannel], str | None],
        links: PeerLinks,
        cluster_log: ClusterLog,
        transfer: Callable[[str], bool],
        unfit_nodes: Callable[[], Mapping[str, str]],
    ):
        self._reactor, self._node = reactor, node
        self._open_channel, self._role_of = open_channel, role_of
        self._links, self._log = links, cluster_log
        self._transfer, self._unfit_nodes = transfer, unfit_nodes

    async def move(self, to: str) -> str:
        """Transfer leadership to the node *to* ('' for any other voter). Return '' on success, or
        the reason why no transfer was started. Raises UnconfirmedTransferError otherwise."""
        before = self._log.leader()
        if before is None:
            return "there is no leader at the moment"
        if before == to:
            return ""
        if self._node not in self._log.voters():
            return "only a voter can move the leader; send the request to a voter"
        if why := await self._ask(before, to):
            return why
        asked_s = self._reactor.seconds()
        until_s = asked_s + CHANGE_S
        while True:
            now, now_s = self._log.leader(), self._reactor.seconds()
            if now == to or (not to and now not in (None, before)):
                return ""
            if now_s >= until_s:
                raise UnconfirmedTransferError(_describe_timeout(before, now, to, why))
            if now is not None and now_s - asked_s >= AGAIN_S:
                asked_s = now_s
                why = await self._ask(now, to)
            await deferLater(self._reactor, LOOK_S)

    async def _ask(self, leader: str, to: str) -> str:
        """Return why *leader* has certainly not started the transfer, or ''."""
        if leader == self._node:
            return await self._hand_over(to)
        try:
            channel = await self._open_channel(leader)
        except (ChannelClosedError, WireError) as error:
            return f"the leader, node {leader}, did not answer: {error}"
        try:
            await channel.send(to.encode())
            return (await channel.receive(ANSWER_S)).decode(errors="replace")
        except ChannelClosedError, WireError:
            return ""  # The request may have arrived.
        finally:
            channel.close()

    async def serve(self, channel: SideChannel) -> None:
        """Start a leadership transfer at the request of a voter. Other peers are disconnected
        without an answer."""
        if self._role_of(channel) == "voter":
            wanted = (await channel.receive(ANSWER_S))[:NODE_OCTETS_MAX]
            await channel.send((await self._hand_over(wanted.decode(errors="replace"))).encode())
        channel.close()

    async def _hand_over(self, to: str) -> str:
        """Start a transfer to *to*, or to the most up-to-date voter that can lead. Return why none
        was started, or ''."""
        others = sorted(self._log.voters() - {self._node})
        targets = [to] if to else sorted(others, key=lambda node: self._log.lag(node) or 0)
        obstacles = {node: self._obstacle(node) for node in targets}
        # A paused node would act on the request whenever it resumes, so it must not get one.
        probes = {node: self._links.probe(node) for node in targets if not obstacles[node]}
        until_s = self._reactor.seconds() + RESPONSE_S
        while probes and self._reactor.seconds() < until_s:
            await deferLater(self._reactor, LOOK_S)
            if self._log.leader() != self._node:
                return f"node {self._node} lost the lead before it could hand over; try again"
            for node, has_responded in probes.items():
                if not has_responded():
                    obstacles[node] = "it does not respond"
                elif self._transfer(node):
                    return ""
                elif cause := self._unfit_nodes().get(self._node):
                    return f"the leader, node {self._node}, can't hand over: {cause}"
                else:
                    obstacles[node] = "it has not received enough of the leader's log yet"
        reasons = [f"node {node} can't lead now: {why}" for node, why in obstacles.items()]
        return "; ".join(reasons) or "there is no other voter"

    def _obstacle(self, node: str) -> str:
        if node not in self._log.voters():
            return "it is not a voter"
        if node not in self._links.peers():
            return "it is not connected to the leader"
        return self._unfit_nodes().get(node, "")


def _describe_timeout(before: str, now: str | None, to: str, last_refusal: str) -> str:
    wanted = f"node {to}" if to else "another voter"
    cause = f" ({last_refusal})" if last_refusal else ""
    state = "There is no leader" if now is None else f"Node {now} leads"
    return (
        f"Node {before} was asked to hand over to {wanted}. That has not happened yet{cause}, but "
        f"still may. {state} at the moment."
    )
