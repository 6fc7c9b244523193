"""Zones that NSD, Knot DNS and BIND send without signatures, and that the cluster signs."""

import random
import subprocess
from collections.abc import Iterator
from pathlib import Path

import dns.rdatatype
import dns.zone
import pytest

from dns_node.integrations.backends.zone_file_server import ask_serials
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.primaries import PrimaryServer, zone_text
from tests.end_to_end.test_copied_zones import Site, transfer
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

pytestmark = [
    pytest.mark.slow, pytest.mark.needs("nsd", "knotd", "named", "ldns-verify-zone", "delv"),
]  # fmt: skip
OF_SIGNER = {"RRSIG", "NSEC", "NSEC3", "NSEC3PARAM", "DNSKEY", "CDS", "CDNSKEY"}
LABELS = ["a", "b", "c.d", "www", "x.y.z", "*.wild", "d"]

TIMERS = "2 1 100000 300"
"""A node that has just been restarted misses notices."""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The site, whose cluster signs all zones."""
    site = Site(tmp_path_factory.mktemp("signed-copies"))
    try:
        site.begin()
        for zone in site.primaries:
            site.wait_serial(f"{zone}.example", 1)
            site.cluster.done(1, "DNSSEC", f"{zone}.example", "on")
        yield site
    finally:
        site.stop()


def contents(zone: dns.zone.Zone) -> set[str]:
    """Return the records that people edit, without the serial."""
    found = set()
    for name, ttl, rdata in zone.iterate_rdatas():
        kind = dns.rdatatype.to_text(rdata.rdtype)
        if kind not in OF_SIGNER:
            text = str(rdata.replace(serial=0) if kind == "SOA" else rdata)
            found.add(f"{name} {ttl} {kind} {text}")
    return found


def is_up_to_date(site: Site, n: int, primary: PrimaryServer) -> bool:
    """Return whether a node has the records of *primary*."""
    there = contents(transfer(primary.port, primary.zone))
    return contents(transfer(site.cluster.ports[n], primary.zone)) == there


def verify(site: Site, n: int, zone: str, folder: Path) -> None:
    """Have the zone of node *n* checked, as it is transferred and as it is asked."""
    path, anchors = folder / "zone", folder / "anchors"
    transfer(site.cluster.ports[n], zone).to_file(str(path), relativize=False, want_origin=True)
    subprocess.run(["ldns-verify-zone", str(path)], check=True, timeout=60)
    ds = site.cluster.done(n, "DNSSEC", zone).lines[1].split(" DS ")[1].split()
    tag, algorithm, kind, digest = ds
    anchors.write_text(
        f'trust-anchors {{ {zone}. static-ds {tag} {algorithm} {kind} "{digest}"; }};\n'
    )
    place = ["@127.0.0.1", "-p", str(site.cluster.ports[n]), "-a", str(anchors), f"+root={zone}"]
    for name in ("ns", "no.such.name"):
        done = subprocess.run(
            ["delv", *place, f"{name}.{zone}", "A"], capture_output=True, text=True, timeout=60
        )
        assert "fully validated" in done.stdout, done


def next_serial(primary: PrimaryServer) -> int:
    """Return the serial after the one that *primary* serves."""
    return transfer(primary.port, primary.zone).get_soa().serial + 1


@pytest.mark.parametrize("rounds", [8, pytest.param(34, marks=pytest.mark.soak)])
def test_many_versions_arrive_and_are_signed(site: Site, tmp_path: Path, rounds: int) -> None:
    rng = random.Random(7)
    first = max(map(next_serial, site.primaries.values()))
    for serial in range(first, first + rounds):
        for primary in site.primaries.values():
            names = rng.sample(LABELS, rng.randrange(1, len(LABELS)))
            lines = [f"{name} A 192.0.2.{rng.randrange(250)}" for name in names]
            primary.load(zone_text(serial, *lines, timers=TIMERS))
        for primary in site.primaries.values():
            name = f"{primary.zone}."
            eventually(
                lambda port=primary.port, name=name, serial=serial:
                    ask_serials("127.0.0.1", port, [name], world=WORLD)[name] == serial,
                30, f"{name} {serial}", 0.05, NOT_YET,
            )  # fmt: skip
        if serial == first + rounds // 2:
            site.cluster.restart_hard(site.leader())
    for primary in site.primaries.values():
        for n in site.cluster.ports:
            eventually(
                lambda n=n, primary=primary: is_up_to_date(site, n, primary), 60, primary.zone, 0.3
            )
            verify(site, n, primary.zone, tmp_path)


def test_the_serial_at_the_primary_is_shown(site: Site) -> None:
    site.cluster.done(2, "DNSSEC", "nsd.example", "nsec3")
    rows = [line.split() for line in site.cluster.done(2, "ZONES").lines if "nsd.example" in line]
    there = next_serial(site.primaries["nsd"]) - 1
    assert f" {there} there," in " ".join(rows[0]) and int(rows[0][1]) > there


def test_a_signed_copy_expires_with_its_primary(site: Site) -> None:
    primary = site.primaries["nsd"]
    primary.load(zone_text(60, "www A 192.0.2.60", timers="1 1 8 60"))
    name = f"www.{primary.zone}"
    site.cluster.wait_answer(0, name, "A", ["192.0.2.60"], 40)
    primary.stop()
    site.cluster.wait_rcode(1, name, "SERVFAIL", 60)
    primary.start()
    site.cluster.wait_rcode(1, name, "NOERROR", 60)
