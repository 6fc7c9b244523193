"""Signed zones, a view's records, routes and tokens work as before, on every node."""

from typing import Any

from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

INSIDER, OUTSIDER = "127.10.0.1", "127.10.1.1"


def configure(cluster: UpgradeCluster, n: int) -> dict[str, Any]:
    return {"identity": {"server_id": f"{'old' if cluster.is_old(n) else 'new'}-{n}"}}


def prepare(cluster: UpgradeCluster) -> None:
    cluster.load_zone("records.example", "www A 192.0.2.7")
    cluster.load_zone("signed.records.test", "www A 192.0.2.8")
    cluster.done(0, "DNSSEC signed.records.test on")
    cluster.done(0, "VIEW add records 127.10.0.0/24")
    cluster.done(0, "REPLACE: www.records.example 300 A 10.0.0.7 view=records")
    cluster.done(0, "ROUTE add routed.records.test", cluster.upstream("10.0.0.8"))
    cluster.notes["token"] = cluster.account("records", "zone records.example")
    cluster.notes["keys"] = eventually(
        lambda: cluster.values(0, "signed.records.test", "DNSKEY", tcp=True), 60, "the zone's keys"
    )


def check(cluster: UpgradeCluster) -> None:
    for n in cluster.nodes:
        assert cluster.answer(n, "www.records.example", source=INSIDER) == "10.0.0.7"
        assert cluster.answer(n, "www.records.example", source=OUTSIDER) == "192.0.2.7"
        assert cluster.answer(n, "www.routed.records.test") == "10.0.0.8"
        assert cluster.answer(n, "www.routed.records.test", source=OUTSIDER) == "REFUSED"
        assert cluster.values(n, "signed.records.test", "DNSKEY", tcp=True) == cluster.notes["keys"]
        for zone, status in ("records.example", 200), ("example.com", 403):
            target, body = f"/v1/rrsets/node{n}.{zone}/A", {"records": ["192.0.2.9"], "ttl": 60}
            assert cluster.http(n, "PUT", target, body, token=cluster.notes["token"])[0] == status


check_mixed = check
