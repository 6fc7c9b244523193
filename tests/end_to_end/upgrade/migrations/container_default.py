"""A container that relied on the image's default keeps its LAN, and refuses Docker's proxy."""

from tests.end_to_end.upgrade import container
from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.upgrade.container import FAMILY, GATEWAY, GUEST, answered_clients

OWN_CLUSTER = 1

configure = container.configure


def prepare(cluster: UpgradeCluster) -> None:
    assert answered_clients(cluster) == {FAMILY, GUEST, GATEWAY}


def check(cluster: UpgradeCluster) -> None:
    assert answered_clients(cluster) == {FAMILY, GUEST}
