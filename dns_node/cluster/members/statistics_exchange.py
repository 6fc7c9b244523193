"""The exchange of statistics between members, over short-lived connections."""

from collections.abc import Awaitable, Callable

from dns_node.cluster.members.side_channel import SideChannel
from dns_node.diagnostics.errors import WireError

ANSWER_S = 2.0
ANSWER_OCTETS_MAX = 64 * 1024


class StatisticsExchange:
    """Fetches statistics from other members and serves this node's statistics.

    *open_channel(node)* opens a side connection; *is_member(channel)* returns whether its peer is
    in this node's member table. *compose()* returns this node's encoded statistics.
    """

    def __init__(
        self,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        is_member: Callable[[SideChannel], bool],
        compose: Callable[[], bytes],
    ):
        self._open_channel, self._is_member, self._compose = open_channel, is_member, compose

    async def ask(self, node: str) -> bytes:
        """Return the encoded statistics of *node*. Raises ChannelClosedError when it can't be
        reached, and WireError when it sends too much."""
        channel = await self._open_channel(node)
        try:
            octets = await channel.receive(ANSWER_S)
        finally:
            channel.close()
        if len(octets) > ANSWER_OCTETS_MAX:
            raise WireError(f"statistics too large: {len(octets)} octets")
        return octets

    async def serve(self, channel: SideChannel) -> None:
        """Send this node's statistics to a member. Other peers are disconnected without an
        answer."""
        if self._is_member(channel):
            await channel.send(self._compose())
        channel.close()
