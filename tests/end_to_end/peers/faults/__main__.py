"""Compares the resolver with Unbound, BIND, PowerDNS Recursor and Knot Resolver under faults."""

import argparse
import sys

from tests.end_to_end.peers import resolvers
from tests.end_to_end.peers.faults.kinds import FAULTS, matching
from tests.end_to_end.peers.faults.run import JOBS, NEEDS, Timelines, run
from tests.end_to_end.peers.faults.timeline import RECOVERY_MAX_S, Timeline
from tests.end_to_end.peers.resolvers import ALL_RESOLVERS, NODE, Resolver
from tests.needs import how_to_get, missing

RECOVERY_GOAL_S = 15
LAG_MAX_S = 0.5


def main() -> int:
    """Print the node's shortfalls and the table. Return 1 if it broke a requirement, else 0."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("--kind", nargs="+", default=["*"], help="names or shell patterns")
    parser.add_argument("--list", action="store_true", help="only describe the kinds")
    parser.add_argument("--only-node", action="store_true", help="run no other resolver")
    parser.add_argument("--workers", type=int, default=2, help="the node's workers (default: 2)")
    parser.add_argument("--jobs", type=int, default=JOBS, help=f"nodes at once (default: {JOBS})")
    parser.add_argument("--seed", type=int, default=0, help="varies distances and domains")
    parser.add_argument("--answers", action="store_true", help="show all resolvers' answers")
    parser.add_argument("--queries", action="store_true", help="show the node's queries")
    options = parser.parse_args()
    kinds = matching(*options.kind)
    if not kinds:
        parser.error("no kind matches; --list shows all kinds")
    if options.list:
        print("\n".join(f"{kind}: {FAULTS[kind].description}" for kind in kinds))
        return 0
    peers = () if options.only_node else ALL_RESOLVERS[1:]
    needs = (*NEEDS, *resolvers.NEEDS, "kresd") if peers else NEEDS
    if absent := missing(*needs):
        parser.error(how_to_get(*absent))
    results = {}
    for kind, timelines in run(kinds, peers, options.workers, options.seed, options.jobs):
        results[kind] = timelines
        for resolver, timeline in timelines.items():
            violations = timeline.violations(FAULTS[kind])
            if options.answers or (resolver == NODE and (violations or not _meets_goal(timeline))):
                print(f"{kind}, {resolver.name}: {'; '.join(violations)}")
                print(timeline.describe(), flush=True)
        if options.queries:
            print("\n".join(timelines[NODE].queries))
    _print_table({kind: results[kind] for kind in kinds}, (NODE, *peers))
    return 1 if any(results[kind][NODE].violations(FAULTS[kind]) for kind in kinds) else 0


def _meets_goal(timeline: Timeline) -> bool:
    return timeline.recovery_s is not None and timeline.recovery_s <= RECOVERY_GOAL_S


def _print_table(results: dict[str, Timelines], columns: tuple[Resolver, ...]) -> None:
    print("\nRight answers during the fault, and the time from its end to right answers:\n")
    _print_row("kind", [each.name for each in columns])
    for kind, timelines in results.items():
        _print_row(kind, [_cell(timelines.get(each)) for each in columns])
    totals = []
    for resolver in columns:
        outcomes = [_meets_goal(each[resolver]) for each in results.values() if resolver in each]
        totals.append(f"{sum(outcomes)} of {len(outcomes)}")
    _print_row(f"recovered within {RECOVERY_GOAL_S} s", totals)
    if late := [kind for kind in results if results[kind][NODE].lag_s > LAG_MAX_S]:
        print(f"\nThe machine was too busy for reliable figures. Repeat: --kind {' '.join(late)}")


def _print_row(title: str, cells: list[str]) -> None:
    print(f"{title:31}" + "".join(f"{cell:>14}" for cell in cells))


def _cell(timeline: Timeline | None) -> str:
    if timeline is None:
        return "-"
    recovery = f">{RECOVERY_MAX_S}" if timeline.recovery_s is None else f"{timeline.recovery_s:.0f}"
    return f"{timeline.right_share:.0%} {recovery:>3} s"


if __name__ == "__main__":
    sys.exit(main())
