"""Unwanted traffic on the raft port: refused, counted and logged, without any other effect.

docs/reference/security.md lists the attacks; those on whole members are in test_usurpers.py.
"""

import os
import pickle
import random
import shutil
import tempfile
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import msgspec
import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from OpenSSL import SSL, crypto
from twisted.internet import reactor
from twisted.internet.protocol import ClientFactory, Protocol
from twisted.logger import formatEvent, globalLogPublisher

from dns_node.cluster.members import node_key
from dns_node.cluster.members.frames import DATA, HELLO, compose_frame
from dns_node.cluster.members.hello import Hello, compose_hello
from dns_node.cluster.members.link_sockets import split_location
from dns_node.cluster.operations.command import Applied, Command, compose_command
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.records import Add
from dns_node.cluster.replication import proposer
from dns_node.cluster.replication.proposer import Forward, Refusal
from dns_node.cluster.replication.raft_messages import (
    Ack,
    Envelope,
    HealthReport,
    RequestVote,
    ResponseVote,
    TimeoutNow,
    compose_raft_frame,
)
from dns_node.store.layout import STORE_SCHEMA
from tests.cluster.members.links import (
    LinkCase,
    coroutine,
    free_locations,
    introduce,
    new_key,
    until,
)
from tests.cluster.members.members import MemberCase
from tests.simulation.cluster import FakePeer

PROBES = 10


class Bomb:
    """Creates a directory when it is unpickled."""

    def __init__(self, path):
        self.path = path

    def __reduce__(self):
        return os.mkdir, (self.path,)


class Stranger(Protocol):
    """A raw connection that sends *octets* at once and records when it was closed."""

    def __init__(self, octets):
        self.octets = octets
        self.is_lost = False

    def connectionMade(self):
        """Send."""
        self.transport.write(self.octets)

    def connectionLost(self, reason):
        """Note it."""
        self.is_lost = True


class ContextFactory:
    """TLS with the key of a NodeKey, or none, believing everything."""

    def __init__(self, key=None):
        self.context = SSL.Context(SSL.TLS_CLIENT_METHOD) if key is None else key._context

    def getContext(self):  # noqa: N802
        """Return the context."""
        return self.context


class Warnings(list):
    """The warnings logged during a test."""

    def __init__(self, test):
        super().__init__()
        globalLogPublisher.addObserver(self._note)
        test.addCleanup(globalLogPublisher.removeObserver, self._note)

    def _note(self, event):
        if event["log_level"].name == "warn":
            self.append(formatEvent(event))


