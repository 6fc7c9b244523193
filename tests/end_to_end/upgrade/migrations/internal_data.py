"""ALIAS records keep the routed names that they publish, and the catalog loses its policy zones."""

from typing import Any

from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

OWN_CLUSTER = 1
SECONDARY, OUTSIDER = "127.20.0.1", "127.20.1.1"


def configure(cluster: UpgradeCluster, n: int) -> dict[str, Any]:
    route = {"suffix": "corp.internal", "servers": [cluster.upstream("10.0.0.20")]}
    return {"recursion": {"routes": [route]}}  # No migration can edit a route in the file.


def prepare(cluster: UpgradeCluster) -> None:
    aliases = "direct ALIAS lb.corp.internal.", "chain ALIAS step", "step CNAME web.corp.internal."
    cluster.load_zone("shop.example", *aliases)
    cluster.load_zone("list.rpz", "ads.example CNAME .")
    cluster.done(0, "LIST add list.rpz")
    cluster.done(0, "SETTINGS transfers.notify_ns false")
    cluster.done(0, "SETTINGS transfers.catalog catalog.example")
    cluster.done(0, f"SETTINGS transfers.rules add allow transfer from {SECONDARY}")
    for name in "direct", "chain":
        cluster.expect("10.0.0.20", f"{name}.shop.example", source=OUTSIDER)
    cluster.expect('"2"', "version.catalog.example", "TXT", OUTSIDER)
    eventually(lambda: "list.rpz" in cluster.say(0, "EXPORT catalog.example").out, 60, "its entry")


def check(cluster: UpgradeCluster) -> None:
    for name in "version.catalog.example", "list.rpz":
        cluster.expect("REFUSED", name, "TXT", OUTSIDER)
    cluster.expect('"2"', "version.catalog.example", "TXT", SECONDARY)
    cluster.expect("NXDOMAIN", "ads.example")

    # The new address arrives only if the records may still use the route.
    cluster.upstreams["10.0.0.20"].address = "10.0.0.21"
    try:
        cluster.done(0, "FLUSH all")
        for name, target in ("direct", "lb.corp.internal."), ("chain", "step.shop.example."):
            cluster.done(0, f"REPLACE: {name}.shop.example 60 ALIAS {target}")
            cluster.expect("10.0.0.21", f"{name}.shop.example", source=OUTSIDER)
    finally:
        cluster.upstreams["10.0.0.20"].address = "10.0.0.20"
    assert cluster.say(0, "ADD: new.shop.example ALIAS payroll.corp.internal.").status == 1
    eventually(lambda: "rpz" not in cluster.say(0, "EXPORT catalog.example").out, 60, "no entry")


check_unverified = check
