"""How fast zone files are loaded: one with a million names, and many small ones."""

import argparse
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import (
    NODES,
    Api,
    BenchCluster,
    answers,
    done,
    until,
    wait_revision,
    write_zone,
)
from scripts.benchmarks.report import print_rows

CHANGED_LINES = 100
TIMEOUT_S = 900.0
ZONE = """$TTL 3600
@ IN SOA ns1.example.net. hostmaster.example.net. 1 3600 600 86400 300
@ IN NS ns1.example.net.
@ IN NS ns2.example.net.
@ IN A 192.0.2.{number}
@ IN MX 10 mail
mail IN A 192.0.2.1
www IN CNAME @
"""

QUESTION = b"\x09customer1\7example\0\0\1\0\1"
JOINER = "3"

Rows = list[tuple[str, str]]


def _node_process(cluster: BenchCluster, node: str) -> Path:
    """Return what the kernel says of the node process of *node*."""
    supervisor = cluster.processes[node].pid
    children = Path(f"/proc/{supervisor}/task/{supervisor}/children").read_text().split()
    found = (Path(f"/proc/{pid}") for pid in children)
    return next(
        path for path in found if "dns_node.processes.node" in (path / "cmdline").read_text()
    )


def processor_s(cluster: BenchCluster, node: str) -> float:
    """Return the processor's time that the node process has used, with the processes that it has
    started and that have ended."""
    fields = (_node_process(cluster, node) / "stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def _timed(cluster: BenchCluster, node: str, line: str) -> str:
    """Return how long *line* takes at *node*, until all nodes have what it changed, and how much
    processor time its node process uses."""
    used_s = processor_s(cluster, node)
    talk = cluster.control(node)
    talk.timeout(TIMEOUT_S)
    began_s = time.perf_counter()
    done(talk.run(line))
    wait_revision(cluster, int(cluster.status(node)["revision"]))
    elapsed_s = time.perf_counter() - began_s
    talk.close()
    return f"{elapsed_s:.1f} s ({processor_s(cluster, node) - used_s:.1f} s of the processor)"


def _facts(cluster: BenchCluster, node: str) -> str:
    """Return the memory of the node process, without the pages of the store, and its pauses."""
    rollup = (_node_process(cluster, node) / "smaps_rollup").read_text()
    anonymous = next(line for line in rollup.splitlines() if line.startswith("Pss_Anon:"))
    reactor = cluster.status(node)["reactor"].split(", ")
    return f"{int(anonymous.split()[1]) / 1024:.0f} MiB; {', '.join(reactor[:2])}"


def _start(cluster: BenchCluster, nodes: tuple[str, ...]) -> str:
    for node in nodes:
        cluster.start(node)
    leader = cluster.leader()
    talk = cluster.control(leader)
    until(lambda: done(talk.run("ADD: first.bench.example A 192.0.2.1")))
    return leader


def _sign(cluster: BenchCluster, node: str, order: str) -> Iterator[tuple[str, str]]:
    """Yield how long *order* takes for the large zone, and other changes at the same time."""
    took_s: list[float] = []
    with ThreadPoolExecutor(1) as threads:
        signing = threads.submit(_timed, cluster, node, f"DNSSEC big.example {order}")
        talk = cluster.control(node)
        while not signing.done():
            began_s = time.perf_counter()
            done(talk.run(f"ADD: n{len(took_s)}.bench.example A 192.0.2.1"))
            took_s.append(time.perf_counter() - began_s)
            time.sleep(0.02)
        talk.close()
    took_s.sort()
    yield f"DNSSEC {order}", signing.result()
    median_ms, most_ms = took_s[len(took_s) // 2] * 1000, took_s[-1] * 1000
    yield "another change meanwhile", f"{median_ms:.0f} ms (median), {most_ms:.0f} ms (most)"


def big_zone(directory: Path, names: int, nodes: tuple[str, ...], *, is_signed: bool) -> Rows:
    """Load one zone file on *nodes*, then change it, or sign it."""
    cluster = BenchCluster(directory, {}, nodes=nodes)
    path = directory / "big.example.zone"
    write_zone(path, names)
    what = f"{names:,} names, {len(nodes)} node{'s' * (len(nodes) > 1)}"
    try:
        leader = _start(cluster, nodes)
        before = _facts(cluster, leader)
        load = _timed(cluster, leader, f"LOAD {path}")
        for node in nodes:
            until(lambda node=node: answers(cluster.query_ports[node]))
        rows = [(f"{what}: first load", load)]
        if is_signed:
            for order in ("on", "nsec3"):
                rows += ((f"{what}: {step}", took) for step, took in _sign(cluster, leader, order))
                rows.append((f"{what}: afterwards", _facts(cluster, leader)))
            return rows
        text = path.read_text()
        for number in range(CHANGED_LINES):
            text = text.replace(f"\nh{number * 7 + 2} A 10.0", f"\nh{number * 7 + 2} A 10.9", 1)
        path.write_text(text)
        changed = _timed(cluster, leader, f"RELOAD {path}")
        rows.append((f"{what}: reload with {CHANGED_LINES} changed lines", changed))
        rows.append((f"{what}: before", before))
        rows.append((f"{what}: afterwards", _facts(cluster, leader)))
    finally:
        cluster.stop()
    return rows


def _seconds(step: Callable[[], object]) -> str:
    began_s = time.perf_counter()
    step()
    return f"{time.perf_counter() - began_s:.3f} s"


def _read(cluster: BenchCluster, node: str) -> dict[str, str]:
    """Return how long *node* takes to tell of its zones."""
    talk, api = cluster.control(node), Api(cluster.http_ports[node], cluster.make_token(node))
    talk.timeout(TIMEOUT_S)
    found = {
        "STATUS": _seconds(lambda: done(talk.run("STATUS"))),
        "list of all zones by console": _seconds(lambda: done(talk.run("ZONES"))),
        "first page by HTTP": _seconds(lambda: api.ask("GET", "/v1/zones?limit=100")),
    }
    talk.close()
    return found


def _join(cluster: BenchCluster, node: str) -> str:
    """Return how long another node takes to join *node* and to answer."""
    talk = cluster.control(node)
    token = talk.run("JOIN-TOKEN")[1].split()[0]
    talk.close()
    began_s = time.perf_counter()
    cluster.start_joiner(JOINER, node, token)
    until(lambda: answers(cluster.query_ports[JOINER], QUESTION), TIMEOUT_S)
    return f"{time.perf_counter() - began_s:.1f} s; {_facts(cluster, JOINER)}"


def small_files(directory: Path, files: int) -> Rows:
    """Load *files* small zone files on one node, then again; read their zones, and let another node
    join."""
    folder = directory / "zones"
    folder.mkdir()
    node = NODES[0]
    cluster = BenchCluster(directory, {node: f"{folder}/*.zone"}, nodes=(node,))
    try:
        _start(cluster, (node,))
        for number in range(files):
            name = folder / f"customer{number}.example.zone"
            name.write_text(ZONE.format(number=number % 250))
        seconds = {"first load": _timed(cluster, node, "RELOAD")}
        seconds["afterwards"] = _facts(cluster, node)
        time.sleep(2.5)  # What was written a moment ago is read again.
        seconds["RELOAD, nothing changed"] = _timed(cluster, node, "RELOAD")
        (folder / "customer7.example.zone").write_text(ZONE.format(number=251))
        seconds["RELOAD, one changed"] = _timed(cluster, node, "RELOAD")
        seconds |= _read(cluster, node)
        seconds["in the end"] = _facts(cluster, node)
        cluster.stop()  # The node process answers until it has ended.
        began_s = time.perf_counter()
        cluster.start(node)
        until(lambda: answers(cluster.query_ports[node], QUESTION))
        seconds["started again, first answer"] = f"{time.perf_counter() - began_s:.1f} s"
        until(lambda: cluster.control(node).close())
        seconds["started again, first RELOAD"] = _timed(cluster, node, "RELOAD")
        seconds["another node joins and answers"] = _join(cluster, node)
    finally:
        cluster.stop()
    return [(f"{files:,} files: {what}", took) for what, took in seconds.items()]


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--names", type=int, default=1_000_000, help="of the big zone; 0: none")
    parser.add_argument("--files", type=int, default=10_000, help="small ones; 0: none")
    parser.add_argument("--sign", action="store_true", help="sign the big zone")
    parser.add_argument("--nodes", type=int, choices=(1, 3), help="only so many for the big zone")
    options = parser.parse_args(arguments)
    works = [
        lambda directory, nodes=nodes: big_zone(
            directory, options.names, nodes, is_signed=options.sign
        )
        for nodes in (NODES[:1], NODES)
        if options.names and options.nodes in (None, len(nodes))
    ]
    if options.files:
        works.append(lambda directory: small_files(directory, options.files))
    for work in works:
        with machine.workplace() as directory:
            rows = work(directory)
        print_rows(rows)
