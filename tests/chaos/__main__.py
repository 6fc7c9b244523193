"""``scripts/chaos``: breaks things for some minutes and prints the closing report."""

import argparse
import random
import signal
import sys
from collections.abc import Sequence
from pathlib import Path
from types import FrameType

from tests.chaos.faults import ALL, FOR_LINEARIZABILITY, Kind
from tests.chaos.linearizability.report import Report
from tests.chaos.linearizability.run import Plan, check_linearizability
from tests.chaos.network import CannotRun
from tests.chaos.run import chaos
from tests.end_to_end.cluster import ROOT

RATE_PER_S = 25.0
FOR_LINEARIZABILITY_ONLY = ("edge", "rate", "checkout", "upgrade_from", "ignore_reads", "history")


def main() -> int:
    """Return 0 when nothing was wrong, 1 when something was, 2 when it can't be run here."""
    options = parse_options()
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, _end)
    nodes = f"{options.nodes} nodes{' and an edge' * options.edge}"
    print(f"seed {options.seed}, {nodes}, {options.minutes:g} minutes", flush=True)
    try:
        if options.linearizability:
            report = _check_linearizability(options)
        else:
            seconds = options.minutes * 60
            report = chaos(seconds, options.nodes, options.seed, options.faults, options.broken)
    except CannotRun as error:
        print(f"cannot run here: {error}", file=sys.stderr)
        return 2
    problems = report.problems()
    print("\n".join([*problems[:200], "", *report.lines()]), flush=True)
    return 1 if problems else 0


def parse_options() -> argparse.Namespace:
    """Return the options of the command line; exits if they are wrong."""
    parser = argparse.ArgumentParser(prog="chaos", description=__doc__)
    add = parser.add_argument
    add("--minutes", type=float, default=5.0, help="how long faults go on (5)")
    add("--nodes", type=int, choices=(1, 3, 5), default=3, help="the number of voters (3)")
    add("--seed", type=int, default=random.randrange(1_000_000))
    add("--faults", help="only these, by name, with commas between; or none")
    add(
        "--break", dest="broken", choices=("journal-sync",), default="",
        help="have the nodes break this promise, to see that it is found",
    )  # fmt: skip
    add = parser.add_argument_group("linearizability").add_argument
    add("--linearizability", action="store_true", help="check every reply of every interface")
    add("--edge", action="store_true", help="add an edge to the voters")
    add("--rate", type=float, help=f"the most requests per second, on average ({RATE_PER_S:g})")
    add("--checkout", type=_absolute, metavar="DIR", help="run the nodes from this checkout")
    add("--upgrade-from", type=_absolute, metavar="DIR", help="upgrade from this checkout")
    add("--ignore-reads", action="store_true", help="check only changes and the final state")
    add("--history", type=_absolute, metavar="FILE", help="write all operations to this file")
    options = parser.parse_args()
    if not options.linearizability:
        for name in FOR_LINEARIZABILITY_ONLY:
            if getattr(options, name):
                parser.error(f"--{name.replace('_', '-')} needs --linearizability")
    elif options.broken:
        parser.error("--break does not go with --linearizability")
    if options.rate is not None and options.rate <= 0:
        parser.error("--rate must be above 0")
    if options.upgrade_from and options.faults is None:
        options.faults = "none"
    if options.nodes == 1 and (options.faults is None or options.upgrade_from):
        parser.error("--nodes 1 needs --faults, such as none, and can't be upgraded")
    offered = FOR_LINEARIZABILITY if options.linearizability else ALL
    try:
        options.faults = offered if options.faults is None else kinds_of(options.faults, offered)
    except KeyError as error:
        parser.error(f"no fault {error}; there are {', '.join(kind.name for kind in offered)}")
    return options


def kinds_of(names: str, offered: Sequence[Kind]) -> tuple[Kind, ...]:
    """Return the kinds of fault with these *names*; KeyError for one that is not *offered*."""
    found = {kind.name: kind for kind in offered}
    return () if names == "none" else tuple(found[name] for name in names.split(","))


def _absolute(path: str) -> Path:
    return Path(path).resolve()


def _check_linearizability(options: argparse.Namespace) -> Report:
    plan = Plan(
        seconds=options.minutes * 60,
        seed=options.seed,
        voters=options.nodes,
        has_edge=options.edge,
        rate_per_s=options.rate or RATE_PER_S,
        faults=options.faults,
        checkout=options.checkout or ROOT,
        upgrade_from=options.upgrade_from,
        ignores_reads=options.ignore_reads,
    )
    report = check_linearizability(plan)
    if options.history:
        operations = sorted(report.history, key=lambda each: each.call_s)
        options.history.write_text("".join(f"{each.group} {each}\n" for each in operations))
    return report


def _end(number: int, frame: FrameType | None) -> None:
    """End, but clean up first, whatever else is sent meanwhile."""
    for other in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(other, signal.SIG_IGN)
    print(f"ended by signal {number}, cleaning up", flush=True)
    sys.exit(128 + number)


if __name__ == "__main__":
    sys.exit(main())
