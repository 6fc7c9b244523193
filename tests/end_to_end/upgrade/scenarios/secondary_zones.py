"""A secondary zone follows its primary while releases are mixed, and afterwards."""

from tests.end_to_end.primaries import KEY, SECRET, NsdPrimary, zone_text
from tests.end_to_end.upgrade.cluster import UpgradeCluster

TIMERS = "2 1 3600 60"


def prepare(cluster: UpgradeCluster) -> None:
    text = zone_text(1, "www A 192.0.2.1", timers=TIMERS)
    primary = cluster.notes["primary"] = NsdPrimary(cluster.folder / "primary", text=text)
    primary.start()
    cluster.upstreams.callback(primary.stop)
    cluster.notes["serials"] = iter(range(2, 200))
    cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", f"hmac-sha256:{SECRET}", "allow notify")
    cluster.done(0, f"ZONE add-secondary {primary.zone} 127.0.0.1:{primary.port} key={KEY}")
    cluster.expect("192.0.2.1", f"www.{primary.zone}")


def check(cluster: UpgradeCluster) -> None:
    primary, serial = cluster.notes["primary"], next(cluster.notes["serials"])
    primary.load(zone_text(serial, f"www A 192.0.2.{serial}", timers=TIMERS))
    cluster.expect(f"192.0.2.{serial}", f"www.{primary.zone}")


check_mixed = check
