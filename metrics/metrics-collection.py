#!/usr/bin/env python3
"""Measures a running cluster: queries per second, latency, and changes.

Test 1 asks the local node for a record of one zone, test 2 for one of a second
zone, and test 3 asks each running node in turn. With --chart, each node is
also measured with fewer queries in flight.

To time changes, it creates a zone of its own, adds and removes records there,
and deletes the zone again. Your zones stay as they are, unless you name one
with --zone. With --rounds 0, it changes nothing.

The DNS_NODE_* variables of "dns-node ctl" apply. Whatever is not measured is
reported with the reason. The exit status is 1 if a node is missing.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib
import json
import os
import secrets
import signal
import subprocess
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, NoReturn

if TYPE_CHECKING:
    from node_control import NodeControl
    from propagation import Propagation
    from query_load import LoadResult
    from report import LoadTest, Progress
    from running_cluster import Question, RunningCluster

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(HERE)
sys.path[:0] = [HERE, ROOT]

_SECONDS = 2.0
_ROUNDS = 20
_TIMING = "the timing of changes"


def main() -> int:
    """Run the command line; return 0 when all was measured, 1 when the cluster, or a part of it,
    was not there, 130 after Ctrl-C."""
    options = _options()
    _need_environment(options.chart is not None)
    from propagation import NotAcknowledged

    from dns_node.diagnostics.errors import DnsNodeError
    from dns_node.diagnostics.printable import fit_to_terminal

    def stop(*_: object) -> NoReturn:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)  # what was added is removed, undisturbed
        raise KeyboardInterrupt

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, stop)
    try:
        return _measure(options)
    except (DnsNodeError, NotAcknowledged) as error:
        print(fit_to_terminal(f"metrics-collection: {error}", sys.stderr), file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("\nmetrics-collection: stopped; the temporary records are removed.", file=sys.stderr)
        return 130


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "-c",
        "--config",
        default=os.environ.get("DNS_NODE_CONFIG") or None,
        metavar="FILE",
        help="default: DNS_NODE_CONFIG, or else dns-config.json",
    )
    parser.add_argument(
        "-n",
        "--node",
        default=os.environ.get("DNS_NODE_ID") or None,
        metavar="ID",
        help="the local node (default: DNS_NODE_ID, or else the first that runs here)",
    )
    parser.add_argument("--data-dir", metavar="DIR", help="overrides data_dir")
    parser.add_argument(
        "--member",
        action="append",
        default=[],
        metavar="ID=ADDRESS:PORT",
        help="the DNS address of a member that the configuration does not list, or ID=skip to "
        "leave a member out; may be repeated",
    )
    parser.add_argument(
        "--zone",
        help="a zone of yours to query and to change; each round raises its serial (default: "
        "your zones are only queried)",
    )
    parser.add_argument("--json", action="store_true", help="one JSON object, for machines")
    parser.add_argument(
        "--seconds",
        type=float,
        default=_SECONDS,
        metavar="S",
        help=f"how long each load test runs (default {_SECONDS:g})",
    )
    parser.add_argument(
        "--rounds",
        type=int,
        default=_ROUNDS,
        metavar="K",
        help=f"how many changes are timed (default {_ROUNDS}; 0 changes nothing)",
    )
    parser.add_argument(
        "--in-flight",
        type=int,
        default=64,
        metavar="W",
        help="queries in flight at a time (default 64; 1: the latency without any queue)",
    )
    parser.add_argument(
        "--chart",
        metavar="FILE",
        help="draw rate, latency and the time until a change is everywhere, into FILE "
        "(.svg, .png or .pdf)",
    )
    options = parser.parse_args()
    if options.chart is not None:
        if not options.chart.lower().endswith((".svg", ".png", ".pdf")):
            parser.error("--chart: expected a file name that ends in .svg, .png or .pdf")
        if not os.access(os.path.dirname(options.chart) or ".", os.W_OK):
            parser.error(f"--chart: the folder of {options.chart} is missing or not writable")
    if not 0 < options.seconds <= 3600:
        parser.error("--seconds: expected a number above 0 and up to 3600")
    if not 0 <= options.rounds <= 100_000:
        parser.error("--rounds: expected a whole number from 0 to 100000")
    if not 1 <= options.in_flight <= 10_000:
        parser.error("--in-flight: expected a whole number from 1 to 10000")
    return options


def _need_environment(has_chart: bool) -> None:
    """If this Python lacks a package, prepare the checkout's .venv and go on under its Python."""
    try:
        importlib.import_module("dns_node.config.load")
        if has_chart:
            importlib.import_module("matplotlib")
    except ImportError as error:
        if os.environ.get("DNS_NODE_METRICS_EXEC"):
            sys.exit(f"metrics-collection: {error}; remove {ROOT}/.venv and run this again.")
        python = os.path.join(ROOT, ".venv", "bin", "python")
        if not os.path.exists(python) or not _has_packages(python, has_chart):
            extra = {"DNS_NODE_PREPARE": "charts" if has_chart else "run"}
            if subprocess.call([os.path.join(ROOT, "dns-node")], env=os.environ | extra):
                sys.exit(1)
        os.environ["DNS_NODE_METRICS_EXEC"] = "1"
        os.execv(python, [python, os.path.abspath(__file__), *sys.argv[1:]])


