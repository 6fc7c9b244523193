"""Backup while a cluster runs and is written to; restore, join, and recover, with real nodes."""

import shutil
import signal
from pathlib import Path

import pytest

from dns_node.cluster.members.membership_driver import DISCOVERY_S
from dns_node.store.backup_file import read_tail
from tests.end_to_end.cluster import ROOT, Cluster, run_program
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.waiting import always, eventually, repeating
from tests.features.backups.places import is_sound
from tests.simulator.running import simulation

pytestmark = [pytest.mark.simulated, pytest.mark.long]


def command(cluster: Cluster, *words: str) -> str:
    """Run a subcommand of dns-node; return what it printed, AssertionError unless it worked."""
    done = run_program(words, ROOT)
    assert done.status == 0, done
    return done.out


def of_node(cluster: Cluster, n: int) -> tuple[str, ...]:
    """Return the options that name node *n*."""
    return "-n", str(n), "-c", str(cluster.config_file)


def back_up(cluster: Cluster, n: int, file: Path) -> str:
    """Back node *n* up; return what was printed."""
    return command(cluster, "backup", str(file), *of_node(cluster, n))


def stop(cluster: Cluster, n: int) -> None:
    """Stop node *n* in an orderly way."""
    cluster.kill(n, signal.SIGTERM)
    cluster.forget(n)


def serial(cluster: Cluster, n: int) -> int:
    """Return the serial of example.com at node *n*."""
    return int(cluster.values(n, "example.com", "SOA")[0].split()[2])


def test_a_running_cluster_is_backed_up_and_restored_as_a_new_one_that_others_join(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    old = cluster_of("old", nodes=2)
    old.start_all()
    for i in range(3):
        old.done(i % 2, "ADD:", f"b{i}.example.com", "60", "A", f"192.0.2.{i}", "wait=all")
    revision = old.status(0)["revision"]
    outcomes: list[int] = []

    def write() -> None:
        outcomes.append(old.say(1, f"ADD: w{len(outcomes)}.example.com A 192.0.2.1").status)

    with repeating(0.01, write):
        eventually(lambda: len(outcomes) > 5, 10, "writes")
        file = tmp_path / "backup"
        said = back_up(old, 0, file)
        count = len(outcomes)
        eventually(lambda: len(outcomes) > count, 10, "writes after it")
    assert set(outcomes) == {0} and "revision" in said
    assert command(old, "backup", "verify", str(file)).endswith("good\n")
    old_uuid = said.split("of cluster ")[1].split(",")[0]
    last = serial(old, 1)
    for n in old.ports:
        stop(old, n)

    # Nobody has exported the key, so the backup contains it.
    new = cluster_of("new")
    said = command(new, "restore", str(file), *of_node(new, 0), "--as-of", revision)
    assert f"restored revision {revision}" in said
    new.start(0, zones=[])
    new.wait_ready(0)
    for i in range(3):
        assert new.values(0, f"b{i}.example.com") == [f"192.0.2.{i}"]
    assert new.values(0, "w0.example.com") == [], "it was added after that revision"
    assert serial(new, 0) > last
    new.done(0, "ADD:", "after.example.com", "A", "192.0.2.7")
    for n in (1, 2):
        new.start(n, zones=[])
        new.wait_answer(n, "after.example.com", "A", ["192.0.2.7"], 30)
    members = new.done(0, "MEMBERS").out
    assert old_uuid not in members
    eventually(lambda: new.done(0, "MEMBERS").out.count("voter") == 3, 30, "three voters", 0.2)
    new.done(2, "ADD:", "third.example.com", "A", "192.0.2.8", "wait=all")
    new.wait_equal()
    for n in new.ports:
        stop(new, n)
        assert is_sound(new.data_dir(n))


def test_one_node_that_is_left_becomes_a_cluster_which_wiped_nodes_join(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    cluster.done(2, "ADD:", "kept.example.com", "A", "192.0.2.5", "wait=all")
    for n in cluster.ports:
        cluster.down(n)
    old = {n: cluster.data_dir(n).rename(cluster.folder / f"old-{n}") for n in (1, 2)}
    said = command(cluster, "recover", "--force-new-cluster", "--yes", *of_node(cluster, 0))
    assert "WARNING" in said

    cluster.restart(0)
    assert cluster.values(0, "kept.example.com") == ["192.0.2.5"]
    cluster.done(0, "ADD:", "alone.example.com", "A", "192.0.2.6")

    # A member of the old cluster has no part in the new one, whatever it was.
    old[1].rename(cluster.data_dir(1))
    cluster._spawn(1)
    cluster.wait_answer(1, "kept.example.com", "A", ["192.0.2.5"])
    cluster._spawn(2)
    cluster.wait_answer(2, "alone.example.com", "A", ["192.0.2.6"], 30)
    assert cluster.values(1, "alone.example.com") == []
    cluster.down(1)
    shutil.rmtree(cluster.data_dir(1))
    cluster.restart(1)
    for n in (1, 2):
        cluster.wait_answer(n, "alone.example.com", "A", ["192.0.2.6"], 30)
    eventually(
        lambda: cluster.done(0, "MEMBERS").out.count("voter") == 3, 30, "three voters", 0.2, NOT_YET
    )
    cluster.done(1, "ADD:", "again.example.com", "A", "192.0.2.7", "wait=all")
    cluster.wait_equal()


def test_emptied_nodes_that_start_first_found_no_cluster_beside_the_one_that_is_there(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    cluster.done(2, "ADD:", "kept.example.com", "A", "192.0.2.5", "wait=all")
    for n in cluster.ports:
        cluster.down(n)
    for n in (1, 2):
        shutil.rmtree(cluster.data_dir(n))
    command(cluster, "recover", "--force-new-cluster", "--yes", *of_node(cluster, 0))
    started = [cluster._spawn(n) for n in (1, 2)]
    for process in started:
        process.out.wait_for("Initializing raft")
    always(
        lambda: not any("Raft initialized" in line for p in started for line in p.out.since()),
        DISCOVERY_S + 2,
        "they wait for the cluster",
    )
    cluster._spawn(0)
    for n in (1, 2):
        cluster.wait_answer(n, "kept.example.com", "A", ["192.0.2.5"], 40)
    cluster.wait_equal()


def test_only_scheduled_backups_of_this_cluster_are_deleted(cluster_of: ClusterOf) -> None:
    cluster = cluster_of(nodes=1)
    folder = cluster.data_dir(0) / "backups"

    def next_backup() -> Path:
        before = set(folder.glob("0-*"))
        simulation().skip(3600)
        return eventually(lambda: set(folder.glob("0-*")) - before, 60, "a backup", 1).pop()

    cluster.start_all(zones=False)
    cluster.done_with_keys(0, "SETTINGS backups.keep 1")
    folder.mkdir()
    back_up(cluster, 0, by_hand := folder / "0-20200101T000000Z.backup")
    cluster.done(0, "SETTINGS backups.every 1h")
    of_old_cluster = next_backup()
    assert read_tail(of_old_cluster).manifest.cluster_key
    stop(cluster, 0)
    command(cluster, "recover", "--force-new-cluster", "--yes", *of_node(cluster, 0))
    cluster.restart(0)
    surplus, latest = next_backup(), next_backup()
    eventually(lambda: not surplus.exists(), 30, "the deletion", 1)
    assert set(folder.glob("0-*")) == {by_hand, of_old_cluster, latest}
