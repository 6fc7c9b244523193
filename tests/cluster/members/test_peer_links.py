"""The links between nodes, on real loopback sockets."""

import os
import random
import socket
from pathlib import Path

import msgspec
from twisted.internet import reactor
from twisted.internet.defer import DeferredList, ensureDeferred
from twisted.internet.protocol import ClientFactory, Protocol
from twisted.internet.task import LoopingCall

from dns_node.cluster.members import side_channel
from dns_node.cluster.members.authentication import UNKNOWN, find_token
from dns_node.cluster.members.frames import DATA, HELLO, REFUSAL, compose_frame
from dns_node.cluster.members.hello import Hello, PeerRefusal, compose_hello, compose_refusal
from dns_node.cluster.members.link_sockets import connect
from dns_node.cluster.members.location import split_location
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.members.side_connections import CHANNELS_OF_PEER_MAX
from dns_node.cluster.members.unauthenticated_peers import PLACES, SLOTS_PER_NETWORK
from dns_node.cluster.operations.join_tokens import make_token, token_key
from dns_node.diagnostics.errors import InputError
from dns_node.store.private_files import save_file
from tests.cluster.members.links import Link, LinkCase, coroutine, introduce, new_key, until


class Raw(Protocol):
    """The end of a connection that does only what the test says, and records what arrives."""

    def __init__(self):
        self.received = b""
        self.is_lost = False

    @property
    def received_octets(self):
        return len(self.received)

    def note_partial_frame(self):
        pass

    def dataReceived(self, data):
        """Note the octets."""
        self.received += data

    def connectionLost(self, reason):
        """Note the end."""
        self.is_lost = True


