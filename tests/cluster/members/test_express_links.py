"""The connections for express entries, between whole members."""

import pytest

from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.codec import compose_regular
from dns_node.cluster.operations.command import Applied
from dns_node.cluster.replication.express import parse_receipt
from dns_node.cluster.replication.raft_messages import compose_raft_frame
from tests.cluster.members.links import coroutine, until
from tests.cluster.members.members import MemberCase

CHANGES_MAX = 3000


def has_express(member):
    return any(channel.kind == "express" for channel in member.links.channels())


def faults_of(members):
    return [
        (each.kept_out(), each.links.counts["silent"], each.links.counts["requests_ended"])
        for each in members
    ]


class TestExpressLinks(MemberCase):
    async def three(self):
        """Return the leader and the two others."""
        members, self.configured = await self.form(3)
        leader = members.pop(int(members[0].replica.status().leader))
        return leader, members

    async def stream(self, leader, followers):
        """Make changes until followers have written 20 entries before their cores saw them; return
        the follower that did so last."""
        early = []
        for _ in range(CHANGES_MAX):
            self.last = str(self.commands)
            await self.put(leader, self.last)
            for each in followers:
                journal = each.replica.journal
                early += [each] if journal.written_index > journal.last_index else []
            if len(early) >= 20:
                return early[-1]
        pytest.fail("no follower wrote an entry before its core saw it")

    @coroutine
    async def test_a_stream_uses_one_and_it_ends_quietly_afterwards(self):
        leader, followers = await self.three()
        members = [leader, *followers]
        before = faults_of(members)
        assert has_express(await self.stream(leader, followers))
        await self.all_have(members, self.last)
        await until(lambda: not any(map(has_express, members)))
        assert faults_of(members) == before
        await self.stream(leader, followers)

    @coroutine
    async def test_what_one_follower_has_confirmed_outlasts_the_leader(self):
        leader, followers = await self.three()
        await self.stream(leader, followers)
        await self.stop(leader)
        await self.all_have(followers, self.last)

    @coroutine
    async def test_a_follower_stops_in_a_stream_and_comes_back_whole(self):
        leader, followers = await self.three()
        goes = await self.stream(leader, followers)
        await self.stop(goes)
        followers.remove(goes)
        await self.stream(leader, followers)
        back = await self.start(goes.replica.node, self.configured)
        await self.all_have([leader, back, *followers], self.last)

    @coroutine
    async def test_it_ends_when_its_leader_is_removed(self):
        leader, followers = await self.three()
        channel = await leader._open_channel("express", followers[0].replica.node)
        assert isinstance(await followers[1].changes.remove(leader.replica.node), Applied)
        await until(lambda: not has_express(followers[0]))
        with pytest.raises(ChannelClosedError):
            await channel.receive()

    @coroutine
    async def test_only_the_leader_gets_entries_written(self):
        leader, (one, other) = await self.three()
        await self.put(leader, "1")
        await self.all_have([one], "1")
        journal = one.replica.journal
        last_index = journal.last_index
        channel = await other._open_channel("express", one.replica.node)
        entry = compose_regular(b"x"), last_index + 1, journal.getCurrentTerm()
        await channel.send(compose_raft_frame(entry))
        assert parse_receipt(await channel.receive()).index == 0
        assert journal.written_index == last_index

    @coroutine
    async def test_what_is_no_entry_ends_it_and_is_counted(self):
        leader, (follower, _) = await self.three()
        channel = await leader._open_channel("express", follower.replica.node)
        await channel.send(b"\xc1")
        with pytest.raises(ChannelClosedError):
            await channel.receive()
        assert follower.kept_out()["bad_frames"] == 1
        await self.put(follower, "1")
