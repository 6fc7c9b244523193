"""Resolving traffic like that of web browsers, beside other resolvers.

Every resolver validates. It has one worker on the first processor, or four workers in the set-ups
whose names end in "workers" or "clients". The clients and a small generated Internet run on the
second and third processor. In the parts waiting and waiting+forward, servers are far away, packets
get lost, and resolvers have several workers on all processors. Everything runs in a new network
namespace, which needs root. The tables are Markdown. The exit status is 1 if a resolver gives wrong
answers.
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
from scripts.benchmarks.browsing import clients, internet, network, tables, waiting
from scripts.benchmarks.browsing.resolvers import (
    OWN,
    PEERS,
    SETUPS,
    TRAFFIC_PEERS,
    WAITING_PEERS,
    Environment,
)
from scripts.benchmarks.browsing.runs import Bench, CacheRun
from scripts.benchmarks.measure import build
from scripts.benchmarks.server import StartError, make_directory
from tests import needs

CACHE = "cache"
PROGRAMS = ["cc", "ip", "ldns-signzone", "nsd", "openssl", "unbound"]

_ROUNDS = 3
_FLOOD_QPS_MAX = 2000
"""At higher rates, the relay would add to the waits."""
_SHARES = dataclasses.fields(internet.Shares)
_COUNTS = {
    "sites": (3000, 20, "number of sites"),
    "queries": (20_000, 100, "measured queries of a run, after as many to warm up"),
    "blocked": (100_000, 0, "names in the block list"),
    "miss-rate": (500, 1, "misses per second while the latency of cached answers is measured"),
    "workers": (4, 1, "waiting: workers of each resolver"),
    "rate": (100, 1, "waiting: lookups per second"),
    "seconds": (16, 2, "waiting: measured seconds of a run, after half as many to warm up"),
    "flood": (0, 0, "waiting: random names per second that another client asks in one zone"),
    "kill-every": (0, 0, "waiting: seconds between kills of a worker of dns-node"),
}
"""Options, each with its default, its minimum and its help."""


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    _add_options(parser)
    options = parser.parse_args(arguments)
    _check_options(parser, options)
    near = [name for name in options.setups if name not in waiting.PARTS]
    distant = [name for name in options.setups if name in waiting.PARTS]
    defaults = (TRAFFIC_PEERS if near else []) + (WAITING_PEERS if distant else [])
    peers = dict.fromkeys(options.peers or defaults)
    programs = [*PROGRAMS, *peers]
    if any(SETUPS[name].encryption for name in near if name != CACHE):
        programs.append("dnsperf")
    if missing := needs.missing(*programs):
        sys.exit(f"bench browsing: programs are missing. On Debian: {needs.how_to_get(*missing)}")
    network.enter_namespace()
    print(f"{machine.describe()}\n{', '.join(map(_version, peers))}", flush=True)
    errors = []
    try:
        with machine.workplace(options.work) as directory:
            environment = _generate(options, directory)
            if near:
                errors += _run_near(environment, near, options)
            if distant:
                errors += _run_waiting(environment, distant, options)
    except StartError as error:
        sys.exit(f"bench browsing: {error}. Use --work DIR to keep the logs.")
    if errors:
        sys.exit("\n".join(["bench browsing: some answers are wrong.", *errors]))


def _add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("setups", nargs="*", metavar="SETUP", default=[*SETUPS, CACHE],
        help=f"{', '.join(SETUPS)}, or {CACHE} for latency and memory (all of these); "
             f"{' or '.join(waiting.PARTS)} for the clients' waits")  # fmt: skip
    add(
        "--peers",
        nargs="+",
        choices=PEERS,
        help=f"other resolvers ({' '.join(TRAFFIC_PEERS)}; waiting: {' '.join(WAITING_PEERS)})",
    )
    add("--rounds", type=int, metavar="N", help=f"runs of each resolver ({_ROUNDS}; waiting: 1)")
    add("--seed", type=int, default=1, help="seed of the zones and the queries (%(default)s)")
    add("--zipf", type=float, default=1.1, help="exponent of the sites' popularity (%(default)s)")
    for name, (default, _, text) in _COUNTS.items():
        add(f"--{name}", type=int, default=default, metavar="N", help=f"{text} ({default})")
    add("--loss", type=float, default=0.01, metavar="SHARE", help="waiting: lost queries (0.01)")
    for share in _SHARES:
        text = f"{share.metadata['of']} ({share.default})"
        add(f"--{share.name}", type=float, default=share.default, metavar="SHARE", help=text)
    add("--work", default="", metavar="DIR", help="keep zones, configurations and logs there")


def _check_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if unknown := [name for name in options.setups if name not in [*SETUPS, CACHE, *waiting.PARTS]]:
        parser.error(f"no such set-up: {', '.join(unknown)}")
    for name, (_, minimum, _) in _COUNTS.items():
        if getattr(options, name.replace("-", "_")) < minimum:
            parser.error(f"--{name} must be at least {minimum}")
    for share in _SHARES:
        if not 0 <= getattr(options, share.name) <= 1:
            parser.error(f"--{share.name} must be between 0 and 1")
    if options.rounds is not None and options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not 0 <= options.loss <= 0.5:
        parser.error("--loss must be between 0 and 0.5")
    if options.flood > _FLOOD_QPS_MAX:
        parser.error(f"--flood must be at most {_FLOOD_QPS_MAX}")
    if options.kill_every >= options.seconds:
        parser.error("--kill-every must be less than --seconds")
    if waiting.PARTS.keys().isdisjoint(options.setups):
        keys = ("workers", "loss", "rate", "seconds", "flood", "kill_every")
        unused = [
            f"--{k}".replace("_", "-") for k in keys if vars(options)[k] != parser.get_default(k)
        ]
        unused += [name for name in options.peers or () if name not in TRAFFIC_PEERS]
        if unused:
            parser.error(f"{unused[0]} needs the part {' or '.join(waiting.PARTS)}")
    if CACHE in options.setups and options.expiring > 0.8:
        parser.error(f"{CACHE} needs names that stay cached: use --expiring 0.8 or less")


def _generate(options: argparse.Namespace, directory: Path) -> Environment:
    shares = internet.Shares(*(getattr(options, share.name) for share in _SHARES))
    zones = make_directory(directory / "zones")
    world = internet.generate(zones, options.sites, shares, options.seed)
    blocked = clients.build_block_list(world.sites, options.blocked)
    return Environment(directory, world, blocked)


@contextlib.contextmanager
def _prepare(options: argparse.Namespace, environment: Environment) -> Iterator[Bench]:
    """Generate the traffic, and run the servers that the resolvers ask."""
    directory, world = environment.directory, environment.internet
    processors = sorted(os.sched_getaffinity(0))
    for_clients, for_servers = processors[:2][-1], processors[:3][-1]
    build(directory)
    questions = clients.draw_questions(world.sites, 2 * options.queries, options.zipf, options.seed)
    halves = questions[: options.queries], questions[options.queries :]
    browsers = clients.Clients(directory, for_clients)
    os.sched_setaffinity(0, {for_clients})
    with network.name_servers(environment, for_servers) as name_servers:
        upstream = network.start_upstream(environment, for_servers)
        try:
            browsers.ask(upstream, questions)
            yield Bench(environment, processors, browsers, name_servers, upstream, *halves)
        finally:
            upstream.stop()
            os.sched_setaffinity(0, processors)


def _run_near(environment: Environment, parts: list[str], options: argparse.Namespace) -> list[str]:
    """Print the tables of the *parts* without distance, and return the errors."""
    with _prepare(options, environment) as bench:
        new_share = len(set(bench.measured) - set(bench.warm_up)) / len(bench.measured)
        print(f"{1 - new_share:.0%} of the measured queries are repeats.", flush=True)
        if setups := [name for name in parts if name != CACHE]:
            print(f"\n{_run_traffic(bench, setups, options)}", flush=True)
        if CACHE in parts:
            print(f"\n{_run_cache(bench, options)}", flush=True)
    return bench.errors


def _run_waiting(
    environment: Environment, parts: list[str], options: argparse.Namespace
) -> list[str]:
    """Print the tables of the *parts* with distance, and return the errors."""
    processors = sorted(os.sched_getaffinity(0))
    peers = options.peers or WAITING_PEERS
    errors = []
    with network.name_servers(environment, processors[-1], is_relayed=True) as servers:
        bench = waiting.WaitingBench(
            environment, processors, servers, *_draw_lookups(environment.internet, options),
            options.workers, options.loss, options.seed, options.kill_every,
        )  # fmt: skip
        for part in parts:
            able = [name for name in peers if waiting.PARTS[part] in PEERS[name].transports]
            results = defaultdict(list)
            for name in [OWN, *able] * (options.rounds or 1):
                print(f"{part}: {name}", file=sys.stderr)
                results[name].append(run := bench.run(part, name))
                if wrong := run.verdicts["wrong"]:
                    errors.append(f"{part}: {name} gave wrong answers to {wrong} lookups")
            print(f"\n{part} (workers: {options.workers}, loss: {options.loss:.1%}):")
            print(f"\n{tables.waiting(results)}", flush=True)
    return errors


def _draw_lookups(
    world: internet.Internet, options: argparse.Namespace
) -> tuple[waiting.Traffic, waiting.Traffic]:
    """Return the traffic of the warm-up, and the measured traffic."""
    count = options.seconds * options.rate
    questions = clients.draw_questions(world.sites, count * 3 // 2, options.zipf, options.seed)
    names = [each.name for each in questions]
    # In a signed zone, a resolver could deny random names from its cache (RFC 8198).
    zone = min((site[0] for site in world.sites), key=lambda apex: apex in world.signed_sites)
    warm_up = waiting.Traffic(names[:-count], options.rate)
    return warm_up, waiting.Traffic(names[-count:], options.rate, options.flood, zone)


def _version(peer: str) -> str:
    words = [peer, PEERS[peer].version_option]
    text = subprocess.check_output(words, stderr=subprocess.STDOUT, text=True)
    number = re.findall(r"\d+\.[\d.]+", text)[0]
    return f"{PEERS[peer].title} {number}"


def _run_traffic(bench: Bench, setups: list[str], options: argparse.Namespace) -> str:
    results: dict[str, tables.Rounds] = defaultdict(list)
    peers = [name for name in TRAFFIC_PEERS if name in (options.peers or TRAFFIC_PEERS)]
    for number in range(1, (options.rounds or _ROUNDS) + 1):
        for setup in setups:
            able = [name for name in peers if PEERS[name].supports(SETUPS[setup])]
            runs = bench.run_traffic(setup, [OWN, *able])
            results[setup].append(runs)
            times = ", ".join(f"{name} {run.processor_us:.1f} µs" for name, run in runs.items())
            print(f"round {number}, {setup}: {times}", file=sys.stderr)
    return tables.traffic(results)


def _run_cache(bench: Bench, options: argparse.Namespace) -> str:
    results: dict[str, list[CacheRun]] = {OWN: [], "unbound": []}
    for _ in range(options.rounds or _ROUNDS):
        for name, runs in results.items():
            runs.append(bench.run_cache(name, options.miss_rate))
    return tables.cache(results, options.miss_rate)
