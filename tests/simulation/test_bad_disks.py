"""A disk that hangs or is damaged harms only its own node, and a slow one harms nobody."""

import math

import pytest

from dns_node.cluster.operations.command import Applied, NotTaken
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.replication.storage_health import Cause
from tests.simulation import scripted_disks
from tests.simulation.cluster import THREADS
from tests.simulation.damage import Damage
from tests.simulation.scripted import a_new_generation_survives_a_power_loss
from tests.simulation.scripted_disks import last_record, recover, start
from tests.simulation.test_members import put_member
from tests.simulation.through_leader import submit
from tests.simulation.writing import lead, write

each_thread = pytest.mark.parametrize("threads", [THREADS, ("journal",), ("store",)], ids="+".join)
each_log_damage = pytest.mark.parametrize(
    "harm", [last_record, Damage.whole_journal], ids=["last record", "whole journal"]
)


def ask(cluster, node, key):
    """Return the reply to a change at *node* that the leader decides."""
    answers = []
    submit(cluster.replicas[node], cluster.command(PutKey(key, "v"))).addBoth(answers.append)
    cluster.run_until(lambda: answers, 120.0)
    return answers[0]


def keep_asking(cluster, node, seconds_max):
    """Repeat a change at *node* until it is done, which must be within *seconds_max*."""
    began_s, answer = cluster.now_s, None
    while not isinstance(answer, Applied):
        cluster.run(0.1)
        answer = ask(cluster, node, "asked")
        assert cluster.now_s - began_s < seconds_max, answer


def cause(cluster, node):
    return cluster.replicas[node].storage.of(node).cause


@each_thread
def test_a_leader_whose_disk_hangs_is_replaced_and_stays_a_follower(new_cluster, threads):
    cluster = start(new_cluster, 3)
    leader, follower, _ = lead(cluster)
    cluster.set_flush_time(leader, math.inf, threads)
    cluster.propose(leader, 1)
    cluster.run(0.1)
    keep_asking(cluster, follower, 9.9)
    leaders = dict(cluster.oracle.leaders)
    assert cluster.leader() != leader
    assert not cluster.replicas[cluster.leader()].transfer_leadership(leader)
    cluster.run(15.0)
    cluster.set_flush_time(leader, 0.0)
    recover(cluster, "asked")
    assert cluster.oracle.leaders == leaders


@each_thread
def test_nobody_waits_for_a_follower_whose_disk_hangs(new_cluster, threads):
    cluster = start(new_cluster, 3)
    leader, follower, hanging = lead(cluster)
    cluster.set_flush_time(hanging, math.inf, threads)
    keep_asking(cluster, follower, 0.5)
    cluster.run(8.0)
    assert isinstance(ask(cluster, hanging, "refused"), NotTaken)
    for node in (leader, follower):
        seen, revision = [], ask(cluster, node, node).revision
        cluster.replicas[node].wait_visible(revision, "all", 5.0).addCallback(seen.append)
        cluster.run(0.5)
        assert seen == [(tuple(sorted((leader, follower))), (), (hanging,))]


@each_thread
def test_nothing_piles_up_in_memory_during_a_long_hang(new_cluster, threads):
    cluster = start(new_cluster, 3)
    leader, _, hanging = lead(cluster)
    cluster.set_flush_time(hanging, math.inf, threads)
    replica, backlogs = cluster.replicas[hanging], []
    for _ in range(2):
        for number in range(20):
            write(cluster, leader, f"k{number}")
        cluster.run(8.0)
        queues = [each._jobs for each in cluster.hosts[hanging].executors]
        queues += replica.journal._queue, replica.consensus._outbox
        backlogs.append(sum(map(len, queues)))
    assert backlogs[1] <= backlogs[0]
    cluster.set_flush_time(hanging, 0.0)
    recover(cluster, "k19")


@pytest.mark.parametrize("flush_s", [2.0, 3.0, 5.0])
def test_with_slow_disks_everywhere_the_leader_stays_and_nothing_is_refused(new_cluster, flush_s):
    cluster = start(new_cluster, 3)
    leaders, alarms = dict(cluster.oracle.leaders), []
    for node, replica in cluster.replicas.items():
        cluster.set_flush_time(node, flush_s)
        replica.storage.changed.add_listener(lambda: alarms.append(cluster.now_s))
    for number, node in enumerate(cluster.nodes):
        answers = cluster.propose(node, number)
        assert isinstance(ask(cluster, node, node), Applied)
        cluster.run_until(answers.__len__, 60.0)
        assert isinstance(answers[0], Applied)
    assert cluster.oracle.leaders == leaders
    assert not alarms


@pytest.mark.parametrize("seed", [2, 3])
@pytest.mark.parametrize(("size", "flush_s"), [(3, 2.0), (3, 3.0), (3, 5.0), (5, 5.0)])
def test_an_election_ends_although_all_disks_are_slow(new_cluster, size, flush_s, seed):
    cluster = start(new_cluster, size, seed)
    leader, follower, *_ = lead(cluster)
    for node in cluster.nodes:
        cluster.set_flush_time(node, flush_s)
    cluster.propose(leader, 1)
    cluster.run(seed * flush_s / 2)
    cluster.crash(leader)
    cluster.run_until(cluster.leader, 6 * flush_s)
    keep_asking(cluster, follower, 8 * flush_s)


