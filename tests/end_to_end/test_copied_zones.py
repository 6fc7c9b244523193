"""dns-node as a secondary of NSD, Knot DNS and BIND, which tell different nodes of changes."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.rdatatype
import dns.tsig
import dns.xfr
import dns.zone
import pytest

from dns_node.diagnostics.json_checksum import add_checksum
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.primaries import (
    CATALOG,
    KEY,
    PRIMARIES,
    SECRET,
    KnotPrimary,
    PrimaryServer,
    zone_text,
)
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.needs("nsd", "knotd", "named")]
KEYRING = {dns.name.from_text(KEY): dns.tsig.Key(KEY, SECRET, "hmac-sha256.")}


class Site:
    """Three nodes, and a primary server of each kind that tells one of them."""

    def __init__(self, folder: Path):
        self.cluster = Cluster(folder / "cluster")
        ports = self.cluster.ports
        self.primaries = {
            kind.kind: kind(folder / kind.kind, [ports[n]]) for n, kind in enumerate(PRIMARIES)
        }

    def begin(self) -> None:
        """Start everything."""
        ports = self.cluster.ports
        for primary in self.primaries.values():
            primary.start()
        self.cluster.start_all(90, zones=False)
        secret = f"hmac-sha256:{SECRET}"
        self.cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", secret, "allow transfer")
        self.copy(*(primary.entry() for primary in self.primaries.values()))
        for n in ports:  # From then on it takes notices.
            self.wait_serial("nsd.example", 1)
            transfer(ports[n], "nsd.example")

    def copy(self, *entries: dict[str, object]) -> None:
        """Set which zones are copied."""
        self.cluster.done(1, "SETTINGS", "transfers.secondaries", json.dumps(entries))

    def stop(self) -> None:
        """End everything."""
        self.cluster.stop()
        for primary in self.primaries.values():
            primary.stop()

    def leader(self) -> int:
        """Return the node that leads."""
        return int(self.cluster.status(0)["leader"])

    def wait_serial(self, zone: str, serial: int) -> None:
        """Wait until all nodes have this version."""
        for n in self.cluster.ports:
            what = f"{zone} {serial} at {n}"
            eventually(lambda n=n: self.serial(n, zone) == serial, 40, what, ignore=NOT_YET)

    def serial(self, n: int, zone: str) -> int | None:
        """Return the serial that a node serves."""
        found = self.cluster.ask(n, zone, "SOA").answer
        return found[0][0].serial if found else None


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The site, whose nodes are to copy all zones."""
    site = Site(tmp_path_factory.mktemp("site"))
    try:
        site.begin()
        yield site
    finally:
        site.stop()


@pytest.fixture(params=[kind.kind for kind in PRIMARIES])
def primary(site: Site, request: pytest.FixtureRequest) -> PrimaryServer:
    """Each of the primary servers."""
    return site.primaries[request.param]


def transfer(port: int, zone: str) -> dns.zone.Zone:
    """Return the whole zone that a server has."""

    def ask() -> dns.zone.Zone | None:
        query = dns.message.make_query(zone, dns.rdatatype.AXFR)
        query.use_tsig(KEYRING)
        found = dns.zone.Zone(zone)
        try:
            dns.query.inbound_xfr("127.0.0.1", found, query, port=port, timeout=20, lifetime=20)
        except dns.xfr.TransferError:  # A node that has just learnt of the key.
            return None
        return found

    found = eventually(ask, 20, f"{zone} from port {port}")
    assert isinstance(found, dns.zone.Zone)
    return found


def test_every_node_serves_the_zone_as_its_primary_does(site: Site, primary: PrimaryServer) -> None:
    site.wait_serial(primary.zone, 1)
    assert transfer(site.cluster.ports[2], primary.zone) == transfer(primary.port, primary.zone)


def test_a_notice_to_any_node_brings_the_new_version_to_all(
    site: Site, primary: PrimaryServer
) -> None:
    site.wait_serial(primary.zone, 1)
    primary.load(zone_text(2, "www 77 A 192.0.2.11", 'new TXT "a b"'))
    site.wait_serial(primary.zone, 2)
    assert transfer(site.cluster.ports[1], primary.zone) == transfer(primary.port, primary.zone)
    shown = site.cluster.done(0, "HISTORY", f"{primary.zone}.", "1").out
    assert "+ www" in shown, "the difference alone is in the log"


def test_a_zone_that_is_copied_is_changed_by_nobody_else(site: Site) -> None:
    refused = site.cluster.say(2, "ADD:", "x.nsd.example.", "A", "192.0.2.5")
    assert refused.status == 1 and "ZONE primaries" in refused.out
    assert "secondary" in site.cluster.done(2, "ZONES").out


