"""Clusters whose members are far apart, or on slow links."""

import random
import statistics
from dataclasses import replace

import pytest

from dns_node.cluster.operations.key_values import PutKey
from tests.simulation import scripted_links as scripts
from tests.simulation.appends import Appends
from tests.simulation.cluster import Cluster
from tests.simulation.links import Link
from tests.simulation.noise import noise
from tests.simulation.scripted_links import FAR, block, form, terms
from tests.simulation.seeds import world
from tests.simulation.traffic import Traffic
from tests.simulation.writing import lead, write

pytestmark = pytest.mark.long
LOSSY = Link(0.125, 20e6, stall_chance=0.02, stall_s_max=0.75)
NEAR_AND_FAR = pytest.mark.parametrize("link", [None, FAR], ids=["near", "far"])


@NEAR_AND_FAR
@pytest.mark.parametrize("directions", ["in", "out", "both"])
@pytest.mark.parametrize("stall_s", [3.0, 10.0])
def test_a_stalled_follower_causes_no_election(new_cluster, link, stall_s, directions):
    scripts.a_stalled_follower_causes_no_election(new_cluster, link, stall_s, directions)


def replacement_s(link, seed, is_silent):
    with world() as directory:

        def new(size, **options):
            return Cluster(directory, size, **options)

        return scripts.a_dead_leader_is_replaced(new, link, seed, is_silent)


@pytest.mark.parametrize("is_silent", [False, True])
@pytest.mark.parametrize(("link", "median_s_max"), [(None, 1.5), (LOSSY, 3.5)], ids=["near", "far"])
def test_a_dead_leader_is_replaced_soon(link, median_s_max, is_silent):
    took_s = [replacement_s(link, seed, is_silent) for seed in range(9)]
    assert statistics.median(took_s) < median_s_max


@NEAR_AND_FAR
def test_a_leader_that_can_send_but_not_receive_is_replaced(new_cluster, link):
    cluster = form(new_cluster, link)
    deaf, *others = lead(cluster)
    began_s = cluster.now_s
    while cluster.leader() not in others:
        assert cluster.now_s - began_s < 8.0
        block(cluster, others, [deaf])  # Its connections never time out.
        cluster.turn()
    write(cluster, others[0], "after")


@pytest.mark.parametrize("at", ["leader", "follower"])
@pytest.mark.parametrize(("bits_per_s", "size"), [(500e3, 3), (500e3, 2), (64e3, 3)])
def test_a_large_change_crosses_a_slow_link_once(new_cluster, bits_per_s, size, at):
    scripts.a_large_change_crosses_a_slow_link_once(new_cluster, bits_per_s, at, size)


@pytest.mark.parametrize("delay_s", [0.0, 0.08, 0.2])
@pytest.mark.parametrize("buffer_octets", [300_000, 2_500_000])
def test_a_backlog_crosses_a_new_connection_once(new_cluster, buffer_octets, delay_s):
    scripts.a_backlog_crosses_a_new_connection_once(new_cluster, buffer_octets, delay_s)


@pytest.mark.parametrize("wrong_ms", [0, -60_000, 60_000])
def test_a_busy_link_neither_fakes_nor_hides_a_wrong_clock(new_cluster, wrong_ms):
    cluster = form(new_cluster, FAR)
    leader, follower, _ = lead(cluster)
    cluster.network.set_link(leader, follower, replace(FAR, bits_per_s=100e3))
    cluster.hosts[leader].clock_ms = wrong_ms
    cluster.run(11.0)
    clocks = cluster.replicas[follower].progress.clocks
    errors_ms = []
    for number in range(40):  # Half as much again as the link carries.
        cluster.submit(leader, cluster.command(PutKey("load", noise(12_000, number))))
        cluster.run(0.5)
        errors_ms.append(clocks.show({leader: "voter"})[leader] - cluster.now_ms())
    assert cluster.replicas[leader].lag(follower) > 10
    assert all(abs(error_ms - wrong_ms) <= 200 + abs(wrong_ms) / 5 for error_ms in errors_ms)


