"""The connections for express entries (`replication.express`): one from the leader to each follower
that gets them, for as long as the stream of changes lasts."""

import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from twisted.internet.defer import Deferred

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
    timer: Any = None

    def hang_up(self) -> None:
        """End the channel; the next frame dials again."""
        if self.timer is not None and self.timer.active():
            self.timer.cancel()
        if self.channel is not None:
            self.channel.abort()
        self.channel, self.is_dialed = None, False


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
        if (follower := self._followers.pop(peer.node, None)) is not None:
            follower.hang_up()

    def send(self, node: str, octets: bytes) -> bool:
        """Send a frame to *node*.  Return False when there is no connection; one is made then."""
        if (follower := self._followers.get(node)) is None:
            return False
        if follower.channel is not None:
            return follower.channel.send_now(octets)
        if not follower.is_dialed:
            follower.is_dialed = True
            Deferred.fromCoroutine(self._dial(follower))
        return False

    async def _dial(self, follower: _Follower) -> None:
        node, channel = follower.peer.node, None
        with suppress(ChannelClosedError):  # A firewall may let only the follower dial.
            channel = await self._open_channel(node)
        is_wanted = self._followers.get(node) is follower
        if channel and is_wanted and channel.peer.fingerprint == follower.peer.fingerprint:
            channel.on_frame = partial(self._answered, follower)
            follower.channel, follower.has_answered = channel, True
            self._watch(follower)
            return
        if channel is not None:
            channel.abort()
        if is_wanted:
            follower.timer = self._reactor.callLater(RETRY_S, follower.hang_up)

    def _watch(self, follower: _Follower) -> None:
        if follower.has_answered:
            follower.has_answered = False
            follower.timer = self._reactor.callLater(IDLE_S, self._watch, follower)
        else:
            follower.hang_up()

    def _answered(self, follower: _Follower, octets: bytes) -> None:
        follower.has_answered = True
        self._on_receipt(follower.peer, octets)

    # The follower's side

    async def serve(self, channel: SideChannel) -> None:
        """Answer what comes on *channel* in a thread, until it ends.  Raises ChannelClosedError."""
        link = await channel.lend()
        try:
            threading.Thread(target=self._work, args=(channel.peer, link), daemon=True).start()
        except RuntimeError as error:
            link.give_back()
            raise ChannelClosedError(str(error)) from error

    def _work(self, peer: Peer, link: LentLink) -> None:
        try:
            while True:
                link.send(self._answer(peer, link.receive()))
        except EOFError:
            pass
        except (WireError, CodecError) as error:
            who = f"node {peer.node}"
            self._reactor.callFromThread(self._faults.report, "bad_frames", who, f"sent {error}")
        finally:
            link.give_back()