@each_thread
@pytest.mark.parametrize("size", [1, 2])
def test_a_hanging_disk_that_is_needed_is_reported_until_it_recovers(new_cluster, size, threads):
    cluster = start(new_cluster, size)
    leader = cluster.elect()
    cluster.set_flush_time(leader, math.inf, threads)
    answers = cluster.propose(leader, 1)
    cluster.run_until(lambda: cause(cluster, leader) == Cause.STALLED, 10.0)
    assert isinstance(ask(cluster, leader, "refused"), NotTaken)
    cluster.run_until(lambda: answers, 10.0)
    cluster.set_flush_time(leader, 0.0)
    recover(cluster, "first")


@pytest.mark.parametrize("size", [2, 3])
@pytest.mark.parametrize("position", [0, 1], ids=["leader", "follower"])
def test_a_damaged_store_is_repaired_from_a_peer(new_cluster, size, position):
    cluster = start(new_cluster, size)
    node = lead(cluster)[position]
    Damage(cluster, node).store_row(b"kv")
    assert not cluster.audit(node)
    recover(cluster, "first")
    assert cluster.leader() != node


@pytest.mark.parametrize("size", [1, 3])
def test_if_all_stores_are_damaged_other_rows_can_still_be_changed(new_cluster, size):
    cluster = start(new_cluster, size)
    for node in cluster.nodes:
        Damage(cluster, node).store_row(b"kv")
        assert not cluster.audit(node)
    cluster.run(3.0)
    keep_asking(cluster, "0", 10.0)
    cluster.crash(leader := cluster.elect())
    cluster.boot(leader)
    cluster.audit(leader)
    keep_asking(cluster, "0", 15.0)
    assert {cause(cluster, node) for node in cluster.nodes} == {Cause.DAMAGED_STORE}


def test_damage_to_the_log_that_the_repair_of_the_store_meets_is_repaired_too(new_cluster):
    cluster = start(new_cluster, 3)
    cluster.may_fail = True
    leader, node, absent = lead(cluster)
    cluster.crash(absent)  # The log is kept for it.
    cluster.replicas[node].stop()  # After a restart, the entries are no longer cached.
    cluster.crash(node)
    cluster.boot(node)
    write(cluster, leader, "second")
    cluster.run(2.0)
    first_key = cluster.replicas[node].journal.first_index.to_bytes(8)
    Damage(cluster, node).journal_row(b"log", first_key)
    Damage(cluster, node).store_row(b"kv")
    assert not cluster.audit(node)
    recover(cluster, "first")


def test_voters_with_damaged_stores_replace_a_dead_leader(new_cluster):
    cluster = start(new_cluster, 3)
    leader, *others = lead(cluster)
    cluster.crash(leader)
    for node in others:
        Damage(cluster, node).store_row(b"kv")
        assert not cluster.audit(node)
    keep_asking(cluster, others[0], 15.0)
    cluster.boot(leader)
    recover(cluster, "asked")


def test_a_voter_whose_damaged_log_removes_the_only_other_voter_goes_on_alone(new_cluster):
    cluster = start(new_cluster, 2)
    leader, other = lead(cluster)
    cluster.set_flush_time(leader, math.inf, ("store",))
    cluster.replicas[leader].change_voter(other, False)
    cluster.run(0.2)
    cluster.crash(other)
    cluster.propose(leader, 1)
    cluster.run(0.1)
    cluster.crash(leader)
    cluster.set_flush_time(leader, 0.0)
    last_record(Damage(cluster, leader))
    assert cluster.boot(leader).journal.gap is None
    recover(cluster, "first")


def test_voters_that_a_repair_has_guessed_are_corrected_after_a_second_repair(new_cluster):
    cluster = start(new_cluster, 3)
    leader, node, _ = lead(cluster)
    put_member(cluster, node, "learner")  # As in a promotion, it has its vote before its role.
    harms = Damage.whole_journal, lambda damage: damage.journal_row(b"log")
    for key, harm in zip(("one", "two"), harms, strict=True):
        write(cluster, leader, key)
        cluster.run_until(cluster.is_equal)
        cluster.crash(node)
        harm(Damage(cluster, node))
        cluster.boot(node)
        cluster.run(3.0)
    put_member(cluster, node, "voter")
    cluster.run_until(lambda: cluster.replicas[node].status().role == "follower", 3.0)


@each_log_damage
@pytest.mark.parametrize(("size", "position"), [(1, 0), (2, 0), (2, 1)])
def test_one_or_two_voters_go_on_after_damage_to_a_log(new_cluster, size, position, harm):
    cluster = start(new_cluster, size)
    node = lead(cluster)[position]
    write(cluster, node, "last")
    cluster.crash(node)
    harm(Damage(cluster, node))
    assert cluster.corruptions
    cluster.boot(node)
    recover(cluster, "last")


@each_log_damage
def test_the_only_sound_copy_of_an_entry_is_awaited(new_cluster, harm):
    scripted_disks.the_only_sound_copy_of_an_entry_is_awaited(new_cluster, harm)


def test_a_voter_that_lost_its_term_follows_no_deposed_leader(new_cluster):
    scripted_disks.a_voter_that_lost_its_term_follows_no_deposed_leader(new_cluster)


def test_an_installed_snapshot_survives_a_power_loss(new_cluster):
    a_new_generation_survives_a_power_loss(new_cluster)
