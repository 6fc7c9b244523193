"""The leader decides requests in one order, and no answer rests on what may be lost or old."""

from functools import partial

import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.replication.leader_calls import NotServedError
from tests.cluster.replication.manual_executor import ManualExecutor
from tests.simulation.writing import lead, write

TIMEOUT_S = 5.0


def start(awaitable):
    """Return a list that gets the result of *awaitable*, or its exception."""
    results = []
    ensureDeferred(awaitable).addCallbacks(results.append, lambda e: results.append(e.value))
    return results


def finish(cluster, *started):
    cluster.run_until(lambda: all(started))
    return [each[0] for each in started]


def decide(cluster, leader, work):
    return start(cluster.replicas[leader].access.sequencer.decide(leader, "a", 0, work, TIMEOUT_S))


def read(cluster, node, key):
    async def catch_up_and_read():
        await cluster.replicas[node].access.reads.catch_up(TIMEOUT_S)
        return cluster.machines[node].snapshot().value(key)

    return start(catch_up_and_read())


def increment(cluster, view):
    old = view.value("n")
    return cluster.command(PutKey("n", str(int(old or 0) + 1)), preconditions=(KeyIs("n", old),))


def silence(cluster, node):
    """Let nothing arrive at *node* or from it, while its connections stay open."""
    for other in set(cluster.nodes) - {node}:
        cluster.network.blocked[node, other] = cluster.network.blocked[other, node] = cluster.now_s


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster(3)
    cluster.form()
    cluster.run_until(cluster.is_equal)
    return cluster


def test_each_request_sees_those_before_it_and_they_share_an_entry(cluster):
    leader = cluster.elect()
    before = cluster.replicas[leader].journal.last_index
    started = [decide(cluster, leader, partial(increment, cluster)) for _ in range(20)]
    assert all(isinstance(each, Applied) for each in finish(cluster, *started))
    assert cluster.machines[leader].snapshot().value("n") == "20"
    assert cluster.replicas[leader].journal.last_index == before + 1


def test_a_request_sees_a_command_that_is_in_the_log_and_not_yet_committed(cluster):
    leader = cluster.elect()
    cluster.submit(leader, cluster.command(PutKey("n", "7")))
    cluster.hosts[leader].reactor.advance(0)
    assert cluster.machines[leader].snapshot().value("n") is None
    assert finish(cluster, decide(cluster, leader, lambda view: view.value("n"))) == ["7"]


def test_a_request_that_raises_does_not_affect_the_others_of_its_batch(cluster):
    leader = cluster.elect()
    works = partial(increment, cluster), lambda view: 1 / 0, partial(increment, cluster)
    found = finish(cluster, *(decide(cluster, leader, work) for work in works))
    assert [type(each) for each in found] == [Applied, ZeroDivisionError, Applied]
    assert cluster.machines[leader].snapshot().value("n") == "2"


def test_no_answer_rests_on_a_change_that_is_lost(cluster):
    leader = cluster.elect()
    silence(cluster, leader)
    change = decide(cluster, leader, partial(increment, cluster))
    look = decide(cluster, leader, lambda view: view.value("n"))
    change, look = finish(cluster, change, look)
    assert isinstance(look, NotServedError)
    assert isinstance(change, NotServedError)
    assert change.may_have_effect
    assert cluster.machines[leader].snapshot().value("n") is None


def test_a_leader_that_was_replaced_without_knowing_it_answers_nothing(cluster):
    old = cluster.elect()
    silence(cluster, old)
    cluster.pause(old, 60)
    cluster.run_until(lambda: cluster.leader() != old)
    write(cluster, cluster.leader(), "n")
    found = finish_paused(cluster, old, read(cluster, old, "n"), decide(cluster, old, lambda _: 1))
    assert [type(each) for each in found] == [NotServedError, NotServedError]


def finish_paused(cluster, node, *started):
    """Let *node* go on as if no time had passed, as after the pause of a virtual machine."""
    cluster.hosts[node].paused_until_s = cluster.hosts[node].behind_s = 0.0
    return finish(cluster, *started)


def test_a_read_on_a_follower_waits_for_an_acknowledged_change_and_writes_no_entry(cluster):
    leader, late, _ = lead(cluster)
    cluster.network.blocked[leader, late] = cluster.now_s
    cluster.do(leader, PutKey("n", "1"))
    before = cluster.replicas[leader].journal.last_index
    reading = read(cluster, late, "n")
    cluster.run(0.1)
    assert reading == []
    cluster.heal()
    assert finish(cluster, reading) == ["1"]
    assert cluster.replicas[leader].journal.last_index == before


def test_a_read_goes_to_the_next_leader(cluster):
    leader, follower, _ = lead(cluster)
    cluster.do(leader, PutKey("n", "1"))
    reading = read(cluster, follower, "n")
    cluster.crash(leader)
    assert finish(cluster, reading) == ["1"]


def test_a_new_leader_answers_no_read_before_it_knows_what_was_committed(new_cluster):
    cluster = new_cluster(3, new_executor=lambda name: ManualExecutor())
    cluster.on_turn = cluster.run_disks
    cluster.form()
    old, *others = lead(cluster)
    index = cluster.replicas[old].journal.last_index + 1
    answers = cluster.submit(old, cluster.command(PutKey("n", "1")))
    cluster.run_until(lambda: all(cluster.replicas[n].journal.last_index == index for n in others))
    cluster.network.blocked.update({(old, node): cluster.now_s for node in others})
    assert isinstance(*finish(cluster, answers), Applied)
    cluster.crash(old)
    cluster.run_until(cluster.leader)
    cluster.on_turn = lambda: None  # The disks hang.
    assert cluster.machines[cluster.leader()].snapshot().value("n") is None
    reading = read(cluster, cluster.leader(), "n")
    cluster.run(0.5)
    cluster.on_turn = cluster.run_disks
    assert finish(cluster, reading) == ["1"]


@pytest.mark.parametrize("last", [lambda view: "last", lambda view: 1 / 0])
def test_the_steps_of_a_request_see_each_other_and_end_at_the_last_or_at_an_error(cluster, last):
    leader, step = cluster.elect(), partial(increment, cluster)
    deciding = cluster.replicas[leader].access.sequencer.decide_steps(
        leader, "a", 0, [step, step, last, step], TIMEOUT_S, lambda found: found == "last"
    )
    (decisions,) = finish(cluster, start(deciding))
    assert [isinstance(each, Applied) for each in decisions] == [True, True, False]
    assert finish(cluster, read(cluster, leader, "n")) == ["2"]
