"""A cluster across continents: three nodes, beside three members of etcd.  Needs root.

Each node has its own network namespace, without a route to the outside.  A relay carries the IP
packets between them, with delay, loss and a rate limit.  Node 0 leads, and node 2 is the far
follower.  Clients run beside their node.  The nodes have default settings.

The parts are: rate (changes per second), lines (piped into the console of the far follower), rounds
(round trips of one change), cuts (elections after short cuts of a follower), failover (after the
leader is killed), bulk (signing and loading a zone, with small changes meanwhile) and join (a new
node).  Sizes count the IP packets on all links.
"""

import argparse
import os
import shutil
import sys
import time
from collections.abc import Callable, Iterator

from scripts.benchmarks import machine, report
from scripts.benchmarks.far import bulk_data, faults, small_changes
from scripts.benchmarks.far.clusters import FAILURES
from scripts.benchmarks.far.testbed import Row
from scripts.benchmarks.real_cluster import checkout_python

PARTS: dict[str, Callable[[argparse.Namespace], Iterator[Row]]] = {
    "rate": small_changes.rate,
    "lines": small_changes.lines,
    "rounds": small_changes.rounds,
    "cuts": faults.cuts,
    "failover": faults.failover,
    "bulk": bulk_data.bulk,
    "join": bulk_data.join,
}
HEAD = ["figure", "dns-node", "etcd", "ratio"]


def _run_part(name: str, options: argparse.Namespace) -> list[Row]:
    """Return the rows of a part. If a cluster fails, the last row says so."""
    rows = []
    began_s = time.perf_counter()
    try:
        for row in PARTS[name](options):
            print("  ".join(row), file=sys.stderr)
            rows.append(row)
    except FAILURES as error:
        print(f"{name}: {error!r}", file=sys.stderr)
        rows.append([f"{name} was not completed", " ".join(str(error).split())[:60]])
    print(f"{name} took {time.perf_counter() - began_s:.0f} s", file=sys.stderr)
    return [row + [""] * (len(HEAD) - len(row)) for row in rows]


def _add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; by default all")
    add("--round-trips-ms", type=float, nargs=3, default=[80.0, 160.0, 250.0], metavar="MS",
        help="between the nodes 0 and 1, 0 and 2, and 1 and 2")  # fmt: skip
    add("--loss", type=float, default=1.0, help="percent of the packets, in each direction")
    add("--mbit", type=float, default=20.0, help="the rate of each link, in Mbit/s")
    add("--congestion-control", default="cubic", help="the algorithm of TCP")
    add("--seed", type=int, default=1, help="of the loss, and of the names in zones")
    add("--seconds", type=float, default=10.0, help="for each rate")
    add("--lines", type=int, default=1000, help="the number of lines to pipe")
    add("--sign", type=int, default=4000, metavar="NAMES", help="the size of the zone to sign")
    add("--load", type=int, default=50_000, metavar="NAMES", help="the size of the zone to load")
    add("--join", type=int, default=96_000, metavar="RECORDS", help="the size of the store to join")
    add("--timeout-s", type=float, help="for the parts lines, bulk and join, instead of their own")
    add(
        "--checkout", type=checkout_python, help="run the nodes of another checkout, with its .venv"
    )
    add("--directory", default="", help="keep the data and the logs here")


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    _add_options(parser)
    options = parser.parse_args(arguments)
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; choose from {', '.join(PARTS)}")
    options.python = options.checkout or sys.executable
    if os.geteuid():
        sys.exit("bench far: cannot create network namespaces. Run it as root.")
    if not shutil.which("etcd"):
        print("etcd is not installed: apt install etcd-server")
    round_trips = ", ".join(f"{each:g}" for each in options.round_trips_ms)
    print(machine.describe())
    print(
        f"Round trips of {round_trips} ms, {options.mbit:g} Mbit/s, "
        f"{options.loss:g} % loss each way, {options.congestion_control}\n",
        flush=True,
    )
    with machine.workplace(options.directory) as options.directory:
        rows = [row for name in options.parts or PARTS for row in _run_part(name, options)]
    print(report.table(HEAD, rows))