@pytest.mark.parametrize(("at", "round_trips"), [("leader", 1), ("follower", 2)])
def test_32_clients_wait_little_longer_than_one(new_cluster, at, round_trips):
    cluster = form(new_cluster, FAR)
    leader, follower, _ = lead(cluster)
    node, appends = leader if at == "leader" else follower, Appends(cluster, random.Random(1))
    while len(appends.requests) < 320:
        if appends.waiting < 32:
            appends.ask(node)
        cluster.turn(0.002)
    cluster.run_until(lambda: not appends.waiting and cluster.is_equal())
    appends.check()
    assert all(each.number in each.seen for each in appends.requests)
    mean_s = statistics.mean(each.answered_s - each.asked_s for each in appends.requests)
    assert mean_s / (2 * FAR.delay_s) < round_trips + 0.35


def test_a_batch_sees_the_batches_under_way(new_cluster):
    scripts.a_batch_sees_the_batches_under_way(new_cluster)


def test_a_refusal_waits_for_the_change_that_it_rests_on(new_cluster):
    scripts.a_refusal_waits_for_the_change_that_it_rests_on(new_cluster)


@pytest.mark.parametrize("how", ["dies", "can't send", "can't receive", "hands over"])
def test_dependent_requests_are_linearizable_across_a_change_of_leader(new_cluster, how):
    cluster = form(new_cluster, LOSSY)
    old, *others = lead(cluster)
    before, appends = terms(cluster), Appends(cluster, random.Random(how))

    def keep_asking(seconds):
        for _ in range(int(seconds / 0.02)):
            if appends.waiting < 16:
                appends.ask_any()
            cluster.run(0.02)

    keep_asking(2.0)
    match how:
        case "dies":
            cluster.crash(old)
        case "can't send":
            block(cluster, [old], others)
        case "can't receive":
            block(cluster, others, [old])
        case "hands over":
            cluster.replicas[old].transfer_leadership()
    keep_asking(12.0)
    cluster.heal()
    cluster.run_until(lambda: not appends.waiting and cluster.is_equal())
    appends.check()
    assert terms(cluster) != before
    assert any(each.seen for each in appends.requests[-20:])


@pytest.mark.parametrize("seed", range(3))
def test_a_busy_leader_hands_over_across_a_satellite_link(new_cluster, seed):
    cluster = form(new_cluster, Link(0.325, 20e6), seed=seed)
    old, successor, _ = lead(cluster)

    def keep_writing(seconds):
        for _ in range(int(seconds / 0.1)):
            cluster.submit(old, cluster.command(PutKey("key", "value")))
            cluster.run(0.1)

    keep_writing(1.0)
    assert cluster.replicas[old].transfer_leadership(successor)
    keep_writing(4.0)
    assert cluster.leader() == successor


@pytest.mark.parametrize("seed", range(4))
def test_a_leader_that_sends_in_every_millisecond_sends_a_backlog_once(new_cluster, seed):
    cluster = form(new_cluster, Link(0.02, 80e6), seed=seed)
    leader, away, _ = lead(cluster)
    scripts.fall_behind(cluster, leader, away, 5)
    traffic = Traffic(cluster)
    cluster.heal()
    core = cluster.replicas[leader].consensus.core
    for _ in range(400):
        with core._entered:
            core._core.send_append()
        cluster.turn(cluster.random.random() / 1000)
    cluster.run_until(cluster.is_equal)
    assert traffic.repeated() == []


def test_a_pre_vote_that_is_won_after_the_election_starts_no_later_one(new_cluster):
    cluster = form(new_cluster, FAR)
    leader, *others = lead(cluster)
    term = cluster.replicas[leader].status().term
    cluster.replicas[leader].consensus.core.campaign()
    block(cluster, [leader], others)
    block(cluster, others, [leader])
    cluster.run(5.0)
    status = cluster.replicas[leader].status()
    assert status.role != "leader"
    assert status.term == term
