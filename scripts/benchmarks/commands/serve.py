"""Figures of answering on this machine, beside other servers.

Every server gets the first processor, the load generator the second one.  All servers of a group
are up at once, rounds are interleaved over them, and a ratio is taken against the echo server of
the same round: the absolute figures of a shared machine move by half between minutes, the ratios
by much less.  Everything is on 127.0.0.1 and ends by itself.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
from dataclasses import asdict
from pathlib import Path

from scripts.benchmarks import groups, machine, peers, report, scaling
from scripts.benchmarks.measure import Generator, build
from scripts.benchmarks.server import Server

NAMES = ["echo", "nsd", "knot", "bind", "pdns", "dns-node"]
GROUPS = [*groups.GROUPS, "tcp-clients", "workers"]


def parse(parser: argparse.ArgumentParser, arguments: list[str]) -> argparse.Namespace:
    """Return the options."""
    parser.add_argument("groups", nargs="*", metavar="GROUP",
                        help=f"which of {', '.join(GROUPS)}; without: all")  # fmt: skip
    parser.add_argument("--quick", action="store_true",
                        help="10k names; echo, NSD, Knot, dns-node; two short rounds")  # fmt: skip
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=1.0, help="of each run")
    parser.add_argument("--only", default="", metavar="NAME,NAME",
                        help=f"which servers of {', '.join(NAMES)}")  # fmt: skip
    parser.add_argument("--plain-send", action="store_true", help="a generator without UDP_SEGMENT")
    parser.add_argument("--edns", action="store_true", help="questions with an EDNS OPT record")
    parser.add_argument("--work", default="", metavar="DIR",
                        help="keep zones, tools and loaded stores there")  # fmt: skip
    parser.add_argument("--json", default="", metavar="FILE", help="append every run to FILE")
    parser.add_argument("--workers", type=int, default=0, metavar="N",
                        help="the most that 'workers' tries; default: half the cores")  # fmt: skip
    parser.add_argument("--svg", type=Path, default="workers.svg", metavar="FILE",
                        help="where 'workers' draws its curve; default: workers.svg")  # fmt: skip
    options = parser.parse_args(arguments)
    unknown = [name for name in options.groups if name not in GROUPS]
    if unknown:
        parser.error(f"no such group: {', '.join(unknown)}")
    if options.quick:
        options.groups = options.groups or ["10k"]
        options.rounds, options.seconds = 2, 0.7
        options.only = options.only or "echo,nsd,knot,dns-node"
    return options


def take_part(options: argparse.Namespace) -> list[str]:
    """Return the servers that take part; say which are missing."""
    names = options.only.split(",") if options.only else NAMES
    if unknown := [name for name in names if name not in NAMES]:
        sys.exit(f"bench serve: no such server: {', '.join(unknown)}")
    missing = peers.missing(names)
    if missing:
        groups.complain(f"Not installed, left out: {', '.join(missing)}.  As root, on Debian:\n"
                        + peers.how_to_install(missing))  # fmt: skip
    return [name for name in names if name not in missing]


def run_dnsperf(server: Server, questions: Path, seconds: float) -> tuple[float, float, float]:
    """Return the answers per second of *server* over TCP, its processor time per answer in
    microseconds, and the number of lost queries."""
    words = ["dnsperf", "-m", "tcp", "-c", "50", "-q", "50", "-s", "127.0.0.1",
             "-p", str(server.port), "-d", str(questions), "-l", str(seconds)]  # fmt: skip
    before = machine.processor_time(server.processes())
    output = subprocess.check_output(words, text=True, timeout=seconds + 60)
    spent = machine.processor_time(server.processes()) - before
    found = {key: float(text) for key, text in re.findall(r"Queries ([a-z ]+): +([\d.]+)", output)}
    return found["per second"], spent.all_s * 1e6 / max(1, found["completed"]), found["lost"]


def tcp_clients(bench: groups.Bench, seconds: float) -> groups.Outcome:
    """Measure 50 TCP connections that share 50 outstanding queries, so that few are pipelined."""
    if not shutil.which("dnsperf"):
        return "Left out, because dnsperf is not installed (apt install dnsperf).", []
    zone = bench.zone("10k")
    runs: dict[str, list[tuple[float, float, float]]] = {}
    with bench.servers(zone, ["nsd", "knot", "bind", "dns-node"]) as servers:
        for server in servers * bench.rounds:
            figures = run_dnsperf(server, zone.question_files["existing"], seconds)
            runs.setdefault(server.name, []).append(figures)
    rows = []
    for name, rounds in runs.items():
        rates, costs_us, lost = zip(*rounds, strict=True)
        rate, cost_us = statistics.median(rates), statistics.median(costs_us)
        rows.append([name, f"{rate:,.0f}", f"{cost_us:.1f}", f"{sum(lost):.0f}"])
    return report.table(["server", "per second", "us of processor each", "lost"], rows), []


def run(options: argparse.Namespace, directory: Path) -> None:
    """Measure, and print the tables."""
    processors = sorted(os.sched_getaffinity(0))
    if len(processors) < 2:
        sys.exit("bench serve: two processors are needed, for the server and for the load.")
    names = take_part(options)
    tools = directory / "tools"
    tools.mkdir(exist_ok=True)
    build(tools)
    # What is left runs beside the generator, never beside a server.
    os.sched_setaffinity(0, {processors[1]})
    generator = Generator(tools, [processors[1]], options.seconds,
                          is_plain=options.plain_send, has_edns=options.edns)  # fmt: skip
    bench = groups.Bench(directory, generator, processors, options.rounds, names, groups.complain)
    tables, verdicts = [], []
    for group in options.groups or GROUPS:
        if group == "workers":
            size = "10k" if options.quick else "1m"
            text, rows = scaling.workers(bench, size, options.workers, options.svg)
        elif group == "tcp-clients":
            text, rows = tcp_clients(bench, options.seconds)
        else:
            text, rows = groups.GROUPS[group](bench)
        tables.append((group, text))
        verdicts += rows
    print(f"{machine.describe()}")
    for name in names:
        if name in peers.PACKAGES:
            print(f"{name}: {peers.version(name)}")
    for group, text in tables:
        print(f"\n## {group}\n\n{text}")
    if verdicts:
        print(f"\n## Budgets\n\n{report.budgets(verdicts)}")
    if options.json:
        with open(options.json, "a") as file:
            file.writelines(json.dumps(asdict(one)) + "\n" for one in bench.figures)


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    options = parse(parser, arguments)
    with machine.workplace(options.work) as directory:
        run(options, directory)
