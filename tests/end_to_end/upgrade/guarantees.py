"""Checks of what every upgrade promises, whatever it migrates."""

from collections.abc import Callable

from dns_node.store.layout import STORE_SCHEMA
from tests.end_to_end.cluster import start_node
from tests.end_to_end.load import Load, check_nothing_lost
from tests.end_to_end.ports import free_ports
from tests.end_to_end.upgrade.cluster import DEADLINE_S, UpgradeCluster
from tests.end_to_end.upgrade.releases import Release, old_variables
from tests.end_to_end.waiting import eventually

EX_CONFIG = 78


def _too_new(cluster: UpgradeCluster) -> str:
    return f"schema {STORE_SCHEMA}, and this release reads {cluster.old.release.schema}"


def check_old_schema(cluster: UpgradeCluster) -> None:
    """While a member is old, the schema stays, and a new member shows the one that will come."""
    for n in cluster.nodes:
        assert cluster.status(n)["schema"].split()[0] == str(cluster.old.release.schema)
    new = next(n for n in cluster.nodes if not cluster.is_old(n))
    assert str(STORE_SCHEMA) in cluster.status(new)["schema"]


def check_load(cluster: UpgradeCluster, load: Load) -> None:
    """Every query was answered, and the nodes have equal stores with every acknowledged change."""
    cluster.wait_equal(DEADLINE_S)
    check_nothing_lost(cluster, load)
    assert load.refused_queries == 0


def check_no_alarms(cluster: UpgradeCluster) -> None:
    """All nodes become healthy."""

    def assert_healthy() -> bool:
        for n in cluster.nodes:
            answer = cluster.say(n, "STATUS")
            assert answer.lines[:1] == ["healthy"], answer.out
        return True

    eventually(assert_healthy, 60, "no alarms", ignore=(AssertionError,))


def check_history(cluster: UpgradeCluster) -> None:
    """The schema has risen once."""
    history = cluster.done(2, "HISTORY", "10000").out
    assert history.count(f"schema {cluster.old.release.schema} -> {STORE_SCHEMA}") == 1


def check_backups(cluster: UpgradeCluster) -> None:
    """This release reads a backup of the previous one, but not the other way round."""
    done = cluster.command("backup", "verify", "before.backup", is_old=False)
    assert done.status == 0 and done.out.endswith("good\n"), done
    assert cluster.run(0, "backup", "after.backup").status == 0
    done = cluster.command("backup", "verify", "after.backup", is_old=True)
    assert done.status == EX_CONFIG and _too_new(cluster) in done.err, done


def check_old_joiner(cluster: UpgradeCluster) -> None:
    """A node of the previous release can't join."""
    token = cluster.done(0, "JOIN-TOKEN").lines[0]
    raft_port, port = free_ports(2)
    words = [
        "-n", "3", "--workers", "1", "--join", f"127.0.0.1:{cluster.raft_ports[0]}",
        "--raft-loc", f"127.0.0.1:{raft_port}", "--query-loc", f"127.0.0.1:{port}",
        "--data-dir", str(cluster.data_dir(3)),
    ]  # fmt: skip
    variables = old_variables(cluster.old.packages) | {
        "DNS_NODE_JOIN_TOKEN": token,
        "DNS_NODE_RECURSION_ROOT_HINTS": cluster.config["recursion"]["root_hints"],
    }
    joiner = start_node(words, cluster.folder, cluster.old.program, **variables)
    try:
        old = cluster.old.release.schema
        text = rf"is at schema {STORE_SCHEMA}, and the release of node 3 .* reads {old}"
        joiner.err.wait_for(text, deadline_s=DEADLINE_S)
    finally:
        assert joiner.end(DEADLINE_S) == []


def check_old_release_on_new_store(cluster: UpgradeCluster) -> None:
    """The previous release refuses the store, and leaves it fit for this release."""
    cluster.shut_down(2)
    cluster.install(2, is_old=True)
    old = cluster.launch(2)
    assert old.wait(DEADLINE_S) == EX_CONFIG
    assert _too_new(cluster) in old.output()
    cluster.forget(2)
    cluster.install(2, is_old=False)
    cluster.restart(2, DEADLINE_S)
    cluster.wait_equal(DEADLINE_S)


def check_going_back(cluster: UpgradeCluster) -> None:
    """Without a new schema, the old release reads a new backup, and takes a node over again."""
    assert cluster.run(0, "backup", "after.backup").status == 0
    for backup, is_old in ("before.backup", False), ("after.backup", True):
        done = cluster.command("backup", "verify", backup, is_old=is_old)
        assert done.status == 0 and done.out.endswith("good\n"), done
    cluster.shut_down(2)
    cluster.install(2, is_old=True)
    cluster.restart(2, DEADLINE_S)
    cluster.wait_equal(DEADLINE_S)


def after_the_upgrade(old: Release) -> dict[str, Callable[[UpgradeCluster], None]]:
    """Return the checks that end the upgrade of the shared cluster from the release *old*."""
    if old.schema == STORE_SCHEMA:
        return {"going back": check_going_back}
    return {
        "history": check_history,
        "backups": check_backups,
        "old joiner": check_old_joiner,
        "old release": check_old_release_on_new_store,
    }
