"""Runs of a node that is alone: the only one with a vote, or cut off from the others."""

from collections.abc import Callable

from dns_node.cluster.operations.members import PutMember
from dns_node.store.rows import Member
from tests.simulation.cluster import Cluster
from tests.simulation.oracle import Violation


def what_a_node_alone_says_is_on_its_disk(new: Callable[..., Cluster]):
    """The only voter starts again, and its disk is full when it is elected: a learner follows."""
    cluster = new(2)
    cluster.may_fail = True
    cluster.form()
    leader = cluster.elect()
    learner = next(node for node in cluster.nodes if node != leader)
    ended: list[str] = []
    cluster.replicas[leader].change_voter(learner, False).addCallback(ended.append)
    cluster.run_until(lambda: ended == [""])
    key = cluster.hosts[learner].fingerprint
    cluster.do(leader, PutMember(Member(learner, key, "learner", "")))
    cluster.run_until(cluster.is_equal)
    disk = cluster.hosts[leader].disk
    cluster.crash(leader)
    cluster.boot(leader)
    disk.is_full = True
    cluster.run_until(lambda: cluster.failures)
    cluster.run(0.5)
    cluster.crash(leader)
    disk.is_full = False
    cluster.boot(leader)
    cluster.elect()
    cluster.run_until(cluster.is_equal)
    assert all(failure.startswith(f"{leader}: ") for failure in cluster.failures), cluster.failures


def who_hears_nobody_deposes_nobody_later(new: Callable[..., Cluster]):
    """A follower without pre-votes is cut off for half a minute, and comes back."""
    cluster = new(3)
    leader = cluster.elect()
    away = next(node for node in cluster.nodes if node != leader)
    term = cluster.replicas[leader].status().term
    cluster.skip_pre_votes(away)
    cluster.run(1.0)
    cluster.isolate(away)
    cluster.run(30.0)
    cluster.heal()
    cluster.run(5.0)
    status = cluster.replicas[leader].status()
    if (status.role, status.term) != ("leader", term):
        raise Violation("the leader was deposed")
