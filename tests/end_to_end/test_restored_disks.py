"""A voter comes back with an older copy of its data directory, as from a machine's snapshot."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

DISK = "the disk of node 2 went back in time"
LOST = "CHANGES LOST"


def copy(source: Path, target: Path) -> None:
    """Copy a data directory, its sockets included."""
    subprocess.run(["cp", "-a", source, target], check=True)


def start(cluster_of: ClusterOf) -> Cluster:
    """Return a running cluster with the zone example.org, of which node 2 has a copy beside it."""
    cluster = cluster_of().start_all(zones=False)
    cluster.done(0, "ADD: www.example.org A 192.0.2.1 wait=all")
    # A cluster that went back to before its first secrets would make others, which is a change.
    eventually(cluster._has_cookie_secret, 60, "the cluster's first secrets")
    cluster.down(2)
    copy(cluster.data_dir(2), cluster.folder / "snapshot")
    cluster.restart(2)
    return cluster


def restore(cluster: Cluster) -> None:
    """Put the copy in the place of node 2's data directory; the node is down."""
    shutil.rmtree(cluster.data_dir(2))
    copy(cluster.folder / "snapshot", cluster.data_dir(2))


def add(cluster: Cluster, n: int, name: str) -> None:
    """Add an address at node *n* once it takes changes."""
    line = f"ADD: {name}.example.org A 192.0.2.7"
    eventually(lambda: cluster.say(n, line).status == 0, 30, f"node {n} to take a change", 0.3)


def wait_alarm(cluster: Cluster, n: int, text: str) -> None:
    """Wait until node *n* shows an alarm with *text*."""
    eventually(lambda: text in cluster.say(n, "STATUS").out, 20, f"node {n} to say {text!r}", 0.3)


def wait_alarms(cluster: Cluster, *texts: str) -> None:
    """Wait until every running node shows an alarm with each of *texts*."""
    for n in cluster.processes:
        for text in texts:
            wait_alarm(cluster, n, text)


def test_while_the_others_run_nothing_is_lost_and_all_nodes_say_what_happened(
    cluster_of: ClusterOf,
) -> None:
    cluster = start(cluster_of)
    add(cluster, 0, "new")
    cluster.done(0, "ADD: all.example.org A 192.0.2.8 wait=all")
    cluster.down(2)
    restore(cluster)
    cluster.restart(2)
    cluster.wait_answer(2, "new.example.org", "A", ["192.0.2.7"])
    wait_alarms(cluster, DISK)
    cluster.wait_equal()


def lose_a_change(cluster: Cluster) -> None:
    """Let nodes 1 and 2 go on without a change that only node 0 still has."""
    cluster.down(1)
    add(cluster, 0, "lost")
    # The others' disks remember it within a second; this alarm takes longer.
    wait_alarm(cluster, 0, "node 1 is not reachable")
    cluster.down(2)
    # After a slow election, that alarm may have been there before the change.
    wait_alarm(cluster, 0, "node 2 is not reachable")
    cluster.down(0)
    restore(cluster)
    cluster._spawn(1)
    cluster._spawn(2)
    eventually(
        lambda: cluster.status(1).get("leader") in ("1", "2"), 60, "a leader", 0.3, AssertionError
    )


def test_changes_that_the_others_lost_come_back_with_the_node_that_has_them(
    cluster_of: ClusterOf,
) -> None:
    cluster = start(cluster_of)
    lose_a_change(cluster)
    assert cluster.values(1, "lost.example.org") == []
    cluster._spawn(0)
    for n in cluster.ports:
        cluster.wait_answer(n, "lost.example.org", "A", ["192.0.2.7"], 60)
    wait_alarms(cluster, DISK)
    cluster.wait_equal()


def test_after_other_changes_they_are_kept_in_a_backup_that_all_nodes_name(
    cluster_of: ClusterOf,
) -> None:
    cluster = start(cluster_of)
    lose_a_change(cluster)
    add(cluster, 1, "other")
    cluster._spawn(0)
    cluster.wait_answer(0, "other.example.org", "A", ["192.0.2.7"], 60)
    wait_alarms(cluster, DISK, LOST)
    cluster.wait_equal()
    [kept] = (cluster.data_dir(0) / "lost-changes").iterdir()
    assert str(kept) in cluster.say(1, "STATUS").out
    verified = cluster.run(0, "backup", "verify", kept)
    assert verified.status == 0, verified.err
    kept.unlink()
    eventually(lambda: LOST not in cluster.say(1, "STATUS").out, 20, "the alarm to end", 0.3)
