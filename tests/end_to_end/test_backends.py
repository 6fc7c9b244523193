"""Backends are a duty of the cluster: they go on when their node or the leader is lost."""

import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import Http
from tests.end_to_end.panel import Panel, send_zones
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import PASSWORD, Bind, MariaDb, Nsd

ZONES = 2000
SENT = 60
ZONE = """$TTL 300
@ SOA ns h 1 3600 600 86400 300
@ NS ns
@ MX 10 mail
@ TXT "v=spf1 mx -all"
@ A 192.0.2.1
ns A 192.0.2.1
www A 192.0.2.1
mail A 192.0.2.2
ftp CNAME www
"""

pytestmark = [
    pytest.mark.soak,
    pytest.mark.needs("mariadb-install-db", "mariadbd", "named", "rndc", "nsd", "nsd-control"),
]  # fmt: skip


class Site:
    """Three nodes, a BIND beside node 1, an NSD beside node 2, and a database."""

    def __init__(self, folder: Path):
        self.database, self.bind = MariaDb(folder / "database"), Bind(folder / "bind")
        self.nsd = Nsd(folder / "nsd")
        zones = folder / "zones"
        zones.mkdir()
        for number in range(ZONES):
            (zones / f"z{number}.example.zone").write_text(ZONE)
        ports, self.panel_ports = free_ports(3), free_ports(3)
        self.cluster = Cluster(
            folder / "cluster",
            settings={
                "backends": {
                    "directory": f"{folder}/fed",
                    "rndc": self.bind.control,
                    "nsd_control": self.nsd.control,
                }
            },
            node_settings={
                n: {
                    "http_loc": f"127.0.0.1:{port}",
                    "directadmin_loc": f"127.0.0.1:{self.panel_ports[n]}",
                }
                | ({"zone_files": [f"{zones}/*.zone"]} if n == 0 else {})
                for n, port in enumerate(ports)
            },
        )
        (folder / "fed").mkdir()
        for server in (self.bind, self.nsd):
            (folder / "fed" / server.kind).symlink_to(server.included.parent)
            server.start()
        self.cluster.start_all(90, zones=False)
        self.http = Http(self.cluster, ports, "administrator")

    def stop(self) -> None:
        """End everything."""
        self.cluster.stop()
        for server in (self.database, self.bind, self.nsd):
            server.stop()

    def backends(self, n: int) -> dict[str, Any]:
        """Return what node *n* says about the backends, by name."""
        status, found = self.http.ask(n, "GET", "/v1/backends")
        assert status == 200, found
        return {each["name"]: each for each in found["backends"]}

    def wait_fed(self, n: int, zones: int, deadline_s: float = 120) -> dict[str, Any]:
        """Wait until all backends have today's contents."""

        def fed() -> dict[str, Any]:
            found = self.backends(n)
            is_fed = all(one["zones"] == zones and not one["pending"] for one in found.values())
            return found if is_fed else {}

        return eventually(fed, deadline_s, f"{zones} zones in all backends", 0.3)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The site, with its backends named in the setting."""
    site = Site(tmp_path_factory.mktemp("site"))
    try:
        servers = [site.database.backend(), site.bind.backend("1"), site.nsd.backend("2")]
        value = json.dumps([{**server, "zones": ["*.example"]} for server in servers])
        site.cluster.done(1, "SETTINGS", "backends.servers", value)
        yield site
    finally:
        site.stop()


def test_every_backend_is_filled_and_every_node_knows_how_far_it_is(site: Site) -> None:
    found = site.wait_fed(0, ZONES)
    assert (found["bind"]["node"], found["nsd"]["node"]) == ("1", "2")
    assert found["db"]["zones_per_s"] > 0 and not found["db"]["last_error"]
    assert site.database.ask("SELECT COUNT(*) FROM zones") == [(ZONES,)]
    assert site.bind.serial("z1999.example.") == site.nsd.serial("z1999.example.") == 1
    assert "type bind, zones 2000, pending 0" in site.cluster.say(1, "STATUS").out


def test_the_password_is_nowhere_in_clear(site: Site) -> None:
    hidden = [PASSWORD.encode(), json.dumps(PASSWORD)[1:-1].encode()]
    for path in site.cluster.folder.rglob("*"):
        if path.is_file():
            octets = path.read_bytes()
            assert not any(text in octets for text in hidden), path
    shown = site.cluster.done(2, "SETTINGS", "backends.servers").out
    shown += site.cluster.done(2, "HISTORY").out + site.cluster.say(2, "STATUS", "full").out
    assert "coredns_mysql" in shown and "100%" not in shown


def test_changes_arrive_while_the_leader_is_lost_and_a_backend_is_away(site: Site) -> None:
    leader = int(site.cluster.status(0)["leader"])
    site.bind.stop()
    site.cluster.down(leader)
    other = (leader + 1) % 3
    eventually(
        lambda: site.cluster.say(other, "ADD:", "new.z7.example.", "A", "192.0.2.77").status == 0,
        60, "a change after the loss of the leader", 0.3,
    )  # fmt: skip
    site.cluster.done(other, "DROP", "z8.example.")
    eventually(
        lambda: site.database.answer("z7.example.", "new", "A") == ["192.0.2.77"]
        and not site.database.answer("z8.example.", "@", "SOA"),
        60, "the change in the database", 0.3,
    )  # fmt: skip
    site.cluster.restart(leader)
    site.bind.start()
    site.wait_fed(other, ZONES - 1)
    assert site.bind.serial("z8.example.") is None


def test_zones_that_are_sent_while_the_leader_is_killed_reach_every_backend(site: Site) -> None:
    cluster = site.cluster
    token = cluster.done(0, "ACCOUNT", "da1", "directadmin").lines[0]
    cluster.wait_equal()
    panel = Panel("da1", token)
    done: dict[str, str] = {}
    stop = threading.Event()
    senders = [
        threading.Thread(
            target=send_zones, args=(panel, site.panel_ports, "example", first, done, stop)
        )
        for first in range(4)
    ]
    for sender in senders:
        sender.start()
    try:
        leader = int(cluster.status(0)["leader"])
        cluster.down(leader)
        eventually(lambda: len(done) >= SENT // 2, 60, "zones without the leader")
        cluster.restart(leader)
        eventually(lambda: len(done) >= SENT, 60, f"{SENT} zones")
    finally:
        stop.set()
        for sender in senders:
            sender.join(60)
    cluster.wait_equal(30)
    zones = len(cluster.done(0, "ZONES").lines) - 1  # the first line is the head
    site.wait_fed(0, zones)
    for domain, address in done.items():
        for n in cluster.ports:
            assert cluster.values(n, f"www.{domain}") == [address], domain
        assert site.database.answer(f"{domain}.", "www", "A") == [address], domain
        assert site.bind.serial(f"{domain}.") == site.nsd.serial(f"{domain}.") == 2026122102
