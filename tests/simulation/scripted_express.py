"""Runs for the rules of express entries."""

import msgspec

from dns_node.cluster.operations.command import Applied
from tests.simulation.disk import everything
from tests.simulation.streaming import TURN_S, change, changes_at, intercept, streaming_express
from tests.simulation.writing import lead


def a_deposed_leader_gets_no_receipt(new):
    """An express entry arrives when the others have a new leader, and another entry there."""
    cluster, old, follower, other = streaming_express(new)
    frame, answers = intercept(cluster, old, follower, 100)
    for node in (follower, other):
        cluster.network.blocked[old, node] = cluster.network.blocked[node, old] = cluster.now_s
    cluster.run_until(lambda: cluster.leader() == other or cluster.leader() == follower)
    if cluster.leader() == follower:
        cluster.run_until(lambda: cluster.replicas[follower].transfer_leadership(other))
    cluster.run_until(lambda: cluster.leader() == other and cluster.replicas[other].is_leading)
    receipt = cluster.answer_express(old, follower, frame)
    cluster.replicas[old].receipt_received(cluster.peer(follower), receipt)
    cluster.run_until(lambda: answers)
    assert not isinstance(answers[0], Applied), "a change is done that the new leader lacks"


def a_log_that_differs_takes_no_express_entry(new):
    """An ex-leader has heard its successor, but still has entries that are nowhere else.

    The script makes the frame: a leader sends one like it only if it was deposed and elected again,
    and its log has then reached the very entry that it last sent to this follower."""
    cluster = new(3)
    old, *others = lead(cluster)
    cluster.run_until(cluster.is_equal)
    for node in others:
        cluster.network.blocked[old, node] = cluster.now_s
    cluster.propose(old, 1)
    cluster.run(0.1)
    for node in others:
        cluster.cut(old, node, known_to=old)  # The next leader believes that it has sent it all.
    cluster.run_until(lambda: cluster.leader() not in (None, old))
    leader = cluster.leader()
    changes_at(cluster, leader, 100, 5)
    cluster.network.blocked.clear()
    cluster.connect(old, leader)
    cluster.run_until(lambda: cluster.replicas[old].status().leader == leader)
    journal, index = cluster.replicas[leader].journal, cluster.replicas[old].journal.last_index + 1
    cluster.answer_express(
        leader, old, msgspec.msgpack.encode(journal[index - journal.first_index])
    )
    cluster.heal()
    cluster.run_until(cluster.is_equal)


def an_express_entry_after_a_lost_one_is_declined(new):
    """One express entry is lost, and the next is on its way already."""
    cluster, leader, follower, _ = streaming_express(new)
    cluster.pause(follower, 0.1)
    intercept(cluster, leader, follower, 100)
    for number in range(200, 210):
        cluster.propose(leader, number)
    for _ in range(10):
        cluster.turn(TURN_S)
    assert cluster.express.declined, "the script is out of step"
    cluster.run_until(cluster.is_equal)


def confirm_by_express_alone(new, changes):
    """Return a cluster whose last *changes* are at the leader and on the disk of one follower,
    whose reactor has not seen them; and these two nodes and the third."""
    cluster, leader, follower, other = streaming_express(new)
    cluster.isolate(other)
    cluster.pause(follower, 0.5)
    seen_index = cluster.replicas[follower].journal.last_index
    changes_at(cluster, leader, 100, changes)
    assert cluster.replicas[follower].journal.last_index == seen_index
    return cluster, leader, follower, other


def _go_on_without(cluster, leader, node):
    """The others elect a leader, and *node* has all changes that the old *leader* made."""
    made = cluster.applied(leader)
    cluster.crash(leader, is_power_lost=True)
    cluster.heal()
    cluster.run_until(lambda: cluster.leader() is not None)
    change(cluster, node, 1000)
    assert cluster.applied(node) == [*made, "k1000"], "a change that was done is lost"


def a_follower_votes_with_its_express_entries(new):
    """The leader dies before the follower's core has seen the last entries."""
    cluster, leader, _, other = confirm_by_express_alone(new, 3)
    _go_on_without(cluster, leader, other)


def express_entries_survive_a_power_loss(new):
    """Both nodes that have the last entries lose power, and only the follower comes back."""
    cluster, leader, follower, other = confirm_by_express_alone(new, 12)
    cluster.hosts[follower].disk.loses = everything
    cluster.crash(follower, is_power_lost=True)
    cluster.network.blocked[leader, follower] = cluster.now_s
    cluster.boot(follower)
    _go_on_without(cluster, leader, other)


def a_journal_has_each_express_entry_once(new):
    """The core gets express entries when a lap of the write-ahead file has moved some of them to
    LMDB; then the node is killed.  It is done at each place in a lap."""
    cluster, leader, *_ = streaming_express(new)
    for place in range(9):
        cluster.express.sent.clear()
        changes_at(cluster, leader, 100 * (place + 1), 30 + place)
        ((follower, _),) = cluster.express.sent.most_common(1)
        cluster.crash(follower)
        cluster.boot(follower)
        cluster.run_until(cluster.is_equal)