def _has_packages(python: str, has_chart: bool) -> bool:
    code = "import dns_node.config.load" + ", matplotlib" * has_chart
    return subprocess.run([python, "-c", code], capture_output=True, check=False).returncode == 0


def _measure(options: argparse.Namespace) -> int:
    from propagation import temporary_zone
    from running_cluster import RunningCluster, find_config

    config = find_config(options.config)
    cluster = RunningCluster(config, options.node, options.data_dir, options.member)
    with contextlib.ExitStack() as cleanup:
        control = cleanup.enter_context(contextlib.closing(cluster.control()))
        cluster.check_members(control.members())
        zones, own_zone = control.zones(), None
        needs_zone = len(cluster.addresses) > 1 or not zones
        if options.rounds and options.zone is None and needs_zone:
            own_zone = f"metrics-{secrets.token_hex(6)}.example."
            cleanup.enter_context(temporary_zone(control, own_zone))
        _run_tests(cluster, control, zones or control.zones(), own_zone, options)
    return 0 if cluster.is_complete else 1


def _run_tests(
    cluster: RunningCluster,
    control: NodeControl,
    zones: dict[str, str],
    own_zone: str | None,
    options: argparse.Namespace,
) -> None:
    """Query *zones*, change *own_zone* or else that of --zone, and report the results."""
    import report

    from dns_node.diagnostics.printable import say

    progress = report.Progress()
    tests: list[report.LoadTest] = []
    found = None
    first, second = cluster.questions(zones, options.zone)
    changed = own_zone or first.name
    left_out = _left_out(cluster, second, zones.get(changed, ""), options.rounds)
    is_changing = _TIMING not in left_out
    if own_zone:
        notice = f"The temporary zone {own_zone.rstrip('.')} is deleted at the end."
        say(f"{notice}\n", stream=sys.stderr if options.json else sys.stdout)
    elif is_changing:
        notice = report.paragraph(
            f"This changes the zone {changed.rstrip('.') or '.'}: {options.rounds} "
            f"temporary records are added and removed, which makes {2 * options.rounds} "
            "revisions and raises its serial."
        )
        say(f"{notice}\n", stream=sys.stderr if options.json else sys.stdout)
    for test in _load_tests(cluster, first, second, options, progress):
        tests.append(test)
        if not options.json:
            say(f"Test {test.number}: {test.label}, {test.question} at node {test.node}")
            if not sys.stdout.isatty():  # Scripts read this line; people have the table.
                say(report.rate_line(test.result))
    if is_changing:
        found = _propagation(control, cluster, changed, options.rounds, progress)
    if limited := dict.fromkeys(test.node for test in tests if test.result.truncated):
        left_out["the full rate"] = (
            f"is unknown for node {', '.join(limited)}: replies were truncated, as by the response "
            "rate limit, which can also skew the timing of changes. Add this machine's address to "
            "the setting rate_limit.exempt."
        )
    if options.json:
        say(json.dumps(report.as_json(cluster.node, tests, found, changed, left_out), indent=2))
    else:
        say(f"\nLatency with {options.in_flight} queries in flight:")
        say(report.load_table(tests))
        if found:
            say(f"\nChanges of the zone {changed}")
            say(report.propagation_table(cluster.node, found))
    if left_out:
        lines = [report.paragraph(f"{what} {why}", "  ") for what, why in left_out.items()]
        say("\n".join(["", "Not measured:", *lines]), stream=sys.stderr)
    if options.chart:
        _draw(cluster, first, tests, found, left_out, options, progress)
    if not options.json:
        say(
            f"\nThe chart is in {options.chart}." if options.chart else "\n--chart FILE draws this."
        )