class TestKeptOut(LinkCase):
    """Two nodes, and clients that don't speak the protocol."""

    async def pair(self):
        """Return two connected links, and the warnings from now on."""
        links = await self.connected_pair()
        return *links, Warnings(self)

    async def intrude(self, link, octets, context=None):
        """Connect a stranger to *link*, and wait until it is disconnected."""
        stranger = Stranger(octets)
        factory = ClientFactory()
        factory.noisy = False
        factory.buildProtocol = lambda address: stranger
        host, port = split_location(link.transport.location)
        if context is None:
            reactor.connectTCP(host, port, factory)
        else:
            reactor.connectSSL(host, port, factory, context)
        await until(lambda: stranger.is_lost, "it was not cut off")

    async def is_unharmed(self, low, high, warnings, name):
        """Check that the case *name* was counted and logged, and that nothing else happened."""
        await until(lambda: low.transport.counts[name], f"{name} was not counted")
        assert any("the connection is closed" in text for text in warnings), warnings
        assert low.events == [("up", "1")]
        assert low.frames == []
        assert high.transport.send("0", b"still here")
        await until(lambda: low.frames == [("1", b"still here")])

    @coroutine
    async def test_a_peer_without_a_key_is_kept_out(self):
        low, high, warnings = await self.pair()
        await self.intrude(low, b"anything", ContextFactory())
        await self.is_unharmed(low, high, warnings, "tls_failed")

    @coroutine
    async def test_tls_below_1_3_is_kept_out(self):
        low, high, warnings = await self.pair()
        context = ContextFactory(new_key())
        context.context.set_max_proto_version(SSL.TLS1_2_VERSION)
        await self.intrude(low, b"anything", context)
        await self.is_unharmed(low, high, warnings, "tls_failed")

    @coroutine
    async def test_plain_octets_pickles_and_noise_are_kept_out(self):
        low, high, warnings = await self.pair()
        place = Path(tempfile.mkdtemp(prefix="dns-node-bomb-"))
        self.addCleanup(shutil.rmtree, place, True)
        target = place / "made-by-a-pickle"
        bomb = pickle.dumps(Bomb(str(target)))
        rng = random.Random(3)
        for octets in (bomb, compose_frame(HELLO, bomb), rng.randbytes(500), b"\x16\x03\x01"):
            if len(octets) < 5:
                octets += bytes(64)
            await self.intrude(low, octets)
        for octets in (
            compose_frame(HELLO, bomb),
            compose_frame(DATA, bomb),
            b"\x7f\xff\xff\xff" + bytes(9),
            *(b"\x00\x00\x00\x40\x01" + rng.randbytes(80) for _ in range(PROBES)),
        ):
            await self.intrude(low, octets, ContextFactory(new_key()))
        assert low.transport.counts["tls_failed"]
        await self.is_unharmed(low, high, warnings, "bad_octets")
        assert not target.exists()

    @coroutine
    async def test_a_certificate_that_cant_be_read_proves_no_key(self):
        low, high, warnings = await self.pair()
        admitted = []
        low.admit = lambda peer, kind: admitted.append(peer)
        for version in (b"\0", b"\5"):  # OpenSSL takes them.
            private = ec.generate_private_key(ec.SECP256R1())
            right = node_key._envelope(private).public_bytes(Encoding.DER)
            odd = right.replace(b"\xa0\x03\x02\x01\x02", b"\xa0\x03\x02\x01" + version, 1)
            context = ContextFactory(node_key.NodeKey(private))
            context.context.use_certificate(crypto.load_certificate(crypto.FILETYPE_ASN1, odd))
            hello = Hello(node="1", cluster_uuid="", role="voter", term=0, reads=STORE_SCHEMA)
            await self.intrude(low, compose_frame(HELLO, compose_hello(hello)), context)
        assert admitted == []
        await self.is_unharmed(low, high, warnings, "tls_failed")

    @coroutine
    async def test_certificate_dates_mean_nothing(self):
        past = [datetime(1990, 1, 1, tzinfo=UTC), datetime(1990, 1, 2, tzinfo=UTC)]
        with mock.patch("dns_node.cluster.members.node_key.datetime", side_effect=past):
            old = new_key()
        low, high = await self.link("0", key=old), await self.link("1")
        introduce(low, high)
        await until(lambda: low.connected and high.connected)


