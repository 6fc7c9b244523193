"""Runs with a damaged log (the rules in `log_gap`), or with a disk that hangs."""

from collections.abc import Callable
from functools import partial

from dns_node.cluster.operations.command import Applied
from tests.simulation.cluster import Cluster
from tests.simulation.damage import Damage
from tests.simulation.disk_thread import DiskThread
from tests.simulation.transfers import Transfers
from tests.simulation.writing import lead, write

New = Callable[..., Cluster]

last_record = partial(Damage.record, is_last=True)


def start(new: New, size: int, seed: int = 1) -> Cluster:
    """Return a cluster with checksums and snapshots, whose disks follow `set_flush_time`."""
    cluster = new(size, seed=seed, new_executor=DiskThread)
    transfers = Transfers(cluster, cluster.random, 0.5)

    def on_turn():
        transfers.step()
        for host in cluster.hosts.values():
            for executor in host.executors:
                executor.advance(cluster.now_s, host.flush_s.get(executor.name, 0.0))

    cluster.on_turn, cluster.turn_s = on_turn, 0.02
    cluster.form(has_checksums=True)
    write(cluster, cluster.elect(), "first")
    cluster.run(2.0)
    return cluster


def recover(cluster: Cluster, key: str):
    """Wait until all nodes are fit and equal; they must have *key*, and accept a change."""
    cluster.run_until(lambda: cluster.is_equal() and cluster.is_fit())
    cluster.elect()
    for node in cluster.replicas:
        write(cluster, node, f"after {node}")
        assert key in cluster.applied(node), f"node {node} has lost an acknowledged change"


def _commit_unnoticed(cluster: Cluster, leader: str, follower: str):
    """Commit the key k1 on two nodes, and kill both before *follower* learns of the commit."""
    journal = cluster.replicas[follower].journal
    index = journal.last_index + 1
    answers = cluster.propose(leader, 1)
    cluster.run_until(lambda: journal.last_index == index)
    cluster.network.blocked[leader, follower] = cluster.now_s
    cluster.run_until(lambda: cluster.replicas[leader].status().commit_index == index)
    cluster.crash(follower)
    cluster.run_until(lambda: answers)
    assert isinstance(answers[0], Applied)
    cluster.crash(leader)
    cluster.heal()


def the_only_sound_copy_of_an_entry_is_awaited(new: New, harm=last_record):
    """A and B have an entry, C lacks it, B's copy is damaged, and A is down (FAST 2018)."""
    cluster = start(new, 3)
    a, b, c = lead(cluster)
    cluster.crash(c)
    _commit_unnoticed(cluster, a, b)
    harm(Damage(cluster, b))
    assert cluster.corruptions
    cluster.boot(b)
    cluster.boot(c)
    cluster.run(15.0)
    assert cluster.leader() is None, "a node leads without an acknowledged change"
    cluster.boot(a)
    recover(cluster, "k1")


def a_voter_that_lost_its_term_follows_no_deposed_leader(new: New):
    """B and C replace the leader A, which is frozen. Then B loses its journal, and meets only A."""
    cluster = start(new, 3)
    a, *others = lead(cluster)
    cluster.pause(a, 3600.0)
    cluster.isolate(a)
    for node in others:  # Otherwise B would find the new term in its store.
        cluster.set_flush_time(node, 3600.0, ("store",))
    index = cluster.replicas[a].journal.last_index + 1
    cluster.run_until(lambda: cluster.leader() != a)
    c = cluster.leader()
    (b,) = set(others) - {c}
    cluster.set_flush_time(c, 0.0)
    cluster.run_until(lambda: cluster.machines[c].applied()[0] == index)
    write(cluster, c, "new term")
    cluster.crash(b)
    cluster.crash(c)
    cluster.set_flush_time(b, 0.0)
    Damage(cluster, b).whole_journal()
    cluster.hosts[a].paused_until_s = cluster.hosts[a].behind_s = 0.0
    cluster.boot(b)
    answers = cluster.propose(a, 1)
    cluster.run_until(lambda: answers)
    assert not isinstance(answers[0], Applied), "a deposed leader has committed a change"
    cluster.boot(c)
    recover(cluster, "new term")


def a_vote_that_waited_beyond_its_term_is_not_sent(new: New):
    """The lead changes twice while the journal of the third voter hangs."""
    cluster = start(new, 3)
    a, b, hanging = lead(cluster)
    cluster.set_flush_time(hanging, 3600.0, ("journal",))
    for old, successor in ((a, b), (b, a)):
        assert cluster.replicas[old].transfer_leadership(successor)
        cluster.run(1.0)
    cluster.set_flush_time(hanging, 0.0)
    recover(cluster, "first")