def _left_out(
    cluster: RunningCluster, second: Question | None, source: str, rounds: int
) -> dict[str, str]:
    """Return why each part is not measured. *source* is that of the zone to change."""
    from running_cluster import is_managed

    reasons = {f"node {node}": why for node, why in cluster.left_out.items()}
    if second is None:
        reasons["test 2"] = "needs a second zone."
    if not rounds:
        reasons[_TIMING] = "is turned off by --rounds 0."
    elif len(cluster.addresses) == 1:
        reasons[_TIMING] = "needs a second node."
    elif is_managed(source):
        reasons[_TIMING] = (
            f"needs a zone that the cluster manages itself, but this one's source is {source}. "
            "Leave out --zone, or name another one."
        )
    return reasons


def _load_tests(
    cluster: RunningCluster,
    first: Question,
    second: Question | None,
    options: argparse.Namespace,
    progress: Progress,
) -> Iterator[LoadTest]:
    """Yield each load test once it is measured."""
    from report import LoadTest

    plan = [(1, cluster.node, first)]
    if second is not None:
        plan.append((2, cluster.node, second))
    plan += [(3, node, first) for node in cluster.addresses]
    for number, node, question in plan:
        label = f"test {number}: {question} at node {node}"
        result = _load(
            cluster.addresses[node], question, options.seconds, options.in_flight, label, progress
        )
        yield LoadTest(number, node, str(question), result)


def _load(
    address: tuple[str, int],
    question: Question,
    seconds: float,
    in_flight: int,
    label: str,
    progress: Progress,
) -> LoadResult:
    from query_load import measure

    result = measure(
        address,
        question.encode(),
        seconds,
        lanes=min(8, in_flight),
        window=in_flight,
        on_progress=lambda share: progress.show(label, share),
    )
    progress.clear()
    return result


def _draw(
    cluster: RunningCluster,
    question: Question,
    tests: list[LoadTest],
    found: Propagation | None,
    left_out: dict[str, str],
    options: argparse.Namespace,
    progress: Progress,
) -> None:
    """Repeat test 3 with 1, 2, 4, ... questions in flight, and write the chart; raises InputError
    when the file can't be written."""
    from result_chart import draw_results

    from dns_node.diagnostics.errors import InputError, Problem

    lighter = [1 << power for power in range((options.in_flight - 1).bit_length())]
    curves = {}
    for test in tests:
        if test.number == 3:
            address, seconds = cluster.addresses[test.node], options.seconds / 4
            label = f"chart: node {test.node}"
            curves[test.node] = {
                count: _load(address, question, seconds, count, label, progress)
                for count in lighter
            } | {options.in_flight: test.result}
    try:
        missing = [what for what in left_out if what != "test 2"]  # which the chart never shows
        draw_results(options.chart, curves, cluster.node, found, missing)
    except OSError as error:
        raise InputError([Problem(options.chart, f"cannot write: {error.strerror}.")]) from None


def _propagation(
    control: NodeControl, cluster: RunningCluster, zone: str, rounds: int, progress: Progress
) -> Propagation:
    """Return the times of *rounds* temporary records; raises NotAcknowledged if one is refused."""
    from propagation import measure_propagation

    others = {node: place for node, place in cluster.addresses.items() if node != cluster.node}
    tag = f"metrics-{secrets.token_hex(6)}"
    try:
        return measure_propagation(
            control, others, zone, rounds, tag, lambda share: progress.show("propagation", share)
        )
    finally:
        progress.clear()


if __name__ == "__main__":
    sys.exit(main())
