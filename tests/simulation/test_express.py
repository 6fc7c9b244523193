"""Express entries in whole clusters: what they confirm stays, and their loss costs little."""

import pytest

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.replication.express import parse_receipt
from tests.simulation import scripted_express
from tests.simulation.streaming import (
    SOON_S,
    TURN_S,
    changes_at,
    intercept,
    streaming,
    streaming_express,
)

A_TICK_S = 0.03


@pytest.mark.parametrize(
    "script",
    [
        scripted_express.a_deposed_leader_gets_no_receipt,
        scripted_express.a_log_that_differs_takes_no_express_entry,
        scripted_express.an_express_entry_after_a_lost_one_is_declined,
        scripted_express.a_follower_votes_with_its_express_entries,
        scripted_express.express_entries_survive_a_power_loss,
        scripted_express.a_journal_has_each_express_entry_once,
    ],
)
def test_e1_to_e4(new_cluster, script):
    script(new_cluster)


def wait_for(cluster, answers):
    """Return how long it takes until the change is done."""
    began_s = cluster.now_s
    while not answers:
        cluster.turn(TURN_S)
    assert isinstance(answers[0], Applied)
    return cluster.now_s - began_s


def test_a_lost_express_entry_holds_up_one_change_for_a_tick(new_cluster):
    cluster, leader, follower, _ = streaming_express(new_cluster)
    _, answers = intercept(cluster, leader, follower, 100)
    assert wait_for(cluster, answers) <= A_TICK_S
    confirmed = cluster.express.confirmed
    assert max(changes_at(cluster, leader, 200, 50)) <= SOON_S
    assert cluster.express.confirmed > confirmed


def test_a_declined_express_entry_goes_the_usual_way_at_once(new_cluster):
    cluster, leader, follower, other = streaming_express(new_cluster)
    frame, answers = intercept(cluster, leader, follower, 100)
    declined = cluster.answer_express(other, follower, frame)
    assert not parse_receipt(declined).index
    cluster.replicas[leader].receipt_received(cluster.peer(follower), declined)
    assert wait_for(cluster, answers) <= 4 * TURN_S


def test_a_disk_that_fails_under_an_express_entry_confirms_nothing_and_halts(new_cluster):
    cluster, leader, follower, _ = streaming_express(new_cluster)
    frame, answers = intercept(cluster, leader, follower, 100)
    cluster.may_fail = cluster.hosts[follower].disk.is_full = True
    assert not parse_receipt(cluster.answer_express(leader, follower, frame)).index
    cluster.hosts[follower].disk.free()
    assert not parse_receipt(cluster.answer_express(leader, follower, frame)).index
    wait_for(cluster, answers)
    assert cluster.replicas[follower].failure
    cluster.run_until(lambda: not cluster.replicas[follower].failure)
    cluster.run_until(cluster.is_equal)


def test_a_malformed_receipt_ends_the_connection_and_not_the_leader(new_cluster):
    cluster, leader, follower, _ = streaming_express(new_cluster)
    expelled = []
    cluster.replicas[leader].on_expel = lambda node, why: expelled.append(node)
    cluster.replicas[leader].receipt_received(cluster.peer(follower), b"\xc1")
    assert expelled == [follower]
    changes_at(cluster, leader, 100, 3)


def test_a_stream_to_followers_of_an_older_release_is_not_held_up(new_cluster):
    cluster, leader, _ = streaming(new_cluster, 0)
    for node, host in cluster.hosts.items():
        host.has_express = node == leader
    assert max(changes_at(cluster, leader, 0, 60)) <= SOON_S
    assert not cluster.express.confirmed
