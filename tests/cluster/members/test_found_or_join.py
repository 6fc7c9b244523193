"""Empty nodes that decide between founding a cluster and joining one."""

import shutil

import pytest
from twisted.internet import reactor
from twisted.internet.task import Clock, deferLater

from dns_node.cluster.members.found_or_join import QUIET_S, FoundOrJoin
from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.membership_driver import DISCOVERY_S
from dns_node.diagnostics.errors import InputError
from tests.cluster.members.links import coroutine, free_locations, until
from tests.cluster.members.members import MemberCase

STALE = "0" * 64


def choice_in(folder, clock, secret="ab" * 32):
    (folder / "secret").write_text(secret)
    return FoundOrJoin(clock, str(folder / "secret"), str(folder / "join"))


def test_founding_waits_while_a_member_of_a_cluster_calls(tmp_path):
    choice = choice_in(tmp_path, clock := Clock())
    choice.note_peer(Peer("1", "key"))
    assert not choice.obstacle({})
    choice.note_peer(Peer("edge-1", "key", cluster_uuid="old"))
    assert "edge-1" in choice.obstacle({})
    clock.advance(QUIET_S)
    assert not choice.obstacle({})


def test_the_join_token_of_an_earlier_cluster_only_delays_founding(tmp_path):
    (tmp_path / "join").write_text(f"127.0.0.1:1/{STALE}")
    choice = choice_in(tmp_path, clock := Clock())
    assert choice.obstacle({})
    clock.advance(QUIET_S)
    assert not choice.obstacle({})


@pytest.mark.parametrize("secret", ["", "ab", "no" * 32])
def test_a_malformed_secret_is_refused(tmp_path, secret):
    with pytest.raises(InputError):
        choice_in(tmp_path, Clock(), secret).read_secret()


class TestFoundOrJoin(MemberCase):
    """Scenarios with whole members."""

    async def start_empty(self, node, configured):
        return await self.start(node, configured, found_or_join=choice_in(self.place, Clock()))

    @pytest.mark.long
    @coroutine
    async def test_a_majority_of_empty_voters_waits_for_the_last_one(self):
        configured = dict(zip("012", free_locations(3), strict=True))
        members = [await self.start_empty(node, configured) for node in "12"]
        await until(lambda: all(member.links.peers() for member in members))
        await deferLater(reactor, DISCOVERY_S)  # Other founders would go ahead now.
        for member in members:
            member.members.step()
            assert not member.log.is_formed()
        await self.settled([*members, await self.start_empty("0", configured)])

    @pytest.mark.long
    @coroutine
    async def test_an_emptied_voter_joins_once_the_file_has_a_valid_token(self):
        (*others, lost), configured = await self.form(3)
        await self.put(lost, "kept")
        token = await self.token(lost)
        await self.stop(lost)
        shutil.rmtree(self.place / "2")
        (self.place / "join").write_text(f"{configured['0']}/{STALE}")
        new = await self.start_empty("2", configured)
        await until(lambda: others[0].kept_out().get("refused_token"))
        (self.place / "join").write_text(f"{configured['0']}/{token}")
        await until(lambda: new.identity.cluster_uuid)
        await self.settled([*others, new])
        await self.all_have([new], "kept")
