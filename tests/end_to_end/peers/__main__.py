"""Compares the resolver with Unbound, BIND and PowerDNS Recursor on generated Internets."""

import argparse
import sys

from tests.end_to_end.peers.kinds import KINDS, matching
from tests.end_to_end.peers.report import Report
from tests.end_to_end.peers.resolvers import NEEDS
from tests.needs import how_to_get, missing


def main() -> int:
    """Print the differences and the totals. Return 1 if the node broke a rule, else 0."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=[0], metavar="SEED")
    parser.add_argument("--kind", nargs="+", default=["*"], help="names or shell patterns")
    parser.add_argument("--list", action="store_true", help="only describe the kinds")
    parser.add_argument("--workers", type=int, default=1, help="the node's workers (default: 1)")
    parser.add_argument(
        "--repeats", type=int, default=1, help="how often a difference must recur (default: 1)"
    )
    parser.add_argument("--queries", action="store_true", help="show what the servers were asked")
    options = parser.parse_args()
    kinds = matching(*options.kind)
    if not kinds:
        parser.error("no kind matches; --list shows all kinds")
    if options.list:
        print("\n".join(f"{kind}: {KINDS[kind].description}" for kind in kinds))
        return 0
    if absent := missing(*NEEDS):
        parser.error(how_to_get(*absent))
    report = Report()
    for seed in options.seeds:
        report.compare(seed, kinds, options.workers, options.repeats)
    for finding in report.unconfirmed:
        print(f"(did not recur) {finding.describe(options.queries)}\n")
    for finding in report.findings:
        print(f"{finding.describe(options.queries)}\n")
    print(report.summary())
    return 1 if report.findings else 0


if __name__ == "__main__":
    sys.exit(main())
