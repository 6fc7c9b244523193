"""Leadership transfer requests, which a voter sends to the leader on a separate connection."""

from collections.abc import Awaitable, Callable
from typing import Any

from twisted.internet.task import deferLater

from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.diagnostics.errors import WireError

ANSWER_S = 5.0
AGAIN_S = 2.0
"""Interval between repeated requests. The leader abandons a transfer if the target is slow to catch
up."""
CHANGE_S = 10.0
"""Timeout for the leader change. On a healthy network the election takes less than a second."""
LOOK_S = 0.1
NODE_OCTETS_MAX = 32


class LeaderExchange:
    """Sends and serves requests for a leadership transfer.

    *open_channel(node)* opens a side connection, and *role_of(channel)* returns the role of its
    peer. *leader()* returns the current leader, as known to this node. *transfer(node)* starts a
    transfer to *node* ('' for the most up-to-date voter) if this node is the leader, and returns
    whether it started.
    """

    def __init__(
        self,
        reactor: Any,
        node: str,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        role_of: Callable[[SideChannel], str | None],
        leader: Callable[[], str | None],
        transfer: Callable[[str], bool],
    ):
        self._reactor, self._node = reactor, node
        self._open_channel, self._role_of = open_channel, role_of
        self._leader, self._transfer = leader, transfer

    async def move(self, to: str) -> str:
        """Transfer leadership to the node *to* ('' for any other voter). Return '' on success,
        otherwise the reason for the failure."""
        before = self._leader()
        if before is None:
            return "there is no leader at the moment"
        if before == to:
            return ""
        if why := await self._ask(before, to):
            return why
        asked_s = self._reactor.seconds()
        until_s = asked_s + CHANGE_S
        while (now_s := self._reactor.seconds()) < until_s:
            now = self._leader()
            if now == to or (not to and now not in (None, before)):
                return ""
            if now == before and now_s - asked_s >= AGAIN_S:
                asked_s = now_s
                await self._ask(before, to)
            await deferLater(self._reactor, LOOK_S)
        wanted = f"node {to}" if to else "another voter"
        return f"node {self._leader() or before} still leads; check that {wanted} is up to date"

    async def _ask(self, leader: str, to: str) -> str:
        if leader == self._node:
            return self._hand_over(to)
        try:
            channel = await self._open_channel(leader)
            try:
                await channel.send(to.encode())
                return (await channel.receive(ANSWER_S)).decode(errors="replace")
            finally:
                channel.close()
        except (ChannelClosedError, WireError) as error:
            return f"the leader, node {leader}, did not answer: {error}"

    async def serve(self, channel: SideChannel) -> None:
        """Start a leadership transfer at the request of a voter. Other peers are disconnected
        without an answer."""
        if self._role_of(channel) == "voter":
            wanted = (await channel.receive(ANSWER_S))[:NODE_OCTETS_MAX]
            await channel.send(self._hand_over(wanted.decode(errors="replace")).encode())
        channel.close()

    def _hand_over(self, to: str) -> str:
        if self._transfer(to):
            return ""
        return (
            f"node {to} can't lead now: it is not a voter, not connected, or far behind"
            if to
            else "no other voter is connected and up to date"
        )
