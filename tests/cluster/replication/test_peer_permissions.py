"""Which frames count from a peer, by this node's own table and by the word of the voters in it."""

import msgspec
import pytest

from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.replication.peer_permissions import PeerPermissions, Roster
from dns_node.cluster.replication.raft_messages import (
    Ack,
    AppendEntries,
    Quiet,
    RequestVote,
    ResponseVote,
    TimeoutNow,
)
from tests.simulation.cluster import FakePeer

APPEND = AppendEntries(9, 5, 4, 8, ())
LEADS = (APPEND, RequestVote(9, 5, 8), Quiet(9, 5), ResponseVote(9), TimeoutNow(9))


def permissions(**roles):
    """Return the permissions on node 0 of a cluster with *roles*, with all nodes connected."""
    made = PeerPermissions("0")
    made.members = {node.strip("n"): (f"k{node.strip('n')}", role) for node, role in roles.items()}
    made.raft_voters = frozenset(n for n, (_, role) in made.members.items() if role == "voter")
    made.applied_index = 10
    for node in made.members:
        made.peers[node] = FakePeer(node, f"k{node}")
    return made


def five():
    """Return the permissions on node 0 of five voters."""
    return permissions(n0="voter", n1="voter", n2="voter", n3="voter", n4="voter")


def say(made, node, index, voters):
    """Let *node* send a roster with *voters* after entry *index*."""
    roster = Roster(index, {voter: f"k{voter}" for voter in voters})
    made.take_roster(node, msgspec.msgpack.encode(roster))


def test_votes_and_acks_count_from_members_with_their_own_key_alone():
    made = permissions(n0="voter", n1="voter", n2="voter", e="edge")
    assert made.hear("1", ResponseVote(1)) and made.hear("e", Ack(1, False, True))
    made.peers["1"] = FakePeer("1", "another key")
    assert not made.hear("1", ResponseVote(1)) and not made.hear("1", Ack(1, False, True))
    assert not made.hear("9", Ack(1, False, True))


@pytest.mark.parametrize("message", LEADS)
def test_an_edge_and_a_learner_lead_nobody(message):
    made = permissions(n0="voter", n1="voter", e="edge", l="learner")
    assert made.hear("e", message) is None and made.hear("l", message) is None


@pytest.mark.parametrize("message", LEADS)
def test_who_joins_follows_the_voters_that_it_was_told_of(message):
    made = permissions(n0="learner", n1="voter", e="edge")
    made.welcomed, made.members, made.applied_index = made.members, {}, 0
    assert made.hear("1", message) == message
    assert made.hear("e", message) is None


def test_two_of_three_agree_at_once():
    assert permissions(n0="voter", n1="voter", n2="voter").hear("1", APPEND) == APPEND


@pytest.mark.parametrize("message", [APPEND, Quiet(9, 5)])
def test_after_a_start_entries_wait_for_the_word_of_most_voters(message):
    made = five()
    assert made.hear("1", message) is None
    assert made.hear("1", RequestVote(9, 5, 8)), "a vote may be needed before anybody can speak"
    say(made, "2", 10, "01234")
    assert made.hear("1", message) == message


def test_an_edge_that_was_away_is_led_by_no_voter_that_was_removed_meanwhile():
    made = permissions(n1="voter", n2="voter", n3="voter", n0="edge")
    for message in (APPEND, RequestVote(9, 5, 8)):
        assert made.hear("3", message) is None, "only its own word speaks for it"
    for node in "12":
        say(made, node, 12, "12")
    assert made.hear("3", APPEND) is None and not made.may_send("3", "behind")
    assert made.hear("1", APPEND) == APPEND


def test_an_edge_of_a_single_voter_follows_it():
    assert permissions(n1="voter", n0="edge").hear("1", APPEND) == APPEND


def test_a_member_that_was_removed_meanwhile_is_not_followed():
    made = five()
    for node in "234":
        say(made, node, 12, "0234")
    assert made.hear("1", APPEND) is None
    assert not made.may_send("1", "behind"), "it would send a snapshot"
    assert made.hear("2", APPEND) == APPEND


def test_one_liar_can_neither_depose_a_leader_nor_make_one():
    made = five()
    say(made, "4", 99, "049")
    say(made, "3", 10, "01234")
    assert made.hear("1", APPEND) == APPEND
    made.peers["9"] = FakePeer("9", "k9")
    assert made.hear("9", APPEND) is None


def test_a_leader_that_is_new_is_followed_once_enough_voters_name_it():
    made = five()
    made.peers["9"] = FakePeer("9", "k9")
    assert made.hear("9", APPEND) is None and not made.names("9", "k9")
    say(made, "2", 12, "2349")
    assert made.names("9", "k9") and not made.names("9", "another key")
    say(made, "3", 12, "2349")
    assert made.hear("9", APPEND) == APPEND


def test_what_is_no_roster_is_an_error():
    with pytest.raises(CodecError):
        five().take_roster("1", b"\xff")


def test_a_member_is_remembered_as_last_seen_until_another_key_has_its_id():
    made = permissions(n0="voter", n1="voter")
    made.disconnect("1")
    assert made.last_seen("1") == FakePeer("1", "k1")
    made.peers["1"] = upgraded = FakePeer("1", "k1", version="2.0.0")
    assert made.last_seen("1") == upgraded
    made.disconnect("1")
    assert made.last_seen("1") == upgraded
    made.members["1"] = ("another key", "voter")
    assert made.last_seen("1") is None
