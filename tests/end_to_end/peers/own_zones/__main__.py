"""Compares the resolver with BIND and Unbound, all with the same zones, routes and views."""

import argparse
import sys
from collections import Counter

from tests.end_to_end.peers.own_zones.rules import ACCEPTS_FORGED, UNEXPLAINED
from tests.end_to_end.peers.own_zones.run import NEEDS, compare
from tests.needs import how_to_get, missing


def main() -> int:
    """Print the differences and the totals. Return 1 if the node broke a rule, else 0."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=[0], metavar="SEED")
    seeds = parser.parse_args().seeds
    if absent := missing(*NEEDS):
        parser.error(how_to_get(*absent))
    counts = sum(map(compare, seeds), Counter())
    for outcome, count in counts.most_common():
        print(f"{count:7} {outcome}")
    return 1 if counts[ACCEPTS_FORGED] or counts[UNEXPLAINED] else 0


if __name__ == "__main__":
    sys.exit(main())
