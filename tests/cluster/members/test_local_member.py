"""Scenarios with whole members in one process."""

import shutil
import socket

import pytest
from twisted.internet import reactor
from twisted.internet.task import deferLater

from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.members import PutMember
from dns_node.diagnostics.errors import InputError
from tests.cluster.members.links import coroutine, free_locations, until
from tests.cluster.members.members import MemberCase


class TestLocalMember(MemberCase):
    """Each test is a scenario with one cluster."""

    @coroutine
    async def test_one_node_alone_is_a_cluster(self):
        [alone], _ = await self.form(1)
        await self.put(alone, "1")
        await until(lambda: alone.identity.cluster_uuid)
        assert alone.members.cluster_uuid == alone.identity.cluster_uuid

    @coroutine
    async def test_three_form_one_leaves_and_is_told(self):
        members, _ = await self.form(3)
        await self.put(members[2], "1")
        await self.all_have(members, "1")
        await until(lambda: all(member.identity.cluster_uuid for member in members))
        assert len({member.identity.cluster_uuid for member in members}) == 1
        leader = members[0].replica.status().leader
        goes = next(member for member in members if member.replica.node == leader)
        stay = [member for member in members if member is not goes]
        outcome = await stay[0].changes.remove(leader)
        assert isinstance(outcome, Applied), outcome
        await self.settled(stay)
        await until(lambda: self.told)
        assert "removed" in self.told[0]
        await self.put(stay[1], "2")
        await self.all_have(stay, "2")

    @pytest.mark.long
    @coroutine
    async def test_the_side_connections_of_a_removed_member_end(self):
        members, _ = await self.form(3)
        leader = members[0].replica.status().leader
        goes, stays = [member for member in members if member.replica.node != leader]
        channel = await goes._open_channel("snapshot", stays.replica.node)
        assert isinstance(await members[int(leader)].changes.remove(goes.replica.node), Applied)
        await until(lambda: not stays.links.channels(), "it keeps its place")
        with pytest.raises(ChannelClosedError):
            await channel.receive()

    @coroutine
    async def test_the_last_of_three_knows_no_leader_and_no_majority(self):
        members, _ = await self.form(3)
        leader = members[0].replica.status().leader
        last, *others = sorted(members, key=lambda member: member.replica.node == leader)
        status = last.replica.status()
        assert (status.leader, status.reachable, status.voters) == (leader, 3, 3)
        for member in others:
            await self.stop(member)
        await until(lambda: last.replica.status().leader is None)
        assert not last.replica.status().has_majority
        assert last.replica.status().reachable == 1

    @pytest.mark.long
    @coroutine
    async def test_renumbered_members_meet_at_the_configured_addresses_and_strangers_stay_out(self):
        members, old = await self.form(3)
        for member in members:
            await self.stop(member)
        locations = free_locations(3)
        new = dict(zip(old, locations, strict=True))
        # Another program has taken node 0's former address, where the others dial first.
        stranger = await self.link("0", listen=old["0"])
        members = [await self.start(node, new) for node in new]
        await self.settled(members)

        def is_corrected():
            tables = [member.log.members().values() for member in members]
            return all({row.node: row.raft_loc for row in table} == new for table in tables)

        await until(is_corrected, "the member table has the old addresses")
        await self.put(members[2], "1")
        await self.all_have(members, "1")
        assert not stranger.frames
        assert sum(member.links.counts["refused_unknown"] for member in members)

    @pytest.mark.long
    @coroutine
    async def test_a_configured_node_that_comes_late_is_bound(self):
        locations = free_locations(3)
        configured = {str(number): location for number, location in enumerate(locations)}
        two = [await self.start(node, configured) for node in "01"]
        await until(lambda: all(member.identity.cluster_uuid for member in two))
        await self.put(two[0], "1")
        late = await self.start("2", configured)
        await self.settled([*two, late])
        await self.all_have([late], "1")

    @pytest.mark.long
    @coroutine
    async def test_a_member_whose_port_is_taken_goes_on_and_tries_again(self):
        members, configured = await self.form(2)
        await until(lambda: all(member.identity.cluster_uuid for member in members))
        await self.stop(members[1])
        host, port = configured["1"].split(":")
        with socket.socket() as squatter:
            squatter.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            squatter.bind((host, int(port)))
            squatter.listen(1)
            again = await self.start("1", configured)
            await self.put(again, "1")
            assert port in again.members.port_problem
        await until(lambda: again.links.is_listening and not again.members.port_problem)

    @pytest.mark.long
    @coroutine
    async def test_who_joins_tries_again_where_the_leader_could_not_take_it(self):
        [seed], configured = await self.form(1)
        joiner = await self.start("j", {}, free_locations(1)[0])
        token, propose, refused = await self.token(seed), seed.log.propose, []

        async def refuse_once(operations):
            if refused or not isinstance(operations[0], PutMember):
                return await propose(operations)
            refused.append(operations)
            return Rejected(("NOT LEADER YET: the leader has changed. The change was not made.",))

        seed.log.propose = refuse_once
        await joiner.join(configured["0"], token)
        assert refused
        await self.settled([seed, joiner])
        assert seed.kept_out() == {}

    @pytest.mark.long
    @coroutine
    async def test_a_node_joins_with_a_token_once_and_leaves(self):
        [seed], configured = await self.form(1)
        await self.put(seed, "1")
        [location] = free_locations(1)
        joiner = await self.start("j", {}, location)
        try:
            await joiner.join(configured["0"], "wrong")
        except InputError as error:
            assert "MEMBER add" in str(error)
        else:
            raise AssertionError("it was let in with a wrong token")
        token = await self.token(seed)
        left_behind = self.place / "founding-secret"
        left_behind.touch()
        await joiner.join(configured["0"], token)
        assert not left_behind.exists()
        await self.settled([seed, joiner])
        await self.all_have([joiner], "1")
        other = await self.start("k", {}, free_locations(1)[0])
        try:
            await other.join(configured["0"], token)
        except InputError as error:
            assert "used" in str(error)
        else:
            raise AssertionError("a token was good twice")
        assert isinstance(await seed.changes.remove("nobody"), Rejected)
        outcome = await joiner.changes.remove("j")
        assert isinstance(outcome, Applied), outcome
        await self.settled([seed])
        await self.put(seed, "2")

    @coroutine
    async def test_no_member_pins_the_pages_that_it_has_read(self):
        members, _ = await self.form(3)
        for number in range(5):
            await self.put(members[0], str(number))
        await self.all_have(members, "4")
        for member in members:
            member.machine.snapshot().reset()  # the test's own
            member.log.members(), member.log.cluster_uuid(), member.log.schema()
            await deferLater(reactor, 0)  # All that is asked in one turn shares a view.
            assert member.machine.writer.readers()[1] == set()

    @pytest.mark.long
    @coroutine
    async def test_a_wiped_node_comes_back_as_learner_and_votes_again(self):
        members, configured = await self.form(3)
        await self.put(members[0], "1")
        await self.all_have(members, "1")
        before = members[2].key.fingerprint
        await self.stop(members[2])
        shutil.rmtree(self.place / "2")
        members[2] = await self.start("2", configured)
        strangers = []
        members[2].members.turned_away.add_listener(lambda: strangers.append(True))
        await until(lambda: strangers, "it was not told that nobody knows it")
        assert not members[2].links.peers()
        await members[2].join(configured["0"], await self.token(members[0]))
        assert members[2].key.fingerprint != before
        now = members[2].key.fingerprint
        await until(lambda: members[0].replica.members["2"] == (now, "voter"), "it is no voter")
        await self.settled(members)
        await self.all_have(members, "1")
        await self.put(members[2], "2")
        await self.all_have(members, "2")

    @pytest.mark.long
    @coroutine
    async def test_a_node_that_ended_before_its_first_snapshot_was_there_joins_again(self):
        [seed], configured = await self.form(1)
        for number in range(40):
            await self.put(seed, str(number))
        await until(lambda: seed.replica.status().log_entries == 0)
        [location] = free_locations(1)
        joiner = await self.start("j", {}, location)
        asked = []
        self.patch(joiner._receiver, "want", asked.append)
        await joiner.join(configured["0"], await self.token(seed))
        await until(lambda: asked)
        await self.stop(joiner)
        joiner = await self.start("j", {}, location)
        await joiner.join(configured["0"], "")
        await self.settled([seed, joiner])
        await self.all_have([joiner], "39")

    @pytest.mark.long
    @coroutine
    async def test_a_node_that_the_log_can_not_serve_takes_a_snapshot(self):
        [seed], configured = await self.form(1)
        for number in range(40):
            await self.put(seed, str(number))
        await until(lambda: seed.replica.status().log_entries == 0)
        joiner = await self.start("j", {}, free_locations(1)[0])
        await joiner.join(configured["0"], await self.token(seed))
        await self.settled([seed, joiner])
        await self.all_have([joiner], "39")
        assert joiner.machine.writer.path.name == "2"
        await self.put(joiner, "last")
        await self.all_have([seed, joiner], "last")
        digests = {member.machine.snapshot().digest() for member in (seed, joiner)}
        assert len(digests) == 1
