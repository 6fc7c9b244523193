"""Answers for a client in a view with a block list, with and without a query log, beside Unbound.

Every resolver has one worker on the first processor, which also writes its log. Unbound has the
same names as local zones of a view, and its log is `log-replies` to a file. Rounds are interleaved.
After each run, the answers are checked and the lines of the log are counted.
"""

import argparse
import contextlib
import json
import os
import statistics
import sys
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import dns.message
import dns.query
import dns.rcode

from dns_node.transports import kept_queries
from scripts.benchmarks import machine, peers, report, resolvers, zones
from scripts.benchmarks.commands.resolve import Run, Runner, ratio, take_part, version
from scripts.benchmarks.measure import build
from scripts.benchmarks.questions import HOT_NAMES, Questions
from scripts.benchmarks.real_cluster import until
from scripts.benchmarks.server import Server, make_directory, write_file
from scripts.benchmarks.zones import BenchZone

NAMES = ["unbound", "unbound-log", "dns-node", "dns-node-log"]
REPEATED_NAMES = 1000
NEW_NAMES = 3000
"""Number of names in one run of a load that asks for each name only once."""
LOG_DELAY_S = 0.3
"""Time for a resolver to write its queued lines after a run."""


@dataclass(frozen=True)
class Load:
    """One kind of question, with a file of questions for each round. All of the names exist
    upstream, so a blocked name that gets through has an answer."""

    name: str
    files: list[Path]
    is_blocked: bool
    is_repeated: bool


def _make_loads(questions: Questions, rounds: int) -> list[Load]:
    def new_names(label: str) -> list[Path]:
        return [questions.cold(NEW_NAMES, f"{label}-{number}") for number in range(rounds)]

    cached, blocked = questions.hot(REPEATED_NAMES), questions.cold(REPEATED_NAMES, "blocked")
    return [
        Load("cached", [cached] * rounds, is_blocked=False, is_repeated=True),
        Load("blocked", [blocked] * rounds, is_blocked=True, is_repeated=True),
        Load("blocked, first time", new_names("blocked"), is_blocked=True, is_repeated=False),
        Load("not cached", new_names("allowed"), is_blocked=False, is_repeated=False),
    ]


def _make_list(loads: list[Load], size: int) -> list[str]:
    """Return the names that *loads* expect to be blocked, followed by others up to *size*."""
    files = dict.fromkeys(file for load in loads if load.is_blocked for file in load.files)
    asked = [name for file in files for name in file.read_text().split()[::2]]
    return asked + [f"ads{number}.tracker.bench" for number in range(size - len(asked))]


def _add_view_to_node(place: Path, blocked: list[str], has_log: bool) -> None:
    hosts = write_file(place / "hosts.txt", "".join(f"0.0.0.0 {name}\n" for name in blocked))
    path = place / "dns-config.json"
    view = {"name": "home", "networks": ["127.0.0.0/8"], "block_lists": [f"file://{hosts}"]}
    more = {"views": [view], "logging": {"keep_queries": has_log}}
    path.write_text(json.dumps(json.loads(path.read_text()) | more))


def _add_view_to_unbound(place: Path, blocked: list[str], has_log: bool) -> None:
    with open(place / "unbound.conf", "a") as file:
        file.write("server:\n  access-control-view: 127.0.0.0/8 home\n")
        if has_log:
            file.write(f'  log-replies: yes\n  logfile: "{place}/replies.log"\n')
        file.write('view:\n  name: "home"\n')
        file.writelines(f'  local-zone: "{name}" always_nxdomain\n' for name in blocked)


def _start(
    name: str, zone: BenchZone, upstream: Server, blocked: list[str], processor: int
) -> Server:
    place = make_directory(upstream.directory.parent / f"filtering-{name}")
    server = Server(name, machine.free_port(), str(processor), place)
    program = name.removesuffix("-log")
    words = resolvers.WORDS[program](zone, upstream.port, place, server.port)
    add_view = _add_view_to_unbound if program == "unbound" else _add_view_to_node
    add_view(place, blocked, name != program)
    server.start(words, f"n0000005.{zone.origin}", {"PYTHONPATH": str(machine.HOME)})
    return server


def _wait_until_blocked(server: Server, name: str) -> None:
    """Wait until the list is in force, which is when *name* no longer gets its upstream answer."""

    def check() -> None:
        query = dns.message.make_query(name, "A")
        if dns.query.udp(query, "127.0.0.1", 1, server.port).rcode() != dns.rcode.NXDOMAIN:
            raise ValueError(f"{server.name} does not block {name}")

    until(check)


