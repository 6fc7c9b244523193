"""A key that was replaced after its export raises an alarm, and stays out of backups."""

from dns_node.store.backup_file import read_tail
from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

OWN_CLUSTER = 1
IS_RESTORED = False


def prepare(cluster: UpgradeCluster) -> None:
    assert cluster.command("key", "export", "first.key", *cluster.place(0), is_old=True).status == 0
    cluster.done(0, "ROTATE-KEY")


def check(cluster: UpgradeCluster) -> None:
    eventually(lambda: "cluster-key-" in cluster.say(0, "STATUS").out, 60, "the alarm")
    assert cluster.command("backup", "new.backup", *cluster.place(0), is_old=False).status == 0
    assert not read_tail(cluster.folder / "new.backup").manifest.cluster_key
