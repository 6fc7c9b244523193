"""The connections for express entries (`replication.express`): one from the leader to each follower
that gets them, for as long as the stream of changes lasts."""

import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from twisted.internet.defer import Deferred
from twisted.internet.task import deferLater

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.lent_link import LentLink
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.diagnostics.errors import WireError

IDLE_S = 2.0
"""A connection is closed after a period of this length without a receipt, before it would count as
silent."""
RETRY_S = 60.0
"""For so long a follower is not dialed again after it could not be reached."""


@dataclass(slots=True)
class _Follower:
    """A connected *peer* that takes express entries, and the *channel* for them."""

    peer: Peer
    is_dialed: bool = False
    channel: SideChannel | None = None
    has_answered: bool = False


class ExpressLinks:
    """*open_channel(node)* dials.  On a follower, *answer(peer, octets)* is called in the thread of
    the connection; the leader's *on_receipt(peer, octets)* gets its result in the reactor."""

    def __init__(
        self,
        reactor: Any,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        answer: Callable[[Peer, bytes], bytes],
        on_receipt: Callable[[Peer, bytes], None],
        faults: PeerFaults,
    ):
        self._reactor, self._open_channel, self._faults = reactor, open_channel, faults
        self._answer, self._on_receipt = answer, on_receipt
        self._followers: dict[str, _Follower] = {}

    # The leader's side

    def peer_connected(self, peer: Peer) -> None:
        """Note that the link to *peer* is up."""
        if peer.takes_express:
            self._followers[peer.node] = _Follower(peer)

    def peer_disconnected(self, peer: Peer) -> None:
        """Note that the link to *peer* is down: its receipts no longer count (M4)."""
        follower = self._followers.pop(peer.node, None)
        if follower is not None and follower.channel is not None:
            follower.channel.abort()

    def send(self, node: str, octets: bytes) -> bool:
        """Send a frame to *node*.  Return False when there is no connection; one is made then."""
        if (follower := self._followers.get(node)) is None:
            return False
        if follower.channel is not None:
            return follower.channel.send_now(octets)
        if not follower.is_dialed:
            follower.is_dialed = True
            Deferred.fromCoroutine(self._keep(follower))
        return False

    async def _keep(self, follower: _Follower) -> None:
        """Connect to *follower*, and keep the connection while it answers."""
        peer = follower.peer
        try:
            channel = await self._open_channel(peer.node)
        except ChannelClosedError:
            await deferLater(self._reactor, RETRY_S)  # A firewall may let only its own link pass.
        else:
            is_same = channel.peer.fingerprint == peer.fingerprint
            if self._followers.get(peer.node) is follower and is_same:
                channel.on_frame = partial(self._answered, follower)
                follower.channel, follower.has_answered = channel, True
            while follower.has_answered:
                follower.has_answered = False
                await deferLater(self._reactor, IDLE_S)
            channel.abort()
        follower.channel, follower.is_dialed = None, False

    def _answered(self, follower: _Follower, octets: bytes) -> None:
        follower.has_answered = True
        self._on_receipt(follower.peer, octets)

    # The follower's side

    def serve(self, channel: SideChannel) -> None:
        """Answer what comes on *channel* in a thread, until it ends."""
        work = partial(self._work, channel.peer, channel.lend())
        self._reactor.callLater(0, threading.Thread(target=work, name="express", daemon=True).start)

    def _work(self, peer: Peer, link: LentLink) -> None:
        with link:
            try:
                while True:
                    link.send(self._answer(peer, link.receive()))
            except EOFError:
                pass
            except (WireError, CodecError) as error:
                self._reactor.callFromThread(
                    self._faults.report, "bad_frames", f"node {peer.node}", f"sent {error}"
                )