def _take_log(server: Server, zone: BenchZone) -> int:
    """Return the number of queries about *zone* in the log of *server*, and empty the log."""
    if not server.name.endswith("-log"):
        return 0
    time.sleep(LOG_DELAY_S)
    kept = kept_queries.list_files(server.directory / "data" / kept_queries.DIRECTORY)
    origin, count = zone.origin.encode(), 0
    for path in [server.directory / "replies.log", *kept]:
        with contextlib.suppress(FileNotFoundError), path.open("r+b") as file:
            count += sum(origin in line for line in file)
            file.truncate(0)
    return count


def _check_answers(one: Run, load: Load) -> None:
    """Exit unless all replies of the run were of the kind that *load* expects."""
    right = one.nxdomain if load.is_blocked else one.with_answer
    if right < 1 or one.wrong:
        sys.exit(
            f"bench filtering: {one.server} gave the expected answer to {right:.3%} of the "
            f"questions ({load.name}), and {one.wrong} replies had another question."
        )


def _measure(runner: Runner, zone: BenchZone, load: Load, seconds: float) -> list[list[str]]:
    """Run all rounds of *load*, and return a row of the table for each resolver."""
    lines = Counter[str]()
    for server in runner.servers:
        if load.is_repeated:
            runner.run(server, "warm-up", 0, load.files[0], count=REPEATED_NAMES, window=64)
        _take_log(server, zone)
    count = 0 if load.is_repeated else NEW_NAMES
    for number, file in enumerate(load.files):
        for server in runner.servers:
            one = runner.run(server, load.name, number, file, count=count, seconds=seconds)
            _check_answers(one, load)
            lines[server.name] += _take_log(server, zone)
    return [_row(runner.runs, name, load.name, lines[name]) for name in NAMES]


def _row(runs: list[Run], name: str, load: str, line_count: int) -> list[str]:
    own = [one for one in runs if (one.server, one.load) == (name, load)]
    return [
        load, name, f"{statistics.median(one.qps for one in own):,.0f}",
        ratio(runs, name, load), ratio(runs, name, load, "unbound-log"),
        f"{statistics.median(one.cpu_us for one in own):.1f}",
        f"{sum(one.replies for one in own):,}", f"{line_count:,}" if name.endswith("-log") else "-",
        f"{sum(one.lost for one in own)}",
        f"{sum(not one.disturbed for one in own)} of {len(own)}",
    ]  # fmt: skip


def run(options: argparse.Namespace, directory: Path) -> None:
    """Measure, and print the table."""
    processors = sorted(os.sched_getaffinity(0))
    if len(processors) < 2 or not take_part(["unbound"]):
        sys.exit("bench filtering: Unbound and two processors are needed.")
    build(directory)
    os.sched_setaffinity(0, {processors[1]})
    # Twice the names that are needed, because not all of the zone's names have an address.
    needed = HOT_NAMES + REPEATED_NAMES + 2 * options.rounds * NEW_NAMES
    zone = zones.make(directory, "filter", 2 * needed)
    loads = _make_loads(Questions(zone, directory), options.rounds)
    blocked = _make_list(loads, options.names)
    with contextlib.ExitStack() as stack:
        upstream = peers.start("nsd", zone, directory, str(processors[:3][-1]))
        stack.callback(upstream.stop)
        runner = Runner(directory, processors, [upstream], [], [])
        for name in NAMES:
            server = _start(name, zone, upstream, blocked, processors[0])
            stack.callback(server.stop)
            runner.servers.append(server)
            _wait_until_blocked(server, blocked[0])
        rows = [row for load in loads for row in _measure(runner, zone, load, options.seconds)]
    head = ["load", "resolver", "questions/s", "to unbound", "to unbound-log", "CPU us each",
            "replies", "lines logged", "lost", "clean runs"]  # fmt: skip
    print(f"{machine.describe()}\nunbound: {version('unbound')}")
    print(f"{len(blocked):,} names in the list\n\n{report.table(head, rows)}")


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--quick", action="store_true", help="one round, with runs of one second")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1.5, help="the length of one run")
    parser.add_argument("--names", type=int, default=100_000, help="the size of the block list")
    options = parser.parse_args(arguments)
    if options.quick:
        options.rounds, options.seconds = 1, 1.0
    with machine.workplace() as directory:
        run(options, directory)
