"""Private zones become the cluster's own; existing views and public children stay as they are."""

from tests.end_to_end.upgrade.cluster import UpgradeCluster

OFFICE, GUEST, OUTSIDER = "127.11.0.1", "127.11.9.1", "127.12.0.1"


def prepare(cluster: UpgradeCluster) -> None:
    cluster.done(0, "VIEW add head-office 127.11.0.0/16 zone=corp.privacy.test")
    cluster.done(0, "VIEW add visitors 127.11.9.0/24")
    cluster.load_zone("corp.privacy.test", "db A 10.0.0.5")
    cluster.load_zone("shop.corp.privacy.test", "www A 192.0.2.6")


def check_answers(cluster: UpgradeCluster) -> None:
    cluster.expect("10.0.0.5", "db.corp.privacy.test", source=OFFICE)
    for source in GUEST, OUTSIDER:
        cluster.expect("REFUSED", "db.corp.privacy.test", source=source)
        cluster.expect("192.0.2.6", "www.shop.corp.privacy.test", source=source)


def check(cluster: UpgradeCluster) -> None:
    check_answers(cluster)
    cluster.load_zone("dev.corp.privacy.test", "git A 10.0.0.6")
    cluster.done(0, "VIEW add branch 127.11.2.0/24")
    cluster.expect("10.0.0.6", "git.dev.corp.privacy.test", source="127.11.2.1")
    cluster.expect("REFUSED", "git.dev.corp.privacy.test", source=OUTSIDER)
    cluster.done(0, "VIEW set head-office zones remove corp.privacy.test force")
    for source in OFFICE, OUTSIDER:
        cluster.expect("REFUSED", "db.corp.privacy.test", source=source)


check_unverified = check