def test_a_lower_serial_is_taken_when_somebody_says_so(site: Site, primary: PrimaryServer) -> None:
    site.wait_serial(primary.zone, 2)
    primary.begin_anew(zone_text(1, "www A 192.0.2.12"))
    name = f"{primary.zone}."
    assert site.cluster.done(1, "RETRANSFER", name).out == f"OK {name} serial 1\n"
    site.wait_serial(primary.zone, 1)
    assert site.cluster.values(2, f"www.{name}") == ["192.0.2.12"]


def test_a_zone_comes_over_tls(site: Site) -> None:
    nsd, bind = site.primaries["nsd"], site.primaries["bind"]
    entries = [one.entry(has_tls=True, tls=one.pin()) for one in (nsd, bind)]
    site.copy(*entries, site.primaries["knot"].entry())
    for primary in (nsd, bind):
        primary.load(zone_text(20, "www A 192.0.2.20"))
        site.wait_serial(primary.zone, 20)
    site.copy(bind.entry(has_tls=True, tls=nsd.pin()), nsd.entry(), site.primaries["knot"].entry())
    name = f"{bind.zone}."
    refused = eventually(  # Once the node has heard of the other pin.
        lambda: (found := site.cluster.say(0, "RETRANSFER", name)).status == 1 and found.out, 20
    )
    assert "does not match" in str(refused)
    site.copy(*(primary.entry() for primary in site.primaries.values()))


def test_a_copy_that_is_too_old_is_served_by_no_node_until_a_primary_is_back(site: Site) -> None:
    primary = site.primaries["nsd"]
    primary.load(zone_text(30, "www A 192.0.2.30", timers="1 1 8 60"))
    site.wait_serial(primary.zone, 30)
    name = f"www.{primary.zone}."
    primary.stop()
    for n in site.cluster.ports:
        port = site.cluster.ports[n]
        eventually(lambda port=port: _is_expired(port, name), 40, "expiry", ignore=NOT_YET)
    eventually(lambda: "EXPIRED" in site.cluster.say(0, "STATUS").out, 20, "an alarm")
    primary.start()
    for n in site.cluster.ports:
        eventually(lambda n=n: site.cluster.values(n, name), 40, "the zone", ignore=NOT_YET)


def test_a_zone_keeps_the_age_that_release_1_3_has_saved(site: Site) -> None:
    primary, cluster = site.primaries["nsd"], site.cluster
    primary.load(zone_text(31, "www A 192.0.2.31"))
    site.wait_serial(primary.zone, 31)
    primary.stop()
    saved = [{"name": f"{primary.zone}.", "serial": 31, "good_ms": 1_000_000_000_000}]
    for n in cluster.ports:
        cluster.down(n)
    for n in cluster.ports:
        shutil.rmtree(folder := cluster.data_dir(n) / "copies")
        folder.mkdir()
        (folder / "state.json").write_bytes(add_checksum(json.dumps(saved).encode()))
        cluster.start(n, zones=[])
    name = f"www.{primary.zone}."
    for port in cluster.ports.values():
        eventually(lambda port=port: _is_expired(port, name), 60, "expiry", ignore=NOT_YET)
    primary.start()
    primary.load(zone_text(32, "www A 192.0.2.32"))
    site.wait_serial(primary.zone, 32)


def _is_expired(port: int, name: str) -> bool:
    """Say whether the reply is SERVFAIL with the code for data that are too old."""
    query = dns.message.make_query(name, "A", use_edns=0)
    reply = dns.query.udp(query, "127.0.0.1", port=port, timeout=2)
    return reply.rcode() == dns.rcode.SERVFAIL and [one.code for one in reply.options] == [24]


def test_a_catalog_brings_zones_and_takes_them_away(site: Site) -> None:
    knot = site.primaries["knot"]
    assert isinstance(knot, KnotPrimary)
    knot.list_zones("a.example", "b.example", "c.example", "d.example")
    site.cluster.done(0, "ADD:", "own.example.", "TXT", "ours")  # The zone above is not theirs.
    site.copy(*(one.entry() for one in site.primaries.values()),
              knot.entry(zone=CATALOG, catalog=True))  # fmt: skip
    for zone in ("a.example", "d.example"):
        eventually(lambda zone=zone: site.serial(2, zone), 60, zone, ignore=NOT_YET)
    assert f"secondary {CATALOG}." in site.cluster.done(1, "ZONES").out
    knot.list_zones("a.example", "b.example", "c.example")
    eventually(lambda: site.serial(1, "d.example") is None, 60, "d.example to go")
    knot.list_zones()
    eventually(
        lambda: "3 of the 3 zones" in site.cluster.say(site.leader(), "STATUS").out, 60, "an alarm"
    )
    assert site.serial(0, "a.example")
