"""Runs on slow links. `test_slow_links` varies their arguments."""

import random
from collections.abc import Callable, Iterable
from itertools import permutations

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.replication.raft_messages import parse_envelope
from tests.simulation.appends import Appends
from tests.simulation.cluster import Cluster
from tests.simulation.links import Link
from tests.simulation.noise import noise
from tests.simulation.through_leader import submit
from tests.simulation.traffic import Traffic
from tests.simulation.writing import lead, write

New = Callable[..., Cluster]
FAR = Link(delay_s=0.08, bits_per_s=20e6)


def form(new: New, link: Link | None, size: int = 3, seed: int = 1) -> Cluster:
    """Return a quiet cluster with *link* between all nodes."""
    cluster = new(size, seed=seed)
    if link is not None:
        for source, target in permutations(cluster.nodes, 2):
            cluster.network.set_link(source, target, link)
    cluster.form()
    cluster.run(2.0)
    cluster.run_until(cluster.is_equal)
    return cluster


def terms(cluster: Cluster) -> set[int]:
    """Return the terms in which the running nodes are."""
    return {replica.status().term for replica in cluster.replicas.values()}


def block(cluster: Cluster, sources: Iterable[str], targets: Iterable[str]):
    """Hold back all frames from *sources* to *targets*, until the cluster heals."""
    cluster.network.blocked.update({(s, t): cluster.now_s for s in sources for t in targets})


def fall_behind(cluster: Cluster, leader: str, away: str, entries: int):
    """Cut *away* off, and write large *entries*. One more entry is lost with the connection, so the
    first log checks on the next connection fail."""
    block(cluster, [leader], [away])
    write(cluster, leader, "lost")
    cluster.isolate(away)
    for number in range(entries):
        cluster.do(leader, *(PutKey(f"{n}", noise(60_000, 3 * number + n)) for n in range(3)))


def a_stalled_follower_causes_no_election(
    new: New, link: Link | None = FAR, stall_s: float = 3.0, directions: str = "both"
):
    """Nothing reaches a follower from the leader ("in"), or the reverse ("out"), or both. Nothing
    is written meanwhile, so its log stays good enough for a vote."""
    cluster = form(new, link)
    leader, stalled, _ = lead(cluster)
    before = terms(cluster)
    for _ in range(2):
        if directions != "out":
            block(cluster, [leader], [stalled])
        if directions != "in":
            block(cluster, [stalled], [leader])
        cluster.run(stall_s)
        cluster.heal()
        cluster.run(3.0)
        assert terms(cluster) == before, "there was an election"
    write(cluster, stalled, "after")


def a_dead_leader_is_replaced(
    new: New, link: Link | None = FAR, seed: int = 1, is_silent: bool = False
) -> float:
    """The leader dies; if it *is_silent*, its connections stay open. Return the seconds until
    another node leads."""
    cluster = form(new, link, seed=seed)
    old, *others = lead(cluster)
    cluster.run(cluster.random.random())
    began_s = cluster.now_s
    if is_silent:
        cluster.pause(old, 100.0)
    else:
        cluster.crash(old)
    cluster.run_until(lambda: cluster.leader() in others)
    took_s = cluster.now_s - began_s
    write(cluster, cluster.leader(), "after")
    return took_s


def a_large_change_crosses_a_slow_link_once(
    new: New, bits_per_s: float = 500e3, at: str = "follower", size: int = 3
):
    """A staged change is made *at* the leader or a follower, and small ones at all nodes."""
    cluster = form(new, Link(0.04, bits_per_s), size)
    leader, follower, *_ = lead(cluster)
    before, traffic = terms(cluster), Traffic(cluster)
    command = cluster.command(*(PutKey(f"large {n}", noise(50_000, n)) for n in range(12)))
    large = cluster.submit(leader if at == "leader" else follower, command)
    small: list = []
    asked = 0
    while not large:
        for node in cluster.nodes:
            asked += 2
            replica = cluster.replicas[node]
            replica.propose(cluster.command(PutKey("proposed", node))).addBoth(small.append)
            submit(replica, cluster.command(PutKey("decided", node))).addBoth(small.append)
        cluster.run(1e6 / bits_per_s)
        assert terms(cluster) == before, "there was an election"
    cluster.run_until(lambda: len(small) == asked and cluster.is_equal(), 120.0)
    failed = [each for each in large + small if not isinstance(each, Applied)]
    assert not failed, f"{len(failed)} of {asked + 1} changes have failed: {failed[0]}"
    assert terms(cluster) == before, "there was an election"
    assert not traffic.repeated(), f"sent twice: {traffic.repeated()}"


def a_backlog_crosses_a_new_connection_once(
    new: New, buffer_octets: int = 1_500_000, delay_s: float = 0.2
):
    """A follower returns, and lacks more entries than the buffer of its connection holds."""
    cluster = form(new, Link(delay_s, 8e6, buffer_octets))
    leader, away, _ = lead(cluster)
    fall_behind(cluster, leader, away, 30)
    before, traffic = terms(cluster), Traffic(cluster)
    cluster.heal()
    cluster.run_until(cluster.is_equal, 12.0)
    assert terms(cluster) == before, "there was an election"
    assert len(traffic.counts) >= 30
    assert not traffic.repeated(), f"sent twice: {traffic.repeated()}"


def a_batch_sees_the_batches_under_way(new: New):
    """A request reaches the leader every 30 ms, and the majority is 160 ms away."""
    cluster = form(new, FAR)
    leader, appends = cluster.elect(), Appends(cluster, random.Random(1))
    in_flight = set()
    for _ in range(20):
        appends.ask(leader)
        cluster.run(0.03)
        in_flight.add(cluster.replicas[leader].access.sequencer.entries_in_flight)
    cluster.run_until(lambda: not appends.waiting and cluster.is_equal())
    appends.check()
    assert max(in_flight) >= 3
    assert all(each.number in each.seen for each in appends.requests)


def a_refusal_waits_for_the_change_that_it_rests_on(new: New):
    """The followers confirm their leader, but never get its entry, which then is lost. A request
    in the next batch is refused because of that entry."""
    cluster = form(new, FAR)
    leader, appends = cluster.elect(), Appends(cluster, random.Random(1))
    send = cluster.network.send
    cluster.network.send = lambda source, target, octets: (
        (source == leader and parse_envelope(octets).kind == "raft") or send(source, target, octets)
    )
    appends.ask(leader, 0)
    cluster.run(0.06)
    appends.ask(leader, 0)
    cluster.run(0.6)
    assert cluster.replicas[leader].access.sequencer.batches == 2
    cluster.crash(leader)
    cluster.do(cluster.elect(), PutKey("after", "1"))
    cluster.run_until(cluster.is_equal)
    appends.check()
