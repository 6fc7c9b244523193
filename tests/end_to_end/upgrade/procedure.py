"""The steps of an upgrade, in the order of the manual, and of a restore."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from dns_node.store.layout import STORE_SCHEMA
from tests.end_to_end.load import Load, has_caught_up
from tests.end_to_end.upgrade import guarantees
from tests.end_to_end.upgrade.cluster import DEADLINE_S, UpgradeCluster, Upstreams
from tests.end_to_end.upgrade.releases import PREVIOUS, Installed
from tests.end_to_end.upgrade.scenario import SHARED, Outcomes, Scenario
from tests.end_to_end.waiting import eventually

UPGRADE = "upgrade"


def run(scenarios: list[Scenario], folder: Path, old_release: Installed) -> Outcomes:
    """Upgrade the cluster of *scenarios*, then restore its backup. No node runs afterwards."""
    outcomes = Outcomes(scenarios)
    configures = [each.module.configure for each in scenarios if hasattr(each.module, "configure")]
    with Upstreams() as upstreams:
        old = UpgradeCluster(
            folder / UPGRADE, scenarios[0].size, old_release, configures, upstreams
        )
        with _running(old, outcomes, UPGRADE):
            is_shared = scenarios[0].cluster_name == SHARED
            is_restored = any("restored" in each.stages for each in scenarios)
            _upgrade(old, outcomes, is_shared=is_shared, is_restored=is_restored)
        restores = {
            "restored": ["--key", old.folder / "cluster.key"],
            "unverified": ["--unverified", "--force"],
        }
        for stage, options in restores.items():
            if any(stage in each.stages for each in scenarios):
                new = UpgradeCluster(folder / stage, 1, old_release, configures, upstreams)
                with _running(new, outcomes, stage):
                    _restore(new, old.folder / "before.backup", *options)
                    outcomes.run_hooks(stage, new)
    return outcomes


@contextmanager
def _running(cluster: UpgradeCluster, outcomes: Outcomes, step: str) -> Iterator[None]:
    try:
        with outcomes.recording(step, cluster):
            yield
    finally:
        with outcomes.recording(step, cluster):
            cluster.stop()


def _upgrade(
    cluster: UpgradeCluster, outcomes: Outcomes, *, is_shared: bool, is_restored: bool
) -> None:
    found(cluster)
    if is_shared:
        cluster.done(0, "SETTINGS access.recursion 127.0.0.0/16")
    outcomes.run_hooks("before", cluster)
    cluster.wait_applied()
    exports = [("key", "export", "cluster.key")] if is_restored else []
    for words in (*exports, ("backup", "before.backup")):
        done = cluster.command(*words, *cluster.place(0), is_old=True)
        assert done.status == 0, done

    if len(cluster.nodes) == 1 or cluster.old.release != PREVIOUS:
        for n in cluster.nodes:
            cluster.shut_down(n)
        _start(cluster, *cluster.nodes, is_old=False)
        _wait_for_new_schema(cluster)
    else:
        load = _roll(cluster, outcomes)
        with outcomes.recording("load", cluster):
            guarantees.check_load(cluster, load)
    if is_shared:
        with outcomes.recording("alarms", cluster):
            guarantees.check_no_alarms(cluster)
    outcomes.run_hooks("after", cluster)
    if is_shared:
        for step, check in guarantees.after_the_upgrade(cluster.old.release).items():
            with outcomes.recording(step, cluster):
                check(cluster)


def found(cluster: UpgradeCluster) -> None:
    """Start a new cluster of the previous release."""
    for n in cluster.nodes:
        cluster.install(n, is_old=True)
        cluster.launch(n)
    for n in cluster.nodes:
        cluster.wait_ready(n, DEADLINE_S)
        assert cluster.status(n)["version"].split()[0] == cluster.old.release.version
    eventually(cluster._has_cookie_secret, DEADLINE_S, "the cluster's first secrets")
    cluster.done(0, "SETTINGS recursion.validation false")
    cluster.done(0, "SETTINGS recursion.upstreams", cluster.upstream())
    cluster.done(0, "SETTINGS recursion.mode forwarding")
    cluster.load_zone("example.com", "@ A 1.2.3.4")


def _roll(cluster: UpgradeCluster, outcomes: Outcomes) -> Load:
    """Upgrade three nodes under load, and go back once on the way."""

    def check_mixed(leader: int) -> None:
        _move_leader(cluster, leader)
        cluster.wait_applied()
        outcomes.run_hooks("mixed", cluster)
        with outcomes.recording("old schema", cluster):
            guarantees.check_old_schema(cluster)

    load = Load(cluster, pause_s=0.1, timeout_s=2.0).begin()
    try:
        _replace(cluster, load, 0, is_old=False)
        check_mixed(leader=2)
        _replace(cluster, load, 1, is_old=False)
        check_mixed(leader=1)
        _replace(cluster, load, 0, is_old=True)
        check_mixed(leader=1)
        _replace(cluster, load, 0, is_old=False)
        _move_leader(cluster, 2)  # So that one of the restarts needs an election.
        _replace(cluster, load, 2, is_old=False)
        _wait_for_new_schema(cluster)
        wait_for_load(load)
    finally:
        load.end()
    return load


def _replace(cluster: UpgradeCluster, load: Load, n: int, *, is_old: bool) -> None:
    """Restart node *n* with another release, with changes and queries before and meanwhile."""
    wait_for_load(load)
    cluster.shut_down(n)
    wait_for_load(load)
    missed = load.acknowledged[-1]
    _start(cluster, n, is_old=is_old)
    cluster.wait_answer(n, missed, "A", None, DEADLINE_S)
    eventually(lambda: has_caught_up(cluster, n), DEADLINE_S, f"node {n} to catch up", 0.2)


def _start(cluster: UpgradeCluster, *nodes: int, is_old: bool) -> None:
    for n in nodes:
        cluster.install(n, is_old=is_old)
        cluster.launch(n)
    for n in nodes:
        cluster.wait_ready(n, DEADLINE_S)


def wait_for_load(load: Load) -> None:
    changes, answers = len(load.acknowledged) + 12, load.answers + 12
    eventually(
        lambda: len(load.acknowledged) >= changes and load.answers >= answers,
        DEADLINE_S,
        "further changes and answers",
    )


def _move_leader(cluster: UpgradeCluster, n: int) -> None:
    eventually(
        lambda: cluster.say(n, "MOVE-LEADER", str(n)).status == 0, DEADLINE_S, f"{n} to lead", 0.5
    )


def _wait_for_new_schema(cluster: UpgradeCluster) -> None:
    eventually(
        lambda: {cluster.status(n)["schema"] for n in cluster.nodes} == {str(STORE_SCHEMA)},
        DEADLINE_S,
        "the new schema on all nodes",
    )


def _restore(cluster: UpgradeCluster, backup: Path, *options: object) -> None:
    """Restore *backup* with this release, and put it into service."""
    cluster.install(0, is_old=False)
    done = cluster.command("restore", backup, *options, *cluster.place(0), is_old=False)
    assert done.status == 0, done
    _start(cluster, 0, is_old=False)
    _wait_for_new_schema(cluster)
    cluster.done_with_keys(0, "SETTINGS quiet false")
    done = cluster.command("key", "export", "new.key", *cluster.place(0), is_old=False)
    assert done.status == 0, done
