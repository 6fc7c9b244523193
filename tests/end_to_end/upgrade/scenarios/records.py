"""Signed zones, a view's records, routes, tokens and the keys in a file work as before."""

from typing import Any

import dns.message

from tests.end_to_end.dns_client import exchange, values
from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

INSIDER, OUTSIDER = "127.10.0.1", "127.10.1.1"


def configure(cluster: UpgradeCluster, n: int) -> dict[str, Any]:
    return {"identity": {"server_id": f"site-{n}"}}


def prepare(cluster: UpgradeCluster) -> None:
    cluster.load_zone("records.example", "www A 192.0.2.7")
    cluster.load_zone("signed.records.test", "www A 192.0.2.8")
    cluster.done(0, "DNSSEC signed.records.test on")
    cluster.done(0, "VIEW add records 127.10.0.0/24")
    cluster.done(0, "REPLACE: www.records.example 300 A 10.0.0.7 view=records")
    cluster.done(0, "ROUTE add routed.records.test", cluster.upstream("10.0.0.8"))
    cluster.notes["token"] = cluster.account("records", "zone records.example")
    eventually(lambda: cluster.answer(0, "signed.records.test", "DNSKEY") != "NODATA", 60, "keys")
    cluster.notes["keys"] = cluster.answer(0, "signed.records.test", "DNSKEY")


def check_unverified(cluster: UpgradeCluster) -> None:
    for n in cluster.nodes:
        assert cluster.answer(n, "www.records.example", source=INSIDER) == "10.0.0.7"
        assert cluster.answer(n, "www.records.example", source=OUTSIDER) == "192.0.2.7"
        assert cluster.answer(n, "www.routed.records.test") == "10.0.0.8"
        assert cluster.answer(n, "www.routed.records.test", source=OUTSIDER) == "REFUSED"


def check(cluster: UpgradeCluster) -> None:
    check_unverified(cluster)
    for n in cluster.nodes:
        query = dns.message.make_query("id.server", "TXT", "CH")
        assert values(exchange(cluster.ports[n], query, timeout_s=20), "TXT") == [f'"site-{n}"']
        assert cluster.answer(n, "signed.records.test", "DNSKEY") == cluster.notes["keys"]
        for zone, status in ("records.example", 200), ("example.com", 403):
            target, body = f"/v1/rrsets/node{n}.{zone}/A", {"records": ["192.0.2.9"], "ttl": 60}
            assert cluster.http(n, "PUT", target, body, token=cluster.notes["token"])[0] == status


check_mixed = check
