"""How many zones per second BIND, NSD and a database take.

Each gets new zones of ten records, then a change in every tenth of them, then all are deleted.  The
times contain the comparison after writing.  At last three nodes fill all of them, while one node is
asked.
"""

import argparse
import json
import os
import time
from pathlib import Path

from dns_node.diagnostics.printable import say
from dns_node.integrations.backends.coredns_tables import CorednsTables
from dns_node.integrations.backends.target import Target
from dns_node.integrations.backends.zone_copy import RecordText, ZoneCopy
from dns_node.integrations.backends.zone_file_server import ZoneFileServer
from dns_node.system.world import World
from scripts.benchmarks import machine
from scripts.benchmarks.measure import build, measure_dns
from tests.end_to_end.test_backends import ZONES, Site
from tests.integrations.backends.servers import PASSWORD, Bind, MariaDb, Nsd, section_of


def make_zone(number: int, serial: int) -> ZoneCopy:
    """Return a zone of ten records."""
    soa = RecordText("@", 3600, "SOA", f"ns.example. h.example. {serial} 3600 600 86400 300")
    hosts = (RecordText(f"h{n}", 300, "A", f"192.0.2.{n}") for n in range(8))
    name = f"z{number}.example."
    return ZoneCopy(name, f"v{serial}", serial, (soa, RecordText("@", 60, "NS", "ns.net."), *hosts))


def measure(target: Target, zones: int) -> dict[str, float]:
    """Return zones per second of each step."""
    target.open()
    steps: dict[str, tuple[list[ZoneCopy], list[str]]] = {
        "new": ([make_zone(n, 1) for n in range(zones)], []),
        "changed": ([make_zone(n, 2) for n in range(0, zones, 10)], []),
        "deleted": ([], [f"z{n}.example." for n in range(zones)]),
    }
    found = {}
    for revision, (step, (fresh, gone)) in enumerate(steps.items()):
        began_s, size = time.monotonic(), target.zones_at_once
        for at in range(0, max(len(fresh), len(gone)), size):
            refused = target.write(fresh[at : at + size], gone[at : at + size], revision)
            assert not refused, refused
        found[step] = (len(fresh) + len(gone)) / (time.monotonic() - began_s)
    assert target.inspect().damaged == ()
    target.close()
    return found


def measure_cluster(folder: Path) -> str:
    """Return how long a cluster takes to fill all three, and what is left of a node's answers."""
    build(folder)
    site = Site(folder)
    try:
        site.cluster.done(0, "ADD:", "www.bench.example", "A", "192.0.2.1")
        port, processor = site.cluster.ports[0], max(os.sched_getaffinity(0))
        alone = measure_dns(folder, port, 5, processor)
        servers = [site.database.backend(), site.bind.backend("1"), site.nsd.backend("2")]
        began_s = time.monotonic()
        site.cluster.done(1, "SETTINGS", "backends.servers", json.dumps(servers))
        beside = measure_dns(folder, port, 5, processor)
        site.wait_fed(0, ZONES + 1)
        took_s = time.monotonic() - began_s
    finally:
        site.stop()
    return f"{took_s:.0f} s; DNS answers meanwhile {beside / alone:.2f} of {alone:,.0f}/s"


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Measure each backend, one after the other."""
    parser.add_argument("--zones", type=int, default=2000)
    zones = parser.parse_args(arguments).zones
    say(f"{zones} zones of 10 records; load average before: {os.getloadavg()[0]:.1f}")
    with machine.workplace() as folder:
        for kind in (Bind, Nsd, MariaDb):
            server = kind(folder / kind.__name__)
            try:
                section = section_of(server.backend())
                if isinstance(server, MariaDb):
                    target: Target = CorednsTables(section, PASSWORD, "bench", world=World())
                else:
                    server.start()
                    folder_of = server.included.parent
                    target = ZoneFileServer(
                        section, folder_of, server.control, "bench", world=World()
                    )
                found = measure(target, zones)
            finally:
                server.stop()
            rates = ", ".join(f"{step} {rate:.0f}/s" for step, rate in found.items())
            say(f"{kind.__name__}: {rates}")
        together = folder / "together"
        together.mkdir()
        say(f"a cluster fills all three with {ZONES} zones: {measure_cluster(together)}")
