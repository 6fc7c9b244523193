"""The timeouts of a side channel follow its progress. The test controls the clock."""

import socket
from types import SimpleNamespace

import pytest
from twisted.internet.defer import Deferred
from twisted.internet.task import Clock
from twisted.internet.testing import StringTransport

from dns_node.cluster.members.frames import DATA, HELLO, PING, compose_frame
from dns_node.cluster.members.hello import Hello, compose_hello
from dns_node.cluster.members.join_service import DELIVERY_S, JoinService
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.members.side_channel import (
    UNREAD_S_MAX,
    ChannelClosedError,
    acknowledged_octets,
)
from tests.cluster.members.links import Link, LinkCase, coroutine, until
from tests.worlds import WORLD

TIMEOUT_S = 30
OCTETS_PER_S = 4000


class SlowLink:
    """A side channel on which the test decides when octets arrive and leave.

    Its frames go nowhere, but the socket beneath it is real: `let_leave` sends octets through it.
    """

    def __init__(self, near, far):
        self.clock = Clock()
        self._near, self._far = near, far
        link = Link("0")
        link.on_request = lambda kind, channel: None
        links = PeerLinks(
            self.clock, "127.0.0.1:1", lambda: link.hello, link.key, link.callbacks, WORLD.rng
        )
        self.wire = StringTransport()
        self.wire.transport = SimpleNamespace(getHandle=lambda: near)
        self.connection = links.make_connection(None)
        self.connection.makeConnection(self.wire)
        hello = Hello(node="5", kind="snapshot")
        self.connection.dataReceived(compose_frame(HELLO, compose_hello(hello)))
        [self.channel] = links.channels()

    def let_leave(self, seconds):
        """Let *seconds* pass, during which the peer keeps acknowledging octets."""
        for _ in range(int(seconds)):
            self._near.sendall(bytes(OCTETS_PER_S))
            self._far.recv(OCTETS_PER_S, socket.MSG_WAITALL)
            self._far.sendall(b"x")  # This carries the acknowledgement.
            self._near.recv(1)
            self.clock.advance(1)

    def idle(self, seconds):
        """Let *seconds* pass, during which only pings arrive."""
        for _ in range(int(seconds)):
            self.connection.dataReceived(compose_frame(PING, b""))
            self.clock.advance(1)


@pytest.fixture
def link():
    """Return a `SlowLink`."""
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as near,
        listener.accept()[0] as far,
    ):
        yield SlowLink(near, far)


def start(coroutine):
    """Start *coroutine*, and return a list that gets its result or the type of its exception."""
    outcome = []
    running = Deferred.fromCoroutine(coroutine)
    running.addCallbacks(outcome.append, lambda failure: outcome.append(failure.type))
    return outcome


def test_a_frame_may_take_longer_than_the_timeout_while_it_is_arriving(link):
    outcome = start(link.channel.receive(TIMEOUT_S))
    frame = compose_frame(DATA, bytes(1 << 20))
    for at in range(0, len(frame), OCTETS_PER_S):
        link.clock.advance(1)
        link.connection.dataReceived(frame[at : at + OCTETS_PER_S])
    assert outcome == [bytes(1 << 20)]


def test_a_frame_that_stops_arriving_times_out(link):
    outcome = start(link.channel.receive(TIMEOUT_S))
    link.connection.dataReceived(compose_frame(DATA, bytes(1 << 20))[:-1])
    link.clock.pump([TIMEOUT_S] * 2)
    assert outcome == [ChannelClosedError]


def test_pings_are_not_progress(link):
    outcome = start(link.channel.receive(TIMEOUT_S))
    link.idle(TIMEOUT_S)
    assert outcome == [ChannelClosedError]


def test_the_wait_for_an_answer_lasts_while_earlier_frames_are_leaving(link):
    outcome = start(link.channel.receive(TIMEOUT_S))
    link.let_leave(3 * TIMEOUT_S)
    assert outcome == []
    link.idle(2 * TIMEOUT_S)
    assert outcome == [ChannelClosedError]


def test_sending_waits_for_a_full_buffer_while_octets_are_leaving(link):
    link.connection.pauseProducing()
    outcome = start(link.channel.send(b"frame"))
    link.let_leave(3 * UNREAD_S_MAX)
    assert outcome == []
    link.idle(2 * UNREAD_S_MAX)
    assert outcome == [ChannelClosedError]


def test_the_reply_to_a_join_is_not_cut_off_while_it_is_leaving(link):
    leaderless = SimpleNamespace(is_leading=lambda: False, leader=lambda: None, members=dict)
    service = JoinService("0", "", leaderless, dict, dict, {}, tuple)
    outcome = start(service.serve_join(link.channel))
    link.let_leave(3 * DELIVERY_S)
    assert not link.wire.disconnected
    link.idle(2 * DELIVERY_S)
    assert link.wire.disconnected
    assert outcome == [None]


class TestRealConnection(LinkCase):
    """The kernel's counter is found beneath TLS, on both sides of a connection."""

    @coroutine
    async def test_octets_that_the_peer_has_taken_are_counted(self):
        low, high = await self.link("0"), await self.link("1")
        high.on_request = lambda kind, channel: None
        dialed = await low.transport.request("snapshot", high.transport.location, "1")
        for channel in (dialed, *high.transport.channels()):
            transport = channel._connection.transport
            assert acknowledged_octets(transport) < 100_000
            await channel.send(bytes(100_000))
            await until(lambda transport=transport: acknowledged_octets(transport) > 100_000)
