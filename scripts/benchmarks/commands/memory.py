"""The memory of small installations, beside Unbound, BIND and dnsmasq. Needs root.

Memory is the anonymous, shared and swapped memory of all processes, with each page counted once.
scripts/benchmarks/README.md describes the set-ups.
"""

import argparse
import random
import shutil
import sys
import time
from functools import partial

from scripts.benchmarks import machine
from scripts.benchmarks.browsing.clients import Question
from scripts.benchmarks.footprint import clients, servers
from scripts.benchmarks.footprint.servers import HOSTS, ZONES, Site
from scripts.benchmarks.real_cluster import until
from scripts.benchmarks.report import table
from scripts.benchmarks.server import Server

NODE = "dns-node"
PEERS = {"unbound": servers.unbound, "named": servers.named, "dnsmasq": servers.dnsmasq}
SETUPS = {"home": (NODE, *PEERS), "home+devices": (NODE,), "zones": (NODE, "named")}
QUERIES = 10_000
BACKGROUND_S = 8
"""Time for a node to collect the statistics and the query log from its workers."""


def _use_resolver(site: Site, server: Server, setup: str) -> None:
    clients.wait_until_blocked(server, site.blocked[-1])
    if server.name == NODE:
        lines = [clients.ADD_DEVICE] if setup == "home+devices" else []
        clients.visit_page(clients.administer(server, *lines))
    clients.play(server, clients.home_questions(random.Random(1), site.blocked, QUERIES))


def _use_zones(server: Server) -> None:
    def check(zone: str, rrtype: str) -> None:
        assert clients.ask(server, zone, rrtype).answer, f"{zone} has no {rrtype} record"

    until(partial(check, ZONES[-1], "SOA"))
    if server.name == NODE:
        signing = [f"DNSSEC {zone} on" for zone in ZONES]
        clients.administer(server, *signing, "ACCOUNT add secondary tsig allow transfer")
    for zone in ZONES:
        until(partial(check, zone, "DNSKEY"))
    questions = [Question(f"{host}.{zone}") for zone in ZONES for host in (*HOSTS, "missing")]
    clients.play(server, random.Random(1).choices(questions, k=QUERIES))


def measure_mib(site: Site, name: str, setup: str, workers: int) -> float:
    """Start and use the server *name*, and return its memory when it is idle again."""
    server = site.new_server(name)
    configure = servers.dns_node if name == NODE else PEERS[name]
    with servers.running(server, configure(site, server, setup, workers)):
        clients.wait_until_idle(server)
        if setup == "zones":
            _use_zones(server)
        else:
            _use_resolver(site, server, setup)
        if name == NODE:
            time.sleep(BACKGROUND_S)
        clients.wait_until_idle(server)
        return machine.allocated_mib(server.processes())


def _measure_row(site: Site, name: str, setup: str, worker_counts: list[int]) -> list[str]:
    counts = [1] if name == "dnsmasq" else worker_counts  # It has no threads.
    cells = [f"{measure_mib(site, name, setup, count):.0f}" for count in counts]
    print(setup, name, *cells, file=sys.stderr)
    return [f"`{setup}`", name, *cells, *["–"] * (len(worker_counts) - len(cells))]


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("setups", nargs="*", default=list(SETUPS), help=", ".join(SETUPS))
    parser.add_argument("--workers", nargs="+", type=int, default=[1, 4, 16])
    parser.add_argument("--peers", nargs="*", choices=PEERS, default=list(PEERS))
    parser.add_argument("--blocked", type=int, default=300_000, help="names in the block list")
    options = parser.parse_args(arguments)
    if not set(options.setups) <= set(SETUPS):
        parser.error(f"the set-ups are {', '.join(SETUPS)}")
    names = [NODE]
    for peer in options.peers:
        if shutil.which(peer):
            names.append(peer)
        else:
            print(f"{peer} is not installed")
    with servers.open_site(options.blocked) as site:
        rows = [
            _measure_row(site, name, setup, options.workers)
            for setup in options.setups
            for name in SETUPS[setup]
            if name in names
        ]
    print(f"{machine.describe()}\nMemory in MiB, by the number of workers:\n")
    print(table(["set-up", "server", *map(str, options.workers)], rows))