class TestStrangersFrames(MemberCase):
    """Complete frames from peers that may not send them, or with contents that nobody may send."""

    async def alone(self):
        """Return a cluster of one, and a connected peer that is not a member."""
        [member], configured = await self.form(1)
        await self.put(member, "before")
        stranger = FakePeer("9", "not-bound")
        member.replica.peer_connected(stranger)
        return member, configured, stranger

    def state(self, member):
        """Return the state that no stranger may change."""
        status = member.replica.status()
        snapshot = member.machine.snapshot()
        return (
            status.role,
            status.term,
            status.revision,
            snapshot.value("key"),
            snapshot.value("evil"),
        )

    def frames_of_a_stranger(self):
        command = Command(b"e" * 16, 0, "cluster", "evil", (PutKey("evil", "done"),), node="9")
        forward = Forward(1, compose_command(command))
        bodies = [
            ("forward", msgspec.msgpack.encode(forward)),
            ("refusal", msgspec.msgpack.encode(Refusal(1, bytes(16), "no"))),
            ("status", compose_raft_frame(HealthReport(1, bytes(32)))),
        ]
        votes = (RequestVote(99, 99, 99, True), ResponseVote(1), TimeoutNow(99))
        messages = (*votes, Ack(10**6, False, True))
        bodies += [("raft", compose_raft_frame(message)) for message in messages]
        table = (10**6, (("0", 10**6, 0),))
        return [
            compose_raft_frame(Envelope(99, 10**6, 10**6, table, kind, body, 0))
            for kind, body in bodies
        ]

    @coroutine
    async def test_what_a_stranger_sends_has_no_effect_and_is_counted(self):
        member, _, stranger = await self.alone()
        warnings = Warnings(self)
        before, checkpoint = self.state(member), member.replica.progress.checkpoint
        frames = self.frames_of_a_stranger()
        for octets in frames:
            member.replica.frame_received(stranger, octets)
        assert member.replica.faults.counts["unbound_frames"] == len(frames)
        assert member.kept_out()["unbound_frames"] == len(frames)
        assert any("is not in this node's member table" in text for text in warnings)
        await self.put(member, "before")
        assert self.state(member)[:2] == before[:2]
        assert self.state(member)[4] is None
        assert member.replica.progress.checkpoint - checkpoint < 100
        assert not member.replica.status().alarms

    @coroutine
    async def test_noise_and_pickles_in_frames_stop_nothing(self):
        members, _ = await self.form(2)
        one, other = members
        peer = FakePeer(other.replica.node, other.key.fingerprint)
        target = self.place / "made-by-a-pickle"
        bomb, rng = pickle.dumps(Bomb(str(target))), random.Random(5)
        bodies = [bomb, b"", b"\x91" * 5000, *(rng.randbytes(60) for _ in range(PROBES))]
        warnings = Warnings(self)
        before = one.replica.faults.counts["bad_frames"]
        kinds = ("raft", "forward", "refusal", "status", "welcome", "behind", "nonsense")
        for body in bodies:
            one.replica.frame_received(peer, body)
            for kind in kinds:
                octets = compose_raft_frame(Envelope(1, 0, 0, None, kind, body, 0))
                one.replica.frame_received(peer, octets)
                one.replica.frame_received(peer, octets[: len(octets) // 2])
        counts = one.replica.faults.counts
        assert counts["bad_frames"] - before > 4 * len(bodies)
        assert sum("sent a malformed" in text for text in warnings) == 1, "it floods the log"
        assert one.replica.status().role != "stopped", one.replica.status().why
        await self.put(one, "still here")
        await self.all_have(members, "still here")
        assert not target.exists()

    async def send_forward(self, member, peer, owner):
        """Have *peer* hand on a command that adds a record at *owner*."""
        add = Add(owner, 1, 60, (b"\1\2\3\4",), 60)
        octets = compose_command(Command(os.urandom(16), 0, "t", "t", (add,), node=peer.node))
        body = msgspec.msgpack.encode(Forward(1, octets))
        frame = compose_raft_frame(Envelope(1, 0, 0, None, "forward", body, 0))
        member.replica.frame_received(peer, frame)

    @coroutine
    async def test_values_that_the_program_fails_on_cut_off_the_peer_and_stop_nothing(self):
        members, _ = await self.form(2)
        leader = next(m for m in members if m.replica.node == m.replica.status().leader)
        other = next(member for member in members if member is not leader)
        peer = FakePeer(other.replica.node, other.key.fingerprint)
        await self.send_forward(leader, peer, b"")
        self.patch(proposer, "find_malformed_value", lambda command: "")
        warnings, expelled = Warnings(self), []
        self.patch(leader.links, "refuse", lambda node, code, why: expelled.append(node))
        for _ in range(PROBES):
            await self.send_forward(leader, peer, b"")
        assert expelled == [other.replica.node] * PROBES
        assert sum("invalid values" in text for text in warnings) == 1
        assert leader.replica.status().role == "leader", leader.replica.status().why
        await self.put(other, "still here")
        await self.all_have(members, "still here")

    @coroutine
    async def test_a_fault_in_the_nodes_own_state_stops_its_replication(self):
        members, _ = await self.form(2)
        leader = next(m for m in members if m.replica.node == m.replica.status().leader)
        other = next(member for member in members if member is not leader)
        peer = FakePeer(other.replica.node, other.key.fingerprint)
        halted = []
        self.patch(leader.replica, "_halt", halted.append)
        self.patch(leader.replica.proposer, "_queue", None)
        await self.send_forward(leader, peer, b"\1a\0")
        assert "internal error" in halted[0]
        assert self.flushLoggedErrors(AttributeError)


class TestNoPickle(MemberCase):
    """Everything that a cluster does, with unpickling forbidden."""

    @pytest.mark.long
    @coroutine
    async def test_no_pickle_is_loaded_from_a_socket_or_a_file(self):
        loaded = []

        def refuse(*_, **__):
            loaded.append(True)
            raise AssertionError("a pickle was loaded")

        for name in ("load", "loads", "Unpickler", "_load", "_loads", "_Unpickler"):
            self.patch(pickle, name, refuse)
        members, configured = await self.form(3)
        for number in range(5):
            await self.put(members[number % 3], str(number))
        await self.all_have(members, "4")
        # From the disk again, as a snapshot, by a token, and away again.
        await self.stop(members[2])
        members[2] = await self.start("2", configured)
        await self.put(members[2], "restarted")
        await until(lambda: all(m.replica.status().log_entries == 0 for m in members))
        joiner = await self.start("j", {}, free_locations(1)[0])
        await joiner.join(configured["0"], await self.token(members[0]))
        await self.all_have([joiner], "restarted")
        await self.settled([*members, joiner])
        leader = members[0].replica.status().leader
        assert isinstance(await joiner.changes.remove(leader), Applied)
        stay = [m for m in [*members, joiner] if m.replica.node != leader]
        await self.settled(stay)
        await self.put(stay[0], "after the leader left")
        await self.all_have(stay, "after the leader left")
        assert not loaded
