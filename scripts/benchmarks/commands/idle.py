"""Processor time and wake-ups of idle nodes, beside etcd.

A node alone and a cluster of three run at the same time as one and three members of etcd: they
hardly disturb each other, and all meet the same machine.  The nodes have default settings.
"""

import argparse
import contextlib
import shutil
import statistics
import time
from collections import Counter
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import NODES, BenchCluster, start_etcd

Reading = tuple[Counter[str], Counter[str]]
"""Nanoseconds on a processor, and how often a thread went to sleep, by the title of the process."""


def start_nodes(directory: Path, count: int, stack: contextlib.ExitStack) -> list[int]:
    """Return the processes of *count* nodes, once they take changes."""
    directory.mkdir()
    cluster = BenchCluster(directory, {}, nodes=NODES[:count])
    stack.callback(cluster.stop)
    for node in NODES[:count]:
        cluster.start(node)
    cluster.make_token(cluster.leader())
    return [process.pid for process in cluster.processes.values()]


def start_peers(directory: Path, count: int, stack: contextlib.ExitStack) -> list[int]:
    """Return the processes of *count* members of etcd."""
    return list(start_etcd(directory, count, stack).values())


def read(members: list[int]) -> Reading:
    """Return what *members* and their descendants have taken so far."""
    spent_ns: Counter[str] = Counter()
    sleeps: Counter[str] = Counter()
    for pid in (pid for member in members for pid in machine.family(member)):
        title = machine.title(pid)
        for task in Path(f"/proc/{pid}/task").glob("*"):
            with contextlib.suppress(OSError):
                spent_ns[title] += int((task / "schedstat").read_text().split()[0])
                status = (task / "status").read_text()
                sleeps[title] += int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
    return spent_ns, sleeps


def show(what: str, count: int, rounds: list[Reading], seconds: float) -> None:
    """Print the mean of *count* members: of each round, and the median of each process."""
    percent = 100 / 1e9 / seconds / count
    totals = "  ".join(f"{spent_ns.total() * percent:.2f} %" for spent_ns, _ in rounds)
    print(f"{what}: {totals} of a processor for each member")
    for title in sorted(rounds[0][0]):
        share = statistics.median(spent_ns[title] for spent_ns, _ in rounds) * percent
        rate = statistics.median(sleeps[title] for _, sleeps in rounds) / seconds / count
        print(f"  {title:16} {share:5.2f} %  {rate:6.1f} wake-ups/s")


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--seconds", type=float, default=10.0, help="of each round")
    parser.add_argument("--rounds", type=int, default=3, help="how many")
    parser.add_argument("--settle", type=float, default=15.0, help="seconds before the first round")
    parser.add_argument("--members", type=int, nargs="+", default=(1, 3), choices=(1, 3))
    options = parser.parse_args(arguments)
    starts = {"dns-node": start_nodes, "etcd": start_peers}
    if not shutil.which("etcd"):
        print("etcd is not installed: apt install etcd-server")
        del starts["etcd"]
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(machine.workplace())
        running = {
            f"{name}, {count}": start(directory / f"{name}-{count}", count, stack)
            for count in options.members
            for name, start in starts.items()
        }
        time.sleep(options.settle)
        rounds: dict[str, list[Reading]] = {what: [] for what in running}
        for _ in range(options.rounds):
            before = {what: read(members) for what, members in running.items()}
            time.sleep(options.seconds)
            for what, members in running.items():
                spent_ns, sleeps = read(members)
                rounds[what].append((spent_ns - before[what][0], sleeps - before[what][1]))
        for what, members in running.items():
            show(what, len(members), rounds[what], options.seconds)
