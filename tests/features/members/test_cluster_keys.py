"""The cluster's keys: who gets which, and that nobody who was removed gets the next ones."""

import asyncio
import os

import pytest

from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.operations.command import Rejected
from dns_node.cluster.operations.keyring import open_keyring
from dns_node.cluster.operations.members import DropMember
from dns_node.cluster.operations.sealing import seal, unseal
from dns_node.cluster.operations.secrets import NoteExport, PutKeyring, PutSecret
from tests.service.key_cluster import Cluster, Node


@pytest.fixture
def cluster(tmp_path):
    """Three voters, a learner and an edge, that have keys and secrets."""
    roles = {"0": "voter", "1": "voter", "2": "voter", "3": "learner", "4": "edge"}
    made = Cluster(tmp_path, roles)
    made.step()
    yield made
    made.close()


def ring(cluster):
    return cluster.leader.store.reader.keyring()


def holders(cluster, key_id):
    return {n for n, node in cluster.nodes.items() if key_id in read_keys(node.directory)}


def remove(cluster, node_id):
    """REMOVE-MEMBER, up to where the leader's duty begins."""
    cluster.set_role(node_id, "leaving")
    cluster.do(DropMember(node_id))


def test_voters_hold_both_keys_learners_and_edges_that_of_the_members(cluster):
    found = ring(cluster)
    assert holders(cluster, found.voters) == {"0", "1", "2"}
    assert holders(cluster, found.members) == {"0", "1", "2", "3", "4"}
    for node in cluster.nodes.values():
        assert os.stat(node.directory / "cluster.keys").st_mode & 0o777 == 0o600
        assert node.secret() == cluster.leader.secret()
    count = len(cluster.proposals)
    cluster.step()
    assert len(cluster.proposals) == count, "an idle cluster is quiet"


@pytest.mark.parametrize(("gone", "is_voter"), [("2", True), ("3", False), ("4", False)])
def test_removing_a_member_renews_the_keys_that_it_held(cluster, gone, is_voter):
    before, secret = ring(cluster), cluster.leader.secret()
    removed = cluster.nodes[gone]
    remove(cluster, gone)
    cluster.step()
    after = ring(cluster)
    assert (after.voters != before.voters) == is_voter and after.members != before.members
    assert after.stale == ()
    rest = cluster.nodes.keys() - {gone}
    assert holders(cluster, after.members) == rest
    assert holders(cluster, after.voters) == {"0", "1", "2"} - ({gone} if is_voter else set())
    # The key files of the removed node open nothing new, even with the newest store beside them.
    known = read_keys(removed.directory)
    assert open_keyring(after, known) is None
    for name, sealed in cluster.leader.store.reader.secrets():
        assert unseal(sealed, name, known) is None
    fresh = {one.secret for one in cluster.leader.secret()}
    assert not fresh & {one.secret for one in secret}, "the secret that it knew is good no more"
    assert cluster.nodes["1"].secret() == cluster.leader.secret()


def test_a_new_leader_goes_on_where_the_old_one_stopped(cluster):
    before = ring(cluster)
    remove(cluster, "2")
    cluster.leader.is_up = False
    cluster.lead("1")
    # One of two voters is no majority: the key would go down with this node.
    cluster.step()
    assert ring(cluster) == cluster.leader.store.reader.keyring() and ring(cluster).stale
    cluster.nodes["0"].is_up = True
    cluster.step()
    assert ring(cluster).stale == () and ring(cluster).voters != before.voters


def test_a_renewal_that_has_to_wait_tries_the_same_keys_again(cluster):
    remove(cluster, "2")
    cluster.nodes["1"].is_up = False
    before = read_keys(cluster.leader.directory)
    cluster.step(40)
    assert ring(cluster).stale
    made = read_keys(cluster.leader.directory).keys() - before.keys()
    assert len(made) == 2
    # Then another one goes, who may have been offered them.
    remove(cluster, "3")
    cluster.nodes["1"].is_up = True
    cluster.step()
    assert not ring(cluster).stale and not {ring(cluster).voters, ring(cluster).members} & made


def test_a_key_comes_into_force_only_when_it_outlives_the_leader(cluster):
    remove(cluster, "4")
    remove(cluster, "2")
    cluster.leader.step()
    after = ring(cluster)
    assert after.stale == ()
    # The leader is lost at this very moment, with its disk.
    cluster.nodes["0"].is_up = False
    cluster.lead("1")
    cluster.step()
    assert ring(cluster) == after and cluster.leader.keys.alarm == ""
    assert open_keyring(after, read_keys(cluster.nodes["1"].directory))


