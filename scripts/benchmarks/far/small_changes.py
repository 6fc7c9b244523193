"""The scenarios that measure small changes: their rate, and their round trips."""

import argparse
import statistics
import time
from collections.abc import Iterator
from functools import partial

from scripts.benchmarks.far.clients import writing
from scripts.benchmarks.far.clusters import FAR_FOLLOWER, LEADER, SMALL_ZONE, Change, Cluster
from scripts.benchmarks.far.testbed import Row, Testbed
from scripts.benchmarks.updates.lines import console_text, make_lines

CLIENT_COUNTS = (1, 32)
WARM_UP_S = 1.0
ROUND_TRIP_MS = 200.0
SAMPLE_COUNT = 5
LINES_TIMEOUT_S = 60.0


def rate(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the changes per second of both clusters, which take turns."""
    with Testbed(options, "rate") as testbed:
        testbed.start(has_etcd=True)
        for place, node in (("leader", LEADER), ("far follower", FAR_FOLLOWER)):
            for count in CLIENT_COUNTS:
                results = [_rate(each, node, count, options.seconds) for each in testbed.clusters]
                cells = [f"{per_s:.1f}{remark}" for per_s, remark in results]
                if len(results) == 2 and results[1][0]:
                    cells.append(f"{results[0][0] / results[1][0]:.2f}")
                yield [f"changes/s at the {place}, {count} in flight", *cells]


def _rate(cluster: Cluster, node: str, count: int, seconds: float) -> tuple[float, str]:
    """Return the acknowledged changes per second, and a remark about failures or elections."""
    cluster.restore_leader()
    term = cluster.term()
    with writing(cluster, node, count) as outcomes:
        time.sleep(WARM_UP_S)
        before = len(outcomes.acknowledged_s)
        began_s = time.perf_counter()
        time.sleep(seconds)
        per_s = (len(outcomes.acknowledged_s) - before) / (time.perf_counter() - began_s)
    failures = len(outcomes.failed_s)
    new_terms = cluster.term() - term
    return per_s, f" ({failures} failed, {new_terms} new terms)" if failures or new_terms else ""


def lines(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the time until the far follower has acknowledged all lines of a script."""
    with Testbed(options, "lines") as testbed:
        testbed.start()
        testbed.nodes.pipe(FAR_FOLLOWER, console_text(make_lines(SMALL_ZONE, 1)))
        text = console_text(make_lines(SMALL_ZONE, options.lines))
        began_s = time.perf_counter()
        testbed.nodes.pipe(FAR_FOLLOWER, text, options.timeout_s or LINES_TIMEOUT_S)
        elapsed_s = time.perf_counter() - began_s
        yield [f"{options.lines:,} piped lines at the far follower", f"done in {elapsed_s:.1f} s"]


def rounds(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the round trips of a change: the time that a known delay adds, divided by the delay."""
    with Testbed(options, "rounds") as testbed:
        testbed.start(is_far=False)
        nodes = testbed.nodes
        powerdns_client = partial(nodes.powerdns_client, token=nodes.make_token(LEADER))
        for verb, client in (("ADD:", nodes.client), ("PowerDNS PATCH", powerdns_client)):
            for place, node in (("the leader", LEADER), ("a follower", FAR_FOLLOWER)):
                testbed.use_equal_links(0.0)
                nodes.restore_leader()
                with client(node) as change:
                    near_ms = _median_ms(change, 0.05)
                    testbed.use_equal_links(ROUND_TRIP_MS)
                    far_ms = _median_ms(change, 2.5 * ROUND_TRIP_MS / 1000)
                count = (far_ms - near_ms) / ROUND_TRIP_MS
                yield [f"round trips of {verb} at {place}", f"{count:.1f}"]


def _median_ms(change: Change, pause_s: float) -> float:
    change()  # The first change may load code, or open the connection.
    times_s = []
    for _ in range(SAMPLE_COUNT):
        # Work that follows the reply to one change must not count for the next change.
        time.sleep(pause_s)
        began_s = time.perf_counter()
        change()
        times_s.append(time.perf_counter() - began_s)
    return statistics.median(times_s) * 1000
