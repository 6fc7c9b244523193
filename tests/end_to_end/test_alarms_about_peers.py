"""An alarm about another member lasts as long as its cause, also on nodes that don't lead."""

import shutil

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import always, eventually
from tests.simulator.namespace import FOLDER, mount_disk, run_isolated
from tests.simulator.running import simulating, world

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

EDGE = {3: {"role": "edge"}}
CLOCK, LOST = "the clock of node 3", "CHANGES LOST"


def showing(cluster: Cluster, text: str) -> list[int]:
    """Return the nodes that show an alarm with *text*."""
    return [n for n in cluster.ports if text in cluster.say(n, "STATUS").out]


def wait_showing(cluster: Cluster, text: str, nodes: list[int]) -> None:
    eventually(lambda: showing(cluster, text) == nodes, 60, f"{text!r} on {nodes}", 1.0)


def test_the_alarm_about_the_clock_of_an_idle_edge_ends_on_the_followers():
    run_isolated(correct_clock_of_edge)


def correct_clock_of_edge() -> None:
    with simulating(seed=1):
        cluster = Cluster(FOLDER / "cluster", 4, node_settings=EDGE)
        cluster.machines[3].ahead_s = 90
        cluster.start_all(zones=False)
        wait_showing(cluster, CLOCK, [0, 1, 2, 3])
        cluster.done(0, "MOVE-LEADER")
        world().clock.sleep(30)
        assert showing(cluster, CLOCK) == [0, 1, 2, 3]
        cluster.machines[3].ahead_s = 0
        wait_showing(cluster, CLOCK, [])


def test_lost_changes_are_shown_while_replication_is_stopped_and_afterwards():
    run_isolated(stop_replication_with_lost_changes)


def stop_replication_with_lost_changes() -> None:
    with simulating(seed=1):
        cluster = Cluster(FOLDER / "cluster", 4, node_settings=EDGE)
        disk = cluster.data_dir(3)
        mount_disk(disk, 1 << 30)
        cluster.start_all(zones=False)
        kept = cluster.data_dir(2) / "lost-changes" / "revisions-3-to-5.backup"
        kept.parent.mkdir()
        kept.touch()
        wait_showing(cluster, LOST, [0, 1, 2, 3])

        def has_stopped() -> bool:
            cluster.done(0, f"KV set key{next(numbers)} {'x' * 50_000}")
            return "stopped" in cluster.status(3)["role"]

        numbers = iter(range(1000))
        mount_disk(disk, shutil.disk_usage(disk).used)
        eventually(has_stopped, 60, "replication to stop")
        always(lambda: LOST in cluster.say(3, "STATUS").out, 5)
        mount_disk(disk, 1 << 30)
        eventually(lambda: cluster.status(3)["role"] == "edge", 60, "replication to resume")
        always(lambda: LOST in cluster.say(3, "STATUS").out, 5)
        kept.unlink()
        wait_showing(cluster, LOST, [])
