"""Processor time of reverse records on one node: turning them on, unrelated changes beside them,
making their zone private, and the switch of one zone among many."""

import argparse
import contextlib
import json
import time
from collections.abc import Iterator
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import NODES, BenchCluster, write_zone

APEX = "$TTL 300\n@ SOA ns.example.net. h.example.net. 1 3600 600 86400 300\n@ NS ns.example.net.\n"
VIEW = {"name": "office", "networks": ["192.0.2.0/24"]}
REPEATS = 20
IDLE_SHARE = 0.03
"""A node that takes less than this share of a processor has finished its background work."""


class MeasuredNode:
    """The only node of *cluster*."""

    def __init__(self, cluster: BenchCluster):
        self._control, self._pids = cluster.control("0"), [cluster.processes["0"].pid]
        self._control.timeout(300)

    def run(self, line: str) -> str:
        """Return the reply to a *line* of the console, which must succeed."""
        status, text = self._control.run(line)
        if status:
            raise SystemExit(f"{line[:80]}: {text}")
        return text

    def measure(self, what: str, *lines: str) -> None:
        """Print the mean processor time of *lines*, with the background work that they cause."""
        before_s = self._spent_when_idle_s()
        for line in lines:
            self.run(line)
        spent_ms = 1000 * (self._spent_when_idle_s() - before_s) / len(lines)
        print(f"  {what:40} {spent_ms:8,.0f} ms", flush=True)

    def _spent_when_idle_s(self) -> float:
        while True:
            spent_s = machine.spent_s(self._pids)
            time.sleep(2)
            if machine.spent_s(self._pids) - spent_s < 2 * IDLE_SHARE:
                return spent_s


@contextlib.contextmanager
def running_node(directory: Path, addresses: int) -> Iterator[MeasuredNode]:
    """Yield a node with a reverse zone, and big.example with this many *addresses*."""
    upstreams = [f"127.0.0.1:{machine.free_port()}"]  # No query leaves the machine.
    recursion = {
        "mode": "forwarding",
        "upstreams": upstreams,
        "fallback": False,
        "validation": False,
    }
    cluster = BenchCluster(directory, {}, {"recursion": recursion}, NODES[:1])
    write_zone(directory / "big.zone", addresses)
    (directory / "reverse.zone").write_text(f"$ORIGIN 10.in-addr.arpa.\n{APEX}")
    cluster.start("0")
    try:
        cluster.make_token("0")
        node = MeasuredNode(cluster)
        node.run(f"SETTINGS views {json.dumps([VIEW])}")
        for name in "big", "reverse":
            node.run(f"LOAD {directory / name}.zone force")
        yield node
    finally:
        cluster.stop()


def measure_addresses(node: MeasuredNode) -> None:
    """Print the costs that may depend on the number of addresses."""
    node.measure(
        "BLOCK in a view, before", *(f"BLOCK a{n}.test view=office" for n in range(REPEATS))
    )
    node.measure("REVERSE on", "REVERSE big.example on")
    node.measure(
        "BLOCK in a view, after", *(f"BLOCK b{n}.test view=office" for n in range(REPEATS))
    )
    print(" ", node.run("REVERSE show big.example").splitlines()[0])
    views = json.dumps([{**VIEW, "zones": ["big.example"]}])
    node.measure("making the zone private", f"SETTINGS views {views} force")


def measure_switches(node: MeasuredNode, zones: int) -> None:
    """Print the cost of a switch while this many other *zones*, without records, are listed."""
    listed = [{"zone": f"customer-{n}.example"} for n in range(zones)]
    node.run(f"SETTINGS reverse_records {json.dumps(listed)}")
    lines = ["REVERSE big.example on", "REVERSE big.example off"] * (REPEATS // 2)
    node.measure("REVERSE on or off", *lines)


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument(
        "--addresses", type=int, nargs="*", default=(2000, 20_000), help="in the zone"
    )
    parser.add_argument(
        "--zones", type=int, nargs="*", default=(10_000,), help="that are switched on"
    )
    options = parser.parse_args(arguments)
    for count in options.addresses:
        print(f"{count:,} addresses")
        with machine.workplace() as directory, running_node(directory, count) as node:
            measure_addresses(node)
    for count in options.zones:
        print(f"{count:,} zones in reverse_records")
        with machine.workplace() as directory, running_node(directory, 5) as node:
            measure_switches(node, count)
