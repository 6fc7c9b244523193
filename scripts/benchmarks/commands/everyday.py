"""How long a person waits for everyday jobs, beside Knot DNS and PowerDNS, and the node's longest
pause during each. It needs root, for a network namespace."""

import argparse
import contextlib
import os
import statistics
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple

from scripts.benchmarks import machine, report
from scripts.benchmarks.browsing.network import enter_namespace
from scripts.benchmarks.everyday.jobs import PARTS, Job
from scripts.benchmarks.everyday.site import TIMEOUT_S, Site, installed_peers

PROBE_S = 0.01
ROUNDS_MAX = 15
REPEAT_S = 0.4
"""A job is repeated until its rounds have taken this long."""


class Figures(NamedTuple):
    """The median times of a job, the node's longest pause, and the most processor time that the
    node process used during one pause."""

    own_ms: float
    peer_ms: dict[str, float]
    pause_ms: float
    busy_ms: float

    @property
    def ratio(self) -> float | None:
        """The time of the quickest peer, divided by ours."""
        return min(self.peer_ms.values()) / self.own_ms if self.peer_ms else None


@contextlib.contextmanager
def watching(site: Site) -> Iterator[list[tuple[float, float]]]:
    """Keep asking for ``/health/live`` during the block. Yield a list that gets the seconds of
    each wait, and the part of them in which the node process was running."""
    node = [
        pid
        for pid in machine.family(site.cluster.processes["0"].pid)
        if machine.title(pid) == "dns-node"
    ]
    waits, is_over = [(0.0, 0.0)], threading.Event()

    def probe() -> None:
        with contextlib.closing(HTTPConnection("127.0.0.1", site.http_port, TIMEOUT_S)) as link:
            while not is_over.wait(PROBE_S):
                before, began_s = machine.processor_time(node), time.perf_counter()
                link.request("GET", "/health/live")
                link.getresponse().read()
                wait_s = time.perf_counter() - began_s
                waits.append((wait_s, min(wait_s, (machine.processor_time(node) - before).all_s)))

    with ThreadPoolExecutor(1) as thread:
        probing = thread.submit(probe)
        try:
            yield waits
        finally:
            is_over.set()
        probing.result()


def measure(site: Site, job: Job) -> Figures:
    """Run *job* on the servers in turns."""
    works = {name: work for name in ("own", *site.peers) if (work := getattr(job, name))}
    times_s: dict[str, list[float]] = {name: [] for name in works}
    with watching(site) as waits:
        for _ in range(ROUNDS_MAX if job.is_repeatable else 1):
            for name, work in works.items():
                began_s = time.perf_counter()
                work()
                times_s[name].append(time.perf_counter() - began_s)
            if sum(times_s["own"]) > REPEAT_S:
                break
    medians_ms = {name: 1000 * statistics.median(each) for name, each in times_s.items()}
    pause_ms, busy_ms = (1000 * max(each) for each in zip(*waits, strict=True))
    return Figures(medians_ms.pop("own"), medians_ms, pause_ms, busy_ms)


def _row(name: str, sizes: list[Figures]) -> list[str]:
    def cell(values: list[float | None], digits: int = 0) -> str:
        return "–" if None in values else " / ".join(f"{each:,.{digits}f}" for each in values)

    return [
        name,
        cell([each.own_ms for each in sizes]),
        cell([sizes[-1].own_ms / sizes[0].own_ms if len(sizes) > 1 else None], 1),
        cell([each.pause_ms for each in sizes]),
        cell([each.busy_ms for each in sizes]),
        *(cell([each.peer_ms.get(peer) for each in sizes]) for peer in ("knot", "pdns")),
        cell([each.ratio for each in sizes], 2),
    ]


def _parse(parser: argparse.ArgumentParser, arguments: list[str]) -> argparse.Namespace:
    parser.formatter_class = argparse.ArgumentDefaultsHelpFormatter
    add, peers = parser.add_argument, installed_peers()
    add("parts", nargs="*", default=list(PARTS), metavar="PART", help="what to measure")
    add("--scales", nargs="+", type=float, default=[1, 10], help="multiples of the usual size")
    add("--peers", nargs="*", default=peers, choices=peers, help="servers to compare with")
    add("--checkout", type=Path, default=machine.HOME, help="the prepared checkout to measure")
    add("--seed", type=int, default=1, help="selects the random records")
    options = parser.parse_args(arguments)
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"there is no part {min(unknown)}")
    return options


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    options = _parse(parser, arguments)
    print(machine.describe(), flush=True)
    enter_namespace()
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # An installed program has its byte code.
    checkout, results = options.checkout.resolve(), dict[str, list[Figures]]()
    parts = [part for part in PARTS if part in ("load", *options.parts)]
    for scale in options.scales:
        with (
            machine.workplace() as directory,
            Site(directory, checkout, scale, options.peers, options.seed) as site,
        ):
            for name, job in (
                (f"{part}: {j.name}", j) for part in parts for j in PARTS[part](site)
            ):
                results.setdefault(name, []).append(figures := measure(site, job))
                text = f"{figures.own_ms:,.0f} ms, longest pause {figures.pause_ms:,.0f} ms"
                print(f"scale {scale:g}, {name}: {text}", flush=True)
    scales = " / ".join(f"{scale:g}" for scale in options.scales)
    head = [f"ms at scale {scales}", "dns-node", "growth", "longest pause", "its processor time"]
    head += ["Knot DNS", "PowerDNS", "best peer / ours"]
    print(f"\n{report.table(head, (_row(*each) for each in results.items()))}\n")
    for scale, column in zip(options.scales, zip(*results.values(), strict=True), strict=True):
        if ratios := [each.ratio for each in column if each.ratio]:
            mean, worst = statistics.geometric_mean(ratios), min(ratios)
            print(
                f"scale {scale:g}, best peer / ours: geometric mean {mean:.2f}, worst {worst:.2f}"
            )
