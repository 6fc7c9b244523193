"""A bedtime stays in UTC, and an exception that has lifted it still does."""

from tests.end_to_end.upgrade.cluster import UpgradeCluster

OWN_CLUSTER = 1


def prepare(cluster: UpgradeCluster) -> None:
    cluster.done(0, "VIEW add children 127.0.9.0/24")
    cluster.done(0, "BLOCKING schedule add 21:00-07:00 all view=children")
    cluster.done(0, "ALLOW add school.example")


def check(cluster: UpgradeCluster) -> None:
    assert "UTC" in str(cluster.done(0, "SETTINGS recursion.policy.time_zone"))
    assert "lift-own-rules" in str(cluster.done(0, "ALLOW show school.example"))


check_unverified = check
