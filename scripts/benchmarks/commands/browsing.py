"""Resolving traffic like that of web browsers, beside Unbound, Knot Resolver and dnsmasq.

Every resolver validates, and has one worker on the first processor. The clients and a small
generated Internet use other processors. Everything runs in a new network namespace, which needs
root. The tables are Markdown. The exit status is 1 if a resolver gives wrong response codes.
"""

import argparse
import contextlib
import dataclasses
import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.browsing import clients, internet, network, tables
from scripts.benchmarks.browsing.resolvers import OWN, PEERS, SETUPS, Environment
from scripts.benchmarks.browsing.runs import Bench, CacheRun
from scripts.benchmarks.measure import build
from scripts.benchmarks.server import StartError, make_directory
from tests import needs

CACHE = "cache"
PROGRAMS = ["cc", "ip", "ldns-signzone", "nsd", "openssl", "unbound"]

_SHARES = dataclasses.fields(internet.Shares)
_COUNTS = {
    "rounds": (3, 1, "runs of each resolver in each set-up"),
    "sites": (3000, 20, "number of sites"),
    "queries": (20_000, 100, "measured queries of a run, after as many to warm up"),
    "blocked": (100_000, 0, "names in the block list"),
    "miss-rate": (500, 1, "misses per second while the latency of cached answers is measured"),
}
"""Options, each with its default, its minimum and its help."""


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    _add_options(parser)
    options = parser.parse_args(arguments)
    _check_options(parser, options)
    if missing := needs.missing(*PROGRAMS, *options.peers):
        sys.exit(f"bench browsing: programs are missing. On Debian: {needs.how_to_get(*missing)}")
    network.enter_namespace()
    try:
        with machine.workplace(options.work) as directory, _prepare(options, directory) as bench:
            print(_describe(bench, options.peers), flush=True)
            if setups := [name for name in options.setups if name != CACHE]:
                print(f"\n{_run_traffic(bench, setups, options)}", flush=True)
            if CACHE in options.setups:
                print(f"\n{_run_cache(bench, options)}", flush=True)
    except StartError as error:
        sys.exit(f"bench browsing: {error}. Use --work DIR to keep the logs.")
    if bench.errors:
        sys.exit("\n".join(["bench browsing: the response codes differ.", *bench.errors]))


def _add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("setups", nargs="*", metavar="SETUP", default=[*SETUPS, CACHE],
        help=f"{', '.join(SETUPS)}, or {CACHE} for latency and memory (all)")  # fmt: skip
    add("--peers", nargs="+", choices=PEERS, default=list(PEERS), help="other resolvers (all)")
    add("--seed", type=int, default=1, help="seed of the zones and the queries (%(default)s)")
    add("--zipf", type=float, default=1.1, help="exponent of the sites' popularity (%(default)s)")
    for name, (default, _, text) in _COUNTS.items():
        add(f"--{name}", type=int, default=default, metavar="N", help=f"{text} ({default})")
    for share in _SHARES:
        text = f"{share.metadata['of']} ({share.default})"
        add(f"--{share.name}", type=float, default=share.default, metavar="SHARE", help=text)
    add("--work", default="", metavar="DIR", help="keep zones, configurations and logs there")


def _check_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if unknown := [name for name in options.setups if name not in [*SETUPS, CACHE]]:
        parser.error(f"no such set-up: {', '.join(unknown)}")
    for name, (_, minimum, _) in _COUNTS.items():
        if getattr(options, name.replace("-", "_")) < minimum:
            parser.error(f"--{name} must be at least {minimum}")
    for share in _SHARES:
        if not 0 <= getattr(options, share.name) <= 1:
            parser.error(f"--{share.name} must be between 0 and 1")
    if CACHE in options.setups and options.expiring > 0.8:
        parser.error(f"{CACHE} needs names that stay cached: use --expiring 0.8 or less")


@contextlib.contextmanager
def _prepare(options: argparse.Namespace, directory: Path) -> Iterator[Bench]:
    """Generate the Internet and the traffic, and run the servers that the resolvers ask."""
    processors = sorted(os.sched_getaffinity(0))
    for_clients, for_servers = processors[:2][-1], processors[:3][-1]
    build(directory)
    shares = internet.Shares(*(getattr(options, share.name) for share in _SHARES))
    zones = make_directory(directory / "zones")
    world = internet.generate(zones, options.sites, shares, options.seed)
    blocked = clients.build_block_list(world.sites, options.blocked)
    environment = Environment(directory, world, blocked)
    questions = clients.draw_questions(world.sites, 2 * options.queries, options.zipf, options.seed)
    halves = questions[: options.queries], questions[options.queries :]
    browsers = clients.Clients(directory, for_clients)
    os.sched_setaffinity(0, {for_clients})
    with network.name_servers(environment, for_servers) as name_servers:
        upstream = network.start_upstream(environment, for_servers)
        try:
            browsers.ask(upstream, questions)
            yield Bench(environment, processors[0], browsers, name_servers, upstream, *halves)
        finally:
            upstream.stop()


def _describe(bench: Bench, peers: list[str]) -> str:
    new_share = len(set(bench.measured) - set(bench.warm_up)) / len(bench.measured)
    return (
        f"{machine.describe()}\n{', '.join(map(_version, peers))}\n"
        f"{1 - new_share:.0%} of the measured queries are repeats."
    )


def _version(peer: str) -> str:
    text = subprocess.check_output([peer, PEERS[peer].version_option], text=True)
    number = re.findall(r"\d+\.[\d.]+", text)[0]
    return f"{PEERS[peer].title} {number}"


def _run_traffic(bench: Bench, setups: list[str], options: argparse.Namespace) -> str:
    results: dict[str, tables.Rounds] = defaultdict(list)
    for number in range(1, options.rounds + 1):
        for setup in setups:
            able = [name for name in PEERS if SETUPS[setup].transport in PEERS[name].transports]
            runs = bench.run_traffic(setup, [OWN, *(n for n in able if n in options.peers)])
            results[setup].append(runs)
            times = ", ".join(f"{name} {run.processor_us:.1f} µs" for name, run in runs.items())
            print(f"round {number}, {setup}: {times}", file=sys.stderr)
    return tables.traffic(results)


def _run_cache(bench: Bench, options: argparse.Namespace) -> str:
    results: dict[str, list[CacheRun]] = {OWN: [], "unbound": []}
    for _ in range(options.rounds):
        for name, runs in results.items():
            runs.append(bench.run_cache(name, options.miss_rate))
    return tables.cache(results, options.miss_rate)
