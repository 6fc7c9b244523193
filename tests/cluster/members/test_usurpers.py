"""Attackers that speak the protocol but are not members, or exceed their rights, against every kind
of node.

Each of these attacks changed records or read a whole store at a time when ids and uuids were
trusted.
"""

import os
from collections import Counter

import msgspec
import pytest
from twisted.internet import reactor
from twisted.internet.protocol import ClientFactory, Protocol

from dns_node.cluster.members.authentication import UNKNOWN
from dns_node.cluster.members.frames import DATA, HELLO, compose_frame
from dns_node.cluster.members.hello import Hello, compose_hello
from dns_node.cluster.members.join_reply import Welcome
from dns_node.cluster.members.link_sockets import connect
from dns_node.cluster.members.membership_driver import DISCOVERY_S
from dns_node.cluster.operations.command import Applied, Command, compose_command, compose_entry
from dns_node.cluster.operations.join_tokens import prove, token_key
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import PutToken
from dns_node.cluster.replication.proposer import Forward
from dns_node.cluster.replication.raft_messages import (
    ALIVE,
    AppendEntries,
    Envelope,
    RequestVote,
    compose_raft_frame,
)
from dns_node.diagnostics.errors import InputError
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member
from tests.cluster.members.links import coroutine, free_locations, new_key, until
from tests.cluster.members.members import MemberCase, common_leader
from tests.cluster.members.test_intruders import Warnings

pytestmark = pytest.mark.long


class Intruder(Protocol):
    """Sends *octets* at once, whatever the other side says, and records the answer."""

    received_octets = 0

    def note_partial_frame(self):
        pass

    def __init__(self, octets):
        self.octets, self.received, self.is_lost = octets, b"", False

    def connectionMade(self):
        """Send."""
        self.transport.write(self.octets)

    def dataReceived(self, data):
        """Note it."""
        self.received += data

    def connectionLost(self, reason):
        """Note the end."""
        self.is_lost = True


