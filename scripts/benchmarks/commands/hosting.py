"""A hoster's many small zones as primary and as secondary, beside Knot DNS and PowerDNS, and the
cost of edges. It needs root, for a network namespace. The exit status is 1 if a step has failed."""

import argparse
import shutil
import sys

from scripts.benchmarks import machine, peers
from scripts.benchmarks.browsing.network import enter_namespace
from scripts.benchmarks.hosting.customers import Customers
from scripts.benchmarks.hosting.parts import PARTS
from scripts.benchmarks.hosting.servers import SQLITE_SCHEMA
from scripts.benchmarks.hosting.sheet import Sheet
from scripts.benchmarks.hosting.steps import Steps

PEERS = ("knot", "pdns")


def _parse(parser: argparse.ArgumentParser, arguments: list[str]) -> argparse.Namespace:
    parser.formatter_class = argparse.ArgumentDefaultsHelpFormatter
    add = parser.add_argument
    add("parts", nargs="*", default=list(PARTS), metavar="PART", help="what to measure")
    add("--zones", type=int, default=100_000, help="number of zones, with ten records each")
    add("--nodes", type=int, default=3, help="number of voters")
    add("--peers", nargs="*", default=PEERS, choices=PEERS, help="servers to compare with")
    add("--edges", type=int, default=8, help="number of edges")
    add("--dead-zones", type=int, default=0, help="zones of the dead primary; 0: a twentieth")
    add("--idle", type=float, default=20, help="seconds for which idle nodes are measured")
    add("--settle", type=float, default=240, help="seconds to wait for a server to calm down")
    add("--step-limit", type=float, default=180, help="seconds that a small step may take")
    add("--bulk-limit", type=float, default=1200, help="seconds to load or copy all zones")
    add("--directory", default="", help="a new folder in which data and logs are kept")
    options = parser.parse_args(arguments)
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"there is no part {min(unknown)}")
    has_knot = "secondary" in options.parts or (
        "knot" in options.peers and "primary" in options.parts
    )
    if has_knot and not shutil.which("knotd"):
        parser.error("Knot DNS is not installed: apt install knot")
    if "pdns" in options.peers and "primary" in options.parts and not SQLITE_SCHEMA.exists():
        parser.error("PowerDNS is not installed: apt install pdns-backend-sqlite3")
    return options


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    options = _parse(parser, arguments)
    print(machine.describe(), f"{options.zones:,} zones", sep="; ", flush=True)
    for peer in options.peers if options.parts != ["edges"] else ():
        if shutil.which(peers.PACKAGES[peer][1]):
            print(peers.version(peer), flush=True)
    sheets = [Sheet(part) for part in dict.fromkeys(options.parts)]
    with machine.workplace(options.directory) as directory:
        customers = Customers(directory / "zones", options.zones)
        if options.parts != ["edges"]:
            customers.write()
        for sheet in sheets:
            enter_namespace()  # A new one, without the closed connections of the last part.
            try:
                PARTS[sheet.part](Steps(sheet, customers, options), directory / sheet.part)
            finally:
                print(f"\n{sheet.table()}\n", flush=True)
    if any(sheet.has_failures for sheet in sheets):
        sys.exit(1)