def test_a_learner_that_becomes_a_voter_gets_the_voters_key(cluster):
    cluster.set_role("3", "voter")
    cluster.step()
    assert "3" in holders(cluster, ring(cluster).voters)


def ask(asking, asked, key_id):
    """What *asked* gives *asking* for a key's id."""

    async def talk():
        return await asking.exchange._ask(asked.node_id, b"g" + bytes.fromhex(key_id))

    return asyncio.run(talk())


def test_a_removed_node_gets_no_key_not_even_from_one_that_has_not_heard_of_it(cluster):
    removed, lagging = cluster.nodes["2"], cluster.nodes["1"]
    old = ring(cluster)
    remove(cluster, "2")
    # Node 1 takes the new key, and has not applied the removal yet.
    cluster.leader.step()
    after = ring(cluster)
    assert after.voters in lagging.exchange.keys and lagging.store.reader.member("2") is not None
    assert ask(removed, lagging, after.voters) is None
    assert ask(removed, lagging, old.voters), "what it has anyway"
    cluster.step()
    for asked in ("0", "1", "3"):
        for key_id in (after.voters, after.members, old.voters):
            assert ask(removed, cluster.nodes[asked], key_id) is None


def test_a_stranger_with_the_id_of_a_member_gets_nothing(cluster, tmp_path):
    stranger = Node(cluster, tmp_path, "1", "another key")
    assert ask(stranger, cluster.nodes["0"], ring(cluster).members) is None
    stranger.store.close()


def test_a_learner_gets_no_voters_key_and_can_offer_none(cluster):
    learner = cluster.nodes["3"]
    assert ask(learner, cluster.leader, ring(cluster).voters) is None
    assert ask(learner, cluster.leader, ring(cluster).members)
    before = dict(cluster.nodes["1"].exchange.keys)
    assert asyncio.run(learner.exchange.offer(b"x" * 32)) == 0
    assert cluster.nodes["1"].exchange.keys == before


def test_a_member_that_is_removed_while_keys_are_renewed_is_not_forgotten(cluster):
    remove(cluster, "4")
    known = ring(cluster)
    remove(cluster, "2")
    outcome = cluster.do(PutKeyring(known, known))
    assert isinstance(outcome, Rejected) and "changed meanwhile" in outcome.reasons[0]
    cluster.step()
    assert ring(cluster).stale == () and ring(cluster).voters != known.voters


def test_a_renewal_does_not_set_back_a_secret_that_changes_meanwhile(cluster):
    leader, old, propose = cluster.leader, ring(cluster), cluster.propose

    def put(plain):
        sealed = seal(plain, "some", leader.exchange.keys[old.voters], os.urandom(12))
        cluster.do(PutSecret("some", sealed))

    def propose_after_rival(*arguments):
        cluster.propose = propose
        put(b"newer")
        return propose(*arguments)

    put(b"older")
    remove(cluster, "2")
    cluster.propose = propose_after_rival
    cluster.step()
    assert ring(cluster).voters != old.voters
    assert unseal(leader.store.reader.secret("some"), "some", leader.exchange.keys) == b"newer"


def lose_keys(cluster):
    for node in cluster.nodes.values():
        (node.directory / "cluster.keys").unlink()
        node.begin()


def test_a_key_that_nobody_has_is_replaced_unless_it_was_exported(cluster):
    before = ring(cluster)
    lose_keys(cluster)
    cluster.nodes["1"].is_up = False
    cluster.step()
    assert ring(cluster) == before, "node 1 may have it"
    cluster.nodes["1"].is_up = True
    cluster.step()
    assert ring(cluster).voters != before.voters
    assert cluster.nodes["4"].secret() == cluster.leader.secret()


def test_an_exported_key_that_nobody_has_raises_an_alarm_until_it_is_imported(cluster):
    before = ring(cluster)
    keys = read_keys(cluster.leader.directory)
    cluster.do(NoteExport(before.voters))
    lose_keys(cluster)
    cluster.step()
    assert ring(cluster).voters == before.voters
    assert "dns-node key import" in cluster.leader.keys.alarm
    write_keys(cluster.nodes["1"].directory, {before.voters: keys[before.voters]})
    cluster.step()
    assert cluster.leader.keys.alarm == ""
    assert holders(cluster, before.members) == set("01234")


def test_a_renewal_makes_the_export_an_old_one(cluster):
    cluster.do(NoteExport(ring(cluster).voters))
    remove(cluster, "4")
    cluster.step()
    assert ring(cluster).is_exported, "the voters' key is the same"
    remove(cluster, "2")
    cluster.step()
    assert not ring(cluster).is_exported