class TestUsurpers(MemberCase):
    """Attacks on the leader, a follower, an edge, and a cluster of one."""

    async def everybody(self):
        """Return a leader, a follower and an edge."""
        roles = {"0": "voter", "1": "voter", "e": "edge"}
        configured = dict(zip(roles, free_locations(3), strict=True))
        members = {node: await self.start(node, configured, roles=roles) for node in roles}
        await until(lambda: all(self.are_known(m, roles) for m in members.values()))
        await self.put(members["0"], "before")
        await self.all_have(members.values(), "before")
        return members, configured

    def are_known(self, member, roles):
        """Return whether *member* knows its cluster's uuid, and all members with their keys."""
        table = {node: role for node, (key, role) in member.replica.members.items() if key}
        return table == roles and member.members.cluster_uuid

    def speech(self, member, node, kind="raft"):
        """Return the frames of an attacker that poses as *node* to lead, change records or get the
        store; it knows everything that a node can know, and more."""
        status = member.replica.status()
        term, last = status.term + 50, member.replica.journal.last_index
        command = Command(os.urandom(16), 0, "ctl", "root", (PutKey("key", "forged"),), node=node)
        entry = b"\0" + msgspec.msgpack.encode((0, (compose_entry((command,)),)))
        last_term = member.replica.journal.term_at(last)
        append = AppendEntries(term, last + 1, last, last_term, ((entry, last + 1, term),))
        forward = msgspec.msgpack.encode(Forward(1, compose_command(command)))
        linked = member.links.peers().get(node)
        hello = Hello(
            node=node,
            kind=kind,
            cluster_uuid=member.members.cluster_uuid,
            role="voter",
            term=term,
            schema=member.log.schema(),
            reads=STORE_SCHEMA,
            instance=linked.instance if linked else b"",
        )
        messages = (ALIVE, RequestVote(term, last + 9, term), append)
        frames = [("raft", compose_raft_frame(message)) for message in messages]
        frames += [("forward", forward)]
        return compose_frame(HELLO, compose_hello(hello)) + b"".join(
            compose_frame(DATA, compose_raft_frame(Envelope(term, 0, 0, None, name, body, 0)))
            for name, body in frames
        )

    async def attack(self, member, key, octets):
        """Send *octets* to *member* with *key*; return what it answered before it disconnected."""
        intruder = Intruder(octets)
        factory = ClientFactory()
        factory.noisy = False
        factory.buildProtocol = lambda address: intruder
        await connect(reactor, member.links.location, factory, key)
        await until(lambda: intruder.is_lost, "it was not cut off")
        return intruder.received

    async def attack_in_one_term(self, member, key, node, kind="raft"):
        """Pose as *node*, and check that *member* keeps its term; return the answer to each try.

        A stall of the process can start an election too, but not at every try.
        """
        answers = []
        for _ in range(3):
            await until(lambda: common_leader(self.running))
            term = member.replica.status().term
            answers.append(await self.attack(member, key, self.speech(member, node, kind)))
            if member.replica.status().term == term:
                return answers
        raise AssertionError("the attack changes the term")

    @coroutine
    async def test_a_key_that_is_no_members_changes_nothing_and_learns_nothing(self):
        members, _ = await self.everybody()
        warnings = Warnings(self)
        for member in members.values():
            answers = []
            for node in ("stranger", *members):
                if node == member.replica.node:
                    continue
                for kind in ("raft", "snapshot", "key", "join"):
                    answers += await self.attack_in_one_term(member, new_key(), node, kind)
            for said in answers:
                assert member.members.cluster_uuid.encode() not in said
                assert len(said) < 400, said
            counts = member.kept_out()
            refused = sum(n for name, n in counts.items() if name.startswith("refused"))
            assert refused == len(answers) >= 12, counts
        assert any("belongs to no member" in text for text in warnings), warnings
        await self.put(members["1"], "after")
        await self.all_have(members.values(), "after")

    @coroutine
    async def test_a_cluster_of_one_has_no_port_until_a_token_is_made(self):
        [alone], configured = await self.form(1)
        assert not alone.links.is_listening
        later_ms = alone.replica.progress.now_ms() + 60_000
        assert isinstance(await self.propose(alone, PutToken(b"t" * 32, later_ms)), Applied)
        await until(lambda: alone.links.is_listening)
        said = await self.attack(alone, new_key(), self.speech(alone, "stranger"))
        assert alone.members.cluster_uuid.encode() not in said
        assert alone.kept_out()["refused_removed"] == 1

    @coroutine
    async def test_the_key_of_a_removed_member_opens_nothing(self):
        members, _ = await self.form(3)
        await self.put(members[0], "before")
        leader = members[0].replica.status().leader
        removed = next(member for member in members if member.replica.node != leader)
        stay = [member for member in members if member is not removed]
        outcome = await stay[0].changes.remove(removed.replica.node)
        assert isinstance(outcome, Applied), outcome
        await self.settled(stay)
        await until(lambda: all(removed.replica.node not in m.replica.members for m in stay))
        await self.stop(removed)
        for member in stay:
            for kind in ("raft", "snapshot", "key", "join"):
                octets = self.speech(member, removed.replica.node, kind)
                await self.attack(member, removed.key, octets)
            refused = Counter(member.kept_out())
            assert (
                sum(refused[f"refused_{code}"] for code in ("removed", "former", "unknown")) >= 3
            ), refused
        await self.put(stay[1], "after")
        await self.all_have(stay, "after")

    @coroutine
    async def test_an_edge_can_neither_lead_nor_let_others_in(self):
        members, _ = await self.everybody()
        edge = members["e"]
        outcome = await self.propose(edge, PutToken(b"t" * 32, 4_000_000_000_000))
        assert "edge" in outcome.reasons[0] and "0, 1" in outcome.reasons[0]
        for node in ("0", "1"):
            await self.attack_in_one_term(members[node], edge.key, "e")
            assert members[node].kept_out()["unbound_frames"]
        await self.put(edge, "after")
        await self.all_have(members.values(), "after")

    @coroutine
    async def test_an_edge_lures_nobody_into_a_cluster_of_its_own(self):
        members, configured = await self.everybody()
        edge, token = members["e"], await self.token(members["0"])
        await self.put(members["0"], "later")
        await self.all_have([edge], "later")  # So it knows the token.
        table = (Member("e", edge.key.fingerprint, "voter", configured["e"]),)

        async def answer(peer):
            proof = prove(token_key(token), edge.key.fingerprint, peer.fingerprint)
            return Welcome("its-own", ("e",), table, proof)

        edge.members.join_service._evaluate_join = answer
        joiner = await self.start("j", {}, free_locations(1)[0])
        with pytest.raises(InputError, match="does not know the token"):
            await joiner.join(configured["e"], token)
        assert not joiner.members.cluster_uuid

    @coroutine
    async def test_who_stands_in_a_founders_place_delays_the_founding_and_no_more(self):
        configured = dict(zip("012", free_locations(3), strict=True))
        stranger = await self.link("0", listen=configured["0"])
        stranger.admit = lambda peer, kind: UNKNOWN
        founders = [await self.start(node, configured) for node in "12"]
        began_s = reactor.seconds()
        await until(lambda: reactor.seconds() - began_s > DISCOVERY_S + 1)
        assert not any(founder.replica.is_formed for founder in founders)
        await stranger.transport.stop()
        founders.append(await self.start("0", configured))
        await self.settled(founders)

    @coroutine
    async def test_a_member_vouches_only_for_itself(self):
        members, _ = await self.form(3)
        await self.put(members[0], "before")
        await self.settled(members)
        leader = next(m for m in members if m.replica.node == m.replica.status().leader)
        liar = next(member for member in members if member is not leader)
        command = Command(
            os.urandom(16), 0, "ctl", "root", (PutKey("key", "forged"),), node=leader.replica.node
        )
        forward = Forward(1, compose_command(command))
        liar.replica.send(leader.replica.node, "forward", msgspec.msgpack.encode(forward))
        await until(lambda: leader.kept_out().get("bad_frames"))
        await self.put(liar, "after")
        await self.all_have(members, "after")
