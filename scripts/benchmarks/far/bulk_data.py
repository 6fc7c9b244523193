"""The scenarios that move much data: signing a zone, loading a zone, and joining a cluster."""

import argparse
import re
import statistics
import sys
import time
from collections.abc import Iterator

from scripts.benchmarks.far.clients import Outcomes, writing
from scripts.benchmarks.far.clusters import FAILURES, FAR_FOLLOWER, LEADER, SETUP_S, Nodes
from scripts.benchmarks.far.testbed import Row, Testbed
from scripts.benchmarks.real_cluster import answers, until

ZONE = "big.example"
JOINER = "3"
SIGN_S_MAX, LOAD_S_MAX, JOIN_S_MAX = 60.0, 100.0, 240.0
PAUSE_S = 0.25
"""The pause between two small changes of a client during a bulk change."""

_CLOCK_ALARM = re.compile(r"the clocks? of nodes? .* (behind|ahead of|differ by) ")
_PROGRESS = re.compile(r"(?i)(?=.*(snapshot|receiv)).*\d( ?%|( \w+)? of \d)")
"""Matches a line about a transfer that has a share, such as "40 %" or "2 MiB of 5 MiB"."""


def bulk(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the figures of two bulk changes.

    Each gets a new cluster, because a change that has timed out may still be under way.
    """
    with Testbed(options, "sign") as testbed:
        testbed.start()
        testbed.nodes.run(LEADER, f"LOAD {testbed.write_zone(ZONE, options.sign)}", SETUP_S)
        _wait_for_all(testbed.nodes, LEADER, SETUP_S)
        label = f"signing {options.sign:,} names at the leader"
        yield from _measure(testbed, label, LEADER, f"DNSSEC {ZONE} on", SIGN_S_MAX)
    with Testbed(options, "load") as testbed:
        testbed.start()
        label = f"loading {options.load:,} names at the far follower"
        line = f"LOAD {testbed.write_zone(ZONE, options.load)}"
        yield from _measure(testbed, label, FAR_FOLLOWER, line, LOAD_S_MAX)


def _measure(testbed: Testbed, label: str, node: str, line: str, timeout_s: float) -> Iterator[Row]:
    nodes = testbed.nodes
    timeout_s = testbed.options.timeout_s or timeout_s
    nodes.restore_leader()
    term = nodes.term()
    with (
        writing(nodes, LEADER, 1, PAUSE_S) as at_leader,
        writing(nodes, FAR_FOLLOWER, 1, PAUSE_S) as at_follower,
    ):
        before_octets = testbed.network.sent_octets()
        result = _run_bulk_change(nodes, node, line, timeout_s)
        size = _describe_traffic(testbed, before_octets)
    yield [label, f"{result}, {size}"]
    yield ["- small changes at the leader", _describe(at_leader)]
    yield ["- small changes at the far follower", _describe(at_follower)]
    yield _disturbances(nodes, term)


def _run_bulk_change(nodes: Nodes, node: str, line: str, timeout_s: float) -> str:
    """Return the outcome of *line*, and how long its data took to reach the slowest node."""
    began_s = time.perf_counter()
    try:
        nodes.run(node, line, timeout_s)
    except FAILURES as error:
        print(f"{line}: {error}", file=sys.stderr)
        elapsed_s = time.perf_counter() - began_s
        return f"{'refused' if elapsed_s < timeout_s else 'not done'} after {elapsed_s:.1f} s"
    elapsed_s = time.perf_counter() - began_s
    result = f"done in {elapsed_s:.1f} s"
    try:
        _wait_for_all(nodes, node, timeout_s - elapsed_s)
    except FAILURES:
        return f"{result} (not on all nodes after {timeout_s:.0f} s)"
    return f"{result} (all nodes {time.perf_counter() - began_s:.1f} s)"


def join(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the cost of a join, from the start of the new node to its first answer with data."""
    with Testbed(options, "join") as testbed:
        nodes = testbed.nodes
        testbed.start(is_far=False)
        nodes.run(LEADER, f"LOAD {testbed.write_zone(ZONE, options.join)}", SETUP_S)
        _wait_for_all(nodes, LEADER, SETUP_S)
        testbed.use_far_links()
        nodes.restore_leader()
        token = nodes.run(LEADER, "JOIN-TOKEN").split()[0]
        term = nodes.term()
        began_s = time.perf_counter()
        before_octets = testbed.network.sent_octets()
        result = "done in"
        with testbed.network.at(JOINER):
            nodes.start_joiner(JOINER, LEADER, token)
            try:
                until(lambda: answers(nodes.query_ports[JOINER]), options.timeout_s or JOIN_S_MAX)
            except FAILURES:
                result = "not done after"
        cost = f"{time.perf_counter() - began_s:.1f} s, {_describe_traffic(testbed, before_octets)}"
        yield [f"joining with {options.join:,} records", f"{result} {cost}"]
        lines = nodes.log_lines(JOINER)
        count = sum(bool(_PROGRESS.match(line)) for line in lines)
        yield ["- progress lines in the new node's log", f"{count} of {len(lines)} lines"]
        yield _disturbances(nodes, term)


def _describe_traffic(testbed: Testbed, before_octets: int) -> str:
    return f"{(testbed.network.sent_octets() - before_octets) / 2**20:.2f} MiB"


def _wait_for_all(nodes: Nodes, node: str, timeout_s: float) -> None:
    """Return when all nodes have applied what *node* has; TimeoutError after *timeout_s*."""
    deadline_s = time.monotonic() + timeout_s
    revision = int(nodes.status(node)["revision"])
    while any(int(nodes.status(each)["revision"]) < revision for each in nodes.processes):
        if time.monotonic() > deadline_s:
            raise TimeoutError(f"not all nodes have revision {revision}")
        time.sleep(PAUSE_S)


def _describe(outcomes: Outcomes) -> str:
    """Return the median and the longest wait for a reply, whether it was a success or not."""
    times_s = outcomes.acknowledged_s + outcomes.failed_s
    if not times_s:
        return "none"
    return (
        f"median {statistics.median(times_s):.2f} s, longest {max(times_s):.1f} s, "
        f"{len(outcomes.failed_s)} of {len(times_s)} failed"
    )


def _disturbances(nodes: Nodes, first_term: int) -> Row:
    lines = [line for node in nodes.processes for line in nodes.log_lines(node)]
    alarms = sum(bool(_CLOCK_ALARM.search(line)) for line in lines)
    return ["- new Raft terms, clock alarms", f"{nodes.term() - first_term}, {alarms}"]
