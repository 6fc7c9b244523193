"""How soon many small zones are valid again after a node starts with all signatures expired,
and what checking them costs afterwards."""

import argparse
import os
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import dns.message
import dns.query
import dns.rdatatype

from scripts.benchmarks import machine
from scripts.benchmarks.commands.zones import TIMEOUT_S, ZONE, processor_s
from scripts.benchmarks.real_cluster import NODES, BenchCluster, done, free_ports, until
from scripts.benchmarks.report import print_rows

NODE = NODES[0]
CLIENTS = 4
SETTLE_S, IDLE_S = 150, 90
EARLIER_CLOCK = """import time
seconds, nanoseconds, shift_s = time.time, time.time_ns, 20 * 86_400
time.time = lambda: seconds() - shift_s
time.time_ns = lambda: nanoseconds() - shift_s * 10**9
"""


def _is_valid(cluster: BenchCluster, zone: str) -> bool:
    """Return whether a name in *zone* has a signature that has not expired."""
    query = dns.message.make_query(f"mail.{zone}", "A", want_dnssec=True)
    reply = dns.query.udp(query, "127.0.0.1", 2, cluster.query_ports[NODE])
    [signatures] = (each for each in reply.answer if each.rdtype == dns.rdatatype.RRSIG)
    return bool(signatures[0].expiration > time.time())


def _sign_in_the_past(cluster: BenchCluster, zones: Sequence[str]) -> None:
    """Load and sign *zones* on a node whose clock is 20 days behind, and stop the node."""

    def run(lines: Sequence[str]) -> None:
        talk = cluster.control(NODE)
        talk.timeout(TIMEOUT_S)
        for line in lines:
            done(talk.run(line))
        talk.close()

    (folder := cluster.directory / "files").mkdir()
    (folder / "sitecustomize.py").write_text(EARLIER_CLOCK)
    for zone in zones:
        (folder / f"{zone}.zone").write_text(ZONE.format(number=1))
    path = os.pathsep.join(filter(None, (str(folder), os.environ.get("PYTHONPATH"))))
    with patch.dict(os.environ, PYTHONPATH=path):
        cluster.start(NODE)
    cluster.leader()
    run([f"LOAD {folder}/*.zone force"])
    orders = [f"DNSSEC {zone} on" for zone in zones]
    with ThreadPoolExecutor(CLIENTS) as threads:
        list(threads.map(run, (orders[first::CLIENTS] for first in range(CLIENTS))))
    assert not until(lambda: _is_valid(cluster, zones[-1])), "the signatures have expired"
    cluster.stop()


def _idle_percent(cluster: BenchCluster) -> float:
    """Return the share of a core that the node takes once it has checked all zones."""
    time.sleep(SETTLE_S)
    before_s = processor_s(cluster, NODE)
    time.sleep(IDLE_S)
    return 100 * (processor_s(cluster, NODE) - before_s) / IDLE_S


def measure(directory: Path, count: int) -> list[tuple[str, str]]:
    """Return the times from the start of a node until it answers and until its zones are valid, and
    its processor time when idle."""
    upstreams = [f"127.0.0.1:{free_ports(1)[0]}"]  # No query leaves the machine.
    recursion = {"mode": "forwarding", "upstreams": upstreams, "fallback": False}
    cluster = BenchCluster(directory, {}, {"recursion": recursion}, nodes=(NODE,))
    zones = [f"customer{number}.example" for number in range(count)]
    try:
        _sign_in_the_past(cluster, zones)
        began_s = time.perf_counter()
        cluster.start(NODE)
        until(lambda: _is_valid(cluster, zones[0]))
        rows = [(f"{count:,} zones: first answer", f"{time.perf_counter() - began_s:.1f} s")]
        while zones and time.perf_counter() - began_s < TIMEOUT_S:
            if until(lambda: _is_valid(cluster, zones[-1])):
                zones.pop()
            else:
                time.sleep(0.2)
        result = "not finished" if zones else f"{time.perf_counter() - began_s:.1f} s"
        result += f" ({processor_s(cluster, NODE):.1f} s of the processor)"
        rows.append((f"{count:,} zones: all found valid", result))
        return [*rows, (f"{count:,} zones: idle", f"{_idle_percent(cluster):.2f} % of a core")]
    finally:
        cluster.stop()


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--zones", type=int, default=10_000, help="the number of zones")
    options = parser.parse_args(arguments)
    with machine.workplace() as directory:
        print_rows(measure(directory, options.zones))
