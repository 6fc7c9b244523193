"""Tracks side connections: short-lived connections between nodes for requests outside Raft."""

from collections.abc import Callable, Coroutine
from typing import Any

from twisted.internet.defer import Deferred
from twisted.python.failure import Failure

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.peer_connection import PeerConnection
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.diagnostics.errors import InputError

CHANNELS_MAX = 32
CHANNELS_OF_PEER_MAX = 4


class SideConnections:
    """Maps each accepted side connection to its `SideChannel`, and limits their number."""

    def __init__(self, faults: PeerFaults) -> None:
        self._faults = faults
        self._channels: dict[int, SideChannel] = {}
        self._dialed: dict[int, Deferred[SideChannel]] = {}

    def channels(self) -> list[SideChannel]:
        """Return the open channels."""
        return list(self._channels.values())

    def has_capacity_for(self, peer: Peer, is_needed: bool) -> bool:
        """Return whether *peer* may open another channel. There is a limit per peer and a total
        limit; a peer with *is_needed* is exempt from the total limit."""
        own = sum(each.peer.fingerprint == peer.fingerprint for each in self._channels.values())
        return own < CHANNELS_OF_PEER_MAX and (is_needed or len(self._channels) < CHANNELS_MAX)

    def channel(self, connection: PeerConnection) -> SideChannel | None:
        """Return the channel over *connection*, None when it isn't an accepted side connection."""
        return self._channels.get(connection.number)

    async def dialed(self, connection: PeerConnection) -> SideChannel:
        """Return the channel over *connection*, which we dialed, once the peer has accepted.
        Raises ChannelClosedError if it does not."""
        if connection.is_closed:
            raise ChannelClosedError("the peer closed the connection")
        accepted: Deferred[SideChannel] = Deferred()
        self._dialed[connection.number] = accepted
        return await accepted

    def accepted(
        self,
        connection: PeerConnection,
        kind: str,
        on_request: Callable[[str, SideChannel], Any],
    ) -> None:
        """Create the channel over *connection*, whose peer was accepted.

        If this node opened the connection, the pending call of `dialed` returns the channel.
        Otherwise *on_request(kind, channel)* is called to serve it.
        """
        assert connection.peer is not None
        channel = SideChannel(connection, connection.peer, kind)
        self._channels[connection.number] = channel
        waiting = self._dialed.pop(connection.number, None)
        if waiting is not None:
            waiting.callback(channel)
            return
        served = on_request(kind, channel)
        if isinstance(served, Coroutine):
            Deferred.fromCoroutine(served).addErrback(self._failed, channel)

    def ended(self, connection: PeerConnection, why: str) -> None:
        """Notify the user of *connection*, or the caller waiting for it, that it has ended with the
        reason *why*."""
        channel = self._channels.pop(connection.number, None)
        if channel is not None:
            channel.connection_ended(why)
        waiting = self._dialed.pop(connection.number, None)
        if waiting is not None:
            waiting.errback(ChannelClosedError(why))

    def _failed(self, failure: Failure, channel: SideChannel) -> None:
        channel.abort()
        if failure.check(ChannelClosedError, InputError):
            who = f"node {channel.peer.node} at {channel.peer.address}"
            self._faults.report("requests_ended", who, f"({channel.kind}): {failure.value}")
        else:
            self._faults.log.failure("a side connection failed", failure)
