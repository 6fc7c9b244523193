"""The keys and rules of a zone that release 1.4 deleted return only with that zone. Keys
of DHCP servers keep their PTR records in private networks, and get no others."""

from tests.end_to_end.upgrade.cluster import UpgradeCluster
from tests.end_to_end.waiting import eventually

RESTORED, REUSED, FUTURE, LEASES = (
    f"{label}.owners.test" for label in ("restored", "reused", "future", "leases")
)
PRIVATE, PUBLIC = "121.10.in-addr.arpa", "121.19.198.in-addr.arpa"


def _sign(cluster: UpgradeCluster, zone: str) -> str:
    cluster.done(0, f"DNSSEC {zone} on")
    eventually(lambda: cluster.answer(0, zone, "DNSKEY") != "NODATA", 60, "keys")
    return cluster.answer(0, zone, "DNSKEY")


def _put(cluster: UpgradeCluster, zone: str, *addresses: str) -> int:
    body, token = {"records": addresses or ["192.0.2.9"], "ttl": 60}, cluster.notes["token"]
    return cluster.http(0, "PUT", f"/v1/rrsets/host.{zone}/A", body, token=token)[0]


def prepare(cluster: UpgradeCluster) -> None:
    for zone in RESTORED, REUSED, LEASES, PRIVATE, PUBLIC:
        cluster.load_zone(zone)
    rule = f"allow read, update on {RESTORED}, {REUSED}, {FUTURE}, {LEASES}"
    cluster.notes["token"] = cluster.account("owners", rule)
    cluster.notes["keys"] = {zone: _sign(cluster, zone) for zone in (RESTORED, REUSED)}
    cluster.done(0, f"REVERSE {LEASES} on")
    cluster.notes["revision"] = cluster.status(0)["revision"]
    for zone in RESTORED, REUSED:
        cluster.done(0, f"DROP {zone} force")


def check(cluster: UpgradeCluster) -> None:
    keys = cluster.notes["keys"]
    cluster.done(0, f"UNDO {RESTORED} {cluster.notes['revision']}")
    for zone in REUSED, FUTURE:
        cluster.load_zone(zone)
    assert [_put(cluster, zone) for zone in (RESTORED, REUSED, FUTURE)] == [200, 403, 200]
    assert cluster.answer(0, RESTORED, "DNSKEY") == keys[RESTORED]
    assert _sign(cluster, REUSED) != keys[REUSED]

    assert _put(cluster, LEASES, "10.121.0.9", "198.19.121.9") == 200
    cluster.expect(f"host.{LEASES}.", f"9.0.{PRIVATE}", "PTR")
    cluster.expect("NXDOMAIN", f"9.{PUBLIC}", "PTR")
