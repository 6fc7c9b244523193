"""A node that has missed changes says so, and begins its work once it has them."""

import random
from types import SimpleNamespace

import pytest

from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.replication.housekeeping import ReplicaSettings
from dns_node.cluster.replication.log_compaction import LIVE_S
from dns_node.cluster.replication.status import NEAR_ENTRIES
from dns_node.config.launch import Arguments, Launch
from dns_node.config.load import parse_settings
from dns_node.features.members.health import LOOK_S, HealthMonitor
from dns_node.features.members.health_rules import LAG
from dns_node.processes.node.startup import Startup
from dns_node.service.alarms import Alarms
from dns_node.service.features import Features
from dns_node.service.status import find_members
from tests.cluster.replication.manual_executor import ManualExecutor
from tests.simulation.links import Link
from tests.simulation.transfers import Transfers
from tests.worlds import WORLD


def come_back(new_cluster, size, missed):
    """Return a cluster, its leader, and a node that has just started.  It has *missed* so many
    entries, which the log has dropped: it stays behind until the test sends a snapshot."""
    cluster = new_cluster(size, settings=ReplicaSettings(absent_s_max=1))
    cluster.form()
    leader = cluster.elect()
    late = min(cluster.voters - {leader})
    cluster.run_until(cluster.is_equal)
    cluster.run(1)
    cluster.crash(late)
    for number in range(missed):
        cluster.do(leader, PutKey("k", str(number)))
    cluster.run(4)
    cluster.boot(late)
    return cluster, leader, late


def begin(cluster, node):
    """Return a list that gets the cluster's last entry when *node* begins its work."""
    begun = []
    host = cluster.hosts[node]
    Startup(host.reactor, host.replica, lambda: True, begun.append).start()
    return begun


def watch(cluster, node):
    """Return the alarms of *node*, and the watch that raises them."""
    host, alarms = cluster.hosts[node], Alarms(WORLD.clock)
    members = SimpleNamespace(is_removed=False)
    links = SimpleNamespace(clones=SimpleNamespace(is_on_standby=False), too_old={})
    member = SimpleNamespace(replica=host.replica, members=members, links=links, missing=dict)
    settings = parse_settings(
        {"nodes": {node: {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}},
        base_dir="/",
    )
    api = SimpleNamespace(launch=Launch(settings, settings.node(node), None, Arguments()))
    api.store = SimpleNamespace(is_upgraded=lambda: True)
    signatures = SimpleNamespace(first_expiry_ms=lambda: None)
    return alarms, HealthMonitor(
        host.reactor, member, alarms, Features(()), SimpleNamespace(alarm=""), api, signatures
    )


def test_a_node_counts_the_entries_that_its_log_lacks_and_begins_when_it_has_them(new_cluster):
    missed = NEAR_ENTRIES + 1
    cluster, leader, late = come_back(new_cluster, 3, missed)
    begun = begin(cluster, late)
    cluster.run(3)
    status = cluster.replicas[late].status()
    assert (status.leader, status.lag, begun) == (leader, missed, [])
    assert [each.lag for each in find_members(status) if each.node == late] == [missed]
    Transfers(cluster, random.Random(1), 0)
    cluster.run(3)
    assert begun == [cluster.replicas[leader].status().applied_index]


def test_a_node_begins_although_no_entry_follows_its_snapshot(new_cluster):
    cluster, leader, late = come_back(new_cluster, 5, NEAR_ENTRIES + 1)
    begun = begin(cluster, late)
    cluster.elect()
    last = cluster.replicas[leader].status().applied_index
    transfers = Transfers(cluster, random.Random(1), 0)
    transfers.want(late, leader)
    cluster.isolate(late)
    cluster.run(LIVE_S + 1)
    assert (transfers.installed, begun) == (1, [])
    # It hears the leader first, and only then that the leader reaches a majority.
    cluster.connect(late, leader)
    cluster.run(3)
    assert begun == [last] == [cluster.replicas[leader].status().applied_index]


@pytest.mark.parametrize("missed", [3, NEAR_ENTRIES + 1])
def test_a_lag_that_lasts_is_an_alarm_until_the_node_has_caught_up(new_cluster, missed):
    cluster, _, late = come_back(new_cluster, 3, missed)
    alarms, watching = watch(cluster, late)
    cluster.elect()

    def look_for(seconds):
        for _ in range(round(seconds / LOOK_S)):
            if watching.has_work():
                watching.look()
            cluster.run(LOOK_S)
        return list(alarms.by_subject())

    assert look_for(LAG.kind.delay_s) == []
    assert look_for(3) == ["lag"]
    Transfers(cluster, random.Random(1), 0)
    assert look_for(5) == []
    assert not watching.has_work()


def test_a_follower_that_always_lacks_the_newest_changes_raises_no_alarm(new_cluster):
    cluster = new_cluster(3, new_executor=lambda name: ManualExecutor())
    cluster.on_turn = cluster.run_disks  # Each write takes one turn.
    cluster.form()
    leader = cluster.elect()
    follower = min(cluster.voters - {leader})
    alarms, watching = watch(cluster, follower)
    looks_s = []
    for number in range(round((LAG.kind.delay_s + 3) / 0.02)):
        cluster.propose(leader, number)
        cluster.turn(0.02)
        is_due = not looks_s or cluster.now_s >= looks_s[-1] + LOOK_S
        if is_due and cluster.replicas[follower].status().lag:
            looks_s.append(cluster.now_s)
            watching.look()
            assert alarms.listed() == []
    assert looks_s[-1] - looks_s[0] > LAG.kind.delay_s


def test_a_node_that_lacks_only_a_few_entries_begins_when_it_has_them(new_cluster):
    cluster, leader, late = come_back(new_cluster, 3, 3)
    begun = begin(cluster, late)
    cluster.run(3)
    assert cluster.replicas[late].status().leader == leader and not begun


def test_a_node_behind_a_slow_link_has_an_alarm_until_it_has_caught_up(new_cluster):
    cluster = new_cluster(3)
    leader, late = "0", "2"
    cluster.form()
    if cluster.elect() != leader:
        leader, late = cluster.leader(), "0"
    cluster.network.set_link(leader, late, Link(0.1, 100e3))
    cluster.network.set_link(late, leader, Link(0.1, 100e3))
    cluster.run(2)
    alarms, monitor = watch(cluster, late)

    def has_alarm_after(seconds):
        for _ in range(seconds):
            cluster.run(LOOK_S)
            monitor.look()
        return "lag" in alarms.by_subject()

    for number in range(40):
        cluster.propose(leader, number, 10_000)
        cluster.run(0.05)
    assert has_alarm_after(15)
    cluster.run_until(cluster.is_equal, 60)
    assert not has_alarm_after(8)
