"""Exchanges of one request and one response between members, each on its own short-lived connection
(a side connection of kind ``pools``, ``traffic`` or ``queries``)."""

from collections.abc import Awaitable, Callable

from dns_node.cluster.members.side_channel import SideChannel
from dns_node.diagnostics.errors import WireError

ANSWER_S = 2.0
MESSAGE_OCTETS_MAX = 1024 * 1024

Answer = Callable[[str, bytes], bytes | Awaitable[bytes]]


class QuestionExchange:
    """Sends requests to other members and serves theirs, one per side connection.

    *open_channel(node)* opens a side connection; *is_member(channel)* returns whether its peer is
    in this node's member table. *answer(node, question)* returns this node's answer or an
    awaitable of it, and may raise WireError.
    """

    def __init__(
        self,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        is_member: Callable[[SideChannel], bool],
        answer: Answer,
    ):
        self._open_channel, self._is_member, self._answer = open_channel, is_member, answer

    async def ask(self, node: str, question: bytes) -> bytes:
        """Return the answer of *node*.  Raises ChannelClosedError when it can't be reached, and
        WireError when it sends too much."""
        channel = await self._open_channel(node)
        try:
            await channel.send(question)
            return await _receive(channel)
        finally:
            channel.close()

    async def serve(self, channel: SideChannel) -> None:
        """Answer one request from a member. A non-member or a malformed request gets no answer; the
        requesting node reports the failure."""
        try:
            if self._is_member(channel):
                answer = self._answer(channel.peer.node, await _receive(channel))
                await channel.send(answer if isinstance(answer, bytes) else await answer)
        except WireError:
            channel.abort()
        channel.close()


async def _receive(channel: SideChannel) -> bytes:
    octets = await channel.receive(ANSWER_S)
    if len(octets) > MESSAGE_OCTETS_MAX:
        raise WireError(f"message too large: {len(octets)} octets")
    return octets
