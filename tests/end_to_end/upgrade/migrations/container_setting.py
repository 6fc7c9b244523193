"""A container keeps the networks in its `access.recursion`, except for Docker's proxy."""

from tests.end_to_end.upgrade import container
from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.upgrade.container import FAMILY, GATEWAY, answered_clients

OWN_CLUSTER = 1
IS_RESTORED = False

configure = container.configure


def prepare(cluster: UpgradeCluster) -> None:
    cluster.done(0, "SETTINGS access.recursion 192.168.1.0/24,172.16.0.0/12,172.17.0.0/16")
    assert answered_clients(cluster) == {FAMILY, GATEWAY}


def check(cluster: UpgradeCluster) -> None:
    assert answered_clients(cluster) == {FAMILY}
