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
from scripts.benchmarks.real_cluster import answers, until, wait_revision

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
        _wait_for_followers(testbed.nodes)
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
        meter = _Meter(testbed)
        result = "done"
        try:
            nodes.run(node, line, timeout_s)
        except FAILURES as error:
            result = "refused" if meter.elapsed_s < timeout_s else "not done"
            print(f"{label}: {error}", file=sys.stderr)
        cost = meter.describe()
    yield [label, f"{result}, {cost}"]
    yield ["- small changes at the leader", _describe(at_leader)]
    yield ["- small changes at the far follower", _describe(at_follower)]
    yield _disturbances(nodes, term)


def join(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the cost of a join, from the start of the new node to its first answer with data."""
    with Testbed(options, "join") as testbed:
        nodes = testbed.nodes
        testbed.start(is_far=False)
        nodes.run(LEADER, f"LOAD {testbed.write_zone(ZONE, options.join)}", SETUP_S)
        _wait_for_followers(nodes)
        testbed.use_far_links()
        nodes.restore_leader()
        token = nodes.run(LEADER, "JOIN-TOKEN").split()[0]
        term = nodes.term()
        meter = _Meter(testbed)
        result = "done"
        with testbed.network.at(JOINER):
            nodes.start_joiner(JOINER, LEADER, token)
            try:
                until(lambda: answers(nodes.query_ports[JOINER]), options.timeout_s or JOIN_S_MAX)
            except FAILURES:
                result = "not done"
        yield [f"joining with {options.join:,} records", f"{result}, {meter.describe()}"]
        lines = nodes.log_lines(JOINER)
        count = sum(bool(_PROGRESS.match(line)) for line in lines)
        yield ["- progress lines in the new node's log", f"{count} of {len(lines)} lines"]
        yield _disturbances(nodes, term)


class _Meter:
    """Counts the seconds and the octets on all links since its creation."""

    def __init__(self, testbed: Testbed):
        self._network = testbed.network
        self._began_octets = self._network.sent_octets()
        self._began_s = time.perf_counter()

    @property
    def elapsed_s(self) -> float:
        return time.perf_counter() - self._began_s

    def describe(self) -> str:
        size_mib = (self._network.sent_octets() - self._began_octets) / 2**20
        return f"{self.elapsed_s:.1f} s, {size_mib:.2f} MiB"


def _wait_for_followers(nodes: Nodes) -> None:
    wait_revision(nodes, int(nodes.status(LEADER)["revision"]))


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
    return ["- elections (new terms), clock alarms", f"{nodes.term() - first_term}, {alarms}"]