class TestTransport(LinkCase):
    """One test for each guarantee of the links."""

    async def stranger(self, link: Link, key=None, is_plain: bool = False) -> Raw:
        """Return a raw connection to *link*, over TLS with *key* or a fresh one, or *is_plain*."""
        raw = Raw()
        factory = ClientFactory()
        factory.noisy = False
        factory.buildProtocol = lambda address: raw
        if is_plain:
            host, port = split_location(link.transport.location)
            reactor.connectTCP(host, port, factory)
        else:
            await connect(reactor, link.transport.location, factory, key or new_key())
        await until(lambda: raw.transport is not None)
        self.addCleanup(lambda: raw.is_lost or raw.transport.abortConnection())
        return raw

    @coroutine
    async def test_three_nodes_connect_each_to_each_once(self):
        links = [await self.link(node) for node in ("0", "1", "10")]
        introduce(*links)
        await until(lambda: all(len(link.connected) == 2 for link in links))
        assert all(len(link.events) == 2 for link in links)
        assert links[0].transport.counts["dials"] == 0

    @coroutine
    async def test_frames_arrive_whole_and_in_order(self):
        low, high = await self.connected_pair()
        frames = [bytes([n % 256]) * (n * 997 % 70_000) for n in range(100)]
        for frame in frames:
            assert low.transport.send("1", frame)
        await until(lambda: len(high.frames) == 100)
        assert [octets for _, octets in high.frames] == frames

    @coroutine
    async def test_a_frame_of_8_mib_passes(self):
        low, high = await self.connected_pair()
        frame = random.Random(1).randbytes(8 << 20)
        assert high.transport.send("0", frame)
        await until(lambda: low.frames)
        assert low.frames == [("1", frame)]

    @coroutine
    async def test_a_node_on_all_addresses_is_reached_by_ipv4_too(self):
        low = await self.link("0", listen="[::]:0")
        high = await self.link("1")
        _, port = split_location(low.transport.location)
        high.transport.set_peers({"0": (f"127.0.0.1:{port}",)})
        await until(lambda: low.connected and high.connected)
        assert low.transport.peers()["1"].address.startswith("127.0.0.1:")

    @coroutine
    async def test_send_never_calls_back_and_says_no_to_a_stranger(self):
        low, high = await self.connected_pair()
        assert not low.transport.send("7", b"x")
        low.transport.send("1", b"x")
        assert high.frames == []
        await until(lambda: high.frames)

    @coroutine
    async def test_send_says_no_when_8_mib_wait_for_a_peer_that_does_not_read(self):
        link = await self.link("0")
        raw = await self.stranger(link)
        raw.transport.write(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        await until(lambda: link.connected)
        raw.transport.pauseProducing()
        sent = 0
        while link.transport.send("5", bytes(1 << 20)) and sent < 100:
            sent += 1
        assert 8 <= sent <= 20
        assert link.transport.counts["frames_dropped"] == 1

    @coroutine
    async def test_learner_dials_a_voter_of_greater_id(self):
        voter = await self.link("9")
        learner = await self.link("3", role="learner")
        learner.transport.set_peers({"9": (voter.transport.location,)})
        await until(lambda: learner.connected and voter.connected)
        assert voter.transport.peers()["3"].role == "learner"

    @coroutine
    async def test_simultaneous_connects_end_in_one_connection(self):
        low, high = await self.link("0", role="learner"), await self.link("1")
        introduce(low, high)
        await until(lambda: low.connected and high.connected)
        # Frames pass in both directions, whichever connection was kept.
        await until(lambda: low.transport.send("1", b"a") and high.frames)
        await until(lambda: high.transport.send("0", b"b") and low.frames)
        assert list(low.transport.peers()) == ["1"]
        for link in (low, high):
            events = [event for event, _ in link.events]
            assert events == ["up", "down"] * (len(events) // 2) + ["up"]

    @coroutine
    async def test_newer_connection_of_a_peer_ends_the_older_first(self):
        link = await self.link("0")
        hello = compose_frame(HELLO, compose_hello(Hello(node="5")))
        key = new_key()
        older = await self.stranger(link, key)
        older.transport.write(hello)
        await until(lambda: link.connected)
        newer = await self.stranger(link, key)
        newer.transport.write(hello + compose_frame(DATA, b"new"))
        await until(lambda: link.frames)
        await until(lambda: older.is_lost)
        assert link.events == [("up", "5"), ("down", "5"), ("up", "5")]
        assert not newer.is_lost

    @coroutine
    async def test_dials_again_after_the_peer_has_gone_and_come_back(self):
        low = await self.link("0")
        high = await self.link("1")
        introduce(low, high)
        await until(lambda: low.connected)
        location = low.transport.location
        await low.transport.stop()
        await until(lambda: not high.connected)
        await self.link("0", listen=location)
        await until(lambda: high.connected)

    @coroutine
    async def test_different_clusters_refuse_each_other_and_both_say_so(self):
        low = await self.link("0", cluster_uuid="cluster-a")
        high = await self.link("1", cluster_uuid="cluster-b")
        introduce(low, high)
        await until(lambda: high.transport.counts["refused_cluster"] >= 2)
        await until(lambda: low.transport.counts["refused_cluster"] >= 1)
        assert not low.events
        assert not high.events

    @coroutine
    async def test_a_node_without_a_cluster_may_talk_to_one_with(self):
        low, high = await self.link("0", cluster_uuid="c"), await self.link("1", virgin=True)
        introduce(low, high)
        await until(lambda: low.connected and high.connected)
        assert high.transport.peers()["0"].cluster_uuid == "c"
        assert low.transport.peers()["1"].virgin

    @coroutine
    async def test_a_later_hello_updates_the_peer(self):
        low, high = await self.connected_pair()
        low.hello["cluster_uuid"] = "c"
        low.transport.send_hello()
        await until(lambda: high.transport.peers()["0"].cluster_uuid == "c")

    @coroutine
    async def test_a_change_while_the_first_hello_awaits_its_answer_reaches_the_peer(self):
        low, high = await self.link("0"), await self.link("1", calm=False)

        def admit(peer, kind):
            if not peer.is_calm:
                high.hello["calm"] = True
                high.transport.send_hello()

        low.admit = admit
        introduce(low, high)
        await until(lambda: low.connected and low.transport.peers()["1"].is_calm)

    @coroutine
    async def test_reaching_oneself_is_refused(self):
        link = await self.link("1")
        link.transport.set_peers({"0": (link.transport.location,)})
        await until(lambda: link.transport.counts["refused_self"])
        assert not link.events

    @coroutine
    async def test_wrong_node_at_an_address_is_refused(self):
        other, link = await self.link("2"), await self.link("3")
        link.transport.set_peers({"1": (other.transport.location,)})
        await until(lambda: link.transport.counts["refused_wrong-node"])
        assert not link.connected

    @coroutine
    async def test_admit_has_the_last_word_and_the_peer_is_told(self):
        low, high = await self.link("0"), await self.link("1")
        low.admit = lambda peer, kind: PeerRefusal("removed", "node 1 was removed")
        introduce(low, high)
        await until(lambda: high.refusals)
        assert high.refusals[0] == (low.key.fingerprint, "removed")

    @coroutine
    async def test_refuse_disconnects_and_tells(self):
        low, high = await self.connected_pair()
        low.transport.refuse("1", "removed", "node 1 was removed from the cluster")
        assert low.events[-1] == ("down", "1")
        await until(lambda: (low.key.fingerprint, "removed") in high.refusals)

    @coroutine
    async def test_occupied_port_is_an_input_error_that_names_it_and_the_cure(self):
        first = await self.link("0")
        try:
            second = Link("1", listen=first.transport.location).transport
            self.addCleanup(second.stop)
            await second.start()
        except InputError as error:
            assert first.transport.location in str(error)
            assert "ss -ltnp" in str(error)
        else:
            raise AssertionError("two listeners at one address")

    @coroutine
    async def test_side_connection_carries_frames_both_ways(self):
        low, high = await self.link("0"), await self.link("1")
        served, token = [], make_token(bytes(32), bytes(16))

        async def serve(kind, channel):
            key = find_token(channel.peer, high.key.fingerprint, [token_key(token)])
            served.append((kind, channel.peer.node, key))
            await channel.send(b"answer to " + await channel.receive())
            channel.close()

        high.on_request = serve
        channel = await low.transport.request("join", high.transport.location, token=token)
        await channel.send(b"question")
        assert await channel.receive() == b"answer to question"
        assert served == [("join", "0", token_key(token))]
        try:
            await channel.receive()
        except ChannelClosedError:
            pass
        else:
            raise AssertionError("the channel goes on after its end")
        assert not low.events

    @coroutine
    async def test_a_request_that_cannot_save_a_file_ends_without_an_internal_error(self):
        low, high = await self.link("0"), await self.link("1")

        async def serve(kind, channel):
            save_file(Path(os.devnull, "keys"), await channel.receive())

        high.on_request = serve
        channel = await low.transport.request("snapshot", high.transport.location, "1")
        await channel.send(b"keys")
        with self.assertRaises(ChannelClosedError):
            await channel.receive()
        assert high.transport.counts["requests_ended"] == 1
        assert not self.flushLoggedErrors()

    @coroutine
    async def test_side_connection_holds_the_sender_until_the_receiver_reads(self):
        low, high = await self.link("0"), await self.link("1")
        progress = []

        async def serve(kind, channel):
            for number in range(64):
                await channel.send(bytes([number]) * (1 << 20))
                progress.append(number)
            channel.close()

        high.on_request = serve
        channel = await low.transport.request("snapshot", high.transport.location, "1")
        await until(lambda: channel._connection.is_reading_paused)
        assert len(progress) < 40
        for number in range(64):
            assert await channel.receive() == bytes([number]) * (1 << 20)

    @coroutine
    async def test_a_side_connection_that_nobody_reads_ends(self):
        self.patch(side_channel, "UNREAD_S_MAX", 0.2)
        low, high = await self.link("0"), await self.link("1")
        ends = []

        async def serve(kind, channel):
            try:
                while True:
                    await channel.send(bytes(1 << 20))
            except ChannelClosedError as error:
                ends.append(str(error))

        high.on_request = serve
        await low.transport.request("snapshot", high.transport.location, "1")
        await until(lambda: ends)
        assert "read nothing" in ends[0]
        await until(lambda: not high.transport.channels())

    @coroutine
    async def test_no_peer_occupies_all_places_for_side_connections(self):
        seed, greedy, other = [await self.link(node) for node in "012"]
        seed.on_request = lambda kind, channel: None
        for _ in range(CHANNELS_OF_PEER_MAX):
            await greedy.transport.request("snapshot", seed.transport.location, "0")
        try:
            await greedy.transport.request("snapshot", seed.transport.location, "0")
        except ChannelClosedError as error:
            assert "too many" in str(error)
        else:
            raise AssertionError("it got one more place")
        await other.transport.request("join", seed.transport.location)

    @coroutine
    async def test_request_to_nobody_says_who_can_not_be_reached(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            location = f"127.0.0.1:{unused.getsockname()[1]}"
            link = await self.link("0")
            try:
                await link.transport.request("join", location)
            except ChannelClosedError as error:
                assert location in str(error)
            else:
                raise AssertionError("somebody answered")

    @coroutine
    async def test_garbage_ends_its_connection_and_nothing_else(self):
        low, high = await self.connected_pair()
        rng = random.Random(7)
        garbage = [
            b"GET / HTTP/1.0\r\n\r\n",
            bytes(5),
            compose_frame(DATA, b"no hello before this"),
            compose_frame(HELLO, b"\x80"),
            compose_frame(HELLO, msgspec.msgpack.encode({"node": "../x", "role": 3})),
            b"\x7f\xff\xff\xff" + bytes(9),
            compose_frame(HELLO, b"\x91" * 4000),
            *(b"\x00\x00\x00\x40\x01" + rng.randbytes(80) for _ in range(20)),
            *(rng.randbytes(rng.randrange(8, 200)) for _ in range(20)),
        ]
        for octets in garbage:
            raw = await self.stranger(low)
            raw.transport.write(octets)
            raw.transport.loseConnection()
            await until(lambda raw=raw: raw.is_lost)
        await until(lambda: low.transport.counts["bad_octets"] >= 7)
        assert low.transport.send("1", b"still here")
        await until(lambda: high.frames)
        assert low.events == [("up", "1")]

    @coroutine
    async def test_oversized_frame_of_an_accepted_peer_ends_the_connection(self):
        link = await self.link("0")
        raw = await self.stranger(link)
        raw.transport.write(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        await until(lambda: link.connected)
        raw.transport.write((8 << 20).to_bytes(4, "big")[:3] + b"\x02\x02")
        await until(lambda: raw.is_lost)
        assert link.events == [("up", "5"), ("down", "5")]
        assert link.frames == []

    @coroutine
    async def test_a_part_of_a_frame_is_reported_before_the_rest_arrives(self):
        link = await self.link("0")
        raw = await self.stranger(link)
        raw.transport.write(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        await until(lambda: link.connected)
        link.arriving.clear()
        frame = compose_frame(DATA, bytes(1000))
        raw.transport.write(frame[:500])
        await until(lambda: link.arriving == ["5"])
        raw.transport.write(frame[500:])
        await until(lambda: link.frames == [("5", bytes(1000))])

    @coroutine
    async def test_silent_strangers_push_each_other_out_and_peers_still_get_in(self):
        low = await self.link("0")
        strangers = [await self.stranger(low, is_plain=True) for _ in range(40)]
        await until(lambda: sum(raw.is_lost for raw in strangers) == 40 - SLOTS_PER_NETWORK)
        high = await self.link("1")
        introduce(low, high)
        await until(lambda: low.connected and high.connected)

    @coroutine
    async def test_members_connect_again_in_a_flood_of_single_octets_from_their_own_address(self):
        low, high = await self.connected_pair()

        attempts = []

        async def connect_and_send_an_octet():
            raw = await self.stranger(low, is_plain=True)
            raw.transport.write(b"\x16")

        # The last attempts may still be connecting when the test ends.
        self.addCleanup(lambda: DeferredList(attempts, consumeErrors=True))
        flood = LoopingCall(lambda: attempts.append(ensureDeferred(connect_and_send_an_octet())))
        self.addCleanup(lambda: flood.running and flood.stop())
        flood.start(0.002)
        await until(lambda: low.transport.counts["strangers_pushed_out"] > PLACES)
        for _ in range(3):
            before = len(low.events)
            low.transport.refuse("1", "busy", "come again")
            await until(lambda before=before: len(low.events) > before + 1)
        flood.stop()
        assert not low.transport.counts["handshakes_refused"]

    @coroutine
    async def test_a_stranger_hears_nothing_before_it_is_accepted(self):
        link = await self.link("0", cluster_uuid="secret-cluster")
        link.admit = lambda peer, kind: UNKNOWN
        silent, refused = await self.stranger(link), await self.stranger(link)
        refused.transport.write(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        await until(lambda: refused.is_lost)
        assert refused.received == compose_frame(REFUSAL, compose_refusal(UNKNOWN))
        assert silent.received == b""
