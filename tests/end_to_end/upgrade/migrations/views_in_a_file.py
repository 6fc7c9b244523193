"""A zone that only a node's file made private stays private when the file loses its views.

Clients that don't get the zone get NXDOMAIN from the upstream.
"""

from typing import Any

from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

OWN_CLUSTER = 1
IS_RESTORED = False
INSIDER, OUTSIDER = "127.11.0.1", "127.12.0.1"
OFFICE = {"name": "office", "networks": ["127.11.0.0/16"], "zones": ["corp.test"]}


def configure(cluster: UpgradeCluster, n: int) -> dict[str, Any]:
    return {} if cluster.notes.get("has no views") else {"views": [OFFICE]}


def prepare(cluster: UpgradeCluster) -> None:
    cluster.load_zone("corp.test", "db A 10.0.0.5")
    cluster.expect("10.0.0.5", "db.corp.test", source=INSIDER)
    cluster.expect("NXDOMAIN", "db.corp.test", source=OUTSIDER)


def check(cluster: UpgradeCluster) -> None:
    cluster.expect("10.0.0.5", "db.corp.test", source=INSIDER)
    eventually(lambda: "privacy" in cluster.done(0, "HISTORY").out, 30, "the migration")
    cluster.notes["has no views"] = True
    cluster.install(0, is_old=False)
    cluster.done(0, "RELOAD")
    for source in INSIDER, OUTSIDER:
        cluster.expect("NXDOMAIN", "db.corp.test", source=source)
