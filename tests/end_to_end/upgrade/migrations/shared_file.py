"""Of the imports that release 1.4 kept for each node, the last one becomes the base."""

from tests.end_to_end.upgrade.cluster import UpgradeCluster

IS_RESTORED = False
HEAD = "$ORIGIN shared-file.test.\n$TTL 60\n@ SOA ns.b. h {} 1d 1h 52w 60\n@ NS ns.b.\n"


def write(cluster: UpgradeCluster, serial: int, name: str) -> None:
    """Give the file one address, at *name*."""
    (cluster.folder / "shared-file.zone").write_text(f"{HEAD.format(serial)}{name} A 10.0.0.1\n")


def prepare(cluster: UpgradeCluster) -> None:
    path = cluster.folder / "shared-file.zone"
    write(cluster, 1, "first")
    for n in 0, 1:
        cluster.done(n, f"LOAD {path}")
    write(cluster, 2, "second")
    cluster.done(0, f"LOAD {path}")


def check(cluster: UpgradeCluster) -> None:
    write(cluster, 3, "third")
    cluster.done(1, f"LOAD {cluster.folder / 'shared-file.zone'} wait=all")
    cluster.expect("10.0.0.1", "third.shared-file.test")
    cluster.expect("NXDOMAIN", "second.shared-file.test")
